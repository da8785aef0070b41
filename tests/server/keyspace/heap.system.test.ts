/** Values are kept outside the JavaScript heap, and what is on it has a limit. `npm run fuzz -- large` tries all commands. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { sha1Of } from '../../../server/scripting/script-cache.js';
import { send } from '../../fuzz/large.js';
import { largeValues } from '../../fuzz/large-requests.js';
import { closing } from '../../helpers/closing.js';
import { callerAt } from '../../helpers/http.js';
import { LONG_RUN_ONLY } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, startServing, temporaryFolder } from '../../helpers/program.js';
import { until, untilReply } from '../../helpers/until.js';
import { CONNECTION_LOST, connect } from '../../helpers/wire.js';

const KEYS_OF_A_TYPE = 50_000;
const KEYS_AT_ONCE = 500;
const LONG = 'x'.repeat(100);

/** The requests that make key `key` a value which is too large for one packed block, or a stream with all its parts. */
const VALUES: Readonly<Record<string, (key: string) => string[][]>> = {
  hash: (key) => [['HSET', key, 'name', 'Ada', 'token', LONG]],
  'hash with a field that expires': (key) => [
    ['HSETEX', key, 'EX', '10000', 'FIELDS', '1', 'token', LONG],
  ],
  set: (key) => [['SADD', key, LONG]],
  'sorted set': (key) => [['ZADD', key, '1', LONG]],
  list: (key) => [['RPUSH', key, 'a', 'b', 'c']],
  stream: (key) => [
    ['XADD', key, '1-1', 'f', 'v'],
    ['XGROUP', 'CREATE', key, 'group', '0'],
    ['XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', key, '>'],
  ],
};

t.test('300,000 collections fit beside a JavaScript heap of 64 MB', LONG_RUN_ONLY, async (t) => {
  const { port } = await startServing(
    t,
    ['--list-max-listpack-size', '1'],
    ['--max-old-space-size=64'],
  );
  const wire = closing(t, await connect(port));
  for (const [name, requests] of Object.entries(VALUES)) {
    for (let i = 0; i < KEYS_OF_A_TYPE; i += KEYS_AT_ONCE) {
      const keys = Array.from({ length: KEYS_AT_ONCE }, (_, n) => `${name}:${i + n}`);
      await wire.pipeline(keys.flatMap(requests));
    }
  }
  t.equal(`${await wire.send(['DBSIZE'])}`, ':300000\r\n');
});

const FULL = /OOM the request does not fit in the JavaScript heap/;

const startSmall = (t: Test, ...args: string[]) => startWithHeap(t, 48, ...args);

async function startWithHeap(t: Test, megabytes: number, ...args: string[]) {
  const { port, program } = await startServing(t, args, [`--max-old-space-size=${megabytes}`]);
  const call = await callerAt(t, port);
  return { port, program, ask: async (...words) => `${await call(...words)}` };
}

function* times(count: number, make: (i: number) => string[]) {
  for (let i = 0; i < count; i++) yield make(i);
}

const numbers = (count: number, make = (i: number) => [i]) =>
  Array.from({ length: count }, (_, i) => make(i))
    .flat()
    .map(String);

t.test('a long transaction runs, reaches a replica, and loads from the AOF', async (t) => {
  const files = ['--dir', temporaryFolder(t), '--appendonly', 'yes'];
  const primary = await startSmall(t, ...files, '--repl-diskless-sync-delay', '0');
  const replica = await startSmall(t, '--replicaof', '127.0.0.1', `${primary.port}`);
  await untilReply(() => replica.ask('INFO', 'replication'), /link_status:up/);
  await send(primary.port, [
    [['multi']],
    times(300_000, (i) => ['rpush', 'l', `${i}`]),
    [['exec']],
  ]);
  await untilReply(() => replica.ask('LRANGE', 'l', 299_998, -1), /^299998,299999$/);
  t.match(await primary.ask('INFO', 'stats'), /sync_full:1/);
  primary.program.process.kill('SIGTERM');
  await primary.program.ended();
  const restarted = await startSmall(t, ...files);
  t.equal(await restarted.ask('LRANGE', 'l', 299_998, -1), '299998,299999');
});

