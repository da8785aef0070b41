/**
 * The package's API: a complete Valkey server inside this process.
 *
 * ```ts
 * const server = await createServer({ listen: false, clock: 'manual' });
 * await server.call('SET', 'k', 'v', 'EX', '10');
 * await server.clock.advance(10_001);
 * await server.call('GET', 'k'); // null
 * await server.close();
 * ```
 */
import { type Clock, ManualClock, SystemClock } from '../datatypes/clock.js';
import type { Command } from '../datatypes/command/command.js';
import { TimersClock } from '../datatypes/timers-clock.js';
import { byteString } from '../protocol/bytes/bytes.js';
import {
  A_NUMBER,
  A_STRING,
  AN_ARRAY,
  AN_OBJECT,
  check,
  checkOptions,
  eitherOf,
  type Requirement,
  type Requirements,
  TRUE_OR_FALSE,
  wholeNumber,
} from '../protocol/checks.js';
import { splitIntoRules } from './acl/rules.js';
import { CommandTable } from './command-table/table.js';
import { COMMANDS } from './commands/index.js';
import { sentinelCommands } from './commands/sentinel/table.js';
import { Config } from './config/config.js';
import { InvalidSetting } from './config/parameters/parameter.js';
import { type ParameterName, parameterNamed } from './config/parameters/table.js';
import { SystemNetwork } from './context/network.js';
import { beginCluster, FIRST_BUS_PORT } from './in-process/cluster/begin.js';
import { ValkeyCluster } from './in-process/cluster/valkey-cluster.js';
import { LocalNetwork } from './in-process/network/local-network.js';
import { ServerNetwork } from './in-process/network/server-network.js';
import type { PlainData } from './in-process/plain-values.js';
import { followFromStart } from './in-process/replica.js';
import { ValkeyServer } from './in-process/valkey-server.js';
import type { LogWriter } from './log/log.js';
import { SentinelService } from './sentinel/service.js';
import { Server } from './server.js';
import { Tls } from './tls/tls.js';

export type { Clock, Timer } from '../datatypes/clock.js';
export { ManualClock } from '../datatypes/clock.js';
export type { SlotRange } from '../datatypes/keyspace/slots.js';
export { type TimerGlobals, TimersClock } from '../datatypes/timers-clock.js';
export { ReplyError, type ReplyValue } from '../protocol/reply-decoder.js';
export { ValkeyCluster } from './in-process/cluster/valkey-cluster.js';
export type { CommandHistory, SentCommand } from './in-process/command-history.js';
export type { ConnectErrorCode } from './in-process/connection/connect-error.js';
export type { EngineStream } from './in-process/connection/engine-stream.js';
export type {
  CommandContext,
  CommandDefinition,
  CommandFunction,
} from './in-process/define-command.js';
export type { Fault, FaultMatch, Faults, RefusalMatch } from './in-process/faults.js';
export type { ClientFacts, ServerEvents } from './in-process/interception.js';
export type { LocalConnection } from './in-process/local-connection.js';
export type { CommandMatch } from './in-process/match.js';
export type {
  CutOptions,
  LocalNetwork,
  RouteOptions,
  ServerInNetwork,
} from './in-process/network/local-network.js';
export {
  Expiring,
  expiring,
  type PlainData,
  type PlainHash,
  type PlainText,
  type PlainValue,
  Stream,
  type StreamEntry,
  type StreamGroup,
  type StreamState,
  stream,
} from './in-process/plain-values.js';
export type { Answer } from './in-process/reply-value.js';
export type { ResetOptions } from './in-process/reset.js';
export type { Snapshot } from './in-process/snapshot.js';
export { type ClientOptions, type DataOptions, ValkeyServer } from './in-process/valkey-server.js';

