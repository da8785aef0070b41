/** The functions of REDUCE. */

import { TextSet } from '../../../protocol/bytes/text-map.js';
import { asNumber, compare, isMissing, type RowValue } from './values.js';

/** A longer state is merged in slices, so it must be a plain list of values. */
export const MAX_STATE_SLICE = 1024;

/** The state of one reducer for one group. */
export interface Accumulator {
  /** @param row - All values of the row that `value` is from. */
  add(value: RowValue, row: readonly RowValue[]): void;
  result(): RowValue;
  /** What a shard sends instead of its rows. */
  state(): readonly RowValue[];
  /** Adds the state of another accumulator, whose rows follow those of this one. */
  merge(state: readonly RowValue[]): void;
}

export interface Reducer {
  readonly argumentCount: 0 | 1;
  start(): Accumulator;
}

class Count implements Accumulator {
  private count = 0;

  add(): void {
    this.count++;
  }

  result(): RowValue {
    return this.count;
  }

  state(): readonly RowValue[] {
    return [this.count];
  }

  merge([count]: readonly RowValue[]): void {
    this.count += count as number;
  }
}

export class Distinct implements Accumulator {
  protected readonly values = new TextSet<RowValue>();

  add(value: RowValue): void {
    if (value !== undefined) this.values.add(value);
  }

  result(): RowValue {
    return this.values.size;
  }

  state(): readonly RowValue[] {
    return [...this.values];
  }

  merge(values: readonly RowValue[]): void {
    for (const value of values) this.values.add(value);
  }
}

class Extreme implements Accumulator {
  private readonly sign: 1 | -1;
  private value: RowValue;

  constructor(sign: 1 | -1) {
    this.sign = sign;
  }

  add(value: RowValue): void {
    if (value === undefined) return;
    if (isMissing(this.value) || compare(value, this.value) * this.sign > 0) this.value = value;
  }

  result(): RowValue {
    return this.value;
  }

  state(): readonly RowValue[] {
    return [this.value];
  }

  merge(values: readonly RowValue[]): void {
    for (const value of values) this.add(value);
  }
}

/** Skips values that are no numbers. The deviation is that of a sample, by Welford's method. */
class Statistic implements Accumulator {
  private readonly kind: 'sum' | 'mean' | 'deviation';
  private count = 0;
  private sum = 0;
  private mean = 0;
  private squares = 0;

  constructor(kind: Statistic['kind']) {
    this.kind = kind;
  }

  add(value: RowValue): void {
    const number = asNumber(value);
    if (number === undefined) return;
    const difference = number - this.mean;
    this.sum += number;
    this.mean += difference / ++this.count;
    this.squares += difference * (number - this.mean);
  }

  result(): RowValue {
    const { count, kind, sum } = this;
    if (kind === 'deviation') return count < 2 ? 0 : Math.sqrt(this.squares / (count - 1));
    if (kind === 'sum') return sum;
    return count > 0 ? sum / count : undefined;
  }

  state(): readonly RowValue[] {
    return this.count === 0 ? [] : [this.count, this.sum, this.mean, this.squares];
  }

  merge(state: readonly RowValue[]): void {
    const [count, sum, mean, squares] = state as [number, number, number, number];
    const difference = mean - this.mean;
    const share = count / (this.count + count);
    this.squares += squares + this.count * share * difference * difference;
    this.mean += difference * share;
    this.sum += sum;
    this.count += count;
  }
}

export const REDUCERS: ReadonlyMap<string, Reducer> = new Map<string, Reducer>([
  ['COUNT', { argumentCount: 0, start: () => new Count() }],
  ['COUNT_DISTINCT', { argumentCount: 1, start: () => new Distinct() }],
  ['MIN', { argumentCount: 1, start: () => new Extreme(-1) }],
  ['MAX', { argumentCount: 1, start: () => new Extreme(1) }],
  ['SUM', { argumentCount: 1, start: () => new Statistic('sum') }],
  ['AVG', { argumentCount: 1, start: () => new Statistic('mean') }],
  ['STDDEV', { argumentCount: 1, start: () => new Statistic('deviation') }],
]);
