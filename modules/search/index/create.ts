/** Parses FT.CREATE. */

import { TextMap, TextSet } from '../../../protocol/bytes/text-map.js';
import {
  ArgumentReader,
  checkPositive,
  checkRange,
  explained,
  failure,
  MAX_UINT32,
  optionValue,
  unexpected,
  unlessRefused,
} from '../syntax/arguments.js';
import { parseNumber, shortestFloat } from '../syntax/numbers.js';
import { PARAMETERS, type SearchSettings } from '../syntax/settings.js';
import { DEFAULT_TEXT_OPTIONS } from '../text/analyzer.js';
import { type ElementType, VALKEY_ELEMENT_TYPES } from '../vector/element-types.js';
import {
  type Field,
  isSameWords,
  METRICS,
  type Schema,
  schemaWords,
  sortedByAlias,
  textFields,
  VECTOR_DEFAULTS,
  type VectorField,
} from './schema.js';

const MAX_TEXT_FIELDS = 64;
const VALKEY_TYPES = ['NUMERIC', 'TAG', 'TEXT', 'VECTOR'] as const;
export const FIELD_TYPES = [...VALKEY_TYPES, 'GEO'] as const;
/** valkey-search also refuses the dot, which LangChain has in the names of its fields. */
const NOT_IN_ALIAS = new RegExp(
  `[${DEFAULT_TEXT_OPTIONS.punctuation.replace('.', '').replace(/./g, '\\$&')}]`,
);

/** The widest limits that can be configured: for definitions from a primary or a file, which must not be refused. */
export const WIDEST_LIMITS = Object.fromEntries(
  Object.entries(PARAMETERS).map(([name, one]) => [name, 'max' in one ? one.max : one.default]),
) as SearchSettings;

type Draft = { -readonly [Name in keyof Schema]: Schema[Name] } & { stemsFields?: false };

/** The parts of FT.CREATE in which the dialects differ. */
export interface CreateGrammar {
  /** Consumes an option before SCHEMA that valkey-search lacks. Returns false if there is none. */
  readIndexOption(words: ArgumentReader, schema: Draft): boolean;
  checkPrefixes(schema: Schema): void;
  /** Reads what follows the names of a field. */
  readField(
    names: FieldNames,
    words: ArgumentReader,
    keyType: Schema['keyType'],
    limits: SearchSettings,
  ): Field;
  /** Whether two fields may index the same value. */
  readonly sharesIdentifiers: boolean;
  ordered(fields: readonly Field[]): readonly Field[];
}

export type FieldNames = Pick<Field, 'alias' | 'identifier'>;

export const VALKEY_GRAMMAR: CreateGrammar = {
  readIndexOption: () => false,
  checkPrefixes: checkHashTags,
  readField: (names, words, _keyType, limits) => readField(names, words, limits),
  sharesIdentifiers: false,
  ordered: sortedByAlias,
};

/**
 * The grammar is ambiguous: after `title TEXT`, the word `weight` is an option or the name of the next field. A request
 * takes it for the option, as valkey-search does, unless all its words are the canonical form of `schemaWords`.
 *
 * @param given - The words after FT.CREATE.
 */
export function parseCreate(
  given: readonly string[],
  limits: SearchSettings,
  grammar = VALKEY_GRAMMAR,
): Schema {
  return (
    parseCanonical(given, limits, grammar) ?? readSchema(new ArgumentReader(given), limits, grammar)
  );
}

/** Null unless the words are what `schemaWords` makes of a schema. */
export function parseCanonical(
  given: readonly string[],
  limits: SearchSettings,
  grammar: CreateGrammar,
): Schema | null {
  const schema = unlessRefused(() => readSchema(new CanonicalReader(given), limits, grammar));
  return schema !== null && isSameWords(schemaWords(schema), given) ? schema : null;
}

/** In the canonical form each field begins with `identifier AS alias TYPE`, which tells a name from an option. */
export class CanonicalReader extends ArgumentReader {
  override acceptOption(keyword: string): boolean {
    return !this.isAtField && this.accept(keyword);
  }

  private get isAtField(): boolean {
    const beginsField = (at: number) =>
      this.peek(at + 1) === 'AS' && FIELD_TYPES.some((type) => type === this.peek(at + 3));
    if (!beginsField(0)) return false;
    // `NOSTEM AS AS NUMERIC TAG`: an option and the field `AS`, unless `TAG` is the name of a further field.
    return !beginsField(1) || (this.peek(5) === 'AS' && this.peek(6) !== 'AS');
  }
}

