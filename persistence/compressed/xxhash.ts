/**
 * XXH32 and XXH64 with the seed 0, of bytes that come in pieces: the checksums of LZ4 and Zstandard frames.
 *
 * Source: Collet, "xxHash fast digest algorithm", version 0.2.0.
 */

const LANES = 4;

/** Hands whole stripes to `consume`, and keeps the bytes after the last one. */
abstract class StripedHash {
  protected length = 0;
  private readonly stripeBytes: number;
  private rest: Uint8Array = new Uint8Array(0);

  constructor(stripeBytes: number) {
    this.stripeBytes = stripeBytes;
  }

  update(piece: Uint8Array): this {
    const bytes = this.rest.length === 0 ? piece : Buffer.concat([this.rest, piece]);
    const end = bytes.length - (bytes.length % this.stripeBytes);
    this.consume(new DataView(bytes.buffer, bytes.byteOffset, end));
    this.rest = Uint8Array.from(bytes.subarray(end));
    this.length += piece.length;
    return this;
  }

  /** The lower 32 bits of the hash, which is what both formats store. */
  get checksum(): number {
    return this.finish(new DataView(this.rest.buffer), this.length >= this.stripeBytes);
  }

  protected abstract consume(stripes: DataView): void;
  protected abstract finish(rest: DataView, hasStripes: boolean): number;
}

const [P1, P2, P3, P4, P5] = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1];
const rotate32 = (value: number, bits: number) => (value << bits) | (value >>> (32 - bits));
const { imul } = Math;

export class Xxh32 extends StripedHash {
  private readonly lanes = Int32Array.of(P1 + P2, P2, 0, -P1);

  constructor() {
    super(LANES * 4);
  }

  protected consume(stripes: DataView): void {
    const { lanes } = this;
    for (let at = 0, end = stripes.byteLength; at < end; at += 4) {
      const lane = (at >>> 2) % LANES;
      const sum = (lanes[lane] as number) + imul(stripes.getInt32(at, true), P2);
      lanes[lane] = imul(rotate32(sum, 13), P1);
    }
  }

  protected finish(rest: DataView, hasStripes: boolean): number {
    const [a = 0, b = 0, c = 0, d = 0] = this.lanes;
    const merged = rotate32(a, 1) + rotate32(b, 7) + rotate32(c, 12) + rotate32(d, 18);
    let hash = ((hasStripes ? merged : P5) + this.length) | 0;
    let at = 0;
    for (; at + 4 <= rest.byteLength; at += 4) {
      hash = imul(rotate32(hash + imul(rest.getInt32(at, true), P3), 17), P4);
    }
    for (; at < rest.byteLength; at++) {
      hash = imul(rotate32(hash + imul(rest.getUint8(at), P5), 11), P1);
    }
    hash = imul(hash ^ (hash >>> 15), P2);
    hash = imul(hash ^ (hash >>> 13), P3);
    return (hash ^ (hash >>> 16)) >>> 0;
  }
}

const Q1 = 0x9e3779b185ebca87n;
const Q2 = 0xc2b2ae3d27d4eb4fn;
const Q3 = 0x165667b19e3779f9n;
const Q4 = 0x85ebca77c2b2ae63n;
const Q5 = 0x27d4eb2f165667c5n;
const u64 = (value: bigint) => BigInt.asUintN(64, value);
const rotate64 = (value: bigint, bits: bigint) => u64(value << bits) | (u64(value) >> (64n - bits));

/** Written so that V8 compiles it to 64-bit arithmetic. */
function round64(lane: bigint, word: bigint): bigint {
  const sum = BigInt.asUintN(64, lane + word * Q2);
  return BigInt.asUintN(64, ((sum << 31n) | (sum >> 33n)) * Q1);
}

export class Xxh64 extends StripedHash {
  private readonly lanes = BigUint64Array.of(Q1 + Q2, Q2, 0n, -Q1);

  constructor() {
    super(LANES * 8);
  }

  protected consume(stripes: DataView): void {
    const { lanes } = this;
    for (let at = 0, end = stripes.byteLength; at < end; at += 8) {
      const lane = (at >>> 3) % LANES;
      lanes[lane] = round64(lanes[lane] as bigint, stripes.getBigUint64(at, true));
    }
  }

  protected finish(rest: DataView, hasStripes: boolean): number {
    const [a = 0n, b = 0n, c = 0n, d = 0n] = this.lanes;
    let hash = rotate64(a, 1n) + rotate64(b, 7n) + rotate64(c, 12n) + rotate64(d, 18n);
    for (const lane of this.lanes) hash = (hash ^ round64(0n, lane)) * Q1 + Q4;
    hash = (hasStripes ? hash : Q5) + BigInt(this.length);
    let at = 0;
    for (; at + 8 <= rest.byteLength; at += 8) {
      hash = rotate64(hash ^ round64(0n, rest.getBigUint64(at, true)), 27n) * Q1 + Q4;
    }
    for (; at + 4 <= rest.byteLength; at += 4) {
      hash = rotate64(hash ^ (BigInt(rest.getUint32(at, true)) * Q1), 23n) * Q2 + Q3;
    }
    for (; at < rest.byteLength; at++) {
      hash = rotate64(hash ^ (BigInt(rest.getUint8(at)) * Q5), 11n) * Q1;
    }
    hash = u64((hash ^ (u64(hash) >> 33n)) * Q2);
    hash = u64((hash ^ (hash >> 29n)) * Q3);
    return Number(BigInt.asUintN(32, hash ^ (hash >> 32n)));
  }
}
