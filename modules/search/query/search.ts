/** FT.SEARCH in three steps: parsing the request, running it on this server, and writing the reply. */

import type { Keyspace } from '../../module.js';
import type { ValueForm } from '../index/document-readers.js';
import { fieldNamed, findField, type Schema } from '../index/schema.js';
import type { SearchIndex } from '../index/search-index.js';
import { TopK } from '../store/top-k.js';
import { Cost, type CpuSteps, type WorkBudget } from '../store/work-budget.js';
import {
  ArgumentReader,
  explained,
  failure,
  MAX_UINT32,
  optionValue,
} from '../syntax/arguments.js';
import { formatNumber } from '../syntax/numbers.js';
import type { PendingReply } from '../syntax/replies.js';
import { foldCase } from '../text/characters.js';
import { numberReader, textReader } from './field-values.js';
import { listReply } from './list-reply.js';
import { type Matches, type QueryScope, withMatches } from './matches.js';
import { type Query, QueryOptions } from './query.js';

const DISTANCE_DIGITS = 12;

interface Returned {
  /** An alias, an identifier, or the name of the KNN score. */
  readonly source: string;
  readonly name: string;
}

export interface SearchPlan {
  readonly query: Query;
  /** LIMIT. */
  readonly first: number;
  readonly count: number;
  /** Null for all fields; empty for NOCONTENT. */
  readonly returned: readonly Returned[] | null;
  /** An alias, or the name of the KNN score. */
  readonly sortBy: string | null;
  readonly isDescending: boolean;
  readonly hasSortKeys: boolean;
  /** Whether numeric sort keys are shown as the strings that are stored. */
  readonly hasStoredSortKeys: boolean;
  /** WITHSCORES. */
  readonly hasScores: boolean;
  readonly valueForm: ValueForm;
  /** HIGHLIGHT: changes the value of a field before it is returned. */
  readonly decorate: ((identifier: string, value: string) => string) | null;
}

/** The values by which hits are ordered. */
export interface Ranked {
  readonly key: string;
  readonly distance: number | undefined;
  readonly sortValue: number | string | undefined;
  /** The hit's relevance, if the query has a scorer. */
  readonly score: number | undefined;
}

export interface SearchHit extends Ranked {
  /** The sort value as it is stored. */
  readonly sortKey: string;
  /** Names and values, in turns. */
  readonly fields: readonly string[];
}

export interface SearchResult {
  /** The number of matches, before LIMIT. */
  readonly total: number;
  readonly hits: readonly SearchHit[];
}

/** @param given - The words after the name of the index. */
export function parseSearch(
  { index, settings }: QueryScope,
  given: readonly string[],
  options = new QueryOptions(index, settings),
): SearchPlan {
  const words = new ArgumentReader(given);
  const text = words.next();
  let [first, count] = [0, 10];
  let returned: Returned[] | null = null;
  let sortBy: string | null = null;
  let [hasContent, isDescending, hasSortKeys] = [true, false, false];
  while (words.remaining > 0) {
    if (words.accept('NOCONTENT')) hasContent = false;
    else if (words.accept('WITHSORTKEYS')) hasSortKeys = true;
    else if (words.accept('RETURN')) returned = optionValue('RETURN', () => readReturned(words));
    else if (words.accept('LIMIT')) [first, count] = readLimit(words);
    else if (words.accept('SORTBY')) {
      sortBy = optionValue('SORTBY', () => words.next());
      isDescending = !words.accept('ASC') && words.accept('DESC');
    } else options.read(words);
  }
  const query = options.parse(text);
  if (sortBy !== null && sortBy !== query.distanceName) fieldNamed(index.schema, sortBy);
  options.checkAllUsed();
  return {
    query,
    first,
    count,
    returned: hasContent ? returned : [],
    sortBy,
    isDescending,
    hasSortKeys,
    hasStoredSortKeys: false,
    hasScores: false,
    valueForm: 'value',
    decorate: null,
  };
}

