/**
 * CLUSTER MIGRATESLOTS in the simulation: the end of the dialogue between two nodes, when the slot changes hands.
 *
 * The source holds back writes and grants the slot. The target takes it, unless the grant was on its way for too long.
 * If the source hears nothing of that, it asks all nodes, and in the end goes on to serve writes.
 */
import { grantSlots, takeSlots } from '../../cluster/administration.js';
import { broadcastPong } from '../../cluster/gossip.js';
import { MIN_GRANT_MS } from '../../server/cluster/slot-migration/job.js';
import type { ModelNode } from './model-node.js';
import type { World } from './world.js';

/** Twice the usual `cluster-manual-failover-timeout`. */
const PAUSE_MS = 10_000;
/** The source asks the other nodes this long before its pause ends. */
const NEWS_MS = 1000;

interface Move {
  readonly source: ModelNode;
  readonly target: ModelNode;
  readonly slot: number;
}

/** Moves a slot to a primary, if both nodes agree who has it. */
export function moveAtomically(world: World, target: ModelNode, slot: number): void {
  const { myself, slots } = target.state;
  const owner = slots.ownerOf(slot);
  const source = world.nodes.find(({ ip }) => ip === owner?.ip);
  if (source === undefined || source === target || !source.isUp || source.process.isAsleep) return;
  const own = source.state;
  const targetThere = own.nodes.get(myself.id);
  if (!myself.isPrimary || own.slots.ownerOf(slot) !== own.myself || !targetThere?.isPrimary)
    return;
  if (!world.bus.areLinked(source.ip, target.ip)) return;
  world.note(`slot ${slot} moves from ${source.ip} to ${target.ip}`);
  const move = { source, target, slot };
  source.process.do((cluster) => cluster.change((state) => grantSlots(state, [slot], targetThere)));
  const takesMs = world.random.int(2 * MIN_GRANT_MS);
  const { process } = target;
  world.time.after(takesMs, () => {
    if (takesMs <= MIN_GRANT_MS && target.process === process) take(world, move);
  });
  waitForNews(world, move);
}

/** The import fails if the source is not the owner any more, or this node no primary. */
function take(world: World, { source, target, slot }: Move): void {
  if (!target.isUp || target.process.isAsleep || !world.bus.reaches(source.ip, target.ip)) return;
  const { myself, slots } = target.state;
  if (!myself.isPrimary || slots.ownerOf(slot)?.ip !== source.ip) return;
  world.takesEpochsAlone = true;
  target.process.do((cluster) => cluster.change((state) => takeSlots(state, [slot])));
  world.note(`${target.ip} takes slot ${slot} with epoch ${myself.configEpoch}`);
  world.taken.set(slot, { id: myself.id, epoch: myself.configEpoch });
}

function waitForNews(world: World, { source, target, slot }: Move): void {
  const { process } = source;
  const isMine = () => {
    const { myself, slots } = source.state;
    return source.process === process && source.isUp && slots.ownerOf(slot) === myself;
  };
  world.time.after(PAUSE_MS - NEWS_MS, () => {
    if (isMine()) process.do((cluster) => cluster.change(broadcastPong));
  });
  world.time.after(PAUSE_MS, () => {
    if (!isMine()) return;
    process.do((cluster) => cluster.change((state) => grantSlots(state, [slot], null)));
    const { myself, slots } = target.state;
    const isServedThere = target.isUp && target.state.isOk && slots.ownerOf(slot) === myself;
    if (isServedThere && source.state.isOk && !process.isAsleep && !target.process.isAsleep) {
      world.fault(`slot ${slot} is served by ${source.ip} and ${target.ip}`);
    }
  });
}
