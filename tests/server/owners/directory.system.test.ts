/** Servers that share a directory: who gets the files, and what the others are told. */
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from 'valkey-ts';
import { isLocked } from '../../../persistence/system-lock.js';
import { closing } from '../../helpers/closing.js';
import { dataFilesIn } from '../../helpers/disk.js';
import { ROOT } from '../../helpers/packed.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { exec, needsOwnNetwork, project } from '../../helpers/project.js';
import { until, untilReply } from '../../helpers/until.js';
import { IN_CONTAINER, start, tryStart } from './tenant.js';

const SHARED = join(ROOT, 'tests/fixtures/releases/2.0.0/shared');
const TAKEN = /^-ERR Can't save: the RDB file belongs to another server/;

const inSync = (replica) => untilReply(() => replica.ask('INFO'), /master_link_status:up/);

/** A directory with the key `stored`, and the settings of a primary and its replica. */
async function pair(t, config = {}) {
  const dir = temporaryFolder(t);
  copyFileSync(join(SHARED, 'dump.rdb'), join(dir, 'dump.rdb'));
  const primary = { port: await freePort(), config };
  const replica = { port: await freePort(), config: { replicaof: `127.0.0.1 ${primary.port}` } };
  return { dir, startPrimary: () => start(t, dir, primary), replica };
}

t.jobs = 3;

t.test('a second server is rejected, and each choice in the message works', async (t) => {
  const dir = temporaryFolder(t);
  await start(t, dir, { port: await freePort() });
  const message = await tryStart(t, dir, { port: await freePort() });
  t.match(message, /dump.rdb: another server uses it.*--dir.*--dbfilename.*--save ""/);
  for (const config of [{ dir: temporaryFolder(t) }, { dbfilename: 'other.rdb' }])
    t.equal(await (await start(t, dir, { port: await freePort(), config })).ask('SAVE'), '+OK');
  const cache = await start(t, dir, { port: await freePort(), config: { save: '' } });
  for (const command of ['SAVE', 'BGSAVE']) t.matchStrict(await cache.ask(command), TAKEN);
  t.match(await cache.ask('CONFIG', 'SET', 'save', '1 1'), /another server uses it/);
  t.strictSame(dataFilesIn(dir), ['other.rdb']);
});

t.test('a server does not replace what another has stored since it started', async (t) => {
  const dir = temporaryFolder(t);
  const late = await start(t, dir, { port: await freePort(), config: { save: '' } });
  const config = { appendonly: 'yes' };
  const owner = await start(t, dir, { port: await freePort(), config });
  await owner.ask('SET', 'a', '1');
  await owner.end('SIGTERM');
  t.matchStrict(await late.ask('SAVE'), TAKEN);
  t.match(await late.ask('CONFIG', 'SET', 'appendonly', 'yes'), /^-ERR/);
  t.match(late.log(), /another server has written it since this one read it/);
  t.strictSame(await (await start(t, dir, { port: await freePort(), config })).keys(), ['a']);
});

for (const [name, config] of Object.entries({ snapshots: {}, 'an AOF': { appendonly: 'yes' } })) {
  t.test(`a replica beside a primary with ${name} serves from memory`, async (t) => {
    const { dir, replica: settings, startPrimary } = await pair(t, config);
    const replica = await start(t, dir, settings);
    let primary = await startPrimary();
    await inSync(replica);
    await primary.ask('SET', 'new', '1');
    await untilReply(() => replica.ask('GET', 'new'), /1$/);
    t.match(replica.log(), /This replica serves from memory/);
    t.matchStrict(await replica.ask('SAVE'), TAKEN);
    await replica.ask('CONFIG', 'SET', 'save', '1 1');
    await until(() => replica.log().includes('Saving...'));
    t.equal(await replica.ask('PING'), '+PONG');
    await replica.ask('CONFIG', 'SET', 'save', '3600 1');
    await primary.end('SIGTERM');
    t.equal(await replica.ask('SAVE'), '+OK', 'the file is free, and has nothing new');
    await replica.end('SIGTERM');
    primary = await startPrimary();
    t.strictSame((await primary.keys()).sort(), ['new', 'stored']);
    await (await start(t, dir, settings)).end('SIGTERM');
    await primary.end('SIGTERM');
    t.strictSame(readdirSync(dir), dataFilesIn(dir), 'no lock file stays');
  });
}

