/** Reads the SEARCH, VSIM and COMBINE clauses of FT.HYBRID as words. Their parameters come later in the request. */
import type { KnnClause } from '../query/vectors.js';
import { type ArgumentReader, failure, optionValue } from '../syntax/arguments.js';

/** The values of a clause's options, by keyword. */
export type ClauseOptions = Map<string, string>;

export interface VectorClause {
  readonly field: string;
  readonly vector: string;
  readonly options: ClauseOptions;
  method: keyof typeof VECTOR_METHODS | undefined;
  filter: string | undefined;
  policy: KnnClause['policy'];
}

export interface HybridClauses {
  readonly search: { readonly text: string; readonly options: ClauseOptions };
  readonly vsim: VectorClause;
  readonly combine: {
    readonly method: keyof typeof FUSION_METHODS;
    readonly options: ClauseOptions;
  };
}

export const ALIAS = 'YIELD_SCORE_AS';
const VECTOR_METHODS = { KNN: ['K', 'EF_RUNTIME', 'SHARD_K_RATIO'], RANGE: ['RADIUS', 'EPSILON'] };
const FUSION_METHODS = { RRF: ['CONSTANT'], LINEAR: ['ALPHA', 'BETA'], FUNCTION: ['EXPR'] };

/** Leaves the words that FT.AGGREGATE has too. */
export function readClauses(words: ArgumentReader): HybridClauses {
  if (!words.accept('SEARCH')) throw failure('FT.HYBRID needs a SEARCH clause after the index');
  const search = { text: words.next(), options: readOptions(words, ['SCORER', ALIAS]) };
  if (!words.accept('VSIM')) throw failure('FT.HYBRID needs a VSIM clause after the SEARCH clause');
  const vsim = readVsim(words);
  if (!words.accept('COMBINE'))
    return { search, vsim, combine: { method: 'RRF', options: new Map() } };
  const combine = optionValue('COMBINE', () => {
    const method = words.choice(['RRF', 'LINEAR', 'FUNCTION'] as const);
    const options = readCounted(words, [...FUSION_METHODS[method], 'WINDOW']);
    // Some clients do not count the alias.
    return { method, options: readOptions(words, [ALIAS], options) };
  });
  return { search, vsim, combine };
}

function readOptions(
  words: ArgumentReader,
  keywords: readonly string[],
  into: ClauseOptions = new Map(),
): ClauseOptions {
  while (keywords.includes(words.keyword)) {
    const keyword = words.choice(keywords);
    if (into.has(keyword)) throw failure(`${keyword} is given twice`);
    into.set(
      keyword,
      optionValue(keyword, () => words.next()),
    );
  }
  return into;
}

function readCounted(
  outer: ArgumentReader,
  keywords: readonly string[],
  into?: ClauseOptions,
): ClauseOptions {
  const words = outer.counted();
  const options = readOptions(words, [...keywords, ALIAS], into);
  words.checkEnd();
  return options;
}

function readVsim(words: ArgumentReader): VectorClause {
  const [field, vector] = [words.next(), words.next()];
  if (!field.startsWith('@'))
    throw failure(`VSIM vector field must start with '@', got \`${field}\``);
  const clause: VectorClause = {
    field: field.slice(1),
    vector,
    options: new Map(),
    method: undefined,
    filter: undefined,
    policy: undefined,
  };
  for (;;) {
    readOptions(words, [ALIAS], clause.options);
    const { keyword } = words;
    if (words.accept('FILTER')) {
      if (clause.filter !== undefined) throw failure('VSIM can have only one FILTER');
      optionValue(keyword, () => readFilter(words, clause));
    } else if (clause.method === undefined && (keyword === 'KNN' || keyword === 'RANGE')) {
      clause.method = words.choice([keyword]);
      optionValue(keyword, () => readCounted(words, VECTOR_METHODS[keyword], clause.options));
    } else return clause;
  }
}

/** `FILTER [count] query [POLICY policy [BATCH_SIZE size]]`. */
function readFilter(outer: ArgumentReader, clause: VectorClause): void {
  const words = /^\d+$/.test(outer.keyword) ? outer.counted() : outer;
  clause.filter = words.next();
  if (words.accept('POLICY')) {
    clause.policy =
      words.choice(['ADHOC', 'ADHOC_BF', 'BATCHES']) === 'BATCHES' ? 'BATCHES' : 'ADHOC_BF';
    // The graph is searched in one pass.
    if (clause.policy === 'BATCHES' && words.accept('BATCH_SIZE')) words.count();
  }
  if (words !== outer) words.checkEnd();
}
