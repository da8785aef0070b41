import t from 'tap';
import { copied, copyWords, viewOf, withView } from '../../protocol/bytes/byte-views.js';
import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';
import { concatParts, copyLong, moveBytes, zeroBytes } from '../../protocol/bytes/native-copy.js';
import { Request } from '../../protocol/request.js';
import { RequestCopies } from '../../protocol/request-copies.js';
import { oneOf, seeded } from '../helpers/seeded.js';

const SIZE = 50_000;
const LENGTHS = [0, 1, 3, 7, 64, 65, 255, 256, 511, 512, 513, 16_384, 16_385, 40_000];

const KINDS = {
  ordinary: () => Buffer.alloc(SIZE),
  mapped: () =>
    withView(Buffer.from(new SharedArrayBuffer(SIZE, { maxByteLength: SIZE }), 0, SIZE)),
  'unaligned shared': () => new Uint8Array(new SharedArrayBuffer(SIZE + 3), 3),
};

for (const [kind, make] of Object.entries(KINDS)) {
  t.test(`long copies in ${kind} memory equal those of typed arrays`, async (t) => {
    const random = seeded(t);
    const source = Buffer.from(Array.from({ length: SIZE }, () => random.int(256)));
    const wrong = [];
    for (let i = 0; i < 300; i++) {
      const bytes = make();
      bytes.set(source);
      const model = Buffer.from(source);
      const start = random.int(20);
      const at = random.int(20);
      const end = start + oneOf(random, LENGTHS);
      const check = (name, found = bytes, wanted = model) => {
        if (Buffer.compare(found, wanted) !== 0) wrong.push([name, at, start, end]);
      };
      moveBytes(bytes, at, start, end);
      model.copyWithin(at, start, end);
      check('move');
      check('copied', copied(bytes, start, end), model.subarray(start, end));
      check(
        'concat',
        concatParts([{ bytes: bytes.subarray(0, end) }, { bytes: bytes.subarray(end) }]),
      );
      zeroBytes(bytes, start, end);
      model.fill(0, start, end);
      check('zero');
      copyLong(source, start, end, bytes, at);
      source.copy(model, at, start, end);
      check('copy');
    }
    t.strictSame(wrong, []);
  });
}

t.test('a short copy keeps bytes that look like special doubles', async (t) => {
  const random = seeded(t);
  // Signaling and quiet NaNs, both infinities, -0 and a denormal number.
  const words = ['7ff0000000000001', 'fff8000000000abc', '7ff0000000000000', 'fff0000000000000'];
  const parts = [...words, '8000000000000000', '0000000000000001', '61'].map((hex) =>
    Buffer.from(hex, 'hex').reverse(),
  );
  const wrong = [];
  // Enough for V8 to optimize the function.
  for (let i = 0; i < 30_000; i++) {
    const from = Buffer.concat(Array.from({ length: random.int(8) }, () => oneOf(random, parts)));
    const to = Buffer.alloc(from.length + 2);
    copyWords(viewOf(from), 0, viewOf(to), 1, from.length);
    if (to.toString('hex') !== `00${from.toString('hex')}00`) wrong.push(from.toString('hex'));
  }
  t.strictSame(wrong.slice(0, 3), []);
});

t.test(
  'an emptied buffer gives up its large memory, but reuses it for a similar size',
  async (t) => {
    const buffer = new GrowingBytes(16);
    buffer.reserve(2_000_000);
    const large = buffer.bytes;
    buffer.empty();
    t.equal(buffer.bytes.length, 16);
    buffer.text('x'.repeat(20_000));
    t.equal(buffer.bytes.length, 20_000);
    buffer.reserve(1_500_000);
    t.ok(buffer.bytes === large);
    t.equal(buffer.bytes.toString('latin1', 0, buffer.used), 'x'.repeat(20_000));
  },
);

t.test('the memory of a long queued request is reused only after its release', async (t) => {
  const copies = new RequestCopies();
  const request = (letter) => Request.of(['SET', 'k', letter.repeat(100_000)]);
  const first = copies.copy(request('a'));
  const { bytes } = first;
  t.ok(copies.copy(request('b')).bytes !== bytes);
  copies.release(first);
  // This one's memory belongs to someone else.
  copies.release(request('c'));
  const next = copies.copy(request('d'));
  t.ok(next.bytes === bytes);
  copies.copy(request('e'));
  t.equal(next.argument(2).toString(), 'd'.repeat(100_000));
});
