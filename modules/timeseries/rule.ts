/** A compaction rule, as its source stores it: a block of `RULE_NUMBERS` doubles, and the key of the destination. */
import {
  AGGREGATOR_NAMES,
  AGGREGATORS,
  type Aggregator,
  Bucket,
  bucketStart,
  type Grid,
  isEmptyFor,
} from './bucket.js';
import type { Sample } from './coder.js';
import type { Series } from './series.js';
import { isTime } from './words.js';

/** Of one source. Each costs time for every sample. */
export const MAX_RULES = 256;
export const RULE_NUMBERS = 19;
const KEY_AT = 8 * RULE_NUMBERS;

const BUCKET_FIELDS = [
  ...(['nans', 'count', 'sum', 'mean', 'squares', 'min', 'max'] as const),
  ...(['firstTime', 'first', 'lastTime', 'last', 'area'] as const),
];

export interface RuleShape extends Grid {
  readonly aggregator: Aggregator;
}

/** A copy of the numbers of a rule, which `save` writes back. */
export class Rule implements RuleShape {
  readonly aggregator: Aggregator;
  readonly duration: number;
  readonly alignment: number;
  /** Whether a sample has come since the rule was made. The bucket of the source's last sample is then the open one. */
  isOpen: boolean;
  /** The start of the first bucket that found no destination; else infinite. */
  missedFrom: number;
  /** The last number before the open bucket. */
  before: Sample | null;
  /** The open bucket, which may outlast its samples. It lacks the source's last one, so that is cheap to change. */
  settled = new Bucket();
  readonly source: Series;
  private readonly index: number;

  constructor(source: Series, index: number) {
    this.source = source;
    this.index = index;
    const { numbers } = this;
    let at = 0;
    const next = () => numbers[at++] as number;
    this.aggregator = AGGREGATOR_NAMES[next()] as Aggregator;
    this.duration = next();
    this.alignment = next();
    this.isOpen = next() !== 0;
    this.missedFrom = next();
    const before = { time: next(), value: next() };
    this.before = before.time < 0 ? null : before;
    for (const field of BUCKET_FIELDS) this.settled[field] = next();
  }

  static allOf(source: Series): Rule[] {
    const rules: Rule[] = [];
    for (let i = 0; i < source.ruleCount; i++) rules.push(new Rule(source, i));
    return rules;
  }

  static add(source: Series, key: Uint8Array, shape: RuleShape): void {
    Rule.restore(
      source,
      key,
      numbersOf({
        ...shape,
        isOpen: false,
        missedFrom: Infinity,
        before: null,
        settled: new Bucket(),
      }),
    );
  }

  static restore(source: Series, key: Uint8Array, numbers: readonly number[]): void {
    const block = source.ruleBlock(source.ruleCount);
    source.addRule(KEY_AT + key.length);
    source.write(block, Float64Array).set(numbers);
    source.write(block, Uint8Array).set(key, KEY_AT);
  }

  get numbers(): Float64Array {
    return this.source.read(this.block, Float64Array).subarray(0, RULE_NUMBERS);
  }

  /** A view of the arena, which is valid until the rule is saved. */
  get key(): Uint8Array {
    return this.source.read(this.block, Uint8Array).subarray(KEY_AT);
  }

  set key(key: Uint8Array) {
    this.source.resize(this.block, KEY_AT + key.length);
    this.source.write(this.block, Uint8Array).set(key, KEY_AT);
  }

  get isValid(): boolean {
    const { aggregator, alignment, duration, isOpen, missedFrom, source } = this;
    const hasShape =
      aggregator !== undefined && isTime(duration) && duration > 0 && isTime(alignment);
    return (
      hasShape &&
      (missedFrom === Infinity || Number.isSafeInteger(missedFrom)) &&
      (!isOpen || source.chunkCount > 0)
    );
  }

  /** Settles the last sample of the open bucket, and returns the bucket's own; null if it is empty. */
  close(last: Sample, after: Sample | null): Sample | null {
    const [bucket, start] = [this.settled.add(last), bucketStart(this, last.time)];
    if (isEmptyFor(this.aggregator, bucket)) return null;
    const frame = {
      start,
      end: start + this.duration,
      before: () => this.before,
      after: () => after,
    };
    return { time: Math.max(start, 0), value: AGGREGATORS[this.aggregator](bucket, frame) };
  }

  save(): void {
    this.source.write(this.block, Float64Array).set(numbersOf(this));
  }

  /** The objects of the source's later rules are no longer valid afterwards. */
  remove(): void {
    this.source.removeRules(this.index, 1);
  }

  private get block(): number {
    return this.source.ruleBlock(this.index);
  }
}

function numbersOf(
  rule: RuleShape & Pick<Rule, 'before' | 'isOpen' | 'missedFrom' | 'settled'>,
): number[] {
  const { aggregator, alignment, before, duration, isOpen, missedFrom, settled } = rule;
  const numbers = [AGGREGATOR_NAMES.indexOf(aggregator), duration, alignment];
  numbers.push(Number(isOpen), missedFrom, before?.time ?? -1, before?.value ?? 0);
  for (const field of BUCKET_FIELDS) numbers.push(settled[field]);
  return numbers;
}
