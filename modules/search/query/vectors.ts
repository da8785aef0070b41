/** What KNN, VECTOR_RANGE and the VSIM of FT.HYBRID share. */
import { latin1 } from '../../../protocol/bytes/bytes.js';
import { fieldNamed, type Schema, type VectorField } from '../index/schema.js';
import { failure } from '../syntax/arguments.js';
import { blobBytes, vectorOfBlob } from '../vector/element-types.js';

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
