/** The methods of a started container, as in testcontainers' `StartedTestContainer`. */
import type { Readable } from 'node:stream';
import type {
  ContainerContent,
  ContainerFile,
  ContainerOutput,
  ContainerTexts,
  ExposedPort,
  StoppedContainer,
} from '../../api/testcontainers.js';
import type { ValkeyServer } from '../../in-process/index.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { DEFAULT_PORT } from '../../redirect/address.js';
import type { Clock } from '../../runtime/clock.js';
import { NO_NETWORK, unsupported } from './definition.js';
import type { ContainerInstance } from './instance.js';
import { checkProgram } from './server-plan.js';

const CLIENT = /(^|\/)(redis|valkey)-cli$/;
const COPY_EARLIER =
  'Call withCopyFilesToContainer or withCopyContentToContainer before start(), or store keys with container.server.load()';
const READ_DATA = 'Use withPersistence to get the files, or container.server.dump() for the keys';

export class StartedContainer<C extends Clock = Clock> {
  readonly server: ValkeyServer<C>;
  protected readonly instance: ContainerInstance;

  constructor(instance: ContainerInstance) {
    this.instance = instance;
    this.server = instance.server as ValkeyServer<C>;
  }

  getHost(): string {
    return LOOPBACK_ADDRESS;
  }

  getPort(): number {
    return this.getMappedPort(DEFAULT_PORT);
  }

  getFirstMappedPort(): number {
    return this.getMappedPort(
      this.exposed().find((port) => this.instance.ports.has(port)) ?? DEFAULT_PORT,
    );
  }

  getMappedPort(port: number | `${number}/${'tcp' | 'udp'}`, protocol = 'tcp'): number {
    const { ports } = this.instance;
    const [number, kind = protocol] = `${port}`.toLowerCase().split('/');
    if (!this.exposed().includes(Number(number)))
      throw new Error(
        `Port ${number} of the container is not exposed. Add it with withExposedPorts.`,
      );
    const mapped = kind.toLowerCase() === 'tcp' ? ports.get(Number(number)) : undefined;
    if (mapped !== undefined) return mapped;
    throw new Error(
      `Nothing listens on port ${number}/${kind} of the container. Its server has ${[...ports.keys()].join(' and ')}.`,
    );
  }

  private exposed(): number[] {
    const numberOf = (port: ExposedPort): number =>
      typeof port === 'object' ? port.container : Number.parseInt(`${port}`, 10);
    return [DEFAULT_PORT, ...this.instance.definition.ports.map(numberOf)];
  }

  getPassword(): string {
    return this.instance.definition.password;
  }

  getConnectionUrl(): string {
    const { password, username } = this.instance.definition;
    const login = password && `${encodeURIComponent(username)}:${encodeURIComponent(password)}@`;
    return `redis://${login}${this.getHost()}:${this.getPort()}`;
  }

  getId(): string {
    return this.instance.id;
  }

  getName(): string {
    return `/${this.instance.definition.name ?? `valkey-ts-${this.getId().slice(0, 12)}`}`;
  }

  getHostname(): string {
    return this.instance.definition.hostname ?? this.getId().slice(0, 12);
  }

  getLabels(): ContainerTexts {
    return { ...this.instance.definition.labels };
  }

  getNetworkNames(): string[] {
    return [];
  }

  async executeCliCmd(command: string, args: string[] = []): Promise<string> {
    // testcontainers passes the option and the password as one argument, which the client rejects.
    if (this.getPassword() !== '')
      throw new Error(
        "executeCliCmd fails with a password, as in testcontainers. Use exec(['redis-cli', '-a', password, …]), or container.server.call.",
      );
    return this.instance.outputOf([command, ...args]);
  }

  async exec(
    command: string | string[],
    options: { env?: ContainerTexts; user?: string; workingDir?: string } = {},
  ): Promise<ContainerOutput> {
    const [program = '', ...args] = typeof command === 'string' ? command.split(' ') : command;
    if (!CLIENT.test(program))
      throw unsupported(
        `exec of '${program}'`,
        'Run redis-cli or valkey-cli without a shell, or use container.server',
      );
    checkProgram(this.instance.definition.image, program);
    if (options.workingDir !== undefined && args.includes('--eval'))
      throw unsupported('workingDir with --eval', 'Omit it, and give the absolute path');
    return this.instance.runClient(args, options.env ?? {});
  }

  async logs(options: { since?: number; tail?: number } = {}): Promise<Readable> {
    if (options.since) throw unsupported('the option since of logs', 'Use tail');
    return this.instance.log.follow(options.tail);
  }

  async restart(options?: { timeout?: number }): Promise<void> {
    await this.instance.restart(options?.timeout);
  }

  async stop(options?: {
    remove?: boolean;
    removeVolumes?: boolean;
    timeout?: number;
  }): Promise<StoppedContainer> {
    const { instance } = this;
    await instance.stop(options?.remove ?? instance.definition.isRemovedAtStop, options?.timeout);
    return {
      getId: () => this.getId(),
      copyArchiveFromContainer: (path) => this.copyArchiveFromContainer(path),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  // The remaining methods always throw.

  getNetworkId(_network: string): string {
    throw unsupported('getNetworkId', NO_NETWORK);
  }

  getIpAddress(_network: string): string {
    throw unsupported('getIpAddress', NO_NETWORK);
  }

  async commit(_options: object): Promise<string> {
    throw unsupported('commit', 'Use container.server.snapshot() and restore()');
  }

  async copyFilesToContainer(_files: ContainerFile[]): Promise<void> {
    throw unsupported('copyFilesToContainer', COPY_EARLIER);
  }

  async copyDirectoriesToContainer(_directories: ContainerFile[]): Promise<void> {
    throw unsupported('copyDirectoriesToContainer', COPY_EARLIER);
  }

  async copyContentToContainer(_contents: ContainerContent[]): Promise<void> {
    throw unsupported('copyContentToContainer', COPY_EARLIER);
  }

  async copyArchiveToContainer(_tar: Readable, _target?: string, _options?: object): Promise<void> {
    throw unsupported('copyArchiveToContainer', COPY_EARLIER);
  }

  async copyArchiveFromContainer(_path: string): Promise<NodeJS.ReadableStream> {
    throw unsupported('copyArchiveFromContainer', READ_DATA);
  }
}
