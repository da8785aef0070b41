/** The error replies of Redis 8.8 that Valkey does not have. */
import { refusal } from '../../../protocol/refusals/refusal.js';

const err = (text: string) => refusal('ERR', text);

export const BAD_DIGEST = err('must be exactly 16 hexadecimal characters');
export const BAD_CONDITION = err('Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
export const CONDITION_NEEDS_STRING = err(
  'Key should be of string type if conditions are specified',
);
export const PAIRS_MISSING = err('wrong number of key-value pairs');
export const needsTwoSources = (operation: string) =>
  err(`BITOP ${operation} must be called with at least two source keys.`);

export const unknownArgument = (word: string) => err(`unknown argument: ${word}`);
export const onlyOneOf = (words: string) => err(`Only one of ${words} arguments can be specified`);
export const SEVERAL_CONDITIONS = err('Multiple condition flags specified');
export const FIELDS_TWICE = err('FIELDS keyword specified multiple times');
export const FIELDS_MISSING = err('missing FIELDS argument');
export const FIELDS_TOO_FEW = err('wrong number of arguments');
export const FIELDS_WITHOUT_COUNT = err(
  'FIELDS requires at least numfields and one field argument',
);
export const NUMFIELDS_NOT_POSITIVE = err('Parameter `numFields` should be greater than 0');
export const INVALID_FIELD_COUNT = err('invalid number of fields');
export const EXPIRE_TIME_MISSING = err('missing expire time');
export const EXPIRE_TIME_NEGATIVE = err('invalid expire time, must be >= 0');
export const FIELDS_MISPLACED = err(
  'Mandatory argument FIELDS is missing or not at the right position',
);
export const FIELD_COUNT_NOT_POSITIVE = err('Number of fields must be a positive integer');
export const FIELD_COUNT_DIFFERS = err(
  'The `numfields` parameter must match the number of arguments',
);

export const NO_IDEMPOTENCE = err('valkey-ts does not support idempotent XADD (IDMP and IDMPAUTO)');
export const ID_COUNT_NOT_POSITIVE = err('Number of IDs must be a positive integer');
export const ID_COUNT_DIFFERS = err('The `numids` parameter must match the number of arguments');
export const IDS_MISSING = err('IDS option is required');
export const BAD_NACK_MODE = err('mode must be SILENT, FAIL, or FATAL');
export const NACK_COUNT_NOT_POSITIVE = err('numids must be a positive integer');
export const NACK_COUNT_DIFFERS = err("number of IDs doesn't match numids");
export const NACK_WITHOUT_IDS = err('syntax error, expected IDS keyword');
export const RETRYCOUNT_NEGATIVE = err('Invalid RETRYCOUNT value, must be >= 0');
export const unknownNackOption = (word: string) => err(`Unrecognized XNACK option '${word}'`);
export const IDLE_NOT_INTEGER = err('min-idle-time is not an integer or out of range');
export const IDLE_NEGATIVE = err('min-idle-time must be a positive integer');
