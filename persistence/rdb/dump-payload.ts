/**
 * DUMP payloads: a type byte, the value as in RDB, the RDB version (2 bytes, little-endian), CRC-64.
 */
import { Crc64 } from './crc64.js';
import { RdbWriter } from './writer.js';

/** The RDB version of Valkey 9.0 and 9.1. It is written unless the data needs a newer one. */
export const RDB_VERSION = 80;
/** The RDB version of Valkey 9.2, which adds path hashes. */
export const NEWEST_RDB_VERSION = 81;

/** RDB versions that belong to Redis. Those after 8.8's are only read with `rdb-version-check relaxed`. */
const FOREIGN_VERSION_MIN = 12;
const NEWEST_FOREIGN_VERSION = 14;
const FOREIGN_VERSION_MAX = 79;

/** From this version on, Redis and Valkey use the same type bytes for different types. */
const FIRST_AMBIGUOUS_VERSION = 11;

/** The first of those type bytes. */
const FIRST_FOREIGN_TYPE = 22;

const FOOTER_BYTES = 10;

/** Whether Valkey refuses an RDB version because it belongs to Redis. */
export function isForeignVersion(version: number): boolean {
  return version >= FOREIGN_VERSION_MIN && version <= FOREIGN_VERSION_MAX;
}

/** Whether a type byte has the meaning that Redis gives it, in a file or payload of this version. */
export function isForeignType(type: number, version: number): boolean {
  return (
    type >= FIRST_FOREIGN_TYPE &&
    version >= FIRST_AMBIGUOUS_VERSION &&
    version <= FOREIGN_VERSION_MAX
  );
}

/**
 * Whether payloads and files of an RDB version can be read.
 *
 * @param relaxed - `rdb-version-check relaxed`: also try future versions.
 */
export function canReadRdbVersion(version: number, relaxed: boolean): boolean {
  if (version < 1) return false;
  if (relaxed) return true;
  return version <= (isForeignVersion(version) ? NEWEST_FOREIGN_VERSION : NEWEST_RDB_VERSION);
}

/**
 * Appends the footer to a payload. `out` holds the type byte and the value.
 *
 * @param crc - One that is kept for many payloads: a new one takes a millisecond to get ready for a long payload.
 */
export function finishDump(out: RdbWriter, crc = new Crc64(), version = RDB_VERSION): Uint8Array {
  const at = out.take(FOOTER_BYTES);
  const { bytes } = out;
  bytes[at] = version & 255;
  bytes[at + 1] = version >>> 8;
  crc
    .reset()
    .update(bytes, 0, at + 2)
    .writeTo(bytes, at + 2);
  return out.finish();
}

/** The RDB version in the footer of a payload. */
export function versionOfPayload(payload: Uint8Array): number {
  const at = payload.length - FOOTER_BYTES;
  return (payload[at] as number) | ((payload[at + 1] as number) << 8);
}

/** A copy of a payload with the footer of `RDB_VERSION`. That version must have its type. */
export function withOlderFooter(payload: Uint8Array, crc = new Crc64()): Uint8Array {
  const out = new RdbWriter(null);
  out.range(payload, 0, payload.length - FOOTER_BYTES);
  return finishDump(out, crc);
}

/** How strictly a payload's footer is checked. */
export interface FooterRules {
  /** See `canReadRdbVersion`. */
  readonly relaxed?: boolean;
  /** Whether the CRC is ignored. */
  readonly skipsChecksum?: boolean;
}

/**
 * Checks the footer of a payload.
 *
 * @param crc - As for `finishDump`.
 * @returns Offset of the footer: the type is at 0, and the value from 1 to there. -1 when the version cannot be
 *   read or the CRC is wrong.
 */
export function checkDumpPayload(
  payload: Uint8Array,
  rules: FooterRules = {},
  crc = new Crc64(),
): number {
  const versionAt = payload.length - FOOTER_BYTES;
  if (versionAt < 0) return -1;
  if (!canReadRdbVersion(versionOfPayload(payload), rules.relaxed === true)) return -1;
  if (rules.skipsChecksum) return versionAt;
  crc.reset().update(payload, 0, versionAt + 2);
  return crc.equals(payload, versionAt + 2) ? versionAt : -1;
}
