/** Writes requests in the format of an AOF. */
import type { Word } from '../../protocol/words.js';
import type { RdbWriter } from '../rdb/writer.js';

/** Elements of a collection per request. */
const ELEMENTS_AT_ONCE = 64;
/** A request must stay below 2 GiB, so an element of this size does not begin a batch. */
const LARGE_ELEMENT_BYTES = 1024 * 1024;
const STAR = 0x2a;
const DOLLAR = 0x24;
const LINE_END = '\r\n';

/** Writes some requests at each step. */
export type RequestParts = Generator<void, void>;

export class AofRequests {
  readonly out: RdbWriter;

  constructor(out: RdbWriter) {
    this.out = out;
  }

  /** Writes a request. Strings are Latin-1. For a request of unknown length use `begin` and `word`. */
  request(...words: readonly Word[]): void {
    this.begin(words.length);
    for (const word of words) this.word(word);
  }

  /** Writes the header of a request with `count` arguments. */
  begin(count: number): void {
    this.line(STAR, count);
  }

  /** Writes one argument of a request. */
  word(word: Word): void {
    this.beginWord(word.length);
    if (typeof word === 'string') this.out.text(word);
    else this.out.raw(word);
    this.endWord();
  }

  /** Writes the argument `bytes[start, end)`. */
  wordOf(bytes: Uint8Array, start: number, end: number): void {
    this.beginWord(end - start);
    this.out.range(bytes, start, end);
    this.endWord();
  }

  /** Writes the header of an argument of `length` bytes, which the caller writes next. */
  beginWord(length: number): void {
    this.line(DOLLAR, length);
  }

  /** Writes a part of the argument that `beginWord` began. */
  append(bytes: Uint8Array): void {
    this.out.raw(bytes);
  }

  endWord(): void {
    this.out.text(LINE_END);
  }

  private line(mark: number, count: number): void {
    this.out.byte(mark);
    this.out.decimal(count);
    this.out.text(LINE_END);
  }
}

/** Divides a collection into several requests. */
export class Batch {
  private readonly writer: AofRequests;
  private readonly command: string;
  private readonly key: Uint8Array;
  private readonly wordsPerElement: number;
  /** Elements left in the collection, and in the current request. */
  private left: number;
  private open = 0;

  constructor(
    writer: AofRequests,
    command: string,
    key: Uint8Array,
    elements: number,
    wordsPerElement: number,
  ) {
    this.writer = writer;
    this.command = command;
    this.key = key;
    this.left = elements;
    this.wordsPerElement = wordsPerElement;
  }

  /** To be called before the words of each element, with its size. */
  next(bytes: number): void {
    if (this.open === 0) {
      this.open = bytes >= LARGE_ELEMENT_BYTES ? 1 : Math.min(this.left, ELEMENTS_AT_ONCE);
      this.writer.begin(2 + this.open * this.wordsPerElement);
      this.writer.word(this.command);
      this.writer.word(this.key);
    }
    this.open--;
    this.left--;
  }
}
