/**
 * The histories of the built-in types. A wide domain has every write and option, and few steps. A deep one has the writes
 * that change the layout of a value, and more steps.
 */
import { type Domain, expand } from './enumeration.js';

/** Two elements fit in a node or a compact encoding, so the third changes the layout. */
const TINY = {
  'list-max-listpack-size': '2',
  'list-compress-depth': '1',
  'set-max-intset-entries': '2',
  'set-max-listpack-entries': '2',
  'zset-max-listpack-entries': '2',
  'hash-max-listpack-entries': '2',
  'stream-node-max-entries': '2',
};
const REDIS = { ...TINY, emulate: 'redis' };
/** Expired keys and fields stay in place, and are hidden from clients. */
const HIDING = { ...TINY, 'import-mode': 'yes' };

const INT64_MAX = '9223372036854775807';
const MAX_ID = '18446744073709551615-18446744073709551615';
const LONG = 'x'.repeat(70);
const EXPIRY = `{EX 9,PX 9,EXAT 1,EXAT 4000000000,PXAT 1,PXAT ${INT64_MAX}}`;

/** Writes that apply to a key of any type. */
const ANY_TYPE = expand(
  '{DEL,UNLINK,PERSIST} k',
  '{RENAME,RENAMENX,COPY} {k j,j k}',
  'COPY k k DB 1 REPLACE',
  'MOVE k 1 {,REPLACE}',
  'PEXPIRE k 9',
  `PEXPIREAT k {1,${INT64_MAX}}`,
);

/** A start that leaves expired keys or fields in place, as when active expiry has not found them yet. */
const withExpired = (start: string) =>
  `CONFIG SET import-mode yes; ${start}; CONFIG SET import-mode no`;

const strings: Domain = {
  name: 'strings and bitmaps',
  starts: ['', 'SET k 1 EX 9; SET j ""', `SET k ${INT64_MAX}`, withExpired('SET k 1 PXAT 1')],
  writes: expand(
    `{SET,APPEND,GETSET,SETNX,MSET,MSETNX,DELIFEQ} k {1,-0,"",${LONG}}`,
    `SET k 1 {NX,XX,IFEQ 1,IFNE 1,GET,KEEPTTL,${EXPIRY}}`,
    `MSETEX 2 k 1 j 2 {NX,XX,KEEPTTL,${EXPIRY}}`,
    `GETEX k {PERSIST,${EXPIRY}}`,
    `INCREX k {NX,XX,BYINT 2,BYFLOAT 0.1,LBOUND 5,UBOUND 1 SATURATE,PERSIST,EX 9 ENX,${EXPIRY}}`,
    '{SETEX,PSETEX} k 9 1',
    '{INCR,DECR,GETDEL} k',
    '{INCRBY,DECRBY} k 2',
    'INCRBYFLOAT k {0.1,-0,1e300}',
    'DELEX k {IFEQ,IFNE} 1',
    'SETRANGE k {0,3} {1,""}',
    'SETBIT k 20 {0,1}',
    'BITOP {AND,OR,XOR} k k j',
    'BITOP NOT k j',
    'BITFIELD k GET u4 0 OVERFLOW {WRAP,SAT,FAIL} {SET,INCRBY} i5 40 600',
    ...ANY_TYPE,
  ),
  reads: ['GET k', 'GET j'],
  depths: [1, 2],
};

const keys: Domain = {
  name: 'keys, databases and expiry',
  starts: ['SET k 1', 'RPUSH k a; SET j 1 PX 20'],
  writes: expand(
    '{EXPIRE,PEXPIRE} k {9,-1} {,NX,XX,GT,LT}',
    '{EXPIREAT,PEXPIREAT} k {-1,4000000000000} {,NX,XX,GT,LT}',
    '{FLUSHDB,FLUSHALL} {SYNC,ASYNC}',
    'SWAPDB 0 1',
    ...ANY_TYPE,
  ),
  depths: [1, 4],
};

const hyperLogLogs: Domain = {
  name: 'HyperLogLogs',
  config: { 'hll-sparse-max-bytes': '24' },
  writes: expand(
    'PFADD {k,j} {,a,b,c}',
    'PFMERGE k {,j}',
    'PFCOUNT {k,k j}',
    'PFDEBUG TODENSE k',
    ...ANY_TYPE,
  ),
  depths: [1, 3],
};

