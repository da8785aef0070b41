/** The functions of REDUCE that Redis defines differently. */
import type { Accumulator } from '../aggregate/reducers.js';
import { asNumber, type RowValue } from '../aggregate/values.js';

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
