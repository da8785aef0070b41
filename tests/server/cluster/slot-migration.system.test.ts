/** CLUSTER MIGRATESLOTS: slots move while clients write to them, between nodes of ours and of Valkey. */

import t, { type Test } from 'tap';
import { keySlot } from '../../../protocol/slots.js';
import {
  addReplica,
  formCluster,
  type Kind,
  latestMove,
  startClusterNode,
  untilState,
} from '../../helpers/cluster-nodes.js';
import { startWriters, stopWriters, untilWritten } from '../../helpers/cluster-writer.js';
import { findReference } from '../../helpers/reference.js';
import { until } from '../../helpers/until.js';

const SLOT = keySlot(Buffer.from('moving'));
const DATABASES = { 'cluster-databases': 4 };

async function moveUnderLoad(t: Test, from: Kind, to: Kind): Promise<void> {
  const [source, target] = [
    await startClusterNode(t, from, DATABASES),
    await startClusterNode(t, to, DATABASES),
  ];
  const nodes = SLOT < 8192 ? [source, target] : [target, source];
  await formCluster(nodes);
  await source.ask('RPUSH {moving}:list a b c');
  await source.ask('HSET {moving}:hash f v g w');
  await source.ask('SADD {moving}:set 1 2 3');
  await source.ask('ZADD {moving}:zset 1 a 2.5 b');
  await source.ask('XADD {moving}:stream 5-1 f v');
  await source.ask('SET {moving}:expires soon PX 3600000');
  await source.ask('SELECT 2');
  await source.ask('SET {moving}:second two');
  await source.ask('SELECT 0');
  const wire = await source.connect();
  const fill = Array.from({ length: 5000 }, (_, i) => wire.send(['SET', `{moving}:${i}`, `${i}`]));
  await Promise.all(fill);
  const names = ['list', 'hash', 'set', 'zset', 'stream', 'expires', '77'];
  const keys = names.map((name) => `{moving}:${name}`).join(' ');
  const digests = await source.ask(`DEBUG DIGEST-VALUE ${keys}`);
  const counters = Array.from({ length: 10 }, (_, i) => `{moving}:w${i}`);
  const writers = startWriters(t, counters, nodes);

  t.match(
    await source.ask(`CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE ${target.id}`),
    '+OK',
  );
  await untilState(source, 'success');
  await untilState(target, 'success');
  await untilWritten(writers);
  t.strictSame(await stopWriters(writers, nodes), []);

  t.match(await source.ask('GET {moving}:1'), `-MOVED ${SLOT} 127.0.0.1:${target.port}`);
  t.equal(await target.ask(`DEBUG DIGEST-VALUE ${keys}`), digests);
  await target.ask('SELECT 2');
  t.match(await target.ask('GET {moving}:second'), 'two');
  await target.ask('SELECT 0');
  await until(
    async () => (await source.ask('DBSIZE')) === ':0\r\n',
    'the source has deleted the keys',
  );
  t.match(await target.ask(`CLUSTER COUNTKEYSINSLOT ${SLOT}`), ':5016');
}

t.test('ours to ours', (t) => moveUnderLoad(t, 'ours', 'ours'));

const real = findReference() ? {} : { skip: 'Valkey is not on this machine' };
t.test('ours to real', real, (t) => moveUnderLoad(t, 'ours', 'real'));
t.test('real to ours', real, (t) => moveUnderLoad(t, 'real', 'ours'));

const UNKNOWN_ID = 'f'.repeat(40);