const lists: Domain = {
  name: 'lists',
  config: TINY,
  starts: ['', `RPUSH k a ${LONG} 1 ${LONG} "" a ${LONG}; RPUSH j 1`],
  writes: expand(
    `{LPUSH,RPUSH} k {a,1,"",${LONG}}`,
    '{LPUSHX,RPUSHX} k a a',
    '{LPOP,RPOP} k {,0,2}',
    '{BLPOP,BRPOP} k j 0',
    `LSET k {0,2} {1,${LONG}}`,
    'LTRIM k {1 -1,0 -3,1 0}',
    'LREM k {0,-1} a',
    'LINSERT k {BEFORE,AFTER} 1 a',
    'LMOVE k {k,j} {LEFT RIGHT,RIGHT LEFT}',
    'BLMOVE j k {LEFT LEFT,RIGHT RIGHT} 0',
    'RPOPLPUSH k k',
    'BRPOPLPUSH k j 0',
    '{LMPOP,BLMPOP 0} 2 j k {LEFT,RIGHT COUNT 2}',
    'SORT k {BY nosort,ALPHA ASC,ALPHA DESC LIMIT 0 2,ALPHA GET *} STORE k',
    ...ANY_TYPE,
  ),
  reads: ['LRANGE k 0 -1', 'LLEN k'],
  depths: [1, 2],
};

const plainNodes: Domain = {
  name: 'lists whose elements have a node each',
  config: { 'list-max-listpack-size': '0', 'list-compress-depth': '1' },
  starts: ['DEBUG QUICKLIST-PACKED-THRESHOLD 2'],
  writes: expand(`{RPUSH k,LSET k 0,LSET k 1,LINSERT k BEFORE ""} {"",1,${LONG}}`, 'LPOP k'),
  reads: ['LRANGE k 0 -1'],
  depths: [2, 4],
};

const sets: Domain = {
  name: 'sets',
  config: TINY,
  starts: ['', 'SADD k 1 2 a; SADD j 1'],
  writes: expand(
    `{SADD,SREM} k {1,2,-0,${INT64_MAX},a,""}`,
    'SMOVE {k j,j k,k k} {1,a}',
    'SPOP k {,0,2,9}',
    '{SINTERSTORE,SUNIONSTORE,SDIFFSTORE} {k,j} k j',
    ...ANY_TYPE,
  ),
  reads: ['SCARD k'],
  depths: [1, 3],
};

const SCORES = ['ZRANGE k 0 -1 WITHSCORES', 'ZRANGE j 0 -1 WITHSCORES'];

const sortedSets: Domain = {
  name: 'sorted sets',
  config: TINY,
  starts: ['', 'ZADD k 0 a inf b; ZADD j -inf b', 'ZADD k -0 a 0 b 1e-320 1; SADD j a'],
  writes: expand(
    'ZADD k {0,-0,inf,9007199254740993,1e19,0.1} {a,1}',
    'ZADD k {NX,XX,GT,LT CH,INCR} -0 a',
    'ZINCRBY k {-0,-inf} {a,b}',
    'ZREM k {a,b,1}',
    'ZRANGESTORE j k {0 0,0 1 REV,0 1 BYSCORE LIMIT 0 1,- + BYLEX}',
    '{ZREMRANGEBYRANK,ZREMRANGEBYSCORE} k 0 0',
    'ZREMRANGEBYLEX k [b +',
    '{ZPOPMIN,ZPOPMAX} k {,2}',
    '{BZPOPMIN,BZPOPMAX} k 0',
    '{ZMPOP,BZMPOP 0} 1 k {MIN,MAX COUNT 2}',
    '{ZUNIONSTORE,ZINTERSTORE} k 2 k j {,WEIGHTS -1 0} {AGGREGATE SUM,AGGREGATE MIN,AGGREGATE MAX}',
    'ZDIFFSTORE k 2 k j',
    ...ANY_TYPE,
  ),
  reads: SCORES,
  depths: [1, 2],
};

const zeros: Domain = {
  name: 'the sign of zero scores',
  config: TINY,
  writes: expand('ZADD k {0,-0} {a,b,c}', 'ZREM k {a,b,c}', 'ZUNIONSTORE k 1 k WEIGHTS -1'),
  reads: SCORES,
  depths: [4, 7],
};

const positions: Domain = {
  name: 'geospatial indexes',
  config: TINY,
  starts: ['GEOADD k 0 0 a 0.001 0 b -180 -85.05112878 c'],
  writes: expand(
    'GEOADD k {,NX,XX CH} 180 85.05112878 {a,d}',
    'GEOSEARCHSTORE j k {FROMMEMBER a,FROMLONLAT 0 0} BYRADIUS 9 {M,KM,FT,MI} {ASC,DESC STOREDIST}',
    'GEOSEARCHSTORE j k FROMMEMBER a BYBOX 9 9 KM COUNT 1 ANY',
    'GEOSEARCHSTORE j k BYPOLYGON 3 -1 -1 1 -1 0 1',
    '{GEORADIUS k 0 0,GEORADIUSBYMEMBER k a} 9 {M,KM ASC,FT DESC,MI COUNT 1 ANY} {STORE,STOREDIST} j',
    '{GEORADIUS k 0 0,GEORADIUSBYMEMBER k a} 9 KM WITHCOORD WITHDIST WITHHASH',
  ),
  reads: SCORES,
  depths: [1, 2],
};

