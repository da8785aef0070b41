/** The known nodes, their primaries and replicas, and the blacklist of CLUSTER FORGET. */
import type { ClusterNode } from './node.js';
import { NodeFlag } from './packet.js';

export class NodeTable implements Iterable<ClusterNode> {
  /** By ID. */
  private readonly nodes = new Map<string, ClusterNode>();
  /** The same nodes, for random sampling. */
  readonly list: ClusterNode[] = [];
  /** Ids that gossip may not bring back, and until when. */
  private readonly blacklisted = new Map<string, number>();

  get size(): number {
    return this.nodes.size;
  }

  [Symbol.iterator](): Iterator<ClusterNode> {
    return this.nodes.values();
  }

  get(id: string): ClusterNode | undefined {
    return this.nodes.get(id);
  }

  add(node: ClusterNode): void {
    this.nodes.set(node.id, node);
    this.list.push(node);
  }

  rename(node: ClusterNode, id: string): void {
    this.nodes.delete(node.id);
    node.id = id;
    this.nodes.set(id, node);
  }

  remove(node: ClusterNode): void {
    this.nodes.delete(node.id);
    this.list.splice(this.list.indexOf(node), 1);
    this.setPrimary(node, null);
    for (const replica of [...node.replicas]) this.setPrimary(replica, null);
    for (const other of this) other.failureReports.delete(node);
  }

  /** @param primary - Null for none: a new primary, or a replica whose primary is not known. */
  setPrimary(node: ClusterNode, primary: ClusterNode | null): void {
    const former = node.primary;
    if (former === primary) return;
    former?.replicas.delete(node);
    if (former?.replicas.size === 0) former.setFlag(NodeFlag.migrateTo, false);
    node.primary = primary;
    if (primary === null) return;
    const replicas = [...primary.replicas, node].sort((a, b) => (a.id < b.id ? -1 : 1));
    primary.replicas.clear();
    for (const replica of replicas) primary.replicas.add(replica);
    primary.setFlag(NodeFlag.migrateTo, true);
  }

  /** A primary with its first slot becomes a target of replica migration if any primary has replicas. */
  gotFirstSlot(node: ClusterNode): void {
    const areReplicasUsed = this.list.some(
      ({ isReplica, replicas }) => !isReplica && replicas.size > 0,
    );
    if (areReplicasUsed) node.setFlag(NodeFlag.migrateTo, true);
  }

  /** Keeps gossip from bringing back a node. */
  blacklist(id: string, untilMs: number): void {
    this.blacklisted.set(id, untilMs);
  }

  clearBlacklist(): void {
    this.blacklisted.clear();
  }

  /** The blacklisted IDs, each with its expiry. */
  blacklistAt(nowMs: number): ReadonlyMap<string, number> {
    for (const [id, untilMs] of this.blacklisted) if (untilMs <= nowMs) this.blacklisted.delete(id);
    return this.blacklisted;
  }

  /** The primaries that have slots: those who vote. */
  get voters(): readonly ClusterNode[] {
    return this.list.filter(({ isVotingPrimary }) => isVotingPrimary);
  }

  /** A majority of the primaries with slots. */
  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  /** Whether something is true of a majority of the voters. */
  isMajority(isTrueOf: (voter: ClusterNode) => boolean): boolean {
    let count = 0;
    for (const node of this.list) if (node.isVotingPrimary && isTrueOf(node)) count++;
    return count >= this.quorum;
  }

  /** The replicas of a primary that answer. */
  healthyReplicas({ replicas }: ClusterNode): readonly ClusterNode[] {
    return [...replicas].filter((replica) => !replica.isPfailOrFail);
  }
}

/** An ID has 40 bytes. */
const ID_WORDS = 10;

/** Ids of nodes, which are looked up as they stand in a packet: that needs no string. */
export class IdSet {
  /** A hash table with open addressing: the words of an ID in each place. No word of an ID is 0. */
  private readonly words: Int32Array;
  private readonly mask: number;

  constructor(ids: readonly string[]) {
    // At least half of the places stay empty.
    this.mask = 2 ** (33 - Math.clz32(ids.length)) - 1;
    this.words = new Int32Array((this.mask + 1) * ID_WORDS);
    const bytes = Buffer.from(ids.join(''), 'latin1');
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at < bytes.length; at += ID_WORDS * 4) {
      const place = this.placeOf(view, at);
      for (let i = 0; i < ID_WORDS; i++) this.words[place + i] = view.getInt32(at + i * 4, true);
    }
  }

  /** Whether the 40 bytes from `at` on are one of the IDs. */
  has(view: DataView, at: number): boolean {
    return this.words[this.placeOf(view, at)] !== 0;
  }

  /** The first word of the place that has an id, or else of the empty place where it belongs. */
  private placeOf(view: DataView, at: number): number {
    const { mask, words } = this;
    let hash = 0;
    for (let i = 0; i < ID_WORDS; i++) {
      hash = Math.imul(hash ^ view.getInt32(at + i * 4, true), 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    for (; ; hash++) {
      const place = (hash & mask) * ID_WORDS;
      let same = 0;
      while (same < ID_WORDS && words[place + same] === view.getInt32(at + same * 4, true)) same++;
      if (same === ID_WORDS || words[place] === 0) return place;
    }
  }
}
