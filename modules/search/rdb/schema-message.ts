/** A schema as the message `IndexSchema` of valkey-search. */
import { checkSchema } from '../index/create.js';
import {
  type Field,
  flagsOf,
  METRICS,
  type Schema,
  sortedByAlias,
  VECTOR_DEFAULTS,
  type VectorField,
} from '../index/schema.js';
import { shortestFloat } from '../syntax/numbers.js';
import { DEFAULT_TEXT_OPTIONS } from '../text/analyzer.js';
import { type ElementType, REDIS_ELEMENT_TYPES } from '../vector/element-types.js';
import { bytesField, doubleField, floatField, integerField, ProtobufMessage } from './protobuf.js';

/** The numbers of the fields of each message. */
const SCHEMA = {
  name: 1,
  prefixes: 2,
  keyType: 3,
  language: 4,
  score: 5,
  attributes: 6,
  statistics: 7,
  database: 8,
  punctuation: 9,
  hasOffsets: 10,
  stopWords: 11,
  minStemSize: 12,
  skipsInitialScan: 13,
  scoreField: 14,
  filter: 15,
  /** Numbers from 1000 on are valkey-ts only. A reader of protobuf passes over a field that it does not know. */
  aliases: 1000,
  isUnsorted: 1001,
  idleSeconds: 1002,
};
const ATTRIBUTE = { alias: 1, identifier: 2, index: 3, flags: 1000 };
const INDEX = { vector: 1, numeric: 2, tag: 3, text: 4, geo: 1000 };
const TAG = { separator: 1, isCaseSensitive: 2 };
const TEXT = { hasSuffixes: 1, isUnstemmed: 2, weight: 3, phonetic: 1000 };
const VECTOR = { dimensions: 1, normalizes: 2, metric: 3, type: 4, capacity: 5, hnsw: 6, flat: 7 };
const HNSW = { m: 1, efConstruction: 2, efRuntime: 3 };
const FLAT = { blockSize: 1 };

const KEY_TYPES = ['HASH', 'JSON'] as const;
const ENGLISH = 1;
const ELEMENT_CODES: Readonly<Record<ElementType, number>> = {
  FLOAT32: 1,
  FLOAT16: 2,
  BFLOAT16: 3,
  FLOAT64: 1000,
  INT8: 1001,
  UINT8: 1002,
};

export interface SavedIndex {
  readonly schema: Schema;
  readonly database: number;
  readonly aliases: readonly string[];
}

export function schemaMessage({ aliases, database, schema }: SavedIndex): string {
  return [
    bytesField(SCHEMA.name, schema.name),
    schema.prefixes.map((prefix) => bytesField(SCHEMA.prefixes, prefix)),
    integerField(SCHEMA.keyType, KEY_TYPES.indexOf(schema.keyType) + 1),
    integerField(SCHEMA.language, ENGLISH),
    schema.score === undefined ? '' : floatField(SCHEMA.score, schema.score),
    schema.fields.map((field) => bytesField(SCHEMA.attributes, attributeMessage(field))),
    bytesField(SCHEMA.statistics),
    integerField(SCHEMA.database, database, true),
    bytesField(SCHEMA.punctuation, schema.punctuation),
    integerField(SCHEMA.hasOffsets, schema.hasOffsets),
    schema.stopWords.map((word) => bytesField(SCHEMA.stopWords, word)),
    integerField(SCHEMA.minStemSize, schema.minStemSize),
    integerField(SCHEMA.skipsInitialScan, schema.skipsInitialScan),
    schema.scoreField === undefined ? '' : bytesField(SCHEMA.scoreField, schema.scoreField),
    schema.filter === undefined ? '' : bytesField(SCHEMA.filter, schema.filter),
    integerField(SCHEMA.idleSeconds, schema.idleSeconds ?? 0),
    aliases.map((alias) => bytesField(SCHEMA.aliases, alias)),
    integerField(
      SCHEMA.isUnsorted,
      sortedByAlias(schema.fields).some((one, i) => one !== schema.fields[i]),
    ),
  ]
    .flat()
    .join('');
}

export function attributeMessage(field: Field): string {
  return (
    bytesField(ATTRIBUTE.alias, field.alias) +
    bytesField(ATTRIBUTE.identifier, field.identifier) +
    bytesField(ATTRIBUTE.index, indexMessage(field)) +
    (field.flags ?? []).map((flag) => bytesField(ATTRIBUTE.flags, flag)).join('')
  );
}

function indexMessage(field: Field): string {
  switch (field.type) {
    case 'GEO':
      return bytesField(INDEX.geo);
    case 'NUMERIC':
      return bytesField(INDEX.numeric);
    case 'TAG':
      return bytesField(
        INDEX.tag,
        bytesField(TAG.separator, field.separator),
        integerField(TAG.isCaseSensitive, field.isCaseSensitive),
      );
    case 'TEXT':
      return bytesField(
        INDEX.text,
        integerField(TEXT.hasSuffixes, field.hasSuffixes),
        integerField(TEXT.isUnstemmed, !field.isStemmed),
        doubleField(TEXT.weight, field.weight),
        field.phonetic === undefined ? '' : bytesField(TEXT.phonetic, field.phonetic),
      );
    case 'VECTOR':
      return bytesField(
        INDEX.vector,
        integerField(VECTOR.dimensions, field.dimensions),
        integerField(VECTOR.normalizes, field.metric === 'COSINE'),
        integerField(VECTOR.metric, METRICS.indexOf(field.metric) + 1),
        integerField(VECTOR.type, ELEMENT_CODES[field.elementType]),
        integerField(VECTOR.capacity, field.initialCapacity),
        algorithmMessage(field),
      );
  }
}

