/** Test files run side by side in one working directory. No data may pass through a `dump.rdb` there unasked. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startCluster, startServer } from '../../helpers/library.js';
import { folder } from '../../helpers/replicas.js';

/** Makes a new folder the working directory and another the temporary one. Returns what asserts that both are untouched. */
function enterProject(t) {
  const [home, environment] = [process.cwd(), { ...process.env }];
  const [project, temporary] = [folder(t), folder(t)];
  writeFileSync(join(project, 'dump.rdb'), 'of a developer');
  process.chdir(project);
  process.env.TMPDIR = temporary;
  t.teardown(() => {
    process.chdir(home);
    if (environment.TMPDIR === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = environment.TMPDIR;
  });
  return () => {
    t.strictSame(readdirSync(project), ['dump.rdb']);
    t.equal(readFileSync('dump.rdb', 'latin1'), 'of a developer');
    t.strictSame(readdirSync(temporary), []);
  };
}

for (const config of [{}, { 'repl-diskless-sync': false }, { 'rdb-del-sync-files': true }]) {
  t.test(`Without dir, a full sync leaves no file: ${JSON.stringify(config)}`, async (t) => {
    const checkUntouched = enterProject(t);
    const { server: primary } = await startServer(t, { config, data: { k: 'v' } });
    const { server: replica } = await startServer(t, { config, replicaOf: primary });
    await replica.restart({ keepData: false });
    t.match(await primary.call('INFO', 'stats'), /sync_full:1/);
    t.strictSame(replica.dump(), { k: 'v' });
    checkUntouched();
  });
}

t.test('Without dir, DEBUG RELOAD leaves no file', async (t) => {
  const checkUntouched = enterProject(t);
  const config = { 'enable-debug-command': 'yes' };
  const { server } = await startServer(t, { config, data: { k: 'v' } });
  t.equal(await server.call('DEBUG', 'RELOAD'), 'OK');
  t.strictSame(server.dump(), { k: 'v' });
  checkUntouched();
});

t.test('The nodes of a cluster do not sync through the dir that they share', async (t) => {
  const dir = folder(t);
  const data = Object.fromEntries([...'abcdef'].map((key) => [key, key]));
  const config = { dir, 'repl-diskless-sync': false };
  const { nodes } = await startCluster(t, { replicas: 1, config, data });
  await Promise.all(nodes.slice(3).map((node) => node.restart({ keepData: false })));
  for (const i of [0, 1, 2]) t.strictSame(nodes[i + 3].dump(), nodes[i].dump());
  t.strictSame(readdirSync(dir), []);
});

t.test('With dir, a replica keeps the file of its full sync', async (t) => {
  const config = { dir: folder(t) };
  const { server: primary } = await startServer(t, { data: { k: 'v' } });
  const { server: replica } = await startServer(t, { config, replicaOf: primary });
  await replica.restart({ keepData: false });
  t.strictSame((await startServer(t, { config })).server.dump(), { k: 'v' });
});
