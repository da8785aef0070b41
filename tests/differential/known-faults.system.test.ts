/**
 * The known faults of Valkey 9.1.2: those that the release notes of 9.1.3 and 9.2 list as fixed. Each case runs on this
 * server, which must be right, and on 9.1.2, which must still be wrong. The other differential tests leave these
 * requests out: see helpers/known-faults.ts. Back lengths of listpacks are in persistence/back-lengths.system.test.ts.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { Opcode } from '../../persistence/rdb/opcodes.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { primaryAddress } from '../../server/config/parameters/composite.js';
import { closing } from '../helpers/closing.js';
import { dumpPayload } from '../helpers/dump-payload.js';
import { findRealVersions, startReference } from '../helpers/reference.js';
import { folder, recordLog, startPrimary, startReplica } from '../helpers/replicas.js';
import { refusalOf, startServer } from '../helpers/server.js';
import { untilReply } from '../helpers/until.js';
import { connect, encodeRequest, type WireConnection } from '../helpers/wire.js';

/** A server of either kind, with an AOF. */
class Subject {
  readonly wire: WireConnection;
  readonly port: number;
  readonly directory: string;

  constructor(wire: WireConnection, port: number, directory: string) {
    this.wire = wire;
    this.port = port;
    this.directory = directory;
  }

  /** Sends requests, and returns the last reply, with spaces for its line ends. */
  async ask(...requests: (string | (string | Uint8Array)[])[]): Promise<string> {
    const words = requests.map((one) => (typeof one === 'string' ? one.split(' ') : one));
    return `${(await this.wire.pipeline(words)).at(-1)}`.replaceAll('\r\n', ' ').trim();
  }

  /** The words of the AOF. */
  get appended(): string {
    const path = join(this.directory, 'appendonlydir');
    const name = readdirSync(path).find((file) => file.endsWith('.incr.aof'));
    const lines = readFileSync(join(path, name), 'latin1').split('\r\n');
    return lines.filter((line) => !/^[*$]/.test(line)).join(' ');
  }
}

type Fault = readonly [name: string, observe: (on: Subject) => Promise<string>, right: RegExp];

const LARGE = 'CONFIG SET zset-max-listpack-entries 0';
const GROUP = ['XADD x 1-1 f v', 'XADD x 1-2 f v', 'XGROUP CREATE x g 0'];
const PENDING = [...GROUP, 'XREADGROUP GROUP g c COUNT 1 STREAMS x >'];

const watched = (request: string) => (on: Subject) =>
  on.ask(...PENDING, 'WATCH x', request, 'MULTI', 'PING', 'EXEC');

const STREAM_CHANGES = [
  'XGROUP CREATE x other 0',
  'XGROUP SETID x g 0',
  'XGROUP DESTROY x g',
  'XGROUP CREATECONSUMER x g other',
  'XGROUP DELCONSUMER x g c',
  'XSETID x 5-5',
  'XREADGROUP GROUP g c STREAMS x >',
  'XREADGROUP GROUP g c STREAMS x 0',
  'XACK x g 1-1',
  'XCLAIM x g c 0 1-1',
  'XAUTOCLAIM x g c 0 0',
];

/** A sparse HyperLogLog whose runs end after 8,192 of its 16,384 registers. */
const HALF_HYPERLOGLOG = Buffer.from('HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80\x5f\xff', 'latin1');
const CUT_HYPERLOGLOG = Buffer.from(
  'HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80\x3f\x3f\x3f\x3e\x7f',
  'latin1',
);

