/** The methods that describe a container before it starts, as in testcontainers' `GenericContainer`. */
import type { Readable } from 'node:stream';
import type {
  ContainerContent,
  ContainerFile,
  ContainerMount,
  ContainerTexts,
  ExposedPort,
} from '../../api/testcontainers.js';
import { SERVER_OPTIONS } from '../../in-process/options.js';
import {
  A_FUNCTION,
  A_STRING,
  AN_ARRAY,
  AN_OBJECT,
  check,
  type Requirement,
  TRUE_OR_FALSE,
} from '../../runtime/checks.js';
import { type ContainerDefinition, NO_NETWORK, unsupported } from './definition.js';
import { DATA_DIRECTORY } from './files.js';
import { ContainerInstance } from './instance.js';

/** The protected methods that testcontainers calls in a subclass. */
const CALLBACKS = [
  'beforeContainerCreated',
  'containerCreated',
  'containerStarting',
  'containerStarted',
];
const A_SECRET: Requirement = { ...A_STRING, isSecret: true };
const WORDS: Requirement = {
  what: 'an array of strings',
  fits: (value) => Array.isArray(value) && value.every(A_STRING.fits),
  isSecret: true,
};
const A_PORT: Requirement = {
  what: "a port, such as 6379 or '6379/tcp'",
  fits: (value) => /^\d+(\/(tcp|udp))?$/i.test(`${Object(value).container ?? value}`),
};
const A_NAME: Requirement = {
  what: 'a name of two or more letters, digits and _.-',
  fits: (value) => typeof value === 'string' && /^(\/?[a-z\d][\w.-]+)?$/i.test(value),
};

export class ContainerBuilder {
  protected readonly definition: ContainerDefinition;

  constructor(image: string) {
    check('define a container', 'the image', A_STRING, image);
    this.definition = {
      image,
      product: 'redis',
      command: [],
      environment: {},
      labels: {},
      ports: [],
      copies: [],
      mounts: [],
      tmpFs: [],
      workingDir: DATA_DIRECTORY,
      initialData: '',
      persistence: '',
      password: '',
      username: '',
      waitsForLog: true,
      isRemovedAtStop: true,
      isReused: false,
    };
  }

  protected async startInstance(): Promise<ContainerInstance> {
    const { definition } = this;
    const callback = CALLBACKS.find((name) => name in this);
    if (callback !== undefined) throw unsupported(`the callback ${callback}`, 'Override start()');
    const instance = await ContainerInstance.obtain({ ...definition });
    definition.logConsumer?.(instance.log.follow());
    return instance;
  }

  protected set<K extends keyof ContainerDefinition>(
    name: K,
    value: ContainerDefinition[K],
    rule: Requirement = name === 'clock' ? SERVER_OPTIONS.clock : A_STRING,
  ): this {
    check('define a container', name, rule, value);
    this.definition[name] = value;
    return this;
  }

  private add<K extends 'copies' | 'ports' | 'tmpFs'>(
    name: K,
    items: ContainerDefinition[K],
  ): this {
    check('define a container', name, AN_ARRAY, items);
    return this.set(name, [...this.definition[name], ...items] as typeof items, AN_ARRAY);
  }

  withPassword(password: string): this {
    return this.set('password', password, A_SECRET);
  }

  withPersistence(directory: string): this {
    return this.set('persistence', directory);
  }

  withInitialData(file: string): this {
    return this.set('initialData', file);
  }

  withCommand(command: string[]): this {
    return this.set('command', Array.isArray(command) ? [...command] : command, WORDS);
  }

  withEnvironment(variables: ContainerTexts): this {
    return this.set('environment', { ...this.definition.environment, ...variables }, AN_OBJECT);
  }

  withExposedPorts(...ports: ExposedPort[]): this {
    for (const port of ports) check('define a container', 'a port', A_PORT, port);
    return this.add('ports', ports);
  }

