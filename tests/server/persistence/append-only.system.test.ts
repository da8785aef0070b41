/** The append-only file of a running server: writing, rewriting, and loading it even after a crash. */

import {
  appendFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createServer, type ValkeyServer } from '../../../in-process/index.js';
import { Propagation } from '../../../persistence/propagation.js';
import { ReplyError } from '../../../protocol/reply-decoder.js';
import { dataDigest } from '../../../server/commands/debug/digest.js';
import { closing } from '../../helpers/closing.js';
import { LONG_RUN_ONLY, runSize } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { seeded } from '../../helpers/seeded.js';
import { refusalOf } from '../../helpers/server.js';
import { makeVariedData } from '../../helpers/varied-data.js';
import { connect } from '../../helpers/wire.js';

type Settings = Readonly<Record<string, string>>;

/** Starts a server with an append-only file in `dir`. It is closed at teardown. */
async function startAppending(t: Test, dir: string, settings: Settings = {}) {
  const config = { dir, appendonly: 'yes', save: '', 'enable-debug-command': 'yes', ...settings };
  return closing(t, await createServer({ listen: false, seed: 1, config }));
}

const folderOf = (dir: string) => join(dir, 'appendonlydir');
const manifestOf = (dir: string) =>
  readFileSync(join(folderOf(dir), 'appendonly.aof.manifest'), 'latin1')
    .trimEnd()
    .split('\n');
const digestOf = (server: ValkeyServer) => dataDigest(server.engine.context.keyspace).hex;

/** Formats a request as in the file. */
const request = (...words: string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

/** Creates a folder with an append-only file that consists of one incremental file with these bytes. */
function folderWith(t: Test, bytes: string): string {
  const dir = temporaryFolder(t);
  writeFileSync(join(dir, 'appendonly.aof'), bytes, 'latin1');
  return dir;
}

async function infoOf(server: ValkeyServer, field: string): Promise<string | undefined> {
  const info = String(await server.call('INFO', 'persistence'));
  return new RegExp(`^${field}:(.*)\r$`, 'm').exec(info)?.[1];
}

/** Waits until no rewrite is in progress. */
async function untilRewritten(server: ValkeyServer): Promise<void> {
  while (server.engine.aof.rewrite.inProgress) {
    await new Promise((resolve) => setImmediate(resolve));
  }
}

t.test('a restarted server loads the append-only file', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir);
  t.strictSame(manifestOf(dir), [
    'file appendonly.aof.1.base.rdb seq 1 type b',
    'file appendonly.aof.1.incr.aof seq 1 type i',
  ]);
  await makeVariedData((...args) => first.call(...args), seeded(t), 20);
  await first.close();
  const second = await startAppending(t, dir);
  t.equal(digestOf(second), digestOf(first));
});

t.test('saving is no change that the file has to tell', async (t) => {
  const dir = temporaryFolder(t);
  const server = await startAppending(t, dir);
  await server.call('SET', 'k', 'v');
  await server.call('SAVE');
  await server.call('SET', 'k', 'w');
  await server.call('DEBUG', 'RELOAD');
  await server.close();
  const file = readFileSync(join(folderOf(dir), 'appendonly.aof.1.incr.aof'), 'latin1');
  t.match(file, /SET/);
  t.notMatch(file, /SAVE|RELOAD/);
});

for (const preamble of ['yes', 'no']) {
  t.test(`a rewrite with aof-use-rdb-preamble ${preamble} preserves all data`, async (t) => {
    const dir = temporaryFolder(t);
    const first = await startAppending(t, dir, { 'aof-use-rdb-preamble': preamble });
    await makeVariedData((...args) => first.call(...args), seeded(t), 40);
    t.equal(await first.call('BGREWRITEAOF'), 'Background append only file rewriting started');
    await first.call('SET', 'while', 'it is written');
    await untilRewritten(first);
    await first.call('SET', 'after', 'it was written');
    const format = preamble === 'yes' ? 'rdb' : 'aof';
    t.strictSame(manifestOf(dir), [
      `file appendonly.aof.2.base.${format} seq 2 type b`,
      'file appendonly.aof.2.incr.aof seq 2 type i',
    ]);
    await first.close();
    const second = await startAppending(t, dir);
    t.equal(digestOf(second), digestOf(first));
    const groups = await second.call('KEYS', '*');
    t.ok(Array.isArray(groups));
  });
}