t.test('a transaction counts for client-query-buffer-limit', async (t) => {
  const { ask } = await startSmall(t, '--client-query-buffer-limit', '1mb');
  await ask('MULTI');
  const queue = async () => {
    for (let i = 0; i < 200; i++) await ask('SET', 'k', 'v'.repeat(10_000));
  };
  await t.rejects(queue(), CONNECTION_LOST);
});

t.test('work that does not fit is refused before it changes anything', async (t) => {
  const { ask, port } = await startSmall(t);
  await send(port, [largeValues(600_000).geo0()]);
  const area = ['geo0', 'FROMLONLAT', 0, 0, 'BYRADIUS', 900, 'km', 'ASC'];
  t.matchStrict(await ask('GEOSEARCH', ...area), FULL);
  t.matchStrict(await ask('GEOSEARCHSTORE', 'to', ...area), FULL);
  t.matchStrict(await ask('ZRANDMEMBER', 'geo0', 500_000), FULL);
  t.matchStrict(await ask('EVAL', `return {${'a.b,'.repeat(200_000)}}`, 0), FULL);
  t.matchStrict(await ask('CONFIG', 'SET', 'save', '1 1 '.repeat(1e6)), FULL);
  t.equal(await ask('DBSIZE'), '1');
  t.match(await ask('GEOSEARCH', ...area, 'COUNT', 1, 'ANY'), /^\d+$/);
});

t.test('what is remembered has a limit, beyond which data and EVAL still work', async (t) => {
  const { ask, port } = await startSmall(t);
  await send(port, [times(30_000, (i) => ['script', 'load', `return ${i}`])]);
  const many = Array.from({ length: 20_000 }, (_, i) => `${i}`);
  t.match(await ask('INFO', 'errorstats'), /errorstat_OOM/);
  for (const command of ['SUBSCRIBE', 'WATCH', 'BLPOP'])
    t.matchStrict(await ask(command, ...many), FULL);
  t.equal(await ask('EVAL', 'return server.call("set", "k", "v")', 0), 'OK');
  await ask('SCRIPT', 'FLUSH');
  t.match(await ask('SCRIPT', 'LOAD', 'return 1'), /^[0-9a-f]{40}$/);
});

/** Requests for scripts with much compiled code, or with much source. Each returns its number. */
const CACHED_SCRIPTS = {
  code: (i: number) => ['eval', `${'tostring(1)'.repeat(1000)} return ${i}`, '0'],
  source: (i: number) => ['eval', `return ${i} --${'x'.repeat(100_000)}`, '0'],
};

for (const [kind, script] of Object.entries(CACHED_SCRIPTS)) {
  t.test(`the ${kind} of scripts from EVAL gives way to what must stay`, async (t) => {
    const { ask, port } = await startSmall(t);
    const loaded = await ask('SCRIPT', 'LOAD', 'return "stays"');
    await send(port, [times(kind === 'code' ? 40 : 200, script)]);
    t.equal(await ask('WATCH', ...numbers(20_000)), 'OK');
    t.equal(await ask('ACL', 'SETUSER', 'app', 'off'), 'OK');
    t.equal(await ask('EVALSHA', loaded, 0), 'stays');
    t.equal(/evicted_scripts:0\r/.test(await ask('INFO', 'stats')), kind === 'code');
  });

  t.test(`the ${kind} of scripts from EVAL gives way to a running script`, async (t) => {
    const { ask, port } = await startSmall(t);
    await send(port, [times(kind === 'code' ? 40 : 200, script)]);
    const fill = 'local t = {} for i = 1, 70000 do t[i] = {} end return #t';
    t.equal(await ask('EVAL', fill, 0), '70000');
  });
}

t.test('a request that can never fit evicts no script', async (t) => {
  const { ask } = await startSmall(t);
  await ask('EVAL', 'return 7', 0);
  t.matchStrict(await ask('WATCH', ...numbers(40_000)), FULL);
  t.matchStrict(await ask('EVAL', 'local t = {} for i = 1, 1e9 do t[i] = {} end', 0), /memory/);
  t.equal(await ask('EVALSHA', sha1Of('return 7'), 0), '7');
});

