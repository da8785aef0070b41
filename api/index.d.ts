/**
 * `valkey-ts`: a complete Valkey server inside this process.
 *
 * ```ts
 * const server = await createServer({ listen: false, clock: 'manual' });
 * await server.call('SET', 'k', 'v', 'EX', '10');
 * await server.clock.advance(10_001);
 * await server.call('GET', 'k'); // null
 * await server.close();
 * ```
 */
import type { Duplex } from 'node:stream';
import type { Clock, ManualClock } from './clock.js';
import type {
  CommandDefinition,
  CommandFunction,
  ReplyValue,
  RequestArgument,
} from './commands.js';
import type {
  ClientOptions,
  CloseOptions,
  DataOptions,
  DumpOptions,
  Emulate,
  OpenConsole,
  ReportOptions,
  ResetOptions,
  RestAccess,
  RestartOptions,
  RestOptions,
  SlotRange,
  Snapshot,
  Stopped,
  SyncOptions,
} from './options.js';
import type { PlainData } from './plain-values.js';
import type { CommandHistory, Faults, LocalNetwork, ServerEvents } from './traffic.js';

export * from './clock.js';
export * from './commands.js';
export * from './options.js';
export * from './plain-values.js';
export * from './traffic.js';

/**
 * Starts a server in this process. Several servers can run side by side and share no data.
 *
 * @throws {TypeError | RangeError} When an option or parameter is unknown, or its value is invalid.
 * @throws {Error} When the port is not available, or the data in `dir` cannot be loaded.
 */
export declare function createServer(
  options: ServerOptions & {
    readonly clock: 'manual';
  },
): Promise<ValkeyServer<ManualClock>>;
export declare function createServer<C extends Clock>(
  options: ServerOptions & {
    readonly clock: C;
  },
): Promise<ValkeyServer<C>>;
export declare function createServer<C extends Clock>(
  options: ServerOptions & {
    readonly replicaOf: ValkeyServer<C>;
    readonly clock?: undefined;
  },
): Promise<ValkeyServer<C>>;
export declare function createServer(options?: ServerOptions): Promise<ValkeyServer>;

/** Like `createServer`, but returns the server before it is ready. */
export declare function startServer(options?: ServerOptions): StartedServer;

/**
 * Starts a cluster in this process. It is ready immediately: its nodes know each other, and replicas are in sync.
 *
 * @throws {TypeError | RangeError} When an option or parameter is unknown, or its value is invalid.
 * @throws {Error} When a port is not available.
 */
export declare function createCluster(
  options: ClusterOptions & {
    readonly clock: 'manual';
  },
): Promise<ValkeyCluster<ManualClock>>;
export declare function createCluster<C extends Clock>(
  options: ClusterOptions & {
    readonly clock: C;
  },
): Promise<ValkeyCluster<C>>;
export declare function createCluster(options?: ClusterOptions): Promise<ValkeyCluster>;

/** Like `createCluster`, but returns the cluster before it is ready. */
export declare function startCluster(options?: ClusterOptions): StartedCluster;

/**
 * Starts a Sentinel in this process. It tells clients the address of a primary, and promotes a replica if the primary
 * fails. It shares the clock and network of the servers that it monitors. The promise resolves once it has discovered
 * their replicas and their other Sentinels.
 *
 * @throws {TypeError | RangeError} When an option is invalid.
 * @throws {Error} When it cannot log in to a server.
 */
export declare function createSentinel<C extends Clock = Clock>(
  options: SentinelOptions<C>,
): Promise<ValkeySentinel<C>>;

/**
 * Lets new connections to these addresses use the network again, regardless of which server or test file has claimed
 * them. Open connections stay open.
 *
 * @param addresses - Each is a `host`, `host:port` or URL, as in the `addresses` option.
 * @throws {TypeError} When an address is invalid. Nothing is changed.
 */
export declare function releaseAddresses(...addresses: readonly string[]): void;

