/** `valkey-ts/vitest`, `/jest`, `/node-test`, `/mocha` and `/bun`: `const tests = useServer()`, then `tests.server` in each test. */
import type {
  Clock,
  ClusterOptions,
  ManualClock,
  ServerOptions,
  StartedServer,
  ValkeyCluster,
  ValkeyServer,
} from './index.js';

/** Starts a server for the tests of this file or suite. Outside of `describe`, mocha shares it with the tests of all files. */
export declare const useServer: UseServer;
/** Starts a cluster for the tests of this file or suite. */
export declare const useCluster: UseCluster;

/** The type of `useServer` for each test runner. */
export interface UseServer {
  /**
   * Starts a server for the tests of a file or suite. By default it is reset before each test. Clients connect to it
   * through `valkey-ts/register`, `valkey-ts/ioredis`, the `addresses` option or `server.url`.
   */
  (options: UseServerOptions & { readonly clock: 'manual' }): ServerForTests<ManualClock>;
  (options?: UseServerOptions): ServerForTests;
}

/** The type of `useCluster` for each test runner. */
export interface UseCluster {
  /**
   * Starts a cluster for the tests of a file or suite. By default it is reset before each test. `Cluster` from
   * `valkey-ts/ioredis` connects to it automatically; other clients need the `addresses` option or `cluster.url`.
   */
  (options: UseClusterOptions & { readonly clock: 'manual' }): ClusterForTests<ManualClock>;
  (options?: UseClusterOptions): ClusterForTests;
}

export interface ResetOption {
  /**
   * How to reset the server before each test. `true` restores the state given by its options, `'snapshot'` restores the
   * state after the `beforeAll` hooks, and `false` does not reset it. Default: true.
   */
  readonly reset?: boolean | 'snapshot';
}

/** The options of `useServer`. */
export interface UseServerOptions extends ServerOptions, ResetOption {
  /**
   * Which server of the preset `tests.server` is: its name in the project file, a variable such as `QUEUE_URL`, or an address.
   * Defaults to the main server.
   */
  readonly server?: string;
}

/** Gives tests access to their server. */
export interface ServerForTests<C extends Clock = Clock> {
  /**
   * The current server. It is available in tests and hooks, and while the test file is loading.
   *
   * @throws {Error} After `stop`, until the next `start` or test. Also if the preset has no main server, and no option chooses one.
   */
  readonly server: ValkeyServer<C>;
  /**
   * Creates the server if there is none. The result exposes the server synchronously, and resolves once it is ready and
   * is the default for clients in this process.
   */
  start(): StartedServer & Promise<StartedServer>;
  /** Replaces the server with a new one that has these options. `reset` keeps its value unless you pass it. */
  start(options: UseServerOptions): Promise<void>;
  /** Closes the server. `start`, or the next test, creates a new one. Until then its addresses refuse connections. */
  stop(): Promise<void>;
  /** Resolves once the server is ready and is the default for clients in this process. */
  begin(): Promise<void>;
  /** Stops the server as soon as no client is using it. Call this after the last test. */
  leave(): void;
  close(): Promise<void>;
}

/** The options of `useCluster`. */
export interface UseClusterOptions extends ClusterOptions, ResetOption {}

/** Gives tests access to their cluster. */
export interface ClusterForTests<C extends Clock = Clock> {
  /**
   * The cluster. Its `url` is available while the test file is loading, and it serves keys once the first hook runs.
   */
  readonly cluster: ValkeyCluster<C>;
}
