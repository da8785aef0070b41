/** Writes a Zstandard frame with Node's library. */
import type { FrameWriter } from './frame.js';

const PIECE_BYTES = 128 * 1024;

/**
 * The part of a zlib stream that works synchronously. The public functions that do so end the frame after one buffer, and Valkey
 * reads only one frame.
 */
interface StreamInternals {
  readonly _handle: {
    writeSync(
      flush: number,
      ...buffers: [Uint8Array, number, number, Uint8Array, number, number]
    ): void;
  };
  /** After a write: the room that is left in the output, and the bytes that are left of the input. */
  readonly _writeState: Uint32Array;
}

export function zstdWriter(hasChecksum: boolean): FrameWriter {
  const { constants, createZstdCompress } = process.getBuiltinModule('node:zlib');
  const stream = createZstdCompress({
    params: { [constants.ZSTD_c_checksumFlag]: Number(hasChecksum) },
  });
  const { _handle: handle, _writeState: left } = stream as unknown as StreamInternals;
  const piece = Buffer.allocUnsafeSlow(PIECE_BYTES);
  return (bytes, isLast) => {
    const flush = isLast ? constants.ZSTD_e_end : constants.ZSTD_e_continue;
    const pieces: Uint8Array[] = [];
    for (let rest = bytes.length, room = 0; rest > 0 || room === 0;) {
      handle.writeSync(flush, bytes, bytes.length - rest, rest, piece, 0, PIECE_BYTES);
      if (stream.errored) throw stream.errored;
      [room = 0, rest = 0] = left;
      pieces.push(Uint8Array.prototype.slice.call(piece, 0, PIECE_BYTES - room));
    }
    if (isLast) stream.close();
    return pieces;
  };
}
