/** DUMP payloads for tests. */
import { finishDump } from '../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';

/** @param body - The value in RDB format. */
export function dumpPayload(type: number, body: Uint8Array): Uint8Array {
  const out = new RdbWriter(null);
  out.byte(type);
  out.raw(body);
  return finishDump(out);
}