  withCopyFilesToContainer(files: ContainerFile[]): this {
    return this.add('copies', files);
  }

  withCopyDirectoriesToContainer(directories: ContainerFile[]): this {
    return this.add('copies', directories);
  }

  withCopyContentToContainer(contents: ContainerContent[]): this {
    return this.add('copies', contents);
  }

  withBindMounts(mounts: ContainerMount[]): this {
    return this.set('mounts', Array.isArray(mounts) ? [...mounts] : mounts, AN_ARRAY);
  }

  withTmpFs(directories: ContainerTexts): this {
    return this.add('tmpFs', Object.keys(directories));
  }

  withWorkingDir(directory: string): this {
    return this.set('workingDir', directory);
  }

  withName(name: string): this {
    return this.set('name', name, A_NAME);
  }

  withHostname(hostname: string): this {
    return this.set('hostname', hostname);
  }

  withLabels(labels: ContainerTexts): this {
    return this.set('labels', { ...this.definition.labels, ...labels }, AN_OBJECT);
  }

  withLogConsumer(consumer: (stream: Readable) => unknown): this {
    return this.set('logConsumer', consumer, A_FUNCTION);
  }

  withReuse(): this {
    return this.set('isReused', true, TRUE_OR_FALSE);
  }

  withAutoRemove(removes: boolean): this {
    return this.set('isRemovedAtStop', removes, TRUE_OR_FALSE);
  }

  withAutoCleanup(cleansUp: boolean): this {
    if (cleansUp) return this;
    throw unsupported('withAutoCleanup(false)', 'Run `valkey-ts up` for a server that stays');
  }

  withWaitStrategy(_strategy: object): this {
    return this.set('waitsForLog', false, TRUE_OR_FALSE);
  }

  // These concern only how Docker starts a container, and do nothing.

  withStartupTimeout(_ms: number): this {
    return this;
  }

  withHealthCheck(_check: object): this {
    return this;
  }

  withPullPolicy(_policy: object): this {
    return this;
  }

  withPlatform(_platform: string): this {
    return this;
  }

  withUser(_user: string): this {
    return this;
  }

  withPrivilegedMode(): this {
    return this;
  }

  withAddedCapabilities(..._capabilities: string[]): this {
    return this;
  }

  withDroppedCapabilities(..._capabilities: string[]): this {
    return this;
  }

  withSecurityOpt(..._options: string[]): this {
    return this;
  }

  withUlimits(_limits: object): this {
    return this;
  }

  withResourcesQuota(_quota: { cpu?: number; memory?: number }): this {
    return this;
  }

  withSharedMemorySize(_bytes: number): this {
    return this;
  }

  withIpcMode(_mode: string): this {
    return this;
  }

  withDefaultLogDriver(): this {
    return this;
  }

  withCopyToContainerOptions(_options: object): this {
    return this;
  }

  // The remaining methods always throw.

  static fromDockerfile(_context: string, _name?: string): never {
    throw unsupported('fromDockerfile', 'Give the base image, and use withCommand');
  }

  withEntrypoint(_entrypoint: string[]): this {
    throw unsupported('withEntrypoint', 'Give the server and its arguments to withCommand');
  }

  withCopyArchivesToContainer(_archives: { tar: Readable; target: string }[]): this {
    throw unsupported('withCopyArchivesToContainer', 'Use withCopyDirectoriesToContainer');
  }

  withNetwork(_network: object): this {
    throw unsupported('withNetwork', NO_NETWORK);
  }

  withNetworkMode(_mode: string): this {
    throw unsupported('withNetworkMode', NO_NETWORK);
  }

  withNetworkAliases(..._aliases: string[]): this {
    throw unsupported('withNetworkAliases', NO_NETWORK);
  }

  withExtraHosts(_hosts: { host: string; ipAddress: string }[]): this {
    throw unsupported('withExtraHosts', NO_NETWORK);
  }
}