const FAULTS: readonly Fault[] = [
  ['ZADD takes hexadecimal scores', (on) => on.ask('ZADD z 0x10 m', 'ZINCRBY z -0x1p-1 m'), /15.5/],
  ['so do ranges', (on) => on.ask('ZADD z 16 m 17 n', 'ZCOUNT z (0x10 0x20'), /^:1/],
  [
    'they are propagated in decimal, which all replicas read',
    async (on) => {
      await on.ask(
        'ZADD z 0x10 0x1',
        'ZUNIONSTORE u 1 z WEIGHTS 0x2',
        'ZREMRANGEBYSCORE u (0x1 0xff',
      );
      return on.appended;
    },
    /z 16 0x1 .* WEIGHTS 2 .* u \(1 255/,
  ],
  [
    'LSET checks all bits of its index',
    (on) => on.ask('RPUSH l a b', 'LSET l 4294967297 x'),
    /range/,
  ],
  ...STREAM_CHANGES.map(
    (request): Fault => [`${request} touches WATCH`, watched(request), /^\*-1/],
  ),
  [
    'COPY keeps expired fields, so that their HDEL reaches replicas',
    async (on) => {
      await on.ask('DEBUG SET-ACTIVE-EXPIRE 0', 'HSET h a 1', 'HSETEX h PX 50 FIELDS 1 b 2');
      await untilReply(() => on.ask('HEXISTS h b'), /:0/);
      return on.ask('COPY h c', 'HLEN c');
    },
    /^:2/,
  ],
  ['HSETEX takes a key named fields', (on) => on.ask('HSETEX fields FIELDS 1 a 1'), /^:1/],
  [
    'so does HGETEX',
    (on) => on.ask('HSET fields a 1', 'HGETEX fields EX 9 FIELDS 1 a'),
    /^\*1 \$1 1/,
  ],
  [
    'a negative LIMIT offset gives nothing',
    (on) => on.ask(LARGE, 'ZADD z 1 a 2 b', 'ZRANGEBYSCORE z -inf +inf LIMIT -1 5'),
    /^\*0/,
  ],
  [
    'in ZINTER a term of 0 × inf is 0',
    (on) => on.ask('ZADD p inf m', 'ZADD q 5 m', 'ZINTER 2 q p WEIGHTS 1 0 WITHSCORES'),
    / 5$/,
  ],
  [
    'RESTORE refuses a TTL that overflows',
    async (on) => {
      const [, dump] = await on.wire.pipeline([
        ['SET', 'k', 'v'],
        ['DUMP', 'k'],
      ]);
      return on.ask([
        'RESTORE',
        'r',
        `${2n ** 63n - 1n}`,
        dump.subarray(dump.indexOf('\n') + 1, -2),
      ]);
    },
    /^-ERR invalid expire time in 'restore' command/,
  ],
  [
    'XADD and XTRIM are propagated without LIMIT',
    async (on) => {
      await on.ask('XADD x MAXLEN ~ 1 LIMIT 9 LIMIT 10 1-1 f v', 'XTRIM x MAXLEN ~ 0 LIMIT 10');
      return on.appended;
    },
    /XADD x MAXLEN = 1 1-1 f v XTRIM x MAXLEN = 0 $/,
  ],
  [
    'trimmed entries are no lag',
    (on) => on.ask(...PENDING, 'XADD x 1-3 f v', 'XTRIM x MAXLEN 1', 'XINFO GROUPS x'),
    /lag :1$/,
  ],
  [
    'SWAPDB invalidates what clients have cached',
    async (on) => {
      const tracker = await connect(on.port);
      await tracker.pipeline([
        ['HELLO', '3'],
        ['CLIENT', 'TRACKING', 'on'],
        ['GET', 'k'],
      ]);
      await on.ask('SWAPDB 0 1', 'SET k 1');
      const push = `${await tracker.nextPush()}`;
      tracker.close();
      return push;
    },
    /invalidate\r\n_/,
  ],
  [
    'a HyperLogLog that ends within a run is corrupt',
    (on) => on.ask(['SET', 'h', CUT_HYPERLOGLOG], 'PFCOUNT h'),
    /^-INVALIDOBJ/,
  ],
  [
    'a BITFIELD that only lengthens its string touches WATCH',
    (on) => on.ask('WATCH k', 'BITFIELD k OVERFLOW FAIL SET u2 100 9', 'MULTI', 'PING', 'EXEC'),
    /^\*-1/,
  ],
  [
    'CONFIG GET keeps n beside A',
    (on) => on.ask('CONFIG SET notify-keyspace-events KAn', 'CONFIG GET notify-keyspace-events'),
    / AnK$/,
  ],
  [
    'an inline request with a zero byte is a protocol error',
    async (on) => {
      const wire = await connect(on.port);
      const reply = wire.sendRaw('PI\0NG\r\n', 1).catch(() => 'no reply');
      wire.socket.end();
      return `${await reply}`;
    },
    /^-ERR Protocol error/,
  ],
  [
    'PFADD propagates what it added before an error',
    async (on) => {
      const elements = [...'bcdefghijklmnop'];
      // One whose register is in the half that exists.
      let good = '';
      for (const one of elements) {
        if ((await on.ask(['SET', 'h', HALF_HYPERLOGLOG], ['PFADD', 'h', one])) === ':1')
          good = one;
      }
      const reply = await on.ask(['SET', 'h', HALF_HYPERLOGLOG], ['PFADD', 'h', good, ...elements]);
      const digest = await on.ask('DEBUG DIGEST');
      return `${reply} ${digest === (await on.ask('DEBUG LOADAOF', 'DEBUG DIGEST'))}`;
    },
    /^-INVALIDOBJ.* true$/,
  ],
  [
    'ACL LOAD closes subscribers of the default user that lose a channel',
    async (on) => {
      const subscriber = await connect(on.port);
      await subscriber.send(['SUBSCRIBE', 'c']);
      writeFileSync(
        join(on.directory, 'users.acl'),
        'user default on nopass ~* resetchannels +@all\n',
      );
      const clients = await on.ask('ACL LOAD', 'CLIENT LIST TYPE pubsub');
      subscriber.close();
      return clients;
    },
    /^\$0/,
  ],
];

const reference = findRealVersions().find(({ name }) => name === 'Valkey 9.1.2');

function settingsIn(dir: string): Record<string, string> {
  const aclfile = join(dir, 'users.acl');
  writeFileSync(aclfile, '');
  return {
    dir,
    aclfile,
    appendonly: 'yes',
    appendfsync: 'no',
    'enable-debug-command': 'yes',
  };
}

for (const [name, observe, right] of FAULTS) {
  t.test(name, async (t) => {
    const config = settingsIn(folder(t));
    const server = closing(t, await createServer({ config }));
    const wire = closing(t, await connect(server.port));
    t.matchStrict(await observe(new Subject(wire, server.port, config.dir)), right);

    await t.test('Valkey 9.1.2 has the fault', { skip: reference === undefined }, async (t) => {
      const settings = settingsIn(folder(t));
      const words = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
      const { port, wire } = await startReference(t, words);
      t.notMatch(await observe(new Subject(wire, port, settings.dir)), right);
    });
  });
}

t.test('stream commands that change nothing leave WATCH alone', async (t) => {
  const { call } = await startServer(t);
  for (const request of PENDING) await call(...request.split(' '));
  await call('WATCH', 'x');
  await call('XACK', 'x', 'g', '9-9');
  await call('XGROUP', 'CREATECONSUMER', 'x', 'g', 'c');
  await call('XCLAIM', 'x', 'g', 'c', 1000, '1-1');
  await call('MULTI');
  t.strictSame(await call('EXEC'), []);
});

t.test(
  'an index of LSET that an older server has cut to 32 bits keeps that meaning in its AOF',
  async (t) => {
    const dir = folder(t);
    const requests = ['RPUSH l a b', 'LSET l 4294967297 x'].map((line) =>
      encodeRequest(line.split(' ')),
    );
    writeFileSync(join(dir, 'appendonly.aof'), Buffer.concat(requests));
    const { call } = await startServer(t, { config: { dir, appendonly: 'yes' } });
    t.strictSame(await call('LRANGE', 'l', 0, -1), ['a', 'x']);
  },
);

t.test('EXEC fails if a key that had expired at WATCH is overwritten', async (t) => {
  const { call, clock } = await startServer(t, { config: { 'enable-debug-command': 'yes' } });
  await call('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
  await call('SET', 'k', 'old', 'PX', 10);
  await clock.advance(20);
  await call('WATCH', 'k');
  await call('SET', 'k', 'new');
  await call('MULTI');
  t.equal(await call('EXEC'), null);
});

t.test('FUNCTION RESTORE has the time limit of FUNCTION LOAD', async (t) => {
  const server = closing(t, await createServer({ listen: false }));
  const out = new RdbWriter(null);
  out.string(Buffer.from('#!lua name=endless\nwhile true do end'));
  const payload = dumpPayload(Opcode.function2, out.finish());
  t.match(await refusalOf(server.call('FUNCTION', 'RESTORE', payload)), /timeout/);
});

t.test('a refused XADD leaves no key', async (t) => {
  const { call } = await startServer(t);
  for (const id of ['0-0', 'x']) await refusalOf(call('XADD', 's', id, 'f', 'v'));
  t.equal(await call('EXISTS', 's'), 0);
});

t.test('server.log() writes one line', async (t) => {
  const started = await startServer(t);
  const log = recordLog(started);
  await started.call('EVAL', "server.log(server.LOG_WARNING, 'one\\r\\ntwo')", 0);
  t.match(log(), '<lua> one  two');
});

// What 9.1.2 finds here depends on uninitialized memory.
t.test('BYPOLYGON searches a polygon whose centre is beyond latitude 85.05', async (t) => {
  const { call } = await startServer(t);
  await call('GEOADD', 'g', 10, 84, 'inside', 70, 84, 'outside');
  t.strictSame(await call('GEOSEARCH', 'g', 'BYPOLYGON', 4, -60, 80, 60, 80, 60, 85, -60, 85), [
    'inside',
  ]);
});

t.test('the host of replicaof cannot damage the configuration file', async (t) => {
  const { call } = await startServer(t);
  for (const host of ['', 'a b', 'a\nrequirepass']) {
    t.equal(await refusalOf(call('REPLICAOF', host, 1)), 'ERR Invalid master host');
  }
  const { lines } = primaryAddress({ alias: 'slaveof' });
  t.strictSame(lines({ text: '::1 6379' }), ['::1 6379']);
  t.strictSame(lines({ text: 'a"b 6379' }), ['"a\\"b" 6379']);
});

t.test('error texts obey hide-user-data-from-log', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const log = recordLog(replica);
  await replica.call('CONFIG', 'SET', 'hide-user-data-from-log', 'yes', 'replica-read-only', 'no');
  await primary.call('XGROUP', 'CREATE', 'secret', 'g', 0, 'MKSTREAM');
  await untilReply(() => replica.call('XGROUP', 'DESTROY', 'secret', 'g').catch(String), /^1/);
  await primary.call('XGROUP', 'SETID', 'secret', 'g', 0);
  await untilReply(async () => log(), /CRITICAL.*redacted/);
  t.notMatch(log(), 'secret');
});
