/**
 * The source's connection to the target of a slot migration.
 *
 * Snapshot and changes share it. Changes are queued here until the snapshot is sent, and while the socket is full, so
 * that the target's lag is known.
 */
import type net from 'node:net';
import { BufferPool } from '../../../persistence/durable-file.js';
import type { SnapshotSink } from '../../../persistence/snapshot.js';
import { ByteQueue } from '../../../protocol/bytes/byte-queue.js';
import { encodeWords } from '../../../protocol/request-writer.js';
import type { Stats } from '../../metrics/stats.js';
import { LineInput } from '../../replication/line-input.js';

/** Changes are handed to the network while it has less than this. */
const MAX_UNSENT_BYTES = 64 * 1024;

export interface ExportLinkParts {
  readonly socket: net.Socket;
  readonly stats: Pick<Stats, 'slotExportBytes'>;
  /** A reply to AUTH or ESTABLISH, or the last word of a `CLUSTER SYNCSLOTS` request. */
  readonly received: (line: string) => void;
  readonly closed: () => void;
}

export class ExportLink implements SnapshotSink {
  /** Whether changes have to wait: the snapshot is not yet written. */
  isHeldBack = false;
  /** Bytes of changes that were handed to the network. */
  sentBytes = 0;
  unsentSnapshotBytes = 0;

  private readonly socket: net.Socket;
  private readonly stats: ExportLinkParts['stats'];
  private readonly input = new LineInput();
  /** The memory of parts of the snapshot that are sent. */
  private readonly spares = new BufferPool();
  private readonly changes = new ByteQueue();
  private isSendingSoon = false;

  constructor({ socket, stats, received, closed }: ExportLinkParts) {
    this.socket = socket;
    this.stats = stats;
    socket.on('data', (bytes: Buffer) => {
      this.input.add(bytes);
      for (let line = this.input.line(); line !== null; line = this.input.line()) {
        // Skips the RESP headers of arrays and bulk strings.
        if (line !== '' && line[0] !== '*' && line[0] !== '$') received(line);
      }
    });
    socket.on('drain', () => this.sendChanges());
    socket.on('close', closed);
  }

  /** Bytes of changes that are queued here. */
  get changeBytes(): number {
    return this.changes.byteLength;
  }

  /** How much the other node has not been sent, in bytes. */
  get unsentBytes(): number {
    return this.changeBytes + this.socket.writableLength;
  }

  get isFull(): boolean {
    return this.socket.writableNeedDrain;
  }

  whenReady(task: () => void): void {
    this.socket.once('drain', task);
  }

  /** Sends a part of the snapshot. */
  write(bytes: Uint8Array): void {
    this.stats.slotExportBytes += bytes.length;
    this.unsentSnapshotBytes += bytes.length;
    this.socket.write(bytes, () => {
      this.unsentSnapshotBytes -= bytes.length;
      this.spares.add(bytes);
    });
  }

  takeSpare(): Uint8Array | undefined {
    return this.spares.take();
  }

  /** Sends a request after all changes that came before it. */
  send(...words: readonly string[]): void {
    this.addChange(encodeWords(words));
  }

  /** Sends a copy of requests that change keys, at the end of the turn. */
  addChange(bytes: Uint8Array, start?: number, end?: number): void {
    if (this.socket.destroyed) return;
    this.changes.copy(bytes, start, end);
    if (this.isSendingSoon || this.isHeldBack) return;
    this.isSendingSoon = true;
    queueMicrotask(() => {
      this.isSendingSoon = false;
      this.sendChanges();
    });
  }

  /** Hands the network what it can take. */
  sendChanges(): void {
    const { changes, socket } = this;
    if (this.isHeldBack || socket.destroyed || socket.writableLength >= MAX_UNSENT_BYTES) return;
    const bytes = changes.shift()?.bytes;
    if (bytes === undefined) return;
    socket.write(bytes, () => this.sendChanges());
    this.sentBytes += bytes.length;
    this.stats.slotExportBytes += bytes.length;
  }

  close(): void {
    this.changes.clear();
    this.socket.destroy();
  }
}
