/** The functions of REDUCE that valkey-search lacks, or defines differently. */
import type { Random } from '../../../datatypes/random.js';
import type { Expression } from '../aggregate/expression.js';
import { type Accumulator, Distinct } from '../aggregate/reducers.js';
import { asNumber, compare, type RowValue } from '../aggregate/values.js';

/** The results of the reducers that skip everything but numbers, for a group without any. */
export const EMPTY_RESULTS: ReadonlyMap<string, number> = new Map(
  Object.entries({ MIN: Infinity, MAX: -Infinity, SUM: NaN, AVG: NaN }),
);

export class NumbersOnly implements Accumulator {
  private readonly base: Accumulator;
  private readonly emptyResult: number;

  constructor(base: Accumulator, emptyResult: number) {
    this.base = base;
    this.emptyResult = emptyResult;
  }

  add(value: RowValue, row: readonly RowValue[]): void {
    this.base.add(asNumber(value), row);
  }

  result(): RowValue {
    return this.state()[0] === undefined ? this.emptyResult : this.base.result();
  }

  state(): readonly RowValue[] {
    return this.base.state();
  }

  merge(state: readonly RowValue[]): void {
    this.base.merge(state);
  }
}

/** TOLIST: the distinct values, in the order in which they came. A list adds its elements. */
export class ValueList extends Distinct {
  override add(value: RowValue): void {
    for (const one of typeof value === 'object' ? value : [value]) super.add(one);
  }

  override result(): RowValue {
    return [...this.values];
  }
}

/** By the nearest rank, and exact. */
export class Quantile implements Accumulator {
  private readonly share: number;
  private readonly numbers: number[] = [];

  constructor(share: number) {
    this.share = share;
  }

  add(value: RowValue): void {
    const number = asNumber(value);
    if (number !== undefined) this.numbers.push(number);
  }

  result(): RowValue {
    const sorted = Float64Array.from(this.numbers).sort();
    return sorted[Math.max(Math.ceil(this.share * sorted.length) - 1, 0)] ?? NaN;
  }

  state(): readonly RowValue[] {
    return this.numbers;
  }

  merge(numbers: readonly RowValue[]): void {
    for (const number of numbers) this.add(number);
  }
}

/** The value of the first row: as they come, or in the order of `by`, where rows without that come last. */
export class FirstValue implements Accumulator {
  private readonly by: Expression | undefined;
  private readonly sign: number;
  private first: { readonly value: RowValue; readonly rank: RowValue } | undefined;
  /** As for MIN and MAX: the best row after a leading rank of NaN. */
  private afterNaN: FirstValue | undefined;

  constructor(by: Expression | undefined, isDescending: boolean) {
    this.by = by;
    this.sign = isDescending ? -1 : 1;
  }

  add(value: RowValue, row: readonly RowValue[]): void {
    this.offer(value, this.by?.(row));
  }

  private offer(value: RowValue, rank: RowValue): void {
    const { first } = this;
    const isBefore =
      rank !== undefined &&
      (first?.rank === undefined || compare(rank, first.rank) * this.sign < 0);
    if (first === undefined || isBefore) this.first = { value, rank };
    else if (Number.isNaN(first.rank) && !Number.isNaN(rank)) {
      this.afterNaN ??= new FirstValue(this.by, this.sign < 0);
      this.afterNaN.offer(value, rank);
    }
  }

  result(): RowValue {
    return this.first?.value;
  }

  state(): readonly RowValue[] {
    return [this.first?.value, this.first?.rank, ...(this.afterNaN?.state() ?? [])];
  }

  merge(state: readonly RowValue[]): void {
    for (let i = 0; i < state.length; i += 2) this.offer(state[i], state[i + 1]);
  }
}

/** Reservoir sampling. */
export class RandomSample implements Accumulator {
  private readonly size: number;
  private readonly random: Random;
  private sample: RowValue[] = [];
  private seen = 0;

  constructor(size: number, random: Random) {
    this.size = size;
    this.random = random;
  }

  add(value: RowValue): void {
    if (value === undefined) return;
    const at = this.seen++ < this.size ? this.sample.length : this.random.int(this.seen);
    if (at < this.size) this.sample[at] = value;
  }

  result(): RowValue {
    return this.sample;
  }

  state(): readonly RowValue[] {
    return [this.seen, this.sample];
  }

  merge(state: readonly RowValue[]): void {
    const [seen, sample] = state as [number, readonly RowValue[]];
    const size = Math.min(this.size, this.seen + seen);
    // Drawing from all rows without replacement decides how many each sample contributes.
    let own = 0;
    for (let i = 0; i < size; i++)
      if (this.random.int(this.seen + seen - i) < this.seen - own) own++;
    this.sample = [...this.pick(this.sample, own), ...this.pick(sample, size - own)];
    this.seen += seen;
  }

  private pick(values: readonly RowValue[], count: number): RowValue[] {
    const picked: RowValue[] = [];
    for (const [i, value] of values.entries())
      if (this.random.int(values.length - i) < count - picked.length) picked.push(value);
    return picked;
  }
}
