/** Redis' core commands and payloads, without a Redis. At the end of each test, a default server replays the effects. */
import t, { type Test } from 'tap';
import { propagatedBy } from '../../helpers/modules.js';
import { REDIS_PAYLOADS } from '../../helpers/redis-requests.js';
import { startServer } from '../../helpers/server.js';

async function start(t: Test, emulate: 'valkey' | 'redis' = 'redis') {
  const started = await startServer(t, { emulate, modules: ['json', 'bloom'] });
  const run = async (lines: string) => {
    let last: unknown;
    for (const line of lines.split('; ')) last = await started.call(...line.split(' '));
    return last;
  };
  return { ...started, run, propagated: propagatedBy(started.server) };
}

const payload = (name: keyof typeof REDIS_PAYLOADS) => Buffer.from(REDIS_PAYLOADS[name], 'base64');

t.test('DIGEST is XXH3, in each of its ranges of lengths', async (t) => {
  const { call } = await start(t);
  const recorded = {
    '0': '2d06800538d394c2',
    '2': '34d16538bbe53ca9',
    '7': '9de7f74840b64a79',
    '16': '27a59f14dc0f32c8',
    '100': 'b67d8adb35cddc5a',
    '200': 'cf625db5cbbeffe0',
    '1024': '6f5461002d9b81d5',
    '5000': '902d177d96f86c64',
  };
  for (const [length, digest] of Object.entries(recorded)) {
    await call('SET', 'k', Buffer.from(Array.from({ length }, (_, i) => 33 + ((i * 7) % 90))));
    t.equal(await call('DIGEST', 'k'), digest, `${length} bytes`);
  }
});

t.test("Redis' writes are propagated as Valkey's", async (t) => {
  const { propagated, run } = await start(t);
  const effectsOf = async (line: string) => {
    propagated();
    await run(line);
    return propagated().filter((request) => request !== 'MULTI' && request !== 'EXEC');
  };
  await run('SET a hello; SET b d; ZADD z 7 m 8 n; SADD s n; HSET h f v');
  t.strictSame(await effectsOf('SET a x IFDNE 9555e8555c62dcfd'), []);
  t.strictSame(await effectsOf('SET a gg IFDEQ 9555E8555C62DCFD KEEPTTL'), ['SET a gg KEEPTTL']);
  t.strictSame(await effectsOf('BITOP ONE c a b'), ['SET c \x03g']);
  t.strictSame(await effectsOf('DELEX c'), ['DEL c']);
  const counted = await effectsOf('ZUNIONSTORE z 2 z s WEIGHTS 1 2 AGGREGATE COUNT');
  t.matchStrict(counted, { length: 1, 0: /^RESTORE z 0 .* REPLACE$/s });
  await run('ZADD i inf m');
  t.strictSame(await effectsOf('ZINTERSTORE d 2 i z WEIGHTS 1 0'), [
    'ZINTERSTORE d 2 i z WEIGHTS 1 0',
  ]);
  t.matchStrict(await effectsOf('ZINTERSTORE d 2 i i WEIGHTS 1 0'), {
    length: 1,
    0: /^RESTORE d 0 /,
  });
  t.strictSame(await effectsOf('EXPIRE d -1'), ['DEL d']);
  t.strictSame(await effectsOf('HSETEX h FIELDS 1 f w KEEPTTL'), ['HSETEX h keepttl FIELDS 1 f w']);
  await run('XADD x 1 f v; XADD x 2 f v; XADD x 3 f v; XADD x 4 f v; XGROUP CREATE x g 0');
  t.strictSame(await effectsOf('XGROUP SETID x g 0 ENTRIESREAD 9'), [
    'XGROUP SETID x g 0 ENTRIESREAD 4',
  ]);
  await run('XREADGROUP GROUP g c COUNT 3 STREAMS x >; XACK x g 1 3');
  t.strictSame(await effectsOf('XTRIM x MAXLEN 0 ACKED'), ['XDEL x 3-0', 'XTRIM x MAXLEN 2']);
  t.strictSame(await effectsOf('XADD x DELREF MAXLEN 1 5-* f v'), [
    'XADD x 5-0 f v',
    'XACK x g 2-0',
    'XTRIM x MAXLEN 1',
  ]);
});

