/** The search module on a node of a cluster: what its commands do there, and what other nodes ask of it. */

import type { Steps } from '../../../api/module.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { slotRanges } from '../../../datatypes/keyspace/slot-set.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { SlotRange } from '../../../protocol/slots.js';
import type { Call, ModuleHost } from '../../built-in.js';
import type { CallerFor, ModuleCluster, ModulePeer } from '../../peers.js';
import { countsOf, type IndexCounts } from '../index/info.js';
import type { Registry } from '../index/registry.js';
import type { SearchIndex } from '../index/search-index.js';
import type { QueryScope } from '../query/matches.js';
import { failure } from '../syntax/arguments.js';
import { SEARCH_1_3 } from '../syntax/edition.js';
import { OK, type PendingReply } from '../syntax/replies.js';
import { MAX_TIMEOUT_MS, type SearchSettings } from '../syntax/settings.js';
import { askAll } from './asking.js';
import { type CatalogEntry, isSameDefinition } from './catalog.js';
import { CANNOT_WAIT, FanOut, slotsOf } from './fan-out.js';
import { CatalogGossip, type CatalogMessage } from './gossip.js';
import { KeptMatches } from './kept-matches.js';
import { type IndexMessage, noAnswer, partsOf } from './messages.js';
import { answerAboutIndex, deleteOwnDocuments, type ShardParts } from './shard.js';
import { KeyFilter, type Share, sharesOf } from './shares.js';
import type { Gather } from './split-query.js';

export class SearchCluster implements ModulePeer {
  readonly gossip: CatalogGossip;
  readonly kept: KeptMatches;
  private readonly parts: ShardParts;

  constructor(host: ModuleHost<SearchSettings>, cluster: ModuleCluster, registry: Registry) {
    this.gossip = new CatalogGossip(host, cluster, registry);
    this.kept = new KeptMatches(host.keyspace);
    this.parts = { host, cluster, registry, gossip: this.gossip, kept: this.kept };
  }

  answer(body: string, callerFor: CallerFor): Steps<readonly string[]> {
    const message = JSON.parse(body) as CatalogMessage | IndexMessage;
    if (message.type === 'entries') return this.gossip.answer(message);
    return answerAboutIndex(this.parts, message, callerFor);
  }

  changed(): void {
    this.gossip.update();
  }

  digest(): string | null {
    return this.gossip.digest();
  }

  reset(): void {
    this.gossip.reset();
  }

  /**
   * Runs a command that changes indexes or aliases, and replies OK when the other nodes have the change.
   *
   * @param superseded - The reply if another node has changed the same name at the same time, and won.
   */
  define(call: Call, command: () => void, superseded?: Refusal): void {
    const { cluster, gossip, host } = this.parts;
    if (call.mustObey || !cluster.isServing || !cluster.state.myself.isPrimary) {
      command();
      gossip.indexesChanged();
      return OK(call.reply);
    }
    const entries = gossip.record(call.db, command);
    if (!call.mayBlock) return OK(call.reply);
    function* steps(): Steps<PendingReply> {
      const stands = yield* gossip.announce(entries);
      return stands || superseded === undefined ? OK : (reply) => reply.error(superseded);
    }
    host.replyInSteps(call, steps());
  }

  /** Returns what runs the query of a call on all shards. */
  gatherer(call: Call, scope: QueryScope, words: readonly string[]): Gather {
    const { cluster, host } = this.parts;
    const [caller, mayWait, isProfiled] = [
      host.callerOf(call),
      call.mayBlock,
      call.is(0, 'ft.profile'),
    ];
    return (split, statistics, slots) => {
      const { kind, query } = split;
      let index: CatalogEntry | undefined;
      const requestFor = (share: Share) => {
        index ??= this.entryOf(scope.index);
        const message: IndexMessage = {
          type: 'query',
          index,
          kind,
          isProfiled,
          words,
          share,
          fetchedSlots: slots,
          wantedParts: split.wantedParts,
          emulate: host.emulate,
          alwaysRanks: scope.alwaysRanks,
          addsScores: host.emulation.has(SEARCH_1_3),
          ...(statistics && { statistics }),
        };
        return { body: JSON.stringify(message), caller, timeoutMs: query.timeoutMs };
      };
      return new FanOut({
        cluster,
        scope: this.kept.scopeFor(
          cluster.state,
          { ...scope, ...(statistics && { statistics }) },
          words,
          slots,
        ),
        split,
        mayWait,
        requestFor,
      }).run(slots);
    };
  }

