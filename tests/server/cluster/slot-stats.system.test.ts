/** CLUSTER SLOT-STATS with `cluster-slot-stats-enabled`: the traffic of a slot is that which Valkey counts. */
import t from 'tap';
import { startLoneNode, startRealLoneNode } from '../../helpers/lone-node.js';
import { findReference } from '../../helpers/reference.js';
import type { WireConnection } from '../../helpers/wire.js';

/** The slots of the keys `key` and `l`, that of the cursor, and one without requests. */
const SLOTS = [12_539, 11_562, 0, 1];
const SETTINGS = ['--cluster-slot-stats-enabled', 'yes'];
const REQUESTS = `
INFO
SET key value
GET key
MGET key {key}2
LPUSH l 1 2 3
LRANGE l 0 -1
SORT l
INCR key
DEL key l
CLUSTERSCAN 0-{06S}-0
MEMORY USAGE key
OBJECT HELP
SSUBSCRIBE key
SUNSUBSCRIBE key
CLUSTER DELSLOTS 12539
CLUSTER ADDSLOTS 12539
CLUSTER SLOT-STATS ORDERBY cpu-usec LIMIT 0
CLUSTER SLOT-STATS ORDERBY network LIMIT 1
CONFIG SET cluster-slot-stats-enabled no
CLUSTER SLOT-STATS ORDERBY network-bytes-in LIMIT 1
CLUSTER SLOT-STATS SLOTSRANGE 0 0`;

/** The metrics of each slot that has any, as `slot: keys in out`, and `cpu` if it took time. */
async function statsOf(wire: WireConnection): Promise<string> {
  const stats: string[] = [];
  for (const slot of SLOTS) {
    const reply = `${await wire.send(['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', `${slot}`, `${slot}`])}`;
    const values = [...reply.matchAll(/:(\d+)/g)].slice(1).map(([, value]) => Number(value));
    const [keys, usec, ...bytes] = values;
    if (values.every((value) => value === 0)) continue;
    stats.push([`${slot}:`, keys, ...bytes, ...(usec === 0 ? [] : ['cpu'])].join(' '));
  }
  return stats.join(', ');
}

async function replay(wire: WireConnection): Promise<string[]> {
  const seen: string[] = [];
  for (const line of REQUESTS.trim().split('\n')) {
    const reply = `${await wire.send(line.split(' '))}`;
    const shown = line.startsWith('CLUSTER SLOT-STATS') ? reply : '';
    seen.push(`${line}: ${shown}${await statsOf(wire)}`);
    if (line.startsWith('GET')) await wire.send(['CONFIG', 'RESETSTAT']);
  }
  return seen;
}

t.test('The time and traffic of slots are counted as in Valkey', async (t) => {
  if (!findReference()) {
    t.plan(0, 'SKIPPED: Valkey is not on this machine');
    return;
  }
  const [own, real] = [
    await startLoneNode(t, { settings: SETTINGS }),
    await startRealLoneNode(t, { settings: SETTINGS }),
  ];
  t.strictSame(await replay(own), await replay(real));
});

t.test('A transaction, a script, and an inline request count for their slot', async (t) => {
  const wire = await startLoneNode(t, { settings: SETTINGS });
  const after = async (...requests: string[]) => {
    await wire.send(['CONFIG', 'RESETSTAT']);
    for (const request of requests) await wire.send(request.split(' '));
    return statsOf(wire);
  };
  t.equal(await after('MULTI', 'SET key value', 'EXEC'), '12539: 1 62 9 cpu');
  t.equal(await after('EVAL redis.call("get","key") 0'), '12539: 1 51 5 cpu');
  t.equal(await after('EVAL redis.call("get","key");redis.call("get","a") 0'), '12539: 1 0 0');
  for (const line of ['SET key value', 'SET  key   value', 'SET key "value"']) {
    await wire.send(['CONFIG', 'RESETSTAT']);
    await wire.sendRaw(`${line}\r\n`, 1);
    t.equal(await statsOf(wire), '12539: 1 15 5 cpu', line);
  }
});
