/** The life of one container: its server, files and log, from startup until it is removed. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { ContainerOutput, ContainerTexts } from '../../api/testcontainers.js';
import type { ValkeyServer } from '../../in-process/index.js';
import { startPlanned } from '../../in-process/start.js';
import { isWithin } from '../../project/images.js';
import { addressGuard } from '../../redirect/address-guard.js';
import { StartupFailure } from '../../runtime/failures.js';
import { ownError } from '../../runtime/own-error.js';
import { unref } from '../linger.js';
import { runClient } from './client.js';
import { type ContainerDefinition, unsupported } from './definition.js';
import { ContainerFiles } from './files.js';
import { ContainerLog } from './log.js';
import { type ContainerPlan, containerPlan } from './server-plan.js';

/** The containers of `withReuse` that this process has started. */
const reusable = new Map<ContainerDefinition, Promise<ContainerInstance>>();
/** The names of the containers that have not been removed. */
const names = new Set<string>();
const warned = new Set<string>();

function warnOnce(text: string): void {
  if (!warned.has(text)) process.emitWarning(text, 'ValkeyWarning');
  warned.add(text);
}

export class ContainerInstance {
  readonly id = randomBytes(32).toString('hex');
  readonly definition: ContainerDefinition;
  readonly log: ContainerLog;
  readonly server: ValkeyServer;
  /** The ports of this machine, by those of the container. */
  readonly ports = new Map<number, number>();
  private readonly files: ContainerFiles;
  private readonly ready: Promise<void>;
  private withdrawals: (() => void)[] = [];
  private isRemoved = false;
  private lastChange: Promise<unknown> = Promise.resolve();

  /** Starts a container, or finds one to reuse. */
  static async obtain(definition: ContainerDefinition): Promise<ContainerInstance> {
    if (!definition.isReused || process.env.TESTCONTAINERS_REUSE_ENABLE === 'false')
      return ContainerInstance.start(definition);
    const essence = (one: ContainerDefinition) => ({ ...one, isRemovedAtStop: 0, logConsumer: 0 });
    const same = [...reusable.keys()].find((one) =>
      isDeepStrictEqual(essence(one), essence(definition)),
    );
    const revive = async (earlier?: ContainerInstance) => {
      if (earlier === undefined || earlier.isRemoved) return ContainerInstance.start(definition);
      if (earlier.server.isDown) await earlier.restart();
      return earlier;
    };
    const next = Promise.resolve(same && reusable.get(same)).then(revive, () => revive());
    reusable.set(same ?? definition, next);
    return next;
  }

  private static async start(definition: ContainerDefinition): Promise<ContainerInstance> {
    const files = new ContainerFiles(definition);
    const log = new ContainerLog();
    const { name } = definition;
    if (name && names.has(name))
      throw new Error(`The name ${name} is in use by another container.`);
    if (name) names.add(name);
    let instance: ContainerInstance | undefined;
    try {
      await files.add(definition.copies);
      const planned = await containerPlan(definition, files, warnOnce);
      instance = new ContainerInstance(definition, files, log, planned);
      await instance.begin(planned);
      return instance;
    } catch (error) {
      await instance?.stop(true);
      files.remove();
      if (instance === undefined) names.delete(name ?? '');
      if (!(error instanceof StartupFailure)) throw ownError(error);
      throw new Error(`${error.message}\n${log.text}`.trim(), { cause: error });
    }
  }

  private constructor(
    definition: ContainerDefinition,
    files: ContainerFiles,
    log: ContainerLog,
    { plan, ports }: ContainerPlan,
  ) {
    const fixed = (port: number): number =>
      definition.ports.flatMap((one) =>
        typeof one === 'object' && one.container === port ? one.host : [],
      )[0] ?? 0;
    plan.config.override('tls-port', `${fixed(ports.tls)}`);
    const { ready, server } = startPlanned(
      { ...plan, openLog: log.open },
      { clock: definition.clock ?? 'system', port: fixed(ports.plain), tls: ports.tls !== 0 },
    );
    this.definition = definition;
    this.files = files;
    this.log = log;
    this.server = server;
    this.ready = ready;
  }

