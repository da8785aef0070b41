/** One engine of an in-process server, from its startup until it stops. A restart replaces it. */

import type { ResetOptions, Stopped } from '../api/index.js';
import type { Disk } from '../persistence/disk.js';
import type { Clock } from '../runtime/clock.js';
import { StartupFailure } from '../runtime/failures.js';
import { unsupportedHost } from '../runtime/host-support.js';
import { traceOf } from '../runtime/thrown.js';
import { CommandTable } from '../server/command-table/table.js';
import { makeDirectory } from '../server/config/given-settings.js';
import { SystemNetwork } from '../server/context/network.js';
import { SocketTransport } from '../server/network/socket-transport.js';
import { Server } from '../server/server.js';
import { applyPlan, type StartupPlan } from '../server/startup/plan.js';
import { Tls } from '../server/tls/tls.js';
import { Checkpoint, configurationOf } from './checkpoint.js';
import { Loopback } from './connection/loopback.js';
import { InternalClient } from './internal-client.js';
import type { LocalNetwork } from './network/local-network.js';
import type { NetworkMember } from './network/member.js';
import { ServerNetwork } from './network/server-network.js';
import { PrivateDisk } from './private-disk.js';
import { type InitialState, reset } from './reset.js';
import { type Capacity, capacityOf } from './snapshot.js';
import { failure, Storage } from './storage.js';
import { Survivors } from './survivors.js';
import { TestConnection } from './test-connection.js';
import type { Warnings } from './warnings.js';

/** What all engines of one server are made from. */
export interface EngineSetup {
  readonly plan: StartupPlan;
  readonly clock: Clock;
  readonly network: LocalNetwork;
}

interface EngineParts {
  readonly member: NetworkMember;
  readonly log: Warnings;
  readonly disk: Disk;
  readonly seed: number | undefined;
  /** Called for SHUTDOWN, and after an error that would end the standalone server. */
  readonly exit: (code: number) => void;
  readonly roleChanged: () => void;
}

function makeEngine({ clock, network, plan }: EngineSetup, parts: EngineParts): Server {
  const { disk, exit, log, member, roleChanged, seed } = parts;
  const config = plan.config.copy();
  config.isPrivate = disk instanceof PrivateDisk;
  if (disk instanceof PrivateDisk) config.moveData(disk.path);
  else makeDirectory(config.path('dir'));
  log.output = plan.openLog?.(config) ?? null;
  const system = new SystemNetwork(new Tls(config, clock, log), config.values, log);
  system.opened = plan.opened;
  const serverNetwork = new ServerNetwork(network, member, system);
  serverNetwork.refusalOfLink = plan.refusalOfLink;
  const engine = new Server({
    config,
    clock,
    disk,
    seed,
    log,
    process: { exit, roleChanged },
    network: serverNetwork,
    commands: new CommandTable(plan.commands),
  });
  engine.context.peerClock.hasOutsidePeers = () => serverNetwork.hasOutsidePeers(engine);
  if (log.output === null) {
    engine.modules.onFault = (name, error) =>
      process.stderr.write(`valkey-ts: module '${name}' failed: ${traceOf(error)}\n`);
  }
  try {
    applyPlan(engine, plan);
  } catch (error) {
    void engine.close();
    if (!(error instanceof StartupFailure)) throw error;
    for (const line of error.logLines) log.output?.warning(line);
    throw log.output === null ? error.cause : error;
  }
  engine.listener.fixedBy = 'an in-process server keeps the addresses that it was started with';
  member.engine = engine;
  return engine;
}

export class EngineRun {
  readonly engine: Server;
  readonly storage: Storage;
  readonly testConnection: TestConnection;
  readonly survivors: Survivors;
  /** The data that the next engine can take. This one may have loaded more modules since. */
  readonly capacity: Capacity;
  stopped: Promise<Stopped>;
  private readonly initial: InitialState;
  private resolveStopped: (stopped: Stopped) => void = () => {};
  private internal: InternalClient | null = null;
  private closing: Promise<void> | null = null;

  /** @throws {TypeError | RangeError} When a module or a rule is invalid. */
  constructor(setup: EngineSetup, parts: EngineParts) {
    const unsupported = unsupportedHost();
    if (unsupported !== undefined) throw failure('ERR_VALKEY_START', unsupported, undefined);
    const engine = makeEngine(setup, parts);
    this.engine = engine;
    this.stopped = new Promise((resolve) => {
      this.resolveStopped = resolve;
    });
    this.storage = new Storage(engine, parts.log);
    this.capacity = capacityOf(engine);
    this.initial = { seed: parts.seed, configuration: configurationOf(engine) };
    this.testConnection = new TestConnection(engine);
    this.survivors = new Survivors(engine, () => this.internalClient);
  }

  get internalClient(): InternalClient {
    this.internal ??= new InternalClient(this.engine);
    return this.internal;
  }

  /** Adds the data and scripts of another server, and the settings that its clients have changed. */
  absorb(other: EngineRun): void {
    const checkpoint = new Checkpoint(other.engine);
    const initial = other.initial.configuration.settings;
    const changed = [...checkpoint.configuration.settings].filter(
      ([name, setting]) => initial.get(name) !== setting,
    );
    this.engine.context.config.merge(changed);
    checkpoint.restoreTo(this.engine, { expiry: 'ttls', adds: true });
  }

  reset(state: Partial<InitialState>, options: ResetOptions): void {
    this.testConnection.reset();
    reset(this.engine, this, { ...this.initial, ...state }, options);
  }

  /** As at the end of a process, no waiting reply is sent: its write may not be on disk. */
  dropClients(): void {
    const { clients } = this.engine;
    this.testConnection.close();
    for (const client of [...clients.values()]) clients.closeNow(client);
    clients.reply.discard();
  }

  /** Removes the clients without telling them. */
  forgetClients(): void {
    const { clients } = this.engine;
    this.testConnection.forget();
    Loopback.of(this.engine).release();
    for (const client of [...clients.values()]) {
      const { transport } = client;
      if (client.isPrimary || client.isReplica) continue;
      clients.forget(client);
      if (transport instanceof SocketTransport) transport.closeAfterPeer();
    }
  }

  /** Closes the engine without saving. */
  stop(why: Stopped): Promise<void> {
    this.storage.release(why.reason === 'restart');
    this.closing ??= this.engine.close().then(() => {
      this.testConnection.close();
      this.resolveStopped(why);
    });
    return this.closing;
  }
}
