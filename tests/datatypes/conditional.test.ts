/** The conditions and options that Valkey 9.2 adds to strings, keys, sets, sorted sets and streams. */
import t from 'tap';
import { startForLines } from '../helpers/lines.js';

const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';
const SYNTAX = 'ERR syntax error';
const [MAX, MIN] = ['9223372036854775807', '-9223372036854775808'];

t.test('DELEX deletes a string that is equal, or one that differs', async (t) => {
  const { events, expect, propagated, say } = await startForLines(t);
  await say('MSET a 1 b 1');
  await say('RPUSH l x');
  await events();
  propagated();
  await expect([
    ['DELEX a IFEQ 2', 0],
    ['DELEX a IFNE 1', 0],
    ['DELEX a ifeq 1', 1],
    ['DELEX b IFNE 2', 1],
    ['DELEX b IFNE 2', 0],
    ['DELEX l IFNE 2', WRONG_TYPE],
    ['DELEX l NX 2', SYNTAX],
  ]);
  t.strictSame(propagated(), ['DEL a', 'DEL b']);
  t.strictSame(await events(), ['del', 'del']);
});

t.test(
  'SET IFNE sets a key that is missing or differs, and is propagated without it',
  async (t) => {
    const { clock, expect, propagated, say } = await startForLines(t);
    const at = clock.now() + 5000;
    await expect([
      ['SET k a IFNE a', 'OK'],
      ['SET k b IFNE a', null],
      ['SET k b IFNE a GET', 'a'],
      ['SET k get GET IFNE get', 'a'],
      ['SET k c IFNE x PX 5000', 'OK'],
      ['SET k d KEEPTTL IFNE ifne', 'OK'],
      ['PTTL k', 5000],
      [`SET k e PXAT ${at} IFNE x GET`, 'd'],
      ['SET k v NX IFNE x', SYNTAX],
      ['SET k v IFNE x XX', SYNTAX],
      ['SET k v IFEQ x IFNE y', SYNTAX],
      ['SET k v IFNE', SYNTAX],
    ]);
    t.strictSame(propagated(), [
      'SET k a',
      'SET k get',
      `SET k c PXAT ${at}`,
      'SET k d KEEPTTL',
      `SET k e PXAT ${at}`,
    ]);
    await say('RPUSH l x');
    await expect([['SET l v IFNE x', WRONG_TYPE]]);
  },
);

t.test('INCREX adds within bounds, and replies with the value and the amount', async (t) => {
  const { expect, inBothProtocols } = await startForLines(t);
  await expect([
    ['INCREX n XX', [0, 0]],
    ['EXISTS n', 0],
    ['INCREX n NX', [1, 1]],
    ['INCREX n NX', [1, 0]],
    ['INCREX n XX BYINT -4', [-3, -4]],
    ['OBJECT ENCODING n', 'int'],
    ['INCREX n BYINT 9 UBOUND 5', [-3, 0]],
    ['INCREX n BYINT 9 UBOUND 5 SATURATE', [5, 8]],
    ['INCREX n LBOUND 10', [5, 0]],
    ['INCREX n LBOUND 10 SATURATE', [10, 5]],
    [`INCREX n BYINT ${MAX}`, [10, 0]],
    [`INCREX n BYINT ${MAX} SATURATE`, [BigInt(MAX), BigInt(MAX) - 10n]],
    [`INCREX n UBOUND ${MIN} SATURATE`, 'ERR applied increment would overflow'],
    ['GET n', MAX],
    ['INCREX f BYFLOAT 0.1', ['0.1', '0.1']],
    ['INCREX f BYFLOAT 0.2 UBOUND inf', ['0.3', '0.2']],
    ['INCREX f BYFLOAT -9 LBOUND -1.5 SATURATE', ['-1.5', '-1.8']],
    [
      'INCREX f BYFLOAT 1 LBOUND inf UBOUND inf SATURATE',
      'ERR applied increment would be Infinity',
    ],
  ]);
  t.strictSame(await inBothProtocols('INCREX f BYFLOAT 9 UBOUND 0'), [
    '*2 $4 -1.5 $1 0',
    '*2 ,-1.5 ,0',
  ]);
});