function algorithmMessage(field: VectorField): string {
  if (field.algorithm === 'FLAT')
    return bytesField(VECTOR.flat, integerField(FLAT.blockSize, field.blockSize));
  return bytesField(
    VECTOR.hnsw,
    integerField(HNSW.m, field.m),
    integerField(HNSW.efConstruction, field.efConstruction),
    integerField(HNSW.efRuntime, field.efRuntime),
  );
}

/** @throws {RangeError | Refusal} When it is no schema that FT.CREATE could make. */
export function readSchema(message: ProtobufMessage): SavedIndex {
  const keyType = KEY_TYPES[message.integer(SCHEMA.keyType) - 1];
  if (keyType === undefined) throw new RangeError('an index is on an unknown type of key');
  if (message.integer(SCHEMA.language) > ENGLISH)
    throw new RangeError('an index has a language other than English');
  // Versions without text fields do not write their options.
  const hasTextOptions = message.string(SCHEMA.punctuation) !== '';
  const prefixes = message.strings(SCHEMA.prefixes);
  const fields = message
    .strings(SCHEMA.attributes)
    .map((text) => readField(new ProtobufMessage(text)));
  const idleSeconds = message.integer(SCHEMA.idleSeconds);
  const score = shortestFloat(message.double(SCHEMA.score) ?? 1);
  const [scoreField, filter] = [message.string(SCHEMA.scoreField), message.string(SCHEMA.filter)];
  const schema: Schema = {
    name: message.string(SCHEMA.name),
    keyType,
    prefixes: prefixes.length === 0 ? [''] : prefixes,
    skipsInitialScan: message.integer(SCHEMA.skipsInitialScan) !== 0,
    fields: message.integer(SCHEMA.isUnsorted) ? fields : sortedByAlias(fields),
    ...(idleSeconds > 0 && { idleSeconds }),
    ...(score !== 1 && { score }),
    ...(scoreField !== '' && { scoreField }),
    ...(filter !== '' && { filter }),
    ...DEFAULT_TEXT_OPTIONS,
    ...(hasTextOptions && {
      punctuation: message.string(SCHEMA.punctuation),
      stopWords: message.strings(SCHEMA.stopWords),
      minStemSize: message.integer(SCHEMA.minStemSize) || DEFAULT_TEXT_OPTIONS.minStemSize,
      hasOffsets: message.integer(SCHEMA.hasOffsets) !== 0,
    }),
  };
  checkSchema(schema);
  return {
    schema,
    database: message.integer(SCHEMA.database),
    aliases: message.strings(SCHEMA.aliases),
  };
}

function readField(attribute: ProtobufMessage): Field {
  const names = {
    alias: attribute.string(ATTRIBUTE.alias),
    identifier: attribute.string(ATTRIBUTE.identifier),
    ...flagsOf(attribute.strings(ATTRIBUTE.flags)),
  };
  const index = attribute.message(ATTRIBUTE.index);
  if (index?.message(INDEX.numeric)) return { ...names, type: 'NUMERIC' };
  if (index?.message(INDEX.geo)) return { ...names, type: 'GEO' };
  const tag = index?.message(INDEX.tag);
  if (tag) {
    const isCaseSensitive = tag.integer(TAG.isCaseSensitive) !== 0;
    return { ...names, type: 'TAG', separator: tag.string(TAG.separator), isCaseSensitive };
  }
  const text = index?.message(INDEX.text);
  if (text) {
    const phonetic = text.string(TEXT.phonetic);
    return {
      ...names,
      type: 'TEXT',
      isStemmed: text.integer(TEXT.isUnstemmed) === 0,
      hasSuffixes: text.integer(TEXT.hasSuffixes) !== 0,
      weight: text.double(TEXT.weight) ?? 1,
      ...(phonetic !== '' && { phonetic }),
    };
  }
  const vector = index?.message(INDEX.vector);
  const metric = vector && METRICS[vector.integer(VECTOR.metric) - 1];
  const elementType = REDIS_ELEMENT_TYPES.find(
    (type) => ELEMENT_CODES[type] === vector?.integer(VECTOR.type),
  );
  if (!metric || elementType === undefined) {
    throw new RangeError(`the field ${names.alias} is of an unknown type`);
  }
  const hnsw = vector.message(VECTOR.hnsw);
  return {
    ...names,
    type: 'VECTOR',
    algorithm: hnsw === null ? 'FLAT' : 'HNSW',
    elementType,
    dimensions: vector.integer(VECTOR.dimensions),
    metric,
    initialCapacity: vector.integer(VECTOR.capacity) || VECTOR_DEFAULTS.initialCapacity,
    blockSize: vector.message(VECTOR.flat)?.integer(FLAT.blockSize) || VECTOR_DEFAULTS.blockSize,
    m: hnsw?.integer(HNSW.m) ?? VECTOR_DEFAULTS.m,
    efConstruction: hnsw?.integer(HNSW.efConstruction) ?? VECTOR_DEFAULTS.efConstruction,
    efRuntime: hnsw?.integer(HNSW.efRuntime) ?? VECTOR_DEFAULTS.efRuntime,
  };
}
