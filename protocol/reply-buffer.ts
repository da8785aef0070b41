/**
 * The bytes of pending replies, and how they are sent, whatever they mean.
 *
 * Replies are written straight into one large buffer, which is sent in one write and reused when that write completed
 * at once. Replies that do not fit continue in further buffers. A large value in an arena block is not copied: the
 * reply refers to the block, and retains it until it is written.
 */

import { copied, LONG_COPY_BYTES, withView } from './bytes/byte-views.js';
import { concatParts, copyLong, moveBytes } from './bytes/native-copy.js';

/** The arena, as far as replies need it: it keeps a block alive while a reply that refers to it is being written. */
export interface BlockHolder {
  /** The pages of the arena. `block >>> 16` is the index of a block's page. */
  readonly views: readonly DataView[];
  pin(block: number): void;
  unpin(block: number): void;
  /** Memory for long replies, which the system gets back after a burst. */
  readonly pool: {
    take(length: number): ArrayBufferLike;
    recycle(page: ArrayBufferLike): void;
    drop(page: ArrayBufferLike): void;
  };
}

/** Sends replies to a client. */
export interface ReplySink {
  /**
   * Sends `bytes[start, end)`, by default all bytes.
   *
   * @returns True when they are written, so that the memory may be reused; false while they are still needed.
   */
  send(bytes: Uint8Array, start?: number, end?: number): boolean;
  /** Sends several parts. `done` of each part is called when it is written or dropped. */
  sendAll(parts: readonly ReplyPart[]): void;
}

/** Takes over replies to send them later; see `ReplyBuffer.handOver`. */
export interface ReplyKeeper {
  keep(bytes: Uint8Array, start: number, end: number): void;
}

export interface ReplyPart {
  readonly bytes: Uint8Array;
  readonly done?: () => void;
  /** Whether the bytes are a stored value itself, not a copy. */
  readonly isReference?: boolean;
}

/** A position in the replies, e.g. where a header is inserted once its count is known. */
export interface Deferred {
  readonly parts: number;
  readonly at: number;
}

/** The largest size of a buffer. Longer bytes become a part of their own. */
export const BUFFER_BYTES = 128 * 1024;
/** Number of buffers kept for the next long replies. */
const MAX_SPARE_BUFFERS = 8;
/** Shared bytes and stored values from this size on are sent without a copy. */
const MIN_REFERENCED_BYTES = 16 * 1024;
/** Unless they are part of replies that have no more than this together. */
const MAX_COPIED_BYTES = 65 * 1024;
/** Up to this length a loop is faster than a native copy. */
export const SHORT_BYTES = 64;

type ViewedBuffer = Buffer & { readonly view: DataView };

export class ReplyBuffer {
  /** Pending bytes that are stored values themselves, not copies. */
  referencedBytes = 0;
  /** Stored values from this size on are sent without a copy: `min-string-size-avoid-copy-reply`. */
  minReferencedBytes = MIN_REFERENCED_BYTES;
  /** Called when another part is pending: the replies may now exceed the client's output buffer limit. */
  onPartAdded: (() => void) | null = null;
  /** While true, replies are dropped as they are written, e.g. because the client is gone. `discard` resets it. */
  isDiscarding = false;

  protected readonly holder: BlockHolder;
  protected buffer: ViewedBuffer;
  protected view: DataView;
  /** Size of the buffer, in bytes. */
  protected capacity: number;
  protected at = 0;
  /** Start of the replies not yet handed to a sink or keeper. The bytes before it may still be being written. */
  protected start = 0;
  protected parts: ReplyPart[] = [];
  private partBytes = 0;
  /** Whether the network still reads from the buffer, so that it cannot be reused. */
  private isBufferInUse = false;
  /** Bytes of the buffer that wait for `markWritten`. */
  private handedBytes = 0;
  /** An earlier buffer with such bytes. */
  private retired: { isWritten: boolean } | null = null;
  /** The memory of the current buffer, if it is from the pool. */
  private page: ArrayBufferLike | null = null;
  /** Buffers to reuse. */
  private readonly spare: ViewedBuffer[] = [];

  /** @param firstBytes - Initial size of the buffer. */
  constructor(holder: BlockHolder, firstBytes = BUFFER_BYTES) {
    this.holder = holder;
    this.capacity = firstBytes;
    this.buffer = withView(Buffer.allocUnsafeSlow(firstBytes));
    this.view = this.buffer.view;
  }

  /** Size of the replies not yet handed to a sink or keeper, in bytes. */
  get pendingBytes(): number {
    return this.partBytes + this.at - this.start;
  }

  /** Size of the current buffer, in bytes. */
  get bufferBytes(): number {
    return this.capacity;
  }

  /** Copies bytes that are already encoded. */
  raw(bytes: Uint8Array): void {
    const length = bytes.length;
    if (length > BUFFER_BYTES) return this.addCopy(bytes, 0, length);
    this.room(length);
    const { buffer, at } = this;
    if (length >= LONG_COPY_BYTES) copyLong(bytes, 0, length, buffer, at);
    else if (length > SHORT_BYTES) buffer.set(bytes, at);
    else for (let i = 0; i < length; i++) buffer[at + i] = bytes[i] as number;
    this.at = at + length;
  }

