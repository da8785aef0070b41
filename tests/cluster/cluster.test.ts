/** How nodes join and leave, whom they believe, and where they send requests. */

import t, { type Test } from 'tap';
import {
  assignSlots,
  bumpEpoch,
  forgetNode,
  replicate,
  reset,
  setSlotNode,
  stopReplicating,
  takeSlots,
} from '../../cluster/administration.js';
import { markFailed } from '../../cluster/failure-detection.js';
import { openSlotsText, readOpenSlots } from '../../cluster/format/open-slots.js';
import { broadcastPong } from '../../cluster/gossip.js';
import { type ClusterNode, NO_EXTENSIONS } from '../../cluster/node.js';
import { DENIALS, NodeFlag, type Packet, type Sender } from '../../cluster/packet.js';
import { updateRole } from '../../cluster/roles.js';
import { type RoutedRequest, routeOf } from '../../cluster/routing.js';
import { receiveClaim } from '../../cluster/slot-claims.js';
import type { ClusterState } from '../../cluster/state.js';
import { DEFAULT_SETTINGS } from '../../cluster/state.js';
import { SLOT_COUNT } from '../../protocol/slots.js';
import type { Random } from '../../runtime/random.js';
import { settingsOf } from '../../server/cluster/own-settings.js';
import { Config } from '../../server/config/config.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import type { ModelNode } from './model-node.js';
import { TIMEOUT_MS, World } from './world.js';

const PORTS = { tcp: 6379, tls: 0, bus: 16379 };

function change<Result>(node: ModelNode, work: (state: ClusterState) => Result): Result {
  let result: Result | undefined;
  node.process.do((cluster) => {
    result = cluster.change(work);
  });
  return result as Result;
}

/** Delivers a packet on a new inbound link. */
function receive(node: ModelNode, packet: Packet): void {
  node.process.do((cluster) => cluster.received(cluster.accepted(), packet));
}

function known(node: ModelNode, other: ModelNode): ClusterNode {
  const found = node.state.nodes.get(other.state.myself.id);
  if (found === undefined) throw new Error(`${node.ip} does not know ${other.ip}`);
  return found;
}

t.test('strangers that meet one node get to know all, and take epochs of their own', async (t) => {
  const world = new World(1, { primaries: 3, replicas: 3, areStrangers: true });
  const [first, ...others] = world.nodes;
  if (first === undefined) throw new Error('There are no nodes');
  world.takesEpochsAlone = true;
  for (const [i, node] of world.nodes.slice(0, 3).entries()) {
    const slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
    change(node, (state) =>
      assignSlots(
        state,
        slots.filter((slot) => slot % 3 === i).map((slot) => [slot, slot]),
        state.myself,
      ),
    );
  }
  for (const { ip } of others) first.process.do((cluster) => cluster.meet(ip, PORTS));
  world.time.advance(3000);
  for (const node of world.nodes) t.equal(node.state.nodes.size, 6);
  for (const [i, node] of world.nodes.slice(3).entries()) {
    const primary = world.nodes[i];
    if (primary !== undefined) change(node, (state) => replicate(state, known(node, primary)));
  }
  world.time.advance(10_000);
  t.strictSame(world.disagreements, []);
  t.strictSame([...world.faults], []);
});