t.test('aof-use-rdb-preamble applies from the next rewrite on', async (t) => {
  const dir = temporaryFolder(t);
  const server = await startAppending(t, dir, { 'aof-use-rdb-preamble': 'no' });
  await server.call('SET', 'k', 'v');
  await server.call('BGREWRITEAOF');
  await server.call('CONFIG', 'SET', 'aof-use-rdb-preamble', 'yes');
  await untilRewritten(server);
  t.equal(manifestOf(dir)[0], 'file appendonly.aof.2.base.aof seq 2 type b');
});

t.test('a rewrite in AOF format keeps pending entries, consumers and field expiries', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir, { 'aof-use-rdb-preamble': 'no' });
  await first.call('XADD', 'x', '1-1', 'a', 'b', '7', '8');
  await first.call('XADD', 'x', '2-1', 'a', 'b');
  await first.call('XGROUP', 'CREATE', 'x', 'g', '0');
  await first.call('XREADGROUP', 'GROUP', 'g', 'reader', 'COUNT', '1', 'STREAMS', 'x', '>');
  await first.call('XGROUP', 'CREATECONSUMER', 'x', 'g', 'idle');
  await first.call('XGROUP', 'CREATE', 'empty', 'g', '$', 'MKSTREAM');
  await first.call('XDEL', 'x', '2-1');
  await first.call('HSET', 'h', 'f', '1', 'g', '2');
  await first.call('HPEXPIREAT', 'h', '9999999999999', 'FIELDS', '1', 'f');
  await first.call('SET', 's', 'v', 'PXAT', '9999999999999');
  await first.call('BGREWRITEAOF');
  await untilRewritten(first);
  const before = await first.call('XINFO', 'STREAM', 'x');
  const pending = await first.call('XPENDING', 'x', 'g');
  await first.close();
  const second = await startAppending(t, dir);
  t.strictSame(await second.call('XINFO', 'STREAM', 'x'), before);
  t.strictSame(await second.call('XPENDING', 'x', 'g'), pending);
  t.equal(await second.call('XLEN', 'empty'), 0);
  t.strictSame(
    await second.call('HPEXPIRETIME', 'h', 'FIELDS', '2', 'f', 'g'),
    [9999999999999, -1],
  );
  t.equal(await second.call('PEXPIRETIME', 's'), 9999999999999);
});

// A command later in the file may renew such a field. A hash of 600 fields is written in parts.
for (const others of [1, 600]) {
  t.test(`a rewrite in AOF format keeps an expired field beside ${others} others`, async (t) => {
    const dir = temporaryFolder(t);
    const server = await startAppending(t, dir, { 'aof-use-rdb-preamble': 'no' });
    await server.call('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
    const pairs = Array.from({ length: others }, (_, i) => [`present${i}`, 'v']).flat();
    await server.call('HSET', 'h', 'past', '1', ...pairs);
    await server.call('HPEXPIRE', 'h', '1', 'FIELDS', '1', 'past');
    while ((await server.call('HGET', 'h', 'past')) !== null);
    await server.call('BGREWRITEAOF');
    await untilRewritten(server);
    const base = readFileSync(join(folderOf(dir), 'appendonly.aof.2.base.aof'), 'latin1');
    t.equal(base.match(/present/g)?.length, others);
    t.match(base.replace(/\r\n(\$\d+\r\n)?/g, ' '), /HSETEX h PXAT \d+ FIELDS 1 past 1 /);
  });
}

t.test('CONFIG SET appendonly yes starts a rewrite', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir, { appendonly: 'no' });
  await first.call('SET', 'before', '1');
  await first.call('CONFIG', 'SET', 'appendonly', 'yes');
  t.equal(await infoOf(first, 'aof_enabled'), '1');
  t.equal(await infoOf(first, 'aof_rewrite_in_progress'), '1');
  await first.call('SET', 'during', '2');
  await untilRewritten(first);
  await first.call('SET', 'after', '3');
  t.strictSame(readdirSync(folderOf(dir)).sort(), [
    'appendonly.aof.1.base.rdb',
    'appendonly.aof.1.incr.aof',
    'appendonly.aof.manifest',
  ]);
  await first.close();
  const second = await startAppending(t, dir);
  t.strictSame(await second.call('MGET', 'before', 'during', 'after'), ['1', '2', '3']);
  await second.call('CONFIG', 'SET', 'appendonly', 'no');
  await second.call('SET', 'not', 'appended');
  await second.close();
  const third = await startAppending(t, dir);
  t.equal(await third.call('DBSIZE'), 3);
});

