/**
 * Parses a long JSON text as it is loaded, with only a piece of it in memory.
 *
 * Each piece ends after a comma or a bracket, so that no scalar is divided. A container that continues in the next
 * piece is read by a generator, which moves its children to the arena as they accumulate. `JsonReader` reads all others.
 */
import type { Reading } from '../../../persistence/rdb/reading.js';
import type { StringStream } from '../../../persistence/rdb/string-stream.js';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import type { SegmentList } from './blocks.js';
import { initialCapacity } from './memory.js';
import { NameFingerprints } from './name-fingerprints.js';
import { CONTAINER_HEADER, directoryOf, type Node, QUOTE } from './nodes.js';
import type { TreeTransaction } from './packer.js';
import { JsonReader } from './reader.js';
import { INVALID_JSON, TOO_DEEP } from './refusals.js';
import { BACKSLASH } from './strings.js';

const PIECE_BYTES = 64 * 1024;
const COMMA = 0x2c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

export class JsonStreamReader extends JsonReader {
  private readonly source: StringStream;
  private unreadBytes: number;
  /** The current piece, followed by the start of the next. */
  private readonly buffer = new GrowingBytes(2 * PIECE_BYTES);
  /** Where `scan` continues, and whether that is within a string. */
  private scanned = 0;
  private isInString = false;
  /** The offsets of the containers that begin in this piece and end in a later one, outermost first. */
  private readonly unclosed: number[] = [];

  constructor(transaction: TreeTransaction, source: StringStream) {
    super(transaction);
    this.source = source;
    this.unreadBytes = source.length;
  }

  /** Like `read`, for the whole source. */
  *readAll(maxDepth: number): Reading<Node> {
    yield* this.nextPiece();
    this.begin(this.text, 0, this.end, maxDepth);
    if (this.isAtUnclosed()) yield* this.longContainer(1);
    else this.value(0);
    if (this.isAtEndOfPiece) yield* this.nextPiece();
    if (this.afterSpaces() > 0) throw INVALID_JSON;
    while (this.unreadBytes > 0) yield* this.nextPiece();
    return this.packer.finishArgument(0);
  }

  private *longContainer(depth: number): Reading<void> {
    if (depth > this.maxDepth) throw TOO_DEEP;
    const { packer } = this;
    const isObject = this.text[this.at++] === OPEN_OBJECT;
    const closer = isObject ? CLOSE_OBJECT : CLOSE_ARRAY;
    const start = packer.open();
    const first = packer.used;
    const segments: SegmentList = [];
    const names = new NameFingerprints(this.transaction.blocks.hash);
    let count = 0;
    this.unclosed.shift();
    for (; ; count++) {
      if (this.isAtEndOfPiece) yield* this.nextPiece();
      if (this.afterSpaces() === closer) break;
      if (count > 0 && !this.skip(COMMA)) throw INVALID_JSON;
      if (this.isAtEndOfPiece) yield* this.nextPiece();
      if (packer.used - first > PIECE_BYTES) packer.moveToSegments(segments, first, isObject);
      if (isObject) {
        const nameAt = packer.used;
        this.name();
        names.add(packer.bytes, nameAt);
      }
      if (this.isAtUnclosed()) yield* this.longContainer(depth + 1);
      else this.value(depth);
    }
    this.at++;
    if (segments.length === 0) return this.close(start, isObject, count);
    packer.closeLarge(start, segments, isObject, count, initialCapacity(count, isObject));
    if (names.mayRepeat) this.mergeLargeMembers(start, count);
  }

  /** Rebuilds the large object at `start` without repeated names. This server never writes any. */
  private mergeLargeMembers(start: number, count: number): void {
    const { packer, transaction } = this;
    const { blocks } = transaction;
    const directory = directoryOf(packer.nodeAt(start));
    packer.used = start;
    packer.open();
    transaction.replaced.push(directory);
    for (let i = 0; i < blocks.segmentCount(directory); i++) {
      const segment = blocks.segmentAt(directory, i);
      const run = blocks.runOf(segment);
      packer.copy(run.bytes, run.start, run.end);
      transaction.replaced.push(segment);
    }
    const left = this.mergeMembers(start + CONTAINER_HEADER, count);
    packer.closeLarge(start, [], true, left, initialCapacity(count, true));
  }

  private get isAtEndOfPiece(): boolean {
    return this.at === this.end && this.unreadBytes > 0;
  }

  private isAtUnclosed(): boolean {
    this.afterSpaces();
    return this.unclosed.length > 0 && this.at === this.unclosed[0];
  }

  private *nextPiece(): Reading<void> {
    const { buffer } = this;
    buffer.drop(this.end);
    this.scanned -= this.end;
    this.unclosed.length = 0;
    this.at = 0;
    do {
      const count = Math.min(PIECE_BYTES, this.unreadBytes);
      buffer.reserve(count);
      yield* this.source.readInto(buffer.bytes.subarray(buffer.used, buffer.used + count));
      buffer.used += count;
      this.unreadBytes -= count;
      this.end = this.unreadBytes === 0 ? buffer.used : this.scan();
    } while (this.end === 0 && this.unreadBytes > 0);
    this.text = buffer.bytes;
  }

  /** Updates `unclosed` for the new bytes. Returns the offset after their last comma or bracket, or 0. */
  private scan(): number {
    const { bytes, used } = this.buffer;
    let { isInString, scanned: at } = this;
    let end = 0;
    while (at < used) {
      const byte = bytes[at++];
      if (byte === QUOTE) isInString = !isInString;
      else if (byte === BACKSLASH) at++;
      else if (!isInString) {
        if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) this.unclosed.push(at - 1);
        else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) this.unclosed.pop();
        else if (byte !== COMMA) continue;
        end = at;
      }
    }
    this.isInString = isInString;
    this.scanned = at;
    return end;
  }
}
