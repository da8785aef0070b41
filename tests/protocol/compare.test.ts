import t from 'tap';
import { viewOf, withView } from '../../protocol/bytes/byte-views.js';
import {
  commonPrefixLength,
  compareBytes,
  compareWords,
  equalBytes,
  equalWords,
  NATIVE_COMPARE_BYTES,
  Needle,
} from '../../protocol/bytes/compare.js';
import { oneOf, seeded } from '../helpers/seeded.js';

const range = (length: number) => Array.from({ length }, (_, i) => i);
const THRESHOLDS = [0.25, 1, 2, 4].map((factor) => factor * NATIVE_COMPARE_BYTES);
const LENGTHS = [...range(37), ...THRESHOLDS.flatMap((length) => [length - 1, length, length + 1])];
const ARRAYS = {
  viewed: (length) => withView(Buffer.alloc(length)),
  shared: (length) => withView(Buffer.from(new SharedArrayBuffer(length))),
  plain: (length) => new Uint8Array(length),
};

/** Returns the offsets of a difference at which a function is wrong. The ranges reach the ends of their arrays. */
function wrongOffsets(a, aAt: number, b, bAt: number, length: number): number[] {
  const [aView, bView, aPart, bPart] = [viewOf(a), viewOf(b), a.subarray(aAt), b.subarray(bAt)];
  for (let i = 0; i < length; i++) aPart[i] = bPart[i] = i * 37;
  return range(length + 1).filter((offset) => {
    // The next byte differs too, which shows a wrong byte order.
    const flip = () => {
      aPart[offset] ^= 0x80;
      if (aAt % 2 === 1) bPart[offset + 1] ^= 0x80;
    };
    flip();
    const order = Buffer.compare(aPart, bPart);
    const isRight =
      Math.sign(compareBytes(a, aAt, a.length, b, bAt, b.length)) === order &&
      Math.sign(compareBytes(a, aAt, aAt + offset, b, bAt, b.length)) ===
        Math.sign(offset - length) &&
      (length < 4 || compareWords(aView, aAt, bView, bAt, length, 0) === order * (offset + 1)) &&
      commonPrefixLength(a, aAt, b, bAt, length) === offset &&
      equalBytes(a, aAt, a.length, b, bAt, b.length) === (order === 0) &&
      equalWords(aView, aAt, bView, bAt, length) === (order === 0);
    flip();
    return !isRight;
  });
}

for (const [first, second] of [
  ['shared', 'viewed'],
  ['viewed', 'plain'],
  ['plain', 'plain'],
]) {
  t.test(`comparisons agree with Buffer.compare: ${first} and ${second}`, async (t) => {
    const wrong = LENGTHS.flatMap((length) =>
      range(16).flatMap((alignments) => {
        const [aAt, bAt] = [alignments & 3, alignments >> 2];
        const [a, b] = [ARRAYS[first](aAt + length), ARRAYS[second](bAt + length)];
        return wrongOffsets(a, aAt, b, bAt, length).map((offset) => ({ length, aAt, bAt, offset }));
      }),
    );
    t.strictSame(wrong.slice(0, 5), []);
  });
}

t.test('a needle finds its string wherever earlier candidates differed', async (t) => {
  const random = seeded(t);
  const wrong = LENGTHS.filter((length) => {
    const sought = Buffer.from(range(length + 1).map(() => random.int(256)));
    const needle = new Needle(sought, 1, sought.length);
    return range(60).some(() => {
      const candidate = oneOf(random, Object.values(ARRAYS))(length + 3);
      candidate.set(sought, 1);
      candidate[2 + random.int(length + 1)] ^= random.int(2);
      const end = length + oneOf(random, [2, 2, 2, 3]);
      return (
        needle.equals(candidate, 2, end) !== sought.subarray(1).equals(candidate.subarray(2, end))
      );
    });
  });
  t.strictSame(wrong, []);
});
