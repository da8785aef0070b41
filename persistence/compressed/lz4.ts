/**
 * Reads and writes an LZ4 frame. `lz4js` does the blocks; its own reader of frames does not stream, and gets linked blocks wrong.
 *
 * Source: Collet, "LZ4 Frame Format Description", version 1.6.
 */
import lz4 from 'lz4js';
import { check, type FrameInput, type FrameWriter } from './frame.js';
import { Xxh32 } from './xxhash.js';

const MAGIC = 0x184d2204;
const Flag = {
  dictionary: 0x01,
  contentChecksum: 0x04,
  contentSize: 0x08,
  blockChecksums: 0x10,
  independentBlocks: 0x20,
} as const;
/** The bits of the version, which must be 1, and a reserved one. */
const VERSION_MASK = 0xc2;
const VERSION = 0x40;
const IS_STORED = 0x8000_0000;
/** How far back a match may reach, also into the blocks before. */
const WINDOW_BYTES = 64 * 1024;

const checksumOf = (bytes: Uint8Array) => new Xxh32().update(bytes).checksum;

function readHeader(input: FrameInput, verifies: boolean) {
  check(input(4).readUInt32LE() === MAGIC, 'it does not begin as one');
  const descriptor = input(2);
  const [flags = 0, sizes = 0] = descriptor;
  check((flags & VERSION_MASK) === VERSION && (sizes & 0xcf) === 0x40, 'its header is invalid');
  check((flags & Flag.dictionary) === 0, 'it needs a dictionary');
  const size = input(flags & Flag.contentSize ? 8 : 0);
  const expected = (checksumOf(Buffer.concat([descriptor, size])) >>> 8) & 0xff;
  check(input(1)[0] === expected || !verifies, 'wrong checksum of its header');
  const contentBytes = size.length === 0 ? null : Number(size.readBigUInt64LE());
  return { flags, contentBytes, maxBlockBytes: 2 ** (8 + 2 * (sizes >>> 4)) };
}

/** See `FrameReader`. */
export function* readLz4Frame(
  input: FrameInput,
  verifies: boolean,
): Generator<Uint8Array, boolean> {
  const { flags, contentBytes, maxBlockBytes } = readHeader(input, verifies);
  const hash = verifies && flags & Flag.contentChecksum ? new Xxh32() : null;
  // Each block is decoded behind the last bytes of those before it.
  const output = new Uint8Array(WINDOW_BYTES + maxBlockBytes);
  let totalBytes = 0;
  for (let head = input(4).readUInt32LE(); head !== 0; head = input(4).readUInt32LE()) {
    const length = head % IS_STORED;
    check(length <= maxBlockBytes, 'a block is too long');
    const block = input(length);
    const checksum = input(flags & Flag.blockChecksums ? 4 : 0);
    if (verifies && checksum.length > 0)
      check(checksum.readUInt32LE() === checksumOf(block), 'wrong checksum of a block');
    let end = WINDOW_BYTES + length;
    if (head >= IS_STORED) output.set(block, WINDOW_BYTES);
    else end = lz4.decompressBlock(block, output, 0, length, WINDOW_BYTES);
    check(end <= output.length, 'a block is invalid');
    const contents = output.subarray(WINDOW_BYTES, end);
    hash?.update(contents);
    totalBytes += contents.length;
    yield contents;
    output.copyWithin(0, end - WINDOW_BYTES, end);
  }
  check(
    contentBytes === null || contentBytes === totalBytes,
    'it has not the size that it announces',
  );
  const checksum = input(flags & Flag.contentChecksum ? 4 : 0);
  if (hash !== null)
    check(checksum.readUInt32LE() === hash.checksum, 'wrong checksum of its contents');
  return hash !== null;
}

/** The code for blocks of up to 64 KiB. */
const SMALLEST_BLOCKS = 0x40;
/** `lz4js` lets a match begin closer to the end of a block than the reference decoder accepts in a block of the full size. */
const WRITTEN_BLOCK_BYTES = WINDOW_BYTES - 64;
const HASH_SLOTS = 1 << 16;

function word(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

export function lz4Writer(hasChecksum: boolean): FrameWriter {
  const checksums = hasChecksum ? Flag.contentChecksum | Flag.blockChecksums : 0;
  const descriptor = Uint8Array.of(VERSION | Flag.independentBlocks | checksums, SMALLEST_BLOCKS);
  const header = [word(MAGIC), descriptor, Uint8Array.of(checksumOf(descriptor) >>> 8)];
  const hash = hasChecksum ? new Xxh32() : null;
  const table = new Uint32Array(HASH_SLOTS);
  return (bytes, isLast) => {
    const pieces = header.splice(0);
    for (let at = 0; at < bytes.length; at += WRITTEN_BLOCK_BYTES) {
      const plain = bytes.subarray(at, at + WRITTEN_BLOCK_BYTES);
      const packed = new Uint8Array(lz4.compressBound(plain.length));
      const length = lz4.compressBlock(plain, packed, 0, plain.length, table.fill(0));
      const isStored = length === 0 || length >= plain.length;
      const block = isStored ? plain : packed.subarray(0, length);
      pieces.push(word(block.length + (isStored ? IS_STORED : 0)), block);
      if (hash !== null) pieces.push(word(checksumOf(block)));
    }
    hash?.update(bytes);
    if (isLast) pieces.push(word(0), ...(hash === null ? [] : [word(hash.checksum)]));
    return pieces;
  };
}
