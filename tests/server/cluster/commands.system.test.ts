/** CLUSTER and its subcommands on a node that is alone: replies and errors are those of Valkey. */

import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram } from '../../helpers/program.js';
import { findReference, startReference } from '../../helpers/reference.js';
import { connect, type WireConnection } from '../../helpers/wire.js';

/** `ME` stands for the node's id. */
const REQUESTS = `
CLUSTER SLOTS
CLUSTER LINKS
CLUSTER MEET a b
CLUSTER MEET a 1 b
CLUSTER MEET a 1
CLUSTER MEET 1.2.3.4 70000
CLUSTER MEET 1.2.3.4 70000 b
CLUSTER MEET fe80::1%lo 80
CLUSTER MEET 1.2.3.4 60000
CLUSTER MEET 1.2.3.4 80 0
CLUSTER MEET 1.2.3.4 80 0 9
CLUSTER ADDSLOTS a
CLUSTER ADDSLOTS 1 1
CLUSTER ADDSLOTS 16384
CLUSTER ADDSLOTS 1 2 3
CLUSTER ADDSLOTS 2
CLUSTER DELSLOTS 7
CLUSTER DELSLOTS 2 2
CLUSTER DELSLOTS 2
CLUSTER ADDSLOTSRANGE 5 4
CLUSTER ADDSLOTSRANGE 5 4 7
CLUSTER ADDSLOTSRANGE 1 1 5 4
CLUSTER ADDSLOTSRANGE 4 10 10 11
CLUSTER ADDSLOTSRANGE 4 10 3 3
CLUSTER ADDSLOTSRANGE 4 10 12 14
CLUSTER DELSLOTSRANGE 4 10 11 11
CLUSTER DELSLOTSRANGE 4 10
CLUSTER SET-CONFIG-EPOCH -1
CLUSTER SET-CONFIG-EPOCH a
CLUSTER SET-CONFIG-EPOCH 5
CLUSTER SET-CONFIG-EPOCH 6
CLUSTER BUMPEPOCH
CLUSTER COUNTKEYSINSLOT 16384
CLUSTER COUNTKEYSINSLOT 1
CLUSTER GETKEYSINSLOT 1 -1
CLUSTER GETKEYSINSLOT 1 1
CLUSTER FORGET abc
CLUSTER FORGET ME
CLUSTER REPLICATE abc
CLUSTER REPLICATE ME
CLUSTER REPLICATE NO TWO
CLUSTER REPLICAS abc
CLUSTER REPLICAS ME
CLUSTER COUNT-FAILURE-REPORTS ME
CLUSTER FAILOVER
CLUSTER FAILOVER abc
CLUSTER RESET abc
CLUSTER RESET HARD SOFT
CLUSTER SAVECONFIG
CLUSTER SETSLOT 1 STABLE
CLUSTER SETSLOT a STABLE
CLUSTER SETSLOT 1 MIGRATING abc
CLUSTER SETSLOT 1 MIGRATING ME
CLUSTER SETSLOT 100 MIGRATING ME
CLUSTER SETSLOT 1 IMPORTING ME
CLUSTER SETSLOT 100 IMPORTING abc
CLUSTER SETSLOT 100 IMPORTING ME
CLUSTER SETSLOT 1 NODE abc
CLUSTER SETSLOT 100 NODE ME
CLUSTER SETSLOT 1 NODE
CLUSTER SETSLOT 1 FOO abc
CLUSTER SETSLOT 1 STABLE TIMEOUT a
CLUSTER SETSLOT 1 STABLE TIMEOUT
CLUSTER NODES
CLUSTER SLOTS
CLUSTER SHARDS
CLUSTER SLOT-STATS SLOTSRANGE 0 5
CLUSTER SLOT-STATS SLOTSRANGE 5 0
CLUSTER SLOT-STATS ORDERBY key-count LIMIT 2 ASC
CLUSTER SLOT-STATS ORDERBY key-count DESC ASC
CLUSTER SLOT-STATS ORDERBY key-count LIMIT 0
CLUSTER SLOT-STATS ORDERBY cpu-usec
CLUSTER SLOT-STATS FOO bar
CLUSTER FLUSHSLOT 1
CLUSTER FLUSHSLOT 1 FOO
CLUSTER FLUSHSLOT 1 SYNC FOO
CONFIG SET cluster-announce-port 7
CONFIG SET availability-zone zone-a
CONFIG SET cluster-announce-ip ${'a'.repeat(46)}
CLUSTER NODES
CLUSTER SLOTS
CONFIG SET cluster-preferred-endpoint-type unknown-endpoint
CLUSTER SHARDS
CLUSTER SLOTS
CLUSTER FLUSHSLOTS
CLUSTER RESET
CLUSTER GETSLOTMIGRATIONS
CLUSTER CANCELSLOTMIGRATIONS
REPLICAOF NO ONE
FAILOVER
SELECT 1
INFO CLUSTER
INFO CLUSTER_INFO
DEBUG DROP-CLUSTER-PACKET-FILTER a
DEBUG DROP-CLUSTER-PACKET-FILTER 2
DEBUG DROP-CLUSTER-PACKET-FILTER -1
DEBUG CLOSE-CLUSTER-LINK-ON-PACKET-DROP 0
DEBUG DISABLE-CLUSTER-RANDOM-PING 0
DEBUG DISABLE-CLUSTER-RECONNECTION 0
DEBUG CLUSTERLINK KILL ALL abc
DEBUG CLUSTERLINK KILL ALL ME
DEBUG CLUSTERLINK KILL ALL
DEBUG CLUSTERLINK FOO ALL ME
HELLO 3
CLUSTER SHARDS
CLUSTER NODES
CLUSTER RESET HARD`;