t.test('INCREX keeps, sets or removes the expiry, and is propagated as SET', async (t) => {
  const { clock, events, expect, propagated } = await startForLines(t);
  await expect([
    ['INCREX n EX 10 ENX', [1, 1]],
    ['INCREX n EX 99 ENX', [2, 1]],
    ['INCREX n', [3, 1]],
    ['INCREX n UBOUND 0 PERSIST', [3, 0]],
    ['TTL n', 10],
    ['INCREX n PERSIST', [4, 1]],
    ['INCREX n BYFLOAT 1 PERSIST', ['5', '1']],
    ['TTL n', -1],
    ['INCREX n PXAT 1', [6, 1]],
    ['EXISTS n', 0],
  ]);
  t.strictSame(propagated(), [
    `SET n 1 PXAT ${clock.now() + 10_000}`,
    'SET n 2 KEEPTTL',
    'SET n 3 KEEPTTL',
    'SET n 4',
    'SET n 5',
    'UNLINK n',
  ]);
  t.strictSame(
    (await events()).join(' '),
    'incrby expire incrby incrby incrby persist incrbyfloat expired',
  );
  await expect([
    [`INCREX far PXAT ${MAX}`, [1, 1]],
    ['INCREX far', [2, 1]],
    ['PEXPIRETIME far', BigInt(MAX)],
  ]);
});

t.test('INCREX reports the first of its errors', async (t) => {
  const { expect, say } = await startForLines(t);
  await say('RPUSH l x');
  await say('MSET s x i inf');
  await expect([
    ...['NX XX', 'BYINT 1 BYFLOAT 1', 'EX 1 PERSIST', 'BYINT x LBOUND', 'x'].map(
      (words) => [`INCREX l ${words}`, SYNTAX] as const,
    ),
    ['INCREX l BYINT x LBOUND x', 'ERR Increment is not an integer or out of range'],
    ['INCREX l BYFLOAT x', 'ERR Increment is not a valid float'],
    ['INCREX l BYFLOAT -inf', 'ERR BYFLOAT increment cannot be Infinity'],
    ['INCREX l UBOUND x LBOUND 1.5', 'ERR LBOUND is not an integer or out of range'],
    ['INCREX l BYFLOAT 1 UBOUND x', 'ERR UBOUND is not a valid float'],
    ['INCREX l LBOUND 2 UBOUND 1 ENX', "ERR LBOUND can't be greater than UBOUND"],
    ['INCREX l ENX PERSIST', 'ERR syntax error'],
    ['INCREX l ENX', 'ERR ENX flag requires an expiration'],
    ['INCREX l EX 0', "ERR invalid expire time in 'increx' command"],
    ['INCREX l', WRONG_TYPE],
    ['INCREX s NX', 'ERR value is not an integer or out of range'],
    ['INCREX s BYFLOAT 1', 'ERR value is not a valid float'],
    ['INCREX i BYFLOAT 1', 'ERR value cannot be Infinity'],
  ]);
});

t.test('MOVE REPLACE overwrites the target, and is propagated without the option', async (t) => {
  const { events, expect, propagated, say } = await startForLines(t);
  for (const line of ['SELECT 1', 'RPUSH k x', 'EXPIRE k 9', 'SELECT 0', 'MSET k v j w'])
    await say(line);
  await events();
  propagated();
  await expect([
    ['MOVE k 1', 0],
    ['MOVE k x y', SYNTAX],
    ['MOVE k 1 REPLACE REPLACE', SYNTAX],
    ['MOVE none 1 REPLACE', 0],
    ['MOVE k 1 replace', 1],
    ['MOVE j 1 REPLACE', 1],
    ['DBSIZE', 0],
    ['SELECT 1', 'OK'],
    ['GET k', 'v'],
    ['TTL k', -1],
  ]);
  t.strictSame(propagated(), ['MULTI', 'UNLINK k', 'MOVE k 1', 'EXEC', 'MOVE j 1']);
  t.strictSame(await events(), ['move_from', 'move_to', 'move_from', 'move_to']);
});

