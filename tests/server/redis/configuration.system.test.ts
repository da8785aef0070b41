/** The configuration and the ACL rules of Redis 8, under `emulate redis` and without. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import t from 'tap';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { startServer } from '../../helpers/server.js';

/** Each line, and what its warning says. */
const LINES = {
  'search-timeout 1000': 'has no effect',
  'ts-num-threads 3': 'has no effect',
  'ts-retention-policy 0': 'read as timeseries.retention-policy',
  'search-default-dialect 2': 'read as search.default-dialect',
  'bf-error-rate 0.02': 'read as bf.bloom-fp-rate',
  'maxmemory-policy allkeys-lrm': 'read as "allkeys-lru"',
  'notify-keyspace-events KEAocSTIV': 'read as "KEA"',
  'repl-diskless-load flushdb': 'read as "flush-before-load"',
  'cluster-slot-stats-enabled cpu net': 'read as "yes"',
};

async function start(t, file, ...args) {
  const port = await freePort();
  const own = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', temporaryFolder(t)];
  return { port, program: startProgram(t, [file, ...own, ...args]) };
}

function fileOf(t, lines) {
  const file = join(temporaryFolder(t), 'redis.conf');
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

t.test('the lines of Redis start the program, also after CONFIG REWRITE', async (t) => {
  const file = fileOf(t, [
    ...Object.keys(LINES),
    'loadmodule ./modules/redisearch/redisearch.so MINPREFIX 1',
    'loadmodule ./modules/redistimeseries/redistimeseries.so',
    'loadmodule ./modules/redisjson/rejson.so',
    'loadmodule ./modules/redisbloom/redisbloom.so',
    'user app on nopass ~* +@all -@array -arset',
  ]);
  for (const isRewritten of [false, true]) {
    const { port, program } = await start(t, file, '--emulate', 'redis');
    await program.says('Ready to accept connections');
    const log = program.stdout().split('\n');
    for (const [i, warning] of isRewritten ? [] : Object.values(LINES).entries()) {
      t.matchStrict(log.find((line) => line.includes(`line ${i + 1}:`)) ?? '', warning);
    }
    t.match(program.stdout(), /redisearch.so have no effect: MINPREFIX 1/);
    t.match(program.stdout(), /ACL rule -@array .* no effect/);
    const client = new Redis({ port, host: '127.0.0.1', protocol: 2 });
    t.teardown(() => client.disconnect());
    t.strictSame(await client.config('GET', 'bf-error-rate'), ['bf-error-rate', '0.02']);
    t.equal(await client.config('REWRITE'), 'OK');
    t.match(readFileSync(file, 'utf8'), /\+@all -@array -arset/);
  }
});

t.test('in the default mode each stops the start, and the error names the remedy', async (t) => {
  for (const line of ['search-timeout 1000', 'maxmemory-policy allkeys-lrm']) {
    const { code, stderr } = await (await start(t, fileOf(t, [line]))).program.ended();
    t.equal(code, 1);
    t.match(stderr, /line 1: this line is for Redis, and needs "emulate redis"/);
  }
  const { call } = await startServer(t);
  await t.rejects(call('ACL', 'SETUSER', 'app', '-@array'), /Unknown command or category/);
  await t.rejects(call('CONFIG', 'SET', 'bf-error-rate', '0.1'), /Unknown option/);
});

t.test('a rule that names what only Redis has allows no more than there', async (t) => {
  const { call } = await startServer(t, { emulate: 'redis' });
  const allows = async (rules, request) => {
    await call('ACL', 'SETUSER', 'app', 'reset', 'on', '~*', ...rules.split(' '));
    return (await call('ACL', 'DRYRUN', 'app', ...request.split(' '))) === 'OK';
  };
  t.equal(await allows('+@timeseries +@array +ts.add +vsim +hotkeys|start', 'GET k'), false);
  t.equal(await allows('+@all -@cuckoo -cf.add -cluster|migration -ft.synadd', 'GET k'), true);
  t.equal(await allows('+@all -ft.cursor|del', 'FT.CURSOR DEL i 1'), false);
  t.equal(await allows('+ft.cursor|read', 'FT.CURSOR READ i 1'), true);
  t.equal(await allows('+ft.cursor|read', 'FT.CURSOR DEL i 1'), false);
  t.equal(await allows('+@all -@dangerous', 'FT.DROPINDEX i DD'), false);
  for (const rule of ['-json.sett', '-@arrays', '+ts.add +@all']) {
    await t.rejects(call('ACL', 'SETUSER', 'app', rule), /Unknown command or category/);
  }
});

t.test('search-default-dialect sets the dialect of queries', async (t) => {
  const config = { 'search-default-dialect': 2 };
  const { call } = await startServer(t, { emulate: 'redis', config });
  await call('FT.CREATE', 'i', 'SCHEMA', 't', 'TEXT');
  await t.rejects(call('FT.SEARCH', 'i', '@none:word'), /Unknown field/);
  await call('CONFIG', 'SET', 'search-default-dialect', 1);
  t.strictSame(await call('FT.SEARCH', 'i', '@none:word'), [0]);
});
