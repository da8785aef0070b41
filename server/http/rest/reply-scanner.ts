/** Walks through RESP2 replies as their bytes come, without making values of them: a reply may not fit in V8's heap. */
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { parseSafeInteger } from '../../../protocol/bytes/numbers.js';

/** The first byte of an element, and 0 for both forms of nil. */
export const Kind = {
  nil: 0,
  bulk: 0x24,
  array: 0x2a,
  status: 0x2b,
  error: 0x2d,
  integer: 0x3a,
} as const;

/** `depth` is 0 for a whole reply. `index` counts the elements of the array around it, or the replies. */
export interface ReplyVisitor {
  /** @param text - Valid during the call. Empty for nil, and for an array, whose elements follow. */
  begin(kind: number, text: Buffer, depth: number, index: number): void;
  finish(kind: number, depth: number): void;
}

const CR = 0x0d;
const NO_TEXT = Buffer.alloc(0);

export class ReplyScanner {
  /** How many replies are complete. */
  count = 0;
  private readonly visitor: ReplyVisitor;
  /** The start of an element that has not come whole. */
  private rest: GrowingBytes | null = null;
  private readonly arrays: { readonly length: number; index: number }[] = [];

  constructor(visitor: ReplyVisitor) {
    this.visitor = visitor;
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    const { rest } = this;
    rest?.copy(bytes, start, end);
    const all =
      rest?.bytes.subarray(0, rest.used) ??
      Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
    let at = 0;
    for (let next = this.element(all, at); next > 0; next = this.element(all, at)) at = next;
    if (at === all.length) this.rest = null;
    else if (rest !== null) rest.drop(at);
    else {
      this.rest = new GrowingBytes(all.length - at);
      this.rest.copy(all, at, all.length);
    }
  }

  /** Visits the element at `at`. Returns where the next one begins; 0 if it is not whole. */
  private element(bytes: Buffer, at: number): number {
    const lineEnd = at < bytes.length ? bytes.indexOf(CR, at) : -1;
    const next = lineEnd + 2;
    if (lineEnd < 0 || next > bytes.length) return 0;
    const kind = bytes[at] as number;
    const isCounted = kind === Kind.bulk || kind === Kind.array;
    const length = isCounted ? parseSafeInteger(bytes, at + 1, lineEnd) : 0;
    if (!isCounted) this.visit(kind, bytes.subarray(at + 1, lineEnd), 0);
    else if (length < 0) this.visit(Kind.nil, NO_TEXT, 0);
    else if (kind === Kind.array) this.visit(kind, NO_TEXT, length);
    else {
      if (next + length + 2 > bytes.length) return 0;
      this.visit(kind, bytes.subarray(next, next + length), 0);
      return next + length + 2;
    }
    return next;
  }

  private visit(kind: number, text: Buffer, length: number): void {
    const { arrays, visitor } = this;
    visitor.begin(kind, text, arrays.length, arrays.at(-1)?.index ?? this.count);
    if (length > 0) return void arrays.push({ length, index: 0 });
    visitor.finish(kind, arrays.length);
    for (let array = arrays.at(-1); array !== undefined; array = arrays.at(-1)) {
      if (++array.index < array.length) return;
      arrays.pop();
      visitor.finish(Kind.array, arrays.length);
    }
    this.count++;
  }
}
