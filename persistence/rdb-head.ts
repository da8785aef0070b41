/** Reads the start of an RDB file without loading it. */

import { type Disk, type DiskFile, unlessMissing, withFile } from './disk.js';
import { HEAD_BYTES, Opcode } from './rdb/opcodes.js';
import { RdbReader } from './rdb/reader.js';
import { RdbFile } from './rdb-file.js';
import { RdbFailure } from './rdb-load.js';

/** The auxiliary fields that matter here are within so many bytes of an RDB file's start. */
const RDB_HEAD_BYTES = 4096;

/** What the start of an RDB file says. */
export interface DumpHead {
  readonly isEmpty: boolean;
  readonly savedAtSeconds: number;
  readonly position: { readonly id: string; readonly offset: number } | null;
}

/** Null if the file is missing. @throws {Error} The disk's error. */
export function headOf(disk: Disk, path: string): DumpHead | null {
  const bytes = unlessMissing(() => withFile(disk, path, 'r', headIn));
  if (bytes === null) return null;
  const reader = new RdbReader();
  reader.point(bytes, HEAD_BYTES, bytes.length);
  const text = () => Buffer.from(reader.string() ?? []).toString('latin1');
  const fields = new Map<string, string>();
  let opcode = reader.byte();
  for (; opcode === Opcode.aux && !reader.failed; opcode = reader.byte())
    fields.set(text(), text());
  const id = fields.get('repl-id');
  return {
    isEmpty: opcode === Opcode.end,
    savedAtSeconds: Number(fields.get('ctime') ?? 0),
    position: id === undefined ? null : { id, offset: Number(fields.get('repl-offset')) },
  };
}

/** Empty if a compressed file is damaged, which loading reports. */
function headIn(file: DiskFile): Buffer {
  try {
    return new RdbFile(file, false).head(RDB_HEAD_BYTES);
  } catch (error) {
    if (error instanceof RdbFailure) return Buffer.alloc(0);
    throw error;
  }
}
