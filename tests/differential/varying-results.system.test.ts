/** Writes that Valkey 9.1.2 runs differently: its replica, and a server that loads its AOF, must store what it stored. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { closing } from '../helpers/closing.js';
import { findRealVersions, startReference } from '../helpers/reference.js';
import { fieldOf, folder, recordLog, startPrimary, startReplica } from '../helpers/replicas.js';
import { startServer } from '../helpers/server.js';
import { until } from '../helpers/until.js';

const skip =
  !findRealVersions().some(({ name }) => name === 'Valkey 9.1.2') && 'it needs Valkey 9.1.2';

const many = (count: number, word: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => word(i)).join(' ');
const LARGE = `ZADD z ${many(200, (i) => `${i} m${i}`)}`;
const PLACES = `GEOADD g ${many(3000, (i) => `${(i * 7.31) % 90} ${(i * 3.77) % 60} p${i}`)}`;
const TERMS = ['ZADD p 5 a', 'ZADD q inf a 100 b', 'ZINTERSTORE r 2 p q WEIGHTS 1 0'];
const OFFSETS = [
  LARGE,
  'ZADD small 1 a 2 b',
  `ZADD lex ${many(200, (i) => `0 m${i}`)}`,
  'ZRANGESTORE a z -inf 150 BYSCORE LIMIT -3 10',
  'ZRANGESTORE b z +inf 20 BYSCORE REV LIMIT -30 4',
  'ZRANGESTORE c lex - + BYLEX LIMIT -2 -1',
  'ZADD d 1 old',
  'ZRANGESTORE d z 5 6 BYSCORE LIMIT -3 10',
  'ZADD e 1 old',
  'ZRANGESTORE e small -inf +inf BYSCORE LIMIT -1 10',
];
const MIXED = `ZADD z ${many(300, (i) => `${(i * 37) % 101} m${i}`)}`;
const STREAM = ['XADD x 1-1 f v', 'XADD x 5-1 f v', 'XADD x 9-1 f v', 'XGROUP CREATE x g 0'];
const MAX = 2n ** 63n - 1n;

/** With `isExact`, a replay gives this Valkey's result. `varies` is whether another Valkey may have another, which INFO counts. */
const CASES: Record<string, { requests: string[]; isExact: boolean; varies: boolean }> = {
  'a term of 0 × inf': { requests: TERMS, isExact: true, varies: false },
  'negative offsets': { requests: OFFSETS, isExact: true, varies: false },
  'BYLEX on mixed scores': {
    requests: [MIXED, 'ZRANGESTORE r z [m2 [m7 BYLEX'],
    isExact: false,
    varies: true,
  },
  'ZREMRANGEBYLEX on mixed scores': {
    requests: [MIXED, 'ZREMRANGEBYLEX z - [m7'],
    isExact: false,
    varies: true,
  },
  'the sign of zero in ZRANGESTORE': {
    requests: [
      LARGE,
      'ZADD z -0 zero',
      'ZRANGESTORE r z -inf +inf BYSCORE',
      'ZRANGESTORE back z +inf -inf BYSCORE REV',
      'ZRANGESTORE ranks z 0 -1',
    ],
    isExact: true,
    varies: false,
  },
  STOREDIST: {
    requests: [PLACES, 'GEOSEARCHSTORE r g FROMLONLAT 40 30 BYRADIUS 9000 km STOREDIST'],
    isExact: false,
    varies: true,
  },
  'a COUNT among equal distances': {
    requests: [
      `GEOADD g ${many(40, (i) => `${i % 2} 1 p${i}`)}`,
      'GEORADIUS g 0 0 900 km COUNT 9 STORE r',
    ],
    isExact: true,
    varies: false,
  },
  'SORT by equal weights': {
    requests: [`SADD s ${many(300, (i) => `m${i}`)}`, 'SORT s BY none_* ALPHA STORE r'],
    isExact: false,
    varies: true,
  },
  'SORT of a list by equal weights': {
    requests: ['RPUSH l c a d b', 'MSET w_a 1 w_b 1 w_c 1', 'SORT l BY w_* ALPHA DESC STORE r'],
    isExact: true,
    varies: true,
  },
  'SORT of a list by equal weights, with LIMIT': {
    requests: [
      `RPUSH l ${many(100, (i) => `m${i}`)}`,
      `MSET ${many(90, (i) => `w_m${i} ${i % 4}`)}`,
      'SORT l BY w_* ALPHA LIMIT 15 30 STORE r',
    ],
    isExact: true,
    varies: false,
  },
  'BYLEX on mixed scores of a listpack': {
    requests: [
      'ZADD z 0 b 0 d 1 a 1 c 2 e',
      'ZRANGESTORE r z [a [c BYLEX',
      'ZREMRANGEBYLEX z [c [e',
    ],
    isExact: true,
    varies: false,
  },
  'stores without a tie': {
    requests: [
      PLACES,
      'GEOSEARCHSTORE r g FROMLONLAT 40 30 BYRADIUS 2000 km COUNT 20',
      'GEOSEARCHSTORE any g FROMLONLAT 40 30 BYBOX 2000 900 km COUNT 20 ANY',
      'GEOSEARCHSTORE polygon g BYPOLYGON 3 0 0 50 0 20 40',
      'RPUSH l c a a b',
      'MSET w_a 3 w_b 2 w_c 1',
      'SORT l BY w_* ALPHA LIMIT 0 3 STORE sorted',
    ],
    isExact: true,
    varies: false,
  },
  'streams, HyperLogLogs, LSET and zeros': {
    requests: [
      ...STREAM,
      'XREADGROUP GROUP g c COUNT 1 STREAMS x >',
      'XTRIM x MAXLEN 1',
      ...STREAM.map((line) => line.replace(' x ', ' y ')),
      'XDEL y 9-1',
      'XSETID y 9-1 MAXDELETEDID 1-0',
      'XSETID y 6-0',
      'XADD y 7-0 f w',
      `XSETID x 10-0 ENTRIESADDED ${MAX}`,
      'XADD x 11-0 f v',
      `PFADD h ${many(300, String)}`,
      `PFADD dense ${many(3000, String)}`,
      'PFMERGE merged h dense',
      'PFCOUNT h',
      'RPUSH l a b',
      'LSET l 4294967297 x',
      LARGE,
      'ZADD z -0 zero',
      'ZADD small -0 a 0 b',
      'ZUNIONSTORE u 2 z small WEIGHTS -1 -1',
      `EVAL return(redis.call('RESTORE','r','${MAX}',redis.call('DUMP','l'))) 0`,
    ],
    isExact: true,
    varies: false,
  },
};