t.test('XX tells a missing key from an empty result', async (t) => {
  const { expect, inBothProtocols, say } = await startForLines(t);
  await say('SADD s a');
  await say('ZADD z 1 a');
  await expect([
    ['SISMEMBER s a XX', 1],
    ['SISMEMBER s b xx', 0],
    ['SISMEMBER none b XX', -1],
    ['SISMEMBER none b', 0],
    ['SISMEMBER s a NX', SYNTAX],
    ['SISMEMBER s a XX XX', SYNTAX],
    ['ZRANGE z 0 -1 XX WITHSCORES', ['a', '1']],
    ['ZRANGESTORE d z 0 -1 XX', SYNTAX],
  ]);
  for (const range of [
    'ZRANGE k 5 6',
    'ZREVRANGE k 5 6',
    'ZRANGEBYSCORE k 5 6',
    'ZREVRANGEBYSCORE k 6 5',
    'ZRANGEBYLEX k [x +',
    'ZREVRANGEBYLEX k + [x',
  ]) {
    t.strictSame(await inBothProtocols(`${range} XX`), ['*-1', '_'], range);
    t.strictSame(await say(`${range.replace(' k ', ' z ')} XX`), []);
  }
});

/** Entries 1 to 4. Group `g` has 1 to 3 pending, and `h` has 1 and 2. */
async function startWithGroups(t) {
  const started = await startForLines(t);
  for (const id of [1, 2, 3, 4]) await started.say(`XADD s ${id} f v`);
  for (const [group, count] of [
    ['g', 3],
    ['h', 2],
  ]) {
    await started.say(`XGROUP CREATE s ${group} 0`);
    await started.say(`XREADGROUP GROUP ${group} c COUNT ${count} STREAMS s >`);
  }
  await started.events();
  started.propagated();
  const pending = async (group: string) =>
    (await started.say(`XPENDING s ${group} - + 9`)).map(([id]) => id);
  return { ...started, pending };
}

t.test('XDELEX keeps or clears references, or spares entries that a group needs', async (t) => {
  const { events, expect, pending, propagated } = await startWithGroups(t);
  await expect([
    ['XDELEX s ACKED IDS 3 1 4 9', [2, 2, -1]],
    ['XDELEX s IDS 2 1 1', [1, -1]],
  ]);
  t.strictSame(await pending('h'), ['1-0', '2-0']);
  await expect([
    ['XDELEX s DELREF IDS 2 1 2', [-1, 1]],
    ['XLEN s', 2],
  ]);
  t.strictSame([await pending('g'), await pending('h')], [['3-0'], []]);
  t.strictSame(propagated(), [
    'XDEL s 1-0',
    'MULTI',
    'XACK s g 1-0 2-0',
    'XACK s h 1-0 2-0',
    'XDEL s 2-0',
    'EXEC',
  ]);
  t.strictSame(await events(), ['xdel', 'xdel']);
  await expect([
    ['XADD alone 1 f v', '1-0'],
    ['XDELEX alone ACKED IDS 1 1', [1]],
  ]);
});

t.test('XACKDEL acknowledges, and then deletes', async (t) => {
  const { events, expect, pending, propagated, say } = await startWithGroups(t);
  await say('WATCH s');
  await expect([
    ['XACKDEL s g ACKED IDS 3 1 3 4', [2, 2, -1]],
    ['MULTI', 'OK'],
    ['EXEC', null],
  ]);
  t.strictSame([propagated(), await events()], [['XACK s g 1-0 3-0'], []]);
  await expect([
    ['XACKDEL s h ACKED IDS 1 1', [1]],
    ['XACKDEL s g IDS 1 2', [1]],
  ]);
  t.strictSame(await pending('h'), ['2-0']);
  await expect([
    ['XACKDEL s h DELREF IDS 2 2 2', [1, -1]],
    ['XLEN s', 2],
  ]);
});

t.test(
  'XDELEX and XACKDEL check the type, the syntax, the key and the IDs, in this order',
  async (t) => {
    const { expect, say } = await startWithGroups(t);
    await say('SET k v');
    await expect([
      ['XDELEX k x y z', WRONG_TYPE],
      ['XDELEX none x 1 1', SYNTAX],
      ['XDELEX none ACKED DELREF IDS 1 1', SYNTAX],
      ['XDELEX none IDS 0 1', 'ERR Number of IDs must be a positive integer'],
      ['XDELEX none ACKED IDS 1', SYNTAX],
      ['XACKDEL s g IDS 1 1 2', SYNTAX],
      ['XDELEX none IDS 2 x y', [-1, -1]],
      ['XACKDEL s none IDS 1 x', [-1]],
      ['XACKDEL s g IDS 2 1 x', 'ERR Invalid stream ID specified as stream command argument'],
      ['XLEN s', 4],
    ]);
  },
);
