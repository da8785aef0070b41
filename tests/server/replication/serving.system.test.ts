/** What a primary does for replicas that are slow or want only the data, and for clients that wait for them. */

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { closing } from '../../helpers/closing.js';
import { startServing } from '../../helpers/program.js';
import { RawReplica } from '../../helpers/raw-replica.js';
import {
  advanceUntil,
  fieldOf,
  folder,
  follow,
  startBeside,
  startPrimary,
  startReplica,
} from '../../helpers/replicas.js';
import { refusalOf, type StartedServer, startServer } from '../../helpers/server.js';
import { connect } from '../../helpers/wire.js';

const GETACK_BYTES = 37;
const MEGABYTE = Buffer.alloc(2 ** 20);

function startListening(t: Test, config: Record<string, string | number> = {}) {
  return startServer(t, { listen: true, config: { 'repl-diskless-sync-delay': 0, ...config } });
}

/** Sends SYNC after these options of REPLCONF. Returns the connection, and what has come over it since. */
async function sync(t: Test, primary: StartedServer, terms: string) {
  const socket = net.connect(primary.port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.write(`REPLCONF ${terms}\r\n`);
  await once(socket, 'data');
  const pieces: Buffer[] = [];
  socket.on('data', (bytes: Buffer) => pieces.push(bytes));
  socket.write('SYNC\r\n');
  return { socket, received: () => Buffer.concat(pieces).toString('latin1') };
}

/** A primary whose replica has not been sent some megabytes of the stream. */
async function startWithSlowReplica(t: Test, limit: string): Promise<StartedServer> {
  const primary = await startPrimary(t, { 'repl-backlog-size': '1mb' });
  const replica = await startReplica(t, primary);
  await primary.call('CONFIG', 'SET', 'client-output-buffer-limit', `replica ${limit}`);
  primary.server.network.cut(primary.server, replica.server);
  for (let i = 0; i < 4; i++) await primary.call('SET', 'a', MEGABYTE);
  return primary;
}

t.test('a replica is dropped when it stays beyond the soft output limit', async (t) => {
  const primary = await startWithSlowReplica(t, '0 2mb 5');
  await primary.clock.advance(5000);
  t.equal(await fieldOf(primary, 'connected_slaves'), '1');
  await primary.clock.advance(2000);
  t.equal(await fieldOf(primary, 'connected_slaves'), '0');
  t.equal(await fieldOf(primary, 'client_output_buffer_limit_disconnections'), '1');
});

t.test('a replica beyond the hard output limit is dropped with the next tick', async (t) => {
  const primary = await startWithSlowReplica(t, '0 0 0');
  await primary.clock.advance(300);
  await primary.call('CONFIG', 'SET', 'client-output-buffer-limit', 'replica 2mb 0 0');
  await primary.clock.advance(100);
  t.equal(await fieldOf(primary, 'connected_slaves'), '0');
});

t.test('CLIENT LIST and INFO show what waits for a replica', async (t) => {
  const primary = await startWithSlowReplica(t, '0 0 0');
  await primary.clock.advance(100);
  const line = await primary.call('CLIENT', 'LIST', 'TYPE', 'replica');
  t.match(line, / oll=[1-9]\d* omem=\d{7} tot-mem=\d{7} /);
  t.match(await fieldOf(primary, 'mem_clients_slaves'), /^\d{7}$/);
  t.equal(await fieldOf(primary, 'mem_replicas_repl_buffer'), '0');
});

t.test('no stream is kept for who wants only the data, and it is closed then', async (t) => {
  const primary = await startListening(t, {
    'repl-backlog-size': '1mb',
    'client-output-buffer-limit': 'replica 2mb 0 0',
    'rdb-key-save-delay': 1_000_000,
  });
  await primary.call('MSET', 'a', 1, 'b', 2, 'c', 3, 'd', 4, 'e', 5);
  const { received, socket } = await sync(t, primary, 'capa eof rdb-only 1');
  const closed = once(socket, 'close');
  await advanceUntil(primary, /rdb_bgsave_in_progress:1/);
  for (let i = 0; i < 4; i++) await primary.call('SET', 'large', MEGABYTE);
  await advanceUntil(primary, /rdb_bgsave_in_progress:0/);
  t.equal(await fieldOf(primary, 'client_output_buffer_limit_disconnections'), '0');
  await closed;
  t.match(received(), /\$EOF:(.{40})\r\n.*\1$/s);
});

t.test('after SYNC, too, nothing follows the mark before an acknowledgement', async (t) => {
  const primary = await startListening(t);
  const { received, socket } = await sync(t, primary, 'capa eof');
  await advanceUntil(primary, /state=online/);
  await primary.call('SET', 'a', 1);
  await primary.clock.advance(100);
  while (!/\$EOF:(.{40})\r\n.*\1/s.test(received())) await once(socket, 'data');
  t.match(received(), /\$EOF:(.{40})\r\n.*\1$/s);
  socket.write('REPLCONF ACK 0\r\n');
  while (!received().includes('SET')) await once(socket, 'data');
});

t.test('a replica that does not take the RDB file holds up no other', async (t) => {
  const config = { save: '', dir: folder(t), 'repl-diskless-sync': 'no', rdbcompression: 'no' };
  const primary = await startPrimary(t, { ...config, 'rdb-key-save-delay': 1_000_000 });
  await primary.call('MSET', 'a', MEGABYTE, 'b', MEGABYTE);
  const [slow, fast] = [await startBeside(t, primary), await startBeside(t, primary)];
  primary.server.network.cut(primary.server, slow.server, { oneWay: true, afterBytes: 1000 });
  await follow(slow, primary);
  await follow(fast, primary);
  await advanceUntil(primary, /state=online/);
  t.match(await primary.call('INFO'), /rdb_saves:1\r.*slave0:[^\n]*state=send_bulk/s);
  await advanceUntil(primary, /connected_slaves:1/);
});

t.test('rdb-del-sync-files: a primary that saves nothing deletes the file', async (t) => {
  const dir = folder(t);
  const config = { dir, save: '', 'repl-diskless-sync': 'no', 'rdb-del-sync-files': 'yes' };
  const primary = await startPrimary(t, config);
  const replica = await startBeside(t, primary);
  await follow(replica, primary);
  await advanceUntil(primary, /state=online/);
  await primary.clock.advance(2000);
  t.equal(existsSync(join(dir, 'dump.rdb')), false);
  await primary.call('SAVE');
  await primary.clock.advance(2000);
  t.equal(existsSync(join(dir, 'dump.rdb')), true, 'but not one that was asked for');
});

t.test('writes are refused as soon as the last good replica is gone', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  await primary.call('CONFIG', 'SET', 'min-replicas-to-write', 1);
  primary.server.network.cut(primary.server, replica.server);
  await primary.call('CLIENT', 'KILL', 'TYPE', 'replica');
  await t.rejects(primary.call('SET', 'a', 1), /^NOREPLICAS/);
});