/** Requests that fail, or change nothing. `SELF` stands for the node's own id. */
const REFUSED = [
  'CLUSTER GETSLOTMIGRATIONS',
  'CLUSTER CANCELSLOTMIGRATIONS',
  'CLUSTER MIGRATESLOTS',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 2',
  'CLUSTER MIGRATESLOTS SLOTS 1 2 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 3',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 16384 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE -1 2 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 2 1 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE short',
  `CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE ${UNKNOWN_ID}`,
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 5 4 9 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 1 5 100 100 NODE SELF',
  'CLUSTER MIGRATESLOTS SLOTSRANGE 16383 16383 NODE SELF',
  'CLUSTER SYNCSLOTS',
  'CLUSTER SYNCSLOTS unknown',
  'CLUSTER SYNCSLOTS ACK',
  'CLUSTER SYNCSLOTS SNAPSHOT-EOF',
  'CLUSTER SYNCSLOTS PAUSED',
  'CLUSTER SYNCSLOTS REQUEST-PAUSE',
  'CLUSTER SYNCSLOTS REQUEST-FAILOVER',
  'CLUSTER SYNCSLOTS FAILOVER-GRANTED',
  'CLUSTER SYNCSLOTS ESTABLISH',
  `CLUSTER SYNCSLOTS ESTABLISH SOURCE ${UNKNOWN_ID} NAME ${UNKNOWN_ID} SLOTSRANGE 1 2`,
  `CLUSTER SYNCSLOTS ESTABLISH SOURCE SELF NAME ${UNKNOWN_ID} SLOTSRANGE 1 2`,
  'CLUSTER SYNCSLOTS ESTABLISH SOURCE short NAME short',
  `CLUSTER SYNCSLOTS ESTABLISH NAME ${UNKNOWN_ID} SLOTSRANGE 1 2`,
  `CLUSTER SYNCSLOTS ESTABLISH NAME ${UNKNOWN_ID} SLOTSRANGE 1 2 SLOTSRANGE 3 4`,
  'DEBUG SLOTMIGRATION PREVENT-PAUSE 0',
  'DEBUG SLOTMIGRATION unknown 0',
];

t.test('errors are those of Valkey', real, async (t) => {
  const [ours, theirs] = [await startClusterNode(t, 'ours'), await startClusterNode(t, 'real')];
  for (const node of [ours, theirs]) await node.ask('CLUSTER ADDSLOTSRANGE 0 9999');
  for (const request of REFUSED) {
    const [reply, expected] = await Promise.all(
      [ours, theirs].map((node) => node.ask(request.replaceAll('SELF', node.id))),
    );
    t.equal(reply, expected, request);
  }
});

/** Two nodes, and a move of 1000 keys from the first to the second, which stops before its last steps. */
async function stopHalfway(t: Test, settings: Readonly<Record<string, string | number>> = {}) {
  const [source, target] = [
    await startClusterNode(t, 'ours', settings),
    await startClusterNode(t, 'ours', settings),
  ];
  await formCluster(SLOT < 8192 ? [source, target] : [target, source]);
  await source.ask('DEBUG POPULATE 1000 {moving}');
  const begin = async () => {
    const move = `CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE ${target.id}`;
    t.match(await source.ask(move), '+OK');
  };
  return { source, target, begin };
}

t.test('a move is cancelled, succeeds, and fails when the source is killed', async (t) => {
  const { source, target, begin } = await stopHalfway(t);
  await source.ask('DEBUG SLOTMIGRATION PREVENT-PAUSE 1');
  await begin();
  await untilState(source, 'waiting-to-pause');
  await until(
    async () => (await target.ask(`CLUSTER COUNTKEYSINSLOT ${SLOT}`)).startsWith(':1000'),
    'the target has the keys',
  );
  for (const request of ['DBSIZE', 'KEYS *', 'RANDOMKEY', 'SCAN 0', 'INFO keyspace']) {
    t.notMatch(await target.ask(request), /moving|1000/, `${request} does not show them`);
  }
  t.match(await source.ask('INFO'), /mem_cluster_slot_export:[1-9].*slot_export_bytes:\d{5}/s);
  t.match(await target.ask('INFO'), /mem_cluster_slot_import:[1-9].*slot_import_bytes:\d{5}/s);
  t.match(
    await source.ask(`CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE ${target.id}`),
    `-ERR I am already migrating slot ${SLOT}.`,
  );
  t.match(await source.ask('CLUSTER CANCELSLOTMIGRATIONS'), '+OK');
  t.equal((await latestMove(source)).state, 'cancelled');
  await untilState(target, 'failed');
  t.match((await latestMove(target)).message, 'Connection lost to source');
  t.match(await target.ask(`CLUSTER COUNTKEYSINSLOT ${SLOT}`), ':0');
  t.match(await source.ask('SET {moving}:new value'), '+OK');

  await source.ask('DEBUG SLOTMIGRATION PREVENT-PAUSE 0');
  await begin();
  await untilState(target, 'success');
  // Only then both nodes agree who has the slot.
  await untilState(source, 'success');
  t.match(await target.ask('DBSIZE'), ':1001');

  await target.ask('DEBUG SLOTMIGRATION PREVENT-PAUSE 1');
  await target.ask(`CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE ${source.id}`);
  await untilState(target, 'waiting-to-pause');
  target.process.kill('SIGKILL');
  await untilState(source, 'failed');
  t.match((await latestMove(source)).operation, 'IMPORT');
  t.match(await source.ask(`CLUSTER COUNTKEYSINSLOT ${SLOT}`), ':0');
});