/** A schema from a file has not been through the parser. @throws {Refusal} When FT.CREATE could not have made it. */
export function checkSchema({ fields, score }: Schema): void {
  checkScore(score);
  if (new TextSet(fields.map(({ alias }) => alias)).size < fields.length) {
    throw failure('Two fields have the same alias');
  }
  checkCount('attributes', fields.length, WIDEST_LIMITS['max-attributes']);
  checkCount('text fields', fields.filter(({ type }) => type === 'TEXT').length, MAX_TEXT_FIELDS);
  for (const field of fields) {
    if (field.type === 'TAG') checkSeparator(field.separator);
    if (field.type === 'TEXT') checkWeight(field.weight);
    if (field.type === 'VECTOR') checkVectorNumbers(field, WIDEST_LIMITS);
  }
}

function readSchema(words: ArgumentReader, limits: SearchSettings, grammar: CreateGrammar): Schema {
  const schema: Draft = {
    ...DEFAULT_TEXT_OPTIONS,
    name: words.next(),
    keyType: 'HASH',
    prefixes: [''],
    skipsInitialScan: false,
    fields: [],
  };
  while (!words.accept('SCHEMA')) {
    if (!grammar.readIndexOption(words, schema)) readOption(words, schema, limits);
  }
  grammar.checkPrefixes(schema);
  if (words.remaining === 0) throw failure('Index schema must have at least one attribute');
  const { stemsFields = true, ...options } = schema;
  const fields = readFields(words, schema, limits, grammar);
  const unstemmed = (one: Field): Field =>
    one.type === 'TEXT' ? { ...one, isStemmed: false } : one;
  return { ...options, fields: stemsFields ? fields : fields.map(unstemmed) };
}

function readOption(words: ArgumentReader, schema: Draft, limits: SearchSettings): void {
  const { keyword } = words;
  const word = words.next();
  const argument = <T>(read: () => T) => explained(`Bad arguments for ${keyword}: `, read);
  switch (keyword) {
    case 'ON':
      schema.keyType = argument(() => words.choice(['HASH', 'JSON']));
      return;
    case 'PREFIX':
      schema.prefixes = readPrefixes(
        words,
        argument(() => words.count(MAX_UINT32)),
        limits,
      );
      return;
    case 'LANGUAGE':
      argument(() => words.choice(['ENGLISH']));
      return;
    case 'SCORE':
      // An RDB file has it as a 32-bit float.
      schema.score = shortestFloat(parseNumber(argument(() => words.next())));
      checkScore(schema.score);
      if (schema.score === 1) delete schema.score;
      return;
    case 'SCORE_FIELD':
      schema.scoreField = argument(() => readValue(words, Infinity));
      return;
    case 'FILTER':
      schema.filter = argument(() => readValue(words, limits['query-string-bytes']));
      return;
    case 'SKIPINITIALSCAN':
      schema.skipsInitialScan = true;
      return;
    case 'MINSTEMSIZE':
      schema.minStemSize = optionValue(keyword, () => {
        const size = words.count(MAX_UINT32);
        if (size === 0) throw failure('MINSTEMSIZE must be positive');
        return size;
      });
      return;
    case 'WITHOFFSETS':
    case 'NOOFFSETS':
      schema.hasOffsets = keyword === 'WITHOFFSETS';
      return;
    case 'NOSTEM':
      schema.stemsFields = false;
      return;
    case 'NOSTOPWORDS':
      schema.stopWords = [];
      return;
    case 'STOPWORDS':
      schema.stopWords = optionValue(keyword, () => words.take(words.count(MAX_UINT32)));
      return;
    case 'PUNCTUATION':
      schema.punctuation = optionValue(keyword, () => words.next());
      if (schema.punctuation === '') throw failure('PUNCTUATION string cannot be empty');
      return;
    case 'PAYLOAD_FIELD':
      throw failure(`The parameter \`${keyword}\` is not supported`);
    default:
      throw failure(`Unexpected parameter \`${word}\`, expecting \`SCHEMA\``);
  }
}

function readPrefixes(words: ArgumentReader, count: number, limits: SearchSettings): string[] {
  if (count > words.remaining) {
    throw failure(`Bad arguments for PREFIX: \`${count}\` is outside acceptable bounds`);
  }
  const max = limits['max-prefixes'];
  if (count > max) {
    throw failure(`Number of prefixes (${count}) exceeds the maximum allowed (${max})`);
  }
  return count === 0 ? [''] : words.take(count);
}