t.test('WAIT adds nothing to the stream until a pause has ended', async (t) => {
  const primary = await startPrimary(t);
  await startReplica(t, primary);
  const offset = async () => Number(await fieldOf(primary, 'master_repl_offset'));
  await primary.call('CLIENT', 'PAUSE', 500, 'WRITE');
  const before = await offset();
  const waiting = primary.server.client().call('WAIT', 2, 1000);
  await primary.clock.advance(400);
  t.equal(await offset(), before);
  await primary.clock.advance(600);
  t.equal(await offset(), before + GETACK_BYTES);
  t.equal(await waiting, 1);
});

t.test('replicas are asked once in a round, behind the writes of all who wait', async (t) => {
  const primary = await startListening(t, { dir: folder(t) });
  const { received, socket } = await sync(t, primary, 'version 9.1.2');
  await advanceUntil(primary, /state=online/);
  const replies = ['a', 'b'].flatMap((key) => {
    const client = primary.server.client();
    return [client.call('SET', key, 1), client.call('WAIT', 1, 100)];
  });
  await primary.clock.advance(200);
  await Promise.all(replies);
  while (!received().includes('GETACK')) await once(socket, 'data');
  t.match(received(), /\r\nb\r\n.*GETACK/s);
  t.notMatch(received(), /GETACK.*GETACK/s);
});

t.test('FAILOVER does not choose a replica that still loads the data', async (t) => {
  const dual = { 'dual-channel-replication-enabled': 'yes' };
  const primary = await startPrimary(t, { ...dual, 'rdb-key-save-delay': 1_000_000 });
  primary.server.engine.replication.positionForReplica();
  await primary.call('MSET', 'a', 1, 'b', 2, 'c', 3);
  const replica = await startBeside(t, primary, dual);
  await follow(replica, primary);
  await advanceUntil(primary, /state=bg_transfer/);
  await primary.call('FAILOVER');
  await advanceUntil(primary, /master_failover_state:no-failover/);
  t.equal(await fieldOf(replica, 'role'), 'master');
});

t.test('SHUTDOWN NOW sends replicas what is left of the stream', async (t) => {
  const { port } = await startServing(t, ['--dir', folder(t)]);
  const replica = closing(t, await RawReplica.follow(port));
  const client = await connect(port);
  await client.send(['SET', 'first', '1']);
  await replica.until(/first/);
  await client
    .pipeline([
      ['SET', 'last', '1'],
      ['SHUTDOWN', 'NOW'],
    ])
    .catch(() => {});
  await t.resolves(replica.until(/last/), 'the replica gets the last write');
});

t.test('REPLCONF, PSYNC and WAIT check their arguments as Valkey does', async (t) => {
  const { call } = await startPrimary(t);
  const notZeroOrOne = 'ERR value is out of range, value must between 0 and 1';
  t.equal(await call('REPLCONF', 'listening-port', 70_000), 'OK');
  t.equal(await refusalOf(call('REPLCONF', 'rdb-only', 2)), notZeroOrOne);
  t.equal(await refusalOf(call('REPLCONF', 'rdb-channel', -1)), notZeroOrOne);
  await t.rejects(call('REPLCONF', 'version', '8.256.0'), /^ERR Unrecognized version format/);
  t.equal(
    await refusalOf(call('REPLCONF', 'ip-address', 'x'.repeat(256))),
    'ERR REPLCONF ip-address provided by replica instance is too long: 256 bytes',
  );
  await t.rejects(call('WAIT', 'x', -1), /^ERR value is not an integer/);
  await t.rejects(call('PSYNC', 'id', 'x', 'FAILOVER'), /^ERR PSYNC FAILOVER can't be sent/);
});

t.test('a bad acknowledgement has no reply, and PSYNC takes an ID in capitals', async (t) => {
  const { port, server } = await startListening(t);
  const { id, offset } = server.engine.replication.positionForReplica();
  const socket = net.connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.write(`REPLCONF ACK x\r\nPSYNC ${id.toUpperCase()} ${offset + 1}\r\n`);
  t.equal(`${await once(socket, 'data')}`, '+CONTINUE\r\n');
});