export function readLimit(words: ArgumentReader): [first: number, count: number] {
  return optionValue('LIMIT', () => [words.count(), words.count()]);
}

function readReturned(outer: ArgumentReader): Returned[] {
  const words = new ArgumentReader(outer.take(outer.count(MAX_UINT32)));
  const returned: Returned[] = [];
  while (words.remaining > 0) {
    const source = words.next();
    const isRenamed = words.accept('AS');
    if (!isRenamed && words.remaining === 0 && outer.keyword === 'AS') {
      throw failure('Unexpected parameter `AS` ');
    }
    const name = isRenamed ? explained('Bad arguments for AS: ', () => words.next()) : source;
    returned.push({ source, name });
  }
  return returned;
}

function compareValues<T extends number | string>(a: T, b: T): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** By SORTBY, with documents that lack the field last; then by the distance of KNN; then by score. */
function compareRanks(
  { isDescending, query }: SearchPlan,
  a: Omit<Ranked, 'key'>,
  b: Ranked,
): number {
  if (a.sortValue === b.sortValue) {
    return (
      (query.knn === null ? 0 : (a.distance ?? 0) - (b.distance ?? 0)) ||
      (b.score ?? 0) - (a.score ?? 0)
    );
  }
  if (a.sortValue === undefined || b.sortValue === undefined)
    return a.sortValue === undefined ? 1 : -1;
  return compareValues(a.sortValue, b.sortValue) * (isDescending ? -1 : 1);
}

/** Hits of equal rank are ordered by key, so that `k9` precedes `k10`. */
export function hitOrder(plan: SearchPlan): (a: Ranked, b: Ranked) => number {
  return (a, b) =>
    compareRanks(plan, a, b) || a.key.length - b.key.length || compareValues(a.key, b.key);
}

interface Candidate extends Ranked {
  readonly document: number;
}

/** Without SORTBY, KNN and a scorer, hits are in the order of their documents' numbers. */
export function runSearch(scope: QueryScope, plan: SearchPlan): CpuSteps<SearchResult> {
  return withMatches(scope, plan.query, (matches) => loadHits(scope.index, plan, matches));
}

function* loadHits(index: SearchIndex, plan: SearchPlan, matches: Matches): CpuSteps<SearchResult> {
  const total = matches.count;
  const hits: SearchHit[] = [];
  const load = hitLoader(index, plan);
  for (const candidate of plan.count === 0 ? [] : yield* page(index, plan, matches)) {
    const { distance, document, key } = candidate;
    const isThere =
      matches.stillMatches(document, distance) && index.documents.keyOf(document) === key;
    if (isThere && index.open(document)) {
      const hit = load(candidate);
      hits.push(hit);
      matches.budget.copied(hit.fields);
    }
    if (matches.budget.shouldYield(Cost.document)) yield;
  }
  return { total, hits };
}

/** The matches within LIMIT. */
function* page(index: SearchIndex, plan: SearchPlan, matches: Matches): CpuSteps<Candidate[]> {
  const { count, first, query, sortBy } = plan;
  const { documents } = index;
  const { budget } = matches;
  if (sortBy === null && query.knn === null && query.scorer === null) {
    const candidates: Candidate[] = [];
    let skipped = 0;
    yield* matches.visit((document, distance) => {
      if (skipped++ < first) return true;
      budget.spend(Cost.document);
      const key = documents.keyOf(document);
      return (
        candidates.push({ document, key, distance, sortValue: undefined, score: undefined }) < count
      );
    });
    return candidates;
  }
  const sortValueOf = sortValueReader(index, plan, budget);
  const top = new TopK<Candidate>(first + count, hitOrder(plan));
  yield* matches.visit((document, distance) => {
    const sortValue = sortValueOf(document, distance);
    const score = matches.scoreOf(document);
    const { last } = top;
    // Most matches are ruled out before their keys are needed.
    if (last !== undefined && compareRanks(plan, { distance, sortValue, score }, last) > 0)
      return true;
    budget.spend(Cost.document);
    top.offer({ document, key: documents.keyOf(document), distance, sortValue, score });
    return true;
  });
  return (yield* top.sorted(budget)).slice(first);
}

