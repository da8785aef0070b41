/** Files and payloads as Valkey 9.2 writes them. The `lz4` and `zstd` programs make the compressed ones. */

import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readZstdFrame } from '../../persistence/compressed/zstd.js';
import { finishDump } from '../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import { Random } from '../../runtime/random.js';
import { peek } from '../helpers/contents.js';
import { LONG_RUN_ONLY, longRunSize } from '../helpers/long-run.js';
import { temporaryFolder } from '../helpers/program.js';
import { fileOf, savedBytes } from '../helpers/rdb.js';
import { needVersion } from '../helpers/reference.js';
import { advanceUntil, follow, recordLog, startBeside, startPrimary } from '../helpers/replicas.js';
import { seeded } from '../helpers/seeded.js';
import { refusalOf, startServer } from '../helpers/server.js';
import { untilReply } from '../helpers/until.js';

const hex = (digits: string) => Buffer.from(digits, 'hex');
/** Path `a` with the field `f` and the value `v`. */
const PAYLOAD = '17010161010166017651006bd05b02d34d1211';
const DEBUG = { 'enable-debug-command': 'yes' };

function payloadOf(digits: string, version = 81): Uint8Array {
  const out = new RdbWriter(null);
  out.raw(hex(digits));
  return finishDump(out, undefined, version);
}

t.test('payloads of version 81 are restored, and written only for a path hash', async (t) => {
  const { call, server } = await startServer(t);
  const dumped = (key: string) => Buffer.from(peek(server.engine, 0, 'DUMP', key), 'latin1');
  await call('RESTORE', 'tree', 0, hex(PAYLOAD));
  t.strictSame(await call('PHGETALL', 'tree', 'a'), ['f', 'v']);
  t.equal(dumped('tree').toString('hex'), PAYLOAD);
  await call('RESTORE', 'string', 0, payloadOf('000176'));
  t.strictSame(dumped('string'), Buffer.from(payloadOf('000176', 80)));
  const damaged = {
    empty: '1700',
    'no field': '1701016100',
    'a path twice': '170201610101660176' + '01610101670176',
    'a field twice': '1701016102' + '0166017601660176',
    cut: '1709016101',
  };
  for (const [name, digits] of Object.entries(damaged)) {
    t.equal(
      await refusalOf(call('RESTORE', 'k', 0, payloadOf(digits))),
      'ERR Bad data format',
      name,
    );
  }
  const ofRedis = payloadOf(PAYLOAD.slice(0, -20), 11);
  t.equal(
    await refusalOf(call('RESTORE', 'k', 0, ofRedis)),
    'ERR Bad data format',
    'type 23 of Redis',
  );
});

/** A server that loads files with DEBUG RELOAD. `load` resolves to the log of a failure, or to null. */
async function startLoader(t: Test, config = {}) {
  const dir = temporaryFolder(t);
  const started = await startServer(t, { config: { ...DEBUG, dir, ...config } });
  const { loading } = started.server.engine;
  const load = (file: Uint8Array) => {
    writeFileSync(join(dir, 'dump.rdb'), file);
    const log = recordLog(started);
    try {
      loading.loadNow({ empties: true, replaces: false, dropsExpired: false });
      return null;
    } catch {
      return log();
    }
  };
  return { ...started, load };
}

t.test('a file of version 81 loads, without its empty path hashes', async (t) => {
  const { call, load } = await startLoader(t);
  const keys = [
    { key: 'empty', value: hex('1700') },
    { key: 'tree', value: hex(PAYLOAD.slice(0, -20)) },
  ];
  t.equal(load(fileOf('VALKEY081', [keys])), null);
  t.strictSame(await call('KEYS', '*'), ['tree']);
  t.match(load(fileOf('REDIS0011', [keys])), 'foreign type');
  t.match(load(fileOf('VALKEY082', [keys])), "Can't handle RDB format version 82");
  for (const envelope of ['02010001', '01030001', '01010101', '01010002', '01']) {
    t.match(load(hex(`564353${envelope}`)), 'Invalid or unsupported RDB stream envelope');
  }
});

/** An RDB of 1.3 MB, with noise, runs, and matches across blocks. Its checksum is zero, as in a compressed file. */
async function sample(t: Test) {
  const config = { ...DEBUG, rdbcompression: 'no' };
  const { call, server } = await startServer(t, { config, replays: false });
  const random = new Random(3);
  await call('DEBUG', 'POPULATE', 1500);
  await call('SET', 'noise', Buffer.from(random.hex(400_000), 'hex'));
  await call('SET', 'run', 'x'.repeat(1_100_001));
  await call('PHSET', 'tree', 'a', 'FIELDS', 1, 'f', 'v');
  const rdb = savedBytes(server.engine);
  return { rdb: rdb.fill(0, rdb.length - 8), digest: await call('DEBUG', 'DIGEST') };
}

