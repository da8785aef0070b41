/** `valkey-ts/testcontainers`: the classes of `@testcontainers/redis` and `@testcontainers/valkey`, with a server in this process. */
import type { Readable } from 'node:stream';
import type { Clock, ManualClock, ValkeyServer } from './index.js';

// The base classes do not exist at run time.
export type { ContainerBuilder, StartedContainer };

export declare class RedisContainer<C extends Clock = Clock> extends ContainerBuilder {
  /** @param image - The default is that of the versions of testcontainers that had one. */
  constructor(image?: string);
  /** As the option `clock` of `createServer`. testcontainers has no such method. */
  withClock(clock: 'manual'): RedisContainer<ManualClock>;
  withClock(clock: 'system' | 'timers' | Clock): RedisContainer;
  /** @throws {Error} When the image or the configuration is invalid or unsupported. */
  start(): Promise<StartedRedisContainer<C>>;
}

export declare class ValkeyContainer<C extends Clock = Clock> extends ContainerBuilder {
  /** @param image - The default is that of the versions of testcontainers that had one. */
  constructor(image?: string);
  /** Adds a user with all keys and commands but no channels, and the password of `withPassword`. */
  withUsername(username: string): this;
  /** As the option `clock` of `createServer`. testcontainers has no such method. */
  withClock(clock: 'manual'): ValkeyContainer<ManualClock>;
  withClock(clock: 'system' | 'timers' | Clock): ValkeyContainer;
  /** @throws {Error} When the image or the configuration is invalid or unsupported. */
  start(): Promise<StartedValkeyContainer<C>>;
}

export declare class StartedRedisContainer<C extends Clock = Clock> extends StartedContainer<C> {}

export declare class StartedValkeyContainer<C extends Clock = Clock> extends StartedContainer<C> {
  /** That of `withUsername`, or an empty string. */
  getUsername(): string;
}

declare class ContainerBuilder {
  /** @param image - Its name and tag select the version and the modules. */
  constructor(image: string);
  withPassword(password: string): this;
  /** Keeps the data in this directory, with an AOF and snapshots. It replaces `withBindMounts`. */
  withPersistence(directory: string): this;
  /** Runs the commands in this file after startup, one on each line. If one fails, `start` rejects. */
  withInitialData(file: string): this;
  /** The server and its arguments, or only the arguments. */
  withCommand(command: string[]): this;
  /** Redis Stack reads `REDIS_ARGS`, and Valkey `VALKEY_EXTRA_FLAGS`. */
  withEnvironment(variables: ContainerTexts): this;
  /** Port 6379 is always exposed. `{ container, host }` gives a port of the server a fixed one. */
  withExposedPorts(...ports: ExposedPort[]): this;
  withCopyFilesToContainer(files: ContainerFile[]): this;
  withCopyDirectoriesToContainer(directories: ContainerFile[]): this;
  withCopyContentToContainer(contents: ContainerContent[]): this;
  /** Replaces the mounts of an earlier call. */
  withBindMounts(mounts: ContainerMount[]): this;
  /** Data in such a directory is lost at a restart. */
  withTmpFs(directories: ContainerTexts): this;
  withWorkingDir(directory: string): this;
  withName(name: string): this;
  withHostname(hostname: string): this;
  withLabels(labels: ContainerTexts): this;
  withLogConsumer(consumer: (stream: Readable) => unknown): this;
  /** Shares the container with equal definitions in this process, or this test file if the runner isolates it. */
  withReuse(): this;
  withAutoRemove(removes: boolean): this;
  /** @throws {Error} For `false`, because the server ends with this process. */
  withAutoCleanup(cleansUp: boolean): this;
  withWaitStrategy(strategy: object): this;
  withStartupTimeout(ms: number): this;
  withHealthCheck(check: object): this;
  withPullPolicy(policy: object): this;
  withPlatform(platform: string): this;
  withUser(user: string): this;
  withPrivilegedMode(): this;
  withAddedCapabilities(...capabilities: string[]): this;
  withDroppedCapabilities(...capabilities: string[]): this;
  withSecurityOpt(...options: string[]): this;
  withUlimits(limits: object): this;
  withResourcesQuota(quota: { cpu?: number; memory?: number }): this;
  withSharedMemorySize(bytes: number): this;
  withIpcMode(mode: string): this;
  withDefaultLogDriver(): this;
  withCopyToContainerOptions(options: object): this;
  static fromDockerfile(context: string, name?: string): never;
  withEntrypoint(entrypoint: string[]): this;
  withCopyArchivesToContainer(
    archives: {
      tar: Readable;
      target: string;
    }[],
  ): this;
  withNetwork(network: object): this;
  withNetworkMode(mode: string): this;
  withNetworkAliases(...aliases: string[]): this;
  withExtraHosts(
    hosts: {
      host: string;
      ipAddress: string;
    }[],
  ): this;
}

