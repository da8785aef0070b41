/** Parses the vector clauses of a query: KNN, and VECTOR_RANGE in the syntax of valkey-search. */
import { latin1 } from '../../../protocol/bytes/bytes.js';
import { fieldNamed, type Schema, type VectorField } from '../index/schema.js';
import {
  ArgumentReader,
  checkPositive,
  explained,
  failure,
  MAX_UINT32,
  parseCount,
  unexpected,
} from '../syntax/arguments.js';
import type { Edition } from '../syntax/edition.js';
import { parseNonNegative, parseNumber } from '../syntax/numbers.js';
import type { SearchSettings } from '../syntax/settings.js';
import { blobBytes, vectorOfBlob } from '../vector/element-types.js';
import { attributesIn } from './attributes.js';
import type { VectorRangeNode } from './filter.js';

export interface Knn {
  readonly k: number;
  readonly field: string;
  /** The bytes of 32-bit floats. */
  readonly vector: Uint8Array;
  readonly efRuntime: number | undefined;
  /** Whether each match of the filter must be measured. */
  readonly isExact: boolean;
  /** The name of the distance in replies. */
  readonly scoreName: string;
}

/** The words of a KNN clause, which may name parameters. */
export interface KnnClause {
  readonly k: string;
  readonly field: string;
  readonly vector: string;
  readonly efRuntime: string | undefined;
  readonly scoreName: string;
  readonly policy: 'ADHOC_BF' | 'BATCHES' | undefined;
}

export interface VectorContext {
  readonly schema: Schema;
  readonly settings: SearchSettings;
  readonly edition: Edition;
  /** A word, or the parameter that it names. */
  resolve(word: string): string;
}

const SIMILARITY = 'Error parsing vector similarity parameters: ';

const wordsIn = (text: string): ArgumentReader =>
  new ArgumentReader(text.match(/[^ \t-\r]+/g) ?? []);

export function vectorFieldNamed(schema: Schema, alias: string): VectorField {
  const field = fieldNamed(schema, alias);
  if (field.type !== 'VECTOR') throw failure(`Index field \`${alias}\` is not a Vector index `);
  return field;
}

/** Returns the bytes of 32-bit floats. @throws {Refusal} When the blob does not fit the field. */
export function queryVector(field: VectorField, blob: string): Uint8Array {
  if (blob.length === blobBytes(field)) return vectorOfBlob(field, latin1(blob));
  throw failure(
    `query vector blob size (${blob.length}) does not match index's expected size (${blobBytes(field)}).`,
  );
}

/** The words of `[KNN k @field vector [EF_RUNTIME n] [HYBRID_POLICY policy] [AS name]]`. */
function readKnn(text: string, edition: Edition): KnnClause {
  if (!text.endsWith(']')) throw failure(`Expecting ']' got '${text.slice(-1)}'`);
  if (!text.startsWith('[')) throw failure(`Expecting '[' got '${text.charAt(0)}'`);
  const words = wordsIn(text.slice(1, -1));
  const next = (what: string) => {
    if (words.remaining === 0) throw failure(`${what} argument is missing`);
    return words.next();
  };
  if (words.remaining === 0) throw failure('Missing parameters');
  if (!words.accept('KNN')) throw failure(`\`${words.next()}\`. Expecting \`KNN\``);
  const [k, field] = [next('KNN'), next('Vector field')];
  if (!field.startsWith('@')) {
    throw failure(
      `Unexpected argument \`${field}\`. Expecting a vector field name, starting with '@'`,
    );
  }
  const vector = next('Blob attribute');
  let efRuntime: string | undefined;
  let policy: KnnClause['policy'];
  let scoreName = `__${field.slice(1)}_score`;
  while (words.remaining > 0) {
    if (words.accept('EF_RUNTIME')) efRuntime = next('EF_RUNTIME');
    else if (words.accept('AS')) scoreName = next('AS');
    else if (edition.accept(words, 'HYBRID_POLICY'))
      policy = words.choice(['ADHOC_BF', 'BATCHES'] as const);
    else throw unexpected(words.next());
  }
  return { k, field: field.slice(1), vector, efRuntime, scoreName, policy };
}

export function readKnnClause(text: string, edition: Edition): KnnClause {
  return explained(`${SIMILARITY}\`${text}\`. `, () => readKnn(text, edition));
}

export function knnOf({ resolve, schema, settings }: VectorContext, clause: KnnClause): Knn {
  const field = vectorFieldNamed(schema, clause.field);
  const knn = explained(SIMILARITY, () => {
    const count = (word: string) => parseCount(resolve(word), MAX_UINT32);
    const [k, vector] = [count(clause.k), queryVector(field, resolve(clause.vector))];
    const efRuntime = clause.efRuntime === undefined ? undefined : count(clause.efRuntime);
    const isExact = clause.policy === 'ADHOC_BF';
    if (isExact && efRuntime !== undefined)
      throw failure('EF_RUNTIME cannot be combined with an exact search');
    return {
      k,
      field: field.alias,
      vector,
      efRuntime,
      isExact,
      scoreName: resolve(clause.scoreName),
    };
  });
  checkPositive('`EF_RUNTIME`', knn.efRuntime ?? 1, settings['max-vector-ef-runtime']);
  checkPositive('KNN parameter', knn.k, settings['max-vector-knn']);
  return knn;
}

/**
 * Ranges are exact, so the options that raise their recall are only checked.
 *
 * @param clause - `VECTOR_RANGE radius $vector [EF_RUNTIME n] [AS name]`.
 */
export function parseVectorRange(
  { resolve, schema, settings }: VectorContext,
  alias: string,
  clause: string,
  attributes: string,
): VectorRangeNode {
  const field = vectorFieldNamed(schema, alias);
  const words = wordsIn(clause);
  words.next();
  // An infinite distance is within no radius.
  const radius = Math.min(parseNumber(resolve(words.next())), Number.MAX_VALUE);
  if (!(radius >= 0)) throw failure('The radius of VECTOR_RANGE must be a non-negative number');
  const vector = queryVector(field, resolve(words.next()));
  let scoreName: string | undefined;
  while (words.remaining > 0) {
    if (words.choice(['AS', 'EF_RUNTIME']) === 'AS') scoreName = resolve(words.next());
    else
      checkPositive(
        '`EF_RUNTIME`',
        parseCount(resolve(words.next())),
        settings['max-vector-ef-runtime'],
      );
  }
  for (const [name, value] of attributesIn(attributes)) {
    if (name === 'yield_distance_as') scoreName = value;
    else if (name !== 'epsilon') throw failure(`Unsupported attribute \`$${name}\``);
    else if (field.algorithm === 'FLAT' || parseNonNegative('$EPSILON', value) === 0)
      throw failure('$EPSILON must be positive, and needs an HNSW field');
  }
  return {
    kind: 'vectors',
    field: alias,
    radius,
    vector,
    ...(scoreName !== undefined && { scoreName }),
  };
}
