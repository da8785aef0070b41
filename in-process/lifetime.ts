/** Starts, restarts and stops the engines of one in-process server. */

import type { CloseOptions, Stopped } from '../api/index.js';
import { SystemDisk } from '../persistence/system-disk.js';
import { currentRun } from '../redirect/inheritance.js';
import { reportServer } from '../redirect/run-directory.js';
import type { Clock } from '../runtime/clock.js';
import { queueMicrotask } from '../runtime/event-loop.js';
import { ownError, withOwnErrors } from '../runtime/own-error.js';
import { TimersClock } from '../runtime/timers-clock.js';
import { persists } from '../server/config/config.js';
import { DATA_NAMES } from '../server/config/file-path.js';
import type { Server } from '../server/server.js';
import { testFile } from './connection/test-file.js';
import { withData } from './direct-access.js';
import { EngineRun, type EngineSetup } from './engine-run.js';
import type { Interception } from './interception.js';
import type { NetworkMember } from './network/member.js';
import type { PortOptions, Ports } from './ports.js';
import { PrivateDisk } from './private-disk.js';
import { type KeptData, type RestartFacts, restartSource } from './restart-source.js';
import { checkFit, needsOf } from './snapshot.js';
import { checkLayout, failure, ignoredSettings, unreadable } from './storage.js';
import { crashWarning, factsOf, inheritData, inheritRole, rewriteAof } from './succession.js';
import { Warnings } from './warnings.js';
import type { RestSetup, WebPorts } from './web-ports.js';

export interface LifetimeSetup extends EngineSetup, PortOptions {
  readonly onWarning?: ((message: string) => void) | undefined;
  readonly rest?: RestSetup | undefined;
  readonly replicaOf?: object | undefined;
  readonly seed?: number | undefined;
}

/** The parts of a `ValkeyServer` that outlast its engines. */
interface Owner {
  readonly ports: Ports;
  readonly web: WebPorts;
  readonly installed: Interception | null;
  /** Gives the engine of a restart the custom commands and the interception of requests. */
  equip(engine: Server): void;
  /** Called when an engine has stopped. Returns what gives the next one the same role. */
  saveRole(): () => void;
  /** Resolves when a server that has restarted is back in its topology. */
  rejoin(): Promise<void>;
}

export class Lifetime {
  readonly warnings = new Warnings();
  readonly member: NetworkMember;
  run: EngineRun;
  /** Whether the engine of a restart is being filled, which no client may see. */
  isRestarting = false;
  pendingRestarts = 0;
  /** Times the outages of DEBUG RESTART. */
  outageClock: Clock;
  /** Called when an outage begins and when it ends, unless the server fails to return. */
  readonly outageListeners: ((isDown: boolean) => void)[] = [];
  /** Called after the command that has changed the server's role. */
  onRoleChange = (): void => {};
  /** Called for each engine of a restart, before it serves a request. */
  private readonly afterRestart: (() => unknown)[] = [];
  private endDelay = (): void => {};
  private readonly owner: Owner;
  private readonly setup: LifetimeSetup;
  private readonly disk: SystemDisk;
  private starts = 0;
  /** Each call of `close` puts a new object here, which cancels the restarts that were requested before. */
  private lastClose: CloseOptions = {};
  private lastRestart: Promise<unknown> = Promise.resolve();
  /** Cancels that the end of the test file closes the server. */
  private outliveFile = () => {};

  constructor(owner: Owner, setup: LifetimeSetup) {
    this.owner = owner;
    this.setup = setup;
    this.disk = setup.plan.isTemporary ? new PrivateDisk() : new SystemDisk();
    this.outageClock = setup.clock;
    this.member = setup.network.join();
    this.warnings.report = (message, isUrgent) => this.warn(message, isUrgent);
    this.run = this.newRun();
    this.member.server = owner;
  }

  /** Whether the first startup loads files. */
  get hasFiles(): boolean {
    const { isTemporary, sourceDir } = this.setup.plan;
    return !isTemporary || sourceDir !== undefined;
  }

  private newRun(): EngineRun {
    const { disk, member, setup, warnings: log } = this;
    // One seed gives each server of a network, and each start, other IDs: equal replication IDs stand for equal data.
    const shift = member.index * 2 ** 32 + (this.starts++ % 256) * 2 ** 44;
    const seed = setup.seed === undefined ? undefined : setup.seed + shift;
    const exit = (code: number) => this.exit(code);
    const roleChanged = () => queueMicrotask(this.onRoleChange);
    const parts = { disk, log, member, seed, exit, roleChanged };
    const run = withOwnErrors(() => new EngineRun(setup, parts));
    run.engine.interrupt = (isCrash, downMs) => this.interrupt(run, isCrash, downMs);
    if (!setup.plan.parameters.includes('enable-debug-command')) {
      // A local proxy may forward REST requests from anywhere.
      run.engine.gate.allowsRestarts = (isRest) => !isRest || setup.plan.isTemporary === true;
    }
    reportServer(currentRun(), run.engine.context.rejections);
    this.outliveFile();
    this.outliveFile = testFile.atEnd(() => this.closeUnnoticed());
    return run;
  }