  /** Fills `target` with the last bytes of the pending replies. */
  copyLast(target: Uint8Array): void {
    let missing = Math.max(0, target.length - (this.at - this.start));
    copyLong(this.buffer, this.at - (target.length - missing), this.at, target, missing);
    for (let i = this.parts.length - 1; missing > 0; i--) {
      const { bytes } = this.parts[i] as ReplyPart;
      const length = Math.min(missing, bytes.length);
      missing -= length;
      copyLong(bytes, bytes.length - length, bytes.length, target, missing);
    }
  }

  /** As `raw`, of bytes that never change: long ones are sent without a copy. */
  shared(bytes: Uint8Array): void {
    if (bytes.length < MIN_REFERENCED_BYTES) return this.raw(bytes);
    this.closeBuffer();
    this.addPart({ bytes });
  }

  /** Adds bytes without a copy, and calls `done` when they are written or dropped. */
  lend(bytes: Uint8Array, done: () => void): void {
    this.closeBuffer();
    this.addPart({ bytes, done });
  }

  /**
   * Notes the current position: for `rewind`, or for the header of an array, map or set whose size is not known yet.
   * One of the `resolve` methods of `ReplyWriter` then inserts the header.
   */
  defer(): Deferred {
    return { parts: this.parts.length, at: this.at - this.start };
  }

  /** Drops all replies written since `mark`. */
  rewind(mark: Deferred): void {
    if (this.isDiscarding) return;
    if (mark.parts < this.parts.length) {
      const [first, ...others] = this.parts.splice(mark.parts) as [ReplyPart, ...ReplyPart[]];
      for (const part of others) this.dropPart(part);
      if (mark.at === 0) this.dropPart(first);
      else {
        // The bytes before the mark stay, and with them the part's memory.
        this.partBytes -= first.bytes.length;
        this.addPart({ ...first, bytes: first.bytes.subarray(0, mark.at) });
      }
      this.at = this.start;
      return;
    }
    this.at = this.start + mark.at;
  }

  /** Drops the latest replies, so that at most `pendingBytes` bytes stay pending. */
  truncate(pendingBytes: number): void {
    if (pendingBytes >= this.pendingBytes) return;
    let at = pendingBytes;
    let parts = 0;
    for (const { bytes } of this.parts) {
      if (at < bytes.length) break;
      at -= bytes.length;
      parts++;
    }
    this.rewind({ parts, at });
  }

  /** Drops all replies. */
  discard(): void {
    this.isDiscarding = false;
    this.rewind({ parts: 0, at: 0 });
  }

  /**
   * Hands the pending replies to `keeper`, which sends them later. They stay in this buffer until `markWritten` is
   * called.
   *
   * @returns False when they span several buffers; nothing is done then.
   */
  handOver(keeper: ReplyKeeper): boolean {
    if (this.parts.length > 0) return false;
    const { buffer, start, at } = this;
    this.start = at;
    this.handedBytes += at - start;
    keeper.keep(buffer, start, at);
    return true;
  }

  /**
   * The replies handed over are written.
   *
   * @param kept - Whether the network still reads from the buffer.
   */
  markWritten(kept: boolean): void {
    if (kept) this.isBufferInUse = true;
    if (this.retired !== null) this.retired.isWritten = !kept;
    this.retired = null;
    this.handedBytes = 0;
    // Otherwise the buffer holds newer replies.
    if (this.start === this.at) this.reuse();
  }

  /**
   * Sends all pending replies to `sink`.
   *
   * @param onWritten - If the replies span several buffers, called when they are written or dropped.
   */
  flush(sink: ReplySink, onWritten?: () => void): void {
    if (this.parts.length === 0) {
      if (this.at === this.start) return;
      const { buffer, start, at } = this;
      // Set before the call: the receiver may cause further replies at once.
      this.start = at;
      if (!sink.send(buffer, start, at)) this.isBufferInUse = true;
      if (start === 0 && this.at === at) this.reuse();
      return;
    }
    this.closeBuffer();
    const parts = this.parts;
    this.parts = [];
    this.partBytes = 0;
    this.referencedBytes = 0;
    if (onWritten !== undefined) {
      const last = parts.pop() as ReplyPart;
      const done = () => {
        last.done?.();
        onWritten();
      };
      parts.push({ ...last, done });
    }
    sink.sendAll(parts);
  }

  /**
   * Passes all pending replies, `bytes[start, end)`, to `read`, then drops them. The bytes are valid only during the
   * call.
   */
  consume<T>(read: (bytes: Buffer, start: number, end: number) => T): T {
    if (this.parts.length === 0) {
      const { start, at } = this;
      this.at = start;
      return read(this.buffer, start, at);
    }
    this.closeBuffer();
    const whole = concatParts(this.parts);
    this.discard();
    return read(whole, 0, whole.length);
  }

