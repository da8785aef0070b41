/** A whole cluster inside a test's process. */

import { type Clock, ManualClock, SystemClock, sleep } from '../../../datatypes/clock.js';
import { keySlot, SLOT_COUNT, type SlotRange } from '../../../datatypes/keyspace/slots.js';
import {
  A_STRING,
  AN_ARRAY,
  check,
  type Requirement,
  wholeNumber,
} from '../../../protocol/checks.js';
import { ReplyError, type ReplyValue } from '../../../protocol/reply-decoder.js';
import type { RequestArgument } from '../../../protocol/request-writer.js';
import type { LocalNetwork } from '../network/local-network.js';
import type { ValkeyServer } from '../valkey-server.js';
import { disagreement } from './agreement.js';
import { clusterOf } from './begin.js';
import { moveSlots } from './move-slots.js';

/** A request that is sent on is sent this many times at most. */
const MAX_REDIRECTS = 16;
/** How much the clock is moved between two looks at the nodes: they do their work ten times a second. */
const STEP_MS = 100;
/** Real time between two looks. */
const WAIT_MS = 5;
/** After a cut, nodes agree within 5 node timeouts and 10 s. */
const MAX_TIMEOUTS = 5;
const MAX_MS = 10_000;

function slotOf(key: string): number {
  const bytes = Buffer.from(key);
  return keySlot(bytes, 0, bytes.length);
}

/** The nodes of a cluster, as `createCluster` returns them. */
export class ValkeyCluster<C extends Clock = Clock> {
  /** At first the primaries in the order of their slots, then a replica of each, then the next replica of each. */
  readonly nodes: readonly ValkeyServer<C>[];
  readonly clock: C;
  /** What the nodes reach each other by: a test can delay and cut it. Clients are not affected. */
  readonly network: LocalNetwork;

  constructor(nodes: readonly ValkeyServer<C>[], clock: C, network: LocalNetwork) {
    this.nodes = nodes;
    this.clock = clock;
    this.network = network;
  }

  /** The URL of the first node that is not closed. Clients learn of the others from it. */
  get url(): string {
    const [node = this.nodes[0]] = this.open;
    return (node as ValkeyServer).url;
  }

  /** The nodes that are not closed. */
  private get open(): readonly ValkeyServer<C>[] {
    return this.nodes.filter(({ engine }) => !engine.clients.isClosed);
  }

  /** The node that has heard most of the others: after a failover, one that knows of it. */
  private get informed(): ValkeyServer<C> {
    const rank = (node: ValkeyServer) => {
      const { currentEpoch, isUp } = clusterOf(node).state;
      return isUp ? currentEpoch + 1 : 0;
    };
    const [first, ...others] = this.open;
    if (first === undefined) throw new Error('Cannot use the cluster: all its nodes are closed');
    return others.reduce((best, node) => (rank(node) > rank(best) ? node : best), first);
  }

  /**
   * Runs one command for the test itself, at the node that serves its keys: see `ValkeyServer.call`. Without keys it
   * runs at any node.
   *
   * @throws {ReplyError} When the reply is an error, also when the cluster is down.
   */
  async call(...args: readonly RequestArgument[]): Promise<ReplyValue> {
    let node = this.informed;
    let isAsking = false;
    for (let i = 0; ; i++) {
      try {
        // No other request comes between the two: both are sent before this function waits.
        if (isAsking) void node.call('ASKING');
        return await node.call(...args);
      } catch (error) {
        const [, word, port] = /^(MOVED|ASK) \d+ .*:(\d+)$/.exec((error as Error).message) ?? [];
        const next = this.nodes.find((other) => other.port === Number(port));
        if (!(error instanceof ReplyError) || next === undefined || i === MAX_REDIRECTS) {
          throw error;
        }
        node = next;
        isAsking = word === 'ASK';
      }
    }
  }

  /**
   * The primary that serves a key.
   *
   * @throws {Error} When no node serves it.
   */
  primaryOf(key: string): ValkeyServer<C> {
    check('find a node', 'the key', A_STRING, key);
    const slot = slotOf(key);
    const owner = clusterOf(this.informed).state.slots.ownerOf(slot);
    const found = this.nodes.find((node) => clusterOf(node).state.self.id === owner?.id);
    if (found === undefined) throw new Error(`No node serves the slot ${slot} of ${key}`);
    return found;
  }

