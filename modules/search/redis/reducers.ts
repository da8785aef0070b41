/** The functions of REDUCE that valkey-search lacks. */
import type { Random } from '../../../datatypes/random.js';
import type { Expression } from '../aggregate/expression.js';
import { type Accumulator, Distinct } from '../aggregate/reducers.js';
import { asNumber, compare, type RowValue } from '../aggregate/values.js';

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
}

/** The value of the first row: as they come, or in the order of `by`, where rows without that come last. */
export class FirstValue implements Accumulator {
  private readonly by: Expression | undefined;
  private readonly sign: number;
  private first: { readonly value: RowValue; readonly rank: RowValue } | undefined;

  constructor(by: Expression | undefined, isDescending: boolean) {
    this.by = by;
    this.sign = isDescending ? -1 : 1;
  }

  add(value: RowValue, row: readonly RowValue[]): void {
    const { first } = this;
    const rank = this.by?.(row);
    const isBefore =
      rank !== undefined &&
      (first?.rank === undefined || compare(rank, first.rank) * this.sign < 0);
    if (first === undefined || isBefore) this.first = { value, rank };
  }

  result(): RowValue {
    return this.first?.value;
  }
}

/** Reservoir sampling. */
export class RandomSample implements Accumulator {
  private readonly size: number;
  private readonly random: Random;
  private readonly sample: RowValue[] = [];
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
}