export function sortField(schema: Schema, { query, sortBy }: SearchPlan) {
  return sortBy === null || sortBy === query.distanceName ? undefined : findField(schema, sortBy);
}

function sortValueReader(
  index: SearchIndex,
  plan: SearchPlan,
  budget: WorkBudget,
): (document: number, distance: number | undefined) => Ranked['sortValue'] {
  const field = sortField(index.schema, plan);
  if (field === undefined) return (_, distance) => (plan.sortBy === null ? undefined : distance);
  if (field.type === 'NUMERIC') return numberReader(index, field.alias);
  const isFolded = field.flags?.includes('SORTABLE') && !field.flags.includes('UNF');
  const textOf = textReader(index, field, 'value', budget);
  return (document) => {
    budget.spend(Cost.lookup);
    const value = textOf(document);
    return isFolded && value !== undefined ? foldCase(value) : value;
  };
}

/** Returns what makes a hit of the document that the index's source shows. */
function hitLoader(
  { schema, source }: SearchIndex,
  plan: SearchPlan,
): (one: Candidate) => SearchHit {
  const scoreName = plan.query.distanceName;
  const showsScore = plan.returned?.length !== 0 || plan.hasSortKeys;
  const sorted = sortField(schema, plan);
  const returned = plan.returned?.map(({ name, source }) => {
    return {
      name,
      isScore: source === scoreName,
      identifier: findField(schema, source)?.identifier ?? source,
    };
  });
  const { decorate, valueForm } = plan;
  return ({ distance, key, score, sortValue }) => {
    const shown =
      distance === undefined || !showsScore ? undefined : formatNumber(distance, DISTANCE_DIGITS);
    const sortKey =
      plan.sortBy === scoreName ? shown : sorted && source[valueForm](sorted.identifier);
    let fields: string[] = [];
    for (const { identifier, isScore, name } of returned ?? []) {
      const value = isScore ? shown : source[valueForm](identifier);
      if (value !== undefined) fields.push(name, decorate?.(identifier, value) ?? value);
    }
    if (returned === undefined) {
      const isJson = schema.keyType === 'JSON';
      fields = source.everything();
      if (isJson && valueForm === 'allValues') fields[1] = `[${fields[1]}]`;
      for (let i = 1; decorate !== null && i < fields.length; i += 2) {
        fields[i] = decorate(fields[i - 1] as string, fields[i] as string);
      }
      // Before the document, whose own typed member then replaces it in clients that merge the two.
      if (sorted && sortKey !== undefined && isJson) fields.unshift(sorted.alias, sortKey);
      if (scoreName !== undefined && shown !== undefined) fields.unshift(scoreName, shown);
    }
    return { key, distance, score, sortValue, sortKey: sortKey ?? '', fields };
  };
}

export function* searchReply(
  keyspace: Keyspace,
  { hasSortKeys, returned }: SearchPlan,
  { hits, total }: SearchResult,
): CpuSteps<PendingReply> {
  const hasContent = returned?.length !== 0;
  const writeHits = yield* listReply(keyspace, hits, (reply, { fields, key, sortKey }) => {
    reply.latin1(key);
    if (hasSortKeys) reply.latin1(`#${sortKey}`);
    if (!hasContent) return;
    reply.array(fields.length);
    for (const text of fields) reply.latin1(text);
  });
  return (reply) => {
    reply.array(1 + hits.length * (1 + Number(hasContent) + Number(hasSortKeys)));
    reply.integer(total);
    writeHits(reply);
  };
}