const PROGRAMS = [
  {
    program: 'lz4',
    codec: '01',
    usual: '-B4 -BD -BX',
    others: ['-B4 -BD --no-frame-crc', '-B5 --content-size', '-B7 -9'],
  },
  {
    program: 'zstd',
    codec: '02',
    usual: '-3',
    others: ['--no-check --no-content-size', '-9 --zstd=wlog=10', '--long=24 --no-content-size'],
  },
];

for (const { program, codec, usual, others } of PROGRAMS) {
  const options = {
    skip: spawnSync(program, ['--version']).error ? `needs the program ${program}` : false,
  };
  const compress = (t: Test, rdb: Buffer, flags = usual) => {
    const path = join(temporaryFolder(t), 'plain');
    writeFileSync(path, rdb);
    const frame = execFileSync(program, [...flags.split(' '), '-q', '-c', path], {
      maxBuffer: 2 ** 26,
    });
    return Buffer.concat([hex(`56435301${codec}0001`), frame]);
  };

  t.test(`${program}: the program reads what the server writes`, options, async (t) => {
    const random = seeded(t);
    const { call, load, server } = await startLoader(t, { rdbcompression: program });
    const { dir } = server.engine.context.config.values;
    for (let round = 0; round < 12; round++) {
      // Noise, runs and repeated words, of lengths around the ends of blocks.
      const length = [0, 65_400, 131_000, 900_000][round % 4] + random.int(200);
      const word = Buffer.from(
        random.hex(2 * (1 + random.int([3, 50, length + 1][round % 3]))),
        'hex',
      );
      await call('SET', `k${round % 5}`, Buffer.alloc(length, word));
      await call('SAVE');
      const [file, digest] = [readFileSync(join(dir, 'dump.rdb')), await call('DEBUG', 'DIGEST')];
      t.equal(file.toString('hex', 0, 7), `56435301${codec}0001`);
      const plain = execFileSync(program, ['-dc'], { input: file.subarray(7), maxBuffer: 2 ** 26 });
      for (const one of [plain, file]) {
        t.equal(load(one), null);
        t.equal(await call('DEBUG', 'DIGEST'), digest);
      }
    }
  });

  t.test(`${program}: background saves, AOF bases and replicas have all the data`, async (t) => {
    const dir = temporaryFolder(t);
    const config = { ...DEBUG, dir, rdbcompression: program, 'repl-diskless-sync': 'no' };
    const primary = await startPrimary(t, config, { replays: false });
    await primary.call('DEBUG', 'POPULATE', 20_000);
    const digest = await primary.call('DEBUG', 'DIGEST');
    await primary.call('BGSAVE');
    await advanceUntil(primary, /rdb_bgsave_in_progress:0/);
    await primary.call('CONFIG', 'SET', 'appendonly', 'yes');
    await advanceUntil(primary, /aof_rewrites:1.*aof_base_size:[1-9]/s);
    const replica = await startBeside(t, primary, DEBUG);
    await follow(replica, primary);
    await advanceUntil(replica, /master_link_status:up/);
    t.equal(await replica.call('DEBUG', 'DIGEST'), digest);
    for (const path of globSync(join(dir, '**/*.rdb')))
      t.equal(readFileSync(path, 'latin1').slice(0, 3), 'VCS', path);
    for (const reload of [['LOADAOF'], ['RELOAD', 'NOSAVE']]) {
      await primary.call('DEBUG', ...reload);
      t.equal(await primary.call('DEBUG', 'DIGEST'), digest);
    }
  });

  t.test(`${program}: Valkey 9.2 and this server read each other's files`, async (t) => {
    const settings = ['--rdbcompression', program];
    const real = await needVersion(t, 'valkey@9.2', settings);
    if (real === null) return;
    const { call, server } = await startLoader(t, { rdbcompression: program });
    const theirs = join(real.directory, 'dump.rdb');
    const digestOfReal = async (...requests) =>
      `${(await real.wire.pipeline([...requests, ['DEBUG', 'DIGEST']])).at(-1)}`.slice(1, -2);
    const digest = await digestOfReal(['DEBUG', 'POPULATE', '30000'], ['SAVE']);
    const ours = join(server.engine.context.config.values.dir, 'dump.rdb');
    copyFileSync(theirs, ours);
    await call('DEBUG', 'RELOAD', 'NOSAVE');
    t.equal(await call('DEBUG', 'DIGEST'), digest);
    await call('SET', 'more', 'x'.repeat(300_000));
    await call('SAVE');
    copyFileSync(ours, theirs);
    t.equal(await digestOfReal(['DEBUG', 'RELOAD', 'NOSAVE']), await call('DEBUG', 'DIGEST'));
  });

  t.test(`${program}: frames of all forms load`, options, async (t) => {
    const { rdb, digest } = await sample(t);
    const { call, load } = await startLoader(t);
    for (const flags of [usual, ...others]) {
      t.equal(load(compress(t, rdb, flags)), null, flags);
      t.equal(await call('DEBUG', 'DIGEST'), digest);
    }
    // The checksums treat each rest after their last stripe in another way.
    for (let length = 0; length < 33; length += longRunSize(3, 1)) {
      const value = Buffer.concat([Uint8Array.of(0, length), Buffer.alloc(length, 'v')]);
      t.equal(
        load(compress(t, fileOf('VALKEY081', length === 0 ? [] : [[{ key: 'k', value }]]))),
        null,
      );
    }
  });

  t.test(`${program}: rdbchecksum no skips the checksum of a frame`, options, async (t) => {
    const { call, load } = await startLoader(t, { rdbchecksum: 'no' });
    const file = compress(t, fileOf('VALKEY081', [[{ key: 'k', value: hex('000176') }]]));
    file[file.length - 1] ^= 1;
    t.equal(load(file), null);
    t.equal(await call('GET', 'k'), 'v');
  });

  t.test(`${program}: a cut or changed frame is refused`, options, async (t) => {
    const { call, load, server } = await startLoader(t);
    await call('DEBUG', 'POPULATE', 200);
    const digest = await call('DEBUG', 'DIGEST');
    const rdb = savedBytes(server.engine);
    const file = compress(t, rdb.fill(0, rdb.length - 8));
    const missed: string[] = [];
    for (
      let at = 7;
      at < file.length;
      at += at < 30 || at > file.length - 30 ? 1 : longRunSize(11, 1)
    ) {
      const changed = Buffer.from(file);
      changed[at] ^= 1 << (at % 8);
      const log = load(changed);
      const isHarmless = log === null && (await call('DEBUG', 'DIGEST')) === digest;
      if (!isHarmless && (log ?? 'Unexpected error').includes('Unexpected error'))
        missed.push(`changed at ${at}`);
      if (!load(file.subarray(0, at))?.includes('Short read')) missed.push(`cut at ${at}`);
    }
    t.strictSame(missed, []);
    file[file.length - 1] ^= 1;
    t.match(load(file), 'wrong checksum of its contents');
  });

  t.test(
    `${program}: a server starts from such a file, and from an AOF with such a base`,
    options,
    async (t) => {
      const { rdb, digest } = await sample(t);
      const dir = temporaryFolder(t);
      const file = compress(t, rdb);
      writeFileSync(join(dir, 'dump.rdb'), file);
      const first = await startServer(t, { config: { ...DEBUG, dir } });
      t.equal(await first.call('DEBUG', 'DIGEST'), digest);
      const folder = join(dir, 'appendonlydir');
      mkdirSync(folder);
      writeFileSync(
        join(folder, 'base.rdb'),
        Buffer.concat([file, encodeRequest(['SET', 'tail', '1'])]),
      );
      writeFileSync(join(folder, 'incr.aof'), encodeRequest(['INCR', 'tail']));
      writeFileSync(
        join(folder, 'appendonly.aof.manifest'),
        'file base.rdb seq 1 type b\nfile incr.aof seq 1 type i\n',
      );
      const second = await startServer(t, { config: { ...DEBUG, dir, appendonly: 'yes' } });
      t.equal(await second.call('GETDEL', 'tail'), '2');
      t.equal(await second.call('DEBUG', 'DIGEST'), digest);
    },
  );
}

