/** Rejects the definitions that a pinned version does not support, in the words of valkey-search 1.2. */
import { failure } from '../syntax/arguments.js';
import type { Edition } from '../syntax/edition.js';
import type { Field, Schema } from './schema.js';

const REDIS_SINCE = {
  FLOAT64: '6.0.0',
  FLOAT16: '7.4.0',
  BFLOAT16: '7.4.0',
  INT8: '8.0.0',
  UINT8: '8.0.0',
};

/** @param fields - Those that the request adds. @throws {Refusal} */
export function checkEdition(
  edition: Edition,
  { filter, score, scoreField }: Schema,
  fields: readonly Field[],
): void {
  if (filter !== undefined && !edition.offers('The FILTER of an index'))
    throw failure('The parameter `FILTER` is not supported');
  if (scoreField !== undefined && !edition.offers('SCORE_FIELD'))
    throw failure('Unexpected parameter `SCORE_FIELD`, expecting `SCHEMA`');
  if (score !== undefined && !edition.offers('A SCORE other than 1')) {
    throw failure(
      `\`SCORE\` parameter with a value \`${score}\` is not supported. The only supported value is \`1.0\``,
    );
  }
  for (const field of fields) {
    if (field.type !== 'VECTOR' || field.elementType === 'FLOAT32') continue;
    if (edition.offers(field.elementType, REDIS_SINCE[field.elementType])) continue;
    throw failure(
      `Invalid field type for field \`${field.identifier}\`: Error parsing value for the parameter \`TYPE\` - Unknown argument \`${field.elementType}\``,
    );
  }
}
