/** Parses FT.HYBRID into two queries, the formula that fuses their results, and the stages of an aggregation. */
import { compile, type ExpressionContext } from '../aggregate/expression.js';
import { asNumber } from '../aggregate/values.js';
import { positiveNodes, type VectorRangeNode } from '../query/filter.js';
import type { QueryScope } from '../query/matches.js';
import { type Query, QueryOptions } from '../query/query.js';
import type { HitSelection } from '../query/search.js';
import { knnOf, queryVector, vectorFieldNamed } from '../query/vectors.js';
import { RedisQueryOptions } from '../redis/query.js';
import { ArgumentReader, failure, optionValue, parseCount } from '../syntax/arguments.js';
import { parseNonNegative, parseNumber } from '../syntax/numbers.js';
import {
  ALIAS,
  type ClauseOptions,
  type HybridClauses,
  readClauses,
  type VectorClause,
} from './clauses.js';
import type { Formula, HybridPlan } from './fusion.js';
import { RedisHybridStages, type ScoreNames, ValkeyHybridStages } from './stages.js';

const DEFAULTS = { K: '10', WINDOW: '20', CONSTANT: '60', ALPHA: '0.3', BETA: '0.7' };
const MAX_WINDOW = 1_000_000;
/** No score can have this name, so no column shows the distance. */
const DISTANCE_NAME = '';

/** @param given - The words after the name of the index. */
export function parseValkeyHybrid(scope: QueryScope, given: readonly string[]): HybridPlan {
  const words = new ArgumentReader(given);
  const clauses = readClauses(words);
  const { method, vector } = clauses.vsim;
  if (!vector.startsWith('$'))
    throw failure(`VSIM vector parameter must start with '$', got \`${vector}\``);
  if (method === 'RANGE') throw failure('VSIM RANGE is not supported. Use KNN');
  const options = new QueryOptions(scope.index, scope.settings);
  return { ...planOf(scope, clauses, words, options, ValkeyHybridStages), round: Math.fround };
}

/** The default dialect does not apply. */
class RedisHybridOptions extends RedisQueryOptions {
  protected override dialect = 2;

  /** Redis 8.4 also takes the vector itself, whose first byte can be `$`. */
  protected override resolve(word: string): string {
    const isParameter = this.parameters.has(word.slice(1)) || /^\$\w+$/.test(word);
    return isParameter ? super.resolve(word) : word;
  }
}

export function parseRedisHybrid(scope: QueryScope, given: readonly string[]): HybridPlan {
  const words = new ArgumentReader(given);
  const clauses = readClauses(words);
  if (clauses.combine.method === 'FUNCTION') throw failure('COMBINE must be RRF or LINEAR');
  return planOf(
    scope,
    clauses,
    words,
    new RedisHybridOptions(scope.index, scope.settings),
    RedisHybridStages,
  );
}

function planOf(
  scope: QueryScope,
  { combine, search, vsim }: HybridClauses,
  rest: ArgumentReader,
  options: QueryOptions,
  Stages: typeof ValkeyHybridStages | typeof RedisHybridStages,
): HybridPlan {
  const names = {
    fused: combine.options.get(ALIAS),
    search: search.options.get(ALIAS),
    vector: vsim.options.get(ALIAS),
  };
  const parser = new Stages(scope, [search.text, ...rest.take(rest.remaining)], options, names);
  const rows = parser.parse();
  checkNoVectors(rows.query, 'the SEARCH clause; use VSIM');
  const scorer = options.scorerNamed(search.options.get('SCORER') ?? 'BM25STD');
  const window =
    combine.options.get('WINDOW') ?? (combine.method === 'FUNCTION' ? '0' : DEFAULTS.WINDOW);
  const count = optionValue('WINDOW', () => parseCount(window, MAX_WINDOW)) || MAX_WINDOW;
  const best = (query: Query): HitSelection => {
    const sortBy = query.ranges.length > 0 ? DISTANCE_NAME : null;
    return { query, first: 0, count, sortBy, isDescending: false };
  };
  return {
    rows,
    names,
    search: best({ ...rows.query, scorer }),
    vector: best(vectorQuery(vsim, options)),
    metric: vectorFieldNamed(scope.index.schema, vsim.field).metric,
    formula: formulaOf(combine, names, parser),
    formulaCost: combine.options.get('EXPR')?.length ?? 0,
    round: (score) => score,
  };
}

