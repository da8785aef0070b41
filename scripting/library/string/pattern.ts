/**
 * Compiles patterns of Lua 5.1 into items for the matcher (pattern-matcher.ts).
 *
 * As in C, a pattern ends at its first NUL byte. A malformed part becomes an item that raises the error when a match
 * reaches it: as in Valkey, there is no error for a part that is never reached.
 */

/** A set of bytes: `set[byte]` is 1 for members. */
export type ByteSet = Uint8Array;

export const Kind = {
  /** A byte of a set, repeated as `repeat` says. */
  single: 0,
  openCapture: 1,
  openPosition: 2,
  closeCapture: 3,
  /** The end of the pattern. */
  end: 4,
  /** `$` at the end. */
  endOfText: 5,
  /** `%b()`. */
  balanced: 6,
  /** `%f[set]`. */
  frontier: 7,
  /** `%1`. */
  backReference: 8,
  /** Raises the item's `error`. */
  malformed: 9,
} as const;

export const Repeat = { once: 0, optional: 1, star: 2, plus: 3, lazy: 4 } as const;

export interface Item {
  readonly kind: number;
  readonly repeat: number;
  readonly set: ByteSet;
  /** The only byte of the set or -1, the index of the capture, or the opening byte of `%b`. */
  readonly a: number;
  /** The closing byte of `%b`. */
  readonly b: number;
  readonly error: string;
  /** The bytes before which the rest of the pattern may match. It may also match at the end of the text. */
  next: ByteSet;
  /** For a greedy item: whether giving back a byte never helps the rest to match. */
  final: boolean;
}

export interface Pattern {
  /** Whether the pattern begins with `^`, which is not among the items. */
  readonly anchored: boolean;
  /** The items. The last one is `end`, `endOfText` or `malformed`. */
  readonly items: readonly Item[];
  readonly captures: number;
  /** The bytes before which the pattern may match. It may also match at the end of the text. */
  readonly first: ByteSet;
  /** The byte with which every match begins; -1 when there is none. */
  readonly firstByte: number;
}

const PERCENT = 0x25;
/** Maximum number of captures of a pattern. */
const MAX_CAPTURES = 32;
/** Length of the longest pattern that is cached and optimized, in bytes. */
const LONG_PATTERN = 1000;

const NO_BYTE: ByteSet = new Uint8Array(256);
const ANY_BYTE: ByteSet = new Uint8Array(256).fill(1);
/** Each window of 256 entries is the set of one byte. */
const ONE_BYTE = new Uint8Array(511).fill(1, 255, 256);
const SETS_OF_BYTES = Array.from(NO_BYTE, (_, byte) => ONE_BYTE.subarray(255 - byte, 511 - byte));

function item(kind: number, fields: Partial<Item> = {}): Item {
  const { repeat = Repeat.once, set = NO_BYTE, a = -1, b = 0, error = '' } = fields;
  return { kind, repeat, set, a, b, error, next: ANY_BYTE, final: false };
}

const isCapture = ({ kind }: Item): boolean =>
  kind >= Kind.openCapture && kind <= Kind.closeCapture;
const isRequired = ({ kind, repeat }: Item): boolean =>
  kind === Kind.single && (repeat === Repeat.once || repeat === Repeat.plus);

const isUpper = (code: number): boolean => code >= 0x41 && code <= 0x5a;
const isLower = (code: number): boolean => code >= 0x61 && code <= 0x7a;
const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
const isLetter = (code: number): boolean => isUpper(code) || isLower(code);
const isControl = (code: number): boolean => code < 32 || code === 127;
const isHexadecimal = (code: number): boolean =>
  isDigit(code) || (code >= 0x41 && code <= 0x46) || (code >= 0x61 && code <= 0x66);

