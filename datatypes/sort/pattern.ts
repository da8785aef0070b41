/**
 * Patterns of SORT's BY and GET. The first `*` stands for the element: `weight_*` names a key, `object_*->field` a
 * field of a hash. `#` means the element itself. Any other pattern without a `*` names nothing.
 */
import { fewBytes, NO_BYTES, scratchBytes } from '../../protocol/bytes/byte-views.js';
import { copyLong } from '../../protocol/bytes/native-copy.js';
import type { Call } from '../command/call.js';
import { NONE } from '../store/arena.js';
import { Type, ValueView } from '../store/entry.js';
import { viewField } from './sources.js';

const STAR = 0x2a;
const HASH = 0x23;
const SHORT_NAME_BYTES = 128;

export interface SortPattern {
  /** Whether the pattern is `#`. */
  readonly isElement: boolean;
  readonly hasStar: boolean;
  /** The parts of the key's name before and after the element. */
  readonly before: Uint8Array;
  readonly after: Uint8Array;
  /** The field to read; null for the whole value. */
  readonly field: Uint8Array | null;
}

export function readPattern(bytes: Uint8Array): SortPattern {
  const isElement = bytes.length === 1 && bytes[0] === HASH;
  const star = bytes.indexOf(STAR);
  if (star < 0) return { isElement, hasStar: false, before: bytes, after: bytes, field: null };
  const before = bytes.subarray(0, star);
  const rest = Buffer.from(bytes.buffer, bytes.byteOffset + star + 1, bytes.length - star - 1);
  const arrow = rest.indexOf('->');
  // A `->` at the end is part of the key's name.
  if (arrow < 0 || arrow + 2 === rest.length) {
    return { isElement, hasStar: true, before, after: rest, field: null };
  }
  const after = rest.subarray(0, arrow);
  const field = fewBytes(rest.length - arrow - 2);
  field.set(rest.subarray(arrow + 2));
  return { isElement, hasStar: true, before, after, field };
}

/** Looks up the value that a pattern names for an element, and is a view of that value until the next lookup. */
export class PatternLookup extends ValueView {
  private readonly call: Call;
  private name = NO_BYTES;

  constructor(call: Call) {
    super();
    this.call = call;
  }

  /** Looks up the value that `pattern` names for element `bytes[start, end)`. Returns false when there is none. */
  find(pattern: SortPattern, bytes: Uint8Array, start: number, end: number): boolean {
    if (pattern.isElement) {
      this.bytes = bytes;
      this.start = start;
      this.end = end;
      return true;
    }
    if (!pattern.hasStar) return false;
    const { db, keyspace } = this.call;
    const length = this.writeName(pattern, bytes, start, end);
    const ref = db.findForRead(this.name, 0, length, this.call.touchesKeys);
    if (ref === NONE) return false;
    const type = keyspace.entries.type(ref);
    if (pattern.field !== null) {
      return type === Type.hash && viewField(keyspace, ref, pattern.field, this);
    }
    if (type !== Type.string) return false;
    keyspace.entries.view(ref, this);
    return true;
  }

  private writeName(
    { before, after }: SortPattern,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): number {
    const from = before.length;
    const to = from + end - start;
    const length = to + after.length;
    if (length > this.name.length) this.name = scratchBytes(2 * length);
    const { name } = this;
    for (let i = 0; i < from; i++) name[i] = before[i] as number;
    if (end - start < SHORT_NAME_BYTES) {
      for (let i = start; i < end; i++) name[from + i - start] = bytes[i] as number;
    } else copyLong(bytes, start, end, name, from);
    for (let i = to; i < length; i++) name[i] = after[i - to] as number;
    return length;
  }
}