t.test('a file that has grown by auto-aof-rewrite-percentage is rewritten', async (t) => {
  const dir = temporaryFolder(t);
  const settings = { 'auto-aof-rewrite-min-size': '1kb', 'auto-aof-rewrite-percentage': '100' };
  const server = await startAppending(t, dir, settings);
  for (let i = 0; i < 100; i++) await server.call('SET', 'k', 'x'.repeat(100));
  t.ok(Number(await infoOf(server, 'aof_current_size')) > 10_000);
  while ((await infoOf(server, 'aof_rewrites')) === '0') {
    await new Promise((resolve) => setImmediate(resolve));
  }
  await untilRewritten(server);
  t.ok(Number(await infoOf(server, 'aof_current_size')) < 1000);
  t.equal(await infoOf(server, 'aof_base_size'), await infoOf(server, 'aof_current_size'));
});

t.test('aof-disable-auto-gc keeps history files', async (t) => {
  const dir = temporaryFolder(t);
  const server = await startAppending(t, dir, { 'aof-disable-auto-gc': 'yes' });
  await server.call('BGREWRITEAOF');
  await untilRewritten(server);
  t.strictSame(manifestOf(dir), [
    'file appendonly.aof.2.base.rdb seq 2 type b',
    'file appendonly.aof.1.incr.aof seq 1 type h',
    'file appendonly.aof.1.base.rdb seq 1 type h',
    'file appendonly.aof.2.incr.aof seq 2 type i',
  ]);
});

t.test('DEBUG LOADAOF loads the file, and further changes are appended', async (t) => {
  const dir = temporaryFolder(t);
  const server = await startAppending(t, dir);
  await server.call('SET', 'k', '1');
  await server.call(
    'FUNCTION',
    'LOAD',
    "#!lua name=l\nserver.register_function('f', function() end)",
  );
  await server.call('DEBUG', 'LOADAOF');
  await server.call('INCR', 'k');
  await server.call('BGREWRITEAOF');
  await untilRewritten(server);
  await server.call('DEBUG', 'LOADAOF');
  t.equal(await server.call('GET', 'k'), '2');
  t.equal(await infoOf(server, 'rdb_changes_since_last_save'), '0');
});

t.test('an append-only file without a manifest becomes the base', async (t) => {
  const dir = folderWith(t, request('SET', 'old', '1'));
  const server = await startAppending(t, dir);
  t.equal(await server.call('GET', 'old'), '1');
  t.strictSame(manifestOf(dir), [
    'file appendonly.aof seq 1 type b',
    'file appendonly.aof.1.incr.aof seq 1 type i',
  ]);
});

t.test('requests from the file ignore limits and do not expire keys', async (t) => {
  const dir = folderWith(
    t,
    request('SET', 'k', 'v', 'PXAT', '1') +
      request('APPEND', 'k', 'w') +
      request('PERSIST', 'k') +
      request('XADD', 's', 'MAXLEN', '=', '2', 'LIMIT', '1', '1-1', 'f', 'v') +
      '#TS:1600000000\r\n' +
      request('INCR', 'n'),
  );
  const server = await startAppending(t, dir, { maxmemory: '1' });
  await server.call('CONFIG', 'SET', 'maxmemory', '0');
  t.equal(await server.call('GET', 'k'), 'vw');
  t.equal(await server.call('XLEN', 's'), 1);
  t.equal(await server.call('GET', 'n'), '1');
});