const FIELD_WRITES = expand(
  `{HSET,HSETNX} k {a,c} {1,""}`,
  `HMSET k 1 ${LONG}`,
  'HDEL k {a,b}',
  'HINCRBY k a 1',
  'HINCRBYFLOAT k a 0.1',
  '{HEXPIRE,HPEXPIRE} k 9 {,NX,XX,GT,LT} FIELDS 1 a',
  '{HEXPIREAT,HPEXPIREAT} k {0,4000000000000} {,NX,XX,GT,LT} FIELDS 1 a',
  '{HPERSIST,HGETDEL} k FIELDS 1 a',
  `HSETEX k {NX,XX,FNX,FXX,KEEPTTL,${EXPIRY}} FIELDS 1 a 2`,
  `HGETEX k {PERSIST,${EXPIRY}} FIELDS 1 a`,
  ...ANY_TYPE,
);
const EXPIRED_FIELDS = expand('HSET k {a 1,a 1 b 1}; HPEXPIREAT k 1 FIELDS 1 a');

const hashes: Domain = {
  name: 'hashes',
  config: TINY,
  starts: ['', 'HSET k a 1 b 1', ...EXPIRED_FIELDS.map(withExpired)],
  writes: [...FIELD_WRITES, 'RPUSH j k', 'SORT j ALPHA GET *->a STORE j'],
  reads: ['HLEN k'],
  depths: [1, 2],
};

const pathHashes: Domain = {
  name: 'path hashes',
  config: TINY,
  writes: expand(
    'PHSET k {"",a,ab} {,FNX,FXX} FIELDS 1 f 1',
    'PHMSET k a FIELDS 2 f "" g 1 b FIELDS 1 f 1',
    'PHDEL k {"",a} {,f}',
    'PHPATHDEL k {"",a} {,WITHSUBPATHS}',
    ...ANY_TYPE,
  ),
  depths: [2, 4],
};

const hiddenKeys: Domain = {
  name: 'writes that read expired keys and fields in import mode',
  config: HIDING,
  starts: [
    ...expand('{SET,SADD,RPUSH,PFADD} j a; PEXPIREAT j 1; {SET k 1,SADD k a,RPUSH k j}'),
    'ZADD j 1 a; PEXPIREAT j 1; ZADD k 1 a',
    'XGROUP CREATE j g 0 MKSTREAM; XADD j 1 f v; PEXPIREAT j 1',
    'HSET j a 1; HPEXPIREAT j 1 FIELDS 1 a; RPUSH k j',
    ...EXPIRED_FIELDS,
  ],
  writes: expand(
    '{SINTERSTORE,SUNIONSTORE,SDIFFSTORE,BITOP OR} {k,j} k j',
    '{ZINTERSTORE,ZUNIONSTORE,ZDIFFSTORE} k 2 k j',
    'ZRANGESTORE k j 0 -1',
    'GEOSEARCHSTORE k j FROMLONLAT -180 -85 BYRADIUS 99 KM',
    'SORT {j,k GET *,k GET *->a} ALPHA STORE k',
    'PFMERGE k j',
    'XREADGROUP GROUP g c STREAMS j >',
    '{SET,SETNX,MSETNX,APPEND,GETSET,LPUSH,SADD} j 2',
    'SET j 2 {KEEPTTL,NX,XX}',
    'MSETEX 1 j 2 {KEEPTTL,NX}',
    '{DEL,GETDEL,PERSIST,INCR} j',
    'GETEX j PERSIST',
    'COPY j k REPLACE',
    ...FIELD_WRITES,
  ),
  depths: [1, 2],
};

const STREAM_READS = expand(
  'XINFO STREAM k FULL',
  '{XRANGE k - +,XRANGE k - 2,XRANGE k 2 2,XREVRANGE k + -,XREVRANGE k + 2}',
);
const THREE_ENTRIES = 'XADD k 1 f v; XADD k 2 f v; XADD k 3 g v';
const ALL_PENDING = `${THREE_ENTRIES}; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >`;

const entries: Domain = {
  name: 'the entries of streams',
  config: TINY,
  starts: ['', THREE_ENTRIES],
  writes: expand(
    'XADD k {1,2,3} f v',
    'XDEL k {1,2,3}',
    'XTRIM k {MINID 2,MINID 3,MAXLEN 1}',
    'XSETID k {0-1,1,2,3} MAXDELETEDID 0-1',
  ),
  reads: STREAM_READS,
  depths: [3, 7],
};

const loweredIds: Domain = {
  name: 'streams whose last ID is lowered below deleted entries',
  config: { 'stream-node-max-entries': '3' },
  starts: expand(
    'XADD k 2 f v; XADD k 3 f v; XDEL k 3; {XTRIM k MINID 3,XLEN k}; XSETID k 3 MAXDELETEDID 0-1',
  ),
  writes: entries.writes,
  reads: STREAM_READS,
  depths: [2, 4],
};

