/** A replica does not claim data that it does not have, whatever goes wrong. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { Disk } from '../../../persistence/disk.js';
import {
  advanceUntil,
  fieldOf,
  folder,
  follow,
  recordLog,
  startBeside,
  startPrimary,
  startReplica,
} from '../../helpers/replicas.js';
import { encodeRequest } from '../../helpers/wire.js';

const BY_FILE = { 'repl-diskless-load': 'disabled' };

/** Runs `work` each time that a file or a folder was synced in another thread. */
function afterEachSync(disk: Disk, work: () => Promise<unknown>): void {
  const [open, syncFolder] = [disk.open.bind(disk), disk.syncFolderAsync.bind(disk)];
  disk.syncFolderAsync = async (path) => void (await syncFolder(path).then(work));
  disk.open = (path, flags) => {
    const file = open(path, flags);
    const sync = file.syncAsync.bind(file);
    file.syncAsync = async () => void (await sync().then(work));
    return file;
  };
}

t.test('a replica that waits for its own replicas at SHUTDOWN keeps its offset', async (t) => {
  const primary = await startPrimary(t);
  const middle = await startReplica(t, primary);
  const last = await startReplica(t, middle);
  primary.server.network.cut(middle.server, last.server);
  await primary.call('SET', 'a', 1);
  await middle.server.inSync();
  const shutdown = t.rejects(
    middle.server.client().call('SHUTDOWN', 'NOSAVE'),
    /Errors trying to SHUTDOWN/,
  );
  await primary.clock.advance(100);
  t.equal(await fieldOf(middle, 'slave_repl_offset'), await fieldOf(primary, 'master_repl_offset'));
  await middle.call('SHUTDOWN', 'ABORT');
  await shutdown;
});

t.test('a replica that lost its data in a failed sync has no place in the stream', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  await primary.call('SET', 'a', 1);
  await replica.server.inSync();
  const other = await startBeside(t, primary);
  await other.call('DEBUG', 'POPULATE', 1000);
  primary.server.network.cut(other.server, replica.server, { oneWay: true, afterBytes: 2000 });
  await follow(replica, other);
  await advanceUntil(replica, /\nloading:1/);
  await advanceUntil(replica, /\nloading:0/);
  t.equal(await fieldOf(replica, 'slave_repl_offset'), '1', 'a Sentinel prefers any other');
  await replica.call('REPLICAOF', 'NO', 'ONE');
  await follow(primary, replica);
  await advanceUntil(primary, /master_link_status:up/);
  t.strictSame(primary.server.dump(), replica.server.dump());
});

for (const garbage of ['*1\r\n?\r\n', 'half of a value\r\n']) {
  t.test(`after ${JSON.stringify(garbage)} in the stream a replica gets all data`, async (t) => {
    const primary = await startPrimary(t);
    const replica = await startReplica(t, primary);
    const logged = recordLog(replica);
    primary.server.engine.replication.buffer?.append(Buffer.from(garbage), 0, garbage.length);
    await primary.call('SET', 'a', 1);
    await primary.clock.advance(3000);
    t.equal(await replica.call('GET', 'a'), '1');
    t.equal(await fieldOf(primary, 'sync_full'), '1');
    t.match(logged(), /^Protocol error \(.*\) from client: /m);
  });
}

t.test('proto-max-bulk-len of a replica does not hold for its primary', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  await replica.call('CONFIG', 'SET', 'proto-max-bulk-len', '1mb');
  await primary.call('SET', 'a', Buffer.alloc(2_000_000));
  await primary.clock.advance(1000);
  await replica.call('CLIENT', 'KILL', 'TYPE', 'primary');
  await primary.call('SET', 'b', Buffer.alloc(2_000_000));
  await primary.clock.advance(1000);
  t.equal(await replica.call('EXISTS', 'a', 'b'), 2);
  t.equal(await fieldOf(primary, 'sync_full'), '0');
});

t.test('a replica loads the libraries of its primary however long that takes', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const library = (name: string) =>
    `#!lua name=${name}\nfor i = 1, 1e6 do end server.register_function('${name}', function() end)`;
  const { functions } = replica.server.engine.scripts;
  // Each look at the time finds a second gone.
  let nowMs = 0;
  Object.assign(Reflect.get(functions, 'state'), { elapsedMs: () => ++nowMs * 1000 });
  await primary.call('FUNCTION', 'LOAD', library('streamed'));
  await replica.server.inSync();
  t.equal(functions.libraryCount, 1);
  t.equal(functions.loadFromFile(Buffer.from(library('saved')), false), null);
});

t.test('loading the file of a full sync may take longer than repl-timeout', async (t) => {
  const primary = await startPrimary(t);
  await primary.call('DEBUG', 'POPULATE', 1000);
  const replica = await startBeside(t, primary, {
    ...BY_FILE,
    dir: folder(t),
    'repl-timeout': 3,
    'key-load-delay': 10_000,
    'loading-process-events-interval-bytes': 1024,
  });
  await follow(replica, primary);
  await advanceUntil(replica, /\nloading:1/);
  await advanceUntil(replica, /\nloading:0/);
  t.equal(await replica.call('DBSIZE'), 1000);
});