t.test('WATCH and SUBSCRIBE in a file have no effect after loading', async (t) => {
  const bytes = request('WATCH', 'k') + request('SUBSCRIBE', 'c') + request('PSUBSCRIBE', '*');
  const { engine } = await startAppending(t, folderWith(t, bytes));
  t.strictSame([engine.watchedKeys.keyCount, engine.pubsub.count('channel')], [0, 0]);
  t.equal(engine.pubsub.count('pattern'), 0);
});

t.test('an incomplete transaction at the end of the file is ignored', async (t) => {
  const whole = request('SET', 'a', '1') + request('MULTI') + request('SET', 'b', '2');
  const server = await startAppending(t, folderWith(t, whole));
  t.equal(await server.call('DBSIZE'), 1);
  const closed = await startAppending(t, folderWith(t, whole + request('EXEC')));
  t.equal(await closed.call('DBSIZE'), 2);
});

t.test('a second server cannot use the append-only files of a running one', async (t) => {
  const dir = temporaryFolder(t);
  const late = await startAppending(t, dir, { appendonly: 'no', dbfilename: 'late.rdb' });
  const first = await startAppending(t, dir);
  const inUse = /appendonlydir: another server uses it$/;
  await t.rejects(startAppending(t, dir, { dbfilename: 'second.rdb' }), { message: inUse });
  const other = await startAppending(t, dir, { appenddirname: 'other', dbfilename: 'other.rdb' });
  await t.rejects(late.call('CONFIG', 'SET', 'appendonly', 'yes'), /Unable to turn on AOF/);
  const port = `${await freePort()}`;
  const program = startProgram(t, ['--port', port, '--dir', dir, '--appendonly', 'yes']);
  const { code, stdout } = await program.ended();
  t.equal(code, 1);
  t.match(stdout, 'another server uses it');
  await Promise.all([first.close(), other.close()]);
  await t.rejects(late.call('CONFIG', 'SET', 'appendonly', 'yes'), /Unable to turn on AOF/);
  renameSync(join(dir, 'appendonlydir'), join(dir, 'moved'));
  t.equal(await late.call('CONFIG', 'SET', 'appendonly', 'yes'), 'OK');
});

t.test('the server does not start with a damaged file', async (t) => {
  const refuses = async (bytes: string, settings: Settings = {}) =>
    refusalOf(startAppending(t, folderWith(t, bytes), settings));
  const failed = /^Cannot load the data: .*appendonly\.aof/;
  const set = request('SET', 'a', '1');
  t.matchStrict(await refuses(`${set}!!!`), failed);
  t.matchStrict(await refuses(`${set}*0\r\n`), failed);
  t.matchStrict(await refuses(`${set}*1\r\n$4\r\nPINGxx`), failed);
  t.matchStrict(await refuses(set + request('NOTHING', 'a')), failed);
  t.matchStrict(await refuses(set + request('SET', 'a')), failed);
  t.matchStrict(await refuses(set.slice(0, -1), { 'aof-load-truncated': 'no' }), failed);
  t.matchStrict(await refuses(`${set}${request('MULTI')}`, { 'aof-load-truncated': 'no' }), failed);
});