t.test('the code of scripts from EVAL has its own limit, and displaces no key', async (t) => {
  const { ask, port } = await startSmall(t, '--maxmemory', '4mb');
  await send(port, [times(40, CACHED_SCRIPTS.code)]);
  t.equal(await ask('SET', 'k', 'v'), 'OK');
  const [, codeBytes] = /used_memory_vm_eval:(\d+)/.exec(await ask('INFO', 'memory')) ?? [];
  t.ok(Number(codeBytes) < 7_000_000);
  const [first, second] = [0, 1].map((i) => CACHED_SCRIPTS.code(i)[1] as string);
  t.equal(await ask('EVALSHA', sha1Of(first), 0), '0');
  t.equal(await ask('EVALSHA', await ask('SCRIPT', 'LOAD', second), 0), '1');
  t.match(await ask('INFO', 'memory'), /number_of_cached_scripts:40\r/);
  await ask('SCRIPT', 'FLUSH');
  t.match(await ask('INFO', 'memory'), /used_memory_scripts:0\r/);
});

t.test('many pending entries and expired fields load again', async (t) => {
  const { ask, port } = await startSmall(t, '--enable-debug-command', 'yes');
  const { hash0, stream0 } = largeValues(250_000);
  await ask('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
  const expiring = [...hash0()].map((words) => words.with(2, 'px').with(3, '1'));
  await send(port, [[['hset', 'hash0', 'stays', '1']], expiring, stream0()]);
  await untilReply(() => ask('HGET', 'hash0', 249_999), /null/);
  const pending = await ask('XPENDING', 'stream0', 'g');
  t.equal(await ask('DEBUG', 'RELOAD'), 'OK');
  t.equal(await ask('XPENDING', 'stream0', 'g'), pending);
  t.equal(await ask('HLEN', 'hash0'), '1');
});

t.test('a client that stops reading gets all messages later, in order', async (t) => {
  const { ask, port } = await startSmall(t, '--client-output-buffer-limit', 'pubsub 0 0 0');
  const wire = closing(t, await connect(port));
  await wire.send(['SUBSCRIBE', 'c']);
  wire.socket.pause();
  await ask('PUBLISH', 'c', 'x'.repeat(20_000_000));
  const sent = Array.from({ length: 4000 }, (_, i) =>
    `${i}`.padEnd(i % 1000 === 500 ? 70_000 : 20),
  );
  for (const message of sent) await ask('PUBLISH', 'c', message);
  wire.socket.resume();
  await until(() => wire.pushes.length > sent.length);
  t.strictSame(
    wire.pushes.slice(1).map((push) => `${push}`.split('\r\n').at(-2)),
    sent,
  );
});

t.test('however many users there are, an operator gets in', async (t) => {
  const { ask, port } = await startSmall(t);
  await send(port, [times(20_000, (i) => ['acl', 'setuser', `user${i}`, '(+get)'])]);
  t.match(await ask('INFO', 'errorstats'), /errorstat_OOM/);
  const operator = await callerAt(t, port);
  t.equal(await operator('SAVE'), 'OK');
  t.equal(await operator('ACL', 'DELUSER', 'user0'), 1);
});

t.test('the tracking table keeps to its share, and forgets clients that have gone', async (t) => {
  const { ask, port } = await startSmall(t);
  const stayer = await callerAt(t, port);
  await stayer('CLIENT', 'TRACKING', 'ON');
  await send(port, [[['client', 'tracking', 'on']], times(400_000, (i) => ['get', `key:${i}`])]);
  await stayer('GET', 'key:399999');
  await until(async () =>
    /tracking_total_keys:1\r\ntracking_total_items:1\r/.test(await ask('INFO')),
  );
  t.equal(await ask('PING'), 'PONG');
});

const WIDE = 400_000;

/** Requests that are propagated in another form, and the counts of what they leave. */
const WIDE_WRITES = [
  [['HSETEX', 'h', 'EX', '9999', 'FIELDS', `${WIDE}`], (i) => [i, 1], ['HLEN', 'h']],
  [['HEXPIRE', 'h', '99999', 'FIELDS', `${WIDE}`], (i) => [i], ['HLEN', 'h']],
  [['GEOADD', 'g'], (i) => [i % 170, i % 80, i], ['ZCARD', 'g']],
  [
    ['MSETEX', `${WIDE}`],
    (i) => [i, 1],
    ['EVAL', `return server.call("dbsize") - server.call("exists", "h", "g", "b", "x")`, 0],
    ['EX', '9999'],
  ],
  [
    ['BF.INSERT', 'b', 'CAPACITY', '900000', 'ERROR', '1e-9', 'ITEMS'],
    (i) => [i],
    ['BF.CARD', 'b'],
  ],
  [
    ['XADD', 'x', 'MAXLEN', '~', '9', '*'],
    (i) => [i, 1],
    ['EVAL', `return server.call("xlen", "x") * ${WIDE}`, 0],
  ],
] as const;

t.test('wide writes need no heap: they run, reach a replica, and load again', async (t) => {
  const files = ['--bundle', '--dir', temporaryFolder(t), '--appendonly', 'yes'];
  const primary = await startSmall(
    t,
    ...files,
    '--repl-diskless-sync-delay',
    '0',
    '--auto-aof-rewrite-percentage',
    '0',
  );
  const replica = await startSmall(t, '--bundle', '--replicaof', '127.0.0.1', `${primary.port}`);
  await untilReply(() => replica.ask('INFO', 'replication'), /link_status:up/);
  for (const [head, element, count, tail = []] of WIDE_WRITES) {
    const limited = [
      ['acl', 'setuser', 'u', 'on', 'nopass', '+@all', '~?*'],
      ['auth', 'u', 'any'],
    ];
    await send(primary.port, [limited, [[...head, ...numbers(WIDE, element), ...tail]]]);
    t.equal(await primary.ask(...count), `${WIDE}`, head[0]);
  }
  await untilReply(() => replica.ask('XLEN', 'x'), /^1$/);
  t.match(await primary.ask('INFO', 'stats'), /sync_full:1/);
  primary.program.process.kill('SIGTERM');
  await primary.program.ended();
  for (const { ask } of [replica, await startSmall(t, ...files)]) {
    for (const [[name], , count] of WIDE_WRITES) t.equal(await ask(...count), `${WIDE}`, name);
  }
});

/** Subscribes until that is refused. Returns the connection, which the server has not closed. */
async function subscribeToLimit(t: Test, port: number) {
  const wire = closing(t, await connect(port));
  let text = '';
  wire.socket
    .removeAllListeners('data')
    .on('data', (bytes) => (text = `${text.slice(-99)}${bytes}`));
  for (let round = 0; !text.includes('OOM'); round++) {
    const names = numbers(100, (i) => [`${round}:${i}`]);
    wire.socket.write(`SUBSCRIBE ${names.join(' ')}\r\nPING end:${round}\r\n`);
    while (!text.includes(`end:${round}`)) await once(wire.socket, 'data');
  }
  return wire;
}

t.test(
  "a replica's subscribers leave room for a full sync, and go if the data needs more",
  async (t) => {
    const primary = await startWithHeap(t, 512, '--bundle', '--repl-diskless-sync-delay', '0');
    await primary.ask('FT.CREATE', 'i', 'SCHEMA', 't', 'TEXT');
    await primary.ask('HSET', 'doc', 't', 'hello');
    const replica = await startSmall(t, '--bundle');
    const subscriber = await subscribeToLimit(t, replica.port);
    await replica.ask('REPLICAOF', '127.0.0.1', primary.port);
    await untilReply(() => replica.ask('FT.SEARCH', 'i', 'hello', 'NOCONTENT'), /^1,doc$/);
    t.match(await replica.ask('INFO', 'stats'), /evicted_clients:0/);

    await primary.ask('JSON.SET', 'j', '$', `[${'0,'.repeat(45_000)}0]`);
    await primary.ask('JSON.NUMINCRBY', 'j', '$[*]', 1);
    await untilReply(() => replica.ask('JSON.GET', 'j', '$[-1]'), /^\[1\]$/);
    await until(() => subscriber.socket.destroyed);
    t.match(await replica.ask('INFO', 'stats'), /evicted_clients:1/);
    t.match(await primary.ask('INFO', 'stats'), /sync_full:1/);
  },
);

t.test('a replica outlives a write that is far too large for its heap', async (t) => {
  const primary = await startWithHeap(t, 1024, '--bundle', '--repl-diskless-sync-delay', '0');
  const replica = await startSmall(t, '--bundle', '--replicaof', '127.0.0.1', `${primary.port}`);
  await untilReply(() => replica.ask('INFO', 'replication'), /link_status:up/);
  await primary.ask('JSON.SET', 'j', '$', `[${'0,'.repeat(600_000)}0]`);
  await primary.ask('JSON.DEL', 'j', '$[*]');
  // The replica gets what it could not apply by a full sync.
  await untilReply(() => primary.ask('INFO', 'stats'), /sync_full:2/);
  await untilReply(() => replica.ask('JSON.GET', 'j'), /^\[\]$/);
  t.match(await replica.ask('INFO', 'replication'), /link_status:up/);
});

t.test('a refusal to remember more costs no garbage collection', async (t) => {
  const port = await freePort();
  const program = startProgram(t, ['--port', `${port}`, '--save', ''], '', [
    '--max-old-space-size=96',
    '--trace-gc',
  ]);
  await program.says('Ready to accept');
  await subscribeToLimit(t, port);
  const forced = () => program.stdout().match(/Mark-Compact.*testing/g)?.length ?? 0;
  const before = forced();
  await send(port, [
    times(100, (round) => ['subscribe', ...numbers(1000, (i) => [`more:${round}:${i}`])]),
  ]);
  const call = await callerAt(t, port);
  t.match(await call('INFO', 'errorstats'), /errorstat_OOM:count=101/);
  t.equal(forced(), before);
});

const HOST = `
  import v8 from 'node:v8';
  import { createServer } from 'valkey-ts';
  const server = await createServer({ listen: false });
  const used = () => (gc(), v8.getHeapStatistics().used_heap_size / 2 ** 27);
  globalThis.fixtures = [];
  while (used() < process.argv[1]) fixtures.push(Array.from({ length: 30_000 }, (_, id) => ({ id })));
  const client = server.client();
  for (let i = 0; i < 3000; i++) await Promise.all([['WATCH', i], ['MULTI'], ['SUNION', 'a', 'b'], ['EXEC']].map((words) => client.call(...words)));
  for (const words of [['WATCH', 'k'], ['SUBSCRIBE', 'news'], ['BLPOP', 'jobs', 0.01], ['SCRIPT', 'LOAD', 'return 1']])
    await server.client().call(...words);
  await client.call('WATCH', ...Array(Number(process.argv[2])).keys());
  await server.close();
  console.log('served');`;

t.test("the objects of a test are not the server's", async (t) => {
  for (const [share, watched] of [
    [0.52, 15_000],
    [0.77, 1000],
  ]) {
    const args = [
      '--expose-gc',
      '--max-old-space-size=128',
      '--input-type=module',
      '-e',
      HOST,
      `${share}`,
      `${watched}`,
    ];
    const { stdout } = await promisify(execFile)(process.execPath, args, { env: {} });
    t.equal(stdout, 'served\n', `${share} of the heap`);
  }
});

t.test(
  'many pending IDs of trimmed entries are rewritten as requests on a small heap',
  async (t) => {
    const settings = ['--enable-debug-command', 'yes', '--aof-use-rdb-preamble', 'no'];
    const { ask } = await startSmall(t, ...settings);
    const fill = `for i = 1, 50000 do
    server.call('XADD', 's', 'MAXLEN', '~', 1000, '*', 'f', 'v')
    if i % 500 == 0 then server.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>') end
  end`;
    await ask('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
    for (let i = 0; i < 5; i++) await ask('EVAL', fill, '0');
    const state = async () => [await ask('XPENDING', 's', 'g'), await ask('DEBUG', 'DIGEST')];
    const before = await state();
    await ask('CONFIG', 'SET', 'appendonly', 'yes');
    await untilReply(
      () => ask('INFO', 'persistence'),
      /aof_rewrite_in_progress:0.*aof_rewrites:[1-9]/s,
    );
    t.match(await ask('INFO', 'persistence'), 'aof_last_bgrewrite_status:ok');
    t.match(await ask('DEBUG', 'LOADAOF'), 'OK');
    t.match(before[0], '250000');
    t.strictSame(await state(), before);
  },
);
