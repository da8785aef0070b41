/** DUMP payloads for tests. */
import { Crc64 } from '../../persistence/rdb/crc64.js';
import { finishDump, withOlderFooter } from '../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';

/** @param body - The value in RDB format. */
export function dumpPayload(type: number, body: Uint8Array): Uint8Array {
  const out = new RdbWriter(null);
  out.byte(type);
  out.raw(body);
  return finishDump(out);
}

const PATH_HASH_TYPE = 23;

/** Valkey 9.2 writes its newest RDB version into a payload, and we the oldest that has the type. This gives its reply ours. */
export function withOurRdbVersion(reply: Buffer): Buffer {
  const start = reply.indexOf('\n') + 1;
  const payload = reply.subarray(start, -2);
  if (reply[0] !== 0x24 || payload.length < 10 || payload.readUInt16LE(payload.length - 10) !== 81)
    return reply;
  const out = new RdbWriter(null);
  out.raw(payload.subarray(0, -10));
  const isPayload = payload.equals(finishDump(out, new Crc64(), 81));
  if (isPayload && payload[0] !== PATH_HASH_TYPE) payload.set(withOlderFooter(payload));
  return reply;
}
