/** RDB files saved by one server and loaded by the other, in both directions, and old files of all kinds. */

import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { dataDigest } from '../../server/commands/debug/digest.js';
import { closing } from '../helpers/closing.js';
import { dumpPayload } from '../helpers/dump-payload.js';
import { inOldForms, inOldIntset } from '../helpers/old-values.js';
import { temporaryFolder } from '../helpers/program.js';
import { fileOf } from '../helpers/rdb.js';
import {
  findReference,
  likeReference,
  needReference,
  type RunningReference,
  startReference,
} from '../helpers/reference.js';
import { seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';
import { makeVariedData } from '../helpers/varied-data.js';
import { connect } from '../helpers/wire.js';

const KEYS = 60;
const ANSWER_LIBRARY =
  "#!lua name=answers\nserver.register_function('answer', function() return 42 end)";

/** The digest of Valkey's data, without the RESP type. */
async function digestOf({ wire }: RunningReference): Promise<string> {
  return (await wire.send(['DEBUG', 'DIGEST'])).toString().slice(1, -2);
}

t.test('Valkey loads our files, and valkey-check-rdb accepts them', async (t) => {
  const reference = await needReference(t);
  const found = findReference();
  if (reference === null || found === null) return;
  const ours = await createServer({
    listen: false,
    config: { save: '', dir: reference.directory },
  });
  t.teardown(() => ours.close());
  const random = seeded(t);
  await makeVariedData((...args) => ours.call(...args), random, KEYS);
  await ours.call('SAVE');
  const file = join(reference.directory, 'dump.rdb');
  t.match(
    String(execFileSync(join(dirname(found.server), 'valkey-check-rdb'), [file])),
    'looks OK',
  );
  await reference.wire.send(['DEBUG', 'RELOAD', 'NOSAVE']);
  t.equal(await digestOf(reference), dataDigest(ours.engine.context.keyspace).hex);
});

t.test('We load files of Valkey, compressed or not', async (t) => {
  for (const compression of ['yes', 'no']) {
    const reference = await needReference(t, ['--rdbcompression', compression]);
    if (reference === null) return;
    const random = seeded(t);
    await makeVariedData(
      (...args) =>
        reference.wire.send(args.map((arg) => (typeof arg === 'number' ? String(arg) : arg))),
      random,
      KEYS,
    );
    await reference.wire.send(['SAVE']);
    const ours = await createServer({
      listen: false,
      config: { save: '', dir: reference.directory },
    });
    t.teardown(() => ours.close());
    t.equal(dataDigest(ours.engine.context.keyspace).hex, await digestOf(reference));
  }
});

t.test('Function libraries are saved and loaded, in both directions', async (t) => {
  const reference = await needReference(t);
  if (reference === null) return;
  const dir = reference.directory;
  const ours = closing(t, await createServer({ listen: false, config: { save: '', dir } }));
  await ours.call('FUNCTION', 'LOAD', ANSWER_LIBRARY);
  await ours.call('SAVE');
  await reference.wire.send(['DEBUG', 'RELOAD', 'NOSAVE']);
  t.equal(String(await reference.wire.send(['FCALL', 'answer', '0'])), ':42\r\n');
  await reference.wire.send(['FUNCTION', 'LOAD', 'REPLACE', ANSWER_LIBRARY.replace('42', '43')]);
  await reference.wire.send(['SAVE']);
  const next = closing(t, await createServer({ listen: false, config: { save: '', dir } }));
  t.equal(await next.call('FCALL', 'answer', '0'), 43);
});

t.test('Files of all versions load as on Valkey', async (t) => {
  const assets = join(process.env.VALKEY_REFERENCE ?? '', 'source/tests/assets');
  if (findReference() === null || !existsSync(assets)) {
    return t.plan(0, 'SKIPPED: the files of Valkey are not on this machine');
  }
  const files = readdirSync(assets).filter((name) => name.endsWith('.rdb'));
  for (const name of files) {
    const dir = temporaryFolder(t);
    copyFileSync(join(assets, name), join(dir, 'dump.rdb'));
    const config = { save: '', dir, 'rdb-version-check': 'relaxed' };
    const ours = await createServer({ listen: false, config }).catch(() => null);
    const reference = await startReference(t, [
      ...['--dir', dir, '--rdb-version-check', 'relaxed', '--sanitize-dump-payload', 'yes'],
    ]).catch(() => null);
    t.equal(ours === null, reference === null, `${name}: loaded by both or by none`);
    if (ours === null || reference === null) continue;
    t.equal(dataDigest(ours.engine.context.keyspace).hex, await digestOf(reference), name);
    await ours.close();
  }
});

/** Settings that decide the encoding of values. Each set is added to those before it. */
const ENCODING_SETTINGS: readonly Readonly<Record<string, string>>[] = [
  {},
  { 'list-max-listpack-size': '3' },
  {
    'hash-max-listpack-entries': '3',
    'zset-max-listpack-entries': '3',
    'set-max-listpack-entries': '3',
    'set-max-intset-entries': '3',
    'list-max-listpack-size': '128',
  },
  {
    'hash-max-listpack-value': '4',
    'zset-max-listpack-value': '4',
    'set-max-listpack-value': '4',
    'list-max-listpack-size': '-1',
  },
];

/** Values in all RDB encodings, small and large: type byte and value. */
async function valuesOfAllForms({ wire }: RunningReference): Promise<Buffer[]> {
  const named = (count: number, length: number) =>
    Array.from({ length: count }, (_, i) => `${i}`.padEnd(length, 'x'));
  const values = [1, 3, 4, 600].map(inOldIntset);
  for (const [count, length] of [
    [1, 2],
    [3, 4],
    [4, 5],
    [3, 100],
    [60, 100],
    [600, 5],
  ] as const) {
    const names = named(count, length);
    values.push(...inOldForms(names));
    await wire.send(['FLUSHALL']);
    await wire.send(['RPUSH', 'list', ...names]);
    await wire.send(['SADD', 'set', ...names]);
    await wire.send(['HSET', 'hash', ...names.flatMap((name) => [name, name])]);
    await wire.send(['ZADD', 'zset', ...names.flatMap((name) => ['1', name])]);
    for (const key of ['list', 'set', 'hash', 'zset']) {
      const reply = await wire.send(['DUMP', key]);
      values.push(reply.subarray(reply.indexOf('\r\n') + 2, -12));
    }
  }
  return values;
}

t.test('Values in all RDB encodings get the same encoding in memory as on Valkey', async (t) => {
  const reference = await needReference(t);
  if (reference === null) return;
  const { wire, directory } = reference;
  const values = await valuesOfAllForms(reference);
  const keys = values.map((value, i) => ({ key: `${i}`, value }));
  let config: Readonly<Record<string, string>> = {};
  for (const changes of ENCODING_SETTINGS) {
    config = { ...config, ...changes };
    const { call, port } = await startServer(t, {
      listen: true,
      config: {
        ...likeReference(),
        save: '',
        ...config,
        dir: directory,
        'enable-debug-command': 'yes',
      },
    });
    const ours = closing(t, await connect(port));
    for (const setting of Object.entries(config)) await wire.send(['CONFIG', 'SET', ...setting]);
    const compare = async (way: string) => {
      for (const { key, value } of keys) {
        const real = String(await wire.send(['OBJECT', 'ENCODING', key])).split('\r\n')[1];
        const what = `${way}: type ${value[0]}, ${value.length} bytes, ${JSON.stringify(config)}`;
        if ((await call('OBJECT', 'ENCODING', key)) !== real) t.fail(`${what}: not ${real}`);
        // Hash tables differ in their order.
        if (real === 'hashtable') continue;
        const payload = await wire.send(['DUMP', key]);
        if (!payload.equals(await ours.send(['DUMP', key]))) t.fail(`${what}: DUMP`);
      }
    };
    await wire.send(['FLUSHALL']);
    await call('FLUSHALL');
    for (const { key, value } of keys) {
      const payload = dumpPayload(value[0] as number, value.subarray(1));
      const real = String(await wire.send(['RESTORE', key, '0', payload]));
      t.equal(real, '+OK\r\n');
      await call('RESTORE', key, '0', payload);
    }
    await compare('RESTORE');
    writeFileSync(join(directory, 'dump.rdb'), fileOf('REDIS0011', [keys]));
    await wire.send(['DEBUG', 'RELOAD', 'NOSAVE']);
    await call('DEBUG', 'RELOAD', 'NOSAVE');
    await compare('file');
  }
});
