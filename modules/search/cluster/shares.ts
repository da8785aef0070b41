/**
 * Which keys a node answers for, so that each key counts once also while slots move.
 *
 * The node that a client asks gives each shard a share of the slots, by its own view. A shard answers for those that it
 * owns and names the owners of the rest, who are asked next. So no slot is answered for twice, however stale a view is.
 *
 * A slot in MIGRATING state has keys on both sides, and they only move forward. So its source answers first, and then
 * its target, without the keys that the source has counted.
 */

import type { ClusterState } from '../../../cluster/state.js';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { countKeysInSlot, visitKeysInSlot } from '../../../datatypes/keyspace/slot-keys.js';
import {
  endOfRun,
  hasSlot,
  markSlots,
  noSlots,
  slotRanges,
} from '../../../datatypes/keyspace/slot-set.js';
import { latin1, toLatin1 } from '../../../protocol/bytes/bytes.js';
import { TextSet } from '../../../protocol/bytes/text-map.js';
import { keySlot, type SlotRange } from '../../../protocol/slots.js';
import type { QueryScope } from '../query/matches.js';

/** The keys of one slot are listed in one step. */
const MAX_LISTED_KEYS = 16_384;

export interface Share {
  /** The ID of the node to ask; empty for slots without an owner. */
  readonly node: string;
  readonly slots: readonly SlotRange[];
  /** The node that has passed it on. */
  readonly from: string;
  /** Whether that node migrates these slots to this one. */
  readonly isMigrated: boolean;
  /** Keys that have been counted. */
  readonly counted: readonly string[];
}

/** The plan by which a node computes its share of a query. */
export interface SharePlan {
  readonly served: readonly SlotRange[];
  /** Without their `counted`. */
  readonly passed: readonly Share[];
}

export function slotOf(key: string): number {
  return keySlot(latin1(key), 0, key.length);
}

/** Divides slots among their owners. */
export function sharesOf(state: ClusterState, slots: readonly SlotRange[], from = ''): Share[] {
  const byOwner = new Map<string, SlotRange[]>();
  for (const [first, last] of slots) {
    for (let slot = first; slot <= last;) {
      const owner = state.slots.ownerOf(slot);
      const end = endOfRun(owner?.slots ?? state.slots.owned, slot, owner !== null, last + 1);
      byOwner.getOrInsert(owner?.id ?? '', []).push([slot, end - 1]);
      slot = end;
    }
  }
  return [...byOwner].map(([node, ranges]) => ({
    node,
    slots: ranges,
    from,
    isMigrated: false,
    counted: [],
  }));
}

export function planFor(state: ClusterState, share: Share): SharePlan {
  const { importing, migrating } = state.slots;
  const { id } = state.myself;
  const served: SlotRange[] = [];
  const passed: Share[] = [];
  for (const part of sharesOf(state, share.slots, id)) {
    if (part.node === id || (share.isMigrated && part.node === share.from)) {
      served.push(...part.slots);
      continue;
    }
    // A source may give a slot away before its target knows that it has it.
    const rest = setOf(part.slots);
    for (const [slot, source] of importing) {
      if (source.id !== share.from || !hasSlot(rest, slot) || !state.myself.isPrimary) continue;
      markSlots(rest, slot, slot, false);
      served.push([slot, slot]);
    }
    const slots = slotRanges(rest);
    if (slots.length > 0) passed.push({ ...part, slots });
  }
  const open = [...migrating].filter(([slot]) => includes(served, slot));
  for (const target of new Set(open.map(([, node]) => node))) {
    const slots = open
      .filter(([, node]) => node === target)
      .map(([slot]): SlotRange => [slot, slot]);
    passed.push({ node: target.id, slots, from: id, isMigrated: true, counted: [] });
  }
  return { served, passed };
}

/** Decides which matches of a query count at this node, and notes them for the shares that it passes on. */
export class KeyFilter {
  /** Undefined if all keys count. */
  readonly accepts: ((key: Uint8Array) => boolean) | undefined;
  readonly fewKeys: QueryScope['fewKeys'];
  private readonly plan: SharePlan;
  private readonly counted: TextSet<string>;

  constructor(database: Database, plan: SharePlan, counted: readonly string[]) {
    this.plan = plan;
    this.counted = new TextSet(counted);
    const open = plan.passed.filter(({ isMigrated }) => isMigrated).flatMap(({ slots }) => slots);
    if (
      counted.length + open.length === 0 &&
      countKeys(database, plan.served) === database.keys.size
    )
      return;
    const [served, migrated, before] = [setOf(plan.served), setOf(open), new TextSet(counted)];
    this.fewKeys = (max) =>
      countKeys(database, plan.served) < Math.min(max, MAX_LISTED_KEYS)
        ? keysIn(database, plan.served)
        : null;
    this.accepts = (key) => {
      const slot = keySlot(key, 0, key.length);
      if (!hasSlot(served, slot)) return false;
      if (before.size === 0 && !hasSlot(migrated, slot)) return true;
      const name = toLatin1(key, 0, key.length);
      if (before.has(name)) return false;
      if (hasSlot(migrated, slot)) this.counted.add(name);
      return true;
    };
  }

  /** After the query. */
  get passed(): Share[] {
    return this.plan.passed.map((share) => {
      const slots = setOf(share.slots);
      return { ...share, counted: [...this.counted].filter((key) => hasSlot(slots, slotOf(key))) };
    });
  }
}

function setOf(ranges: readonly SlotRange[]): Uint8Array {
  const slots = noSlots();
  for (const [first, last] of ranges) markSlots(slots, first, last, true);
  return slots;
}

function includes(ranges: readonly SlotRange[], slot: number): boolean {
  return ranges.some(([first, last]) => slot >= first && slot <= last);
}

function countKeys(database: Database, ranges: readonly SlotRange[]): number {
  let count = 0;
  for (const [first, last] of ranges) {
    for (let slot = first; slot <= last; slot++) count += countKeysInSlot(database, slot);
  }
  return count;
}

function* keysIn(database: Database, ranges: readonly SlotRange[]): Generator<string, void> {
  for (const [first, last] of ranges) {
    for (let slot = first; slot <= last; slot++) {
      const keys: string[] = [];
      visitKeysInSlot(database, slot, countKeysInSlot(database, slot), (entry) => {
        const key = database.keyspace.entries.key(entry);
        keys.push(toLatin1(key, 0, key.length));
      });
      yield* keys;
    }
  }
}
