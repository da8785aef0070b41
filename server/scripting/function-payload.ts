/** FUNCTION DUMP and RESTORE: the source code of all libraries in RDB format, with a footer. */
import type { LzfCompressor } from '../../datatypes/store/encodings/lzf.js';
import {
  checkDumpPayload,
  type FooterRules,
  finishDump,
} from '../../persistence/rdb/dump-payload.js';
import { Opcode } from '../../persistence/rdb/opcodes.js';
import { RdbReader } from '../../persistence/rdb/reader.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import {
  BROKEN_FUNCTION_PAYLOAD,
  NOT_A_FUNCTION_PAYLOAD,
  OLD_FUNCTION_PAYLOAD,
} from '../../protocol/refusals/functions.js';
import { BAD_PAYLOAD_FOOTER } from '../../protocol/refusals/keys.js';

/** @param sources - Source code of each library, one character per byte. */
export function dumpLibraries(sources: Iterable<string>, compressor: LzfCompressor): Uint8Array {
  const out = new RdbWriter(compressor);
  for (const source of sources) {
    out.byte(Opcode.function2);
    out.string(Buffer.from(source, 'latin1'));
  }
  return finishDump(out);
}

/**
 * Returns the source code of each library, one character per byte. Libraries are read one at a time, so an invalid one
 * throws during the iteration.
 *
 * @throws {Refusal} When `payload` does not come from FUNCTION DUMP.
 */
export function readLibraries(payload: Uint8Array, rules: FooterRules): Iterable<string> {
  const end = checkDumpPayload(payload, rules);
  if (end < 0) throw BAD_PAYLOAD_FOOTER;
  return readUpTo(payload, end);
}

function* readUpTo(payload: Uint8Array, end: number): Iterable<string> {
  // The reader's end includes the footer: as in Valkey, a string whose length is wrong may extend into it.
  const reader = new RdbReader().point(payload, 0, payload.length);
  while (reader.at < end) {
    const opcode = reader.byte();
    if (opcode === Opcode.functionPreview) throw OLD_FUNCTION_PAYLOAD;
    if (opcode !== Opcode.function2) throw NOT_A_FUNCTION_PAYLOAD;
    const source = reader.string();
    if (source === null) throw BROKEN_FUNCTION_PAYLOAD;
    yield Buffer.from(source).toString('latin1');
  }
}