function readValue(words: ArgumentReader, maxBytes: number): string {
  const value = words.next();
  if (value === '') throw failure('the value is empty');
  if (value.length > maxBytes) throw failure(`the value is longer than ${maxBytes} bytes`);
  return value;
}

function checkScore(score = 1): void {
  if (!(score >= 0 && score <= 1)) throw failure('`SCORE` must be between 0.0 and 1.0');
}

/** The part of a name that decides its hash slot, if it has one. */
export function hashTagOf(name: string): string | undefined {
  return /^[^{]*\{([^}]+)\}/.exec(name)?.[1];
}

function checkHashTags({ name, prefixes }: Schema): void {
  const tag = hashTagOf(name);
  if (prefixes.every((prefix) => hashTagOf(prefix) === tag)) return;
  if (tag === undefined) throw failure('PREFIX argument(s) must not contain a hash tag');
  if (prefixes.join() === '') throw failure('PREFIX parameter is required for hash-tagged indexes');
  throw failure('All PREFIX arguments must contain the same hash tag as the index');
}

/** Returns the fields of the schema, and those that the words add. */
export function readFields(
  words: ArgumentReader,
  schema: Schema,
  limits: SearchSettings,
  grammar: CreateGrammar,
): readonly Field[] {
  const fields = new TextMap(schema.fields.map((field) => [field.alias, field]));
  const identifiers = new TextSet<string>();
  let textCount = textFields(schema).length;
  while (words.remaining > 0) {
    const identifier = words.next();
    const field = explained(`Invalid field type for field \`${identifier}\`: `, () => {
      const alias = words.accept('AS') ? words.next() : identifier;
      return grammar.readField({ alias, identifier }, words, schema.keyType, limits);
    });
    if (grammar.sharesIdentifiers ? fields.has(field.alias) : identifiers.has(identifier)) {
      throw failure(`Duplicate field in schema - ${identifier}`);
    }
    if (fields.has(field.alias)) throw failure(`Index field \`${field.alias}\` already exists`);
    identifiers.add(identifier);
    fields.set(field.alias, field);
    if (field.type === 'TEXT') textCount++;
    checkCount('attributes', fields.size, limits['max-attributes']);
    checkCount('text fields', textCount, MAX_TEXT_FIELDS);
  }
  return grammar.ordered([...fields.values()]);
}

function checkCount(what: string, count: number, max: number): void {
  checkRange(count, 0, max, `The maximum number of ${what} cannot exceed ${max}.`);
}

function readField(names: FieldNames, words: ArgumentReader, limits: SearchSettings): Field {
  const { alias, identifier } = names;
  const mark = NOT_IN_ALIAS.exec(alias)?.[0];
  // Files of older versions of valkey-search have such aliases.
  if (mark !== undefined && limits !== WIDEST_LIMITS) {
    throw failure(`Attribute alias \`${alias}\` contains invalid character \`${mark}\``);
  }
  const type = words.choice(VALKEY_TYPES);
  if (type === 'NUMERIC' || type === 'TAG') {
    const kind = type === 'TAG' ? 'tag' : 'numeric';
    const max = limits[`max-${kind}-field-length`];
    checkRange(identifier.length, 0, max, `A ${kind} field can have a maximum length of ${max}.`);
  }

  let field: Field;
  if (type === 'NUMERIC') field = { ...names, type };
  else if (type === 'TAG') field = { ...names, type, ...readTag(words) };
  else if (type === 'TEXT') field = { ...names, type, ...readText(words) };
  else field = { ...names, type, ...readVector(words, limits, VALKEY_ELEMENT_TYPES) };
  // Every field can be sorted by, as it was stored.
  if (words.acceptOption('SORTABLE')) words.acceptOption('UNF');
  return field;
}

function readTag(words: ArgumentReader) {
  const tag = { separator: ',', isCaseSensitive: false };
  for (;;) {
    if (words.acceptOption('SEPARATOR'))
      tag.separator = optionValue('SEPARATOR', () => words.next());
    else if (words.acceptOption('CASESENSITIVE')) tag.isCaseSensitive = true;
    else break;
  }
  checkSeparator(tag.separator);
  return tag;
}

