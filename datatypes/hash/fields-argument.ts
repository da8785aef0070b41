/** Reads `FIELDS numfields field...`, an argument that many hash commands share. */
import { equalsIgnoreCase } from '../../protocol/bytes/bytes.js';
import { BAD_NUMFIELDS } from '../../protocol/refusals/collections.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { Call } from '../command/call.js';

/** The index of FIELDS, searched from argument `from` on. @throws {Refusal} BAD_NUMFIELDS when there is none. */
export function findFields(call: Call, from: number): number {
  for (let i = from; i < call.argc - 1; i++) if (call.is(i, 'fields')) return i;
  throw BAD_NUMFIELDS;
}

/** Valkey 9.1.0 to 9.1.2 mistake such a key for the option of HSETEX, also as replicas and in an AOF. */
export function isNamedFields(key: Uint8Array): boolean {
  return equalsIgnoreCase(key, 0, key.length, 'fields');
}

/** @throws {Refusal} SYNTAX_ERROR unless argument `i` is FIELDS. */
export function requireFieldsAt(call: Call, i: number): void {
  if (!call.is(i, 'fields')) throw SYNTAX_ERROR;
}

/**
 * Reads the number after FIELDS, which is argument `fieldsAt`.
 *
 * @param step - Arguments per field: 2 if each has a value.
 * @throws {Refusal} NOT_AN_INTEGER, or `otherwise` when the number is not that of the fields that follow.
 */
export function readFieldCount(
  call: Call,
  fieldsAt: number,
  step: number,
  otherwise: Refusal = BAD_NUMFIELDS,
): number {
  const count = call.int(fieldsAt + 1);
  if (count < 1 || count * step !== call.argc - fieldsAt - 2) throw otherwise;
  return count;
}
