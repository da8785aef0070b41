/** A Valkey replica has the data of its primary after requests that Valkey would execute differently. */
import t, { type Test } from 'tap';
import { createServer, type ValkeyServer } from '../../../in-process/index.js';
import { finishDump } from '../../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../../persistence/rdb/writer.js';
import { formatOf } from '../../../persistence/values/formats.js';
import { closing } from '../../helpers/closing.js';
import {
  isReferenceCurrent,
  likeReference,
  needReference,
  startReference,
} from '../../helpers/reference.js';
import { folder } from '../../helpers/replicas.js';
import { until, untilReply } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const many = (count: number, words: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => words(i)).join(' ');

const FIELDS = ['HMGET fields a b c d', 'HPEXPIRETIME fields FIELDS 4 a b c d'];
const STORED = ['ZRANGE to 0 -1 WITHSCORES'];
const MIXED = `ZADD z ${many(300, (i) => `${i} m${(i * 7919) % 300}`)}`;
const ZEROS = `ZADD z ${many(300, (i) => `-0 m${i}`)}`;
const LARGEST = '9223372036854775807';
const PLACES = `GEOADD g ${many(3000, (i) => `${(i * 0.7919) % 90} ${(i * 0.1047) % 80} p${i}`)}`;

const CASES: readonly (readonly [name: string, writes: string[], reads: string[]])[] = [
  ['HSETEX on a key named fields', ['HSETEX fields EX 999 FIELDS 2 a 1 b 2'], FIELDS],
  ['the same without options', ['HSETEX fields FIELDS 1 a 1'], FIELDS],
  [
    'the same with KEEPTTL',
    ['HSET fields a 1', 'HEXPIRE fields 999 FIELDS 1 a', 'HSETEX fields KEEPTTL FIELDS 2 a 2 b 3'],
    FIELDS,
  ],
  [
    'increments of its fields with a TTL',
    [
      'HSET fields a 1 b 2',
      'HEXPIRE fields 999 FIELDS 2 a b',
      'HINCRBY fields a 5',
      'HINCRBYFLOAT fields b 0.5',
    ],
    FIELDS,
  ],
  [
    'a negative offset',
    [MIXED, 'ZADD to 1 x', 'ZRANGESTORE to z 0 299 BYSCORE LIMIT -3 2'],
    STORED,
  ],
  ['0 × inf', ['ZADD p inf m', 'ZADD q 5 m', 'ZINTERSTORE to 2 q p WEIGHTS 1 0'], STORED],
  ['ZRANGESTORE BYLEX of mixed scores', [MIXED, 'ZRANGESTORE to z [m1 [m8 BYLEX'], STORED],
  ['ZREMRANGEBYLEX of mixed scores', [MIXED, 'ZREMRANGEBYLEX z [m1 [m8'], ['ZRANGE z 0 -1']],
  ['SORT of hexadecimal numbers', ['RPUSH l 0x10 2', 'SORT l STORE to'], ['LRANGE to 0 -1']],
  [
    'SORT of a set by equal strings',
    [`SADD s ${many(300, (i) => `m${i}`)}`, 'SORT s BY none:* ALPHA LIMIT 0 20 STORE to'],
    ['LRANGE to 0 -1'],
  ],
  ['STOREDIST', [PLACES, 'GEOSEARCHSTORE to g FROMLONLAT 1 1 BYRADIUS 20000 km STOREDIST'], STORED],
  [
    'COUNT among equal distances',
    [`GEOADD g ${many(300, (i) => `1 1 p${i}`)}`, 'GEORADIUS g 1 1 9 km COUNT 9 STORE to'],
    STORED,
  ],
  [
    'XREADGROUP of pending entries',
    [
      'XADD x 1-1 f v',
      'XGROUP CREATE x g 0',
      'XREADGROUP GROUP g c STREAMS x >',
      'XREADGROUP GROUP g c STREAMS x 0',
    ],
    ["EVAL return(redis.call('XPENDING','x','g','-','+',1)[1][4]) 0"],
  ],
  [
    'XSETID below deleted entries',
    [
      ...['1', '2', '9'].map((id) => `XADD x ${id} f v`),
      'XDEL x 9',
      'XSETID x 9 MAXDELETEDID 1',
      'XSETID x 2',
      'XADD x 3 f v',
    ],
    ['DUMP x'],
  ],
  ['ZRANGESTORE of the score -0', [ZEROS, 'ZRANGESTORE to z 0 0 BYSCORE'], STORED],
  [
    'stream counters at their limit',
    [
      'XADD x 1 f v',
      `XSETID x 1 ENTRIESADDED ${LARGEST}`,
      `XGROUP CREATE x g 1 ENTRIESREAD ${LARGEST}`,
      'PEXPIREAT x 9223372036854775806',
      'XADD x 2 f v',
      'XREADGROUP GROUP g c STREAMS x >',
      `XCLAIM x g c 0 2 RETRYCOUNT ${LARGEST}`,
      'XCLAIM x g c 0 2',
    ],
    [
      "EVAL return(redis.call('XINFO','STREAM','x')[14]>0) 0",
      "EVAL return(redis.call('XPENDING','x','g','-','+',1)[1][4]>0) 0",
      'XINFO GROUPS x',
      'PEXPIRETIME x',
    ],
  ],
  [
    'HyperLogLogs',
    [
      `PFADD h ${many(300, String)}`,
      'PFCOUNT h',
      'PFADD h a b',
      `PFADD dense ${many(5000, String)}`,
      'PFMERGE to h dense',
    ],
    ['MGET h dense to'],
  ],
];