t.test('a SAVE does not take the place of the file of a full sync', async (t) => {
  const primary = await startPrimary(t);
  await primary.call('SET', 'a', 'new');
  const replica = await startBeside(t, primary, { ...BY_FILE, dir: folder(t) });
  await replica.call('SET', 'a', 'old');
  afterEachSync(replica.server.engine.context.disk, () => replica.call('SAVE'));
  await follow(replica, primary);
  await advanceUntil(replica, /master_link_status:up/);
  t.equal(await replica.call('GET', 'a'), 'new');
});

t.test('a replica that is promoted while that file goes to disk keeps its data', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startBeside(t, primary, { ...BY_FILE, dir: folder(t) });
  await replica.call('SET', 'a', 'own');
  afterEachSync(replica.server.engine.context.disk, () => replica.call('REPLICAOF', 'NO', 'ONE'));
  await follow(replica, primary);
  await advanceUntil(replica, /role:master/);
  await primary.clock.advance(1000);
  t.equal(await replica.call('GET', 'a'), 'own');
});

t.test(
  'propagation-error-behavior says whether a failed request of the AOF is fatal',
  async (t) => {
    const start = async (behavior: string) => {
      const dir = folder(t);
      writeFileSync(join(dir, 'appendonly.aof'), encodeRequest(['INCRBY', 'a', 'x']));
      return startPrimary(t, {
        dir,
        appendonly: 'yes',
        'aof-load-skip-errors': 'yes',
        'propagation-error-behavior': behavior,
      });
    };
    t.equal(await fieldOf(await start('panic-on-replicas'), 'unexpected_error_replies'), '1');
    await t.rejects(start('panic'), /Cannot load the data/);
  },
);

t.test('a former primary has never had a link, even if it was a replica before', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  await replica.call('REPLICAOF', 'NO', 'ONE');
  primary.server.network.cut(primary.server, replica.server);
  await follow(replica, primary);
  t.equal(await fieldOf(replica, 'master_link_down_since_seconds'), '-1');
});

t.test('the log shows the end of the stream when a request of the primary fails', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const logged = recordLog(replica);
  await primary.call('DEBUG', 'REPLICATE', 'INCRBY', 'a', 'secret');
  await advanceUntil(replica, /replica_lacks_data/);
  await advanceUntil(replica, /master_link_status:up/);
  t.notMatch(logged(), /secret/);
  await replica.call('CONFIG', 'SET', 'hide-user-data-from-log', 'no');
  await primary.call('SET', 'a', 'x'.repeat(300));
  await primary.call('DEBUG', 'REPLICATE', 'INCR', 'a');
  await advanceUntil(replica, /replica_lacks_data/);
  t.match(logged(), /Latest backlog is: '"x{200,256}\\r\\n.*INCR\\r\\n\$1\\r\\na\\r\\n"'$/m);
});

t.test('the log tells the story of a replica in the words of Valkey', async (t) => {
  const primary = await startPrimary(t, { 'repl-backlog-ttl': 1 });
  const replica = await startBeside(t, primary, { 'replica-announce-port': 7000 });
  await replica.call('MSET', 'a', 1, 'b', 2);
  const [ofPrimary, ofReplica] = [recordLog(primary), recordLog(replica)];
  await follow(replica, primary);
  await advanceUntil(replica, /master_link_status:up/);
  await replica.call('CLIENT', 'KILL', 'TYPE', 'primary');
  await advanceUntil(replica, /master_link_status:up/);
  primary.server.network.cut(primary.server, replica.server);
  await replica.call('REPLICAOF', 'NO', 'ONE');
  await primary.clock.advance(65_000);
  const story = (...lines: string[]) => new RegExp(lines.join('.*'), 's');
  t.matchStrict(
    ofPrimary(),
    story(
      'Replica [\\d.]+:7000 asks for synchronization',
      'not accepted: Replication ID mismatch',
      'Replication backlog created',
      'Starting BGSAVE for SYNC with target: replicas sockets using: normal sync',
      'Synchronization with replica [\\d.]+:7000 succeeded',
      'Connection with replica [\\d.]+:7000 lost',
      'accepted. Sending \\d+ bytes of backlog starting from offset',
      'Disconnecting timedout replica \\(streaming sync\\): [\\d.]+:7000',
      'Replication backlog freed after 1 seconds',
    ),
  );
  t.matchStrict(
    ofReplica(),
    story(
      'Replacing the 2 keys',
      'Connection with primary lost',
      'Reconnecting to PRIMARY',
      'Primary accepted a Partial Resynchronization',
      'Setting secondary replication ID',
    ),
  );
});

t.test('a replica loads what it received, also if another server replaces the file', async (t) => {
  const other = await startPrimary(t, { dir: folder(t) });
  await other.call('SET', 'owner', 'another server');
  await other.call('SAVE');
  const primary = await startPrimary(t);
  await primary.call('SET', 'owner', 'the primary');
  const replica = await startBeside(t, primary, { ...BY_FILE, dir: folder(t) });
  const { disk } = replica.server.engine.context;
  const rename = disk.rename.bind(disk);
  disk.rename = (from, to) => {
    rename(from, to);
    rename(join(other.server.engine.context.config.path('dir'), 'dump.rdb'), to);
  };
  await follow(replica, primary);
  await advanceUntil(replica, /master_link_status:up/);
  t.strictSame(replica.server.dump(), { owner: 'the primary' });
});
