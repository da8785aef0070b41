/** FT.CREATE and FT.ALTER in the syntax of Redis, and the definitions that a primary, an AOF or a cluster sends. */
import {
  type CreateGrammar,
  checkSeparator,
  checkWeight,
  FIELD_TYPES,
  type FieldNames,
  parseCanonical,
  parseCreate,
  readFields,
  readVector,
  WIDEST_LIMITS,
} from '../index/create.js';
import { type Field, flagsOf, type Schema } from '../index/schema.js';
import {
  ArgumentReader,
  failure,
  optionValue,
  unlessRefused,
  upperAscii,
} from '../syntax/arguments.js';
import { parseNumber } from '../syntax/numbers.js';
import type { SearchSettings } from '../syntax/settings.js';
import { REDIS_ELEMENT_TYPES } from '../vector/element-types.js';
import { readLanguage, refuseOptions } from './left-out.js';

/** Redis does not split the strings of JSON into tags. A separator must be one byte, so this stands for none. */
export const NO_SEPARATOR = '\0';
/** Options by which Redis gives up features to save memory. Here the features stay. */
const ECONOMIES = ['MAXTEXTFIELDS', 'NOHL', 'NOFIELDS', 'NOFREQS'];
const COMMON_FLAGS = ['INDEXMISSING', 'SORTABLE', 'UNF', 'NOINDEX'];
/** By the type of a field: its options without a value, and those with one. */
const OPTIONS: Readonly<Record<string, { flags: string[]; valued: string[] }>> = {
  TAG: { flags: ['CASESENSITIVE', 'WITHSUFFIXTRIE', 'INDEXEMPTY'], valued: ['SEPARATOR'] },
  TEXT: {
    flags: ['NOSTEM', 'WITHSUFFIXTRIE', 'NOSUFFIXTRIE', 'INDEXEMPTY'],
    valued: ['WEIGHT', 'PHONETIC'],
  },
};
const PHONETIC_MATCHER = /^dm:(en|fr|pt|es)$/;

export const REDIS_GRAMMAR: CreateGrammar = {
  readIndexOption(words, schema) {
    refuseOptions(words, ['LANGUAGE_FIELD', 'PAYLOAD_FIELD']);
    if (words.accept('LANGUAGE')) readLanguage(words);
    else if (words.accept('TEMPORARY')) schema.idleSeconds = readIdleSeconds(words);
    // INDEXALL only speeds up `*` and negations in Redis.
    else if (words.accept('INDEXALL')) words.choice(['ENABLE', 'DISABLE']);
    else return ECONOMIES.some((option) => words.accept(option));
    return true;
  },
  checkPrefixes() {},
  readField,
  sharesIdentifiers: true,
  ordered: (fields) => fields,
};

function readIdleSeconds(words: ArgumentReader): number {
  const seconds = optionValue('TEMPORARY', () => words.count(Number.MAX_SAFE_INTEGER));
  if (seconds === 0) throw failure('TEMPORARY must be a positive number of seconds');
  return seconds;
}

/**
 * Reads a definition that this server must obey, in either mode. A request is propagated as it came only if this gives
 * the same schema again, and otherwise in its canonical form.
 */
export function parseStoredDefinition(words: readonly string[]): Schema {
  return (
    parseCanonical(words, WIDEST_LIMITS, REDIS_GRAMMAR) ??
    unlessRefused(() => parseCreate(words, WIDEST_LIMITS)) ??
    parseCreate(words, WIDEST_LIMITS, REDIS_GRAMMAR)
  );
}

/** @param given - The words after `FT.ALTER index`. */
export function parseAlter(
  schema: Schema,
  given: readonly string[],
  limits: SearchSettings,
): Schema {
  const words = new ArgumentReader(given);
  refuseOptions(words, ['SKIPINITIALSCAN']);
  if (!words.accept('SCHEMA') || !words.accept('ADD') || words.remaining === 0) {
    throw failure('ERR FT.ALTER needs SCHEMA ADD and a field');
  }
  return {
    ...schema,
    skipsInitialScan: false,
    fields: readFields(words, schema, limits, REDIS_GRAMMAR),
  };
}

function readField(
  names: FieldNames,
  words: ArgumentReader,
  keyType: Schema['keyType'],
  limits: SearchSettings,
): Field {
  refuseOptions(words, ['GEOSHAPE']);
  const type = words.choice(FIELD_TYPES);
  const options = new Map<string, string>();
  const { flags, valued } = OPTIONS[type] ?? { flags: [], valued: [] };
  const vector = type === 'VECTOR' && readVector(vectorWords(words), limits, REDIS_ELEMENT_TYPES);
  for (;;) {
    const option = [...COMMON_FLAGS, ...flags, ...valued].find((one) => words.acceptOption(one));
    if (option === undefined) break;

    options.set(option, valued.includes(option) ? words.next() : '');
  }
  // Redis normalizes only the texts and tags of hashes.
  if (options.has('SORTABLE') && (keyType === 'JSON' || type === 'NUMERIC')) options.set('UNF', '');
  const hasSuffixes = type === 'TEXT' && options.delete('WITHSUFFIXTRIE');
  const common = { ...names, ...flagsOf([...options.keys()]) };
  if (vector) return { ...common, type: 'VECTOR', ...vector };
  if (type === 'TAG') {
    const separator = options.get('SEPARATOR') ?? (keyType === 'JSON' ? NO_SEPARATOR : ',');
    checkSeparator(separator);
    return { ...common, type, separator, isCaseSensitive: options.has('CASESENSITIVE') };
  }
  if (type !== 'TEXT') return { ...common, type: type === 'GEO' ? type : 'NUMERIC' };
  const [weight, phonetic] = [
    parseNumber(options.get('WEIGHT') ?? '1') + 0,
    options.get('PHONETIC'),
  ];
  checkWeight(weight);
  if (phonetic !== undefined && !PHONETIC_MATCHER.test(phonetic)) {
    throw failure('PHONETIC must be dm:en, dm:fr, dm:pt or dm:es');
  }
  const isStemmed = !options.has('NOSTEM');
  return {
    ...common,
    type,
    isStemmed,
    hasSuffixes,
    weight,
    ...(phonetic !== undefined && { phonetic }),
  };
}

/** The attributes of a vector field, less EPSILON: it tunes how HNSW approximates a range, and ranges are exact here. */
function vectorWords(words: ArgumentReader): ArgumentReader {
  refuseOptions(words, ['SVS-VAMANA']);
  const algorithm = words.next();
  const given = words.take(words.count());
  const kept = given.filter((_, i) => upperAscii(given[i - (i % 2)] as string) !== 'EPSILON');
  return new ArgumentReader([algorithm, String(kept.length), ...kept]);
}
