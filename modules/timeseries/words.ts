/** Reads the arguments that several commands have. */
import { type Call, type Refusal, refusal } from '../module.js';

export const failure = (text: string): Refusal => refusal('ERR', `TSDB: ${text}`);

export const NO_KEY = failure('the key does not exist');
export const BAD_VALUE = failure('invalid value');
export const BAD_AGGREGATOR = failure('Unknown aggregation type');
export const BAD_DURATION = failure('bucketDuration must be greater than zero');
const BAD_TIME = failure('invalid timestamp, must be a nonnegative integer below 2^53');

export const MAX_TIME = Number.MAX_SAFE_INTEGER;

export function isTime(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Text that `Words.value` reads as the same number. */
export function valueText(value: number): string {
  return Object.is(value, -0) ? '-0' : `${value}`;
}

/** Each method takes one argument, and throws `otherwise` if that is missing or invalid. */
export class Words {
  readonly call: Call;
  /** The index of the next argument. */
  at: number;

  constructor(call: Call, at: number) {
    this.call = call;
    this.at = at;
  }

  get hasMore(): boolean {
    return this.at < this.call.argc;
  }

  /** The next argument in lower case, which it does not take. */
  get next(): string {
    return this.hasMore ? this.call.word(this.at) : '';
  }

  /** Takes the next argument if it is this word, in any case. */
  accept(word: string): boolean {
    const isThere = this.hasMore && this.call.is(this.at, word);
    if (isThere) this.at++;
    return isThere;
  }

  unexpected(): Refusal {
    return failure(`unknown argument '${this.next.slice(0, 64)}'`);
  }

  /** A byte string. */
  text(otherwise: Refusal): string {
    const i = this.take(otherwise);
    this.call.heap.reserve(500 + 2 * this.call.length(i));
    return this.call.text(i);
  }

  oneOf<Word extends string>(words: readonly Word[], otherwise: Refusal): Word {
    const word = words.find((one) => this.accept(one));
    if (word === undefined) throw otherwise;
    return word;
  }

  /** A limit or a length of time. Beyond all times, one is as good as another. */
  amount(otherwise: Refusal, min = 0): number {
    const amount = this.call.int(this.take(otherwise), otherwise);
    if (amount < min) throw otherwise;
    return Math.min(amount, MAX_TIME);
  }

  time(otherwise: Refusal): number {
    const time = this.call.int(this.take(otherwise), otherwise);
    if (!isTime(time)) throw otherwise;
    return time;
  }

  /** The time of a sample, which is the clock's for `*`. */
  sampleTime(): number {
    return this.accept('*') ? this.now() : this.time(BAD_TIME);
  }

  /** Takes no argument. A test may have set the clock to any date. */
  now(): number {
    const time = Math.floor(this.call.clock.now());
    if (!isTime(time)) throw BAD_TIME;
    return time;
  }

  /** Takes two arguments. */
  bounds(): [from: number, to: number] {
    return [
      this.accept('-') ? 0 : this.amount(failure('wrong fromTimestamp')),
      this.accept('+') ? MAX_TIME : this.amount(failure('wrong toTimestamp')),
    ];
  }

  double(otherwise: Refusal): number {
    return this.call.double(this.take(otherwise), otherwise);
  }

  /** The value of a sample: finite, or NaN. */
  value(): number {
    if (this.accept('nan')) return NaN;
    const value = this.double(BAD_VALUE);
    if (!Number.isFinite(value)) throw BAD_VALUE;
    return value;
  }

  private take(otherwise: Refusal): number {
    if (!this.hasMore) throw otherwise;
    return this.at++;
  }
}