const DEBUG = { 'enable-debug-command': 'yes' };

async function startValkey(t) {
  const settings = '--repl-diskless-sync-delay 0 --appendonly yes --appendfsync no';
  const valkey = await startReference(t, settings.split(' '));
  const ask = async (line: string) => {
    const reply = `${await valkey.wire.send(line.split(' '))}`;
    if (reply.startsWith('-')) throw new Error(`${line.slice(0, 60)}: ${reply}`);
    return reply;
  };
  const digest = async () => (await ask('DEBUG DIGEST')).slice(1, -2);
  return { ...valkey, ask, digest };
}

async function startPair(t) {
  const valkey = await startValkey(t);
  const clock = 'system';
  const config = { ...DEBUG, replicaof: `127.0.0.1 ${valkey.port}` };
  const replica = closing(t, await createServer({ clock, config }));
  await until(async () => /link_status:up/.test(await replica.call('INFO', 'replication')));
  const fullSyncs = async () => Number(/sync_full:(\d+)/.exec(await valkey.ask('INFO stats'))[1]);
  const isEqual = async () =>
    (await valkey.digest()) === (await replica.call('DEBUG', 'DIGEST').catch(String));
  return { fullSyncs, isEqual, replica, valkey };
}

async function inexactWrites(server): Promise<number> {
  return Number(/inexact_replayed_writes:(\d+)/.exec(await server.call('INFO', 'stats'))[1]);
}

