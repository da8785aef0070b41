/**
 * Sends messages through a ring to another thread, and wakes it once for all that are sent at a time.
 *
 * What finds no room is copied and waits here, in order. Who sends much looks at `isBlocked` first.
 */

import { copied, copyBytes } from '../../protocol/bytes/byte-views.js';
import type { Bell } from './bell.js';
import { MAX_MESSAGE_BYTES } from './link.js';
import type { RingWriter } from './ring.js';

interface Message {
  readonly kind: number;
  readonly connection: number;
  readonly bytes: Uint8Array;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

export class MessageSender {
  /** Called when there is room again after `isBlocked`. */
  onRoom: () => void = () => {};

  private readonly ring: RingWriter;
  private readonly bell: Bell;
  /** Has the bell rung later, when more messages may have been sent. */
  private readonly soon: (task: () => void) => void;
  private waiting: Message[] = [];
  private isRingingSoon = false;

  constructor(ring: RingWriter, bell: Bell, soon: (task: () => void) => void) {
    this.ring = ring;
    this.bell = bell;
    this.soon = soon;
  }

  /** Whether messages wait for room. */
  get isBlocked(): boolean {
    return this.waiting.length > 0;
  }

  /** Whether there is room again for messages that wait. */
  get canGoOn(): boolean {
    return this.waiting.length > 0 && !this.ring.isWaiting;
  }

  /** Sends `bytes[start, end)`, which may be reused after the call: in several messages if they are long. */
  send(kind: number, connection: number, bytes = NO_BYTES, start = 0, end = bytes.length): void {
    while (end - start > MAX_MESSAGE_BYTES) {
      this.sendOne(kind, connection, bytes, start, start + MAX_MESSAGE_BYTES);
      start += MAX_MESSAGE_BYTES;
    }
    this.sendOne(kind, connection, bytes, start, end);
  }

  /** Goes on with messages that wait, if there is room again. */
  goOn(): void {
    if (!this.canGoOn) return;
    const { waiting } = this;
    this.waiting = [];
    for (const { kind, connection, bytes } of waiting) {
      this.sendOne(kind, connection, bytes, 0, bytes.length);
    }
    if (this.waiting.length === 0) this.onRoom();
  }

  private sendOne(
    kind: number,
    connection: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const length = end - start;
    const at = this.waiting.length > 0 ? -1 : this.reserve(length);
    if (at < 0) {
      this.waiting.push({
        kind,
        connection,
        bytes: copied(bytes, start, end),
      });
    } else {
      copyBytes(bytes, start, end, this.ring.bytes, at);
      this.ring.commit(kind, connection, length);
    }
    this.wakeSoon();
  }

  /** Wakes the other thread at the end of this round. */
  wakeSoon(): void {
    if (this.isRingingSoon) return;
    this.isRingingSoon = true;
    this.soon(this.ringNow);
  }

  /** As `RingWriter.reserve`. After -1, the reader wakes this thread when it has made room. */
  private reserve(length: number): number {
    for (;;) {
      const at = this.ring.reserve(length);
      if (at >= 0 || this.ring.waitForRoom()) return at;
    }
  }

  private readonly ringNow = (): void => {
    this.isRingingSoon = false;
    this.bell.ring();
  };
}