export interface ServerOptions {
  /** TCP port on 127.0.0.1. Default: 0, which chooses a free port. */
  readonly port?: number;
  /** Whether to listen on a port. Default: true. */
  readonly listen?: boolean;
  /**
   * Whether to also listen for TLS, on `tls-port` or a free port: see `server.tlsUrl`. Set the certificates in
   * `config`. Default: true if `tls-port` is set.
   */
  readonly tls?: boolean;
  /**
   * Addresses to claim, such as `cache.example:6379`. This process's connections to them reach the server instead of
   * the network. See `server.listenAt`.
   */
  readonly addresses?: string | readonly string[];
  /**
   * The source of time and timers. `manual`: time only advances with `server.clock.advance(ms)`. `timers`: the global
   * `Date` and timers, which jest, vitest and `node:test` can fake. `skip`, for `useServer`: time jumps whenever the
   * process only waits for timers. Default: `system`. A Clock object may be shared by several servers.
   */
  readonly clock?: 'system' | 'manual' | 'timers' | 'skip' | Clock;
  /**
   * The in-memory network to join, such as `other.network`, so that the server can reach other servers in this process.
   * Default: a new network.
   */
  readonly network?: LocalNetwork;
  /**
   * The server to replicate. The replica starts with its data, and shares its network and, unless `clock` is set, its
   * clock. Without `primaryauth`, it takes its credentials from the primary's `requirepass` or `users`.
   */
  readonly replicaOf?: ValkeyServer;
  /** The seed for the random number generator, for reproducible tests. Default: a random seed. */
  readonly seed?: number;
  /**
   * Parameters of `valkey.conf`, by name. A value is a string, a number, or true and false for `yes` and `no`.
   *
   * Without `save` there are no automatic snapshots. A missing `dir` is created. Without `dir`, no data is loaded, and the
   * server writes to a temporary directory, which `close` deletes.
   */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * ACL rules by username, in the syntax of ACL SETUSER: `{ ada: 'on >secret ~app:* +@all' }`. Log in with AUTH, or use
   * `server.client({ user: 'ada' })`. As in an ACL file, each user has only what its rules give it, even `default`.
   */
  readonly users?: Readonly<Record<string, string>>;
  /**
   * The modules to load: `json`, `bloom`, `search`, `timeseries`, `sketches`, or one made with `valkey-ts/module`.
   * Their settings go into `config`, such as `json.max-path-limit`. Default: none, or the primary's modules.
   */
  readonly modules?: readonly ('json' | 'bloom' | 'search' | 'timeseries' | 'sketches' | object)[];
  /**
   * With `redis`, the server behaves like Redis 8 and loads all built-in modules. With a version, such as `redis@6.2` or
   * `valkey@8.1`, it rejects what that version does not support. Default: the primary's value, the environment variable
   * `VALKEY_TS_EMULATE`, or `valkey`.
   */
  readonly emulate?: Emulate;
  /**
   * Serves Upstash's REST API on a separate port, and loads the `json` module: see `server.rest`. Default: true if
   * `addresses` contains an `http` or `https` URL.
   */
  readonly rest?: boolean | RestOptions;
  /** The initial data of database 0, as plain values: see `server.load`. Keys that were loaded from `dir` keep their values. */
  readonly data?: PlainData;
  /** Whether to record `server.commands` from startup. By default, recording begins when it is first used. */
  readonly recordCommands?: boolean;
  /**
   * Receives the warnings that the standalone server would log, such as that of a failed save. Default:
   * `process.emitWarning` if the server keeps its data on disk.
   */
  readonly onWarning?: (message: string) => void;
}

type SharedOptions = Pick<
  ServerOptions,
  'seed' | 'config' | 'emulate' | 'users' | 'tls' | 'recordCommands'
>;