t.test('a file cut at any byte loads up to there, or is refused', LONG_RUN_ONLY, async (t) => {
  const dir = temporaryFolder(t);
  const server = await startAppending(t, dir, { 'aof-use-rdb-preamble': 'no' });
  const file = join(folderOf(dir), 'appendonly.aof.1.incr.aof');
  const units: string[] = [];
  for (let i = 0; units.join('').length < runSize(1024, 4096); i++) {
    const push = request('RPUSH', 'list', `${i}`.repeat(1 + (i % 30)));
    units.push(i % 5 === 0 ? request('MULTI') + push + request('EXEC') : push);
  }
  const text = units.join('');
  const ends = units.map((_, i) => units.slice(0, i + 1).join('').length);
  let wrong = 0;
  for (let size = 0; size <= text.length; size++) {
    // Some disks take long to truncate a file.
    rmSync(file, { force: true });
    writeFileSync(file, text.slice(0, size));
    await server.call('DEBUG', 'LOADAOF');
    const whole = ends.filter((end) => end <= size).length;
    if ((await server.call('LLEN', 'list')) !== whole) wrong++;
  }
  t.equal(wrong, 0, 'all complete commands are loaded');
  await server.call('CONFIG', 'SET', 'aof-load-truncated', 'no');
  for (let size = text.length - 1024; size <= text.length; size++) {
    rmSync(file, { force: true });
    writeFileSync(file, text.slice(0, size));
    const loaded = await server.call('DEBUG', 'LOADAOF').then(
      () => true,
      (error: unknown) => !(error instanceof ReplyError),
    );
    if (loaded !== ends.includes(size)) wrong++;
  }
  t.equal(wrong, 0, 'only complete files are loaded with aof-load-truncated no');
});

t.test('zeros at the end of a file are cut off, wherever they begin', async (t) => {
  const set = request('SET', 'a', '1');
  const next = request('SET', 'b', 'word');
  const whole = set + next;
  const zeros = '\0'.repeat(600_000);
  const load = async (bytes: string, settings: Settings = {}) => {
    const dir = folderWith(t, bytes);
    const server = await startAppending(t, dir, settings);
    const size = await server.call('DBSIZE');
    await server.call('SET', 'later', '1');
    await server.close();
    const again = await startAppending(t, dir, settings);
    t.equal(await again.call('DBSIZE'), Number(size) + 1, 'later writes are loaded too');
    return size;
  };
  t.equal(await load(whole + zeros), 2);
  t.equal(await load(`${whole}\0`), 2);
  for (const cut of [1, 3, 5, 12, 14, next.length - 3, next.length - 1]) {
    t.equal(await load(set + next.slice(0, cut) + zeros), 1, `after ${cut} bytes of a request`);
  }
  t.equal(await load(set + request('MULTI') + next + zeros), 1, 'within a transaction');
  t.equal(await load(`${set}#TS:16\0\0`), 1, 'within an annotation');
  t.equal(await load('\0'.repeat(10)), 0, 'only zeros');
  const failed = /^Cannot load the data: .*appendonly\.aof/;
  const refuses = (bytes: string, settings: Settings = {}) =>
    refusalOf(startAppending(t, folderWith(t, bytes), settings));
  t.matchStrict(await refuses(whole + zeros, { 'aof-load-truncated': 'no' }), failed);
  t.matchStrict(await refuses(`${set}\0\0${next}`), failed, 'zeros in the middle are damage');
});

t.test('zeros after an RDB base and its requests are cut off, but nothing else is', async (t) => {
  // Without a checksum the RDB file itself ends with zeros.
  const settings = { rdbchecksum: 'no' };
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir, settings);
  await first.call('SET', 'a', '1');
  await first.call('SAVE');
  await first.close();
  const rdb = readFileSync(join(dir, 'dump.rdb'));
  t.equal(rdb.at(-1), 0);
  for (const [tail, keys] of [
    ['', 1],
    ['\0\0\0', 1],
    [`${request('SET', 'b', '2')}\0\0\0`, 2],
  ] as const) {
    const bytes = rdb.toString('latin1') + tail;
    const server = await startAppending(t, folderWith(t, bytes), settings);
    t.equal(await server.call('DBSIZE'), keys);
  }
});

t.test('timestamp annotations are written, and ignored when loading', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir, { 'aof-timestamp-enabled': 'yes' });
  await first.call('SET', 'k', 'v');
  const file = join(folderOf(dir), 'appendonly.aof.1.incr.aof');
  t.match(readFileSync(file, 'latin1'), /^#TS:[0-9]{10}\r\n\*2/);
  await first.close();
  appendFileSync(file, '#TS:12');
  const second = await startAppending(t, dir);
  t.equal(await second.call('GET', 'k'), 'v');
});