export interface ServerOptions {
  /** TCP port on 127.0.0.1. Default: 0, which chooses a free port. */
  readonly port?: number;
  /** Whether to listen on a port. Default: true. */
  readonly listen?: boolean;
  /**
   * Addresses such as `cache.example:6379` that are redirected to this server: sockets that this process opens to them
   * reach the server without the network. See `server.listenAt`.
   */
  readonly addresses?: string | readonly string[];
  /**
   * The source of time and timers. `manual`: time only advances by `server.clock.advance(ms)`. `timers`: the global
   * `Date` and timers, which jest, vitest and `node:test` can fake. Default: `system`. A Clock object may be shared by
   * several servers.
   */
  readonly clock?: 'system' | 'manual' | 'timers' | Clock;
  /**
   * The network through which the server reaches others of this process, e.g. its primary: `other.network`. Default:
   * one of its own, in which there are no others.
   */
  readonly network?: LocalNetwork;
  /**
   * Makes the server a replica of this one, with the same data from the start. They share the network, and the clock
   * unless another one is given.
   */
  readonly replicaOf?: ValkeyServer;
  /** Seed of all random numbers, for reproducible tests. Default: a random seed. */
  readonly seed?: number;
  /**
   * Parameters of `valkey.conf`, by name. A value is text, a number, or true and false for `yes` and `no`.
   *
   * Without `save` there are no automatic snapshots. Without `dir` or `appendonly`, no data is loaded at the start.
   */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * Users and their rules, as ACL SETUSER takes them: `{ ada: 'on >secret ~app:* +@all' }`. Log in with AUTH, or by
   * `server.client({ user: 'ada' })`.
   */
  readonly users?: Readonly<Record<string, string>>;
  /** The initial data of database 0, as plain values: see `server.load`. */
  readonly data?: PlainData;
  /** Whether to record `server.commands` from the start. By default, recording begins when it is first used. */
  readonly recordCommands?: boolean;
}

/**
 * Starts a server in this process. Several servers can run side by side and share no data.
 *
 * @throws {TypeError | RangeError} When an option or parameter is unknown, or its value is invalid.
 * @throws {Error} When the port is not available, or the data in `dir` cannot be loaded.
 */
export function createServer(
  options: ServerOptions & { readonly clock: 'manual' },
): Promise<ValkeyServer<ManualClock>>;
export function createServer<C extends Clock>(
  options: ServerOptions & { readonly clock: C },
): Promise<ValkeyServer<C>>;
export function createServer<C extends Clock>(
  options: ServerOptions & { readonly replicaOf: ValkeyServer<C>; readonly clock?: undefined },
): Promise<ValkeyServer<C>>;
export function createServer(options?: ServerOptions): Promise<ValkeyServer>;
export async function createServer(options: ServerOptions = {}): Promise<ValkeyServer> {
  const { server, ready } = startServer(options);
  await ready;
  return server;
}

export interface StartedServer {
  readonly server: ValkeyServer;
  /** Resolves when data from files is loaded. Rejects when the server cannot start; it is closed then. */
  readonly ready: Promise<void>;
}

/** Like `createServer`, but returns the server before it is ready. @param offered - The commands that it has. */
export function startServer(
  options: ServerOptions = {},
  offered: readonly Command[] = COMMANDS,
): StartedServer {
  checkOptions('start server', options, OPTIONS);
  const { data = {}, replicaOf } = options;
  const clock = clockOf(options.clock ?? replicaOf?.clock ?? 'system');
  const network = replicaOf?.network ?? options.network ?? new LocalNetwork(clock);
  const config = configOf(options.config ?? {});
  const ownNetwork = new ServerNetwork(
    network,
    new SystemNetwork(new Tls(config, clock, SILENT), config.values),
  );
  const { member } = ownNetwork;
  // The same seed gives each server of a network other IDs: equal replication IDs would stand for equal data.
  const seed = options.seed === undefined ? undefined : options.seed + member.index * 2 ** 32;
  const engine = new Server({
    config,
    clock,
    seed,
    log: SILENT,
    network: ownNetwork,
    commands: new CommandTable(offered),
  });
  member.engine = engine;
  try {
    makeUsers(engine, options.users ?? {});
  } catch (error) {
    void engine.close();
    throw error;
  }
  const server = new ValkeyServer(engine, clock, { seed, data, replicaOf }, network);
  return { server, ready: begin(server, options) };
}

export interface ClusterOptions extends Pick<ServerOptions, 'clock' | 'seed' | 'config' | 'users'> {
  /** How many primaries share the slots. Default: 3. */
  readonly shards?: number;
  /** How many replicas each primary has. Default: 0. */
  readonly replicas?: number;
  /** The TCP port of the first node on 127.0.0.1; the others have the next ones. Default: free ports. */
  readonly port?: number;
  /**
   * Addresses such as `cache.example:7000` that are redirected to the first node: clients learn of the others from it.
   * See `server.listenAt`.
   */
  readonly addresses?: string | readonly string[];
  /** Whether to record `commands` of each node from the start. */
  readonly recordCommands?: boolean;
}

