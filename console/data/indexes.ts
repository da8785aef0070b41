/** The indexes of the search module, and queries on them. */
import { fieldsOf, listOf, pairsOf, type Reply, stringsOf, withoutErrors } from './replies.js';
import type { Reading } from './values.js';

export interface IndexField {
  /** As queries name it. */
  readonly name: string;
  /** The field of a hash, or a JSON path. */
  readonly identifier: string;
  readonly type: string;
  /** Its other properties, such as `separator ,` or `no_stem`. */
  readonly options: readonly string[];
  readonly bytes: number;
}

export interface Index {
  readonly name: string;
  readonly keyType: string;
  readonly prefixes: readonly string[];
  readonly fields: readonly IndexField[];
  /** In a cluster, these two are sums over the primaries, unless `isPartial`. */
  readonly documents: number;
  readonly failures: number;
  readonly isPartial: boolean;
  /** The share of keys that a backfill has done; null when none runs. */
  readonly backfill: number | null;
}

export interface Hit {
  readonly key: string;
  readonly fields: readonly (readonly [name: string, value: string])[];
}

export interface Answer {
  readonly total: number;
  readonly hits: readonly Hit[];
  /** Of FT.EXPLAIN, or its error. */
  readonly explanation: string;
}

export const PAGE_HITS = 20;

export function* readIndexNames(): Reading<string[]> {
  return stringsOf(withoutErrors(yield [['FT._LIST']])[0]).sort();
}

export function* readIndex(name: string, isCluster: boolean): Reading<Index> {
  const [own = null, all] = yield [
    ['FT.INFO', name],
    ...(isCluster ? [['FT.INFO', name, 'PRIMARY']] : []),
  ];
  const info = fieldsOf(withoutErrors([own])[0]);
  const counts = Array.isArray(all) ? fieldsOf(all) : info;
  const definition = fieldsOf(info.index_definition);
  return {
    name,
    keyType: `${definition.key_type}`,
    prefixes: stringsOf(definition.prefixes).filter((prefix) => prefix !== ''),
    fields: listOf(info.attributes).map(fieldOf),
    documents: Number(counts.num_docs),
    failures: Number(counts.hash_indexing_failures),
    isPartial: isCluster && counts === info,
    backfill: Number(info.backfill_in_progress) ? Number(info.backfill_complete_percent) : null,
  };
}

const FLAG = /^(with_|no_|case)/;

function fieldOf(reply: Reply): IndexField {
  const { attribute, identifier, type, user_indexed_memory, ...others } = fieldsOf(reply);
  const flat = (name: string, value: Reply | undefined): [string, string][] =>
    Array.isArray(value)
      ? pairsOf(value).flatMap(([inner, one]) => flat(inner === 'name' ? name : `${inner}`, one))
      : [[name.toLowerCase(), `${value}`]];
  return {
    name: `${attribute}`,
    identifier: `${identifier}`,
    type: `${type}`,
    options: Object.entries(others)
      .flatMap(([name, value]) => flat(name, value))
      .filter(([name, value]) => name !== 'size' && value !== '0')
      .map(([name, value]) => (FLAG.test(name) ? name : `${name} ${value}`)),
    bytes: Number(user_indexed_memory),
  };
}

export const hasLimit = (options: readonly string[]) => options.some((one) => /^limit$/i.test(one));

/** @param first - The number of the first hit, unless the options have a LIMIT. */
export function* runQuery(
  index: string,
  query: string,
  options: readonly string[],
  first: number,
): Reading<Answer> {
  const limit = hasLimit(options) ? [] : ['LIMIT', first, PAGE_HITS];
  const [found = null, explanation] = yield [
    ['FT.SEARCH', index, query, ...options, ...limit],
    ['FT.EXPLAIN', index, query, ...options],
  ];
  const [total, ...rest] = listOf(withoutErrors([found])[0]);
  const hasSortKeys = options.some((one) => /^withsortkeys$/i.test(one));
  const hits: Hit[] = [];
  for (let at = 0; at < rest.length; ) {
    const key = `${rest[at++]}`;
    const sortKey: [string, string][] = hasSortKeys ? [['(sort key)', `${rest[at++]}`]] : [];
    const content = typeof rest[at] === 'object' ? stringsOf(rest[at++]) : [];
    hits.push({ key, fields: [...sortKey, ...pairsOf(content)] });
  }
  return { total: Number(total), hits, explanation: `${explanation}`.trimEnd() };
}