/** Server options apply to every node. A `tls-port` in `config` is the first node's TLS port. */
export interface ClusterOptions
  extends SharedOptions,
    Pick<ServerOptions, 'clock' | 'data' | 'modules'> {
  /** How many primaries share the slots. Default: 3. */
  readonly shards?: number;
  /** How many replicas each primary has. Default: 0. */
  readonly replicas?: number;
  /** The TCP port of the first node on 127.0.0.1; the others use consecutive ports. Default: free ports. */
  readonly port?: number;
  /**
   * Addresses such as `cache.example:7000` that are redirected to the first running node, from which clients discover
   * the others. See `server.listenAt`.
   */
  readonly addresses?: string | readonly string[];
}

/** `config`, `emulate`, `users`, `tls`, `port` and `addresses` apply to the Sentinel itself. */
export interface SentinelOptions<C extends Clock = Clock>
  extends SharedOptions,
    Pick<ServerOptions, 'port' | 'addresses'> {
  /** The primaries to monitor, by the names that clients ask for. They must be on the same network. */
  readonly primaries: Readonly<Record<string, ValkeyServer<C>>>;
  /** How many Sentinels must agree that a primary is down. Call `createSentinel` once for each. Default: 1. */
  readonly quorum?: number;
  /** A server is considered down after this many milliseconds without a reply. Default: 30,000. */
  readonly downAfterMs?: number;
  /** `failover-timeout`: a failed failover is retried after twice this time. Default: 180,000. */
  readonly failoverTimeoutMs?: number;
  /** `auth-user`: the username for the monitored servers, used with `authPass`. */
  readonly authUser?: string;
  /**
   * `auth-pass`: the password for the monitored servers. Default: taken from the primary's `requirepass` or `users`.
   */
  readonly authPass?: string;
  /** Plain values that are loaded into the primary, if there is only one. */
  readonly data?: PlainData;
}

export interface StartedServer {
  readonly server: ValkeyServer;
  /** Resolves when the data files are loaded. If startup fails, it rejects and the server is closed. */
  readonly ready: Promise<void>;
}

export interface StartedCluster {
  readonly cluster: ValkeyCluster;
  /** Resolves when all nodes know each other. If startup fails, it rejects and the cluster is closed. */
  readonly ready: Promise<void>;
}

