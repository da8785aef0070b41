/** A server without `dir` writes to a directory of its own, and leaves nothing behind. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { createCluster, createServer } from 'valkey-ts';
import { takeLock } from '../../persistence/system-lock.js';
import { folder } from '../helpers/replicas.js';
import { untilReply } from '../helpers/until.js';

const FILES = { 'dump.rdb': 'of a developer', 'users.acl': 'user default on nopass ~* &* +@all\n' };

/**
 * Makes a new directory the working one, and another the temporary one.
 *
 * @param worker - The variable by which a runner marks a test's process.
 */
function enterProject(t, worker = 'child') {
  const home = process.cwd();
  const [project, temporary] = [folder(t), folder(t)];
  const changed = {
    TMPDIR: temporary,
    TEMP: temporary,
    NODE_TEST_CONTEXT: worker,
    TAP_CHILD_ID: '',
  };
  const before = Object.keys(changed).map((name) => [name, process.env[name]]);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(project, name), text);
  process.chdir(project);
  Object.assign(process.env, changed);
  t.teardown(() => {
    process.chdir(home);
    for (const [name, value] of before) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  });
  const checkUntouched = () => {
    const files = readdirSync(project).map((name) => [name, readFileSync(name, 'latin1')]);
    t.strictSame(Object.fromEntries(files), FILES);
    t.strictSame(readdirSync(temporary), []);
  };
  return { checkUntouched, temporary };
}

const crash = async (server) => {
  const { stopped } = server;
  await server.client().call('DEBUG', 'CRASH-AND-RECOVER').catch(String);
  await stopped;
  await untilReply(() => server.call('PING').catch(String), /PONG/);
};

for (const config of [{}, { 'repl-diskless-sync': false }, { 'rdb-del-sync-files': true }]) {
  t.test(`a full sync leaves no file: ${JSON.stringify(config)}`, async (t) => {
    const { checkUntouched } = enterProject(t);
    const primary = await createServer({ config, data: { k: 'v' } });
    const replica = await createServer({ config, replicaOf: primary });
    await replica.restart({ keepData: false });
    t.match(await primary.call('INFO', 'stats'), /sync_full:1/);
    t.strictSame(replica.dump(), { k: 'v' });
    await Promise.all([replica.close(), primary.close()]);
    checkUntouched();
  });
}

for (const [config, request] of [
  [{}, 'SAVE'],
  [{ 'enable-debug-command': 'yes' }, 'DEBUG RELOAD'],
  [{ save: '3600 1' }, 'SAVE'],
  [{ appendonly: true }, 'PING'],
]) {
  t.test(`${request} with ${JSON.stringify(config)} survives a crash, but not close`, async (t) => {
    const { checkUntouched } = enterProject(t);
    // Another process could take a port between the close and the restart.
    const servers = await Promise.all(
      ['a', 'b'].map((k) => createServer({ config, data: { k }, listen: false })),
    );
    for (const server of servers) await server.call(...request.split(' '));
    for (const server of servers) await crash(server);
    t.strictSame(
      servers.map((server) => server.dump().k),
      ['a', 'b'],
    );
    await Promise.all(servers.map((server) => server.close()));
    checkUntouched();
    await servers[0].restart();
    t.strictSame(servers[0].dump(), { k: 'a' }, 'a restart takes the data from memory');
    await servers[0].close();
    checkUntouched();
  });
}

t.test('the directory is made by the first save, and CONFIG GET names it', async (t) => {
  const { checkUntouched } = enterProject(t);
  const server = await createServer();
  t.teardown(() => server.close());
  checkUntouched();
  await server.call('BGSAVE');
  await untilReply(() => server.call('INFO', 'persistence'), /rdb_bgsave_in_progress:0/);
  const [, dir] = await server.call('CONFIG', 'GET', 'dir');
  t.strictSame(readdirSync(dir), ['dump.rdb']);
});

t.test('a relative ACL file is read from the working directory, and saved as a copy', async (t) => {
  const { checkUntouched } = enterProject(t);
  const server = await createServer({ config: { aclfile: 'users.acl' } });
  for (const line of ['ACL SETUSER ada on', 'ACL SAVE', 'ACL DELUSER ada', 'ACL LOAD'])
    await server.call(...line.split(' '));
  t.strictSame(await server.call('ACL', 'USERS'), ['ada', 'default']);
  await server.close();
  checkUntouched();
});

t.test('each node of a cluster recovers what it has saved', async (t) => {
  const { checkUntouched } = enterProject(t);
  const cluster = await createCluster({ data: { a: 1, b: 2, c: 3 } });
  for (const node of cluster.nodes) await node.call('SAVE');
  for (const node of cluster.nodes) await crash(node);
  t.strictSame(cluster.dump(), { a: '1', b: '2', c: '3' });
  await cluster.close();
  checkUntouched();
});

t.test('a program that asks for persistence has to say where', async (t) => {
  const { checkUntouched } = enterProject(t, '');
  for (const start of [createServer, createCluster]) {
    await t.rejects(start({ config: { appendonly: true } }), /appendonly needs dir/);
    await t.rejects(start({ config: { save: '60 1' } }), /save needs dir/);
  }
  checkUntouched();
});

t.test('a directory whose lock is free is deleted by the next server', async (t) => {
  const { temporary } = enterProject(t);
  const [ended, running] = ['0', '1'].map((digit) =>
    join(temporary, `valkey-ts-data-${digit.repeat(24)}`),
  );
  for (const path of [ended, running]) mkdirSync(path);
  const lock = takeLock(temporary, basename(running));
  const server = await createServer();
  await server.call('SAVE');
  await server.close();
  t.strictSame([ended, running].map(existsSync), [false, true]);
  lock.release();
});

t.test('with dir, a replica keeps the file of its full sync', async (t) => {
  const config = { save: '', dir: folder(t) };
  const primary = await createServer({ data: { k: 'v' } });
  const replica = await createServer({ config, replicaOf: primary });
  await replica.restart({ keepData: false });
  const reader = await createServer({ config });
  t.strictSame(reader.dump(), { k: 'v' });
  await Promise.all([reader, replica, primary].map((server) => server.close()));
});