t.test('write commands are refused while the disk reports errors', async (t) => {
  const server = await startAppending(t, temporaryFolder(t));
  const { writer } = server.engine.aof;
  const disk = { isFull: true, bytes: 0 };
  const file = {
    write(_bytes: Uint8Array, start: number, end: number) {
      if (disk.isFull) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
      disk.bytes += end - start;
      return end - start;
    },
    truncate() {},
    sync() {},
    syncInBackground: (done: (error: Error | null) => void) => done(null),
    close() {},
  };
  writer.open(file, 0);
  await t.rejects(server.call('SET', 'a', '1'), { code: 'ERR_VALKEY_CLOSED' });
  const refusal = 'MISCONF Errors writing to the AOF file: No space left on device';
  t.equal(await refusalOf(server.call('SET', 'a', '2')), refusal);
  t.equal(await refusalOf(server.call('PING')), refusal);
  t.equal(await server.call('GET', 'a'), '1');
  t.equal(await infoOf(server, 'aof_last_write_status'), 'err');
  t.match(await refusalOf(server.call('BGREWRITEAOF')), /^ERR Can't execute an AOF/);
  disk.isFull = false;
  await server.call('GET', 'a');
  t.equal(await server.call('SET', 'a', '3'), 'OK');
  t.equal(await infoOf(server, 'aof_last_write_status'), 'ok');
  t.ok(disk.bytes > 0);
});

t.test('WAITAOF waits for the writes of its own client', async (t) => {
  // With this setting, only a rewrite syncs to disk.
  const server = await startAppending(t, temporaryFolder(t), { appendfsync: 'no' });
  const [writer, reader] = [server.client(), server.client()];
  await reader.call('SET', 'a', '1');
  await server.call('BGREWRITEAOF');
  await untilRewritten(server);
  await writer.call('SET', 'b', '1');
  await reader.call('GET', 'b');
  await reader.call('SET', 'a', '1', 'NX');
  t.strictSame(await reader.call('WAITAOF', '1', '0', '0'), [1, 0]);
  t.strictSame(await writer.call('WAITAOF', '1', '0', '1'), [0, 0]);
  await writer.call('MULTI');
  await writer.call('SET', 'c', '1');
  await writer.call('EXEC');
  t.strictSame(await writer.call('WAITAOF', '1', '0', '1'), [0, 0]);
});

t.test('clients are answered while a slow script in the file is running', async (t) => {
  // The first script lasts until a client has got BUSY. The second one outlasts the threshold.
  const set = "redis.call('SET', KEYS[1], 'y')";
  const first = `${set} repeat until redis.call('INFO', 'errorstats'):find('errorstat_BUSY')`;
  const second = `${set} local from = os.clock() repeat until os.clock() - from > 0.1`;
  const text = `${request('EVAL', first, '1', 'a')}${request('MULTI')}${request('SET', 'b', '1')}${request('EVAL', second, '1', 'c')}${request('SET', 'd', '2')}${request('EXEC')}`;
  const port = await freePort();
  const settings = { dir: folderWith(t, text), appendonly: 'yes', 'busy-reply-threshold': '5' };
  const options = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  const program = startProgram(t, ['--port', `${port}`, '--save', '', ...options]);
  await program.says('Slow script detected');
  const wire = closing(t, await connect(port));
  t.match(String(await wire.send(['PING'])), /^-LOADING /);
  t.match(String(await wire.send(['INFO'])), /^-BUSY /);
  await program.says('DB loaded from append only file');
  t.equal(
    String(await wire.send(['MGET', 'a', 'b', 'c', 'd'])),
    '*4\r\n$1\r\ny\r\n$1\r\n1\r\n$1\r\ny\r\n$1\r\n2\r\n',
  );
});

/** Concatenates the words for the numbers 0 to `count` - 1. */
const numbered = (count: number, words: (i: number) => readonly (string | number)[]) =>
  Array.from({ length: count }, (_, i) => words(i)).flat();

/** Creates large and small values of all types. */
async function makeLargeValues(server: ValkeyServer): Promise<void> {
  const call: ValkeyServer['call'] = (...words) => server.call(...words);
  await call('SADD', 'set', ...numbered(3000, (i) => [`member ${i}`]));
  await call('ZADD', 'zset', ...numbered(3000, (i) => [i / 3, `member ${i}`]));
  await call('HSET', 'hash', ...numbered(3000, (i) => [`field ${i}`, i]));
  await call('HSET', 'timed', ...numbered(1000, (i) => [`field ${i}`, i]));
  await call('HPEXPIREAT', 'timed', '9999999999999', 'FIELDS', '2', 'field 7', 'field 8');
  await call('RPUSH', 'list', ...numbered(3000, (i) => ['x'.repeat(100) + i]));
  await call('SET', 'string', 'y'.repeat(1_000_000), 'PXAT', '9999999999999');
  for (let i = 1; i <= 6000; i++) await call('XADD', 'stream', `${i}-1`, 'f', i);
  await call('XGROUP', 'CREATE', 'stream', 'group', '0');
  const read = ['XREADGROUP', 'GROUP', 'group'];
  await call(...read, 'one', 'COUNT', '900', 'STREAMS', 'stream', '>');
  await call(...read, 'other', 'COUNT', '300', 'STREAMS', 'stream', '>');
  for (let i = 0; i < 500; i++) await call('SET', `n${i}`, i);
}

/** Changes each value so that applying a change twice, or not at all, would have a different result. */
async function changeLargeValues(server: ValkeyServer, i: number): Promise<void> {
  const call: ValkeyServer['call'] = (...words) => server.call(...words);
  await call('SPOP', 'set');
  await call('ZINCRBY', 'zset', '1.5', `member ${i}`);
  await call('HINCRBY', 'hash', `field ${i}`, '7');
  await call('HINCRBY', 'timed', `field ${i}`, '7');
  await call('RPOPLPUSH', 'list', 'list');
  await call('APPEND', 'string', 'z');
  await call('XADD', 'stream', '*', 'f', 'new');
  await call('XACK', 'stream', 'group', `${i + 1}-1`);
  await call('INCRBY', `n${i}`, '1000');
}

t.test('a change that could not be appended causes a rewrite that contains it', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir);
  await first.call('SET', 'before', '1');
  const { aof: appendOnly } = first.engine;
  const { queue } = Propagation.prototype;
  Propagation.prototype.queue = () => {
    throw new RangeError('Array buffer allocation failed');
  };
  t.equal(await first.call('SET', 'lost', '1'), 'OK');
  Propagation.prototype.queue = queue;
  t.equal(await infoOf(first, 'aof_last_write_status'), 'err');
  t.equal(await first.call('SET', 'after', '1'), 'OK', 'others go on');
  while (appendOnly.lacksChanges) await new Promise((resolve) => setImmediate(resolve));
  t.equal(await infoOf(first, 'aof_last_write_status'), 'ok');
  await first.close();
  const second = await startAppending(t, dir);
  t.strictSame(await second.call('KEYS', 'lost'), ['lost']);
  t.equal(digestOf(second), digestOf(first));
});

t.test('a rewrite in AOF format has large values as they were when it began', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startAppending(t, dir, { 'aof-use-rdb-preamble': 'no' });
  await makeLargeValues(first);
  await first.call('BGREWRITEAOF');
  let changes = 0;
  for (; first.engine.aof.rewrite.inProgress && changes < 100; changes++) {
    await changeLargeValues(first, changes);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await untilRewritten(first);
  t.ok(changes > 5, `${changes} rounds of changes during the rewrite`);
  const detailsOf = async (of: ValkeyServer) => [
    await of.call('XINFO', 'STREAM', 'stream'),
    await of.call('XPENDING', 'stream', 'group'),
    await of.call('PEXPIRETIME', 'string'),
    await of.call('HPEXPIRETIME', 'timed', 'FIELDS', '2', 'field 7', 'field 9'),
    await of.call('LRANGE', 'list', '0', '9'),
  ];
  const before = await detailsOf(first);
  await first.close();
  const second = await startAppending(t, dir);
  t.equal(digestOf(second), digestOf(first));
  t.strictSame(await detailsOf(second), before);
});