t.test(
  'a Zstd frame is refused once a match could be too long to decode',
  LONG_RUN_ONLY,
  async (t) => {
    // A window of 64 MB, no checksum, and blocks that repeat one byte 128 K times.
    const frame = hex(`28b52ffd0080${'02001023'.repeat(512)}03001023`);
    let [at, decodedBytes] = [0, 0];
    const input = (count: number) => {
      at += count;
      return frame.subarray(at - count, at);
    };
    t.throws(() => {
      for (const piece of readZstdFrame(input, true)) decodedBytes += piece.length;
    }, /window of 64 MB or more/);
    t.equal(decodedBytes, 511 * 128 * 1024);
  },
);

t.test('a primary with repl-compression sends this server a plain stream', async (t) => {
  const settings = ['--repl-compression', 'zstd', '--rdbcompression', 'lz4'];
  const real = await needVersion(t, 'valkey@9.2', [...settings, '--repl-diskless-sync', 'no']);
  if (real === null) return;
  await real.wire.send(['SET', 'before', '1']);
  const config = { replicaof: `127.0.0.1 ${real.port}`, 'repl-compression': 'zstd' };
  const { call } = await startServer(t, { config, clock: 'system', replays: false });
  await untilReply(() => call('GET', 'before').catch(String), /^1/);
  await real.wire.send(['SET', 'after', '2']);
  await untilReply(() => call('GET', 'after'), /^2/);
  t.match(`${await real.wire.send(['INFO', 'stats'])}`, 'sync_full:1');
});