/** Character classes by their lower-case letter, in the C locale: bytes above 127 are in none. */
const CLASSES: Readonly<Record<string, (code: number) => boolean>> = {
  a: isLetter,
  c: isControl,
  d: isDigit,
  l: isLower,
  p: (code) => code > 32 && code < 127 && !isLetter(code) && !isDigit(code),
  s: (code) => code === 32 || (code >= 9 && code <= 13),
  u: isUpper,
  w: (code) => isLetter(code) || isDigit(code),
  x: isHexadecimal,
  z: (code) => code === 0,
};

/** Sets `next` and `final` of the items, and returns `Pattern.first`. */
function lookAhead(items: readonly Item[]): ByteSet {
  let next = ANY_BYTE;
  let isCertain = false;
  for (const each of items.toReversed()) {
    if (isCapture(each)) continue;
    const { kind, repeat, set } = each;
    each.next = next;
    each.final = isCertain || (repeat !== Repeat.once && !haveCommon(set, next));
    isCertain = kind === Kind.end;
    if (kind !== Kind.single) next = kind === Kind.endOfText ? NO_BYTE : ANY_BYTE;
    else next = isRequired(each) ? set : union(set, next);
  }
  return next;
}

function haveCommon(one: ByteSet, other: ByteSet): boolean {
  return one.some((member, byte) => member === 1 && other[byte] === 1);
}

function union(one: ByteSet, other: ByteSet): ByteSet {
  return other === ANY_BYTE ? other : one.map((member, byte) => member | (other[byte] as number));
}

/** Adds the bytes that `%` followed by this letter matches: a class, its complement, or the character itself. */
function addEscaped(set: ByteSet, letter: number): void {
  const isMember = CLASSES[String.fromCharCode(letter | 32)];
  if (isMember === undefined || !isLetter(letter)) {
    set[letter] = 1;
    return;
  }
  const wanted = isLower(letter);
  for (let code = 0; code < 256; code++) if (isMember(code) === wanted) set[code] = 1;
}

class PatternCompiler {
  private at = 0;
  private readonly text: string;
  private readonly items: Item[] = [];
  /** For each capture so far, whether it is closed. */
  private readonly closed: boolean[] = [];

  constructor(text: string) {
    const nul = text.indexOf('\0');
    this.text = nul < 0 ? text : text.slice(0, nul);
  }

  compile(anchors: boolean): Pattern {
    const anchored = anchors && this.text.startsWith('^');
    if (anchored) this.at = 1;
    while (this.step());
    const { items } = this;
    const first = this.text.length > LONG_PATTERN ? ANY_BYTE : lookAhead(items);
    const start = items.find((each) => !isCapture(each)) as Item;
    const firstByte = isRequired(start) ? start.a : -1;
    return { anchored, items, captures: this.closed.length, first, firstByte };
  }

  private malformed(error: string): boolean {
    this.items.push(item(Kind.malformed, { error }));
    return false;
  }

  /** Compiles the next item. @returns False after the last one. */
  private step(): boolean {
    const { text, items, closed } = this;
    if (this.at >= text.length) {
      items.push(item(Kind.end));
      return false;
    }
    const character = text.charAt(this.at);
    if (character === '(') {
      const isPosition = text.charAt(this.at + 1) === ')';
      if (closed.length === MAX_CAPTURES) return this.malformed('too many captures');
      items.push(item(isPosition ? Kind.openPosition : Kind.openCapture, { a: closed.length }));
      closed.push(isPosition);
      this.at += isPosition ? 2 : 1;
      return true;
    }
    if (character === ')') {
      const a = closed.lastIndexOf(false);
      if (a < 0) return this.malformed('invalid pattern capture');
      closed[a] = true;
      items.push(item(Kind.closeCapture, { a }));
      this.at++;
      return true;
    }
    if (character === '$' && this.at + 1 === text.length) {
      items.push(item(Kind.endOfText));
      return false;
    }
    return character === '%' ? this.escaped() : this.single();
  }

