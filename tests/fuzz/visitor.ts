/** A client of a trial. It checks that it receives only complete replies, also when it reads them late. */

import type { ReplyPart } from '../../protocol/reply-buffer.js';
import { Decoder } from '../../protocol/reply-decoder.js';
import { BytesClient } from '../helpers/bytes-client.js';

/** The number of times that a blocked client sends more before it gives up. */
const MAX_REMINDERS = 2;

export class Visitor extends BytesClient {
  /** Describes received bytes that are not a reply; null if there were none. */
  fault: string | null = null;
  /** The number of replies and messages received. */
  replies = 0;
  private isReading = true;
  private reminders = 0;
  /** Unread parts of replies. They reference the memory of the server, which must not change them. */
  private readonly unread: ReplyPart[] = [];
  private readonly decoder = new Decoder();

  /** Whether the client has sent more than once while it was blocked or paused. */
  get hasWaitedLong(): boolean {
    return this.reminders >= MAX_REMINDERS;
  }

  override write(text: string): void {
    this.reminders = this.client.isHeldUp ? this.reminders + 1 : 0;
    super.write(text);
  }

  override get unsentBytes(): number {
    // The server reads this property in the constructor of the client, when the list does not exist yet.
    return (this.unread ?? []).reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  override send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.isReading) this.read(bytes.subarray(start, end));
    else this.unread.push({ bytes: bytes.subarray(start, end) });
    return this.isReading;
  }

  override sendAll(parts: readonly ReplyPart[]): void {
    this.unread.push(...parts);
    if (this.isReading) this.catchUp();
  }

  /** Makes the client stop reading, so that replies stay in the socket, or resume. */
  setReading(isReading: boolean): void {
    this.isReading = isReading;
    if (isReading) this.catchUp();
  }

  override disconnect(): void {
    super.disconnect();
    this.dropUnread();
  }

  override destroy(): void {
    super.destroy();
    this.dropUnread();
  }

  private catchUp(): void {
    for (const { bytes, done } of this.unread.splice(0)) {
      this.read(bytes);
      done?.();
    }
  }

  /** Calls `done` for unread parts, as Node does for writes that failed. */
  private dropUnread(): void {
    for (const { done } of this.unread.splice(0)) done?.();
  }

  private read(bytes: Uint8Array): void {
    if (this.fault !== null) return;
    try {
      this.decoder.add(bytes);
      while (this.decoder.next() !== undefined) this.replies++;
    } catch (error) {
      const shown = JSON.stringify(Buffer.from(bytes.subarray(0, 200)).toString('latin1'));
      this.fault = `${error} in ${shown}`;
    }
  }
}