/**
 * Starts a cluster in this process. It is ready at once: its nodes know each other, and replicas are in sync.
 *
 * @throws {TypeError | RangeError} When an option or parameter is unknown, or its value is invalid.
 * @throws {Error} When a port is not available.
 */
export function createCluster(
  options: ClusterOptions & { readonly clock: 'manual' },
): Promise<ValkeyCluster<ManualClock>>;
export function createCluster<C extends Clock>(
  options: ClusterOptions & { readonly clock: C },
): Promise<ValkeyCluster<C>>;
export function createCluster(options?: ClusterOptions): Promise<ValkeyCluster>;
export async function createCluster(options: ClusterOptions = {}): Promise<ValkeyCluster> {
  checkOptions('start a cluster', options, CLUSTER_OPTIONS);
  const { addresses = [], config = {}, port, replicas = 0, shards = 3, ...rest } = options;
  const clock = clockOf(options.clock ?? 'system');
  const network = new LocalNetwork(clock);
  const nodes: ValkeyServer[] = [];
  try {
    for (let i = 0; i < shards * (1 + replicas); i++) {
      const own = { 'cluster-enabled': true, 'cluster-port': FIRST_BUS_PORT + i };
      // Replicas log in with the password that clients need.
      const { requirepass: primaryauth = '' } = config;
      const { server, ready } = startServer({
        ...{ ...rest, clock, network, config: { primaryauth, ...config, ...own } },
        ...(port !== undefined && { port: port + i }),
      });
      nodes.push(server);
      await ready;
    }
    await beginCluster(nodes, shards);
    nodes[0]?.listenAt(...[addresses].flat());
  } catch (error) {
    await Promise.all(nodes.map((node) => node.close()));
    throw error;
  }
  return new ValkeyCluster(nodes, clock, network);
}

export interface SentinelOptions {
  /** The primaries to watch, by the names under which clients ask for them. They are all in one network. */
  readonly primaries: Readonly<Record<string, ValkeyServer>>;
  /** After how many ms without a reply a server is down. Default: 30,000. */
  readonly downAfterMs?: number;
  /** The TCP port on 127.0.0.1. Default: a free one. */
  readonly port?: number;
}

/**
 * Starts a Sentinel in this process: clients ask it where a primary is, and it replaces one that is down by a replica.
 * It has the clock and the network of the servers that it watches.
 *
 * @throws {TypeError | RangeError} When an option is invalid.
 */
export async function createSentinel(options: SentinelOptions): Promise<ValkeyServer> {
  checkOptions('start a Sentinel', options, SENTINEL_OPTIONS);
  const { downAfterMs, port, primaries } = options;
  const [first] = Object.values(primaries);
  if (first === undefined) {
    throw new RangeError('Cannot start a Sentinel: there is no primary to watch');
  }
  const { server, ready } = startServer(
    { clock: first.clock, network: first.network, ...(port !== undefined && { port }) },
    sentinelCommands(COMMANDS),
  );
  await ready;
  const { engine } = server;
  engine.context.config.override('port', `${engine.listener.portFor(false)}`);
  const service = new SentinelService(engine.context, engine);
  const lines = Object.entries(primaries).flatMap(([name, primary]) => {
    const { host, port: at } = first.network.addressOf(primary);
    const down =
      downAfterMs === undefined ? [] : [['down-after-milliseconds', name, `${downAfterMs}`]];
    return [['monitor', name, host, `${at}`, '1'], ...down];
  });
  const fault = service.read(lines.map((words) => ({ place: '', words })));
  if (fault !== undefined) {
    await server.close();
    throw new RangeError(`Cannot start a Sentinel: ${fault}`);
  }
  engine.sentinel = service;
  service.start();
  return server;
}

const SENTINEL_OPTIONS: Requirements<SentinelOptions> = {
  primaries: AN_OBJECT,
  downAfterMs: A_NUMBER,
  port: wholeNumber(0, 65_535),
};

/** @throws {RangeError} When a rule is not valid. */
function makeUsers({ accounts, acl }: Server, users: NonNullable<ServerOptions['users']>): void {
  if (acl.file.isSet) {
    const contents = acl.file.read();
    if ('errors' in contents) throw new RangeError(`Cannot start server: ${contents.errors}`);
    accounts.replaceAll(contents.users);
  }
  for (const [name, rules] of Object.entries(users)) {
    const split = splitIntoRules(byteString(rules).split(' '));
    const faulty =
      'open' in split
        ? { rule: split.open, fault: 'it is never closed' }
        : accounts.set(byteString(name), split.rules);
    if (faulty === undefined) continue;
    throw new RangeError(
      `Cannot start server: the rule '${faulty.rule}' of user ${name} is invalid: ${faulty.fault}`,
    );
  }
}

