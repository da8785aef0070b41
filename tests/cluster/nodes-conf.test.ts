/** The text of nodes.conf and CLUSTER NODES. */
import t from 'tap';
import { describeNode, readNodesConf, writeNodesConf } from '../../cluster/format/nodes-conf.js';
import { NodeFlag } from '../../cluster/packet.js';
import type { SavedNode } from '../../cluster/saved-state.js';
import { slotRanges } from '../../datatypes/keyspace/slot-set.js';
import { RECORDED, readFixture } from '../helpers/cluster-fixtures.js';
import { damaged } from '../helpers/damage.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';

const NAMES = Object.keys(RECORDED.configurations);
const fileOf = (name: string) => readFixture(`${name}.nodes.conf`);
const [ID, OTHER, SHARD] = ['a', 'b', 'c'].map((letter) => letter.repeat(40)) as [
  string,
  string,
  string,
];

t.test('The files of Valkey nodes are read, and written the same', async (t) => {
  t.equal(NAMES.length, 6);
  for (const name of NAMES) {
    const text = fileOf(name);
    const written = writeNodesConf(readNodesConf(text, false));
    // Redis 7.0 writes no values.
    if (name.endsWith('-d')) t.equal(written.replaceAll(',,tls-port=0', ''), text);
    else t.equal(written, text);
  }
});

t.test('CLUSTER NODES replies with the same lines, without values', async (t) => {
  for (const [name, reply] of Object.entries(RECORDED.configurations)) {
    const conf = readNodesConf(fileOf(name), false);
    const lines = conf.nodes.map((node) => {
      const { ip, ports, extensions } = node;
      const port = extensions.clientPort || ports.tcp;
      return describeNode(node, conf, `${extensions.clientIpv4 || ip}:${port}`);
    });
    // The times of pings and the state of links may change between the two.
    const still = (text: string) => text.replace(/ \d+ \d+ (\d+) (dis)?connected/g, ' $1');
    t.equal(still(lines.join('')), still(reply));
  }
});

t.test('A file tells all about a node', async (t) => {
  const conf = readNodesConf(fileOf('open-slots-a'), false);
  const { nodes, currentEpoch, lastVoteEpoch } = conf;
  const ids = new Map(RECORDED.nodes.map(({ name, id }) => [name, id]));
  const self = nodes.find(({ flags }) => flags & NodeFlag.myself);
  t.matchStrict(self, {
    id: ids.get('a'),
    ip: '127.0.0.1',
    ports: { tcp: 45_300, tls: 0, bus: 45_500 },
    extensions: {
      hostname: 'a.example.com',
      nodename: 'first',
      availabilityZone: 'zone-1',
      replicaPriority: 0,
      clientIpv4: '10.1.2.3',
      clientIpv6: 'fd00::1',
      clientPort: 7001,
    },
    flags: NodeFlag.myself | NodeFlag.primary,
    primaryId: '',
    configEpoch: 1,
    isConnected: true,
  });
  t.strictSame(slotRanges(self?.slots ?? new Uint8Array()), [[0, 5460]]);
  t.strictSame([...conf.migrating], [[100, ids.get('c')]]);
  t.strictSame([...conf.importing], [[5461, ids.get('c')]]);
  t.equal(nodes.find(({ id }) => id === ids.get('b'))?.primaryId, ids.get('a'));
  t.strictSame([currentEpoch, lastVoteEpoch], [7, 0]);
});

t.test('Lines of older and of newer servers are understood', async (t) => {
  const read = (address: string, flags = 'myself,primary', usesTls = false): SavedNode =>
    readNodesConf(`\n${ID} ${address} ${flags} - 0 0 1 connected\n\n`, usesTls)
      .nodes[0] as SavedNode;
  t.strictSame(read('10.0.0.1:7000').ports, { tcp: 7000, tls: 0, bus: 17_000 });
  t.strictSame(read('10.0.0.1:7000@8000', 'myself', true).ports, { tcp: 0, tls: 7000, bus: 8000 });
  t.strictSame(read('::1:7000@8000,,tcp-port=7001').ports, { tcp: 7001, tls: 7000, bus: 8000 });
  t.equal(read('::1:7000@8000,,tcp-port=7001').ip, '::1');
  t.equal(read(`h:1@2,name,shard-id=${SHARD}`).extensions.shardId, SHARD);
  t.equal(read('h:1@2', 'myself,REPLICA').flags, NodeFlag.myself | NodeFlag.replica);
  t.equal(read(':0@0', 'myself,noaddr').flags, NodeFlag.myself | NodeFlag.noAddr | NodeFlag.fail);
});