/** A running server. */
export interface ValkeyServer<C extends Clock = Clock> {
  readonly clock: C;
  /** The in-memory network between this server and others. A test can delay or cut its links. */
  readonly network: LocalNetwork;
  /** Resolves when the server has stopped, with the reason. It never rejects. After a restart, it is a new promise. */
  readonly stopped: Promise<Stopped>;
  /**
   * Runs one command for the test itself, without a socket. The caller does not count as a client: CLIENT LIST, CLIENT
   * KILL, CLIENT PAUSE and client limits ignore it, and it needs no password. `reset` also resets its connection.
   *
   * While a command such as BLPOP blocks, later calls wait. Use `client` to run commands concurrently. As for any
   * client, writes wait while a failover or migration moves keys to another server.
   *
   * @returns The reply as a value: strings, numbers, null, arrays (and maps, sets, booleans after HELLO 3).
   * @throws {ReplyError} When the reply is an error.
   * @throws {TypeError} When an argument is not a string, a number or bytes. The command does not run.
   */
  call(...args: readonly RequestArgument[]): Promise<ReplyValue>;
  /**
   * Connects another client inside the process, with its own selected database and transaction.
   *
   * @param options - `user` is the ACL user to act as, without a password. Default: `default`.
   * @throws {RangeError} When there is no such user.
   */
  client(options?: ClientOptions): LocalConnection;
  /**
   * Opens a connection without a socket, as a Duplex stream: write RESP requests to it, and read the replies from it.
   * Client libraries that accept a stream can use it like a socket.
   */
  connect(): EngineStream;
  /**
   * Claims addresses, so that this process's connections to them reach this server instead of the network. Other
   * sockets are not affected. If several servers use the same address, sockets reach the latest one. Once all of them
   * have closed, connections to the address are refused, until `leaveAddresses` or `releaseAddresses`.
   *
   * @param addresses - Each is a `host`, `host:port` or URL. The default port is 6379. An `http` or `https` URL serves
   *   the REST API, which needs the `rest` option.
   * @throws {TypeError} When an address is invalid. Nothing is changed.
   */
  listenAt(...addresses: readonly string[]): void;
  /**
   * Releases this server's addresses, even after `close`. New connections to them use the network again, unless another
   * server has also claimed them. Open connections stay open.
   */
  leaveAddresses(): void;
  /** Returns the error that a new connection to this server at `address` would get, or null if it would be accepted. */
  refusalAt(address: { readonly host: string; readonly port: number }): Error | null;
  /** The TCP port that the server listens on; 0 when it does not listen. */
  readonly port: number;
  /** The TLS port, or 0 if there is none. */
  readonly tlsPort: number;
  /**
   * Listens on a TCP port on 127.0.0.1; 0 chooses a free one. `createServer` calls it unless `listen` is false. If the
   * parameter `tls-port` is set, the server also listens there for TLS connections.
   *
   * @throws {Error} When a port is not available, or TLS is not configured.
   */
  listen(port?: number): void;
  /**
   * Resolves when this replica has applied all of its primary's writes so far. It does not advance the clock, so with a
   * manual clock, call `clock.advance` to deliver delayed writes.
   *
   * @throws {Error} When the server is not a replica of a running server in its network, authentication fails, or it
   *   makes no progress for `timeoutMs`.
   */
  inSync(options?: SyncOptions): Promise<void>;
  /**
   * The URL for clients: `redis://127.0.0.1:port`, including the `requirepass` password.
   *
   * @throws {Error} When the server does not listen.
   */
  readonly url: string;
  /**
   * Like `url`, but for TLS connections: `rediss://127.0.0.1:port`.
   *
   * @throws {Error} When the server does not listen with TLS.
   */
  readonly tlsUrl: string;
  /**
   * The URL and the token of Upstash's REST API: `new Redis(server.rest)`.
   *
   * @throws {Error} Without the `rest` option.
   */
  readonly rest: RestAccess;
  /**
   * Resets the server to its initial state, for the next test: data, scripts, functions, settings, statistics, faults,
   * the command history, and the time of a manual clock. Custom commands and event listeners are kept. Network cuts and
   * delays are removed. A server that was created as a replica replicates from its primary again.
   *
   * @throws {Error} When the server is a cluster node: use `cluster.reset`.
   */
  reset(options?: ResetOptions): void;
  /**
   * Restarts the server on the same ports and addresses, even after `close`. As with a new process, clients are
   * disconnected, cached scripts are lost, and settings and users revert to the options. Injected faults are removed.
   * The role, command history, custom commands and event listeners are kept.
   *
   * Resolves when the server has rejoined its topology: it is in sync with its primary and replicas, and agrees with
   * its cluster. It does not wait for closed or unreachable servers. A manual clock is advanced as needed.
   *
   * @throws {Error} When a port is now in use, or the server is closed before the restart completes.
   */
  restart(options?: RestartOptions): Promise<void>;
  /** Copies all data and functions, for `restore`. */
  snapshot(): Snapshot;
  /**
   * Replaces all data and functions with the contents of a snapshot, which may be from another server.
   *
   * @throws {Error} When the server rejects writes, or the snapshot does not fit. The server keeps its data.
   */
  restore(snapshot: Snapshot): void;
  /**
   * Stores plain values, replacing keys with the same names. Other keys are unchanged.
   *
   * @throws {TypeError} When a value is invalid. No key is changed.
   */
  load(data: PlainData, options?: DataOptions): void;
  /** Reads the data as plain values, in the form that `load` accepts. */
  dump(options?: DumpOptions): PlainData;
  /**
   * The commands that clients sent, excluding `server.call`. Recording begins with the first use of this property, or
   * at startup with the `recordCommands` option.
   */
  readonly commands: CommandHistory;
  /**
   * Serves the web console on a free port on 127.0.0.1, so that you can inspect the server during a test. Its
   * connections are excluded from `commands`, events and injected faults. It keeps the process alive until `closed`
   * resolves.
   *
   * @throws {Error} When the server is closed.
   */
  console(): Promise<OpenConsole>;
  /**
   * Writes an HTML report with the data, and the commands and replies since the last reset. It includes commands only
   * if they were recorded: see the `recordCommands` option. Passwords are redacted.
   *
   * @returns The absolute path.
   * @throws {Error} When the file cannot be written.
   */
  report(path: string, options?: ReportOptions): string;
  /** Injects faults, such as errors, delays and lost connections. */
  readonly faults: Faults;
  /** Calls `listener` for each `command` that a client sends, or each `client` that connects, or each `disconnect`. */
  on<E extends keyof ServerEvents>(event: E, listener: (fact: ServerEvents[E][0]) => void): this;
  /** Removes a listener that `on` added. */
  off<E extends keyof ServerEvents>(event: E, listener: (fact: ServerEvents[E][0]) => void): this;
  /**
   * Adds a custom command. COMMAND, COMMAND GETKEYS and INFO commandstats treat it like a built-in one.
   *
   * @throws {RangeError} When the server already has a command with this name.
   */
  defineCommand(definition: CommandDefinition, answer: CommandFunction): void;
  /**
   * Stops listening and closes all connections. New connections are refused, as by a closed port. A server with `dir` or
   * `appendonly` first syncs its AOF, and saves if it has save points.
   *
   * @throws {Error} When the data cannot be saved. The server keeps running, as the standalone server does.
   */
  close(options?: CloseOptions): Promise<void>;
  /** Closes the server at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** An in-process client, as returned by `server.client()`. It returns replies as JavaScript values. */
export interface LocalConnection {
  /** Called with each push message, such as one from PUBLISH or an invalidation for client-side caching. */
  onPush: (values: ReplyValue[]) => void;
  readonly isClosed: boolean;
  /**
   * Runs one command. While a command such as BLPOP blocks, later calls wait. If there is no reply, as after CLIENT
   * REPLY OFF, it resolves to null.
   *
   * Rejects with a ReplyError if the reply is an error. Rejects with a TypeError, without sending anything, if an
   * argument is not a string, a number or bytes.
   */
  call(...args: readonly RequestArgument[]): Promise<ReplyValue>;
  /** Closes the connection. Pending calls are rejected. */
  close(): void;
  /** Closes the connection, but first ends blocked commands such as BLPOP, as if they had timed out. */
  finish(): void;
}

/**
 * A connection without a socket: write requests to it, and read replies from it, as bytes.
 *
 * Requests reach the server in a later turn of the event loop. Unread replies count towards
 * `client-output-buffer-limit`. `end` closes the connection after the requests written before it have run. When the
 * server closes the connection, the stream ends.
 */
export interface EngineStream extends Duplex {
  /** Makes the connection keep the process alive while it is open. By default it does not. */
  ref(): this;
  unref(): this;
}

/** A running cluster, as returned by `createCluster`. */
export interface ValkeyCluster<C extends Clock = Clock> {
  /**
   * All nodes, ordered by their initial roles: the primaries in slot order, then their first replicas, then their
   * second replicas, and so on. A cluster that keeps its data starts with the roles that it last had.
   */
  readonly nodes: readonly ValkeyServer<C>[];
  readonly clock: C;
  /** The network between the nodes: a test can delay and cut it. Clients are not affected. */
  readonly network: LocalNetwork;
  /** The URL of the first running node, from which clients discover the others. */
  readonly url: string;
  /** Like `url`, but for TLS connections. */
  readonly tlsUrl: string;
  /**
   * Runs one command for the test itself, on the node that serves its keys: see `ValkeyServer.call`. Commands about all
   * keys or all nodes (FLUSHALL, KEYS, SCAN, DBSIZE, SCRIPT LOAD, CONFIG SET) cover the whole cluster, according to
   * their tips in COMMAND INFO. Other commands without keys run on one node.
   *
   * @throws {ReplyError} When the reply is an error, including when the cluster is down.
   * @throws {Error} When a required primary is closed.
   */
  call(...args: readonly RequestArgument[]): Promise<ReplyValue>;
  /**
   * Stores each plain value on the primary that owns its key, replacing any existing value. Other keys are unchanged.
   *
   * @throws {TypeError} When a value is invalid. No key is changed.
   */
  load(data: PlainData, options?: DataOptions): void;
  /** Reads the data of all shards as plain values, in the form that `load` accepts. */
  dump(options?: DumpOptions): PlainData;
  /**
   * Resets the cluster to its initial state, for the next test. Each node is reset as in `ValkeyServer.reset`. If roles
   * or slots have changed, or a node is closed, all nodes restart on the same ports, and clients have to reconnect.
   */
  reset(options?: ResetOptions): Promise<void>;
  /**
   * The primary that serves a key.
   *
   * @throws {Error} When no node serves it.
   */
  primaryOf(key: string): ValkeyServer<C>;
  /** Returns a primary's running replicas. */
  replicasOf(primary: ValkeyServer): readonly ValkeyServer<C>[];
  /**
   * Promotes a replica without losing writes, like CLUSTER FAILOVER. A manual clock is advanced until the failover is
   * complete.
   *
   * @param node - The replica to promote, or a primary to replace with one of its replicas.
   * @returns The new primary.
   * @throws {Error} When the replica cannot take over.
   */
  failover(node: ValkeyServer): Promise<ValkeyServer<C>>;
  /**
   * Moves slots with their keys to a primary, as `valkey-cli --cluster reshard` does. Clients can keep running. A
   * manual clock is advanced as needed.
   *
   * @param slots - Inclusive slot ranges, or keys whose slots should move: `[[0, 99], 'user:1']`.
   */
  moveSlots(slots: readonly (SlotRange | string)[], to: ValkeyServer): Promise<void>;
  /**
   * Resolves when all nodes agree on who serves which slots, and all replicas are in sync. A manual clock is advanced
   * as needed.
   *
   * @param nodes - The nodes that must agree, and see all other nodes as failed. Default: all running nodes.
   * @throws {Error} When it takes too long. The message says why.
   */
  settled(nodes?: readonly ValkeyServer[]): Promise<void>;
  /** Opens the console for all nodes: see `ValkeyServer.console`. */
  console(): Promise<OpenConsole>;
  /** Writes one report with the commands of all nodes, and the data of the primaries: see `ValkeyServer.report`. */
  report(path: string, options?: ReportOptions): string;
  /** Closes all nodes. */
  close(options?: CloseOptions): Promise<void>;
  /** Closes the cluster at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A Sentinel, as returned by `createSentinel`. It stores no data: `load` and `dump` use the current primary. */
export interface ValkeySentinel<C extends Clock = Clock> extends ValkeyServer<C> {
  /**
   * Returns the server that this Sentinel currently considers the primary.
   *
   * @param name - Optional if the Sentinel monitors only one primary.
   */
  primaryOf(name?: string): ValkeyServer<C>;
  /**
   * Promotes a replica without losing writes, like SENTINEL FAILOVER COORDINATED. A manual clock is advanced until the
   * failover is complete. If the primary is closed or emulates Redis 6.0, the failover is not coordinated.
   *
   * @returns The new primary.
   * @throws {Error} When no replica can take over.
   */
  failover(name?: string): Promise<ValkeyServer<C>>;
  /**
   * Resolves when each monitored primary is up, and the other servers are its replicas and in sync. After you close a
   * primary, this waits for the failover. A manual clock is advanced as needed.
   *
   * @throws {Error} When no replica can take over, or it takes too long. The message says why.
   */
  settled(): Promise<void>;
  /** Like `ValkeyServer.load`, on the current primary. */
  load(data: PlainData, options?: DataOptions): void;
  /** Like `ValkeyServer.dump`, on the current primary. */
  dump(options?: DumpOptions): PlainData;
  /**
   * Resets the whole deployment for the next test: the primaries, their replicas, and all Sentinels that monitor them.
   * Closed servers restart, and all return to their original roles.
   */
  reset(options?: ResetOptions): Promise<void>;
}
