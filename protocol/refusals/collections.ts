/** Error replies about lists, sets, hashes and sorted sets. */
import { type Refusal, refusal } from './refusal.js';

export const INDEX_OUT_OF_RANGE = refusal('ERR', 'index out of range');
export const NAN_OR_INFINITY = refusal('ERR', 'value is NaN or Infinity');
export const HASH_NOT_AN_INTEGER = refusal('ERR', 'hash value is not an integer');
export const HASH_NOT_A_FLOAT = refusal('ERR', 'hash value is not a float');
export const BAD_NUMFIELDS = refusal(
  'ERR',
  'numfields should be greater than 0 and match the provided number of fields',
);
export const RANK_ZERO = refusal(
  'ERR',
  "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
);
export const COUNT_NEGATIVE = refusal('ERR', "COUNT can't be negative");
export const MAXLEN_NEGATIVE = refusal('ERR', "MAXLEN can't be negative");
export const NUMKEYS_BEYOND_ARGUMENTS = refusal(
  'ERR',
  "Number of keys can't be greater than number of args",
);
export const ZADD_XX_WITH_NX = refusal(
  'ERR',
  'XX and NX options at the same time are not compatible',
);
export const ZADD_CONDITIONS = refusal(
  'ERR',
  'GT, LT, and/or NX options at the same time are not compatible',
);
export const ZADD_INCR_SINGLE = refusal(
  'ERR',
  'INCR option supports a single increment-element pair',
);
export const SCORE_NOT_A_NUMBER = refusal('ERR', 'resulting score is not a number (NaN)');
export const INVALID_SCORE_RANGE = refusal('ERR', 'min or max is not a float');
export const INVALID_LEX_RANGE = refusal('ERR', 'min or max not valid string range item');
export const LIMIT_NEEDS_RANGE = refusal(
  'ERR',
  'syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
);
export const WITHSCORES_WITH_LEX = refusal(
  'ERR',
  'syntax error, WITHSCORES not supported in combination with BYLEX',
);
export const WEIGHT_NOT_A_FLOAT = refusal('ERR', 'weight value is not a float');

/** @param command - In lower case. */
export function noInputKeys(command: string): Refusal {
  return refusal('ERR', `at least 1 input key is needed for '${command}' command`);
}

export const CURSOR_OF_OTHER_PREFIX = refusal(
  'ERR',
  'cursor does not belong to the requested prefix',
);
