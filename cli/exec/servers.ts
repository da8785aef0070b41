/** Starts and stops the servers of `valkey-ts exec`. They run in its own process, so none can outlive it. */

import { Deployment } from '../../in-process/deployment.js';
import type { ValkeyServer } from '../../in-process/index.js';
import { planOf } from '../../in-process/plan.js';
import { storePrimary } from '../../in-process/roles.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { type Address, addressKey } from '../../redirect/address.js';
import { ipsOf } from '../../redirect/local-servers.js';
import { markDown } from '../../redirect/run-directory.js';
import { SystemClock } from '../../runtime/clock.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { codeOf } from '../../runtime/thrown.js';
import type { Config } from '../../server/config/config.js';
import { warnOfUnusedSettings } from '../../server/config/startup-checks.js';
import type { LogWriter } from '../../server/log/log.js';
import { importModules } from '../../server/modules/startup.js';
import { openUnixSocket } from '../../server/network/open-ports.js';
import type { StartupPlan } from '../../server/startup/plan.js';
import { provideModuleApi } from '../common/module-api.js';
import { makeLog } from '../common/program-log.js';
import type { ExecArguments } from './arguments.js';
import { addClockCommand } from './clock-command.js';
import type { RunningServer } from './running-server.js';
import { type ExecSetup, failureOf, type ListenPlan } from './setup.js';
import { isWithoutIpv6 } from './sockets.js';

/** Parameters that concern the process of the standalone server. */
const NOT_APPLIED = [
  'bind',
  'daemonize',
  'io-threads',
  'oom-score-adj',
  'pidfile',
  'supervised',
  'syslog-enabled',
] as const;

/** Adds the commands, the modules and the log to the settings of a server. */
export async function planFor(
  { described, plan: settings }: ExecSetup,
  { directives }: ExecArguments,
): Promise<StartupPlan> {
  const plan = planOf(described.options, settings);
  const imported = await importModules(plan.config, directives.loadmodule, provideModuleApi);
  return { ...plan, directives, modules: [...imported, ...plan.modules], openLog };
}

function openLog(config: Config): LogWriter {
  const log = makeLog(config.values, new SystemClock(), undefined, 'stderr');
  config.onChange('loglevel', () => log.updateLevel());
  return log;
}

/**
 * @param timeline - The servers that CLOCK ADVANCE moves. The new ones are added, unless they keep their data.
 * @throws {Error} When they cannot start.
 */
export async function startServers(
  setup: ExecSetup,
  plan: StartupPlan,
  timeline: ValkeyServer[],
): Promise<RunningServer> {
  const { described, keepsData, options, sockets } = setup;
  try {
    const timed = onTimeline(plan, keepsData ? null : timeline);
    const deployment = new Deployment(described, options, timed, setup);
    await deployment.ready;
    warnOfIgnoredSettings(deployment.nodes[0], setup);
    for (const server of deployment.servers) {
      const own = sockets.filter((address) => deployment.serverAt(address) === server);
      await server.lifetime.forEachEngine(async () => {
        for (const address of own) await listenAt(server, address);
        showTrueSettings(server, own);
      });
    }
    if (keepsData) saveReplicas(deployment, plan);
    else timeline.push(...deployment.servers);
    return { deployment, plan, setup };
  } catch (cause) {
    throw failureOf(described, cause);
  }
}

/** Opens those sockets of a local address that the server does not have yet. @throws {Error} When it cannot. */
async function listenAt({ engine, tlsPort }: ValkeyServer, address: Address): Promise<void> {
  const { context, listener } = engine;
  const { port } = address;
  try {
    if (port === 0) return await openUnixSocket(context, listener, address.host);
    for (const host of ipsOf(address)) {
      if (listener.tcpSockets.some((one) => one.host === host && one.port === port)) continue;
      await listener.bindSoon({ host, port, isSecure: port === tlsPort }).catch((error) => {
        if (!isWithoutIpv6(host, error)) throw error;
      });
    }
  } catch (cause) {
    const reason = codeOf(cause) ? systemErrorText(cause) : (cause as Error).message;
    throw new Error(`cannot listen at ${addressKey(address)}: ${reason}`, { cause });
  }
}