  private escaped(): boolean {
    const { text, items } = this;
    const letter = text.charAt(this.at + 1);
    if (letter === 'b') {
      if (this.at + 3 >= text.length) return this.malformed('unbalanced pattern');
      const [a, b] = [text.charCodeAt(this.at + 2), text.charCodeAt(this.at + 3)];
      items.push(item(Kind.balanced, { a, b }));
      this.at += 4;
      return true;
    }
    if (letter === 'f') {
      this.at += 2;
      if (text.charAt(this.at) !== '[') {
        return this.malformed("missing '[' after '%f' in pattern");
      }
      const set = this.set();
      if (set === null) return this.malformed("malformed pattern (missing ']')");
      items.push(item(Kind.frontier, { set }));
      return true;
    }
    if (isDigit(text.charCodeAt(this.at + 1))) {
      const a = text.charCodeAt(this.at + 1) - 0x31;
      if (this.closed[a] !== true) return this.malformed('invalid capture index');
      items.push(item(Kind.backReference, { a }));
      this.at += 2;
      return true;
    }
    return this.single();
  }

  /** Compiles a byte or set with its repetition. */
  private single(): boolean {
    const { text, items } = this;
    const code = text.charCodeAt(this.at);
    let set: ByteSet | null = null;
    let byte = code;
    if (code === PERCENT) {
      if (this.at + 1 >= text.length) return this.malformed("malformed pattern (ends with '%')");
      byte = text.charCodeAt(this.at + 1);
      if (isLetter(byte) && CLASSES[String.fromCharCode(byte | 32)] !== undefined) {
        set = new Uint8Array(256);
        addEscaped(set, byte);
      }
      this.at += 2;
    } else if (code === 0x5b) {
      set = this.set();
      if (set === null) return this.malformed("malformed pattern (missing ']')");
    } else {
      if (code === 0x2e) set = ANY_BYTE;
      this.at++;
    }
    const sign = text.charAt(this.at);
    const repeat = sign === '' ? -1 : '?*+-'.indexOf(sign);
    if (repeat >= 0) this.at++;
    const fields = set === null ? { set: SETS_OF_BYTES[byte] as ByteSet, a: byte } : { set };
    items.push(item(Kind.single, { ...fields, repeat: repeat + 1 }));
    return true;
  }

  /** Compiles a set in brackets; null when it does not end. */
  private set(): ByteSet | null {
    const { text } = this;
    const set = new Uint8Array(256);
    let at = this.at + 1;
    const complement = text.charAt(at) === '^';
    if (complement) at++;
    const end = setEnd(text, at);
    if (end < 0) return null;
    for (; at < end; at++) {
      const code = text.charCodeAt(at);
      if (code === PERCENT) {
        at++;
        addEscaped(set, text.charCodeAt(at));
      } else if (text.charAt(at + 1) === '-' && at + 2 < end) {
        const last = text.charCodeAt(at + 2);
        for (let each = code; each <= last; each++) set[each] = 1;
        at += 2;
      } else set[code] = 1;
    }
    this.at = end + 1;
    if (complement) for (let each = 0; each < 256; each++) set[each] = set[each] === 1 ? 0 : 1;
    return set;
  }
}

/** The offset of the bracket that ends a set whose members begin at `at`. The first byte is always a member. */
function setEnd(text: string, at: number): number {
  do {
    if (at >= text.length) return -1;
    if (text.charCodeAt(at++) === PERCENT && at < text.length) at++;
  } while (text.charAt(at) !== ']');
  return at;
}

/** Maximum number of cached patterns. */
const KEPT = 256;

/** Cache of compiled patterns by their text, since most patterns in scripts are constants. */
export class PatternCache {
  private readonly searching = new Map<string, Pattern>();
  private readonly walking = new Map<string, Pattern>();

  /** @param anchors - Whether `^` at the start is an anchor. In `gmatch` it is not. */
  get(text: string, anchors: boolean): Pattern {
    const kept = anchors ? this.searching : this.walking;
    const found = kept.get(text);
    if (found !== undefined) return found;
    const made = new PatternCompiler(text).compile(anchors);
    if (text.length > LONG_PATTERN) return made;
    if (kept.size >= KEPT) kept.clear();
    kept.set(text, made);
    return made;
  }
}
