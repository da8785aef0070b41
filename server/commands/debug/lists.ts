/** DEBUG LISTPACK, QUICKLIST and QUICKLIST-PACKED-THRESHOLD. */
import { listsOf } from '../../../datatypes/list/value.js';
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { Encoding } from '../../../datatypes/store/entry.js';
import { parseMemory } from '../../../protocol/bytes/memory-sizes.js';
import { NO_SUCH_KEY } from '../../../protocol/refusals/common.js';
import {
  BAD_PACKED_THRESHOLD,
  NOT_A_LISTPACK,
  NOT_A_QUICKLIST,
} from '../../../protocol/refusals/server.js';
import type { ServerCall } from '../../server.js';

/** Valkey's limit: slightly less than 4 GiB. */
const MAX_THRESHOLD_BYTES = 2 ** 32 - 2 ** 20;

/** The entry of the key in argument 2, or NONE if its encoding is another. @throws {Refusal} NO_SUCH_KEY. */
function entryWith(call: ServerCall, encoding: Encoding): Ref {
  const ref = call.db.peek(call.buffer, call.start(2), call.end(2));
  if (ref === NONE) throw NO_SUCH_KEY;
  return call.keyspace.entries.encoding(ref) === encoding ? ref : NONE;
}

/** Writes to the log what Valkey writes to its standard output. */
export function debugListpack(call: ServerCall): void {
  const ref = entryWith(call, Encoding.listpack);
  if (ref === NONE) throw NOT_A_LISTPACK;
  const listpack = listsOf(call.keyspace).packed(ref);
  call.server.context.log.notice(
    `Listpack: ${listpack.byteLength} bytes, ${listpack.count} elements`,
  );
  call.reply.simple('Listpack structure printed on stdout');
}

export function debugQuicklist(call: ServerCall): void {
  const ref = entryWith(call, Encoding.quicklist);
  const list = ref === NONE ? null : listsOf(call.keyspace).large(ref);
  if (list === null) throw NOT_A_QUICKLIST;
  const { log } = call.server.context;
  log.notice(`Quicklist: ${list.length} elements, ${list.size} nodes`);
  for (let i = 0; i < list.size; i++) {
    const { count, bytes, isPlain, compressedBytes: packedBytes } = list.node(i);
    const kind = isPlain ? 'plain' : 'packed';
    log.notice(`Node ${i}: ${kind}, ${count} elements, ${bytes} bytes, ${packedBytes} compressed`);
  }
  call.reply.simple('Quicklist structure printed on stdout');
}

export function setPackedThreshold(call: ServerCall): void {
  const bytes = parseMemory(call.text(2));
  if (bytes === null || bytes < 0n || bytes > MAX_THRESHOLD_BYTES) throw BAD_PACKED_THRESHOLD;
  listsOf(call.keyspace).nodes.plainFrom = Number(bytes);
  call.reply.ok();
}