  private async begin({ isProtected, ports }: ContainerPlan): Promise<void> {
    const { definition, server } = this;
    await this.ready;
    if (isProtected && server.engine.authentication.needsNoPassword)
      throw new Error(
        'In protected mode, a container without a password rejects all clients. Set protected-mode no.',
      );
    if (ports.plain !== 0) this.ports.set(ports.plain, server.port);
    if (ports.tls !== 0) this.ports.set(ports.tls, server.tlsPort);
    // A container keeps no process alive, whoever is connected to it.
    unref([server]);
    server.lifetime.forEachEngine(() => {
      for (const socket of server.engine.listener.tcpSockets)
        socket.server.on('connection', (accepted) => accepted.unref());
      this.announce();
    });
    if (definition.initialData !== '') await this.importCommands(definition.initialData);
  }

  /** Tells the guard in the run's other processes, which may have started earlier. */
  private announce(): void {
    if (this.withdrawals.length > 0) return;
    this.withdrawals = [...this.ports.values()].flatMap(
      (port) => addressGuard.outside?.announceContainer(port) ?? [],
    );
  }

  /** @throws {Error} When a command fails, also within a transaction. testcontainers takes any ERR in a reply for that. */
  private async importCommands(path: string): Promise<void> {
    const { password } = this.definition;
    const login = password === '' ? [] : ['--no-auth-warning', '-a', password];
    const output = await this.outputOf([...login, '--no-raw'], readFileSync(path));
    const [, failure] =
      output.match(/^(?: *\d+\) )*((\(error\) |Invalid |Error: |.*ERR).*)/m) ?? [];
    if (failure !== undefined) throw new Error(`A command in ${path} has failed: ${failure}`);
  }

  /** Runs the client. @throws {Error} When it exits with an error. */
  async outputOf(args: readonly string[], input?: Buffer): Promise<string> {
    const { exitCode, output } = await this.runClient(args, {}, input);
    if (exitCode !== 0) throw new Error(`The client has exited with code ${exitCode}: ${output}`);
    return output;
  }

  runClient(
    args: readonly string[],
    variables: ContainerTexts,
    input?: Buffer,
  ): Promise<ContainerOutput> {
    const { definition, files, ports, server } = this;
    if (server.isDown) throw new Error('Cannot run a command: the container is not running');
    const environment = { ...definition.environment, ...variables };
    return runClient(args, { environment, files, ports }, input);
  }

  /** The next server has only what is in the files. @param timeoutMs - See `signal`. */
  restart(timeoutMs = 0): Promise<void> {
    const { definition, files, log, server } = this;
    return this.inTurn(async () => {
      if (this.isRemoved)
        throw unsupported('restarting a removed container', 'Stop it with { remove: false }');
      await this.signal(timeoutMs);
      // Other in-process servers keep their role.
      server.engine.context.config.override('replicaof', 'no one');
      log.begin();
      definition.logConsumer?.(log.follow(0));
      const isVolatile =
        !files.isShared('.') && definition.tmpFs.some((path) => isWithin(path, files.directory));
      await server.lifetime.restart(isVolatile ? 'none' : 'files');
    });
  }

  /** @param timeoutMs - See `signal`. */
  stop(removes: boolean, timeoutMs = 0): Promise<void> {
    const { server } = this;
    return this.inTurn(async () => {
      if (removes && !this.isRemoved) names.delete(this.definition.name ?? '');
      this.isRemoved ||= removes;
      for (const withdraw of this.withdrawals.splice(0)) withdraw();
      await this.signal(timeoutMs);
      // `close` deletes the files that a restart needs.
      await (removes ? server.close({ save: false }) : server.lifetime.stop({ reason: 'close' }));
      this.log.end();
      if (removes) this.files.remove();
    });
  }

  /**
   * Docker sends SIGTERM, and kills the server after the timeout, in whole seconds. So by default it has no time to save.
   * The caller kills a server that still runs.
   */
  private async signal(timeoutMs: number): Promise<void> {
    const { server } = this;
    await server.lifetime.endOutage();
    const { config, effects, shutdown } = server.engine.context;
    if (timeoutMs < 1000 || server.isDown || effects.isMidTransaction) return;
    // A server does not shut down during the first rewrite. Without one, it writes the AOF itself.
    server.engine.aof.rewrite.abort();
    const failed = Promise.withResolvers<void>();
    shutdown.begin(new Set([...config.values.shutdownOnSigterm, 'now']), '', failed.resolve);
    await Promise.race([server.stopped, failed.promise]);
  }

  private inTurn(change: () => Promise<void>): Promise<void> {
    const changed = this.lastChange.then(change);
    this.lastChange = changed.catch(() => {});
    return changed;
  }
}