  /** The first startup. @param fill - Adds to the data of the files. */
  async begin(fill: () => void): Promise<void> {
    const { disk, hasFiles, run, setup } = this;
    const { cluster, context, primaryLink } = run.engine;
    const { config } = context;
    const { sourceDir } = setup.plan;
    run.storage.willFollow = setup.replicaOf !== undefined;
    for (const text of ignoredSettings(run.engine)) this.warn(text, true);
    if (hasFiles && cluster === null)
      checkLayout(config, sourceDir ?? config.path('dir'), null, (text) =>
        this.warnings.urgent(text),
      );
    try {
      const names = DATA_NAMES.map((name) => config.path(name));
      if (disk instanceof PrivateDisk && sourceDir !== undefined) disk.copyFrom(sourceDir, names);
    } catch (error) {
      throw unreadable(error);
    }
    const fillAll = () => {
      if (!hasFiles && config.values.appendonly) rewriteAof(run.engine);
      fill();
    };
    return this.start(hasFiles, fillAll, () => primaryLink.start());
  }

  /**
   * Loads the data, listens, and takes up a role. Without files to load, all that is done before this function returns.
   * The server may save only when it has its whole dataset.
   */
  private async start(loadsFiles: boolean, fill: () => void, join: () => void): Promise<void> {
    const { lastClose, member, owner, run, setup } = this;
    const { ports, web } = owner;
    const openingRest = setup.rest && web.openRest(setup.rest);
    // A failure is thrown below, where the promise is awaited.
    openingRest?.catch(() => {});
    if (loadsFiles) await run.storage.load(!this.isRestarting);
    else run.storage.startEmpty();
    if (this.isRestarting) this.checkWanted(lastClose);
    fill();
    // A test may have called `listen` while the data was loaded.
    const wasBound = ports.bound.length > 0 && run.engine.listener.tcpSockets.length === 0;
    const opening = ports.open(wasBound ? ports.bound : ports.wanted(setup, member.ownHost));
    if (opening !== null) await opening;
    run.storage.own();
    join();
    if (this.afterRestart.length > 0) await Promise.all(this.afterRestart.map((task) => task()));
    if (openingRest !== undefined) await openingRest;
    if (web.isConfigured) await web.openConfigured();
  }

  /** Runs a task now, and again for each engine of a restart. */
  forEachEngine<T>(task: () => T): T {
    this.afterRestart.push(task);
    return task();
  }

  /** DEBUG RESTART and CRASH-AND-RECOVER. @throws {Error} When the server keeps running. */
  private async interrupt(run: EngineRun, isCrash: boolean, downMs: number): Promise<void> {
    // The command must end first.
    await Promise.resolve();
    if (run.engine.clients.isClosed) return;
    if (this.pendingRestarts > 0)
      throw new Error('Cannot restart the server: it is still starting');
    if (!isCrash) checkFit('restart the server', needsOf(run.engine), run.capacity);
    this.pendingRestarts++;
    this.lastRestart = this.runOutage(isCrash, downMs)
      .catch(({ message }: Error) => this.warnings.urgent(`The restart has failed: ${message}`))
      .finally(() => {
        this.owner.ports.unreserve();
        this.pendingRestarts--;
      });
  }

  private async runOutage(isCrash: boolean, downMs: number): Promise<void> {
    const { lastClose, owner, run } = this;
    const delay = new Promise<void>((resolve) => {
      this.endDelay = resolve;
    });
    const timer = downMs > 0 ? this.outageClock.after(downMs, this.endDelay) : null;
    for (const listener of this.outageListeners) listener(true);
    if (!isCrash) run.storage.completeAof();
    run.engine.listener.onClosed = () => owner.ports.reserve();
    const stopped = this.stop();
    if (isCrash) run.storage.endRestart(false);
    await stopped;
    if (isCrash) {
      const facts = this.restartFacts();
      this.warnings.warning(crashWarning(run.engine, restartSource('files', facts), facts));
    }
    try {
      run.storage.endRestart(true);
    } catch (error) {
      // The next engine gets the data from memory.
      this.warnings.urgent((error as Error).message);
    }
    if (timer !== null) await delay;
    timer?.cancel();
    if (lastClose === this.lastClose)
      await this.startAnew(isCrash ? 'files' : 'all', owner.saveRole());
    for (const listener of this.outageListeners) listener(false);
  }

  /** Shortens an outage, and resolves when no restart is in progress. */
  async endOutage(): Promise<void> {
    this.endDelay();
    if (this.pendingRestarts > 0) await this.lastRestart;
  }

