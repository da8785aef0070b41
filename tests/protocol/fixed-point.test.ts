import t from 'tap';
import { formatDecimals, formatFixed, toFixed } from '../../protocol/bytes/doubles.js';
import { addInFixedPoint } from '../../protocol/bytes/fixed-point.js';
import {
  addLongDoubles,
  formatLongDouble,
  parseLongDouble,
} from '../../protocol/bytes/long-double.js';
import { runSize } from '../helpers/long-run.js';
import { oneOf, seeded } from '../helpers/seeded.js';

const COUNT = Number(process.env.COUNT ?? runSize(10_000, 200_000));

const range = (text) => [Buffer.from(`9${text}9`), 1, text.length + 1];
const fast = (a, b) => addInFixedPoint(...range(a), ...range(b));
const exact = (a, b) =>
  formatLongDouble(addLongDoubles(parseLongDouble(...range(a)), parseLongDouble(...range(b))));

t.test('sums in fixed point equal those in BigInt', async (t) => {
  const random = seeded(t);
  const digits = (count) => {
    const alphabet = [...oneOf(random, ['0123456789', '0', '9', '09', '0005'])];
    return Array.from({ length: count }, () => oneOf(random, alphabet)).join('');
  };
  const number = () => {
    const whole = random.int(2) ? digits(1 + random.int(15)) : 2 ** random.int(49) - random.int(2);
    // Multiples of 2^-18 have 18 decimals, and so cause ties in parsing, adding and printing.
    const binary = (random.int(2 ** 18) / 2 ** 18).toFixed(18).slice(1);
    const fraction = oneOf(random, ['', binary, `.${digits(random.int(19))}`, `.${digits(18)}`]);
    return oneOf(random, ['', '-']) + oneOf(random, [whole, whole, 0]) + fraction;
  };
  const wrong = [];
  let unsupported = 0;
  let total = '0';
  for (let i = 0; i < COUNT; i++) {
    const a = random.int(2) ? total : number();
    const b = random.int(8)
      ? number()
      : `-${a.slice(0, 2 + random.int(a.length))}`.replace('--', '');
    const found = fast(a, b);
    total = exact(a, b);
    if (found === null) unsupported++;
    else if (found !== total) wrong.push([a, b, found, total]);
  }
  t.strictSame(wrong.slice(0, 5), []);
  t.ok(unsupported < COUNT / 10, `${unsupported} sums were left to BigInt`);
});

t.test('other numbers and invalid text are left to the general code', async (t) => {
  const others = [
    '',
    '-',
    '.',
    '.5',
    '+1',
    '1e3',
    '0x1',
    'inf',
    ' 1',
    '1 ',
    '1.2.3',
    '--1',
    '1.-2',
  ];
  for (const text of [...others, '1'.repeat(16), `0.${'1'.repeat(19)}`, '0.00000001']) {
    t.strictSame([fast(text, '1'), fast('1', text)], [null, null], text);
  }
});

t.test('toFixed equals the method of numbers', async (t) => {
  const random = seeded(t);
  const values = [0, -0, -1e-9, -1.5, 0.125, 1.005, 0.995, 2 ** 52, 1e21, Infinity, Number.NaN];
  for (let i = 0; i < COUNT / 10; i++) {
    values.push(random.int(100_000) / 1000, random.unit() * 10 ** (random.int(24) - 6));
  }
  for (const decimals of [0, 1, 2, 4, 6, 8, 9, 17, 30]) {
    t.strictSame(
      values.filter((value) => toFixed(value, decimals) !== value.toFixed(decimals)),
      [],
    );
  }
});

t.test('coordinates are printed as by the general code', async (t) => {
  const random = seeded(t);
  const values = [0, -0, -1e-30, 1e15, 1e22];
  for (let i = 0; i < COUNT / 10; i++) {
    values.push(random.int(2 ** 26) / 2 ** 18, (random.unit() - 0.5) * 10 ** (random.int(30) - 13));
  }
  const general = (value) =>
    formatFixed(value, 17)
      .replace(/\.?0*$/, '')
      .replace(/^-0$/, '0');
  t.strictSame(
    values.filter((value) => formatDecimals(value) !== general(value)),
    [],
  );
});
