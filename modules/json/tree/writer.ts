/** Writes packed nodes as JSON text. */
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { copyLong } from '../../../protocol/bytes/native-copy.js';
import type { Blocks } from './blocks.js';
import { Children } from './children.js';
import {
  ARRAY,
  CONTAINER_HEADER,
  directoryOf,
  INTEGER,
  isContainer,
  isLarge,
  isObject,
  LARGE_ARRAY,
  LONG_SCALAR,
  type Node,
  nodeEnd,
  OBJECT,
  QUOTE,
  WIDE_HEADER,
} from './nodes.js';
import { isWholeDouble } from './numbers.js';
import { REPLY_TOO_LARGE } from './refusals.js';

/** The options of JSON.GET, with one character per byte. */
export interface Layout {
  /** Before a child, once for each level. */
  indent: string;
  /** Before the indentation. */
  newline: string;
  /** After a colon. */
  space: string;
}

const [OPEN_ARRAY, OPEN_OBJECT, COMMA, COLON, POINT, ZERO] = [0x5b, 0x7b, 0x2c, 0x3a, 0x2e, 0x30];
/** From an opening bracket to its closing one. */
const TO_CLOSER = 2;
const FIRST_BYTES = 4096;
/** A layout, or a path with overlapping matches, can make a text far longer than its document. */
export const MAX_TEXT_BYTES = 2 ** 31 - 1;
const LONG_TEXT_BYTES = 16 * 2 ** 20;

/** The target of a reply's text. */
export type TextSink = Pick<JsonWriter, 'text' | 'value' | 'beginChild' | 'name' | 'beginLine'>;

export class JsonWriter extends GrowingBytes {
  /** Called once, before the text grows long. It may throw. */
  beforeLong: (() => void) | null = null;
  /** Null for compact text. */
  layout: Layout | null = null;
  private readonly blocks: Blocks;
  private readonly keepsTypes: boolean;

  /** @param keepsTypes - For text that will be loaded: a whole double is written as `1.0`. */
  constructor(blocks: Blocks, keepsTypes = false) {
    super(FIRST_BYTES);
    this.keepsTypes = keepsTypes;
    this.blocks = blocks;
  }

  override reserve(bytes: number): void {
    if (this.used + bytes > LONG_TEXT_BYTES) this.checkLong(this.used + bytes);
    super.reserve(bytes);
  }

  private checkLong(length: number): void {
    const { beforeLong } = this;
    this.beforeLong = null;
    beforeLong?.();
    if (length > MAX_TEXT_BYTES) throw REPLY_TOO_LARGE;
  }

  override empty(): void {
    super.empty();
    this.layout = null;
    this.beforeLong = null;
  }

  /** The text so far, valid until more is written. */
  get written(): Uint8Array {
    return this.bytes.subarray(0, this.used);
  }

  /** @param level - How deep the value is nested in the text, for its indentation. */
  value(node: Node, level = 0): void {
    if (this.layout !== null && isContainer(node)) this.laidOut(node, level);
    else if (!isLarge(node)) this.inline(node.bytes, node.at);
    else for (const parts = this.parts(node); !parts.next().done;);
  }

  /** Writes compact text, and yields after each segment. */
  *parts(node: Node): Generator<void, void> {
    if (!isLarge(node)) return this.inline(node.bytes, node.at);
    const { blocks } = this;
    const hasNames = isObject(node);
    const directory = directoryOf(node);
    const opener = hasNames ? OPEN_OBJECT : OPEN_ARRAY;
    let separator = opener;
    for (let i = 0; i < blocks.segmentCount(directory); i++) {
      const { bytes, start, end } = blocks.runOf(blocks.segmentAt(directory, i));
      for (let at = start; at < end; at = nodeEnd(bytes, at)) {
        this.byte(separator);
        separator = hasNames && separator !== COLON ? COLON : COMMA;
        if ((bytes[at] as number) < LARGE_ARRAY) this.inline(bytes, at);
        else yield* this.parts({ bytes, at });
      }
      yield;
    }
    this.byte(opener + TO_CLOSER);
  }

  /** Begins child `index` of a container that the caller writes. */
  beginChild(index: number, level: number): void {
    if (index > 0) this.byte(COMMA);
    this.beginLine(level);
  }

  /** Writes a member's name, which is a string, and the colon. */
  name(name: Node): void {
    this.inline(name.bytes, name.at);
    this.byte(COLON);
    if (this.layout !== null) this.text(this.layout.space);
  }

  beginLine(level: number): void {
    const { layout } = this;
    if (layout === null) return;
    this.text(layout.newline);
    for (let i = 0; i < level; i++) this.text(layout.indent);
  }

  private laidOut(node: Node, level: number): void {
    const hasNames = isObject(node);
    const opener = hasNames ? OPEN_OBJECT : OPEN_ARRAY;
    const children = new Children(this.blocks, node);
    this.byte(opener);
    while (children.next()) {
      this.beginChild(children.index, level + 1);
      if (hasNames) this.name(children.name);
      this.value(children, level + 1);
    }
    if (children.index >= 0) this.beginLine(level);
    this.byte(opener + TO_CLOSER);
  }

  private inline(bytes: Uint8Array, at: number): void {
    const end = nodeEnd(bytes, at);
    const marks = this.keepsTypes && bytes[at] !== LONG_SCALAR;
    // Compact text is never longer than its node, and a mark is not longer than the node of its double.
    this.reserve((marks ? 2 : 1) * (end - at));
    this.used = writeCompact(bytes, at, end, this.bytes, this.used, marks);
  }
}

/** Writes the text of the node `from[at, end)`, which is not large, to `to[start]`. Returns the offset behind it. */
function writeCompact(
  from: Uint8Array,
  at: number,
  end: number,
  to: Uint8Array,
  start: number,
  marks: boolean,
): number {
  const tag = from[at] as number;
  let next = start;
  if (tag < LONG_SCALAR) {
    for (let i = at + 1; i < end; i++) to[next++] = from[i] as number;
    return marks ? markDouble(from, at, to, next) : next;
  }
  if (tag < ARRAY) {
    copyLong(from, at + WIDE_HEADER, end, to, next);
    return next + end - at - WIDE_HEADER;
  }
  const opener = tag === OBJECT ? OPEN_OBJECT : OPEN_ARRAY;
  let separator = opener;
  for (let child = at + CONTAINER_HEADER; child < end;) {
    to[next++] = separator;
    separator = tag === OBJECT && separator !== COLON ? COLON : COMMA;
    const childEnd = nodeEnd(from, child);
    if ((from[child] as number) < LONG_SCALAR) {
      for (let i = child + 1; i < childEnd; i++) to[next++] = from[i] as number;
      if (marks) next = markDouble(from, child, to, next);
    } else next = writeCompact(from, child, childEnd, to, next, marks);
    child = childEnd;
  }
  if (next === start) to[next++] = opener;
  to[next++] = opener + TO_CLOSER;
  return next;
}

/** Writes `.0` to `to[next]` if the short scalar at `bytes[at]` is a whole double. Returns the offset behind it. */
function markDouble(bytes: Uint8Array, at: number, to: Uint8Array, next: number): number {
  if ((bytes[at] as number) >= INTEGER || bytes[at + 1] === QUOTE) return next;
  if (!isWholeDouble({ bytes, at })) return next;
  to[next] = POINT;
  to[next + 1] = ZERO;
  return next + 2;
}
