/** Starting, restarting and closing an in-process server never discards what its directory contains. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createSentinel, createServer, series } from '../../../server/index.js';
import { temporaryFolder } from '../../helpers/program.js';
import { untilReply } from '../../helpers/until.js';

const AOF = { appendonly: true };

function directory(t: Test, settings: object = { save: '3600 1' }) {
  const dir = temporaryFolder(t);
  const warnings: string[] = [];
  const open = async (options = {}, more = {}) => {
    const onWarning = (line: string) => warnings.push(line);
    const server = await createServer({
      onWarning,
      ...options,
      config: { dir, ...settings, ...more },
    });
    t.teardown(() => server.close({ save: false }));
    return server;
  };
  const contents = async (dbfilename = 'dump.rdb') =>
    (await open({}, { dbfilename, save: '' })).dump();
  return { contents, dir, open, warnings };
}

t.test('the data option adds only the keys that were not loaded', async (t) => {
  const rules = { sums: { aggregator: 'sum', bucketMs: 10 } };
  const data = { users: ['admin'], samples: series([[1, 1]], { rules }), sums: series([]) };
  const modules = ['timeseries'];
  for (const config of [undefined, AOF]) {
    const { open } = directory(t, config);
    const first = await open({ data, modules });
    await first.call('RPUSH', 'users', 'ada');
    const saved = first.dump();
    await first.close();
    const second = await open({ data: { ...data, added: 1 }, modules });
    await (await createSentinel({ primaries: { second }, data })).close();
    t.strictSame(second.dump(), { ...saved, added: '1' });
  }
});

t.test('a restart does not empty the RDB file', async (t) => {
  const { contents, dir, open } = directory(t);
  const server = await open({ data: { a: 1 } });
  await server.call('SAVE');
  await server.restart();
  t.strictSame(await contents(), { a: '1' });
  t.strictSame(await server.call('CONFIG', 'GET', 'save'), ['save', '3600 1']);
  await server.close();
  t.strictSame(readdirSync(dir), ['dump.rdb']);
});

t.test('a server without changes leaves the file that another one has saved', async (t) => {
  const { contents, open, warnings } = directory(t);
  const idle = await open({ data: { initial: 1 } });
  await (await open({ data: { other: 1 } })).close();
  await idle.close();
  t.strictSame(await contents(), { other: '1' });
  t.matchStrict(warnings.join(), /leaves that file in place/);
});

for (const [name, save] of Object.entries({
  'close()': async () => {},
  'restart() and close()': (server) => server.restart(),
  SAVE: (server) => server.call('SAVE'),
  BGSAVE: async (server) => {
    await server.call('BGSAVE');
    await untilReply(() => server.call('INFO', 'persistence'), /rdb_bgsave_in_progress:0/);
  },
})) {
  t.test(`${name} keeps a copy of the file that another server has saved`, async (t) => {
    const { contents, dir, open, warnings } = directory(t);
    const server = await open();
    await (await open({ data: { other: 1 } })).close();
    await server.call('SET', 'own', 1);
    await save(server);
    await server.close();
    t.strictSame(readdirSync(dir), ['dump.rdb', 'dump.rdb.replaced']);
    t.strictSame(
      [await contents(), await contents('dump.rdb.replaced')],
      [{ own: '1' }, { other: '1' }],
    );
    t.matchStrict(warnings.join(), /is kept as .*dump.rdb.replaced/);
  });
}

t.test('a server keeps only its last ten copies', async (t) => {
  const { dir, open } = directory(t);
  const server = await open();
  const texts = [...'abcdefghijkl'];
  for (const text of texts) {
    writeFileSync(join(dir, 'dump.rdb'), text);
    await server.call('SAVE');
  }
  const copies = readdirSync(dir).filter((name) => name !== 'dump.rdb');
  t.strictSame(copies.map((name) => readFileSync(join(dir, name), 'utf8')).sort(), texts.slice(2));
});

t.test('new writes go to an AOF file that is numbered above the unlisted ones', async (t) => {
  for (const stray of ['4.incr.aof', '4.incr.aof.unlisted.2']) {
    const { dir, open } = directory(t, AOF);
    const aof = (suffix: string) => join(dir, 'appendonlydir', `appendonly.aof.${suffix}`);
    const listed = () => readFileSync(aof('manifest'), 'utf8').match(/\d\.(base|incr)/g);
    await (await open({ data: { a: 1 } })).close();
    for (const name of [stray, '7.base.rdb']) writeFileSync(aof(name), 'older writes');
    await (await open({ data: { b: 2 } })).close();
    const server = await open();
    t.strictSame([listed(), server.dump()], [['1.base', '1.incr', '5.incr'], { a: '1', b: '2' }]);
    await server.call('BGREWRITEAOF');
    await untilReply(async () => listed(), /^8.base,6.incr$/);
  }
});