/** @param version - Replaces that in the base file. */
function copyOfAof(t, directory: string, version: string): string {
  const dir = folder(t);
  cpSync(join(directory, 'appendonlydir'), join(dir, 'appendonlydir'), { recursive: true });
  const base = join(dir, 'appendonlydir', 'appendonly.aof.1.base.rdb');
  const bytes = Buffer.from(readFileSync(base, 'latin1').replace('9.1.2', version), 'latin1');
  // A checksum of 0 is not checked.
  writeFileSync(base, bytes.fill(0, bytes.length - 8));
  return dir;
}

t.jobs = 4;
for (const [name, { isExact, requests, varies }] of Object.entries(CASES)) {
  t.test(name, { skip }, async (t) => {
    const { fullSyncs, isEqual, replica, valkey } = await startPair(t);
    for (const request of requests) await valkey.ask(request);
    t.equal(await valkey.ask('WAIT 1 0'), ':1\r\n');
    t.equal(await inexactWrites(replica), Number(varies));
    t.match(await replica.call('INFO', 'replication'), 'master_link_status:up');
    t.equal(await fullSyncs(), 1);
    if (!isExact) return;
    t.ok(await isEqual());
    const config = { ...DEBUG, dir: copyOfAof(t, valkey.directory, '9.1.1'), appendonly: 'yes' };
    const { call } = await startServer(t, { config });
    t.equal(await call('DEBUG', 'DIGEST'), await valkey.digest(), 'from the AOF');
  });
}

t.test('the sign of zero in RESTORE', { skip }, async (t) => {
  const { isEqual, replica, valkey } = await startPair(t);
  for (const request of [LARGE, 'ZADD z -0 zero', 'ZREMRANGEBYRANK z 3 -1'])
    await valkey.ask(request);
  await valkey.ask("EVAL return(redis.call('RESTORE','r',0,redis.call('DUMP','z'))) 0");
  await valkey.ask('WAIT 1 0');
  t.strictSame([await replica.call('ZSCORE', 'r', 'zero'), await inexactWrites(replica)], ['0', 0]);
  t.ok(await isEqual());
});

t.test(
  'COPY of a hash with expired fields keeps them, as on a Valkey replica',
  { skip },
  async (t) => {
    const { replica, valkey } = await startPair(t);
    await valkey.ask('DEBUG SET-ACTIVE-EXPIRE 0');
    await valkey.ask('HSET h a 1');
    await valkey.ask('HSETEX h PX 20 FIELDS 1 b 2');
    await until(async () => (await valkey.ask('HEXISTS h b')) === ':0\r\n');
    await valkey.ask('COPY h c');
    await valkey.ask('DEL h');
    await valkey.ask('WAIT 1 0');
    t.strictSame([await replica.call('HKEYS', 'c'), await inexactWrites(replica)], [['a'], 1]);
  },
);

t.test(
  'an AOF of a version with the fixes gets them, as does one that may be ours',
  { skip },
  async (t) => {
    const valkey = await startValkey(t);
    for (const request of [...TERMS, ...OFFSETS]) await valkey.ask(request);
    for (const version of ['9.1.3', '9.1.2']) {
      const dir = copyOfAof(t, valkey.directory, version);
      const { call } = await startServer(t, { config: { dir, appendonly: 'yes' } });
      t.strictSame([await call('ZSCORE', 'r', 'a'), await call('EXISTS', 'a', 'b', 'c')], ['5', 0]);
    }
  },
);

t.test('a replica of valkey-ts gets exact results', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const log = recordLog(replica);
  const syncs = await fieldOf(primary, 'sync_full');
  await primary.call('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
  await primary.call('HSETEX', 'h', 'PX', 10, 'FIELDS', 1, 'a', 1);
  await primary.call('HSET', 'h', 'b', 1);
  await primary.clock.advance(20);
  for (const line of ['COPY h copy', ...TERMS, ...OFFSETS]) await primary.call(...line.split(' '));
  await primary.clock.advance(3000);
  t.equal(await replica.call('DEBUG', 'DIGEST'), await primary.call('DEBUG', 'DIGEST'));
  t.equal(await fieldOf(primary, 'sync_full'), syncs);
  t.notMatch(log(), /may differ/);
  t.equal(await inexactWrites(replica), 0);
});
