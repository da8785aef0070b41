/**
 * What has changed from Valkey 9.1 to 9.2. Each row runs on the default server, under `valkey@9.1`, and on the reference, which must
 * give the replies of its version. So a 9.2 in `VALKEY_REFERENCE` checks the expected values of the default.
 */
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { closing } from '../helpers/closing.js';
import { isReferenceCurrent, needReference } from '../helpers/reference.js';
import { until } from '../helpers/until.js';
import { connect } from '../helpers/wire.js';

/** Sends requests, and returns the last reply, with spaces for its line ends. `""` stands for the empty word. */
type Ask = (...requests: (string | string[])[]) => Promise<string>;
type Row = [name: string, observe: (ask: Ask) => Promise<string>, now: RegExp, before: RegExp];

const last =
  (...requests: (string | string[])[]) =>
  (ask: Ask) =>
    ask(...requests);
const LARGE = 'CONFIG SET zset-max-listpack-entries 0';
const NO_FLOAT = /^-ERR min or max is not a float/;
const NO_COUNT = /^-ERR value is out of range, value must between 0 and 2147483647/;
const TWO_CASES = `#!lua name=a
server.register_function('f', function() end)
server.register_function('F', function() end)`;

const ROWS: Row[] = [
  ['the version', last('INFO server'), /valkey_version:9\.2\./, /valkey_version:9\.1\./],
  ['ACL GETUSER', last('ACL GETUSER default'), /^\*16 .* roles \*0$/, /^\*14 .* selectors \*0$/],
  ['an empty score bound', last('ZADD z 0 a', 'ZCOUNT z "" 1'), NO_FLOAT, /^:1/],
  ['a bare ( as a bound', last('ZADD z 1 a', 'ZRANGEBYSCORE z ( 1'), NO_FLOAT, /^\*1/],
  ['a bound after a space', last('ZADD z 1 a', ['ZCOUNT', 'z', ' 1', '\tinf']), /^:1/, NO_FLOAT],
  ['the score -0', last(LARGE, 'ZADD z -0 a', 'ZSCORE z a'), /^\$1 0/, /^\$2 -0/],
  [
    'the score -0 from a weight',
    last(LARGE, 'ZADD z 0 a', 'ZUNIONSTORE u 1 z WEIGHTS -1', 'ZSCORE u a'),
    /^\$1 0/,
    /^\$2 -0/,
  ],
  [
    'a distance along a meridian',
    last(
      'GEOADD g 10 20 a 10 20.00001 b',
      'GEOSEARCHSTORE d g FROMMEMBER a BYRADIUS 9 m STOREDIST',
      'ZSCORE d b',
    ),
    /1\.1277106254575335/,
    /1\.1277106253612286/,
  ],
  ['a negative count for WAIT', last('WAIT -1 1'), NO_COUNT, /^:0/],
  ['a huge count for WAITAOF', last('WAITAOF 0 2147483648 1'), NO_COUNT, /^\*2/],
  ['a large sorted set', last(LARGE, 'ZADD z 1 a', 'OBJECT ENCODING z'), /btree/, /skiplist/],
  [
    'a small hash whose fields expire',
    last('HSETEX h EX 99 FIELDS 1 a 1', 'OBJECT ENCODING h'),
    /listpack/,
    /hashtable/,
  ],
  [
    'active expiry is a change',
    async (ask) => {
      await ask('SET k v PX 20', 'HSETEX h PX 20 FIELDS 1 a 1');
      await until(async () => (await ask('DBSIZE')) === ':0', 'the expiry');
      return ask('INFO persistence');
    },
    /rdb_changes_since_last_save:4 /,
    /rdb_changes_since_last_save:2 /,
  ],
  [
    'EXEC in the command log',
    last('CONFIG SET slowlog-log-slower-than 0', 'MULTI', 'PING', 'EXEC', 'SLOWLOG GET 1'),
    / EXEC /,
    / PING /,
  ],
  [
    'SCRIPT LOAD above maxmemory',
    last('CONFIG SET maxmemory 1', ['SCRIPT', 'LOAD', 'return 1']),
    /^-OOM/,
    /^\$40/,
  ],
  [
    'cluster-announce-ip',
    last('CONFIG SET cluster-announce-ip a_b'),
    /not a valid IP address or hostname/,
    /^\+OK/,
  ],
  [
    'the name of a watched key counts for its client',
    last(['WATCH', 'k'.repeat(2_000_000)], 'PING', 'CLIENT INFO'),
    /tot-mem=\d{7} /,
    /tot-mem=\d+ /,
  ],
  ['the case in CONFIG GET', last('CONFIG GET HZ'), / hz /, / HZ /],
  [
    'functions that differ only in case',
    last(['FUNCTION', 'LOAD', TWO_CASES]),
    /^-ERR Function already exists in the library/,
    /^\$1 a/,
  ],
  [
    'the lag of a group before the first entry',
    last('XADD s 5-0 f v', 'XGROUP CREATE s g 0 ENTRIESREAD 7', 'XINFO GROUPS s'),
    /lag :1$/,
    /lag :-6$/,
  ],
  ['BGSAVE with two options', last('BGSAVE SCHEDULE CANCEL'), /Cancel cannot be/, /syntax error/],
  ['the flags of PSYNC', last('COMMAND INFO psync'), /noscript \+stale/, /noscript \+no_async/],
];

async function askerAt(t, port: number): Promise<Ask> {
  const wire = closing(t, await connect(port));
  const wordsOf = (line: string) => line.split(' ').map((word) => (word === '""' ? '' : word));
  return async (...requests) => {
    const replies = await wire.pipeline(
      requests.map((one) => (Array.isArray(one) ? one : wordsOf(one))),
    );
    return `${replies.at(-1)}`.replaceAll('\r\n', ' ').trim();
  };
}

for (const [name, observe, now, before] of ROWS) {
  t.test(name, async (t) => {
    for (const [config, expected] of [
      [{}, now],
      [{ emulate: 'valkey@9.1' }, before],
    ] as const) {
      const { port } = closing(t, await createServer({ config }));
      t.matchStrict(await observe(await askerAt(t, port)), expected);
    }
    await t.test('on Valkey', async (t) => {
      const reference = await needReference(t);
      if (reference === null) return;
      const reply = await observe(await askerAt(t, reference.port));
      t.matchStrict(reply, isReferenceCurrent() ? now : before);
    });
  });
}
