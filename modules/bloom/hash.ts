/**
 * The bits of an item in a Bloom filter. They must be those of valkey-bloom, as filters are exchanged with it.
 *
 * The message is the item's length as 8 bytes, little-endian, then the item. `h0` and `h1` are its SipHash-1-3 under
 * the two halves of the filter's seed. Hash `i` is `h0`, `h1`, then `(h0 + i * h1) mod 2^64 mod (2^64 - 59)`.
 *
 * Numbers of 64 bits are pairs of 32-bit halves. Source: Aumasson, Bernstein, "SipHash: a fast short-input PRF" (2012).
 */

export const SEED_BYTES = 32;
const SEED_WORDS = SEED_BYTES / 4;
/** The low half of 2^64 - 59. */
const PRIME_LOW = 0xffff_ffc5;
const FINAL_ROUNDS = 3;

export class ItemHash {
  private item: Uint8Array = new Uint8Array(0);
  private start = 0;
  private end = 0;
  private isHashed = false;
  private readonly seed = new Int32Array(SEED_WORDS);
  /** `h0` and `h1`, each with its low half first. */
  private readonly hashes = new Uint32Array(4);

  /** Turns to the item `bytes[start, end)`. */
  of(bytes: Uint8Array, start: number, end: number): this {
    this.item = bytes;
    this.start = start;
    this.end = end;
    this.isHashed = false;
    return this;
  }

  /** Hashes the item with the seed at `view[at]`, unless that is done: filters of one key usually share their seed. */
  useSeed(view: DataView, at: number): void {
    const { seed } = this;
    for (let i = 0; i < SEED_WORDS; i++) {
      const word = view.getInt32(at + 4 * i, true);
      if (word !== seed[i]) this.isHashed = false;
      seed[i] = word;
    }
    if (this.isHashed) return;
    this.sipHash(0);
    this.sipHash(1);
    this.isHashed = true;
  }

  /**
   * Looks at the item's `count` bits among the `bitCount` from `bytes[at]` on, and sets them if `sets`. Returns whether
   * all of them were set before.
   */
  probe(bytes: Uint8Array, at: number, bitCount: number, count: number, sets: boolean): boolean {
    const { hashes } = this;
    const stepLow = hashes[2] as number;
    const stepHigh = hashes[3] as number;
    let sumLow = hashes[0] as number;
    let sumHigh = hashes[1] as number;
    let wereSet = true;
    for (let i = 0; i < count; i++) {
      let low = i === 1 ? stepLow : sumLow;
      let high = i === 1 ? stepHigh : sumHigh;
      if (i > 1 && high === 0xffff_ffff && low >= PRIME_LOW) {
        low -= PRIME_LOW;
        high = 0;
      }
      // In two steps, so that no number exceeds 2^53.
      const upper = remainder(high * 0x1_0000 + (low >>> 16), bitCount);
      const bit = remainder(upper * 0x1_0000 + (low & 0xffff), bitCount);
      const byte = at + Math.floor(bit / 8);
      const mask = 1 << (bit & 7);
      if (((bytes[byte] as number) & mask) === 0) {
        if (!sets) return false;
        wereSet = false;
        bytes[byte] = (bytes[byte] as number) | mask;
      }
      sumLow += stepLow;
      sumHigh = (sumHigh + stepHigh + (sumLow > 0xffff_ffff ? 1 : 0)) >>> 0;
      sumLow >>>= 0;
    }
    return wereSet;
  }

  /** Computes `h0` or `h1`. The state is `a` to `d`, each as a low and a high half. */
  private sipHash(which: number): void {
    const { end, seed } = this;
    const key = 4 * which;
    let aL = (seed[key] as number) ^ 0x70736575;
    let aH = (seed[key + 1] as number) ^ 0x736f6d65;
    let bL = (seed[key + 2] as number) ^ 0x6e646f6d;
    let bH = (seed[key + 3] as number) ^ 0x646f7261;
    let cL = (seed[key] as number) ^ 0x6e657261;
    let cH = (seed[key + 1] as number) ^ 0x6c796765;
    let dL = (seed[key + 2] as number) ^ 0x79746573;
    let dH = (seed[key + 3] as number) ^ 0x74656462;
    const length = end - this.start;
    // The length, the whole words of the item, and a word with its last bytes.
    const words = 2 + (length >>> 3);
    for (let round = 0; round < words + FINAL_ROUNDS; round++) {
      let mL = 0;
      let mH = 0;
      if (round === 0) mL = length;
      else if (round < words) {
        const at = this.start + 8 * (round - 1);
        mL = this.wordAt(at);
        mH = this.wordAt(at + 4);
        if (round === words - 1) mH |= (length + 8) << 24;
      } else if (round === words) cL ^= 0xff;
      dL ^= mL;
      dH ^= mH;

      aH = (aH + bH + carry(aL, bL)) | 0;
      aL = (aL + bL) | 0;
      let t = bL;
      bL = ((bL << 13) | (bH >>> 19)) ^ aL;
      bH = ((bH << 13) | (t >>> 19)) ^ aH;
      t = aL;
      aL = aH;
      aH = t;
      cH = (cH + dH + carry(cL, dL)) | 0;
      cL = (cL + dL) | 0;
      t = dL;
      dL = ((dL << 16) | (dH >>> 16)) ^ cL;
      dH = ((dH << 16) | (t >>> 16)) ^ cH;
      aH = (aH + dH + carry(aL, dL)) | 0;
      aL = (aL + dL) | 0;
      t = dL;
      dL = ((dL << 21) | (dH >>> 11)) ^ aL;
      dH = ((dH << 21) | (t >>> 11)) ^ aH;
      cH = (cH + bH + carry(cL, bL)) | 0;
      cL = (cL + bL) | 0;
      t = bL;
      bL = ((bL << 17) | (bH >>> 15)) ^ cL;
      bH = ((bH << 17) | (t >>> 15)) ^ cH;
      t = cL;
      cL = cH;
      cH = t;

      aL ^= mL;
      aH ^= mH;
    }
    this.hashes[2 * which] = aL ^ bL ^ cL ^ dL;
    this.hashes[2 * which + 1] = aH ^ bH ^ cH ^ dH;
  }

  /** Four bytes of the item, little-endian; zeros beyond its end. */
  private wordAt(at: number): number {
    const { item } = this;
    let word = 0;
    for (let i = Math.min(this.end, at + 4) - 1; i >= at; i--) {
      word = (word << 8) | (item[i] as number);
    }
    return word;
  }
}

/** The carry of adding two low halves. */
function carry(one: number, other: number): number {
  return ((one & other) | ((one | other) & ~((one + other) | 0))) >>> 31;
}

/** As `%` for whole numbers below 2^52, which V8 would leave to a slow library function. */
function remainder(dividend: number, divisor: number): number {
  return dividend - Math.floor(dividend / divisor) * divisor;
}
