/** Runs one query on all shards that can have keys of its index. `shares.ts` tells how each key comes to count once. */

import type { Steps } from '../../../api/module.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { ClusterState } from '../../../cluster/state.js';
import type { HeapGuard } from '../../../datatypes/heap.js';
import { SLOT_COUNT, type SlotRange } from '../../../protocol/slots.js';
import type { ModuleCluster, PeerRequest } from '../../peers.js';
import { hashTagOf } from '../index/create.js';
import type { Schema } from '../index/schema.js';
import type { QueryScope } from '../query/matches.js';
import { finish } from '../store/work-budget.js';
import { failure } from '../syntax/arguments.js';
import { askAll } from './asking.js';
import { noAnswer, PARTIAL_HINT, partsOf } from './messages.js';
import { KeyFilter, planFor, type Share, sharesOf, slotOf } from './shares.js';
import { packItems, type ShardResult, type SplitQuery, unpackItems } from './split-query.js';

/** Nodes that disagree about a slot pass it back and forth. After the first rounds, each waits for them to agree. */
const QUICK_ROUNDS = 3;
const PAUSE_MS = 20;
const MAX_ROUNDS = 100;

export const CANNOT_WAIT = 'ERR A transaction or script cannot wait for other nodes';
const NO_OWNER = failure(`CLUSTERDOWN Not every hash slot has an agreed owner${PARTIAL_HINT}`);

export interface ShardAnswer<Item> extends ShardResult<Item> {
  readonly passed: readonly Share[];
}

/** The slots in which an index can have keys: one, if its prefixes have a hash tag. */
export function slotsOf({ prefixes }: Schema): SlotRange[] {
  const slots = new Set(
    prefixes.map((prefix) => (hashTagOf(prefix) === undefined ? -1 : slotOf(prefix))),
  );
  if (slots.has(-1)) return [[0, SLOT_COUNT - 1]];
  return [...slots].map((slot) => [slot, slot]);
}

/** Runs a query on this node's keys of a share. */
export function* answerShare<Item>(
  state: ClusterState,
  scope: QueryScope,
  split: SplitQuery<Item, unknown>,
  share: Share,
): Steps<ShardAnswer<Item>> {
  function* run(plan: ReturnType<typeof planFor>) {
    const filter = new KeyFilter(scope.index.database, plan, share.counted);
    const { accepts, fewKeys } = filter;
    const part =
      plan.served.length === 0
        ? { total: 0, items: [] }
        : yield* split.run({ ...scope, ...(accepts && { accepts, fewKeys }) });
    return { ...part, passed: filter.passed };
  }
  yield* scope.index.whileOpen(scope.index.catchUp());
  const plan = planFor(state, share);
  if (!plan.passed.some(({ isMigrated }) => isMigrated)) {
    const answer = yield* run(plan);
    if (JSON.stringify(plan) === JSON.stringify(planFor(state, share))) return answer;
  }
  // Keys that leave between two steps would be counted, and then be gone.
  return finish(run(planFor(state, share)));
}

export function* packAnswer<Item>(
  split: SplitQuery<Item, unknown>,
  { items, passed, total }: ShardAnswer<Item>,
  heap: HeapGuard,
): Steps<string[]> {
  const head = JSON.stringify({ total, passed });
  return [head, ...(yield* packItems(split, items, heap))];
}

export interface FanOutParts<Item, Result> {
  readonly cluster: ModuleCluster;
  readonly scope: QueryScope;
  readonly split: SplitQuery<Item, Result>;
  readonly mayWait: boolean;
  requestFor(share: Share): PeerRequest;
}

export class FanOut<Item, Result> {
  private readonly parts: FanOutParts<Item, Result>;
  /** Each with its first slot: in that order, unsorted pages are the same whichever node is asked. */
  private readonly answers: [slot: number, ShardAnswer<Item>][] = [];

  constructor(parts: FanOutParts<Item, Result>) {
    this.parts = parts;
  }

  *run([from, to]: SlotRange = [0, SLOT_COUNT - 1]): Steps<Result> {
    const { cluster, scope, split } = this.parts;
    const { state } = cluster;
    const slots = slotsOf(scope.index.schema).map(
      ([first, last]): SlotRange => [Math.max(first, from), Math.min(last, to)],
    );
    let shares = sharesOf(state, slots);
    for (let round = 0; shares.length > 0; round++) {
      if (round === MAX_ROUNDS) {
        this.miss(NO_OWNER);
        break;
      }
      if (round >= QUICK_ROUNDS) yield (wake) => cluster.after(PAUSE_MS, wake);
      const asked = this.answers.length;
      yield* this.ask(shares);
      shares = this.answers
        .slice(asked)
        .flatMap(([, { passed }]) => passed.flatMap((one) => this.known(one)));
    }
    return yield* split.merge(this.answers.sort(([a], [b]) => a - b).map(([, answer]) => answer));
  }

  /** A share for a node that this one does not know goes to the owners that it knows. */
  private known(share: Share): Share[] {
    const { state } = this.parts.cluster;
    if (state.nodes.get(share.node) !== undefined) return [share];
    return sharesOf(state, share.slots).map((one) => ({ ...one, counted: share.counted }));
  }

  private *ask(shares: readonly Share[]): Steps<void> {
    const { cluster, mayWait, requestFor, split } = this.parts;
    const { state } = cluster;
    const [own, others]: [Share[], [ClusterNode, Share][]] = [[], []];
    for (const share of shares) {
      const node = state.nodes.get(share.node);
      if (node?.isMyself) own.push(share);
      else if (node !== undefined) others.push([node, share]);
      else if (state.settings.requireFullCoverage) this.miss(NO_OWNER);
    }
    if (others.length > 0 && !mayWait) throw failure(`${CANNOT_WAIT}. LOCALONLY queries this one`);
    const outcomes = askAll(
      cluster,
      others.map(([node, share]) => [node, requestFor(share)]),
    );
    for (const share of own) yield* this.answerHere(share);
    for (const [i, outcome] of (yield* outcomes).entries()) {
      const [node, share] = others[i] as [ClusterNode, Share];
      const parts = partsOf(outcome);
      if (typeof parts === 'string') this.miss(noAnswer(node, parts));
      else {
        const [head = '', ...messages] = parts;
        const { passed, total } = JSON.parse(head);
        this.add(share, { passed, total, items: yield* unpackItems(split, messages) });
      }
    }
  }

  /** This node has as much time as the others. */
  private *answerHere(share: Share): Steps<void> {
    const { cluster, scope, split } = this.parts;
    const { clock } = scope.index.keyspace;
    const untilMs = clock.elapsedMs() + split.query.timeoutMs;
    const steps: Steps<ShardAnswer<Item> | null> = answerShare(cluster.state, scope, split, share);
    try {
      while (!split.query.allowsSomeShards || clock.elapsedMs() < untilMs) {
        const step = steps.next();
        if (step.done) return this.add(share, step.value as ShardAnswer<Item>);
        yield step.value;
      }
    } finally {
      steps.return(null);
    }
  }

  private add({ slots }: Share, answer: ShardAnswer<Item>): void {
    this.answers.push([slots[0]?.[0] ?? 0, answer]);
  }

  private miss(refusal: unknown): void {
    if (!this.parts.split.query.allowsSomeShards) throw refusal;
  }
}