t.test('a node that was reset is not taken for the old one', async (t) => {
  const world = new World(2, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [first, , , replica] = world.nodes;
  if (first === undefined || replica === undefined) throw new Error('Nodes are missing');
  const old = known(first, replica);
  change(replica, (state) => reset(state, true));
  t.equal(replica.state.currentEpoch, 0);
  world.time.advance(TIMEOUT_MS);
  t.equal(old.ip, '');
  t.ok(old.isFailed);
  t.equal(first.state.nodes.size, 6, 'the new one is not learnt of that way');
  t.equal(replica.state.nodes.size, 1);
});

t.test('a node that one was told to forget is forgotten by all', async (t) => {
  const world = new World(3, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [first, second, , replica] = world.nodes;
  if (!first || !second || !replica) throw new Error('Nodes are missing');
  t.equal(
    change(first, (state) => forgetNode(state, state.myself)),
    'myself',
  );
  t.equal(
    change(replica, (state) => forgetNode(state, known(replica, first))),
    'own-primary',
  );
  world.toggle(replica);
  t.equal(
    change(first, (state) => forgetNode(state, known(first, replica))),
    undefined,
  );
  world.time.advance(5000);
  for (const { isUp, state } of world.nodes) if (isUp) t.equal(state.nodes.size, 5);
});

const REQUEST: RoutedRequest = {
  slot: 0,
  writes: false,
  isShardPubsub: false,
  isMigrate: false,
  allowsReplicas: false,
  isAsking: false,
  keys: () => ({ existing: 1, missing: 0, areSeveral: false, areInSeveralDatabases: false }),
};

t.test('requests are served here, or sent to the owner of their slot', async (t) => {
  const world = new World(4, { primaries: 3, replicas: 3 });
  const [first, second, , replica] = world.nodes;
  if (!first || !second || !replica) throw new Error('Nodes are missing');
  const route = (node: ModelNode, changes: Partial<RoutedRequest> = {}) => {
    const found = routeOf(node.state, { ...REQUEST, ...changes });
    return 'node' in found ? `${found.type} ${found.node.ip}` : found.type;
  };
  t.equal(route(first), 'down');
  world.time.advance(3000);
  t.equal(route(first), 'here');
  t.equal(route(first, { slot: null }), 'crossSlot');
  t.equal(route(second), `moved ${first.ip}`);
  t.equal(route(replica), `moved ${first.ip}`);
  t.equal(route(replica, { allowsReplicas: true }), 'here');
  t.equal(route(replica, { allowsReplicas: true, writes: true }), `moved ${first.ip}`);
  change(first, (state) => assignSlots(state, [[1, 1]], null));
  t.equal(route(first, { slot: 1 }), 'slotNotServed');
});

t.test('a slot on the move is served where its keys are', async (t) => {
  const world = new World(5, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [source, target] = world.nodes;
  if (!source || !target) throw new Error('Nodes are missing');
  world.moveSlot(target, 0, 1000);
  const keys = (existing: number, missing: number) => ({
    keys: () => ({
      existing,
      missing,
      areSeveral: existing + missing > 1,
      areInSeveralDatabases: false,
    }),
  });
  const type = (node: ModelNode, changes: Partial<RoutedRequest>) =>
    routeOf(node.state, { ...REQUEST, ...changes }).type;
  t.equal(type(source, keys(1, 0)), 'here');
  t.equal(type(source, keys(0, 1)), 'ask');
  t.equal(type(source, keys(1, 1)), 'tryAgain');
  t.equal(type(source, { ...keys(0, 1), isMigrate: true }), 'here');
  t.equal(type(target, keys(1, 0)), 'moved');
  t.equal(type(target, { ...keys(0, 1), isAsking: true }), 'here');
  t.equal(type(target, { ...keys(1, 1), isAsking: true }), 'tryAgain');
  world.time.advance(2000);
  t.equal(type(source, {}), 'moved');
  t.equal(type(target, {}), 'here');
  t.strictSame(world.disagreements, []);
});

t.test('a new replica gets to know the slots on the move', async (t) => {
  const world = new World(11, { primaries: 3, replicas: 3 });
  const [source, target, , replica] = world.nodes;
  if (!source || !target || !replica) throw new Error('Nodes are missing');
  change(source, ({ slots }) => {
    slots.migrating.set(7, known(source, target));
    slots.importing.set(9000, known(source, target));
  });
  const text = openSlotsText(source.state);
  const { id } = target.state.myself;
  t.equal(text, `9000<${id},7>${id},`, 'as Valkey writes it');
  change(replica, (state) => readOpenSlots(state, `${text}16384>${id},1>unknown,nonsense`));
  t.strictSame([...replica.state.slots.migrating], [[7, known(replica, target)]]);
  t.strictSame([...replica.state.slots.importing], [[9000, known(replica, target)]]);
});

t.test('a slot has an owner after a move that the nodes could not talk about', async (t) => {
  const world = new World(10, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  world.takesEpochsAlone = true;
  const [source, target] = world.nodes;
  if (!source || !target) throw new Error('Nodes are missing');
  for (const node of world.nodes) world.cut(source, node, true);
  // Packets with this epoch wait in the connections. The target hears of it only after the move.
  change(source, (state) => {
    state.bumpEpoch();
    state.bumpEpoch();
  });
  world.time.advance(1500);
  world.moveSlot(target, 0, 10);
  world.time.advance(100);
  world.bus.heal();
  world.time.advance(5000);
  for (const { state } of world.nodes) t.equal(state.slots.ownerOf(0)?.ip, target.ip);
  t.equal(target.deletedSlots, 0, 'it has kept the keys');
  t.strictSame(world.disagreements, []);
});

t.test('an imported slot can move on to the shard that its source has joined', async (t) => {
  const world = new World(8, { primaries: 3, replicas: 0 });
  world.time.advance(3000);
  world.takesEpochsAlone = true;
  const [source, holder, target] = world.nodes;
  const [slot] = holder.state.slots.slotsOf(holder.state.myself);
  // The holder has imported the slot, and has not heard from the source since.
  holder.state.slots.imported.set(slot, known(holder, source));
  world.cut(holder, target, true);
  change(target, (state) => {
    state.slots.assignAll(known(target, source), state.myself);
    state.slots.assign(slot, state.myself);
    state.bumpEpoch();
    broadcastPong(state);
  });
  world.time.advance(100);
  t.equal(known(holder, source).primary?.ip, target.ip);
  world.bus.heal();
  world.time.advance(5000);
  for (const { state } of world.nodes) t.equal(state.slots.ownerOf(slot)?.ip, target.ip);
  t.equal(target.deletedSlots, 0, 'it has kept the keys');
});

const AFTER_MISSED_MIGRATION = {
  restarts(world, replica) {
    world.toggle(replica);
    world.toggle(replica);
  },
  'is promoted': (world, replica) => world.failOver(replica, 'takeover'),
};
for (const [name, event] of Object.entries(AFTER_MISSED_MIGRATION)) {
  t.test(`a migrated slot keeps its keys if a replica that missed it ${name}`, async (t) => {
    const world = new World(8, { primaries: 3, replicas: 1 });
    world.time.advance(3000);
    const [source, target, , replica] = world.nodes;
    world.cut(replica, target, true);
    change(target, (state) => takeSlots(state, [0]));
    world.time.advance(100);
    change(source, broadcastPong);
    world.time.advance(100);
    world.cut(source, target, true);
    change(source, bumpEpoch);
    world.time.advance(1000);
    event(world, replica);
    world.bus.heal();
    for (const node of [replica, target]) world.cut(node, source, true);
    world.time.advance(2000);
    world.calm();
    world.time.advance(5000);
    for (const { state } of world.nodes) t.equal(state.slots.ownerOf(0)?.ip, target.ip);
    t.equal(target.deletedSlots, 0);
    t.strictSame([...world.faults], []);
  });
}

t.test('a delayed packet does not revive a claim that an UPDATE has ended', async (t) => {
  const world = new World(8, { primaries: 3, replicas: 0 });
  world.time.advance(3000);
  const [source, target, observer] = world.nodes;
  const oldHeader = source.state.sender();
  for (const node of [source, target]) world.cut(observer, node, true);
  change(target, (state) => takeSlots(state, [0]));
  world.time.advance(100);
  change(source, broadcastPong);
  world.time.advance(100);
  change(source, bumpEpoch);
  world.time.advance(100);
  const { configEpoch: ownerEpoch, id: ownerId, slots: ownerSlots } = source.state.myself;
  receive(observer, {
    type: 'update',
    sender: target.state.sender(),
    ownerId,
    ownerEpoch,
    ownerSlots,
  });
  receive(observer, { type: 'pong', sender: oldHeader, gossip: [], extensions: NO_EXTENSIONS });
  receive(observer, {
    type: 'pong',
    sender: target.state.sender(),
    gossip: [],
    extensions: NO_EXTENSIONS,
  });
  t.equal(observer.state.slots.ownerOf(0)?.ip, target.ip);
});

t.test('a promoted replica takes a slot whose import its primary had not announced', async (t) => {
  const world = new World(8, { primaries: 3, replicas: 2 });
  world.time.advance(3000);
  const [source, target, , , replica] = world.nodes;
  world.cut(replica, source, true);
  change(replica, (state) => {
    state.slots.importing.set(0, known(replica, source));
    setSlotNode(state, 0, known(replica, target), false);
  });
  change(target, broadcastPong);
  world.time.advance(100);
  world.failOver(replica, 'takeover');
  t.equal(replica.state.slots.ownerOf(0)?.ip, replica.ip);
});

t.test('a report that a node does not answer is taken back by later gossip', async (t) => {
  const world = new World(1, { primaries: 3, replicas: 0 });
  world.time.advance(5000);
  const [first, second, third] = world.nodes;
  if (!first || !second || !third) return t.fail();
  world.bus.cut(second.ip, third.ip);
  world.bus.cut(third.ip, second.ip);
  world.time.advance(3 * TIMEOUT_MS);
  t.strictSame([...known(first, third).failureReports.keys()], [known(first, second)]);
  world.bus.heal();
  world.time.advance(2 * TIMEOUT_MS);
  t.equal(known(first, third).failureReports.size, 0);
});

t.test('a node that another one has lost is met again', async (t) => {
  const world = new World(6, { primaries: 2, replicas: 0 });
  world.time.advance(3000);
  const [first, second] = world.nodes;
  if (!first || !second) throw new Error('Nodes are missing');
  world.toggle(second);
  second.file = { ...second.file, nodes: second.file.nodes.filter(({ ip }) => ip === second.ip) };
  world.toggle(second);
  t.equal(second.state.nodes.size, 1);
  world.time.advance(3 * TIMEOUT_MS);
  t.equal(second.state.nodes.size, 2);
  t.strictSame(world.disagreements, []);
});

t.test('of two primaries with the same slots and epoch, the one with more data wins', async (t) => {
  for (const ahead of [0, 1]) {
    const world = new World(7, { primaries: 3, replicas: 3 });
    world.time.advance(3000);
    world.takesEpochsAlone = true;
    const [primary, , , replica] = world.nodes;
    if (!primary || !replica) throw new Error('Nodes are missing');
    primary.offset = 1000 + 1_000_000 * (1 - ahead);
    replica.offset = 1000 + 1_000_000 * ahead;
    change(primary, (state) => state.bumpEpoch());
    world.failOver(replica, 'takeover');
    t.equal(primary.state.myself.configEpoch, replica.state.myself.configEpoch);
    world.time.advance(5000);
    t.equal(replica.state.myself.isPrimary, ahead === 1);
    t.equal(primary.state.myself.isPrimary, ahead === 0);
    t.strictSame(world.disagreements, []);
  }
});

t.test('a replica that seemed to have failed is not replaced once it is the primary', async (t) => {
  const world = new World(9, { primaries: 3, replicas: 6 });
  world.time.advance(3000);
  const [, , , winner] = world.nodes;
  if (!winner) throw new Error('The replica is missing');
  for (const node of world.nodes) {
    if (node === winner) continue;
    change(node, (state) => markFailed(state, known(node, winner)));
  }
  world.failOver(winner, 'force');
  world.time.advance(5000);
  t.ok(winner.state.myself.isPrimary);
  t.equal(winner.state.currentEpoch, winner.state.myself.configEpoch, 'there was one election');
  t.strictSame(world.disagreements, []);
});

t.test('a shard that loses its last slot follows the new owner, if it may', async (t) => {
  for (const mayFollow of [true, false]) {
    const world = new World(8, { primaries: 3, replicas: 3 });
    world.time.advance(3000);
    world.takesEpochsAlone = true;
    const [first, , last, , , replica] = world.nodes;
    if (!first || !last || !replica) throw new Error('Nodes are missing');
    for (const { state } of world.nodes) state.settings.allowReplicaMigration = mayFollow;
    change(first, (state) => {
      state.slots.assignAll(known(first, last), state.myself);
      state.bumpEpoch();
    });
    world.time.advance(5000);
    t.equal(last.follows, mayFollow ? first.ip : '');
    t.equal(replica.follows, mayFollow ? first.ip : last.ip);
    t.equal(last.deletedSlots, mayFollow ? 0 : Math.ceil(SLOT_COUNT / 3 / 8) * 8);
    t.strictSame(world.disagreements, []);
  }
});

t.test('packets that contradict all others break nothing', async (t) => {
  const random = seeded(t);
  const world = new World(random.int(1_000_000), { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [primary, , , replica] = world.nodes;
  for (const node of [primary, replica]) sendStrangePackets(t, world, node, random);
});

function sendStrangePackets(t: Test, world: World, node: ModelNode, random: Random): void {
  const ids = [...world.nodes.map(({ state }) => state.myself.id), 'f'.repeat(40), ''];
  const links = [...node.state.nodes].flatMap(({ contact }) => [contact.inbound, contact.outbound]);
  for (let i = 0; i < 3000; i++) {
    const link = oneOf(random, links);
    const packet = strangePacket(random, ids, link?.node?.id ?? oneOf(random, ids));
    // At the end, the epochs leave no room for later ones.
    if (i > 2500 && packet.sender) Object.assign(packet.sender, { currentEpoch: 2 ** 53 - 1 });
    if (link !== null) node.process.received(link, packet);
    if (i % 200 === 0) change(node, bumpEpoch);
    if (i % 50 === 0) world.time.advance(100);
  }
  const { myself, slots } = node.state;
  t.not(myself.isPrimary, myself.isReplica);
  t.equal(myself.slotCount, slots.slotsOf(myself).length);
  t.not(myself.primary, myself);
  for (const other of node.state.nodes) t.equal(other.slotCount, slots.slotsOf(other).length);
}

/** A packet whose sender is right, and all else is chosen by chance. */
function strangePacket(random: Random, ids: readonly string[], id: string): Packet {
  const slots = () => {
    const set = new Uint8Array(SLOT_COUNT / 8);
    for (let i = random.int(4); i > 0; i--) set[random.int(set.length)] = random.int(256);
    return set;
  };
  const sender: Sender = {
    id,
    primaryId: random.int(2) === 0 ? '' : oneOf(random, ids),
    ip: oneOf(random, ['', '10.0.0.2', '10.0.0.99']),
    ports: PORTS,
    flags: random.int(1 << 14),
    currentEpoch: random.int(50),
    configEpoch: random.int(50),
    replicationOffset: random.int(1000),
    slots: slots(),
    isClusterDown: random.int(2) === 0,
    isPaused: random.int(2) === 0,
    forceAck: random.int(2) === 0,
  };
  const gossip = Array.from({ length: random.int(3) }, () => ({
    id: oneOf(random, ids) || random.hex(40),
    ip: oneOf(random, ['', '10.0.0.3', '10.0.0.98']),
    ports: PORTS,
    flags: random.int(1 << 14),
    pingSentAt: random.int(2 ** 31),
    pongReceivedAt: random.int(2 ** 31),
  }));
  const forgotten = random.int(100) === 0 ? [{ id: oneOf(random, ids), seconds: 60 }] : [];
  const extensions = { ...NO_EXTENSIONS, shardId: oneOf(random, ids), forgotten };
  return oneOf<Packet>(random, [
    { type: 'ping', sender, gossip, extensions },
    { type: 'pong', sender, gossip, extensions },
    { type: 'meet', sender, gossip, extensions },
    { type: 'fail', sender, failedId: oneOf(random, ids) },
    { type: 'authRequest', sender },
    { type: 'authAck', sender },
    { type: 'authNack', sender, epoch: random.int(60), reason: oneOf(random, DENIALS) },
    { type: 'mfStart', sender },
    {
      type: 'update',
      sender,
      ownerId: oneOf(random, ids),
      ownerEpoch: random.int(60),
      ownerSlots: slots(),
    },
  ]);
}

t.test('gossip in the MEET of an unknown node adds no nodes', async (t) => {
  const world = new World(1, { primaries: 3, replicas: 0 });
  world.time.advance(3000);
  const [first, second] = world.nodes;
  const sender = { ...second.state.sender(), id: 'e'.repeat(40), ip: '10.9.9.9' };
  const entry = {
    id: 'f'.repeat(40),
    ip: '10.9.9.8',
    ports: PORTS,
    flags: 1,
    pingSentAt: 0,
    pongReceivedAt: 0,
  };
  const gossip = [1, 2, 3].map((i) => ({ ...entry, id: `${i}`.repeat(40), ip: `10.9.8.${i}` }));
  first.process.do((cluster) => {
    const packet = { type: 'meet', sender, gossip, extensions: NO_EXTENSIONS } as const;
    // The model has no connection for this link.
    first.process.send = () => {};
    cluster.received(cluster.accepted(), packet);
  });
  const added = first.state.nodes.list.slice(3);
  t.strictSame(
    added.map(({ isInHandshake }) => isInHandshake),
    [true, true],
    'the sender, and one node that is probed',
  );
  for (const { id } of gossip) t.equal(first.state.nodes.get(id), undefined);
});

t.test('one BUMPEPOCH overtakes a dead node with an equal or higher epoch', async (t) => {
  const world = new World(1, { primaries: 3, replicas: 0 });
  world.time.advance(3000);
  const [first, second] = world.nodes;
  const dead = known(first, second);
  change(first, bumpEpoch);
  change(first, (state) => markFailed(state, dead));
  for (const lead of [0, 1000]) {
    dead.configEpoch = first.state.myself.configEpoch + lead;
    t.ok(change(first, bumpEpoch));
    t.equal(first.state.myself.configEpoch, dead.configEpoch + 1);
    t.notOk(change(first, bumpEpoch));
  }
});

t.test('a replica stops reporting a failed primary when it gets another one', async (t) => {
  const world = new World(1, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [, other, , replica] = world.nodes;
  const { myself } = replica.state;
  change(replica, (state) => markFailed(state, myself.primary));
  t.ok(myself.has(NodeFlag.myPrimaryFail));
  change(replica, (state) => replicate(state, known(replica, other)));
  t.notOk(myself.has(NodeFlag.myPrimaryFail));
});

t.test('of replicas with the same offset, that with the smaller priority takes over', async (t) => {
  for (const preferred of [0, 1]) {
    const world = new World(11, { primaries: 3, replicas: 4 });
    const [primary, , , one, , , other] = world.nodes;
    const replicas = [one, other];
    for (const [i, { state }] of replicas.entries()) {
      state.myself.extensions = { ...NO_EXTENSIONS, replicaPriority: i === preferred ? 1 : 2 };
    }
    world.time.advance(3000);
    world.toggle(primary);
    world.time.advance(TIMEOUT_MS * 4);
    t.equal(one.offset > 0 && other.offset > 0, true);
    t.strictSame(
      replicas.map(({ state }) => state.myself.isPrimary),
      [preferred === 0, preferred === 1],
    );
  }
});

t.test('with `if-empty`, only a replica that has data takes over', async (t) => {
  for (const isEmpty of [true, false]) {
    const world = new World(12, { primaries: 3, replicas: 1 });
    const [primary, other, , replica] = world.nodes;
    replica.state.settings.replicaNoFailover = 'if-empty';
    world.time.advance(3000);
    world.toggle(primary);
    if (isEmpty) replica.offset = 0;
    world.time.advance(TIMEOUT_MS * 4);
    t.equal(replica.state.myself.isPrimary, !isEmpty);
    t.equal(known(other, replica).has(NodeFlag.noFailover), isEmpty);
  }
});

t.test('The logic has the default settings of a server', async (t) => {
  t.strictSame(DEFAULT_SETTINGS, settingsOf(new Config().values));
});

t.test('a new primary, and the new epoch of another node, are synced to the disk', async (t) => {
  const world = new World(4, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [first, second, , replica] = world.nodes;
  const { host } = replica.state;
  const saves = t.capture(host, 'save', host.save);
  const hasSynced = () => saves().some(({ args }) => args[0] === 'synced');
  change(replica, (state) => replicate(state, known(replica, second)));
  t.equal(hasSynced(), true, 'the primary');
  world.time.advance(3000);
  saves();
  world.takesEpochsAlone = true;
  change(first, (state) => state.bumpEpoch());
  world.time.advance(TIMEOUT_MS);
  t.equal(known(replica, first).configEpoch, first.state.myself.configEpoch);
  t.equal(hasSynced(), true, 'the epoch');
});

t.test('of two primaries without slots in a shard, the older follows the newer', async (t) => {
  const world = new World(5, { primaries: 3, replicas: 3 });
  world.time.advance(3000);
  const [older, newer] = world.nodes.slice(3);
  for (const node of [older, newer]) change(node, stopReplicating);
  world.time.advance(TIMEOUT_MS);
  const [{ myself }, claimant] = [older.state, known(older, newer)];
  claimant.shardId = myself.shardId;
  const slots = new Uint8Array(SLOT_COUNT / 8);
  change(older, (state) => receiveClaim(state, { claimant, epoch: myself.epoch, slots }));
  t.equal(myself.isPrimary, true);
  change(older, (state) => receiveClaim(state, { claimant, epoch: myself.epoch + 1, slots }));
  t.equal(myself.primary?.id, claimant.id);
});

t.test('a node learns its IP from any MEET, but from a PING only if it has none', async (t) => {
  const [first, second] = new World(1, { primaries: 3, replicas: 0 }).nodes;
  // The model has no connection for these links.
  first.process.send = () => {};
  const ipAfter = (type: 'meet' | 'ping', ip: string) => {
    first.state.myself.ip = ip;
    const packet = { type, sender: second.state.sender(), gossip: [], extensions: NO_EXTENSIONS };
    receive(first, packet);
    return first.state.myself.ip;
  };
  t.equal(ipAfter('meet', '10.9.9.9'), first.ip);
  t.equal(ipAfter('ping', '10.9.9.9'), '10.9.9.9');
  t.equal(ipAfter('ping', ''), first.ip);
});

t.test('a published message is delivered even if its header is stale', async (t) => {
  const world = new World(1, { primaries: 3, replicas: 0 });
  world.time.advance(3000);
  const [publisher, receiver] = world.nodes;
  const sender = publisher.state.sender();
  change(publisher, bumpEpoch);
  world.time.advance(100);
  const deliveries = t.capture(receiver.process, 'deliver');
  for (const type of ['publish', 'shardPublish'] as const) {
    const packet = { type, sender, channel: Buffer.from('news'), message: Buffer.from('hello') };
    receive(receiver, packet);
    t.strictSame(deliveries.args(), [[packet]]);
  }
});

/** Three primaries, of which the first has a replica, and what that replica sends. */
function withOneReplica() {
  const world = new World(1, { primaries: 3, replicas: 1 });
  world.time.advance(10_000);
  const [primary, second, third, replica] = world.nodes;
  const sent: Packet[] = [];
  replica.onPacket = (packet) => void sent.push(packet);
  const requests = () => sent.filter(({ type }) => type === 'authRequest');
  return { world, primary, voters: [second, third], replica, requests };
}

t.test('a retried election does not replace a primary that the voters reach again', async (t) => {
  const { primary, replica, requests, voters, world } = withOneReplica();
  for (const node of [replica, ...voters]) world.cut(primary, node, true);
  // The votes of the first election never arrive.
  const received = replica.process.received.bind(replica.process);
  const failed = () => known(replica, primary).isFailed;
  replica.process.received = (link, packet) => {
    if (packet.type !== 'authAck' || packet.sender.currentEpoch > firstEpoch)
      received(link, packet);
  };
  const firstEpoch = replica.state.currentEpoch + 1;
  while (requests().length === 0) world.time.advance(100);
  world.bus.heal();
  world.cut(primary, replica, true);
  world.time.advance(TIMEOUT_MS * 8);
  t.ok(failed());
  t.strictSame(new Set(requests().map(({ sender }) => sender.forceAck)), new Set([true, false]));
  t.ok(primary.state.myself.isPrimary);
  t.ok(replica.state.myself.isReplica);
});

t.test('an election that has lost its majority begins again without expiring', async (t) => {
  const { primary, replica, requests, voters, world } = withOneReplica();
  // As after a vote for another shard's replica, of which this one has not heard.
  voters[0].state.lastVoteEpoch = replica.state.currentEpoch + 1;
  world.toggle(primary);
  while (requests().length === 0) world.time.advance(100);
  world.time.advance(1000);
  t.ok(replica.state.myself.isPrimary);
  t.equal(new Set(requests().map(({ sender }) => sender.currentEpoch)).size, 2);
});

t.test('a lost ping is sent again, although the other node keeps pinging', async (t) => {
  const { primary, voters, world } = withOneReplica();
  const other = known(primary, voters[0]);
  const { outbound } = other.contact;
  const send = primary.process.send.bind(primary.process);
  primary.process.send = (link, packet) => link === outbound || send(link, packet);
  const stop = world.time.nowMs + TIMEOUT_MS * 3;
  while (world.time.nowMs < stop) {
    change(voters[0], broadcastPong);
    world.time.advance(100);
  }
  t.not(other.contact.outbound, outbound);
  t.ok(world.time.nowMs - other.contact.pongReceivedAtMs < TIMEOUT_MS);
});

t.test('a stale claim closes no cycle of replicas', async (t) => {
  const world = new World(1, { primaries: 1, replicas: 2 });
  world.time.advance(3000);
  const [observer, one, other] = world.nodes;
  for (const [node, primary] of [
    [one, other],
    [other, one],
  ]) {
    const sender = { ...node.state.sender(), primaryId: primary.state.myself.id };
    updateRole(observer.state, known(observer, node), sender, 0);
  }
  t.equal(known(observer, one).primary, known(observer, other));
  t.equal(known(observer, other).primary, observer.state.myself);
});

t.test(
  'a slot that is granted to one node is not lost to the older claim of another',
  async (t) => {
    const world = new World(1, { primaries: 3, replicas: 0 });
    world.time.advance(3000);
    const [stranger, target, source] = world.nodes;
    const { slots, myself } = source.state;
    const slot = SLOT_COUNT - 1;
    slots.granted.set(slot, known(source, target));
    const ownerAfterClaimOf = (node: ModelNode) => {
      const claimant = known(source, node);
      const claimed = Uint8Array.from(claimant.slots);
      claimed[slot >> 3] |= 0x80;
      receiveClaim(source.state, { claimant, epoch: claimant.configEpoch, slots: claimed });
      return slots.ownerOf(slot)?.id;
    };
    t.equal(ownerAfterClaimOf(stranger), myself.id);
    t.equal(ownerAfterClaimOf(target), target.state.myself.id);
  },
);

t.test('a node that nodes.conf has left without a role gets it from its own packet', async (t) => {
  const { primary, replica, voters } = withOneReplica();
  const node = known(voters[0], replica);
  node.setFlag(NodeFlag.replica, false);
  voters[0].state.slots.assign(0, node);
  updateRole(voters[0].state, node, replica.state.sender(), 0);
  t.strictSame(
    [node.isReplica, node.slotCount, node.primary.id],
    [true, 0, primary.state.myself.id],
  );
});
