/** Error replies of MIGRATE. */
import { refusal } from './refusal.js';

export const KEYS_AND_KEY = refusal(
  'ERR',
  'When using MIGRATE KEYS option, the key argument must be set to the empty string',
);
/** The connection could not be opened. The text is that of Valkey, "client" included. */
export const TARGET_UNREACHABLE = refusal('IOERR', 'error or timeout connecting to the client');

/** The connection failed while keys were sent. */
export const TARGET_LOST = {
  writing: refusal('IOERR', 'error or timeout writing to target instance'),
  reading: refusal('IOERR', 'error or timeout reading to target instance'),
} as const;

/** @param error - The error reply of the other server, without `-`. */
export const refusedByTarget = (error: string) =>
  refusal('ERR', `Target instance replied with error: ${error}`);

/** Valkey has no such reply: it would wait for the other server. */
export const CANNOT_WAIT = refusal(
  'ERR',
  'MIGRATE is not possible in a script that is being debugged, or in an append-only file',
);