t.test('XREAD with + skips a deleted last entry, as only Redis does', async (t) => {
  for (const [emulate, reply] of [
    ['redis', [['x', [['1-0', ['f', 'v']]]]]],
    ['valkey', null],
  ] as const) {
    const { run } = await start(t, emulate);
    await run('XADD x 1 f v; XADD x 2 f v; XDEL x 2');
    t.strictSame(await run('XREAD STREAMS x +'), reply, emulate);
  }
});

t.test('only Redis 8.8 refuses to sort a number with a zero byte', async (t) => {
  const sorted = async (emulate) => (await start(t, emulate)).run('RPUSH l 2\0 1; SORT l');
  await t.rejects(sorted('redis'), /can't be converted/);
  for (const emulate of ['valkey', 'redis@8.6']) t.strictSame(await sorted(emulate), ['1', '2\0']);
});

t.test('a rejected HPERSIST deletes its expired key', async (t) => {
  const { propagated, run } = await start(t);
  await run('MSETEX 1 k v PXAT 1');
  propagated();
  await t.rejects(run('HPERSIST k FIELDS 0 f'), /positive/);
  t.strictSame(propagated(), ['UNLINK k']);
});

t.test('the error for missing fields depends on the command', async (t) => {
  const { run } = await start(t);
  await t.rejects(run('HGETEX k EX 9 FIELDS'), /arguments for 'hgetex' command/);
  await t.rejects(run('HSETEX k EX 9 FIELDS 1'), /wrong number of arguments$/);
  await t.rejects(run('HEXPIRE k 9 NX FIELDS 1'), /requires at least numfields/);
});

t.test('HEXPIRE reports conflicting conditions after its other errors', async (t) => {
  const { run } = await start(t);
  await t.rejects(run('HEXPIRE k 9 LT NX x FIELDS 1 f'), /unknown argument: x$/);
  await t.rejects(run('HEXPIRE k 9 LT NX FIELDS 0 f'), /should be greater than 0$/);
  await t.rejects(run('HEXPIRE k 9 LT NX GT XX'), /missing FIELDS argument$/);
  await t.rejects(run('HEXPIRE k 9 LT NX NX FIELDS 1 f'), /Multiple condition flags specified$/);
});

t.test('CLAIM delivers released entries, then idle ones, then new ones', async (t) => {
  const { clock, run } = await start(t);
  await run('XADD x 1 f v; XADD x 2 f v; XADD x 3 f v; XADD x 4 f v; XGROUP CREATE x g 0');
  await run('XREADGROUP GROUP g c COUNT 2 STREAMS x >');
  await clock.advance(500);
  await run('XREADGROUP GROUP g c COUNT 1 STREAMS x >; XNACK x g SILENT IDS 1 2');
  t.strictSame(await run('XPENDING x g 2 2 1'), [['2-0', '', -1, 0]]);
  t.equal((await run('XINFO CONSUMERS x g')).length, 1);
  const entry = (id: number, ...rest: number[]) => [`${id}-0`, ['f', 'v'], ...rest];
  t.strictSame(await run('XREADGROUP GROUP g d CLAIM 500 STREAMS x >'), [
    ['x', [entry(2, clock.now(), 0), entry(1, 500, 1), entry(4, 0, 0)]],
  ]);
});

t.test('a blocked CLAIM gets an entry when it has become idle, or is released', async (t) => {
  const { clock, run, server } = await start(t);
  await run('XADD x 1 f v; XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >');
  const waiter = await server.client();
  const claim = () =>
    waiter.call(...'XREADGROUP GROUP g d BLOCK 9000 CLAIM 5000 STREAMS x >'.split(' '));
  const first = claim();
  await clock.advance(5100);
  t.matchStrict(await first, [['x', [['1-0', ['f', 'v'], Number, 1]]]]);
  const second = claim();
  await run('XNACK x g FATAL IDS 1 1');
  t.equal(String((await second)[0][1][0][3]), '9223372036854775807');
});

for (const emulate of ['valkey', 'redis'] as const) {
  t.test(`emulate ${emulate}: RESTORE takes the payloads of Redis`, async (t) => {
    const { call, propagated, run, server } = await start(t, emulate);
    for (const name of ['listpack', 'table', 'stream', 'olderStream'] as const) {
      await call('RESTORE', name, 0, payload(name));
    }
    for (const key of ['listpack', 'table']) {
      t.strictSame(await run(`HMGET ${key} a b`), ['1', 'two']);
      t.strictSame(await run(`HPEXPIRETIME ${key} FIELDS 2 a b`), [4102444800000, -1]);
    }
    const owners = (await run('XPENDING stream g - + 9')).map(([, owner]) => owner);
    t.strictSame(owners, ['c', emulate === 'redis' ? '' : '__released__']);
    t.equal(await run('XLEN olderStream'), 2);
    t.match(server.warnings.last, /idempotent XADD is not supported/);
    t.ok(
      propagated().every((request) => request.at(-10) === 'P'),
      'as payloads of RDB 80',
    );
    await t.rejects(
      call('RESTORE', 'k', 0, payload('array')),
      /does not support Redis' type array/,
    );
  });
}

t.test('what is left out gets an error that says so', async (t) => {
  const { run } = await start(t);
  for (const line of [
    'ARSET k 0 a',
    'VSIM k ELE a',
    'CF.COMPACT k',
    'TS.READ k 0',
    'HOTKEYS START',
    'XCFGSET k',
    'XADD k IDMPAUTO p * f v',
  ]) {
    await t.rejects(run(line), /valkey-ts does not support/, line);
  }
});

t.test('the default mode refuses what only Redis has, and names the parameter', async (t) => {
  for (const line of ['DIGEST k', 'DELEX k', 'BITOP DIFF a b c', 'XADD k DELREF * f v']) {
    const { run, server } = await start(t, 'valkey');
    await t.rejects(run(line), /^ERR/);
    t.match(server.warnings.last, /emulate redis/, line);
  }
});

t.test("INFO has Redis' names", async (t) => {
  const info = await (await start(t)).run('SET k v; INFO');
  t.match(info, /\nexpired_subkeys:0\r[\s\S]*name=ReJSON,[\s\S]*,subexpiry=0\r/);
  t.notMatch(info, /valkey_version|server_name/);
});

t.test('small replies follow the mode', async (t) => {
  const watched = (lines: string) => `WATCH k; ${lines}; MULTI; EXEC`;
  const replies: [lines: string, valkey: unknown, redis: unknown][] = [
    [`RPUSH k a; ${watched('LTRIM k 0 -1')}`, [], null],
    [`XADD k 1 f v; ${watched('XGROUP CREATE k g 0')}`, null, []],
    [watched('XGROUP CREATE k g 0 MKSTREAM'), null, null],
    ['ZADD k inf m; ZINTER 2 k k WEIGHTS 1 0 WITHSCORES', ['m', 'inf'], ['m', '0']],
    [
      'HSETEX k PXAT 4102444800001 FIELDS 1 f v; HEXPIRETIME k FIELDS 1 f',
      [4102444800],
      [4102444801],
    ],
    ['JSON.SET k $ {"x":2.5}; JSON.CLEAR k $.x; JSON.GET k', '{"x":0.0}', '{"x":0}'],
    ['BF.ADD k a; TYPE k', 'bloomfltr', 'MBbloom--'],
    ['BF.ADD k a; SCAN 0 TYPE bloomfltr', ['0', ['k']], ['0', ['k']]],
  ];
  for (const [at, emulate] of (['valkey', 'redis'] as const).entries()) {
    const { run } = await start(t, emulate);
    for (const [lines, ...expected] of replies) {
      t.strictSame(await run(`FLUSHALL; ${lines}`), expected[at], `${emulate}: ${lines}`);
    }
  }
});

t.test("a filter has Redis' name in SCAN, and its own in a dump", async (t) => {
  const { run, server } = await start(t);
  t.strictSame(await run('BF.ADD k a; SCAN 0 TYPE MBbloom--'), ['0', ['k']]);
  const dump = server.dump();
  t.equal(dump.k.type, 'bloomfltr');
  await run('FLUSHALL');
  await server.load(dump);
  t.equal(await run('BF.EXISTS k a'), 1);
});

t.test('ACL GETUSER names databases only where they are restricted', async (t) => {
  const { run } = await start(t);
  const user = await run('ACL SETUSER u (db=1); ACL GETUSER u');
  const selector = ['commands', '-@all', 'keys', '', 'channels', ''];
  t.strictSame(user.slice(4), [...selector, 'selectors', [[...selector, 'databases', 'db=1']]]);
});

t.test('XNACK of a deleted entry ends its delivery, on replicas too', async (t) => {
  const { propagated, run } = await start(t);
  await run('XADD x 1 f v; XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >; XDEL x 1');
  propagated();
  t.equal(await run('XNACK x g FAIL IDS 1 1'), 1);
  t.strictSame(await run('XPENDING x g - + 9'), []);
  t.matchStrict(propagated(), [/^XCLAIM x g c 0 1-0 /]);
});
