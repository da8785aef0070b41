/** Error replies about strings, bitmaps and HyperLogLogs. */
import { quoted, type Refusal, refusal } from './refusal.js';

export const OFFSET_OUT_OF_RANGE = refusal('ERR', 'offset is out of range');
export const STRING_TOO_LONG = refusal(
  'ERR',
  'string exceeds maximum allowed size (proto-max-bulk-len)',
);
export const INCREMENT_OVERFLOW = refusal('ERR', 'increment or decrement would overflow');
export const DECREMENT_OVERFLOW = refusal('ERR', 'decrement would overflow');
export const NOT_FINITE = refusal('ERR', 'increment would produce NaN or Infinity');
export const INVALID_NUMKEYS = refusal('ERR', 'invalid numkeys value or out of range');
export const LCS_NOT_STRINGS = refusal('ERR', 'The specified keys must contain string values');
export const STRALGO_WITHOUT_INPUT = refusal(
  'ERR',
  'Please specify two strings: STRINGS or KEYS options are mandatory',
);
export const LCS_LEN_AND_IDX = refusal(
  'ERR',
  'If you want both the length and indexes, please just use IDX.',
);
export const LCS_TOO_LARGE = refusal(
  'ERR',
  'Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',
);
export const BIT_OFFSET_OUT_OF_RANGE = refusal(
  'ERR',
  'bit offset is not an integer or out of range',
);
export const BIT_OUT_OF_RANGE = refusal('ERR', 'bit is not an integer or out of range');
export const BIT_NOT_BINARY = refusal('ERR', 'The bit argument must be 1 or 0.');
export const BITOP_NOT_OF_SEVERAL = refusal(
  'ERR',
  'BITOP NOT must be called with a single source key.',
);
export const INVALID_BITFIELD_TYPE = refusal(
  'ERR',
  'Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
);
export const INVALID_OVERFLOW_TYPE = refusal('ERR', 'Invalid OVERFLOW type specified');
export const BITFIELD_RO_WRITES = refusal('ERR', 'BITFIELD_RO only supports the GET subcommand');
export const NOT_A_HYPERLOGLOG = refusal(
  'WRONGTYPE',
  'Key is not a valid HyperLogLog string value.',
);
export const INVALID_HYPERLOGLOG = refusal('INVALIDOBJ', 'Corrupted HLL object detected');
export const HYPERLOGLOG_NOT_SPARSE = refusal('ERR', 'HLL encoding is not sparse');
export const NO_SUCH_KEY_TO_DEBUG = refusal('ERR', 'The specified key does not exist');
export const SIMD_NOT_ON_OR_OFF = refusal('ERR', 'Argument must be ON or OFF');

export function unknownPfdebugSubcommand(given: string): Refusal {
  return refusal('ERR', `Unknown PFDEBUG subcommand '${quoted(given)}'`);
}

/** A check of PFSELFTEST failed. */
export function selfTestFailed(what: string): Refusal {
  return refusal('TESTFAILED', what);
}

export const INFINITE_INCREMENT = refusal('ERR', 'BYFLOAT increment cannot be Infinity');
export const INFINITE_VALUE = refusal('ERR', 'value cannot be Infinity');
export const BOUNDS_REVERSED = refusal('ERR', "LBOUND can't be greater than UBOUND");
export const ENX_WITHOUT_EXPIRY = refusal('ERR', 'ENX flag requires an expiration');
export const APPLIED_INCREMENT_OVERFLOW = refusal('ERR', 'applied increment would overflow');
export const APPLIED_INCREMENT_INFINITE = refusal('ERR', 'applied increment would be Infinity');

/** @param name - Of an argument of INCREX. */
export function notAnInteger(name: string): Refusal {
  return refusal('ERR', `${name} is not an integer or out of range`);
}

export function notAFloat(name: string): Refusal {
  return refusal('ERR', `${name} is not a valid float`);
}
