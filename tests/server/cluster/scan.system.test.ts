/** CLUSTERSCAN: replies, errors and cursors are those of Valkey. */
import t from 'tap';
import { slotTag } from '../../../datatypes/keyspace/slot-tags.js';
import { startLoneNode, startRealLoneNode } from '../../helpers/lone-node.js';
import { findReference } from '../../helpers/reference.js';
import type { WireConnection } from '../../helpers/wire.js';

/** Slot 100 has no owner. `{06S}` is in slot 0, `{4ZG}` in 50, `{0or}` in 100, `{6ZJ}` in the last one. */
const SLOTS = [0, 99, 101, 16_383];
const REQUESTS = `
CLUSTERSCAN
CLUSTERSCAN 0
CLUSTERSCAN 0 COUNT 0
CLUSTERSCAN 0 COUNT x
CLUSTERSCAN 0 TYPE x
CLUSTERSCAN 0 NOVALUES
CLUSTERSCAN 0 SLOT
CLUSTERSCAN 0 SLOT 16384
CLUSTERSCAN 0 SLOT 0 SLOT 1
CLUSTERSCAN 0 SLOT 7
CLUSTERSCAN 0 MATCH {Qi}*
CLUSTERSCAN 0 MATCH {Qi}* SLOT 0
CLUSTERSCAN 0 MATCH {Qi}* SLOT 1
CLUSTERSCAN invalid
CLUSTERSCAN 0-
CLUSTERSCAN 0-{06S}
CLUSTERSCAN 0-{06S}-
CLUSTERSCAN 0-{06S}-x
CLUSTERSCAN abc-def-ghi
CLUSTERSCAN 0-{06S}-0 SLOT 1
CLUSTERSCAN 0-{06S}-0 MATCH {Qi}*
CLUSTERSCAN 0-{06S}-0 MATCH {Qi}* SLOT 0
CLUSTERSCAN 0-{Qi}-0 MATCH {06S}*
CLUSTERSCAN 0-{06S}-0
CLUSTERSCAN 0-{06S}-0 SLOT 0
CLUSTERSCAN 0-{0or}-0
CLUSTERSCAN 0-{6ZJ}-0
CLUSTERSCAN 0-{4ZG}-0 COUNT 1
CLUSTERSCAN 111111-{4ZG}-12345
CLUSTERSCAN 0-{460}-0
SET {4ZG}a 1
SET {4ZG}b 1
CLUSTERSCAN 0-{06S}-0
CLUSTERSCAN 0-{4ZG}-0
CLUSTERSCAN 0-{4ZG}-0 MATCH *a
CLUSTERSCAN 0-{4ZG}-0 MATCH {4ZG}a
CLUSTERSCAN 0-{4ZG}-0 TYPE list
CLUSTERSCAN 0-{4ZG}-0 SLOT 50
CLUSTERSCAN 111111-{4ZG}-50
SET {6ZJ}a 1
CLUSTERSCAN 0-{6ZJ}-0
SET {460}a 1
CLUSTERSCAN 0-{06S}-0 COUNT 1
SELECT 1
CLUSTERSCAN 0-{4ZG}-0
HELLO 3
CLUSTERSCAN 0-{06S}-0
SCAN 0 MATCH {4ZG}* COUNT 1000
SCAN 0 MATCH {460}* COUNT 1
SCAN 7 MATCH {06S}* COUNT 1
CLUSTER FLUSHSLOTS
SCAN 0 SLOT 0`;

async function repliesOf(wire: WireConnection): Promise<string[]> {
  const replies: string[] = [];
  for (const line of REQUESTS.trim().split('\n')) {
    const reply = `${await wire.send(line.split(' '))}`;
    // The keys of a slot may come in any order, and each node has its own fingerprint.
    const sorted = reply.split('\r\n').sort().join(' ');
    replies.push(line.startsWith('HELLO') ? '' : `${line}: ${sorted.replace(/\S{6}-\{/, 'own-{')}`);
  }
  return replies;
}

t.test('CLUSTERSCAN replies as Valkey', async (t) => {
  if (!findReference()) {
    t.plan(0, 'SKIPPED: Valkey is not on this machine');
    return;
  }
  const [own, real] = [
    await startLoneNode(t, { slots: SLOTS }),
    await startRealLoneNode(t, { slots: SLOTS }),
  ];
  t.strictSame(await repliesOf(own), await repliesOf(real));
});

t.test('CLUSTERSCAN finds each key, in steps of any size', async (t) => {
  const wire = await startLoneNode(t, { slots: SLOTS });
  const names = Array.from({ length: 2000 }, (_, i) => (i % 2 === 0 ? `key:${i}` : `{06S}${i}`));
  for (const name of names) await wire.send(['SET', name, '1']);
  const found = new Set<string>();
  let steps = 0;
  for (let cursor = '0'; steps === 0 || cursor !== '0'; steps++) {
    const reply = `${await wire.send(['CLUSTERSCAN', cursor, 'COUNT', '50'])}`;
    if (reply.startsWith('-')) {
      t.equal(reply, '-CLUSTERDOWN Hash slot not served\r\n');
      cursor = `0-{${slotTag(101)}}-0`;
      continue;
    }
    const lines = reply.split('\r\n');
    cursor = lines[2] ?? '';
    for (let i = 5; i < lines.length; i += 2) found.add(lines[i] ?? '');
  }
  const slots = await Promise.all(names.map((name) => wire.send(['CLUSTER', 'KEYSLOT', name])));
  const served = names.filter((_, i) => `${slots[i]}` !== ':100\r\n');
  t.strictSame([...found].sort(), served.sort());
  t.ok(steps > 30);
});
