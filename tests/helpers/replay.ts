/**
 * Checks what a server propagates: a second server runs it as a replica would, a year later, and must end up with the
 * same data. Every test that gets its server from `startServer` does this.
 */

import { Destination, type PropagationSink } from '../../persistence/propagation.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import { ManualClock } from '../../runtime/clock.js';
import { ProcessTransport } from '../../server/clients/process-transport.js';
import type { Client } from '../../server/clients/state/client.js';
import { CommandTable } from '../../server/command-table/table.js';
import { COMMANDS } from '../../server/commands/index.js';
import { Server } from '../../server/server.js';
import { contentsOf, differenceOf } from './contents.js';

const YEAR_MS = 365 * 86_400_000;
/** Tests of memory and size write more than is worth keeping twice. */
const MAX_BYTES = 32 * 1024 * 1024;
/** By design, these change data without propagating it, or propagate what did not happen. */
const UNPROPAGATED = /^(populate|reload|loadaof|replicate)$/i;

export class Recorder implements PropagationSink {
  readonly destination = Destination.replicas;
  readonly chunks: Uint8Array[] = [];
  bytes = 0;
  private database = 0;

  write(database: number, bytes: Uint8Array, start: number, end: number): void {
    this.bytes += end - start;
    if (this.bytes > MAX_BYTES) return;
    if (database >= 0 && database !== this.database) {
      this.chunks.push(encodeRequest(['SELECT', database]));
      this.database = database;
    }
    this.chunks.push(Buffer.from(bytes.subarray(start, end)));
  }

  clear(): void {
    this.chunks.length = 0;
    this.bytes = 0;
    this.database = -1;
  }
}

class Primary extends ProcessTransport {
  send(): boolean {
    return true;
  }

  end(): void {}

  destroy(): void {}
}

/** Records from now on. Returns a function that replays, and resolves to the first difference or to null. */
export function recordPropagation(server: Server): () => Promise<string | null> {
  const { context, lifecycle } = server;
  const recorder = new Recorder();
  context.effects.addSink(recorder);
  // Only data that came by commands can be replayed.
  let isComparable = context.keyspace.size === 0 && !context.isReplica;
  const spoilOn = (object: object, method: string, spoils = (..._) => true) => {
    const original = object[method];
    object[method] = (...args) => {
      if (spoils(...args)) isComparable = false;
      return original.apply(object, args);
    };
  };
  // A server that the test closes or restarts unloads its modules.
  spoilOn(server.modules, 'close', () => server.modules.loaded.length > 0);
  spoilOn(lifecycle, 'roleChanged');
  spoilOn(lifecycle, 'propagationFailed');
  spoilOn(context.dataset, 'beginLoad');
  spoilOn(server.gate, 'refuse', (_client, entry, request) => {
    const isDebug = entry?.fullName === 'debug' && request.argc > 1;
    return isDebug && UNPROPAGATED.test(Buffer.from(request.argument(1)).toString());
  });
  // As in Valkey, this setting decides on the bytes of a HyperLogLog, though not on what it counts.
  context.config.onChange('hll-sparse-max-bytes', () => {
    isComparable = false;
  });
  return async () => {
    context.effects.endBackgroundUnit();
    context.effects.removeSink(recorder);
    const isWhole = isComparable && context.effects.isIdle && recorder.bytes <= MAX_BYTES;
    return isWhole && recorder.bytes > 0 ? replay(server, recorder.chunks) : null;
  };
}

async function replay(original: Server, chunks: readonly Uint8Array[]): Promise<string | null> {
  const replayer = new Replayer(original);
  const difference =
    replayer.run(chunks) ?? differenceOf(contentsOf(original), contentsOf(replayer.server));
  await replayer.server.close();
  return difference;
}

/** A replica with the settings and modules of a server, a year later. */
export class Replayer {
  readonly server: Server;
  private readonly primary: Client;
  private readonly warnings: string[] = [];

  constructor(original: Server) {
    const { clock, config: settings } = original.context;
    const config = new (settings.constructor as new () => typeof settings)();
    config.restore(settings.settings());
    const own = { appendonly: 'no', save: '', maxmemory: '0', replicaof: '127.1.255.255 1' };
    for (const [name, value] of Object.entries(own))
      config.override(name as keyof typeof own, value);
    // What is propagated must not depend on the mode.
    const changesMode = original instanceof Server && settings.values.emulate === 'redis';
    if (changesMode) config.override('emulate', 'valkey');
    // The copy is of the source or of the bundle, as the original is.
    const copy = new (original.constructor as typeof Server)({
      config,
      clock: new ManualClock(clock.now() + YEAR_MS),
      log: { debug() {}, verbose() {}, notice() {}, warning: (line) => this.warnings.push(line) },
      seed: 1,
      commands: changesMode ? new CommandTable(COMMANDS) : original.commands.copy(),
    });
    copy.modules.copyFrom(original.modules);
    copy.lifecycle.start();
    copy.primaryLink.handshake.isPrimaryOwn = true;
    const client = copy.clients.connect(new Primary());
    Object.assign(client, { isPrimary: true, mustObey: true });
    Object.assign(client.login, { user: null, isAuthenticated: true });
    Object.assign(client.limits, { authenticated: true, isStream: true, maxBulkBytes: 2 ** 32 });
    this.server = copy;
    this.primary = client;
  }

  /** Applies requests from the primary. Returns the first warning that was logged, if any. */
  run(chunks: readonly Uint8Array[]): string | undefined {
    for (const chunk of chunks) this.server.turns.receive(this.primary, chunk, chunk.length);
    return this.warnings.splice(0)[0];
  }
}
