/** Does a command with a limit, count, range or early answer grow faster with its data than on Valkey? */
import { costsOf, printRow } from './growth-commands.js';
import type { Scenario } from './growth-scenarios.js';
import type { BenchOptions } from './options.js';
import { contestants, MeasuredServer } from './servers.js';

const WARM_UP_ROUNDS = 150;
const FACTOR = 1000;
/** Cache misses alone make a command several times as slow. */
const SUSPECT_GROWTH = 3;
const SUSPECT_MICROS = 10;

const scenario = (title: string, fill: string, finish: string, rows: string): Scenario => ({
  ...{ title, fill, finish, size: 200 },
  rows: rows.split(/\s*[,\n]\s*/),
});

/** Rows that write leave the size about as it is. */
const SCENARIOS = [
  scenario(
    'Sorted sets',
    'ZADD a <i> m<i>; ZADD lex 0 m<i>; SADD s m<i>',
    'COPY a b; ZADD few 1 m1 2 x',
    `ZINTERCARD 2 a b LIMIT 1, ZINTERCARD 2 a s LIMIT 10, ZINTERCARD 1 a, ZINTERCARD 1 s LIMIT 1, ZINTERCARD 2 a few, ZINTERCARD 2 a none
    ZINTER 2 a few, ZINTERSTORE d 2 s few, ZDIFF 2 few a, ZDIFF 2 none a, ZDIFF 2 a a, ZDIFFSTORE d 2 few s, ZUNION 2 few none
    ZRANGE a 0 9, ZRANGE a -10 -1 WITHSCORES, ZRANGE a <r> <r>, ZRANGE a <r> +inf BYSCORE LIMIT 0 5, ZRANGE a +inf -inf BYSCORE REV LIMIT <r> 5
    ZRANGE lex [m5 + BYLEX LIMIT 0 5, ZRANGE lex + - BYLEX REV LIMIT <r> 5, ZRANGE a -inf +inf BYSCORE LIMIT 0 0, ZRANGE a -inf +inf BYSCORE LIMIT -1 5
    ZRANGESTORE d a 0 9, ZRANGESTORE d a -inf +inf BYSCORE LIMIT 5 5, ZCOUNT a -inf +inf, ZLEXCOUNT lex - +, ZRANK a m<r>, ZREVRANK lex m<r>
    ZRANDMEMBER a, ZRANDMEMBER a 5, ZRANDMEMBER a -5 WITHSCORES, ZSCAN a 0 COUNT 10, ZSCAN a 0 MATCH x COUNT 10, MEMORY USAGE a
    ZPOPMIN a 2; ZADD a -1 p<i> -2 q<i>, ZMPOP 2 none a MAX COUNT 1; ZADD a 1e9 r<i>, ZREMRANGEBYRANK a 5 5; ZADD a 5 s<i>
    ZREMRANGEBYSCORE a 7 7; ZADD a 7 t, ZREMRANGEBYLEX lex [m7 [m7; ZADD lex 0 m7, ZADD lex -0 z<i>, RENAME b c; RENAME c b, SORT a BY nosort LIMIT 0 5`,
  ),
  scenario(
    'Sets',
    'SADD a m<i>; SADD n <i>',
    'COPY a b; SADD few m1 x; SADD ints 1 2',
    `SINTERCARD 2 a b LIMIT 1, SINTERCARD 2 a b LIMIT 10, SINTERCARD 2 n n LIMIT 1, SINTERCARD 1 a LIMIT 5, SINTERCARD 2 a few, SINTERCARD 2 a none
    SINTER a few, SINTER n ints, SINTERSTORE d a few, SDIFF few a, SDIFF none a, SDIFF a a, SDIFFSTORE d a a, SDIFFSTORE d few a b
    SRANDMEMBER a, SRANDMEMBER a 5, SRANDMEMBER a -5, SPOP a 2; SADD a p<i> q<i>, SSCAN a 0 COUNT 10, SMISMEMBER a m1 x, SMOVE a b m<r>; SADD a m<r>, MEMORY USAGE a`,
  ),
  scenario(
    'Hashes',
    'HSET h f<i> v; HSETEX e EX 1<n+i> FIELDS 1 f<i> v',
    'PING',
    `HRANDFIELD h, HRANDFIELD h 5 WITHVALUES, HRANDFIELD h -5, HRANDFIELD e, HRANDFIELD e 5, HRANDFIELD e -5, HSCAN h 0 COUNT 10, HSCAN e 0 COUNT 10 NOVALUES
    HLEN e, HTTL e FIELDS 1 f<r>, HEXPIRE e 5000 FIELDS 1 f<r>, HPERSIST e FIELDS 1 f<i>, HGETDEL h FIELDS 1 f<r>; HSET h f<r> v, MEMORY USAGE h, MEMORY USAGE e`,
  ),
  scenario(
    'Lists',
    'RPUSH l e<i>; RPUSH same x',
    'PING',
    `LRANGE l 0 9, LRANGE l -10 -1, LINDEX l 5, LINDEX l -5, LSET l -5 x, LPOS l e3, LPOS l none MAXLEN 10, LPOS same x COUNT 3, LPOS same x RANK -2
    LREM same 1 x; RPUSH same x, LREM same -2 x; RPUSH same x x, LINSERT l BEFORE e3 y; LREM l 1 y, LTRIM same 1 -1; RPUSH same x, LTRIM l 0 -1
    LPOP same 3; RPUSH same x x x, LMPOP 1 same RIGHT COUNT 2; RPUSH same x x, LMOVE l l LEFT RIGHT, SORT l BY nosort LIMIT 0 5, MEMORY USAGE l`,
  ),
  scenario(
    'Streams',
    'XADD x 1-<n+i> f v',
    'XGROUP CREATE x g 0; XGROUP CREATE x h 0; XREADGROUP GROUP g c STREAMS x >',
    `XRANGE x - + COUNT 5, XREVRANGE x + - COUNT 5, XREAD COUNT 5 STREAMS x 0, XREAD STREAMS x +, XREADGROUP GROUP h c COUNT 1 STREAMS x >
    XREADGROUP GROUP g c COUNT 5 STREAMS x 0, XPENDING x g, XPENDING x g - + 5, XPENDING x g - + 5 c, XPENDING x g IDLE 0 - + 5, XPENDING x g - + 5 none
    XAUTOCLAIM x g d 0 0 COUNT 2, XAUTOCLAIM x g d 9999999 0 COUNT 2, XPENDING x g - + 5 d, XINFO STREAM x, XINFO STREAM x FULL COUNT 2, XINFO GROUPS x
    XINFO CONSUMERS x g, XADD x MAXLEN <n> * f v, XTRIM x MINID ~ 1 LIMIT 10, XTRIM x MAXLEN 999999999, XDEL x 1-<n+i>, XACK x g 1-<n+i>, MEMORY USAGE x`,
  ),
  scenario(
    'Strings and bitmaps',
    'APPEND s 0123456789abcdef',
    'PING',
    `GETRANGE s 0 9, GETRANGE s -10 -1, SETRANGE s <r> x, STRLEN s, BITCOUNT s 0 9, BITCOUNT s -9 -1 BIT, BITPOS s 1, BITPOS s 0, BITPOS s 1 -5
    GETBIT s <r>, SETBIT s <r> 1, BITFIELD s INCRBY u8 <r> 1, APPEND s x, EXPIRE s 1000; PERSIST s, RENAME s t; RENAME t s, SET s x IFEQ y, SET s x NX`,
  ),
  scenario(
    'Places',
    'GEOADD g 13.<n+i>7 52.<r>1 p<i>',
    'PING',
    `GEOSEARCH g FROMLONLAT 13 52 BYRADIUS 500 km COUNT 1 ANY, GEOSEARCH g FROMMEMBER p1 BYBOX 900 900 km COUNT 5 ANY, GEOSEARCH g FROMLONLAT 0 0 BYRADIUS 1 km
    GEOSEARCHSTORE d g FROMLONLAT 13 52 BYRADIUS 500 km COUNT 3 ANY, GEORADIUS g 13 52 500 km COUNT 2 ANY, GEODIST g p1 p<r>`,
  ),
  scenario(
    'Keys',
    'SET k<i> v EX 1<n+i>',
    'PING',
    `SCAN 0, SCAN 0 MATCH x COUNT 10, SCAN 0 TYPE hash COUNT 10, RANDOMKEY, DBSIZE, INFO keyspace, MEMORY STATS, SWAPDB 0 1; SWAPDB 1 0
    SELECT 2; FLUSHDB; RANDOMKEY; KEYS *; SELECT 0`,
  ),
];

export async function limits({ rounds }: BenchOptions): Promise<void> {
  const servers = await Promise.all(contestants().map((one) => MeasuredServer.start(one)));
  try {
    for (const one of SCENARIOS) {
      const costs: number[][] = [];
      for (const server of servers) {
        // The first run only warms up the compiler.
        await costsOf(server, one, one.size, WARM_UP_ROUNDS);
        const large = await costsOf(server, one, FACTOR * one.size, rounds);
        costs.push(await costsOf(server, one, one.size, rounds), large);
      }
      console.log(`\n${one.title}: CPU µs with ${one.size} elements, and ${FACTOR} times as many`);
      printRow(['valkey-ts', '', 'Valkey', '', ''], '');
      for (const [i, template] of one.rows.entries()) {
        const row = costs.map((list) => list[i] ?? NaN);
        const [small, large, peerSmall, peerLarge] = row as [number, number, number, number];
        const allowed =
          SUSPECT_GROWTH * small * Math.max(1, peerLarge / peerSmall) + SUSPECT_MICROS;
        printRow([...row.map((cost) => cost.toFixed(1)), large > allowed ? 'GROWS' : ''], template);
      }
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}
