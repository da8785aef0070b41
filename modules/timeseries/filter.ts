/** Selects series by their labels. */
import { type Call, forEachValue, readKey } from '../module.js';
import { type SeriesArguments, seriesError } from './arguments.js';
import { SERIES_TYPE } from './format.js';
import { KeyedSeries } from './links.js';
import { Series, signatureOf } from './series.js';

const BAD_FILTER = seriesError('failed parsing labels');
/** The heap of a series that was found, and of a byte in a list of values. */
const MATCH_BYTES = 600;
const LIST_GROWTH = 80;

/** `label=value`, `label=(a,b)` or `label=`, or one of these with `!=`. A missing label has the empty value. */
export interface Condition {
  readonly name: string;
  readonly values: ReadonlySet<string>;
  readonly isNegated: boolean;
}

const unquoted = (text: string) => /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;

export function readCondition(args: SeriesArguments): Condition {
  const text = args.text(BAD_FILTER);
  const at = text.indexOf('=');
  const isNegated = text[at - 1] === '!';
  const name = text.slice(0, isNegated ? at - 1 : at);
  const value = unquoted(text.slice(at + 1));
  if (at < 0 || name === '') throw BAD_FILTER;
  if (!value.startsWith('(')) return { name, isNegated, values: new Set([value]) };
  if (!value.endsWith(')')) throw BAD_FILTER;
  args.call.heap.reserve(LIST_GROWTH * value.length);
  const values = value === '()' ? [] : value.slice(1, -1).split(',').map(unquoted);
  if (values.includes('')) throw BAD_FILTER;
  return { name, isNegated, values: new Set(values) };
}

/** The series of the client's database that meet all conditions, in the order of their keys. */
export function select(call: Call, conditions: readonly Condition[]): KeyedSeries[] {
  const required = conditions.filter(({ isNegated, values }) => !isNegated && !values.has(''));
  if (required.length === 0) throw seriesError('please provide at least one matcher');
  if (call.keyspace.settings.clusterEnabled) {
    throw seriesError(
      'a query by labels is not supported in a cluster, as it would miss the series of other shards',
    );
  }
  const signatures = required.map(({ name, values }) =>
    signatureOf([...values].map((value) => [name, value])),
  );
  const found: KeyedSeries[] = [];
  forEachValue(call, SERIES_TYPE, (series, key) => {
    for (const signature of signatures) if (!series.mayHaveAny(signature)) return;
    const { labels } = series;
    if (
      conditions.some(
        ({ isNegated, name, values }) => values.has(labels.get(name) ?? '') === isNegated,
      )
    ) {
      return;
    }
    call.heap.reserve(MATCH_BYTES);
    found.push(new KeyedSeries(call, key(), new Series(call.keyspace).open(series.head), readKey));
  });
  return found.sort((one, other) => Buffer.compare(one.key, other.key));
}
