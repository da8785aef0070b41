/**
 * An RDB file that is compressed as a whole, as in Valkey 9.2. It begins with an envelope of seven bytes: `VCS`, the version 1, the
 * codec, 0, and 1 for RDB. One frame of that codec follows.
 */
import type { FrameReader, FrameWriter } from './frame.js';
import { lz4Writer, readLz4Frame } from './lz4.js';
import { readZstdFrame } from './zstd.js';
import { zstdWriter } from './zstd-writer.js';

export const ENVELOPE_MAGIC = 'VCS';
export const ENVELOPE_BYTES = 7;

export interface Codec {
  readonly name: string;
  /** As a byte string. */
  readonly envelope: string;
  readonly read: FrameReader;
  writer(hasChecksum: boolean): FrameWriter;
}

/** By the value of `rdbcompression`. */
export const CODECS: ReadonlyMap<string, Codec> = new Map([
  ['lz4', { name: 'LZ4', envelope: 'VCS\x01\x01\x00\x01', read: readLz4Frame, writer: lz4Writer }],
  [
    'zstd',
    { name: 'Zstd', envelope: 'VCS\x01\x02\x00\x01', read: readZstdFrame, writer: zstdWriter },
  ],
]);

/** Returns a function that turns each piece of an RDB into the next bytes of the file, in memory of their own. */
export function fileWriter(
  codec: Codec,
  hasChecksum: boolean,
): (bytes: Uint8Array, isLast: boolean) => Uint8Array {
  const write = codec.writer(hasChecksum);
  const before = [Buffer.from(codec.envelope, 'latin1')];
  return (bytes, isLast) => Buffer.concat([...before.splice(0), ...write(bytes, isLast)]);
}