t.test(
  'a target that never takes the slots, or is killed, does not stop writes for ever',
  async (t) => {
    const { source, target, begin } = await stopHalfway(t, {
      'cluster-manual-failover-timeout': 500,
    });
    await target.ask('DEBUG SLOTMIGRATION PREVENT-FAILOVER 1');
    await begin();
    await untilState(source, 'failover-granted');
    const [, other] = await Promise.all([
      source.ask('SET {moving}:new value'),
      source.connect().then((wire) => wire.send(['SET', otherKey(), 'value'])),
    ]);
    t.match(`${other}`, '+OK');
    t.match(
      await source.ask('INFO clients'),
      'paused_actions:none',
      'the write waited for the pause to end',
    );
    await untilState(source, 'failed');
    t.match((await latestMove(source)).message, 'Unpaused before migration completed');
    await untilState(target, 'failed');
    t.match(await source.ask('GET {moving}:new'), 'value');

    await source.ask('DEBUG SLOTMIGRATION PREVENT-PAUSE 1');
    await begin();
    await untilState(source, 'waiting-to-pause');
    target.process.kill('SIGKILL');
    await untilState(source, 'failed');
    t.match((await latestMove(source)).message, 'Connection lost to target');
    t.match(await source.ask('DBSIZE'), ':1002');
  },
);

t.test('while a slot changes hands, writes to other slots go on', async (t) => {
  const { source, target, begin } = await stopHalfway(t, {
    'cluster-manual-failover-timeout': 10_000,
  });
  await target.ask('DEBUG SLOTMIGRATION PREVENT-FAILOVER 1');
  await begin();
  await untilState(source, 'failover-granted');
  t.equal(await source.ask(`SET ${otherKey()} value`), '+OK\r\n');
  t.match(await source.ask('INFO clients'), 'paused_actions:write');
});

/** A key of the source that does not move. */
function otherKey(): string {
  const isNear = (slot: number) => slot !== SLOT && SLOT < 8192 === slot < 8192;
  for (let i = 0; ; i++) if (isNear(keySlot(Buffer.from(`${i}`)))) return `${i}`;
}

