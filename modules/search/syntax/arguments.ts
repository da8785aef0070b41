/** Reads the words of a request. Words, like all texts of this module, have one character per byte. */
import { Refusal, refusal } from '../../../protocol/refusals/refusal.js';

/** An error reply. Those of valkey-search have no code such as ERR: the first word takes its place. */
export function failure(message: string): Refusal {
  const blank = message.indexOf(' ');
  return blank < 0
    ? refusal(message, '')
    : refusal(message.slice(0, blank), message.slice(blank + 1));
}

/** Not one with a code of its own, which is about the server and not about a place in the request. */
export function isSyntaxError(error: unknown): error is Refusal {
  return error instanceof Refusal && error.code !== 'ERR' && error.code !== 'OOM';
}

/** Runs `read`, and puts texts around the message of its refusal. */
export function explained<T>(before: string, read: () => T, after = ''): T {
  try {
    return read();
  } catch (error) {
    throw isSyntaxError(error) ? failure(before + error.message + after) : error;
  }
}

/** The result of `read`, or null if it refuses. */
export function unlessRefused<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof Refusal) return null;
    throw error;
  }
}

/** Runs `read`, which reads the value of the option `name`. */
export function optionValue<T>(name: string, read: () => T): T {
  return explained(`Error parsing value for the parameter \`${name}\` - `, read);
}

export const MAX_UINT32 = 2 ** 32 - 1;

/** A whole number from 0 to `max`. */
export function parseCount(word: string, max = 2 ** 64): number {
  if (!/^\s*[+-]?\d+\s*$/.test(word)) throw failure(`\`${word}\` is not a valid numeric value`);
  const count = Number(word);
  if (count < 0 || count > max) throw failure(`\`${word}\` is outside acceptable bounds`);
  return Math.abs(count);
}

/** @param rule - The sentence that states the limits. */
export function checkRange(value: number, min: number, max: number, rule: string): void {
  if (value < min) throw failure(`Invalid range: Value below minimum; ${rule}`);
  if (value > max) throw failure(`Invalid range: Value above maximum; ${rule}`);
}

export function checkPositive(name: string, value: number, max: number): void {
  const rule = `${name} must be a positive integer greater than 0 and cannot exceed ${max}.`;
  checkRange(value, 1, max, rule);
}

export function unexpected(word: string): Refusal {
  return failure(`Unexpected argument \`${word}\``);
}

const NOT_ASCII = /[\x80-\xff]/;

export function isAscii(text: string): boolean {
  return !NOT_ASCII.test(text);
}

/** Changes only ASCII letters: other characters are parts of UTF-8 sequences. */
export function lowerAscii(text: string): string {
  return isAscii(text) ? text.toLowerCase() : withOtherCase(text, 0x41);
}

export function upperAscii(text: string): string {
  return isAscii(text) ? text.toUpperCase() : withOtherCase(text, 0x61);
}

/** Flips the 26 letters from `first` on. In a buffer, as `replace` would keep each match on the heap. */
function withOtherCase(text: string, first: number): string {
  const bytes = Buffer.from(text, 'latin1');
  for (const [i, byte] of bytes.entries())
    if (byte >= first && byte < first + 26) bytes[i] = byte ^ 0x20;
  return bytes.toString('latin1');
}

export function isBlank(code: number): boolean {
  return code === 0x20 || (code >= 0x09 && code <= 0x0d);
}

/** Not `trim`, which also removes the byte 0xa0. */
export function trimBlanks(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && isBlank(text.charCodeAt(start))) start++;
  while (end > start && isBlank(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

const MAX_KEYWORD_BYTES = 32;

/** A cursor over the arguments of a request. */
export class ArgumentReader {
  private readonly words: readonly string[];
  private at = 0;

  constructor(words: readonly string[]) {
    this.words = words;
  }

  get remaining(): number {
    return this.words.length - this.at;
  }

  /** The next word in upper case, which is not consumed; empty at the end. */
  get keyword(): string {
    const word = this.words[this.at] ?? '';
    return word.length > MAX_KEYWORD_BYTES ? word : upperAscii(word);
  }

  /** The word so many places after the next one, which is not consumed. */
  peek(offset: number): string | undefined {
    return this.words[this.at + offset];
  }

  next(): string {
    const word = this.words[this.at];
    if (word === undefined) throw failure('Missing argument');
    this.at++;
    return word;
  }

  /** Consumes the next word if it is this keyword. */
  accept(keyword: string): boolean {
    if (this.keyword !== keyword) return false;
    this.at++;
    return true;
  }

  /** As `accept`, in a place where a name could stand as well. */
  acceptOption(keyword: string): boolean {
    return this.accept(keyword);
  }

  count(max?: number): number {
    return parseCount(this.next(), max);
  }

  choice<T extends string>(choices: readonly T[]): T {
    const found = choices.find((one) => this.accept(one));
    if (found === undefined) throw failure(`Unknown argument \`${this.next()}\``);
    return found;
  }

  /** @throws {Refusal} When a word is left. */
  checkEnd(): void {
    if (this.remaining > 0) throw unexpected(this.next());
  }

  /** Consumes a count and so many words. */
  counted(): ArgumentReader {
    return new ArgumentReader(this.take(this.count(MAX_UINT32)));
  }

  take(count: number): string[] {
    if (count > this.remaining) throw failure('Missing argument');
    this.at += count;
    return this.words.slice(this.at - count, this.at);
  }
}