  /** Restarts follow each other. */
  async restart(kept: KeptData): Promise<void> {
    const { lastClose, owner } = this;
    const keepsData = kept === 'all';
    const restart = async () => {
      const { capacity, engine, storage } = this.run;
      if (keepsData) checkFit('restart the server', needsOf(engine), capacity);
      if (keepsData) storage.completeAof();
      await this.stop();
      this.checkWanted(lastClose);
      await this.startAnew(kept, owner.saveRole());
    };
    this.endDelay();
    const restarted = this.pendingRestarts++ === 0 ? restart() : this.lastRestart.then(restart);
    const rejoined = restarted.finally(() => this.pendingRestarts--).then(() => owner.rejoin());
    this.lastRestart = rejoined.catch(() => {});
    await rejoined;
  }

  /**
   * Replaces the engine, which has stopped. If the next one fails before it serves, this one stays, closed: a later restart
   * finds its data and its role.
   */
  async startAnew(kept: KeptData = 'none', restoreRole = () => {}): Promise<void> {
    const { lastClose, owner, run: previous } = this;
    const source = restartSource(kept, this.restartFacts());
    let fallback: EngineRun | null = previous;
    this.isRestarting = true;
    try {
      this.run = this.newRun();
      const { engine } = this.run;
      const fill = () => inheritData(engine, previous.engine, source);
      const join = () => {
        fallback = null;
        owner.ports.reclaim();
        restoreRole();
        engine.expiryPolicy.hold('restart', false);
        withData(engine, () => engine.keyspaceHooks.expireAll());
        engine.resetStats();
      };
      owner.equip(engine);
      inheritRole(engine, previous.engine, kept);
      // Keys must not expire before the server has its role, and can tell its replicas.
      engine.expiryPolicy.hold('restart', true);
      await this.start(source === 'files', fill, join);
      this.checkWanted(lastClose);
    } catch (error) {
      if (fallback !== null) await this.returnTo(previous);
      await this.closeAnyway(this.lastClose === lastClose ? {} : this.lastClose);
      throw ownError(error);
    } finally {
      this.isRestarting = false;
    }
  }

  private restartFacts(): RestartFacts {
    return factsOf(this.run.engine, this.setup.plan.config);
  }

  private async returnTo(previous: EngineRun): Promise<void> {
    await this.stop({ reason: 'close' });
    previous.stopped = Promise.resolve({ reason: 'close' });
    this.run = previous;
  }

  private checkWanted(lastClose: CloseOptions): void {
    if (this.lastClose !== lastClose) throw new Error('Cannot restart the server: it was closed');
  }

  /** @throws {Error} When the data cannot be saved. */
  async close(options?: CloseOptions): Promise<void> {
    const { ports, web } = this.owner;
    const { storage } = this.run;
    // Callers pass this method to hooks and events, whose arguments are not options.
    const save = options?.save !== false && !this.setup.plan.isTemporary;
    this.lastClose = { save };
    this.endDelay();
    if (save && storage.mustSave) await storage.saveAndStop();
    storage.endRestart(save);
    this.outliveFile();
    ports.release();
    web.closeRest();
    const stopped = this.stop({ reason: 'close' });
    if (this.disk instanceof PrivateDisk) this.disk.clear();
    await stopped;
    for (const one of web.consoles) one.closeIfAllDown();
  }

  /** Saves if that is possible, for callers that cannot leave the server running. */
  private closeAnyway(options?: CloseOptions): Promise<void> {
    return this.close(options).catch(() => this.close({ save: false }));
  }

  /**
   * Like `close`, after the end of the test file. Its clients are not told: they would reconnect or emit errors, and
   * nothing handles those any more. A socket stays open until its client closes it.
   */
  private closeUnnoticed(): void {
    const { clock } = this.setup;
    if (clock instanceof TimersClock) clock.leaveGlobals();
    this.owner.installed?.events.removeAllListeners();
    this.run.forgetClients();
    this.owner.web.leave();
    void this.closeAnyway();
  }

  /** As `close` without a save, but the addresses stay with the server, which refuses connections to them. */
  async stop(why: Stopped = { reason: 'restart' }): Promise<void> {
    this.member.engine = null;
    this.owner.web.closeConfigured();
    await this.run.stop(why);
    this.owner.installed?.faults.abandon();
  }

  private exit(code: number): void {
    const { engine, storage } = this.run;
    if (code === 0) return void this.stop({ reason: storage.isSaving ? 'close' : 'shutdown' });
    const message = `The server has stopped: ${this.warnings.last}`;
    const error = failure('ERR_VALKEY_STOPPED', message, engine.context.shutdown.cause);
    void this.stop({ reason: 'error', error });
    this.run.dropClients();
  }

  /** Passes a warning to the application, after the command that has caused it. */
  private warn(message: string, isWanted = this.keepsData): void {
    const { onWarning } = this.setup;
    if (onWarning !== undefined) queueMicrotask(() => onWarning(message));
    else if (isWanted && this.warnings.output === null)
      process.emitWarning(message, 'ValkeyWarning');
  }

  /** A warning may come while the first engine is being made. */
  private get keepsData(): boolean {
    const run: EngineRun | undefined = this.run;
    return run !== undefined && persists(run.engine.context.config.values);
  }
}