t.test(
  'writes during the snapshot keep their database, and evictions reach the replica of the target',
  async (t) => {
    const [source, target, replica] = await Promise.all(
      [1, 2, 3].map(() => startClusterNode(t, 'ours', DATABASES)),
    );
    await formCluster(SLOT < 8192 ? [source, target] : [target, source]);
    const staying = ['a', 'b'].find((tag) => keySlot(Buffer.from(tag)) < 8192 !== SLOT < 8192);
    await target.ask(`DEBUG POPULATE 300 {${staying}} 10000`);
    await addReplica(target, replica);
    const used = /used_memory:(\d+)/.exec(await target.ask('INFO memory'))[1];
    await target.ask(
      `CONFIG SET maxmemory-policy allkeys-random maxmemory ${Number(used) + 500_000}`,
    );
    await source.ask('SELECT 2');
    await source.ask('DEBUG POPULATE 100 {moving} 10000');
    await source.ask('CONFIG SET rdb-key-save-delay 5000');
    await source.ask(`CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE ${target.id}`);
    await untilState(source, 'snapshotting');
    await source.ask('SELECT 0');
    t.match(await source.ask('SET {moving}:during v'), '+OK');
    await untilState(target, 'success');
    t.match(await target.ask('INFO stats'), /evicted_keys:[1-9]/);
    await target.ask('CONFIG SET maxmemory 0');
    await target.ask('SELECT 2');
    t.match(await target.ask('GET {moving}:during'), '$-1');
    await until(
      async () => (await replica.ask('DEBUG DIGEST')) === (await target.ask('DEBUG DIGEST')),
    );
  },
);

t.test('AUTH of MIGRATESLOTS logs in at the target, and is not shown', async (t) => {
  const [source, target] = await Promise.all([1, 2].map(() => startClusterNode(t, 'ours')));
  await formCluster(SLOT < 8192 ? [source, target] : [target, source]);
  await target.ask('ACL SETUSER mover on >secret +@all ~*');
  await target.ask('ACL SETUSER default resetpass');
  await source.ask('CONFIG SET slowlog-log-slower-than 0');
  const move = `CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE ${target.id} AUTH mover`;
  t.match(await source.ask(move), '-ERR syntax error');
  t.match(await source.ask(`${move} secret`), '+OK');
  t.notMatch(await source.ask('SLOWLOG GET'), 'secret');
  await untilState(source, 'success');
});

t.test('values move whatever limits the target has for its clients', async (t) => {
  const source = await startClusterNode(t, 'ours', { loadmodule: 'bloom' });
  const limits = {
    'proto-max-bulk-len': '1mb',
    'client-query-buffer-limit': '1mb',
    'maxmemory-clients': '1mb',
  };
  const target = await startClusterNode(t, 'ours', { loadmodule: 'bloom', ...limits });
  await formCluster([source, target]);
  const large = 'x'.repeat(3_000_000);
  await source.ask(`SET {b}string ${large}`);
  await source.ask(`RPUSH {b}list ${large} ${large} small ${large}`);
  await source.ask('BF.RESERVE {b}bloom 0.001 2000000');
  await source.ask('DEBUG SLOTMIGRATION PREVENT-PAUSE 1');
  await source.ask(`CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE ${target.id}`);
  await untilState(source, 'waiting-to-pause');
  await target.ask('CONFIG SET proto-max-bulk-len 2mb');
  await source.ask(`APPEND {b}string ${large}`);
  const digest = await source.ask('DEBUG DIGEST');
  await source.ask('DEBUG SLOTMIGRATION PREVENT-PAUSE 0');
  await untilState(source, 'success');
  t.equal(await target.ask('DEBUG DIGEST'), digest);
  t.match(
    await target.ask('INFO commandstats'),
    'cmdstat_rpush:calls=3,',
    'large elements begin no batch',
  );
});

t.test('an import fails with the reason when its link cannot be read', async (t) => {
  const [source, target] = [await startClusterNode(t, 'ours'), await startClusterNode(t, 'ours')];
  await formCluster([source, target]);
  for (const [digit, bytes, reason] of [
    ['1', '*1\r\n$-7\r\n', 'ERR Protocol error: invalid bulk length'],
    ['2', 'QUIT\r\n', 'the connection was closed'],
  ]) {
    const link = await target.connect();
    await link.send(
      `CLUSTER SYNCSLOTS ESTABLISH SOURCE ${source.id} NAME ${digit.repeat(40)} SLOTSRANGE 0 9`.split(
        ' ',
      ),
    );
    link.socket.write(bytes);
    await link.closed();
    await untilState(target, 'failed');
    t.equal((await latestMove(target)).message, `Failed to read from the source node: ${reason}`);
  }
});