  /** The replicas of a primary, without those that are closed. */
  replicasOf(primary: ValkeyServer): readonly ValkeyServer<C>[] {
    check('find replicas', 'the primary', this.aNode, primary);
    const { id } = clusterOf(primary).state.self;
    return this.open.filter((node) => clusterOf(node).state.self.primary?.id === id);
  }

  /**
   * Has a replica take over from its primary, as CLUSTER FAILOVER does: no write is lost. A manual clock is moved until
   * that is done.
   *
   * @param node - The replica, or a primary: then it is one of its replicas.
   * @returns The new primary.
   * @throws {ReplyError} When it cannot take over.
   */
  async failover(node: ValkeyServer): Promise<ValkeyServer<C>> {
    check('fail over', 'the node', this.aNode, node);
    const isReplica = clusterOf(node).state.self.isReplica;
    const [replica] = isReplica ? [node as ValkeyServer<C>] : this.replicasOf(node);
    if (replica === undefined) throw new Error('Cannot fail over: the primary has no replica');
    await replica.call('CLUSTER', 'FAILOVER');
    await this.until(() =>
      clusterOf(replica).state.self.isPrimary ? null : 'the replica has not taken over',
    );
    await this.settled();
    return replica;
  }

  /**
   * Moves slots with their keys to a primary, as `valkey-cli --cluster reshard` does. Clients can go on meanwhile.
   *
   * @param slots - Pairs of a first and a last slot, and keys, which stand for their slots: `[[0, 99], 'user:1']`.
   */
  async moveSlots(slots: readonly (SlotRange | string)[], to: ValkeyServer): Promise<void> {
    check('move slots', 'the target', this.aNode, to);
    check('move slots', 'the slots', AN_ARRAY, slots);
    const ranges = slots.map((one): SlotRange => {
      if (typeof one !== 'string') return one;
      const slot = slotOf(one);
      return [slot, slot];
    });
    for (const [first, last] of ranges) {
      check('move slots', 'the first slot', wholeNumber(0, SLOT_COUNT - 1), first);
      check('move slots', 'the last slot', wholeNumber(first, SLOT_COUNT - 1), last);
    }
    await moveSlots(this.open, ranges, to);
    await this.settled();
  }

  /**
   * Resolves when all nodes agree on who serves which slots, and all replicas are in sync. A manual clock is moved
   * until then.
   *
   * @param nodes - Those that have to agree. Default: all that are not closed. In the eyes of these, others have failed.
   * @throws {Error} When it takes too long. The message says why.
   */
  async settled(nodes: readonly ValkeyServer[] = this.open): Promise<void> {
    check('wait for nodes', 'the nodes', AN_ARRAY, nodes);
    for (const node of nodes) check('wait for nodes', 'each node', this.aNode, node);
    await this.until(() => disagreement(nodes));
    const replicas = nodes.filter((node) => clusterOf(node).state.self.isReplica);
    await Promise.all(replicas.map((replica) => replica.inSync()));
  }

  /** Looks again and again, and lets time pass, until there is no obstacle. */
  private async until(obstacle: () => string | null): Promise<void> {
    const real = new SystemClock();
    const { clusterNodeTimeout } = this.informed.engine.context.config.values;
    const longestMs = MAX_TIMEOUTS * clusterNodeTimeout + MAX_MS;
    const startMs = this.clock.elapsedMs();
    for (let found = obstacle(); found !== null; found = obstacle()) {
      if (this.clock.elapsedMs() - startMs > longestMs) {
        throw new Error(`The cluster has not settled after ${longestMs} ms: ${found}`);
      }
      if (this.clock instanceof ManualClock) await this.clock.advance(STEP_MS);
      else await sleep(real, WAIT_MS);
    }
  }

  private get aNode(): Requirement {
    const { nodes } = this;
    return {
      what: 'a node of the cluster',
      fits: (value) => nodes.includes(value as ValkeyServer<C>),
    };
  }

  /** Closes all nodes. */
  async close(): Promise<void> {
    await Promise.all(this.open.map((node) => node.close()));
  }

  /** Closes the cluster at the end of a block with `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
