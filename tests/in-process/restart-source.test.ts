/** Where a restart gets its data, and what stays with that data. */
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { restartSource } from '../../in-process/restart-source.js';
import { temporaryFolder } from '../helpers/program.js';
import { until } from '../helpers/until.js';

async function start(t, options = {}) {
  const server = await createServer({ clock: 'manual', listen: false, onWarning() {}, ...options });
  t.teardown(() => server.close({ save: false }));
  return server;
}

async function run(server, ...lines) {
  for (const line of lines) await server.call(...line.split(' '));
}

const withAof = (t) => ({
  appendonly: 'yes',
  dir: temporaryFolder(t),
  'enable-debug-command': 'yes',
  'rdb-key-save-delay': 1000,
});

t.test('the source of each kind of restart', async (t) => {
  for (const [isMemoryWhole, aof, mayHaveRdb, ...expected] of [
    [true, 'none', false, 'memory', 'nothing'],
    [true, 'none', true, 'memory', 'files'],
    [true, 'stale', true, 'memory', 'files'],
    [true, 'current', true, 'files', 'files'],
    [false, 'none', false, 'nothing', 'nothing'],
    [false, 'none', true, 'files', 'files'],
    [false, 'stale', true, 'files', 'files'],
  ]) {
    const facts = { aof, isMemoryWhole, mayHaveRdb };
    t.strictSame(
      ['all', 'files', 'none'].map((kept) => restartSource(kept, facts)),
      [...expected, 'nothing'],
      JSON.stringify(facts),
    );
  }
});

const ENDINGS = {
  'restart()': (server) => server.restart(),
  'close() without a save, and restart()': async (server) => {
    await server.close({ save: false });
    await server.restart();
  },
  'close() during an outage': (server) => server.call('DEBUG', 'RESTART', 9000).catch(() => {}),
};

for (const [name, end] of Object.entries(ENDINGS)) {
  t.test(`an AOF that awaits its rewrite loses nothing: ${name}`, async (t) => {
    const config = withAof(t);
    const server = await start(t, { config, data: { old: '1' } });
    await run(server, 'CONFIG SET appendonly no', 'RENAME old new', 'CONFIG SET appendonly yes');
    await end(server);
    await server.close();
    t.strictSame((await start(t, { config })).dump(), { new: '1' });
  });
}

t.test(
  'a replica that restarts without its data does not keep the offset in its AOF',
  async (t) => {
    const primary = await start(t, { config: { 'repl-diskless-sync-delay': 0 }, data: { a: '1' } });
    const { clock, network } = primary;
    const { host, port } = network.addressOf(primary);
    const replica = await start(t, {
      clock,
      network,
      config: { ...withAof(t), replicaof: `${host} ${port}` },
    });
    await replica.restart();
    await replica.restart({ keepData: false });
    t.strictSame(replica.dump(), { a: '1' });
  },
);

t.test('a replica that is missing a write is still unfit after a restart', async (t) => {
  const primary = await start(t, { data: { a: '1' } });
  const replica = await start(t, {
    clock: primary.clock,
    config: { databases: 1 },
    replicaOf: primary,
  });
  await run(primary, 'SELECT 1', 'SET b 1');
  await until(() => replica.engine.missingData.isUnfit);
  await primary.close();
  await replica.restart();
  const info = await replica.call('INFO', 'replication');
  for (const line of [/slave_priority:0/, /master_repl_offset:0/]) t.matchStrict(info, line);
});

t.test('a crash says what it discards', async (t) => {
  for (const [config, lines, loss] of [
    [{}, [], /discards all keys \(2\)\. Settings and users/],
    [
      { save: '', dir: temporaryFolder(t) },
      ['SAVE', 'DEL a'],
      /discards the changes since the last save \(1\)/,
    ],
    [withAof(t), [], /discards no keys/],
    [withAof(t), ['CONFIG SET appendonly no'], /discards the changes that the outdated AOF/],
  ]) {
    const warnings = [];
    const server = await start(t, {
      config: { ...config, 'enable-debug-command': 'yes' },
      onWarning: (text) => warnings.push(text),
    });
    await t.rejects(run(server, 'MSET a 1 b 2', ...lines, 'DEBUG CRASH-AND-RECOVER'), /closed/);
    await server.lifetime.endOutage();
    t.matchStrict(warnings, [loss]);
  }
});

t.test('REST restarts a server with stored data only with enable-debug-command', async (t) => {
  // Other local clients may do so in a test.
  process.env.JEST_WORKER_ID = '1';
  t.teardown(() => void delete process.env.JEST_WORKER_ID);
  for (const [config, isAllowed] of [
    [{}, true],
    [{ save: '', dir: temporaryFolder(t) }, false],
    [{ save: '', dir: temporaryFolder(t), 'enable-debug-command': 'local' }, true],
  ]) {
    for (const name of ['restart', 'crash-and-recover']) {
      const server = await start(t, { config, listen: true, rest: { token: 'secret' } });
      const headers = { authorization: 'Bearer secret' };
      const answer = await fetch(`${server.rest.url}/debug/${name}/9000`, { headers }).then(
        (one) => one.text(),
        String,
      );
      t.strictSame(
        [server.isClosed, /DEBUG command not allowed/.test(answer)],
        [isAllowed, !isAllowed],
      );
      if (!isAllowed) await t.rejects(server.client().call('DEBUG', name, 9000), /closed/);
    }
  }
});
