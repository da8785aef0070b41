/** Who owns each slot, and which slots are on the move. */

import { slotsIn } from '../datatypes/keyspace/slot-set.js';
import { SLOT_COUNT } from '../datatypes/keyspace/slots.js';
import type { ClusterNode } from './node.js';

export class SlotMap {
  private readonly owners: (ClusterNode | null)[] = new Array(SLOT_COUNT).fill(null);
  /** The copies that `copyOf` has made, until the slots change. */
  private readonly copies = new Map<ClusterNode, Uint8Array>();
  /** Slots whose owner has stopped to claim them: whoever claims one next gets it. */
  private readonly unclaimed = new Set<number>();
  /** Slots of this node that move to another one, and slots of others that move here. */
  readonly migrating = new Map<number, ClusterNode>();
  readonly importing = new Map<number, ClusterNode>();
  /** Slots that were moved here, each with its former owner, until that one says that it has no longer. */
  readonly arrived = new Map<number, ClusterNode>();
  /** Slots of this node that CLUSTER MIGRATESLOTS moves, and the node that may take them now, whatever its epoch. */
  readonly granted = new Map<number, ClusterNode>();
  private readonly gotFirstSlot: (node: ClusterNode) => void;

  constructor(gotFirstSlot: (node: ClusterNode) => void) {
    this.gotFirstSlot = gotFirstSlot;
  }

  ownerOf(slot: number): ClusterNode | null {
    return this.owners[slot] ?? null;
  }

  give(slot: number, owner: ClusterNode | null): void {
    const former = this.ownerOf(slot);
    // This runs for thousands of slots in a row, and mostly there is nothing to delete.
    if (this.unclaimed.size > 0) this.unclaimed.delete(slot);
    if (former === owner) return;
    if (this.arrived.size > 0) this.arrived.delete(slot);
    if (this.granted.size > 0) this.granted.delete(slot);
    if (former !== null) this.mark(former, slot, false);
    if (owner !== null) this.mark(owner, slot, true);
    this.owners[slot] = owner;
    if (owner?.slotCount === 1) this.gotFirstSlot(owner);
  }

  private mark(node: ClusterNode, slot: number, isOwn: boolean): void {
    const bit = 1 << (slot & 7);
    const others = (node.slots[slot >> 3] ?? 0) & ~bit;
    node.slots[slot >> 3] = isOwn ? others | bit : others;
    node.slotCount += isOwn ? 1 : -1;
    if (this.copies.size > 0) this.copies.clear();
  }

  /** The slots of a node as they are now: for packets and files, which may wait before they are written. */
  copyOf(node: ClusterNode): Uint8Array {
    const copy = this.copies.get(node) ?? node.slots.slice();
    this.copies.set(node, copy);
    return copy;
  }

  giveAll(from: ClusterNode, to: ClusterNode | null): void {
    for (const slot of this.slotsOf(from)) this.give(slot, to);
  }

  slotsOf(node: ClusterNode): readonly number[] {
    return slotsIn(node.slots);
  }

  /** Notes whether the owner of a slot still says that it has it. */
  confirm(slot: number, isClaimed: boolean): void {
    if (isClaimed) this.unclaimed.delete(slot);
    else this.unclaimed.add(slot);
  }

  /** The slots of a node without those that it has stopped to claim, as in packets. */
  claimedBy(node: ClusterNode): Uint8Array {
    const slots = node.slots.slice();
    for (const slot of this.unclaimed) {
      if (this.ownerOf(slot) === node)
        slots[slot >> 3] = (slots[slot >> 3] ?? 0) & ~(1 << (slot & 7));
    }
    return slots;
  }

  /** The bytes, as in packets, of slots that are on the move, or whose owner has stopped to claim them. */
  get unsettledBytes(): ReadonlySet<number> {
    const slots = [...this.migrating.keys(), ...this.importing.keys(), ...this.unclaimed];
    return new Set(slots.map((slot) => slot >> 3));
  }

  /** Whether anybody may have this slot, whatever the epoch. */
  isFree(slot: number): boolean {
    return this.ownerOf(slot) === null || this.unclaimed.has(slot);
  }

  /**
   * A node became a replica of another one: slots on their way to or from it go on with that one.
   *
   * @returns These slots.
   */
  redirect(
    from: ClusterNode,
    to: ClusterNode,
  ): { readonly migrating: readonly number[]; readonly importing: readonly number[] } {
    const redirectIn = (moves: Map<number, ClusterNode>) => {
      const slots = [...moves].filter(([, node]) => node === from).map(([slot]) => slot);
      for (const slot of slots) moves.set(slot, to);
      return slots;
    };
    return { migrating: redirectIn(this.migrating), importing: redirectIn(this.importing) };
  }

  /** No slot belongs to this node any more, or moves from or to it. */
  forget(node: ClusterNode): void {
    this.giveAll(node, null);
    this.copies.delete(node);
    for (const moves of [this.migrating, this.importing, this.arrived, this.granted]) {
      for (const [slot, other] of moves) if (other === node) moves.delete(slot);
    }
  }

  closeAll(): void {
    this.migrating.clear();
    this.importing.clear();
  }
}
