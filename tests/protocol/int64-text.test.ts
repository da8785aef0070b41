import t from 'tap';
import { withView } from '../../protocol/bytes/byte-views.js';
import { formatDouble, parseUsualDecimal } from '../../protocol/bytes/doubles.js';
import { exactDigits, grisuDigits } from '../../protocol/bytes/grisu.js';
import { Int64, isInt64, writeInt64Text } from '../../protocol/bytes/int64-text.js';
import { runSize } from '../helpers/long-run.js';
import { seeded } from '../helpers/seeded.js';

/** The neighbors of powers, and of random multiples of 1, 10^9 and 2^32. */
function integers(t): bigint[] {
  const random = seeded(t);
  const powers = (base: bigint, length: number) =>
    Array.from({ length }, (_, i) => base ** BigInt(i));
  const drawn = Array.from({ length: runSize(1000, 50_000) }, () => {
    const value =
      ((BigInt(random.uint32()) << 32n) | BigInt(random.uint32())) >> BigInt(random.int(18));
    return [1n, 10n ** 9n, 2n ** 32n].map((unit) => value - (value % unit));
  });
  return [...powers(2n, 66), ...powers(10n, 21), ...drawn.flat()]
    .flatMap((value) => [value - 1n, value, value + 1n])
    .flatMap((value) => [value, -value]);
}

t.test('an int64 is parsed, stored and printed exactly', async (t) => {
  const [parsed, read, view, printed] = [
    new Int64(),
    new Int64(),
    new DataView(new ArrayBuffer(8)),
    withView(Buffer.alloc(21)),
  ];
  const isRight = (value: bigint) => {
    const text = Buffer.from(`7${value}7`);
    if (!parsed.parse(text, 1, text.length - 1)) return BigInt.asIntN(64, value) !== value;
    parsed.write(view, 0);
    read.read(view, 0);
    const end = writeInt64Text(read.rounded, read.low, printed, 1);
    return (
      view.getBigInt64(0, true) === value &&
      parsed.rounded === Number(value) &&
      printed.toString('latin1', 1, end) === `${value}`
    );
  };
  t.strictSame(
    integers(t).find((value) => !isRight(value)),
    undefined,
  );
});

t.test('an integer is printed exactly between its neighbors, with or without a view', async (t) => {
  const repeated = Array.from({ length: 1000 }, (_, n) => BigInt(n) * 1_001_001_001_001_001n);
  const values = [...integers(t), ...repeated].filter((one) => BigInt.asIntN(64, one) === one);
  for (const into of [Buffer.alloc(24), withView(Buffer.alloc(24))]) {
    const isWrong = (value: bigint) => {
      const end = writeInt64Text(
        Number(value),
        Number(BigInt.asIntN(32, value)),
        into.fill('.'),
        2,
      );
      return end !== `..${value}`.length || `${into}` !== `..${value}`.padEnd(24, '.');
    };
    t.equal(values.find(isWrong), undefined);
  }
});

t.test('only canonical text is an int64', async (t) => {
  const digits = '1234567890123456789';
  const damaged = [...digits].flatMap((_, i) =>
    [...'/: +'].map((wrong) => digits.slice(0, i) + wrong + digits.slice(i + 1)),
  );
  const padded = ['0', '-0', '--'].map((prefix) => prefix + digits.slice(2));
  const texts = [digits, '', '-', '-0', ...padded, ...damaged];
  t.strictSame(
    texts.filter((text) => isInt64(Buffer.from(text), 0, text.length)),
    [digits],
  );
});

t.test(
  '64-bit scores are parsed without the fallback, and printed with the exact digits',
  async (t) => {
    const whole = ({ upper, lower, exponent }) =>
      (BigInt(upper) * 10n ** 9n + BigInt(lower)) * 10n ** BigInt(exponent + 30);
    const isRight = (value: bigint) => {
      const [text, score] = [Buffer.from(`${value}`), Number(value)];
      const size = Math.abs(score);
      if (size < 1e19 && parseUsualDecimal(text, 0, text.length) !== score) return false;
      if (size <= 2 ** 62 && formatDouble(score) !== `${BigInt(score)}`) return false;
      return size === 0 || whole(grisuDigits(size)) === whole(exactDigits(size));
    };
    t.strictSame(
      integers(t).find((value) => !isRight(value)),
      undefined,
    );
  },
);
