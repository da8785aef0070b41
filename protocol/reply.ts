/**
 * The reply writer: one method per RESP type. Single values are in reply-values.ts; this file adds the headers of
 * arrays, maps and sets, whose elements follow. These two files choose the RESP2 or RESP3 encoding of each
 * type. A command tests the version itself where the shape of its reply differs.
 */

import { moveBytes } from './bytes/native-copy.js';
import { integerLength, writeInteger } from './bytes/numbers.js';
import type { Deferred } from './reply-buffer.js';
import { MAX_HEADER_BYTES, Mark, ReplyValueWriter } from './reply-values.js';

export class ReplyWriter extends ReplyValueWriter {
  emptyArray(): void {
    this.array(0);
  }

  array(count: number): void {
    this.header(Mark.array, count);
  }

  /** Writes a map header. Write `pairs` key-value pairs after it. */
  map(pairs: number): void {
    if (this.resp === 3) this.header(Mark.map, pairs);
    else this.header(Mark.array, pairs * 2);
  }

  set(count: number): void {
    this.header(this.resp === 3 ? Mark.set : Mark.array, count);
  }

  push(count: number): void {
    this.header(this.resp === 3 ? Mark.push : Mark.array, count);
  }

  /** Writes an attribute header. Only for RESP3. */
  attribute(pairs: number): void {
    this.header(Mark.attribute, pairs);
  }

  resolveArray(deferred: Deferred, count: number): void {
    this.insertHeader(deferred, Mark.array, count);
  }

  resolveMap(deferred: Deferred, pairs: number): void {
    if (this.resp === 3) this.insertHeader(deferred, Mark.map, pairs);
    else this.insertHeader(deferred, Mark.array, pairs * 2);
  }

  resolveSet(deferred: Deferred, count: number): void {
    this.insertHeader(deferred, this.resp === 3 ? Mark.set : Mark.array, count);
  }

  /** Writes the reply of a completed SCAN with no results. */
  emptyScan(): void {
    this.resolveScan(this.defer(), 0, 0);
  }

  /** As `resolveArray`, for SCAN: inserts the cursor and the header of the array that was written since. */
  resolveScan(deferred: Deferred, cursor: number, count: number): void {
    const digits = String(cursor);
    const header = `*2\r\n$${digits.length}\r\n${digits}\r\n*${count}\r\n`;
    this.insert(deferred, Buffer.from(header));
  }

  private insertHeader(deferred: Deferred, mark: number, count: number): void {
    const { parts, at } = this;
    if (deferred.parts !== parts.length || at + MAX_HEADER_BYTES > this.capacity) {
      return this.insert(deferred, Buffer.from(`${String.fromCharCode(mark)}${count}\r\n`));
    }
    const { buffer } = this;
    const from = this.start + deferred.at;
    const length = integerLength(count) + 3;
    moveBytes(buffer, from + length, from, at);
    buffer[from] = mark;
    this.endLine(writeInteger(count, buffer, from + 1));
    this.at = at + length;
  }
}
