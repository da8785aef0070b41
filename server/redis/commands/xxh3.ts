/**
 * XXH3, 64 bits wide, with the default secret and no seed: the hash of DIGEST.
 * Source: Collet, "xxHash fast digest algorithm" (specification 0.2).
 */
import { ownText } from '../../../protocol/bytes/byte-views.js';

const SECRET = ownText(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
    'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
    '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
);
const PRIME32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn] as const;
const PRIME64 = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
] as const;
const [MIX_1, MIX_2] = [0x165667919e3779f9n, 0x9fb21c651e98df25n];
const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;
const LANES = 8;

const u64 = (value: bigint) => BigInt.asUintN(64, value);
const secretAt = (at: number) => SECRET.readBigUInt64LE(at);
const rotated = (value: bigint, bits: bigint) => u64(value << bits) | (value >> (64n - bits));
const shifted = (value: bigint, bits: bigint) => value ^ (value >> bits);
const avalanche = (value: bigint) => shifted(u64(shifted(u64(value), 37n) * MIX_1), 32n);
/** The halves of the product of 128 bits, combined. */
const folded = (one: bigint, other: bigint) => u64(one * other) ^ ((one * other) >> 64n);

/** As 16 hexadecimal digits. */
export function xxh3(bytes: Uint8Array): string {
  const input = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const { length } = input;
  const hash =
    length <= 16 ? hashSmall(input) : length <= 240 ? hashMedium(input) : hashLarge(input);
  return hash.toString(16).padStart(16, '0');
}

function avalancheOfXxh64(value: bigint): bigint {
  return shifted(u64(shifted(u64(shifted(value, 33n) * PRIME64[1]), 29n) * PRIME64[2]), 32n);
}

function hashSmall(input: Buffer): bigint {
  const { length } = input;
  const flip = (at: number) => secretAt(at) ^ secretAt(at + 8);
  if (length === 0) return avalancheOfXxh64(flip(56));
  if (length <= 3) {
    const [first, middle, last] = [0, length >> 1, length - 1].map((at) => input.readUInt8(at)) as [
      number,
      number,
      number,
    ];
    const combined = last | (length << 8) | (first << 16) | (middle << 24);
    return avalancheOfXxh64(
      BigInt((combined ^ SECRET.readInt32LE(0) ^ SECRET.readInt32LE(4)) >>> 0),
    );
  }
  if (length <= 8) {
    const combined =
      BigInt(input.readUInt32LE(length - 4)) | (BigInt(input.readUInt32LE(0)) << 32n);
    let value = combined ^ flip(8);
    value = u64((value ^ rotated(value, 49n) ^ rotated(value, 24n)) * MIX_2);
    return shifted(u64((value ^ ((value >> 35n) + BigInt(length))) * MIX_2), 28n);
  }
  const low = input.readBigUInt64LE(0) ^ flip(24);
  const high = input.readBigUInt64LE(length - 8) ^ flip(40);
  const swapped =
    input.readBigUInt64BE(0) ^ SECRET.readBigUInt64BE(24) ^ SECRET.readBigUInt64BE(32);
  return avalanche(BigInt(length) + swapped + high + folded(low, high));
}

function hashMedium(input: Buffer): bigint {
  const { length } = input;
  const mix = (at: number, secret: number) =>
    folded(
      input.readBigUInt64LE(at) ^ secretAt(secret),
      input.readBigUInt64LE(at + 8) ^ secretAt(secret + 8),
    );
  let sum = BigInt(length) * PRIME64[0];
  if (length <= 128) {
    for (let i = 0; 32 * i < length; i++) {
      sum += mix(16 * i, 32 * i) + mix(length - 16 * (i + 1), 32 * i + 16);
    }
    return avalanche(sum);
  }
  for (let i = 0; i < 8; i++) sum += mix(16 * i, 16 * i);
  sum = avalanche(sum);
  for (let i = 8; i < length >> 4; i++) sum += mix(16 * i, 16 * (i - 8) + 3);
  return avalanche(sum + mix(length - 16, 119));
}

/** V8 compiles the arithmetic on a `BigUint64Array` to machine words. */
function hashLarge(input: Buffer): bigint {
  const { length } = input;
  const data = new DataView(input.buffer, input.byteOffset, length);
  const secret = new DataView(SECRET.buffer, SECRET.byteOffset, SECRET.length);
  const sums = BigUint64Array.of(
    PRIME32[2],
    ...PRIME64.slice(0, 4),
    PRIME32[1],
    PRIME64[4],
    PRIME32[0],
  );
  const stripes = Math.floor((length - 1) / STRIPE_BYTES);
  for (let i = 0; i < stripes; i++) {
    accumulate(sums, data, i * STRIPE_BYTES, secret, 8 * (i % STRIPES_PER_BLOCK));
    if ((i + 1) % STRIPES_PER_BLOCK !== 0) continue;
    for (let lane = 0; lane < LANES; lane++) {
      sums[lane] = (shifted(sums[lane] as bigint, 47n) ^ secretAt(128 + 8 * lane)) * PRIME32[0];
    }
  }
  accumulate(sums, data, length - STRIPE_BYTES, secret, 121);
  const keyed = (lane: number) => (sums[lane] as bigint) ^ secretAt(11 + 8 * lane);
  let sum = BigInt(length) * PRIME64[0];
  for (let lane = 0; lane < LANES; lane += 2) sum += folded(keyed(lane), keyed(lane + 1));
  return avalanche(sum);
}

function accumulate(
  sums: BigUint64Array,
  data: DataView,
  at: number,
  secret: DataView,
  from: number,
) {
  for (let lane = 0; lane < LANES; lane++) {
    const [offset, key] = [at + 8 * lane, from + 8 * lane];
    const low = (data.getUint32(offset, true) ^ secret.getUint32(key, true)) >>> 0;
    const high = (data.getUint32(offset + 4, true) ^ secret.getUint32(key + 4, true)) >>> 0;
    sums[lane ^ 1] = BigInt.asUintN(
      64,
      (sums[lane ^ 1] as bigint) + data.getBigUint64(offset, true),
    );
    sums[lane] = BigInt.asUintN(64, (sums[lane] as bigint) + BigInt(low) * BigInt(high));
  }
}