declare class StartedContainer<C extends Clock = Clock> {
  /** Only `start` creates a started container. */
  protected constructor(...args: never[]);
  /** The server, with its `clock` and `faults`. */
  readonly server: ValkeyServer<C>;
  getHost(): string;
  getPort(): number;
  getFirstMappedPort(): number;
  /** @throws {Error} When that port of the container is not exposed, or the server does not listen on it. */
  getMappedPort(port: number | `${number}/${'tcp' | 'udp'}`, protocol?: string): number;
  /** That of `withPassword`, or an empty string. */
  getPassword(): string;
  getConnectionUrl(): string;
  getId(): string;
  /** It begins with a slash, as in Docker. */
  getName(): string;
  getHostname(): string;
  getLabels(): ContainerTexts;
  /** The server is in no network. */
  getNetworkNames(): string[];
  /** Runs a command with the client. @returns Its output. @throws {Error} After `withPassword`, as in testcontainers. */
  executeCliCmd(command: string, args?: string[]): Promise<string>;
  /** Runs `redis-cli` or `valkey-cli`. @throws {Error} For any other program. */
  exec(
    command: string | string[],
    options?: {
      env?: ContainerTexts;
      user?: string;
      workingDir?: string;
    },
  ): Promise<ContainerOutput>;
  /** The messages of the server, until the container stops. They have no timestamps. */
  logs(options?: { since?: number; tail?: number }): Promise<Readable>;
  /** Stops the server as `stop` does, and starts it from its files, on the same port. */
  restart(options?: { timeout?: number }): Promise<void>;
  /** Kills the server. With a `timeout` of 1000 ms or more, it may save first. After `remove: false`, it can be restarted. */
  stop(options?: {
    remove?: boolean;
    removeVolumes?: boolean;
    timeout?: number;
  }): Promise<StoppedContainer>;
  [Symbol.asyncDispose](): Promise<void>;
  getNetworkId(network: string): string;
  getIpAddress(network: string): string;
  commit(options: object): Promise<string>;
  copyFilesToContainer(files: ContainerFile[]): Promise<void>;
  copyDirectoriesToContainer(directories: ContainerFile[]): Promise<void>;
  copyContentToContainer(contents: ContainerContent[]): Promise<void>;
  copyArchiveToContainer(tar: Readable, target?: string, options?: object): Promise<void>;
  copyArchiveFromContainer(path: string): Promise<NodeJS.ReadableStream>;
}

export interface StoppedContainer {
  getId(): string;
  /** @throws {Error} Always. */
  copyArchiveFromContainer(path: string): Promise<NodeJS.ReadableStream>;
}

export interface ContainerOutput {
  /** Standard output and standard error together. */
  output: string;
  stdout: string;
  stderr: string;
  exitCode: number;
}

export type ContainerTexts = Record<string, string>;

/** A port of the container, alone or with the port of this machine that leads to it. */
export type ExposedPort =
  | number
  | `${number}/${'tcp' | 'udp'}`
  | { container: number; host: number; protocol?: 'tcp' | 'udp' };

/** A file or a directory of this machine, and its path in the container. */
export interface ContainerFile {
  source: string;
  target: string;
  mode?: number;
}

export interface ContainerMount {
  source: string;
  target: string;
  mode?: 'rw' | 'ro' | 'z' | 'Z';
}

export interface ContainerContent {
  content: string | Buffer | Readable;
  target: string;
  mode?: number;
}
