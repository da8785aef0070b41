/** A compaction rule. Its source stores it in one block: `RULE_NUMBERS` doubles, followed by the destination's key. */

import { isTimestamp } from './arguments.js';
import {
  AGGREGATOR_NAMES,
  AGGREGATORS,
  type Aggregator,
  BUCKET_NUMBERS,
  Bucket,
  bucketStart,
  type Grid,
  isEmptyFor,
} from './bucket.js';
import type { Sample } from './coder.js';
import type { Series } from './series.js';

/** Maximum rules per source series. Every insert updates every rule. */
export const MAX_RULES = 256;
export const RULE_NUMBERS = 7 + BUCKET_NUMBERS;
const KEY_AT = 8 * RULE_NUMBERS;

export interface RuleShape extends Grid {
  readonly aggregator: Aggregator;
}

/** A decoded copy of a rule. Changes take effect when `save` writes them back. */
export class Rule implements RuleShape {
  readonly aggregator: Aggregator;
  readonly duration: number;
  readonly alignment: number;
  /** Whether the rule has seen a sample. If so, the bucket that contains the source's last sample is open. */
  isOpen: boolean;
  /** The start of the first bucket that was not written because the destination was missing, or Infinity. */
  missedFrom: number;
  /** The last sample before the open bucket that is not NaN. */
  before: Sample | null;
  /**
   * The statistics of the open bucket, including samples that have since expired. They exclude the source's last
   * sample, so that replacing that sample is cheap.
   */
  settled: Bucket;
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
    this.settled = Bucket.read(numbers, at);
  }

  static allOf(source: Series): Rule[] {
    const rules: Rule[] = [];
    for (let i = 0; i < source.ruleCount; i++) rules.push(new Rule(source, i));
    return rules;
  }

  static add(source: Series, key: Uint8Array, shape: RuleShape): void {
    const state = { isOpen: false, missedFrom: Infinity, before: null, settled: new Bucket() };
    Rule.restore(source, key, numbersOf({ ...shape, ...state }));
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
      aggregator !== undefined && isTimestamp(duration) && duration > 0 && isTimestamp(alignment);
    return (
      hasShape &&
      (missedFrom === Infinity || Number.isSafeInteger(missedFrom)) &&
      (!isOpen || source.chunkCount > 0)
    );
  }

  /** Adds the last sample to the open bucket, and returns the aggregated sample, or null if the bucket is empty. */
  close(last: Sample, after: Sample | null): Sample | null {
    const bucket = this.settled.add(last);
    const start = bucketStart(this, last.time);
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

  /** Removes the rule. This invalidates the `Rule` objects for the source's later rules. */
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
  numbers.push(...settled.numbers);
  return numbers;
}
