/** A Valkey replica has the data of its primary after requests that Valkey would execute differently. */
import t from 'tap';
import { createServer } from '../../../server/index.js';
import { closing } from '../../helpers/closing.js';
import { needReference, startReference } from '../../helpers/reference.js';
import { folder } from '../../helpers/replicas.js';
import { until, untilReply } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const many = (count: number, words: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => words(i)).join(' ');

const FIELDS = ['HMGET fields a b c d', 'HPEXPIRETIME fields FIELDS 4 a b c d'];
const STORED = ['ZRANGE to 0 -1 WITHSCORES'];
const MIXED = `ZADD z ${many(300, (i) => `${i} m${(i * 7919) % 300}`)}`;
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
];

t.test('a replica', async (t) => {
  const config = { 'repl-diskless-sync-delay': '0' };
  const server = closing(t, await createServer({ config }));
  const replica = await needReference(t, ['--replicaof', '127.0.0.1', `${server.port}`]);
  if (replica === null) return;
  const primary = closing(t, await connect(server.port));
  const ask = async (wire: typeof primary, lines: readonly string[]) =>
    (await wire.pipeline(lines.map((line) => line.split(' ')))).join();
  await untilReply(() => ask(replica.wire, ['INFO replication']), /master_link_status:up/);
  for (const [i, [name, writes, reads]] of CASES.entries()) {
    t.notMatch(await ask(primary, ['FLUSHALL', ...writes, `SET last ${i}`]), /,-/);
    await until(async () => (await ask(replica.wire, ['GET last'])).endsWith(`\n${i}\r\n`));
    const [ours, theirs] = [await ask(primary, reads), await ask(replica.wire, reads)];
    t.ok(ours === theirs, name);
  }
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
