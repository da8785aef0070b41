/** The definition of an index: what FT.CREATE says. Plain data. */
import { failure } from '../syntax/arguments.js';
import type { TextOptions } from '../text/analyzer.js';
import type { VectorShape } from '../vector/element-types.js';

interface Named {
  /** The name in queries. */
  readonly alias: string;
  /** The field of a hash, or the path in a JSON document. */
  readonly identifier: string;
  /** Only an index that was made under `emulate redis` has any. In the order of `FIELD_FLAGS`. */
  readonly flags?: readonly FieldFlag[];
}

const FIELD_FLAGS = [
  'WITHSUFFIXTRIE',
  'INDEXEMPTY',
  'INDEXMISSING',
  'SORTABLE',
  'UNF',
  'NOINDEX',
] as const;
type FieldFlag = (typeof FIELD_FLAGS)[number];

/** The property `flags` of a field, which is left out if there are none. */
export function flagsOf(given: readonly string[]): Pick<Named, 'flags'> {
  const flags = FIELD_FLAGS.filter((flag) => given.includes(flag));
  return flags.length === 0 ? {} : { flags };
}

export interface GeoField extends Named {
  readonly type: 'GEO';
}

export interface NumericField extends Named {
  readonly type: 'NUMERIC';
}

export interface TagField extends Named {
  readonly type: 'TAG';
  readonly separator: string;
  readonly isCaseSensitive: boolean;
}

export interface TextField extends Named {
  readonly type: 'TEXT';
  readonly isStemmed: boolean;
  readonly hasSuffixes: boolean;
  /** How much a word in it counts in ranking. */
  readonly weight: number;
  /** The matcher of PHONETIC. All languages have the same algorithm. */
  readonly phonetic?: string;
}

export const METRICS = ['L2', 'IP', 'COSINE'] as const;

export interface VectorField extends Named, VectorShape {
  readonly type: 'VECTOR';
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly metric: (typeof METRICS)[number];
  readonly m: number;
  readonly efConstruction: number;
  readonly efRuntime: number;
  /** The capacity and the block size are only kept for FT.INFO and for valkey-search: memory grows as it is needed. */
  readonly initialCapacity: number;
  readonly blockSize: number;
}

export const VECTOR_DEFAULTS = {
  m: 16,
  efConstruction: 200,
  efRuntime: 10,
  initialCapacity: 10240,
  blockSize: 1024,
};

export type Field = GeoField | NumericField | TagField | TextField | VectorField;

export interface Schema extends TextOptions {
  readonly name: string;
  readonly keyType: 'HASH' | 'JSON';
  /** At least one. The empty prefix stands for all keys. */
  readonly prefixes: readonly string[];
  readonly skipsInitialScan: boolean;
  /** TEMPORARY: after so long without use, the index is dropped with its documents. */
  readonly idleSeconds?: number;
  /** FILTER: the expression that a key must satisfy to be indexed. */
  readonly filter?: string;
  /** SCORE: the factor for the relevance of a document without a number in `scoreField`. Omitted if it is 1. */
  readonly score?: number;
  readonly scoreField?: string;
  /** In the order of FT.INFO: valkey-search sorts them by alias, and Redis does not. */
  readonly fields: readonly Field[];
}

/** Whether valkey-search 1.2 would reject or misread the definition because of what 1.3 has added. */
export function needsSearch13({ fields, filter, score, scoreField }: Schema): boolean {
  const hasNewType = fields.some((one) => one.type === 'VECTOR' && one.elementType !== 'FLOAT32');
  return hasNewType || (filter ?? score ?? scoreField) !== undefined;
}

export function sortedByAlias(fields: readonly Field[]): Field[] {
  return fields.toSorted((a, b) => (a.alias < b.alias ? -1 : 1));
}

export function findField(schema: Schema, alias: string): Field | undefined {
  return schema.fields.find((field) => field.alias === alias);
}

/** @throws {Refusal} When there is none. */
export function fieldNamed(schema: Schema, alias: string): Field {
  const field = findField(schema, alias);
  if (field === undefined) throw failure(`Index field \`${alias}\` does not exist`);
  return field;
}

export function textFields(schema: Schema): TextField[] {
  return schema.fields.filter((field) => field.type === 'TEXT');
}

/**
 * The canonical form of a schema as the words after FT.CREATE, for the AOF, replicas and the catalog of a cluster. Equal
 * schemas give equal words, and `parseCreate` reads them back whatever the fields are named.
 */
export function schemaWords(schema: Schema): string[] {
  const { prefixes, stopWords } = schema;
  return [
    [schema.name, 'ON', schema.keyType, 'PREFIX', prefixes.length, prefixes],
    schema.skipsInitialScan ? ['SKIPINITIALSCAN'] : [],
    schema.idleSeconds === undefined ? [] : ['TEMPORARY', schema.idleSeconds],
    schema.filter === undefined ? [] : ['FILTER', schema.filter],
    schema.score === undefined ? [] : ['SCORE', schema.score],
    schema.scoreField === undefined ? [] : ['SCORE_FIELD', schema.scoreField],
    ['MINSTEMSIZE', schema.minStemSize, schema.hasOffsets ? 'WITHOFFSETS' : 'NOOFFSETS'],
    ['PUNCTUATION', schema.punctuation, 'STOPWORDS', stopWords.length, stopWords, 'SCHEMA'],
    schema.fields.flatMap((one) => [
      one.identifier,
      'AS',
      one.alias,
      one.type,
      ...optionWords(one),
      ...(one.flags ?? []),
    ]),
  ]
    .flat(2)
    .map(String);
}

function optionWords(field: Field): (string | number)[] {
  switch (field.type) {
    case 'GEO':
    case 'NUMERIC':
      return [];
    case 'TAG':
      return ['SEPARATOR', field.separator, ...(field.isCaseSensitive ? ['CASESENSITIVE'] : [])];
    case 'TEXT':
      return [
        field.hasSuffixes ? 'WITHSUFFIXTRIE' : 'NOSUFFIXTRIE',
        ...(field.isStemmed ? [] : ['NOSTEM']),
        ...(field.weight === 1 ? [] : ['WEIGHT', field.weight]),
        ...(field.phonetic === undefined ? [] : ['PHONETIC', field.phonetic]),
      ];
    case 'VECTOR': {
      const words = Object.entries({
        TYPE: field.elementType,
        DIM: field.dimensions,
        DISTANCE_METRIC: field.metric,
        INITIAL_CAP: field.initialCapacity,
        ...(field.algorithm === 'FLAT'
          ? { BLOCK_SIZE: field.blockSize }
          : { M: field.m, EF_CONSTRUCTION: field.efConstruction, EF_RUNTIME: field.efRuntime }),
      }).flat();
      return [field.algorithm, words.length, ...words];
    }
  }
}

export function isSameWords(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((word, i) => word === other[i]);
}