/**
 * A replica gets its data from memory, so its RDB file is missing or from an earlier run. If it crashed as a primary, that
 * file would replace the stored data. So it saves when it is promoted, and at startup if Sentinels could promote it later.
 */
function saveReplicas(
  { directories, nodes, primary, sentinels }: Deployment,
  plan: StartupPlan,
): void {
  const record = (node: ValkeyServer): void =>
    storePrimary(plan, directories[nodes.indexOf(node)] as number);
  if (sentinels.length > 0) record(primary);
  for (const node of nodes) {
    const save = (): void => {
      const { context, rdbSave } = node.engine;
      if (!context.config.values.appendonly && context.dataset.isSettled)
        context.background.run(() => rdbSave.save());
    };
    if (sentinels.length > 0 && node.engine.context.isReplica) save();
    node.lifetime.onRoleChange = () => {
      const { context } = node.engine;
      // Beside another primary, a promotion counts only if a Sentinel has asked for it.
      const primaries = nodes.filter((one) => !one.isDown && !one.engine.context.isReplica);
      const isChosen = !context.isReplica && sentinels.some((one) => one.isPrimary(node));
      const next = primaries.length === 1 ? primaries[0] : isChosen && node;
      if (!context.isReplica) save();
      if (next && sentinels.length > 0)
        context.attempt('while the new primary was recorded', () => record(next));
    };
  }
}

/** Adds what only the servers of `exec` have. @param timeline - See `addClockCommand`. */
export function onTimeline(
  plan: StartupPlan,
  timeline: readonly ValkeyServer[] | null,
): StartupPlan {
  return {
    ...plan,
    extend(engine) {
      engine.authentication.acceptsAnyLogin = true;
      engine.modules.beforeImport = provideModuleApi;
      addClockCommand(engine, timeline);
    },
  };
}

/** An outage lasts in real time, because no client can advance a manual clock while its server is down. */
export function prepareOutages({ lifetime, port }: ValkeyServer, run: string): void {
  lifetime.outageClock = new SystemClock();
  lifetime.outageListeners.push((isDown) => markDown(run, port, isDown));
}

function warnOfIgnoredSettings({ engine }: ValkeyServer, { sockets }: ListenPlan): void {
  const { config, log } = engine.context;
  warnOfUnusedSettings(config, log);
  for (const name of NOT_APPLIED.filter((one) => !config.isDefault(one)))
    log.warning(`The parameter '${name}' has no effect under exec.`);
  if (config.values.unixsocket !== '' && sockets.length === 0)
    log.warning("The parameter 'unixsocket' has no effect under exec without --listen.");
}

/** Makes CONFIG GET and INFO describe the server as it runs, and CONFIG SET reject other addresses. */
export function showTrueSettings(
  { engine, port }: ValkeyServer,
  sockets: readonly Address[],
): void {
  const { config } = engine.context;
  const hosts = new Set(engine.listener.tcpSockets.map(({ host }) => host));
  for (const name of NOT_APPLIED) config.override(name, config.parameterOf(name).default);
  config.override('bind', [...hosts].join(' '));
  config.override('port', String(port));
  engine.listener.fixedBy =
    "exec has given the server's addresses to its command, so they cannot change";
  config.override('unixsocket', byteString(sockets.find((one) => one.port === 0)?.host ?? ''));
}

/** Closes the servers, which saves the data of those that keep it. @returns Whether all of it is saved. */
export async function saveAll(running: readonly RunningServer[]): Promise<boolean> {
  const kept = running.filter(({ setup }) => setup.keepsData);
  const results = await Promise.allSettled(
    kept.map(async ({ deployment }) => {
      for (const node of deployment.nodes) await node.lifetime.endOutage();
      const closed = await Promise.allSettled(deployment.nodes.map((node) => node.close()));
      for (const result of closed) if (result.status === 'rejected') throw result.reason;
    }),
  );
  // A server that is still open would save at exit.
  const servers = running.flatMap(({ deployment }) => deployment.servers);
  await Promise.all(servers.map((server) => server.close({ save: false })));
  return results.every(({ status }) => status === 'fulfilled');
}