t.test('a replica that appends does not claim to serve from memory', async (t) => {
  const { dir, replica: settings, startPrimary } = await pair(t);
  const [primary, replica] = [await startPrimary(), await start(t, dir, settings)];
  await inSync(replica);
  await replica.ask('CONFIG', 'SET', 'appendonly', 'yes', 'save', '1 1');
  await primary.ask('SET', 'new', '1');
  const latest = () =>
    replica
      .log()
      .split('Saving...')[1]
      ?.match(/This replica .*/)?.[0];
  await until(latest);
  t.match(latest(), /^This replica keeps its data only in its AOF\. Can't use .*dump\.rdb/);
  const appended = join(dir, 'appendonlydir');
  await until(() => readdirSync(appended).some((name) => name.endsWith('.manifest')));
});

t.test('a replica that is behind never replaces the file of its primary', async (t) => {
  const { dir, replica: settings, startPrimary } = await pair(t);
  const [primary, replica] = [await startPrimary(), await start(t, dir, settings)];
  await inSync(replica);
  await replica.ask('REPLICAOF', '127.0.0.1', `${await freePort()}`);
  await primary.ask('SET', 'new', '1');
  await primary.end('SIGTERM');
  t.matchStrict(await replica.ask('SAVE'), TAKEN);
  await replica.end('SIGTERM');
  t.strictSame((await (await startPrimary()).keys()).sort(), ['new', 'stored']);
});

t.test('a replica that got no data saves only what it has loaded from an AOF', async (t) => {
  const dir = temporaryFolder(t);
  const config = { replicaof: `127.0.0.1 ${await freePort()}` };
  cpSync(join(SHARED, '../../1.0.0/appendonlydir'), join(dir, 'appendonlydir'), {
    recursive: true,
  });
  await (await start(t, dir, { config, port: await freePort() })).end('SIGTERM');
  t.strictSame(readdirSync(dir), ['appendonlydir']);
  const appending = { config: { ...config, appendonly: 'yes' }, port: await freePort() };
  await (await start(t, dir, appending)).end('SIGTERM');
  t.strictSame(readdirSync(dir), ['appendonlydir', 'dump.rdb']);
});

t.test('a replica without the file feeds its own replica without one', async (t) => {
  const { dir, replica: settings, startPrimary } = await pair(t);
  await startPrimary();
  await start(t, dir, { ...settings, config: { ...settings.config, 'repl-diskless-sync': 'no' } });
  const config = { replicaof: `127.0.0.1 ${settings.port}` };
  const last = await start(t, temporaryFolder(t), { port: await freePort(), config });
  await inSync(last);
  t.strictSame(await last.keys(), ['stored']);
});

t.test('so does a replica of the option replicaOf', async (t) => {
  const config = { dir: temporaryFolder(t), save: '3600 1' };
  const primary = closing(t, await createServer({ config, data: { a: 1 } }));
  const replica = await createServer({ config, onWarning() {}, replicaOf: primary });
  await replica.restart();
  t.strictSame(replica.dump(), { a: '1' });
  await replica.close();
  t.strictSame(dataFilesIn(config.dir), []);
});

t.test('the dump-PORT.rdb of 2.0.0 stays the file of its port', async (t) => {
  const [{ dir }, port] = [await pair(t), await freePort()];
  const own = `dump-${port}.rdb`;
  copyFileSync(join(SHARED, 'dump-7001.rdb'), join(dir, own));
  const keysWith = async (config) => {
    const server = await tryStart(t, dir, { config, port });
    if (typeof server === 'string') return server;
    const keys = await server.keys();
    await server.end('SIGTERM');
    return keys;
  };
  t.strictSame(await keysWith({}), ['of-port']);
  t.strictSame(await keysWith({ save: '' }), ['of-port']);
  t.match(await keysWith({ dbfilename: 'dump.rdb' }), `${own} is the file of this port, but`);
  copyFileSync(join(SHARED, 'dump-7002.rdb'), join(dir, own));
  t.match(await keysWith({}), `${own} is the file of this port, but it is empty, and dump.rdb has`);
  t.strictSame(await keysWith({ dbfilename: 'dump.rdb' }), ['stored']);
  t.strictSame(await keysWith({ dbfilename: own }), []);
});

t.test('only abandoned temporary files are deleted', needsOwnNetwork(), async (t) => {
  const dir = temporaryFolder(t);
  const temporary = () => readdirSync(dir).filter((name) => name.includes('temp-'));
  const config = { 'rdb-key-save-delay': '100000000' };
  const saver = await start(t, dir, { config, isolation: 'pid', port: await freePort() });
  await saver.ask('MSET', 'a', '1', 'b', '1');
  await saver.ask('BGSAVE');
  await until(() => temporary().length === 2);
  const neighbour = async () =>
    start(t, dir, { config: { save: '' }, isolation: 'pid', port: await freePort() });
  await neighbour();
  t.equal(temporary().length, 2, 'the file and its lock');
  await saver.end('SIGKILL');
  await neighbour();
  t.strictSame(temporary(), []);
});

t.test('a run in another container keeps a private directory', needsOwnNetwork(), async (t) => {
  const { run } = project(t);
  const env = { TMPDIR: temporaryFolder(t) };
  const other = [...IN_CONTAINER, ...exec('--programs', '--', 'valkey-cli', 'save')];
  const script = `valkey-cli save && env -i PATH="$PATH" TMPDIR="$TMPDIR" "$@" && ls "$TMPDIR"/*data*`;
  const command = exec('--programs', '--', 'sh', '-c', script, 'sh', ...other);
  t.matchStrict(await run(command, env), { code: 0, stdout: 'OK\nOK\ndump.rdb\n' });
  t.strictSame(readdirSync(env.TMPDIR), []);
});

t.test("an embedding program's backup does not cost the lock", async (t) => {
  const dir = temporaryFolder(t);
  const config = { dir, save: '3600 1' };
  const server = closing(t, await createServer({ clock: 'manual', config }));
  for (const name of readdirSync(dir)) readFileSync(join(dir, name));
  await server.clock.advance(1100);
  t.match(await tryStart(t, dir, { port: await freePort() }), /another server uses it/);
  t.equal(isLocked(dir, 'dump.rdb'), true);
});

t.test('a repair leaves no lock file, and waits for no server', async (t) => {
  const dir = temporaryFolder(t);
  cpSync(join(SHARED, '../../1.0.0'), dir, { recursive: true });
  const args = ['--check-aof', '--fix', join(dir, 'appendonlydir/appendonly.aof.manifest')];
  t.equal((await startProgram(t, args).ended()).code, 0);
  t.strictSame(readdirSync(dir), ['appendonlydir', 'dump.rdb']);
  await start(t, dir, { config: { appendonly: 'yes' }, port: await freePort() });
  t.matchStrict(await startProgram(t, args).ended(), { code: 1, stdout: /a server uses it/ });
});

t.test('DEBUG RESTART does not mark a complete AOF as outdated', async (t) => {
  const config = {
    appendonly: true,
    dir: temporaryFolder(t),
    save: '3600 1',
    'enable-debug-command': 'yes',
  };
  const server = await createServer({ config, data: { a: 1 } });
  await server.call('DEBUG', 'RESTART').catch(() => {});
  await untilReply(() => server.call('GET', 'a').catch(String), /^1$/);
  await server.close();
  t.strictSame(closing(t, await createServer({ config })).dump(), { a: '1' });
});

t.test('under --programs, a server reads the working directory, and saves elsewhere', async (t) => {
  const { cwd, run } = project(t);
  copyFileSync(join(SHARED, 'dump.rdb'), join(cwd, 'dump.rdb'));
  const [a, b] = [await freePort(), await freePort()];
  const script = `
    server() { "$(ls -d "\${PATH##*:}"/valkey-server)" --daemonize yes --pidfile "$1.pid" --port "$1"; }
    stop() { valkey-cli -p "$1" shutdown; while [ -e "$1.pid" ]; do sleep 0.02; done; }
    server ${a}; server ${b}; valkey-cli -p ${a} set new 1; stop ${a}; server ${a}
    valkey-cli -p ${a} dbsize; valkey-cli -p ${b} dbsize; stop ${a}; stop ${b}`;
  const command = exec('--programs', '--', 'sh', '-c', script);
  t.matchStrict(await run(command), { code: 0, stdout: /^OK\n2\n1\n$/ });
  t.strictSame(readFileSync(join(cwd, 'dump.rdb')), readFileSync(join(SHARED, 'dump.rdb')));
  t.equal(existsSync(join(cwd, `dump-${b}.rdb`)), false);
});