/** Removes the fields of Valkey 9.2 from a reply, with its length. */
const withoutNewerFields = (reply: string) =>
  reply.includes('cluster_state:')
    ? reply.replace(
        /^\$\d+|(total_cluster_links_established|cluster_config|cluster_io)_.*\r\n/g,
        '',
      )
    : reply;

/** Replies without what differs between any two nodes: ids, ports. */
async function repliesOf(wire: WireConnection, port: number): Promise<string[]> {
  const id = `${await wire.send(['CLUSTER', 'MYID'])}`.slice(5, 45);
  const replies: string[] = [];
  for (const line of REQUESTS.trim().split('\n')) {
    const reply = withoutNewerFields(`${await wire.send(line.replace(/\bME\b/, id).split(' '))}`);
    replies.push(
      line.startsWith('HELLO')
        ? ''
        : `${line}: ${reply.replace(/[0-9a-f]{40}/g, 'id').replaceAll(`${port}`, 'port')}`,
    );
  }
  return replies;
}

t.test('A node alone replies as Valkey', async (t) => {
  if (!findReference()) {
    t.plan(0, 'SKIPPED: Valkey is not on this machine');
    return;
  }
  const settings = ['--cluster-enabled', 'yes', '--cluster-announce-ip', '127.0.0.1'];
  const allowed = ['--enable-debug-command', 'yes'];
  const buses = ['--cluster-announce-bus-port', '7'];
  const [port, bus, realBus] = [await freePort(), await freePort(), await freePort()];
  const real = await startReference(t, [
    ...settings,
    ...allowed,
    ...buses,
    '--cluster-port',
    `${realBus}`,
  ]);
  const own = ['--port', `${port}`, '--cluster-port', `${bus}`, '--save', ''];
  await startProgram(t, [...own, ...settings, ...allowed, ...buses]).says(
    'Ready to accept connections',
  );
  const wire = closing(t, await connect(port));
  t.strictSame(await repliesOf(wire, port), await repliesOf(real.wire, real.port));
});
