import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { freePort } from '../../helpers/ports.js';
import { refusalOf, startServer } from '../../helpers/server.js';
import { connect } from '../../helpers/wire.js';

const ABORTED = 'EXECABORT Transaction discarded because of: ';

async function start(t, options = {}) {
  const started = await startServer(t, options);
  const { call } = started;
  /** Runs a transaction that increments `{a}n`. */
  const exec = async (conditions: string) => {
    await call('MULTI');
    await call('INCR', '{a}n');
    return call('EXEC', ...conditions.split(' '));
  };
  return { ...started, exec };
}

t.test('EXEC runs its queue only if every condition holds', async (t) => {
  const { call, exec } = await start(t);
  await call('MSET', 's', 'v', 'i', '12');
  await call('RPUSH', 'l', 'x');
  const met = ['IFEQ s v', 'ifeq i 12', 'IFNE s w', 'IFNE none v', 'NX none', 'XX l', 'XX s NX xx'];
  for (const [i, conditions] of met.entries())
    t.strictSame(await exec(conditions), [i + 1], conditions);
  const unmet = [
    'IFEQ s w',
    'IFEQ none v',
    'IFNE s v',
    'NX l',
    'XX none',
    'XX s NX s',
    'NX s IFEQ l x',
  ];
  for (const conditions of unmet) t.equal(await exec(conditions), null, conditions);
  t.equal(await call('GET', '{a}n'), `${met.length}`);
});

t.test('a malformed list or a wrong type discards the transaction', async (t) => {
  const { call, exec } = await start(t);
  await call('RPUSH', 'l', 'x');
  for (const conditions of ['NX', 'IFEQ k', 'x', 'XX none x', 'NX a b c']) {
    t.equal(await refusalOf(exec(conditions)), `${ABORTED}invalid check condition syntax`);
  }
  t.match(await refusalOf(exec('IFNE l x')), `${ABORTED}WRONGTYPE Operation against`);
  t.equal(await call('EXISTS', '{a}n'), 0);
  t.equal(await refusalOf(call('EXEC', 'NX', 'k')), 'ERR EXEC without MULTI');
  await call('WATCH', 'l');
  await call('DEL', 'l');
  t.equal(await exec('x'), null, 'WATCH is checked first');
});

t.test('an expired key is missing, and conditions count no hits or misses', async (t) => {
  const { call, clock, exec } = await start(t, { config: { 'enable-debug-command': 'yes' } });
  await call('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
  await call('SET', 'k', 'v', 'PX', 10);
  t.strictSame(await exec('IFEQ k v'), [1]);
  await clock.advance(11);
  t.strictSame(await exec('NX k IFNE k v'), [2]);
  t.match(await call('INFO', 'stats'), 'expired_keys:1');
  t.match(await call('INFO', 'stats'), /keyspace_hits:0\r\nkeyspace_misses:0\r/);
});

t.test('a failed condition is a null array in RESP2, and null in RESP3', async (t) => {
  const wire = closing(t, await connect((await start(t, { listen: true })).port));
  for (const [resp, expected] of [
    ['2', '*-1\r\n'],
    ['3', '_\r\n'],
  ]) {
    const replies = await wire.pipeline([['HELLO', resp], ['MULTI'], ['EXEC', 'XX', 'k']]);
    t.equal(`${replies[2]}`, expected);
  }
});

t.test(
  'conditions need the right to read their keys, in the database before the queue',
  async (t) => {
    const { call, exec } = await start(t);
    t.strictSame(await call('COMMAND', 'GETKEYS', 'EXEC', 'IFEQ', 'a', 'b', 'NX', 'c'), ['a', 'c']);
    await call('ACL', 'SETUSER', 'u', 'on', 'nopass', '+@all', '~{a}*', '%W~w');
    await call('AUTH', 'u', '');
    t.strictSame(await exec('NX {a}k'), [1]);
    t.match(await refusalOf(exec('NX w')), `${ABORTED}NOPERM No permissions to access a key`);
    await call('ACL', 'SETUSER', 'u', 'db=1');
    const execInOne = async (...conditions: string[]) => {
      await call('MULTI');
      await call('SELECT', 1);
      return call('EXEC', ...conditions);
    };
    t.match(await refusalOf(execInOne('XX', '{a}n')), /NOPERM .* database/);
    t.strictSame(await execInOne(), ['OK']);
  },
);

t.test('a replica that must not serve stale data refuses conditions', async (t) => {
  const { call } = await start(t, { config: { 'replica-serve-stale-data': 'no' } });
  await call('REPLICAOF', '127.0.0.1', await freePort());
  await call('MULTI');
  t.match(await refusalOf(call('EXEC', 'NX', 'k')), `${ABORTED}MASTERDOWN`);
  await call('MULTI');
  t.strictSame(await call('EXEC'), []);
});
