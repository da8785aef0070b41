/** The options of TS.RANGE and its like, and their replies. */
import type { ReplyWriter } from '../module.js';
import { AGGREGATOR_NAMES, type Aggregator } from './bucket.js';
import type { Sample } from './coder.js';
import { Cursor } from './cursor.js';
import type { KeyedSeries } from './links.js';
import {
  type Aggregation,
  countBuckets,
  forEachRow,
  type Range,
  type RowVisitor,
} from './range.js';
import type { Host } from './settings.js';
import { BAD_AGGREGATOR, BAD_DURATION, failure, MAX_TIME, valueText, Words } from './words.js';

const MAX_AGGREGATORS = 16;
/** BUCKETTIMESTAMP: where in its bucket the time of a row is. */
const BUCKET_TIMES = new Map(
  Object.entries({ '-': 0, start: 0, low: 0, '~': 0.5, mid: 0.5, '+': 1, end: 1, high: 1 }),
);

export class RangeQuery implements Range {
  readonly from: number;
  readonly to: number;
  readonly direction: 1 | -1;
  count = Infinity;
  aggregation: Aggregation | null = null;
  private readonly words: Words;
  private readonly boundsAt: number;
  private hasLatest = false;
  private times: Set<number> | null = null;
  private values: readonly [min: number, max: number] | null = null;
  /** The options that need AGGREGATION, and may come before it. */
  private readonly buckets: { alignment?: number; showsEmpty?: boolean; timeShare?: number } = {};

  /** @param readOther - Reads an option that the command has besides, and returns whether there was one. */
  constructor(words: Words, direction: 1 | -1, readOther = () => false) {
    this.words = words;
    this.direction = direction;
    this.boundsAt = words.at;
    [this.from, this.to] = words.bounds();
    while (words.hasMore) if (!readOther()) this.readOption();
    if (this.aggregation !== null) this.aggregation = { ...this.aggregation, ...this.buckets };
    else if (Object.keys(this.buckets).length > 0)
      throw failure('ALIGN, BUCKETTIMESTAMP and EMPTY can only be used with AGGREGATION');
  }

  readonly passes = ({ time, value }: Sample): boolean => {
    const { times, values } = this;
    return (
      (times === null || times.has(time)) &&
      (values === null || (value >= values[0] && value <= values[1]))
    );
  };

  /** Two samples can have any number of buckets between them. Those beyond the number of samples are certainly empty. */
  checkEmptyBuckets({ settings }: Host, all: readonly KeyedSeries[]): void {
    const { aggregation } = this;
    if (!aggregation?.showsEmpty) return;
    let empty = 0;
    for (const one of all)
      empty += Math.max(
        countBuckets(this.cursorOf(one), this, aggregation) - one.series.sampleCount,
        0,
      );
    if (empty * aggregation.aggregators.length <= settings['max-empty-buckets']) return;
    throw failure('the range has more empty buckets than timeseries.max-empty-buckets allows');
  }

  forEachRow(one: KeyedSeries, visit: RowVisitor): void {
    forEachRow(this.cursorOf(one), this, visit);
  }

  /** Replies with the rows that `produce` passes to its argument. */
  replyRows(reply: ReplyWriter, produce: (visit: RowVisitor) => void): void {
    const offset = Math.floor((this.buckets.timeShare ?? 0) * (this.aggregation?.duration ?? 0));
    const array = reply.defer();
    let count = 0;
    produce((time, values) => {
      replyRow(
        reply,
        time + offset > MAX_TIME ? BigInt(time) + BigInt(offset) : Math.max(time + offset, 0),
        values,
      );
      count++;
    });
    reply.resolveArray(array, count);
  }

  private cursorOf(one: KeyedSeries): Cursor {
    return new Cursor(one.series, this.hasLatest ? one.latest : null);
  }

  private readOption(): void {
    const { buckets, words } = this;
    if (words.accept('latest')) this.hasLatest = true;
    else if (words.accept('count')) this.count = words.amount(failure('Invalid COUNT value'), 1);
    else if (words.accept('filter_by_ts')) this.times = readTimes(words);
    else if (words.accept('filter_by_value')) {
      this.values = [
        words.double(failure("Couldn't parse MIN")),
        words.double(failure("Couldn't parse MAX")),
      ];
    } else if (words.accept('aggregation')) {
      const aggregators = readAggregators(words);
      this.aggregation = {
        aggregators,
        duration: words.amount(BAD_DURATION, 1),
        alignment: 0,
        showsEmpty: false,
      };
    } else if (words.accept('align')) buckets.alignment = this.readAlignment();
    else if (words.accept('empty')) buckets.showsEmpty = true;
    else if (words.accept('buckettimestamp')) {
      const word = words.oneOf(
        [...BUCKET_TIMES.keys()],
        failure('unknown BUCKETTIMESTAMP parameter'),
      );
      buckets.timeShare = BUCKET_TIMES.get(word) as number;
    } else throw words.unexpected();
  }

  private readAlignment(): number {
    const { words } = this;
    const isStart = words.accept('-') || words.accept('start');
    if (!isStart && !words.accept('+') && !words.accept('end'))
      return words.time(failure('unknown ALIGN parameter'));
    const side = isStart ? 'start' : 'end';
    const bound = new Words(words.call, this.boundsAt + (isStart ? 0 : 1));
    return bound.time(
      failure(`${side} alignment can only be used with explicit ${side} timestamp`),
    );
  }
}

function readTimes(words: Words): Set<number> {
  const [times, otherwise] = [
    new Set<number>(),
    failure('FILTER_BY_TS takes from 1 to 1000000 timestamps'),
  ];
  do {
    words.call.heap.reserve(100);
    if (times.add(words.time(otherwise)).size > 1_000_000) throw otherwise;
  } while (/^\d/.test(words.next));
  return times;
}

function readAggregators(words: Words): Aggregator[] {
  const names = words
    .text(BAD_AGGREGATOR)
    .toLowerCase()
    .split(',', MAX_AGGREGATORS + 1) as Aggregator[];
  if (!names.every((name) => AGGREGATOR_NAMES.includes(name))) throw BAD_AGGREGATOR;
  if (names.length > MAX_AGGREGATORS)
    throw failure(`a range has at most ${MAX_AGGREGATORS} aggregators`);
  return names;
}

export function replyRow(
  reply: ReplyWriter,
  time: number | bigint,
  values: readonly number[],
): void {
  reply.array(1 + values.length);
  reply.integer(time);
  for (const value of values) {
    if (reply.resp === 3) reply.double(value);
    else reply.simple(valueText(value));
  }
}
