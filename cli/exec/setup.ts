/** Combines the description of a server with the command line of `valkey-ts exec`, which overrides it. */

import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import type { ClusterOptions, ServerOptions } from '../../api/index.js';
import type { ListedPorts } from '../../in-process/deployment.js';
import {
  type PlannedSettings,
  planIn,
  planWith,
  settingsOf as settingsIn,
} from '../../in-process/plan-settings.js';
import { DEFAULT_SHARDS, TOPOLOGY_OPTIONS } from '../../project/data-options.js';
import { isOfUp } from '../../project/development.js';
import type { PlannedServer } from '../../project/plan.js';
import { type DescribedServer, invalidServer } from '../../project/project-file.js';
import { type Address, isLocalhost } from '../../redirect/address.js';
import { checkOptions } from '../../runtime/checks.js';
import type { Config } from '../../server/config/config.js';
import type { ParameterName } from '../../server/config/parameters/table.js';
import type { ExecArguments } from './arguments.js';

/** Parameters that only the first server gets from the command line. */
const ADDRESS = /^((tls-|http-)?port|unixsocket)$/;
/** Parameters whose relative paths would start at `dir`. */
const PATH = /^(logfile|unixsocket)$/;
/** The options that are valid once the plan exists. Any other waits for the engine. */
const CHECKED_EARLY = ['clock', 'config', 'emulate', 'port', 'seed'];
/** Parameters whose files, ports or commands the engine checks when it starts. */
const CHECKED_LATE = /^(aclfile|disabled-commands|http-port|tls-.*|unixsocket)$/;

export interface ServerSettings {
  readonly described: DescribedServer;
  readonly plan: PlannedSettings;
  /** The options that are not part of the plan. */
  readonly options: Pick<
    ClusterOptions,
    'clock' | 'data' | 'port' | 'replicas' | 'seed' | 'shards'
  > &
    Pick<ServerOptions, 'rest'>;
  /** Whether `dir` outlasts the run. */
  readonly keepsData: boolean;
}

/** The sockets of a server, and the ports of its nodes. */
export interface ListenPlan extends ListedPorts {
  readonly sockets: readonly Address[];
}

/** One server of a run, before it starts. */
export interface ExecSetup extends ServerSettings, ListenPlan {
  readonly described: PlannedServer;
}

/** @param index - The position of the server in the file. */
export function settingsOf(
  described: DescribedServer,
  index: number,
  args: ExecArguments,
): ServerSettings {
  const options = { ...described.options, ...(index === 0 && topologyOf(described, args)) };
  const names: string[] = args.parameters.filter((name) => index === 0 || !ADDRESS.test(name));
  const overrides = new Map([...args.config.settings()].filter(([name]) => names.includes(name)));
  try {
    const given = settingsIn(options, overrides);
    const { config, parameters } = given;
    for (const setting of args.config.moduleSettings) config.moduleSettings.set(...setting);
    // A configuration file is that of a real server, and so is the data in its `dir`.
    const readsDir = names.includes('dir') && !args.hasDir;
    const keepsData = parameters.includes('dir') && !readsDir;
    const sourceDir = readsDir ? config.path('dir') : undefined;
    const plan = planWith(
      { ...given, isTemporary: !keepsData, sourceDir },
      new Map([...defaultsFor(given, keepsData), ...persistenceFor(config, args)]),
    );
    const { clusterEnabled, port } = config.values;
    return {
      described,
      plan:
        readsDir && !described.hasUsualAddresses && index > 0
          ? planIn(plan, `server-${index}`)
          : plan,
      options: {
        // A lone node would have no slots, and no bus through which to get any.
        ...(clusterEnabled && options.replicas === undefined && { shards: 1 }),
        ...options,
        // This process has no fake timers, and nothing advances the clock of `up`.
        ...((options.clock === 'timers' ||
          options.clock === 'skip' ||
          args.mode === 'development') && {
          clock: 'system',
        }),
        ...(parameters.includes('port') && port > 0 && { port }),
      },
      keepsData,
    };
  } catch (cause) {
    throw failureOf(described, cause);
  }
}

/** Whether it is a cluster, or has Sentinels. */
export function hasNodes({ described, options }: ServerSettings): boolean {
  return (options.shards ?? options.replicas ?? described.sentinel) !== undefined;
}

/** Turns on the REST API. @param ofAddresses - The tokens in the variables, for each address that stands for it. */
export function withTokens(
  setup: ServerSettings,
  ofAddresses: readonly string[][],
): ServerSettings {
  if (ofAddresses.length === 0) return setup;
  const [token = randomUUID(), ...others] = new Set(ofAddresses.flat());
  const rules = [...others.map((one) => `${one} default`), setup.plan.config.text('rest-token')];
  const plan = planWith(setup.plan, new Map([['rest-token', rules.join(' ').trim()]]));
  return { ...setup, plan, options: { ...setup.options, rest: { token } } };
}