const pendingEntries: Domain = {
  name: 'the pending entries of streams',
  config: TINY,
  starts: [`${ALL_PENDING}; XGROUP CREATE k h 1`],
  writes: expand(
    'XADD k 2 f v',
    'XDEL k {1,2,3}',
    'XTRIM k MAXLEN 0',
    'XSETID k 1',
    'XREADGROUP GROUP h d STREAMS k >',
    'XCLAIM k g d 0 2',
    'XACK k g 3',
  ),
  reads: STREAM_READS,
  depths: [2, 6],
};

const streams: Domain = {
  name: 'streams',
  config: TINY,
  starts: ['', ALL_PENDING, `${THREE_ENTRIES}; XGROUP CREATE k g 1; XDEL k 2; XTRIM k MINID 2`],
  writes: expand(
    `XADD k {,NOMKSTREAM} {*,3-*,${MAX_ID}} "" 1`,
    'XADD k {MAXLEN = 0,MAXLEN ~ 1 LIMIT 2,MINID ~ 4,MINID 3} 4 f v',
    'XTRIM k {MAXLEN,MINID} {=,~} {0,3}',
    'XTRIM k MAXLEN ~ 0 LIMIT 2',
    'XDEL k {1,2 3}',
    '{XDELEX k,XACKDEL k g} {KEEPREF,DELREF,ACKED} IDS 2 2 3',
    'XREADGROUP GROUP g d {COUNT 1,NOACK,BLOCK 1} STREAMS k >',
    'XREADGROUP GROUP g c STREAMS k 0',
    `XGROUP CREATE k {g,""} {$,${MAX_ID} ENTRIESREAD 0} MKSTREAM`,
    `XGROUP SETID k g {$,0,1 ENTRIESREAD ${INT64_MAX}}`,
    'XGROUP {CREATECONSUMER,DELCONSUMER} k g {c,""}',
    'XGROUP DESTROY k g',
    'XACK k g 1',
    `XCLAIM k g d 0 2 3 {IDLE 5,TIME 0,RETRYCOUNT {0,${INT64_MAX}},FORCE,JUSTID,LASTID 9}`,
    'XAUTOCLAIM k g d 0 0 {COUNT 1,JUSTID}',
    `XSETID k {0,3,${MAX_ID}} {,ENTRIESADDED 0,ENTRIESADDED ${INT64_MAX},MAXDELETEDID 3}`,
    ...ANY_TYPE,
  ),
  reads: STREAM_READS,
  depths: [1, 2],
  // As in Valkey, reading a pending entry again is not propagated.
  unpropagated: /STREAMS k 0/,
};

const redisMode: Domain = {
  name: 'the writes that emulate redis adds',
  config: REDIS,
  starts: [ALL_PENDING, 'SET k 1; SET j 12', 'ZADD k 1 a; ZADD j 1 a', 'HSET k a 1 b 1'],
  writes: expand(
    'XTRIM k MAXLEN {1,~ 1} {KEEPREF,DELREF,ACKED}',
    'XADD k {KEEPREF,DELREF,ACKED} MINID 3 * f v',
    '{XDELEX k,XACKDEL k g} {DELREF,ACKED} IDS 1 2',
    'XNACK k g {SILENT,FAIL,FATAL} IDS 1 2 {,RETRYCOUNT 5,FORCE}',
    'XREADGROUP GROUP g d CLAIM 0 STREAMS k >',
    'XGROUP SETID k g 0 ENTRIESREAD 9',
    'XACK k g 1',
    'XDEL k 2',
    '{SET k 2,DELEX k} {IFDEQ,IFDNE} 0123456789abcdef',
    'BITOP {DIFF,DIFF1,ANDOR,ONE} k k j',
    '{ZUNIONSTORE,ZINTERSTORE} k 2 k j AGGREGATE COUNT',
    '{HEXPIRE k,HPEXPIREAT k} FIELDS 1 a 9',
    'HSETEX k FIELDS 1 a 2 {PXAT 1,PX 9}',
    'HGETEX k FIELDS 1 a {PXAT 1,PERSIST}',
  ),
  depths: [1, 3],
};

/** The domains that Valkey 9.1 has too, apart from single writes. */
export const SHARED_DOMAINS = [
  strings,
  hyperLogLogs,
  lists,
  sets,
  sortedSets,
  zeros,
  positions,
  hashes,
  entries,
  loweredIds,
  pendingEntries,
  streams,
];

export const CORE_DOMAINS = [
  ...SHARED_DOMAINS,
  keys,
  plainNodes,
  pathHashes,
  hiddenKeys,
  redisMode,
];
