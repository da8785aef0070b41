/** Sends an RDB to replicas: straight from the snapshot (diskless), or from the file. */

import type { Disk } from '../../../persistence/disk.js';
import { FULL_BYTES } from '../../../persistence/disk.js';
import type { SnapshotTarget } from '../../../persistence/durable-file.js';
import { ownText } from '../../../protocol/bytes/byte-views.js';
import { blockThread, loopIterations } from '../../../runtime/event-loop.js';
import type { Client } from '../../clients/state/client.js';
import type { Transport } from '../../clients/state/transport.js';
import type { ServerContext } from '../../context/context.js';

const FILE_PIECE_BYTES = 256 * 1024;

/** Sends an RDB to one replica, and counts the bytes that its socket has not accepted yet. */
export class RdbTransfer {
  readonly client: Client;
  unsentBytes = 0;
  /** Whether `send` blocks the process until the socket has accepted everything: for `PauseAfterFork`. */
  blocks = false;
  /** When the network last took something, on the scale of `PeerClock`. */
  takenAtMs: number;
  private readonly context: Pick<ServerContext, 'peerClock' | 'stats'>;
  /** Called each time the network has taken something, and when the connection is gone. */
  onSent: () => void = () => {};

  constructor(client: Client, context: Pick<ServerContext, 'peerClock' | 'stats'>) {
    this.client = client;
    this.context = context;
    this.takenAtMs = context.peerClock.elapsedMs();
  }

  get isOpen(): boolean {
    return !this.client.closed;
  }

  /** @param bytes - They must stay as they are until they are sent. */
  send(bytes: Uint8Array): void {
    const { client } = this;
    if (client.closed || client.transport === null) return;
    if (this.unsentBytes === 0) this.takenAtMs = this.context.peerClock.elapsedMs();
    this.unsentBytes += bytes.length;
    client.stats.netOutputBytes += bytes.length;
    this.context.stats.replicationOutputBytes += bytes.length;
    const done = () => {
      this.unsentBytes -= bytes.length;
      this.takenAtMs = this.context.peerClock.elapsedMs();
      this.onSent();
    };
    const taken = this.blocks ? sendBlocking(client.transport, bytes) : 0;
    if (taken === bytes.length) done();
    else client.transport.sendAll([{ bytes: bytes.subarray(taken), done }]);
  }

  /** Resolves when everything was taken, or the connection is gone. */
  async sent(): Promise<void> {
    while (this.isOpen && this.unsentBytes > 0) {
      await new Promise<void>((resolve) => {
        this.onSent = resolve;
      });
    }
    this.onSent = () => {};
  }
}

/** Writes until the socket has stalled for a second. Returns the number of bytes written. */
function sendBlocking(transport: Transport, bytes: Uint8Array): number {
  let taken = 0;
  for (let pauses = 0; taken < bytes.length && pauses < 100; pauses++) {
    const count = transport.sendSome(bytes, taken, bytes.length);
    taken += count;
    if (count > 0) pauses = 0;
    else blockThread(10);
  }
  return taken;
}

/** A diskless transfer to several replicas at once. Its size is not known in advance, so an EOF mark ends it. */
export class DisklessTarget implements SnapshotTarget {
  private readonly transfers: readonly RdbTransfer[];
  private readonly eofMark: Buffer;

  /** @param eofMark - 40 characters that the data does not contain. */
  constructor(transfers: readonly RdbTransfer[], eofMark: string) {
    this.transfers = transfers;
    this.eofMark = ownText(eofMark);
    for (const transfer of transfers) transfer.send(Buffer.from(`$EOF:${eofMark}\r\n`));
  }

  get isFull(): boolean {
    return this.transfers.some((one) => one.isOpen && one.unsentBytes >= FULL_BYTES);
  }

  whenReady(task: () => void): void {
    const check = () => {
      if (this.isFull) return;
      for (const transfer of this.transfers) transfer.onSent = () => {};
      task();
    };
    for (const transfer of this.transfers) transfer.onSent = check;
  }

  write(bytes: Uint8Array): void {
    for (const transfer of this.transfers) transfer.send(bytes);
  }

  async commit(): Promise<void> {
    for (const transfer of this.transfers) transfer.send(this.eofMark);
    await Promise.all(this.transfers.map((transfer) => transfer.sent()));
  }

  discard(): void {}
}

/**
 * Sends the RDB file, with its length before it. It is opened before this returns: the next save may replace it.
 *
 * @throws {Error} The error of the file system.
 */
export async function sendFile(disk: Disk, path: string, transfer: RdbTransfer): Promise<void> {
  const file = disk.open(path, 'r');
  try {
    const { size } = file;
    transfer.send(Buffer.from(`$${size}\r\n`));
    for (let at = 0; at < size && transfer.isOpen; at += FILE_PIECE_BYTES) {
      if (at > 0) await loopIterations(1);
      const piece = Buffer.allocUnsafe(Math.min(FILE_PIECE_BYTES, size - at));
      if (file.read(piece, 0, piece.length, at) < piece.length) {
        throw new Error(`The RDB file ends before byte ${size}`);
      }
      transfer.send(piece);
      await transfer.sent();
    }
  } finally {
    file.close();
  }
}
