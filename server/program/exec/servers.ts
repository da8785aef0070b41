/** Starts and stops the servers of `valkey-ts exec`. They run in its own process, so none can outlive it. */

import { existsSync, mkdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { SystemClock } from '../../../datatypes/clock.js';
import { byteString } from '../../../protocol/bytes/bytes.js';
import { DeclaredUsers } from '../../acl/declared-users.js';
import { userSettings } from '../../acl/users.js';
import { warnOfUnusedSettings } from '../../config/startup-checks.js';
import { type EngineOwner, makeUsers } from '../../in-process/engine.js';
import type { ValkeyServer } from '../../index.js';
import { LogOutput } from '../../log/output.js';
import { loadModules } from '../../modules/startup.js';
import { bindAddress } from '../../network/open-ports.js';
import { persists } from '../../persistence/scratch-file.js';
import { Deployment } from '../../project/deployment.js';
import { invalidServer } from '../../project/project-file.js';
import { type Address, formatAddress, hostKey } from '../../redirect/address.js';
import { optionalLogins } from '../../redirect/variables.js';
import { provideModuleApi } from '../module-api.js';
import { makeLog } from '../program-log.js';
import { loadUsers } from '../startup-users.js';
import type { ExecArguments } from './arguments.js';
import { addClockCommand } from './clock-command.js';
import { type ListenPlan, WITHOUT_LISTEN } from './listen-plan.js';
import type { ExecSetup } from './setup.js';
import { listenAt } from './sockets.js';

/** Parameters that concern the process of the standalone server. */
const NOT_APPLIED = [
  'bind',
  'daemonize',
  'io-threads',
  'oom-score-adj',
  'pidfile',
  'supervised',
] as const;

export interface RunningServer {
  readonly deployment: Deployment;
  /** Where it listens because of `--listen`. */
  readonly sockets: readonly Address[];
  readonly setup: ExecSetup;
  /** For `--isolate`. @param timeline - The servers of the worker. */
  ownerOfCopy(timeline: readonly ValkeyServer[]): EngineOwner;
}

/**
 * @param timeline - The servers that CLOCK ADVANCE moves. The new ones are added, unless they keep their data.
 * @throws {Error} When they cannot start.
 */
export async function startServers(
  setup: ExecSetup,
  plan: ListenPlan,
  args: ExecArguments,
  timeline: ValkeyServer[],
): Promise<RunningServer> {
  const { described, dir, keepsData, options } = setup;
  const { sockets } = plan;
  try {
    mkdirSync(dir, { recursive: true });
    const deployment = new Deployment(
      described,
      options,
      ownerFor(setup, plan, args, keepsData ? null : timeline),
    );
    await deployment.ready;
    warnOfOtherData(deployment.nodes[0], dir);
    warnOfIgnoredSettings(deployment.nodes[0], plan);
    for (const server of deployment.servers) {
      const own = sockets.filter((address) => deployment.serverAt(address) === server);
      for (const address of own) await listenAt(server, address);
      showTrueSettings(server, own);
      server.engine.authentication.logins = optionalLogins(process.env);
    }
    // A log lasts until the process exits, so copies share one.
    const logFor = () => deployment.nodes[0].engine.context.log;
    if (!keepsData) timeline.push(...deployment.servers);
    return {
      deployment,
      setup,
      sockets,
      ownerOfCopy: (own) => ({ ...ownerFor(setup, WITHOUT_LISTEN, args, own), logFor }),
    };
  } catch (cause) {
    throw described.origin === '' ? cause : invalidServer(described, cause);
  }
}

function warnOfIgnoredSettings({ engine }: ValkeyServer, { sockets }: ListenPlan): void {
  const { config, log } = engine.context;
  warnOfUnusedSettings(config, log);
  for (const name of NOT_APPLIED.filter((one) => !config.isDefault(one)))
    log.warning(`The parameter '${name}' has no effect under exec.`);
  if (config.values.unixsocket !== '' && sockets.length === 0)
    log.warning("The parameter 'unixsocket' has no effect under exec without --listen.");
}

/** Makes CONFIG GET and INFO describe the server as it runs. */
export function showTrueSettings(
  { engine, port }: ValkeyServer,
  sockets: readonly Address[],
): void {
  const { config } = engine.context;
  const hosts = new Set(engine.listener.tcpSockets.map(({ host }) => host));
  for (const name of NOT_APPLIED) config.override(name, config.parameterOf(name).default);
  config.override('bind', [...hosts].join(' '));
  config.override('port', String(port));
  config.override('unixsocket', byteString(sockets.find((one) => one.port === 0)?.host ?? ''));
}

export function consoleUrlOf({ deployment }: RunningServer): string | undefined {
  const { httpBind, httpPort, tlsPort } = deployment.nodes[0].engine.context.config.values;
  const address = formatAddress({ host: hostKey(bindAddress(httpBind).host), port: httpPort });
  return httpPort === 0 ? undefined : `${tlsPort === 0 ? 'http' : 'https'}://${address}`;
}

/** A cluster and a single server use different files, so each starts empty in the directory of the other. */
function warnOfOtherData({ engine }: ValkeyServer, dir: string): void {
  const { config, log } = engine.context;
  const isNode = engine.cluster !== null;
  if (isNode && !persists(config.values)) return;
  const names = isNode ? [config.path('dbfilename'), config.path('appenddirname')] : ['node-0'];
  const other = names.map((name) => join(dir, name)).find(existsSync);
  if (other !== undefined)
    log.warning(
      `${other} is from a run ${isNode ? 'without' : 'with'} --shards, and is not loaded.`,
    );
}

function ownerFor(
  setup: ExecSetup,
  plan: ListenPlan,
  args: ExecArguments,
  timeline: readonly ValkeyServer[] | null,
): EngineOwner {
  const { directives } = args;
  const standardError = () => new LogOutput((bytes) => writeSync(2, bytes));
  return {
    nodePorts: plan.nodePorts,
    sentinelPorts: plan.sentinelPorts,
    settings: setup.settings,
    logFor(config) {
      const log = makeLog(config.values, new SystemClock(), undefined, standardError);
      config.onChange('loglevel', () => log.updateLevel());
      return log;
    },
    async prepare(engine) {
      const { commands, context, modules } = engine;
      const { config } = context;
      const users = new DeclaredUsers(userSettings(commands, config));
      const [fault] = [
        ...directives['rename-command'].map(([from = '', to = '']) => commands.rename(from, to)),
        ...directives.role.map((words) => users.addRole(words)),
        ...directives.user.map((words) => users.add(words)),
      ].filter(Boolean);
      if (fault !== undefined) throw new Error(`Cannot start server: ${fault}`);
      for (const setting of args.config.moduleSettings) config.moduleSettings.set(...setting);
      modules.beforeImport = provideModuleApi;
      if (!(await loadModules(engine, setup.modules)))
        throw new Error('Cannot start server: its modules failed to load');
      addClockCommand(engine, timeline);
      makeUsers(engine, setup.options.users ?? {});
      if (!loadUsers(engine, users))
        throw new Error('Cannot start server: its users failed to load');
    },
  };
}

/** Closes the servers that keep their data, which saves it. @returns Whether all of them could. */
export async function saveAll(running: readonly RunningServer[]): Promise<boolean> {
  const kept = running.flatMap(({ deployment, setup }) => (setup.keepsData ? deployment : []));
  const haveLatest = kept.map(returnDataToFirst);
  const results = await Promise.allSettled(
    kept.flatMap(({ nodes }) => nodes).map((node) => node.close()),
  );
  // A server that is still open would save at exit.
  const servers = running.flatMap(({ deployment }) => deployment.servers);
  await Promise.all(servers.map((server) => server.close({ save: false })));
  return !haveLatest.includes(false) && results.every(({ status }) => status === 'fulfilled');
}

/** The next run loads the files of the first node, even after a Sentinel's failover. @returns False if it is shut down. */
function returnDataToFirst({ nodes: [first, ...others], sentinels }: Deployment): boolean {
  const isPrimary = (node: ValkeyServer) => sentinels.some((one) => one.isPrimary(node));
  const promoted = others.find(isPrimary);
  if (promoted === undefined) return true;
  if (!first.isClosed) first.replaceData(promoted.snapshot());
  return !first.isClosed;
}