  /** Starts over in the buffer, or in a new one if the network still reads from it. */
  private reuse(): void {
    if (this.isBufferInUse || this.page !== null) this.closeBuffer();
    this.handedBytes = 0;
    this.start = 0;
    this.at = 0;
  }

  /** Copies bytes that are too long for a buffer. */
  protected addCopy(bytes: Uint8Array, start: number, end: number): void {
    this.closeBuffer();
    this.addPart({ bytes: copied(bytes, start, end) });
  }

  /** One write from one buffer costs less than parts do. This applies only to the default of `minReferencedBytes`. */
  protected prefersCopy(length: number): boolean {
    return (
      this.minReferencedBytes === MIN_REFERENCED_BYTES &&
      this.pendingBytes + length <= MAX_COPIED_BYTES
    );
  }

  /** Refers to a stored value, `bytes[start, end)` in arena block `block`, which is kept until it is written. */
  protected refer(block: number, bytes: Uint8Array, start: number, end: number): void {
    this.closeBuffer();
    this.holder.pin(block);
    this.referencedBytes += end - start;
    const done = () => this.holder.unpin(block);
    this.addPart({ bytes: bytes.subarray(start, end), done, isReference: true });
  }

  protected room(bytes: number): void {
    if (this.at + bytes > this.capacity) this.makeRoom(bytes);
  }

  /** Enlarges the buffer, or continues in another one when it has its full size. */
  private makeRoom(bytes: number): void {
    const wanted = this.at + bytes;
    if (wanted > BUFFER_BYTES) {
      this.capacity = BUFFER_BYTES;
      this.closeBuffer(this.partBytes >= BUFFER_BYTES);
      return;
    }
    const { buffer, at } = this;
    this.capacity = Math.min(BUFFER_BYTES, Math.max(wanted, this.capacity * 2));
    this.renewBuffer();
    this.buffer.set(buffer.subarray(this.start, at), this.start);
  }

  /** @param isLong - Whether to continue in a page of the pool. */
  private closeBuffer(isLong = false): void {
    if (this.at === 0) return;
    const part = this.at > this.start ? this.bufferPart() : null;
    // The new buffer comes first: if there is no memory for it, this one must stay the current one.
    const { page } = this;
    this.renewBuffer(isLong);
    if (page !== null && part?.done === undefined) this.holder.pool.drop(page);
    this.start = 0;
    this.at = 0;
    if (part !== null) this.addPart(part);
  }

  /** The contents of the buffer as a part. The buffer is reused once the part is written. */
  private bufferPart(): ReplyPart {
    const { buffer, page, start, at } = this;
    const bytes = buffer.subarray(start, at);
    // The end of earlier writes from this buffer is reported only for those that were handed over.
    const isReported = page === null && start === this.handedBytes;
    if ((start > 0 && !isReported) || this.isBufferInUse) return { bytes };
    const earlier = { isWritten: start === 0 };
    if (start > 0) this.retired = earlier;
    const done = () => {
      if (page !== null) return this.holder.pool.recycle(page);
      const isReusable = buffer.length === BUFFER_BYTES && earlier.isWritten;
      if (isReusable && this.spare.length < MAX_SPARE_BUFFERS) this.spare.push(buffer);
    };
    return { bytes, done };
  }

  private renewBuffer(isLong = false): void {
    const page = isLong ? this.holder.pool.take(BUFFER_BYTES) : null;
    if (page !== null) this.buffer = withView(Buffer.from(page, 0, BUFFER_BYTES));
    else {
      const spare = this.capacity === BUFFER_BYTES ? this.spare.pop() : undefined;
      this.buffer = spare ?? withView(Buffer.allocUnsafeSlow(this.capacity));
    }
    this.page = page;
    this.handedBytes = 0;
    this.view = this.buffer.view;
    this.isBufferInUse = false;
  }

  private dropPart(part: ReplyPart): void {
    this.partBytes -= part.bytes.length;
    if (part.isReference) this.referencedBytes -= part.bytes.length;
    part.done?.();
  }

  private addPart(part: ReplyPart): void {
    if (this.isDiscarding) return part.done?.();
    this.parts.push(part);
    this.partBytes += part.bytes.length;
    this.onPartAdded?.();
  }

  /** Inserts bytes at a position that `defer` noted. */
  protected insert(deferred: Deferred, inserted: Uint8Array): void {
    if (this.isDiscarding) return;
    if (deferred.parts === this.parts.length) this.room(inserted.length);
    if (deferred.parts === this.parts.length) {
      const from = this.start + deferred.at;
      moveBytes(this.buffer, from + inserted.length, from, this.at);
      this.buffer.set(inserted, from);
      this.at += inserted.length;
      return;
    }
    const split = this.parts[deferred.parts] as ReplyPart;
    let unwritten = 2;
    const done = () => {
      if (--unwritten === 0) split.done?.();
    };
    const before = { bytes: split.bytes.subarray(0, deferred.at), done };
    const after = { ...split, bytes: split.bytes.subarray(deferred.at), done };
    this.parts.splice(deferred.parts, 1, before, { bytes: inserted }, after);
    this.partBytes += inserted.length;
  }
}