  /** For LOCALONLY: leaves out keys that are on their way here, or about to be deleted. */
  localScope(scope: QueryScope): QueryScope {
    const { myself, slots } = this.parts.cluster.state;
    const importing = [...slots.importing.keys()].map((slot): SlotRange => [slot, slot]);
    const served = [...slotRanges((myself.primary ?? myself).slots), ...importing];
    const { accepts } = new KeyFilter(scope.index.database, { served, passed: [] }, []);
    return { ...scope, ...(accepts && { accepts }) };
  }

  /** FT.INFO PRIMARY and CLUSTER. */
  info(
    call: Call,
    index: SearchIndex,
    mode: 'PRIMARY' | 'CLUSTER',
    allowsSomeShards: boolean,
    answerOf: (counts: IndexCounts[]) => PendingReply,
  ): void {
    const { cluster, host } = this.parts;
    const nodes = cluster.state.nodes.list.filter((node) =>
      mode === 'CLUSTER' ? !node.isInHandshake : node.isVotingPrimary,
    );
    const asked = this.ask(
      call,
      nodes,
      { type: 'info', index: this.entryOf(index) },
      host.settings['ft-info-timeout-ms'],
    );
    const counts = nodes.some((node) => node.isMyself) ? [countsOf(index)] : [];
    function* steps(): Steps<PendingReply> {
      for (const [node, parts] of yield* asked()) {
        if (typeof parts !== 'string')
          counts.push(...parts.map((part): IndexCounts => JSON.parse(part)));
        else if (!allowsSomeShards) throw noAnswer(node, parts);
      }
      return answerOf(counts);
    }
    host.replyInSteps(call, steps());
  }

  /** Whether the keys of an index can be on other nodes. */
  isSpread(index: SearchIndex): boolean {
    return this.ownersOf(index).some((node) => !node.isMyself);
  }

  /** FT.DROPINDEX with DD. No key is deleted unless all shards answer, and allow the caller to. */
  dropWithDocuments(call: Call, index: SearchIndex): void {
    const { parts } = this;
    const { gossip, host, registry } = parts;
    const [nodes, entry] = [this.ownersOf(index), this.entryOf(index)];
    const rounds = [true, false].map((isTrial) =>
      this.ask(call, nodes, { type: 'delete', index: entry, isTrial }, MAX_TIMEOUT_MS),
    );
    function* steps(): Steps<PendingReply> {
      for (const asked of rounds) {
        for (const [node, answer] of yield* asked()) {
          if (typeof answer === 'string') throw noAnswer(node, answer, '');
        }
      }
      yield* deleteOwnDocuments(parts, index);
      const names = [...registry.aliasesOf(index), entry.name];
      const nowMs = host.keyspace.clock.now();
      yield* gossip.announce(
        names.map((name) => gossip.catalog.change(entry.database, name, null, nowMs)),
      );
      return OK;
    }
    host.replyInSteps(call, steps());
  }

  private ownersOf({ schema }: SearchIndex): ClusterNode[] {
    const { state } = this.parts.cluster;
    return sharesOf(state, slotsOf(schema)).flatMap(({ node }) => state.nodes.get(node) ?? []);
  }

  /** Returns what asks the other nodes among these: each comes back with its answer, or the reason for none. */
  private ask(call: Call, nodes: readonly ClusterNode[], message: IndexMessage, timeoutMs: number) {
    const { cluster, host } = this.parts;
    const others = nodes.filter((node) => !node.isMyself);
    if (others.length > 0 && !call.mayBlock) throw failure(CANNOT_WAIT);
    const request = { body: JSON.stringify(message), caller: host.callerOf(call), timeoutMs };
    return function* (): Steps<[ClusterNode, readonly string[] | string][]> {
      const outcomes = yield* askAll(
        cluster,
        others.map((node) => [node, request]),
      );
      return outcomes.map((outcome, i) => [others[i] as ClusterNode, partsOf(outcome)]);
    };
  }

  /** A replica can have an index before the catalog has. Version 0 replaces nothing at other nodes. */
  private entryOf({ database, schema }: SearchIndex): CatalogEntry {
    const [meaning, known] = [
      this.gossip.definitions.wordsOf(schema),
      this.gossip.catalog.get(database.id, schema.name),
    ];
    if (known !== undefined && isSameDefinition(known.meaning, meaning)) return known;
    return { database: database.id, name: schema.name, version: 0, meaning };
  }
}
