/** Tables work with any hash function, so only a model shows that the unrolled one is still HalfSipHash-1-3. */
import t from 'tap';
import { HashFunction } from '../../../datatypes/store/hash-function.js';
import { seeded } from '../../helpers/seeded.js';

const rotated = (word: number, bits: number) => (word << bits) | (word >>> (32 - bits));

function modelHash(key0: number, key1: number, message: Buffer): number {
  const v = Uint32Array.of(key0, key1, key0 ^ 0x6c796765, key1 ^ 0x74656462);
  const mix = (a: number, b: number, bits: number) => {
    v[a] += v[b];
    v[b] = rotated(v[b], bits) ^ v[a];
  };
  const round = () => {
    mix(0, 1, 5);
    mix(2, 3, 8);
    v[0] = rotated(v[0], 16);
    mix(0, 3, 7);
    mix(2, 1, 13);
    v[2] = rotated(v[2], 16);
  };
  const padding = Buffer.alloc(3 - (message.length % 4));
  const padded = Buffer.concat([message, padding, Buffer.of(message.length)]);
  for (let at = 0; at < padded.length; at += 4) {
    v[3] ^= padded.readUInt32LE(at);
    round();
    v[0] ^= padded.readUInt32LE(at);
  }
  v[2] ^= 0xff;
  for (let i = 0; i < 3; i++) round();
  return (v[1] ^ v[3]) >>> 0;
}

t.test('the hash agrees with the model, for all lengths of the last word', async (t) => {
  const random = seeded(t);
  const bytes = Buffer.from(Array.from({ length: 300 }, () => random.int(256)));
  for (const length of [0, 1, 2, 3, 4, 5, 6, 7, 8, 255, 256, 257]) {
    const [key0, key1, start] = [random.uint32(), random.uint32(), random.int(8)];
    t.equal(
      new HashFunction(key0, key1, random).hash(bytes, start, start + length),
      modelHash(key0, key1, bytes.subarray(start, start + length)),
    );
  }
});
