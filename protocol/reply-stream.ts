/** Decodes replies element by element as they arrive, so that their size does not matter. Texts keep their exact bytes. */
import { toLatin1 } from './bytes/bytes.js';
import { Decoder } from './reply-decoder.js';

const TYPES = {
  '+': 'simple',
  '-': 'error',
  '!': 'error',
  ':': 'integer',
  '(': 'integer',
  ',': 'double',
  '#': 'boolean',
  _: 'null',
  $: 'bulk',
  '=': 'verbatim',
  '*': 'array',
  '~': 'set',
  '>': 'push',
  '%': 'map',
  '|': 'attribute',
} as const;
/** A verbatim string begins with its format, such as `txt:`. */
const FORMAT_BYTES = 4;
const CRLF_BYTES = 2;

/** A reply, or a part of one. */
export interface ReplyElement {
  readonly type: (typeof TYPES)[keyof typeof TYPES];
  /** The number of children, which for a map are its keys and its values. Undefined unless this is an aggregate. */
  readonly size: number | undefined;
  readonly parent: ReplyElement | null;
  /** Its position among the children of `parent`. */
  readonly index: number;
}

export interface ReplyStreamVisitor {
  open(element: ReplyElement): void;
  /** The next part of an element that is not an aggregate, as a byte string. */
  text(element: ReplyElement, text: string): void;
  close(element: ReplyElement): void;
}

export class ReplyStream extends Decoder {
  /** The innermost open element, and how many of its children or bytes were read. */
  private element: ReplyElement | null = null;
  private position = 0;
  /** The length of the open string. */
  private length = 0;
  /** The number of open attributes. Visitors do not see them. */
  private attributes = 0;

  get unreadBytes(): number {
    return this.end - this.at;
  }

  /**
   * Visits the bytes that were added, up to the end of one reply. The caller must not reuse those bytes.
   *
   * @returns The reply if it is complete; null if more bytes are needed.
   * @throws {SyntaxError} If the bytes are not RESP.
   */
  visit(visitor: ReplyStreamVisitor): ReplyElement | null {
    for (;;) {
      const { element } = this;
      const target = this.attributes === 0 ? visitor : null;
      if (element === null || this.position < (element.size ?? 0)) {
        if (!this.readHeader(target)) return null;
        continue;
      }
      if (element.size === undefined && !this.readBody(element, target)) return null;
      target?.close(element);
      this.element = element.parent;
      this.position = element.index;
      if (element.type === 'attribute') this.attributes--;
      else if (element.parent === null) return element;
      else this.position++;
    }
  }

  private readHeader(visitor: ReplyStreamVisitor | null): boolean {
    if (this.unreadBytes === 0) return false;
    const mark = String.fromCharCode(this.bytes[this.at] as number);
    if (!(mark in TYPES))
      throw new SyntaxError(`Protocol error, got ${JSON.stringify(mark)} as reply type byte`);
    const end = this.bytes.indexOf(0x0d, this.at);
    if (end < 0 || end + CRLF_BYTES > this.end) return false;
    const line = toLatin1(this.bytes, this.at + 1, end);
    const isCounted = '!$=*~>%|'.includes(mark);
    if (isCounted && !/^(-1|\d{1,15})$/.test(line))
      throw new SyntaxError('Protocol error, invalid length');
    const count = isCounted ? Number(line) : -1;
    const type = isCounted && count < 0 ? 'null' : TYPES[mark as keyof typeof TYPES];
    const size =
      count < 0 || '!$='.includes(mark) ? undefined : count * ('%|'.includes(mark) ? 2 : 1);
    this.element = { type, size, parent: this.element, index: this.position };
    // An element of one line is left with an empty body.
    this.at = count < 0 ? end : end + CRLF_BYTES;
    this.length = Math.max(0, count);
    this.position = 0;
    if (type === 'attribute') this.attributes++;
    else visitor?.open(this.element);
    if (!isCounted) visitor?.text(this.element, line);
    return true;
  }

  private readBody(element: ReplyElement, visitor: ReplyStreamVisitor | null): boolean {
    const skipped = element.type === 'verbatim' ? Math.max(0, FORMAT_BYTES - this.position) : 0;
    const end = Math.min(this.end, this.at + this.length - this.position);
    if (this.at + skipped < end)
      visitor?.text(element, toLatin1(this.bytes, this.at + skipped, end));
    this.position += end - this.at;
    this.at = end;
    if (end + CRLF_BYTES > this.end) return false;
    this.at += CRLF_BYTES;
    return true;
  }
}