const MAX_SHARDS = 1000;
const CLOCK_NAMES: ReadonlySet<unknown> = new Set(['system', 'manual', 'timers']);

const OPTIONS: Requirements<ServerOptions> = {
  port: wholeNumber(0, 65_535),
  listen: TRUE_OR_FALSE,
  addresses: eitherOf(A_STRING, AN_ARRAY),
  clock: {
    what: 'system, manual, timers, or a Clock',
    fits: (value) => CLOCK_NAMES.has(value) || isClock(value),
    type: 'string',
  },
  network: {
    what: 'the network of a server',
    fits: (value) => value instanceof LocalNetwork,
  },
  replicaOf: { what: 'a server', fits: (value) => value instanceof ValkeyServer },
  seed: A_NUMBER,
  config: AN_OBJECT,
  users: AN_OBJECT,
  data: AN_OBJECT,
  recordCommands: TRUE_OR_FALSE,
};

const CLUSTER_OPTIONS: Requirements<ClusterOptions> = {
  shards: wholeNumber(1, MAX_SHARDS),
  replicas: wholeNumber(0, MAX_SHARDS),
  port: wholeNumber(1, 65_535),
  addresses: OPTIONS.addresses,
  clock: OPTIONS.clock,
  seed: OPTIONS.seed,
  config: OPTIONS.config,
  users: OPTIONS.users,
  recordCommands: OPTIONS.recordCommands,
};

function isClock(value: unknown): boolean {
  const methods = ['now', 'refresh', 'nowMicros', 'elapsedMs', 'after', 'every'] as const;
  return methods.every((name) => typeof (value as Partial<Clock> | null)?.[name] === 'function');
}

/**
 * Loads data and listens on the port. Unless there are files to load, all of it is done before this function returns.
 */
async function begin(server: ValkeyServer, options: ServerOptions): Promise<void> {
  const { addresses = [], config = {}, listen, port, data = {}, recordCommands } = options;
  const { replicaOf } = options;
  const { engine } = server;
  const hasFolder = Object.keys(config).some((name) => parameterNamed(name) === 'dir');
  try {
    server.listenAt(...[addresses].flat());
    if (hasFolder || engine.context.config.values.appendonly)
      await engine.lifecycle.startFromDisk();
    else engine.lifecycle.start();
    if (listen !== false) server.listen(port);
    else engine.listener.bind({ ...server.network.addressOf(server), isSecure: false });
    engine.primaryLink.start();
    server.load(data);
    if (replicaOf !== undefined) {
      followFromStart(server, replicaOf);
      await server.inSync();
    }
    if (recordCommands) server.commands.clear();
  } catch (error) {
    await server.close();
    throw error;
  }
}

function clockOf(clock: NonNullable<ServerOptions['clock']>): Clock {
  if (clock === 'manual') return new ManualClock();
  if (clock === 'timers') return new TimersClock();
  // Only the server's sockets should keep the process alive, not its timers.
  return clock === 'system' ? new SystemClock({ keepsAlive: false }) : clock;
}

const SILENT: LogWriter = { debug() {}, verbose() {}, notice() {}, warning() {} };

function configOf(settings: NonNullable<ServerOptions['config']>): Config {
  const config = new Config();
  config.override('save', '');
  for (const [given, value] of Object.entries(settings)) {
    const name = parameterNamed(given);
    if (name === undefined) {
      throw new RangeError(`Cannot start server: no parameter is called ${JSON.stringify(given)}`);
    }
    check('start server', name, A_SETTING, value);
    apply(config, name, typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value));
  }
  return config;
}

const A_SETTING: Requirement = {
  what: 'text, a number, true or false',
  fits: (value) => ['string', 'number', 'boolean'].includes(typeof value),
};

function apply(config: Config, name: ParameterName, value: string): void {
  try {
    config.override(name, value);
  } catch (error) {
    if (!(error instanceof InvalidSetting)) throw error;
    throw new RangeError(
      `Cannot start server: ${name}: ${error.message}: value given is ${JSON.stringify(value)}`,
    );
  }
}
