/** A time series as a plain value, for `server.load` and `server.dump`: see plain-values.ts. */

import type { SeriesOptions, SeriesRule, SeriesSample } from '../api/index.js';
import type { RequestArgument } from '../protocol/request-writer.js';
import {
  AN_ARRAY,
  AN_OBJECT,
  check,
  checkOptions,
  isPlainObject,
  type Requirement,
  type Requirements,
  wholeNumber,
} from '../runtime/checks.js';

export const SERIES_TYPE_NAME = 'ts-series';
export const SERIES_DEFAULTS: Required<SeriesOptions> = {
  labels: {},
  retentionMs: 0,
  duplicatePolicy: 'block',
  encoding: 'compressed',
  chunkSize: 4096,
  ignoreMaxTimeDiff: 0,
  ignoreMaxValDiff: 0,
  rules: {},
};

const oneOf = (words: string): Requirement => ({
  what: `one of ${words}`,
  fits: (value) => words.split(', ').includes(value as string),
  type: 'string',
});
const A_TIME = wholeNumber(0);
const A_SAMPLE: Requirement = {
  what: 'a pair of a time in whole ms and a finite number or NaN',
  fits: (pair) =>
    Array.isArray(pair) &&
    pair.length === 2 &&
    A_TIME.fits(pair[0]) &&
    (Number.isFinite(pair[1]) || Number.isNaN(pair[1])),
};
/** TS.CREATE would read these as options. */
const NO_LABEL = /^(|RETENTION|ENCODING|CHUNK_SIZE|DUPLICATE_POLICY|ON_DUPLICATE|IGNORE)$/;

const OPTIONS: Requirements<SeriesOptions> = {
  labels: {
    what: 'a plain object of texts that are not empty, without the name of an option of TS.ADD',
    fits: (labels) =>
      isPlainObject(labels) &&
      Object.entries(labels).every(
        ([name, value]) => !NO_LABEL.test(name) && typeof value === 'string' && value !== '',
      ),
  },
  retentionMs: A_TIME,
  duplicatePolicy: oneOf('block, first, last, min, max, sum'),
  encoding: oneOf('compressed, uncompressed'),
  chunkSize: {
    what: 'a multiple of 8 from 48 to 1048576',
    fits: (value) => wholeNumber(48, 2 ** 20).fits(value) && Number(value) % 8 === 0,
    type: 'number',
  },
  ignoreMaxTimeDiff: A_TIME,
  ignoreMaxValDiff: {
    what: 'a number from 0 on',
    fits: (value) => Number.isFinite(value) && Number(value) >= 0,
    type: 'number',
  },
  rules: AN_OBJECT,
};
const RULE: Requirements<SeriesRule> = {
  aggregator: oneOf(
    'avg, sum, min, max, range, count, countnan, countall, first, last, std.p, std.s, var.p, var.s, twa',
  ),
  bucketMs: wholeNumber(1),
  alignMs: A_TIME,
};

const wordsOf = ([time, value]: SeriesSample) => [time, Object.is(value, -0) ? '-0' : `${value}`];

export class SeriesValue {
  readonly samples: readonly SeriesSample[];
  readonly options: SeriesOptions;

  constructor(samples: readonly SeriesSample[], options: SeriesOptions) {
    this.samples = samples;
    this.options = options;
  }

  /** IGNORE is set last, as it would drop samples. */
  commandsFor(key: string): RequestArgument[][] {
    checkSeries(`load key ${key}`, this);
    const option = <Name extends keyof SeriesOptions>(name: Name) =>
      this.options[name] ?? SERIES_DEFAULTS[name];
    const storage = [
      'RETENTION',
      option('retentionMs'),
      'ENCODING',
      option('encoding'),
      'CHUNK_SIZE',
      option('chunkSize'),
    ];
    const ignore = ['IGNORE', option('ignoreMaxTimeDiff'), option('ignoreMaxValDiff')];
    return [
      [
        'TS.CREATE',
        key,
        ...storage,
        'IGNORE',
        0,
        0,
        'LABELS',
        ...Object.entries(option('labels')).flat(),
      ],
      ...this.samples.map((sample) => ['TS.ADD', key, ...wordsOf(sample)]),
      ['TS.ALTER', key, 'DUPLICATE_POLICY', option('duplicatePolicy'), ...ignore],
    ];
  }
}

export function series(
  samples: readonly SeriesSample[] = [],
  options: SeriesOptions = {},
): SeriesValue {
  const value = new SeriesValue(samples, options);
  checkSeries('make a series', value);
  return value;
}

function checkSeries(action: string, { options, samples }: SeriesValue): void {
  check(action, 'its samples', AN_ARRAY, samples);
  for (const [i, sample] of samples.entries()) {
    check(action, 'a sample', A_SAMPLE, sample);
    if (sample[0] > (samples[i - 1]?.[0] ?? -1)) continue;
    throw new RangeError(
      `Cannot ${action}: the times of its samples must rise, and ${sample[0]} does not`,
    );
  }
  checkOptions(action, options, OPTIONS);
  for (const rule of Object.values(options.rules ?? {}))
    checkOptions(action, rule, RULE, ['aggregator', 'bucketMs']);
}

/** The commands that make the rules among these values, once all are loaded. */
export function* ruleCommands(
  values: readonly (readonly [key: string, value: unknown])[],
): Generator<RequestArgument[]> {
  const all = values.flatMap(([key, value]) =>
    value instanceof SeriesValue
      ? { key, last: value.samples.at(-1), rules: Object.entries(value.options.rules ?? {}) }
      : [],
  );
  const free = new Set(all.filter(({ rules }) => rules.length === 0).map(({ key }) => key));
  for (const { key, last, rules } of all) {
    for (const [destination, { aggregator, alignMs = 0, bucketMs }] of rules) {
      if (!free.delete(destination)) {
        throw new RangeError(
          `Cannot load key ${key}: its destination ${destination} must be a series of the same data, in no other rule`,
        );
      }
      yield ['TS.CREATERULE', key, destination, 'AGGREGATION', aggregator, bucketMs, alignMs];
    }
    // Writing a sample again makes the rules read its bucket.
    if (rules.length > 0 && last !== undefined)
      yield ['TS.ADD', key, ...wordsOf(last), 'ON_DUPLICATE', 'FIRST'];
  }
}