function checkNoVectors({ filter, knn }: Query, place: string): void {
  if (knn !== null || positiveNodes(filter).some(({ kind }) => kind === 'vectors'))
    throw failure(`A vector query is not supported in ${place}`);
}

function vectorQuery(clause: VectorClause, queryOptions: QueryOptions): Query {
  const { field, options, policy, vector } = clause;
  const context = queryOptions.vectorContext;
  const query = queryOptions.parse(clause.filter ?? '*');
  checkNoVectors(query, 'the FILTER of VSIM');
  const numberOf = (name: string) =>
    parseNonNegative(name, context.resolve(options.get(name) ?? ''));
  // These trade recall for speed. Here ranges are exact, and each shard sends all its neighbors.
  for (const hint of ['EPSILON', 'SHARD_K_RATIO']) if (options.has(hint)) numberOf(hint);
  const scoreName = DISTANCE_NAME;
  if (clause.method !== 'RANGE') {
    const [k, efRuntime] = [options.get('K') ?? DEFAULTS.K, options.get('EF_RUNTIME')];
    return { ...query, knn: knnOf(context, { k, field, vector, efRuntime, scoreName, policy }) };
  }
  const origin = queryVector(vectorFieldNamed(context.schema, field), context.resolve(vector));
  const range: VectorRangeNode = {
    kind: 'vectors',
    field,
    radius: numberOf('RADIUS'),
    vector: origin,
    scoreName,
  };
  return {
    ...query,
    filter: { kind: 'and', operands: [query.filter, range], proximity: null },
    ranges: [range],
  };
}

function formulaOf(
  { method, options }: HybridClauses['combine'],
  names: ScoreNames,
  context: ExpressionContext,
): Formula {
  if (method === 'RRF') {
    const constant = parseNonNegative('CONSTANT', options.get('CONSTANT') ?? DEFAULTS.CONSTANT);
    const share = (rank = Infinity) => 1 / (constant + rank);
    return (search, vector) => share(search?.rank) + share(vector?.rank);
  }
  if (method === 'LINEAR') {
    const [alpha, beta] = [weightOf(options, 'ALPHA'), weightOf(options, 'BETA')];
    return (search, vector) => alpha * (search?.score ?? 0) + beta * (vector?.score ?? 0);
  }
  const text = options.get('EXPR');
  if (text === undefined) throw failure('COMBINE FUNCTION: missing value for EXPR');
  const columnOf = (name: string) => {
    if ([names.search, '__search_score', '__arm0_score'].includes(name)) return 0;
    if ([names.vector, '__vector_score', '__arm1_score'].includes(name)) return 1;
    throw failure(`\`${name}\` is not the score of SEARCH or VSIM`);
  };
  const expression = optionValue('EXPR', () => compile(text, { ...context, columnOf }));
  // A missing score is nil at first, so that `exists` can test for it.
  return (search, vector) =>
    asNumber(
      expression([search?.score, vector?.score]) ??
        expression([search?.score ?? 0, vector?.score ?? 0]),
    ) ?? 0;
}

/** The defaults apply only together. */
function weightOf(options: ClauseOptions, name: 'ALPHA' | 'BETA'): number {
  const text = options.has('ALPHA') || options.has('BETA') ? options.get(name) : DEFAULTS[name];
  if (text === undefined) throw failure(`COMBINE LINEAR: missing value for ${name}`);
  const weight = parseNumber(text);
  if (!Number.isFinite(weight)) throw failure(`COMBINE LINEAR: ${name} must be a finite number`);
  return weight;
}
