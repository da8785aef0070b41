/** Starting, restarting and closing an in-process server never discards what its directory contains. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createCluster, createSentinel, createServer } from '../../in-process/index.js';
import { closing } from '../helpers/closing.js';
import { dataFilesIn } from '../helpers/disk.js';
import { temporaryFolder } from '../helpers/program.js';
import { untilReply } from '../helpers/until.js';

const AOF = { appendonly: true };

function directory(t: Test, settings: object = { save: '3600 1' }) {
  const dir = temporaryFolder(t);
  const warnings: string[] = [];
  const open = async (options = {}, more = {}) => {
    const onWarning = (line: string) => warnings.push(line);
    const server = await createServer({
      onWarning,
      ...options,
      config: { save: '', dir, ...settings, ...more },
    });
    t.teardown(() => server.close({ save: false }));
    return server;
  };
  const contents = async (dbfilename = 'dump.rdb') =>
    (await open({}, { dbfilename, save: '' })).dump();
  return { contents, dir, open, warnings };
}

t.test('the data option is loaded only if there is no stored data', async (t) => {
  const data = { users: ['admin'], deleted: 1 };
  for (const config of [undefined, AOF]) {
    const { open } = directory(t, config);
    await t.rejects(open({ data: { users: Symbol() } }), TypeError);
    const first = await open({ data });
    await first.call('DEL', 'deleted');
    await first.close();
    const second = await open({ data: { ...data, added: 1 } });
    await (await createSentinel({ primaries: { second }, data })).close();
    t.strictSame(second.dump(), { users: ['admin'] });
    await second.call('DEL', 'users');
    await second.close();
    const third = await open({ data });
    t.strictSame(third.dump(), {}, 'also if all keys were deleted');
    await third.reset();
    t.strictSame(third.dump(), { users: ['admin'], deleted: '1' });
  }
});

t.test('so is that of a cluster, also for a node that has no data', async (t) => {
  const config = { dir: temporaryFolder(t), ...AOF };
  const first = await createCluster({ config, data: { a: 1 } });
  await first.call('DEL', 'a');
  await first.close();
  const second = closing(t, await createCluster({ config, data: { a: 1, b: 2, c: 3 } }));
  t.strictSame(second.dump(), {});
  await second.reset();
  t.strictSame(second.dump(), { a: '1', b: '2', c: '3' });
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

t.test('a second server that would save is rejected until the first has closed', async (t) => {
  const { contents, dir, open } = directory(t);
  const first = await open({ data: { own: 1 } });
  for (const more of [{}, { save: '', ...AOF }])
    await t.rejects(open({}, more), { code: 'ERR_VALKEY_LOCKED', message: /dump.rdb: .* uses it/ });
  t.strictSame(dataFilesIn(dir), []);
  await first.close();
  const second = await open();
  await second.call('SET', 'later', 1);
  await second.close();
  t.strictSame(readdirSync(dir), ['dump.rdb']);
  t.strictSame(await contents(), { own: '1', later: '1' });
});

t.test(
  'a server without save points reads the file of another, but cannot replace it',
  async (t) => {
    const { contents, open } = directory(t);
    await (await open({ data: { own: 1 } })).call('SAVE');
    const reader = await open({ data: { other: 1 } }, { save: '' });
    for (const command of ['SAVE', 'BGSAVE'])
      await t.rejects(reader.call(command), /belongs to another server/);
    const primary = await createServer({ data: { replicated: 1 } });
    t.teardown(() => primary.close());
    const replica = await open({ replicaOf: primary }, { save: '' });
    await replica.restart({ keepData: false });
    t.strictSame(await contents(), { own: '1' });
  },
);

t.test('new writes go to an AOF file that is numbered above the unlisted ones', async (t) => {
  for (const stray of ['4.incr.aof', '4.incr.aof.unlisted.2']) {
    const { dir, open } = directory(t, AOF);
    const aof = (suffix: string) => join(dir, 'appendonlydir', `appendonly.aof.${suffix}`);
    const listed = () => readFileSync(aof('manifest'), 'utf8').match(/\d\.(base|incr)/g);
    await (await open({ data: { a: 1 } })).close();
    for (const name of [stray, '7.base.rdb']) writeFileSync(aof(name), 'older writes');
    const second = await open();
    await second.call('SET', 'b', 2);
    await second.close();
    const server = await open();
    t.strictSame([listed(), server.dump()], [['1.base', '1.incr', '5.incr'], { a: '1', b: '2' }]);
    await server.call('BGREWRITEAOF');
    await untilReply(async () => listed(), /^8.base,6.incr$/);
  }
});