t.test('Nodes that are still being met are not written', async (t) => {
  const conf = readNodesConf(fileOf('failed-a'), false);
  const nodes = conf.nodes.map((node) => ({ ...node, flags: node.flags | NodeFlag.handshake }));
  t.equal(writeNodesConf({ ...conf, nodes }), `vars currentEpoch 9 lastVoteEpoch 8\n`);
});

t.test('A slot in two lines goes to the primary that has an address', async (t) => {
  const self = `${ID} h:1@2 myself,master - 0 0 1 connected 0-99`;
  for (const flags of ['noflags', 'slave', 'master,fail,noaddr']) {
    const other = `${OTHER} h:3@4 ${flags} - 0 0 9 connected 90-109`;
    for (const text of [`${self}\n${other}`, `${other}\n${self}`]) {
      const warnings = [];
      const { nodes } = readNodesConf(text, false, (warning) => warnings.push(warning));
      t.strictSame(Object.fromEntries(nodes.map(({ id, slots }) => [id, slotRanges(slots)])), {
        [ID]: [[0, 99]],
        [OTHER]: [[100, 109]],
      });
      t.matchStrict(warnings, [new RegExp(`^Node ${OTHER} .* another node`)]);
    }
  }
});

t.test('The error for a damaged file names the line', async (t) => {
  const self = `${ID} h:1@2 myself,master - 0 0 1 connected 0-99`;
  const other = (rest: string) => `${self}\n${OTHER} ${rest}`;
  const refused = (text: string, message: string | RegExp) =>
    t.throws(() => readNodesConf(text, false), { name: 'SyntaxError', message });
  refused('', '0 lines have the flag myself');
  refused(`${self} 16384`, /^Line 1 is damaged, 16384 is no number up to 16383: a{40} h:1@2/);
  refused(`${self} 50`, /^Line 1 is damaged, slot 50 has another owner/);
  refused(`${self} 7-3`, /^Line 1 is damaged, 7-3 is no range/);
  refused(`${self} [7->-${OTHER}`, /^Line 1 is damaged/);
  refused(`${self}\n${self}`, /^Line 2 is damaged, the node has a line already/);
  refused(other('h:1@2 master - 0 0 1 connected 99'), /^Line 2 .* slot 99 has another owner/);
  refused(other('h:1@2 master - 0 0 1 connected 99').replace(',master', ''), /another owner/);
  refused(other('h:1@2 master - 0 0 1'), /^Line 2 is damaged, it is too short/);
  refused(other('h:1@2 king - 0 0 1 connected'), /^Line 2 is damaged, king is no flag/);
  refused(other('h:1@2 slave x 0 0 1 connected'), /^Line 2 is damaged, x is no id/);
  refused(other('h@2 master - 0 0 1 connected'), /^Line 2 is damaged, undefined is no number/);
  refused(other('h:1@2,,color=red master - 0 0 1 connected'), /^Line 2 .* color=red is no value/);
  refused(`${self}\nvars currentEpoch x`, /^Line 2 is damaged, x is no number/);
});

slowTest('A file damaged at random is refused, or can be written again', async (t) => {
  const random = seeded(t);
  let refused = 0;
  for (let i = 0; i < 1000; i++) {
    const text = damaged(random, Buffer.from(fileOf(oneOf(random, NAMES)), 'latin1')).toString(
      'latin1',
    );
    try {
      const written = writeNodesConf(readNodesConf(text, false));
      if (writeNodesConf(readNodesConf(written, false)) !== written) throw new Error(text);
    } catch (error) {
      if ((error as Error).name !== 'SyntaxError') throw error;
      refused++;
    }
  }
  t.ok(refused > 0 && refused < 1000, `${refused} of 1000 refused`);
});

t.test('the priority of a replica is kept, and left out when it is 0', async (t) => {
  const file = (pair: string) =>
    `${'a'.repeat(40)} 10.0.0.1:1@2,${pair},tls-port=0,shard-id=${'b'.repeat(40)} myself,master - 0 0 1 connected\nvars currentEpoch 1 lastVoteEpoch 0\n`;
  const saved = readNodesConf(file(',replica-priority=7'), false);
  t.equal(saved.nodes[0].extensions.replicaPriority, 7);
  t.equal(writeNodesConf(saved), file(',replica-priority=7'));
  t.equal(writeNodesConf(readNodesConf(file(',replica-priority=0'), false)), file(''));
  t.throws(() => readNodesConf(file(',replica-priority=-1'), false), /is no value/);
});