export function checkSeparator(separator: string): void {
  if (separator.length === 1) return;
  throw failure(`The separator must be a single character, but got \`${separator}\``);
}

export function checkWeight(weight: number): void {
  if (!(weight >= 0 && weight < Infinity)) throw failure('WEIGHT must be a number from 0 on');
}

function readText(words: ArgumentReader) {
  const text = { isStemmed: true, hasSuffixes: false, weight: 1 };
  for (;;) {
    if (words.acceptOption('NOSTEM')) text.isStemmed = false;
    else if (words.acceptOption('WITHSUFFIXTRIE')) text.hasSuffixes = true;
    else if (words.acceptOption('NOSUFFIXTRIE')) text.hasSuffixes = false;
    else if (!words.acceptOption('WEIGHT')) return text;
    else if (parseNumber(optionValue('WEIGHT', () => words.next())) !== 1) {
      throw failure('The `WEIGHT` clause with a value other than `1.0` is not supported.');
    }
  }
}

const COMMON_NUMBERS = { DIM: 'dimensions', INITIAL_CAP: 'initialCapacity' } as const;
const VECTOR_NUMBERS = {
  FLAT: { ...COMMON_NUMBERS, BLOCK_SIZE: 'blockSize' },
  HNSW: { ...COMMON_NUMBERS, M: 'm', EF_CONSTRUCTION: 'efConstruction', EF_RUNTIME: 'efRuntime' },
} as const;

export function readVector(
  outer: ArgumentReader,
  limits: SearchSettings,
  types: readonly ElementType[],
) {
  const algorithm = outer.choice(['FLAT', 'HNSW']);
  const count = outer.count(MAX_UINT32);
  if (count === 0) throw failure('distance must be positive');
  if (count > outer.remaining) {
    throw failure(
      `Expected ${count} parameters for ${algorithm}, but got ${outer.remaining} parameters.`,
    );
  }
  const words = new ArgumentReader(outer.take(count));
  const numbers = { ...VECTOR_DEFAULTS, dimensions: NaN };
  let metric: VectorField['metric'] | undefined;
  let elementType: ElementType | undefined;
  while (words.remaining > 0) {
    const { keyword } = words;
    const word = words.next();
    const number = Object.entries(VECTOR_NUMBERS[algorithm]).find(
      ([name]) => name === keyword,
    )?.[1];
    if (number !== undefined) numbers[number] = optionValue(keyword, () => words.count(MAX_UINT32));
    else if (keyword === 'DISTANCE_METRIC')
      metric = optionValue(keyword, () => words.choice(METRICS));
    else if (keyword === 'TYPE') elementType = optionValue(keyword, () => words.choice(types));
    else throw unexpected(word);
  }
  if (Number.isNaN(numbers.dimensions)) throw failure('Missing dimensions parameter.');
  // valkey-search before 1.2 accepts a block size of 0.
  if (limits === WIDEST_LIMITS) numbers.blockSize ||= VECTOR_DEFAULTS.blockSize;
  checkVectorNumbers(numbers, limits);
  if (elementType === undefined) throw failure('Missing vector TYPE parameter.');
  if (metric === undefined) throw failure('Missing DISTANCE_METRIC parameter.');
  return { algorithm, elementType, metric, ...numbers };
}

function checkVectorNumbers(
  numbers: typeof VECTOR_DEFAULTS & { dimensions: number },
  limits: SearchSettings,
): void {
  const { 'max-vector-dimensions': maxDimensions, 'max-vector-m': maxM } = limits;
  const dimensionsRule = `The dimensions value must be a positive integer greater than 0 and less than or equal to ${maxDimensions}.`;
  checkRange(numbers.dimensions, 1, maxDimensions, dimensionsRule);
  const mRule = `M must be a positive integer greater than 2 and cannot exceed ${maxM}.`;
  // valkey-search 1.0 accepts an M of 1.
  checkRange(numbers.m, limits === WIDEST_LIMITS ? 1 : 2, maxM, mRule);
  checkPositive('EF_CONSTRUCTION', numbers.efConstruction, limits['max-vector-ef-construction']);
  checkPositive('EF_RUNTIME', numbers.efRuntime, limits['max-vector-ef-runtime']);
  checkPositive('INITIAL_CAP', numbers.initialCapacity, MAX_UINT32);
  checkPositive('BLOCK_SIZE', numbers.blockSize, MAX_UINT32);
}
