/**
 * A queue of messages between two threads: a ring in shared memory with one writer and one reader.
 *
 * Each message is a header of two words and its bytes in one piece, so that the reader uses them where they are. Where
 * the end of the ring is too near for a message, the writer leaves it out. Positions count bytes from the beginning,
 * and wrap around as 32-bit integers do; each is written by one side only.
 *
 * Nobody waits here: the writer is told when there is no room, and the reader when there is no message. See bell.ts.
 */
import { withView } from '../../protocol/bytes/byte-views.js';

/** Indexes in `control`. They are apart, so that the two threads do not write to the same line of the cache. */
const WRITTEN = 0;
const READ = 16;
const WANTS_ROOM = 32;
const CONTROL_WORDS = 48;

/** The first word of a message is its kind and its connection; the second its length. */
const HEADER_BYTES = 8;
const KIND_SHIFT = 24;
/** Connections are numbered below this. */
const CONNECTION_LIMIT = 1 << KIND_SHIFT;
/** In place of the first word: the next message is at the start of the ring. */
const SKIP = -1;

/** What both threads are given of a ring. */
export interface RingMemory {
  readonly control: Int32Array;
  readonly bytes: Uint8Array;
}

/** @param size - In bytes: a power of two. A message can have a quarter of it. */
export function makeRing(size: number): RingMemory {
  return {
    control: new Int32Array(new SharedArrayBuffer(CONTROL_WORDS * 4)),
    bytes: new Uint8Array(new SharedArrayBuffer(size)),
  };
}

/** Bytes that a message of `length` bytes takes. Headers stand at multiples of their size. */
const spaceFor = (length: number) => HEADER_BYTES + ((length + HEADER_BYTES - 1) & -HEADER_BYTES);

export class RingWriter {
  readonly bytes: Buffer;
  private readonly control: Int32Array;
  private readonly words: Int32Array;
  private written = 0;
  /** The reader's position when it was last looked at. */
  private read = 0;

  constructor({ control, bytes }: RingMemory) {
    this.control = control;
    this.bytes = withView(Buffer.from(bytes.buffer));
    this.words = new Int32Array(bytes.buffer);
  }

  /**
   * Makes room for a message.
   *
   * @param length - In bytes, at most a quarter of the ring.
   * @returns Where its bytes belong in `bytes`; -1 when there is no room.
   */
  reserve(length: number): number {
    const size = this.bytes.length;
    const space = spaceFor(length);
    let at = this.written & (size - 1);
    const skipped = size - at < space ? size - at : 0;
    if (!this.hasRoom(skipped + space)) return -1;
    if (skipped > 0) {
      this.words[at >> 2] = SKIP;
      this.written = (this.written + skipped) | 0;
      at = 0;
    }
    return at + HEADER_BYTES;
  }

  /** Sends the message whose bytes were written where `reserve` said. */
  commit(kind: number, connection: number, length: number): void {
    const { words, written } = this;
    const word = (written & (this.bytes.length - 1)) >> 2;
    words[word] = (kind << KIND_SHIFT) | connection;
    words[word + 1] = length;
    this.written = (written + spaceFor(length)) | 0;
    Atomics.store(this.control, WRITTEN, this.written);
  }

  /**
   * To be called when there was no room: `RingReader.release` then says that the writer is to be woken.
   *
   * @returns False when there is more room by now, so that the writer can go on.
   */
  waitForRoom(): boolean {
    Atomics.store(this.control, WANTS_ROOM, 1);
    if (Atomics.load(this.control, READ) === this.read) return true;
    Atomics.store(this.control, WANTS_ROOM, 0);
    return false;
  }

  /** Whether the reader has made no room since `waitForRoom`. */
  get isWaiting(): boolean {
    return Atomics.load(this.control, WANTS_ROOM) === 1;
  }

  /** Blocks this thread until everything is read, or nothing was read for so long. */
  waitUntilRead(longestMs: number): void {
    for (let waits = 0; waits < longestMs; waits++) {
      const read = Atomics.load(this.control, READ);
      if (read === this.written) return;
      if (Atomics.wait(this.control, READ, read, 1) !== 'timed-out') waits = 0;
    }
  }

  private hasRoom(space: number): boolean {
    const mostWaiting = this.bytes.length - space;
    if (((this.written - this.read) | 0) <= mostWaiting) return true;
    this.read = Atomics.load(this.control, READ);
    return ((this.written - this.read) | 0) <= mostWaiting;
  }
}

export class RingReader {
  readonly bytes: Buffer;
  /** The message that `next` found: its bytes are `bytes[start, end)`. */
  kind = 0;
  connection = 0;
  start = 0;
  end = 0;

  private readonly control: Int32Array;
  private readonly words: Int32Array;
  private read = 0;
  /** The writer's position when it was last looked at. */
  private written = 0;

  constructor({ control, bytes }: RingMemory) {
    this.control = control;
    this.bytes = withView(Buffer.from(bytes.buffer));
    this.words = new Int32Array(bytes.buffer);
  }

  /** Looks which messages there are: `next` goes through these. @returns Whether there are any. */
  look(): boolean {
    this.written = Atomics.load(this.control, WRITTEN);
    return this.written !== this.read;
  }

  /** Goes to the next message. False when there was none at the last `look`. */
  next(): boolean {
    if (this.read === this.written) return false;
    const { words } = this;
    let at = this.read & (this.bytes.length - 1);
    if (words[at >> 2] === SKIP) {
      this.read = (this.read + this.bytes.length - at) | 0;
      at = 0;
    }
    const head = words[at >> 2] as number;
    const length = words[(at >> 2) + 1] as number;
    this.kind = head >>> KIND_SHIFT;
    this.connection = head & (CONNECTION_LIMIT - 1);
    this.start = at + HEADER_BYTES;
    this.end = this.start + length;
    this.read = (this.read + spaceFor(length)) | 0;
    return true;
  }

  /** Gives the room of all messages so far back. @returns Whether the writer waits for that, and is to be woken. */
  release(): boolean {
    Atomics.store(this.control, READ, this.read);
    if (Atomics.load(this.control, WANTS_ROOM) === 0) return false;
    return Atomics.exchange(this.control, WANTS_ROOM, 0) === 1;
  }
}
