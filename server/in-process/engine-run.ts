/** The state of an in-process server that lasts from one startup until it stops. A restart replaces it. */
import { SocketTransport } from '../network/socket-transport.js';
import type { Server } from '../server.js';
import { Checkpoint, configurationOf } from './checkpoint.js';
import { Loopback } from './connection/loopback.js';
import { InternalClient } from './internal-client.js';
import type { Stopped } from './method-options.js';
import { type InitialState, type ResetOptions, reset } from './reset.js';
import { Snapshot } from './snapshot.js';
import type { Storage } from './storage.js';
import { Survivors } from './survivors.js';
import { TestConnection } from './test-connection.js';

/** @internal */
export class EngineRun {
  readonly engine: Server;
  readonly storage: Storage;
  readonly testConnection: TestConnection;
  readonly survivors: Survivors;
  readonly stopped: Promise<Stopped>;
  private readonly initial: Omit<InitialState, 'data'>;
  private resolveStopped: (stopped: Stopped) => void = () => {};
  private internal: InternalClient | null = null;
  private closing: Promise<void> | null = null;

  constructor(engine: Server, storage: Storage, seed: number | undefined) {
    this.engine = engine;
    this.stopped = new Promise((resolve) => {
      this.resolveStopped = resolve;
    });
    this.storage = storage;
    this.initial = { seed, configuration: configurationOf(engine) };
    this.testConnection = new TestConnection(engine);
    this.survivors = new Survivors(engine, () => this.internalClient);
  }

  get internalClient(): InternalClient {
    this.internal ??= new InternalClient(this.engine);
    return this.internal;
  }

  inDatabase<T>(db: number | undefined, work: (client: InternalClient) => T): T {
    const { internalClient } = this;
    internalClient.select(db ?? 0);
    try {
      return work(internalClient);
    } finally {
      internalClient.select(0);
    }
  }

  snapshot(): Snapshot {
    const databases = this.engine.context.keyspace.databases.length;
    return this.unrestricted((client) => Snapshot.take(client, databases));
  }

  replaceData(snapshot: Snapshot): void {
    const { aof, commands, context } = this.engine;
    const { config } = context;
    const restore = () => this.unrestricted((client) => snapshot.restoreTo(client));
    const savePoints = config.text('save');
    // With save points, the flush would leave an empty RDB file until the next save.
    config.override('save', '');
    try {
      // The next startup could not replay a renamed command under its original name.
      if (commands.hasRenamed) aof.rewriteAfter(restore);
      else restore();
    } finally {
      config.override('save', savePoints);
    }
  }

  /** For copying data, whatever the server's role, limits and `rename-command` directives are. */
  private unrestricted<T>(work: (client: InternalClient) => T): T {
    const { engine, internalClient: client } = this;
    return engine.commands.withOriginalNames(() => client.unchecked(() => work(client)));
  }

  checkpoint(): Checkpoint {
    return new Checkpoint(this.engine, this.internalClient);
  }

  absorb(other: EngineRun): void {
    const checkpoint = other.checkpoint();
    const initial = other.initial.configuration.settings;
    const changed = [...checkpoint.configuration.settings].filter(
      ([name, setting]) => initial.get(name) !== setting,
    );
    this.engine.context.config.merge(changed);
    checkpoint.addTo(this.engine, this.internalClient);
  }

  reset(state: Partial<InitialState>, options: ResetOptions): void {
    this.testConnection.reset();
    reset(this.engine, this, { ...this.initial, data: {}, ...state }, options);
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
    this.storage.release();
    this.closing ??= this.engine.close().then(() => {
      this.testConnection.close();
      this.resolveStopped(why);
    });
    return this.closing;
  }
}