export function isCluster({ described, options }: ServerSettings): boolean {
  return !described.sentinel && (options.shards ?? options.replicas) !== undefined;
}

/** Whether an address is the `tls-port` or `http-port` of a node, which clients reach without redirection. */
export function isPortOf(setup: ServerSettings, address: Address): boolean {
  const { httpPort, tlsPort } = setup.plan.config.values;
  const { replicas = 0, shards = DEFAULT_SHARDS } = setup.options;
  const count = (isCluster(setup) ? shards : 1) * (1 + replicas);
  const isAfter = (first: number): boolean =>
    first !== 0 && address.port >= first && address.port < first + count;
  return isLocalhost(address) && (isAfter(httpPort) || isAfter(tlsPort));
}

/** Names the entry of the file, if the server has one. */
export function failureOf(described: DescribedServer, cause: unknown): unknown {
  return described.origin === '' ? cause : invalidServer(described, cause);
}

/** The defaults of `exec`, and paths that stay valid when each server gets its own `dir`. */
function defaultsFor(
  { config, parameters }: PlannedSettings,
  keepsData: boolean,
): Map<ParameterName, string> {
  const settings = new Map<ParameterName, string>([['loglevel', 'warning']]);
  if (keepsData) settings.set('save', config.parameterOf('save').default);
  for (const name of parameters) {
    settings.delete(name);
    if (PATH.test(name) && config.text(name) !== '')
      settings.set(name, resolve(config.path('dir'), config.path(name)));
  }
  return settings;
}

/** `--dir` keeps the data even if a file describes a cache. The directory of `up` gets every write, and no snapshot replaces a file that was copied there. */
function persistenceFor(
  config: Config,
  { hasDir, lines, mode }: ExecArguments,
): Map<ParameterName, string> {
  const { appendfsync, appendonly, save } = config.values;
  const settings = new Map<ParameterName, string>();
  if (!hasDir) return settings;
  if (mode === 'development' || isOfUp(config.path('dir'))) {
    settings.set('appendonly', 'yes').set('no-appendfsync-on-rewrite', 'no');
    if (!/^save /im.test(lines)) settings.set('save', '');
    if (appendfsync === 'no') settings.set('appendfsync', 'everysec');
  } else if (!appendonly && save.length === 0 && !/^save /im.test(lines)) {
    settings.set('save', config.parameterOf('save').default);
  }
  return settings;
}

/** @throws {Error} When workers cannot have a copy of this server. */
export function checkIsolation({ described, keepsData, options, plan }: ServerSettings): void {
  const { replicaof, restToken, tlsPort } = plan.config.values;
  const [obstacle] = [
    keepsData && '--dir, because the data of workers is discarded',
    described.sentinel && 'a Sentinel',
    (options.shards ?? options.replicas) !== undefined &&
      'a cluster. To check hash slots, use --require-same-slot yes',
    replicaof !== '' && 'replicaof',
    tlsPort !== 0 && 'tls-port, which leads to the shared server',
    restToken.length > 0 && 'the REST API, which leads to the shared server',
  ].filter(Boolean);
  if (obstacle) throw new Error(`Cannot combine --isolate with ${obstacle}`);
}

/** Whether only the engine can tell that the server starts, or at which addresses it listens. */
export function needsEngine(
  { described, keepsData, options, plan, sockets }: ExecSetup,
  { directives }: ExecArguments,
): boolean {
  const given = Object.entries({ ...options, ...directives, sentinel: described.sentinel });
  const isEmpty = (value: unknown): boolean =>
    typeof value === 'object' ? Object.keys(value ?? {}).length === 0 : value === undefined;
  return (
    keepsData ||
    sockets.some(({ port }) => port === 0) ||
    plan.sourceDir !== undefined ||
    given.some(([name, value]) => !CHECKED_EARLY.includes(name) && !isEmpty(value)) ||
    plan.config.moduleSettings.size > 0 ||
    plan.parameters.some((name) => CHECKED_LATE.test(name) && !plan.config.isDefault(name))
  );
}

function topologyOf({ origin, sentinel }: DescribedServer, { shardLines }: ExecArguments) {
  const counts = Object.entries(shardLines).map(([name, text]) => [name, Number(text)]);
  const topology: Pick<ClusterOptions, 'shards' | 'replicas'> = Object.fromEntries(counts);
  checkOptions(sentinel ? 'start replicas' : 'start a cluster', topology, TOPOLOGY_OPTIONS);
  if (sentinel !== undefined && topology.shards !== undefined)
    throw new Error(`Cannot use --shards: ${origin} has a Sentinel`);
  return topology;
}
