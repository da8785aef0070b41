/** Commands that work on many members at once, against Valkey. */
import t from 'tap';
import { oneOf, seeded } from '../helpers/seeded.js';
import { runOnBoth, type Words } from '../helpers/twins.js';

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

async function compare(t, script: Words[]): Promise<void> {
  const both = await runOnBoth(t, script);
  if (both === null) return;
  const at = both.ours.replies.findIndex((reply, i) => reply !== both.real.replies[i]);
  t.strictSame([script[at], both.ours.replies[at]], [undefined, both.real.replies[at]]);
  t.strictSame(both.ours.stored, both.real.stored);
}

t.test('ZADD of many members, up to and beyond the limit of a listpack', async (t) => {
  const random = seeded(t);
  const scores =
    '0 1 -1 0.1 0.30000000000000004 1e3 1e18 4e18 1e19 -inf inf 2.5e-9 300 70000'.split(' ');
  const options = ['', '', 'NX', 'XX', 'GT', 'LT CH', 'CH'].map((text) => text.match(/\w+/g) ?? []);
  const script = times(900, (step) => {
    const domain = [6, 40, 150][Math.floor(step / 300)];
    const member = (n) => [`${n}`, `m${n}`, `same-head-${n}-same-tail`, `-${n}00000`][n % 4];
    const pairs = times(4 + random.int(domain), () => [
      oneOf(random, scores),
      member(random.int(domain)),
    ]);
    if (random.int(30) === 0)
      pairs.push([oneOf(random, ['nan', '1']), domain < 100 ? '' : 'x'.repeat(65)]);
    return [
      ...(random.int(4) === 0 ? [['DEL', 'z']] : []),
      ['ZADD', 'z', ...oneOf(random, options), ...pairs.flat()],
      ['ZRANGE', 'z', '0', '-1', 'WITHSCORES'],
      ['OBJECT', 'ENCODING', 'z'],
      ...(domain < 100 ? [['DUMP', 'z']] : []),
    ];
  });
  await compare(t, script.flat());
});

t.test('operations on sets of every encoding, with and without a limit', async (t) => {
  const random = seeded(t);
  const keys = ['ints', 'few', 'many', 'more', 'z-few', 'z-many', 'z-more', 'none'];
  const sizes = { ints: 300, few: 20, many: 700, more: 25_000 };
  const fills = keys.slice(0, -1).map((key) => {
    const size = sizes[key.replace('z-', '')];
    const members = times(
      size,
      () => `${key === 'ints' || random.int(2) ? '' : 'm'}${random.int(Math.max(size, 400))}`,
    );
    return key.startsWith('z')
      ? ['ZADD', key, ...members.flatMap((one, i) => [`${i % 7}`, one])]
      : ['SADD', key, ...members];
  });
  const script = times(150, () => {
    const some = (from) => times(1 + random.int(3), () => oneOf(random, from));
    const [sets, all] = [some(keys.filter((key) => !key.startsWith('z'))), some(keys)];
    const limit = ['LIMIT', `${oneOf(random, [0, 1, 5, 100, 200, 10_000])}`];
    const sorted =
      "local all = redis.call(unpack(ARGV)) table.sort(all) return redis.sha1hex(table.concat(all, ' '))";
    return [
      ['SINTERCARD', `${sets.length}`, ...sets, ...limit],
      ['ZINTERCARD', `${all.length}`, ...all, ...limit],
      ['EVAL', sorted, '0', oneOf(random, ['SDIFF', 'SINTER']), ...sets],
      [
        'EVAL',
        sorted,
        '0',
        oneOf(random, ['ZDIFF', 'ZINTER']),
        `${all.length}`,
        ...all,
        'WITHSCORES',
      ],
    ];
  });
  await compare(t, [...fills, ...script.flat()]);
});