/** A Valkey replica of `server`. `write` resolves when it has got the requests, and `same` compares their replies. */
async function startPair(t: Test, server: ValkeyServer, args: readonly string[] = []) {
  const replica = await needReference(t, ['--replicaof', '127.0.0.1', `${server.port}`, ...args]);
  if (replica === null) return null;
  const primary = closing(t, await connect(server.port));
  const ask = async (wire: typeof primary, lines: readonly string[]) =>
    (await wire.pipeline(lines.map((line) => line.split(' ')))).join();
  await untilReply(() => ask(replica.wire, ['INFO replication']), /master_link_status:up/);
  let count = 0;
  return {
    async write(...lines: string[]) {
      t.notMatch(await ask(primary, [...lines, `SET last ${++count}`]), /(^|,)-/);
      await until(async () => (await ask(replica.wire, ['GET last'])).endsWith(`\n${count}\r\n`));
    },
    async same(name: string, ...lines: string[]) {
      t.ok((await ask(primary, lines)) === (await ask(replica.wire, lines)), name);
    },
  };
}

const startPrimary = async (t: Test, config = {}) =>
  closing(t, await createServer({ config: { 'repl-diskless-sync-delay': '0', ...config } }));

for (const emulate of new Set(['valkey', likeReference().emulate ?? 'valkey'])) {
  t.test(`a replica of ${emulate}`, async (t) => {
    const server = await startPrimary(t, { emulate });
    const pair = await startPair(t, server);
    if (pair === null) return;
    for (const [name, writes, reads] of CASES) {
      await pair.write('FLUSHALL', ...writes);
      await pair.same(name, ...reads);
    }
    t.match(await server.call('INFO', 'stats'), /sync_full:1\r/);
  });
}

t.test('the score -0 in a sorted set that has become small', async (t) => {
  // Valkey 9.2 stores no such score, and drops its sign as a replica.
  if (isReferenceCurrent()) return t.plan(0, 'SKIPPED: valkey@9.1 is not installed');
  const server = await startPrimary(t, { emulate: 'valkey@9.1' });
  for (const line of [ZEROS, 'ZREMRANGEBYRANK z 3 -1', 'COPY z to', 'ZADD to 1 m0 2 m1 3 m10'])
    await server.call(...line.split(' '));
  const pair = await startPair(t, server);
  if (pair === null) return;
  await pair.same('a full sync', 'ZRANGE z 0 -1 WITHSCORES');
  await pair.write('ZADD to -0 m0 -0 a', 'ZINCRBY to -0 b');
  await pair.same('ZADD and ZINCRBY', ...STORED);
  t.equal(await server.call('ZSCORE', 'to', 'b'), '-0');
  const payload = new RdbWriter(null);
  payload.byte(5);
  payload.length(1);
  payload.string(Buffer.from('m'));
  payload.double(-0);
  await server.call('RESTORE', 'to', 0, finishDump(payload), 'REPLACE');
  await pair.write();
  await pair.same('RESTORE', ...STORED);
});

t.test('the score -0 on a replica that has no listpacks', async (t) => {
  const pair = await startPair(t, await startPrimary(t), ['--zset-max-listpack-entries', '0']);
  await pair?.write('ZADD to -0 a 1 b', 'ZADD to -0.0 b', 'ZINCRBY to -0 c');
  await pair?.same('it is 0', ...STORED);
});

t.test('RESTORE of an element of 16,378 bytes, in the format of other versions', async (t) => {
  const server = await startPrimary(t);
  const pair = await startPair(t, server);
  if (pair === null) return;
  const element = 'e'.repeat(16_378);
  await pair.write('XADD x 1 f v', `XADD x 2 f ${element}`, 'XGROUP CREATE x g 1');
  const { keyspace } = server.engine.context;
  const entryOf = (key: string) => keyspace.databases[0].entryOf(Buffer.from(key), 0, key.length);
  const [stream, list] = [new RdbWriter(null, true), new RdbWriter(null)];
  const { rdb } = formatOf(keyspace, entryOf('x'));
  stream.byte(rdb.typeOf(keyspace, entryOf('x')));
  rdb.write(keyspace, entryOf('x'), stream);
  // A quicklist of one packed node.
  list.byte(18);
  list.length(1);
  list.length(2);
  const parts = ['\x09\x40\0\0\x01\0', '\xf0\xfa\x3f\0\0', element, '\0\xff\xff', '\xff'];
  list.string(Buffer.from(parts.join(''), 'latin1'));
  await server.call('RESTORE', 'x', 9e6, finishDump(stream), 'REPLACE');
  await server.call('RESTORE', 'l', 0, finishDump(list));
  await pair.write();
  await pair.same('a stream', 'XREVRANGE x + -', 'XINFO GROUPS x', 'PEXPIRETIME x');
  await pair.same('a list', 'LRANGE l 0 -1');
  t.match(await server.call('INFO', 'stats'), /sync_full:1\r/);
});

t.test('Valkey loads the fields of a key named fields from a rewritten AOF', async (t) => {
  if ((await needReference(t)) === null) return;
  const config = { dir: folder(t), appendonly: 'yes', 'aof-use-rdb-preamble': 'no' };
  const server = closing(t, await createServer({ config }));
  await server.call('HSETEX', 'fields', 'PXAT', 9e12, 'FIELDS', 1, 'a', 1);
  await server.call('BGREWRITEAOF');
  await untilReply(() => server.call('INFO'), /aof_rewrite_in_progress:0\r.*aof_rewrites:[1-9]/s);
  await server.close();
  const { wire } = await startReference(t, ['--dir', config.dir, '--appendonly', 'yes']);
  t.match(`${await wire.send(['HPEXPIRETIME', 'fields', 'FIELDS', '1', 'a'])}`, `:${9e12}`);
});
