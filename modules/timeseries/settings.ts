/** The parameters of the module. */
import type { Module, ModuleHost } from '../module.js';
import { AGGREGATOR_NAMES } from './bucket.js';
import { isChunkSize, isDistance } from './options.js';
import { MAX_RULES, type RuleShape } from './rule.js';
import { ENCODINGS, POLICIES, type SeriesOptions } from './series.js';
import { isTime, MAX_TIME } from './words.js';

export interface SeriesSettings {
  readonly 'chunk-size-bytes': string;
  readonly 'compaction-policy': string;
  readonly 'duplicate-policy': string;
  readonly encoding: string;
  readonly 'ignore-max-time-diff': number;
  readonly 'ignore-max-val-diff': string;
  readonly 'retention-policy': number;
  readonly 'max-empty-buckets': number;
}

export type Host = ModuleHost<SeriesSettings>;

const text = (initial: string, what: string, fits: (value: string) => boolean) =>
  ({
    type: 'string',
    default: initial,
    check: (value: string) => (fits(value) ? undefined : `argument must be ${what}`),
  }) as const;
const indexOf = (words: readonly string[], value: string) => words.indexOf(value.toLowerCase());
const oneOf = (words: readonly [string, ...string[]]) =>
  text(words[0], `one of ${words.join(', ')}`, (value) => indexOf(words, value) >= 0);

/** The range is Redis'. No two timestamps are more than `MAX_TIME` apart, so that stands in for longer durations. */
const DURATION = { type: 'integer', default: 0, min: 0, max: 2n ** 63n - 1n } as const;

export const PARAMETERS: NonNullable<Module<SeriesSettings>['parameters']> = {
  'chunk-size-bytes': text('4096', 'a multiple of 8 from 48 to 1048576', (value) =>
    isChunkSize(Number(value)),
  ),
  'compaction-policy': text(
    '',
    'rules such as max:1M:1h;avg:1h:30d',
    (value) => compactionsIn(value) !== null,
  ),
  'duplicate-policy': oneOf(POLICIES),
  encoding: oneOf(ENCODINGS),
  'ignore-max-time-diff': DURATION,
  'ignore-max-val-diff': text('0', 'a number from 0 on', (value) => isDistance(Number(value))),
  'retention-policy': DURATION,
  'max-empty-buckets': { type: 'integer', default: 1_000_000, min: 0, max: 100_000_000 },
};

export function defaultOptions({ settings }: Host): SeriesOptions {
  return {
    retention: Math.min(settings['retention-policy'], MAX_TIME),
    chunkSize: Number(settings['chunk-size-bytes']),
    encoding: indexOf(ENCODINGS, settings.encoding),
    policy: indexOf(POLICIES, settings['duplicate-policy']),
    ignoredTime: Math.min(settings['ignore-max-time-diff'], MAX_TIME),
    ignoredValue: Number(settings['ignore-max-val-diff']) + 0,
    labels: new Map(),
  };
}

interface Compaction extends RuleShape {
  readonly retention: number;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  m: 1,
  s: 1000,
  M: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

function millisecondsOf(span: string): number {
  const [, count, unit = ''] = /^(\d+)(.)$/.exec(span) ?? [];
  return Number(count) * (UNIT_MS[unit] ?? NaN);
}

/** Parses `aggregator:duration:retention[:alignment];…` into rules, by the suffixes of their keys. Null if it is invalid. */
export function compactionsIn(policy: string): Map<string, Compaction> | null {
  const compactions = new Map<string, Compaction>();
  const rules = policy.split(';', MAX_RULES + 1);
  for (const rule of rules.filter((one) => one !== '')) {
    const [name = '', ...spans] = rule.split(':', 5);
    const aggregator = AGGREGATOR_NAMES[indexOf(AGGREGATOR_NAMES, name)];
    const [duration = 0, retention = NaN, alignment = 0] = spans.map(millisecondsOf);
    if (
      !aggregator ||
      duration === 0 ||
      spans.length > 3 ||
      ![duration, retention, alignment].every(isTime)
    )
      return null;
    const suffix = `_${name.toUpperCase()}_${duration}${alignment === 0 ? '' : `_${alignment}`}`;
    compactions.set(suffix, { aggregator, duration, retention, alignment });
  }
  return rules.length > MAX_RULES ? null : compactions;
}
