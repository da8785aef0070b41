/**
 * Size classes: the sizes of the arena's blocks, in bytes.
 *
 * They are 16 bytes apart up to 256, then there are four for each doubling up to 256 KiB (320, 384, 448, 512, 640 ...),
 * so at most a fifth of a block is unused. A larger block is rounded up to a multiple of 4 KiB.
 */

export const SIZE_CLASSES = 56;
const MAX_CLASS_BYTES = 256 * 1024;

const EXACT_CLASSES = 16;
const MAX_EXACT_BYTES = 256;
const LARGE_BLOCK_ROUNDING_BYTES = 4096;

/** The class with the smallest blocks that hold `bytes` bytes, up to `MAX_CLASS_BYTES`. */
export function sizeClassOf(bytes: number): number {
  if (bytes <= MAX_EXACT_BYTES) return bytes <= 16 ? 0 : ((bytes + 15) >>> 4) - 1;
  const last = bytes - 1;
  const shift = 31 - Math.clz32(last);
  return EXACT_CLASSES + ((shift - 8) << 2) + ((last >>> (shift - 2)) & 3);
}

/** The size of a class's blocks. */
export function sizeClassBytes(sizeClass: number): number {
  if (sizeClass < EXACT_CLASSES) return (sizeClass + 1) << 4;
  const step = sizeClass - EXACT_CLASSES;
  return (5 + (step & 3)) << (6 + (step >>> 2));
}

/** The size of the block that `Arena.allocate(bytes)` returns. */
export function blockBytesFor(bytes: number): number {
  if (bytes <= MAX_CLASS_BYTES) return sizeClassBytes(sizeClassOf(bytes));
  return Math.ceil(bytes / LARGE_BLOCK_ROUNDING_BYTES) * LARGE_BLOCK_ROUNDING_BYTES;
}
