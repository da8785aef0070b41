/** The commands that take a query. */

import { wrongArity } from '../../protocol/refusals/common.js';
import type { Call, ModuleCommandSpec, ReplyWriter, Steps, TimeLimit } from '../module.js';
import { indexAt, READS, type SearchCommand, searchCommand, wordsFrom } from './access.js';
import { Aggregation } from './aggregation.js';
import { type Gather, gatherStatistics, splitSearch } from './cluster/split-query.js';
import { aggregateArgs, profileArgs, searchArgs } from './command-args.js';
import type { IndexUse } from './dialects/dialect.js';
import type { ReplyTarget } from './query/list-reply.js';
import type { QueryScope } from './query/matches.js';
import type { Query } from './query/query.js';
import { runSearch, type SearchPlan } from './query/search.js';
import type { SearchHost, SearchState } from './state.js';
import { ArgumentReader, failure } from './syntax/arguments.js';
import type { PendingReply } from './syntax/replies.js';

interface Outcome {
  readonly answer: PendingReply;
  /** The documents that matched, and the hits or rows of the reply. */
  readonly matchCount: number;
  readonly resultCount: number;
}

/** A parsed request. */
interface QueryJob {
  readonly query: Query;
  /** The arguments after the name of the index, which other shards parse for themselves. */
  readonly words: readonly string[];
  /** @param gather - Null if this server answers alone. */
  run(scope: QueryScope, gather: Gather | null): Steps<Outcome>;
}

/** What a query needs of its request, which ends before the steps do. */
interface Asker {
  readonly state: SearchState;
  readonly target: ReplyTarget;
}

export function targetOf(call: Call): ReplyTarget {
  return { keyspace: call.keyspace, resp: call.reply.resp };
}

function searchJob(asker: Asker, scope: QueryScope, words: readonly string[]): QueryJob {
  const plan = asker.state.dialect.parseSearch(scope, words);
  return {
    query: plan.query,
    words,
    run: (where, gather) => searchSteps(asker, where, plan, gather),
  };
}

function* searchSteps(
  { state, target }: Asker,
  scope: QueryScope,
  plan: SearchPlan,
  gather: Gather | null,
): Steps<Outcome> {
  const result = yield* gather === null
    ? runSearch(scope, plan)
    : gather(splitSearch(plan), yield* gatherStatistics(gather, 'SEARCH_STATISTICS', plan.query));
  const answer = yield* state.dialect.searchReply(target, plan, result);
  return { answer, matchCount: result.total, resultCount: result.hits.length };
}

function aggregateJob(asker: Asker, scope: QueryScope, words: readonly string[]): QueryJob {
  const plan = asker.state.dialect.parseAggregate(scope, words);
  return {
    query: plan.query,
    words,
    run: (where, gather) => aggregateSteps(asker, new Aggregation(where, plan, words, gather)),
  };
}

function* aggregateSteps({ state, target }: Asker, aggregation: Aggregation): Steps<Outcome> {
  const { pipeline, plan } = aggregation;
  if (plan.cursor !== null) {
    const page = yield* state.cursors.read(target, state.cursors.create(aggregation, plan.cursor));
    return { ...page, matchCount: pipeline.matchCount };
  }
  yield* aggregation.run();
  const answer = yield* state.dialect.rowsReply(target, plan, pipeline.results);
  return { answer, matchCount: pipeline.matchCount, resultCount: pipeline.results.length };
}

/** With SOMESHARDS, TIMEOUT is the time of the shards. This is that for making a result of their answers. */
const MERGE_MS = 10_000;
export const TIMED_OUT = failure('Search operation cancelled due to timeout');
const NOT_READY = failure(
  'Index is still being built, and a transaction or script cannot wait for it',
);

export function scopeOf(
  call: Call,
  host: SearchHost,
  state: SearchState,
  use: IndexUse = 'query',
): QueryScope {
  return { index: indexAt(call, 1, host, state, use), settings: host.settings };
}

/** @param answerOf - Makes the reply of the outcome. */
function answerQuery(
  call: Call,
  host: SearchHost,
  state: SearchState,
  parse: (asker: Asker, scope: QueryScope) => QueryJob,
  answerOf = (outcome: Outcome) => outcome.answer,
): void {
  const { requests } = state;
  requests.started++;
  const scope = scopeOf(call, host, state);
  const { query, run, words } = parse({ state, target: targetOf(call) }, scope);
  if (
    !call.mayBlock &&
    !call.clock.isMovedByHand &&
    scope.index.unscannedKeys > host.settings['backfill-batch-size']
  ) {
    throw NOT_READY;
  }
  requests[query.knn === null ? 'nonvector' : 'vector']++;
  if (query.knn !== null && query.filter.kind !== 'all') requests.hybrid++;
  const { peer } = state;
  const gather = peer === undefined || query.isLocalOnly ? null : peer.gatherer(call, scope, words);
  const where = peer !== undefined && query.isLocalOnly ? peer.localScope(scope) : scope;
  host.replyInSteps(
    call,
    counted(requests, run(where, gather), answerOf),
    timeLimitOf(query, gather),
  );
}

export function timeLimitOf(query: Query, gather: Gather | null): TimeLimit {
  const isPartial = gather !== null && query.allowsSomeShards;
  const timeoutMs = isPartial
    ? query.timeoutMs * (query.scorer === null ? 1 : 2) + MERGE_MS
    : query.timeoutMs;
  return { timeoutMs, timedOut: TIMED_OUT };
}

function* counted(
  requests: SearchState['requests'],
  steps: Steps<Outcome>,
  answerOf: (outcome: Outcome) => PendingReply,
): Steps<PendingReply> {
  requests.running++;
  try {
    const outcome = yield* steps;
    requests.successful++;
    return answerOf(outcome);
  } finally {
    requests.running--;
  }
}

const QUERIES = { ...READS, flags: ['readonly', 'denyoom'] } as const;

const search = searchCommand(
  {
    name: 'FT.SEARCH',
    ...QUERIES,
    args: searchArgs('valkey'),
    redisArgs: searchArgs('redis'),
    summary: 'Finds documents by text, tag, numeric range or vector similarity.',
  },
  (call, host, state) =>
    answerQuery(call, host, state, (asker, scope) => searchJob(asker, scope, wordsFrom(call, 2))),
);

const aggregate = searchCommand(
  {
    name: 'FT.AGGREGATE',
    ...QUERIES,
    args: aggregateArgs('valkey'),
    redisArgs: aggregateArgs('redis'),
    summary: 'Runs a query, then groups, transforms, filters or sorts the matches.',
  },
  (call, host, state) =>
    answerQuery(call, host, state, (asker, scope) =>
      aggregateJob(asker, scope, wordsFrom(call, 2)),
    ),
);

/** The profile is short, so LIMITED leaves nothing out. */
const profile = searchCommand(
  {
    name: 'FT.PROFILE',
    ...QUERIES,
    args: profileArgs('valkey'),
    redisArgs: profileArgs('redis'),
    summary: 'Runs a query and returns its reply with timings.',
  },
  (call, host, state) => {
    const { clock } = call;
    const startMs = clock.elapsedMs();
    let parsedMs = startMs;
    const parse = (asker: Asker, scope: QueryScope) => {
      const words = new ArgumentReader(wordsFrom(call, 2));
      const makeJob = words.choice(['SEARCH', 'AGGREGATE']) === 'SEARCH' ? searchJob : aggregateJob;
      words.accept('LIMITED');
      words.choice(['QUERY']);
      const job = makeJob(asker, scope, words.take(words.remaining));
      parsedMs = clock.elapsedMs();
      return job;
    };
    answerQuery(call, host, state, parse, ({ answer, matchCount, resultCount }) => {
      return state.dialect.profileReply(answer, {
        'parse.time': parsedMs - startMs,
        'query.time': clock.elapsedMs() - parsedMs,
        'all.count': matchCount,
        'result.count': resultCount,
      });
    });
  },
);

function explainer(
  spec: Pick<ModuleCommandSpec, 'name' | 'summary'>,
  write: (reply: ReplyWriter, lines: string[]) => void,
): SearchCommand {
  const syntax = { args: searchArgs('valkey'), redisArgs: searchArgs('redis') };
  return searchCommand({ ...spec, ...READS, ...syntax }, (call, host, state) => {
    if (call.argc < 3) throw wrongArity(spec.name);
    const scope = scopeOf(call, host, state, 'explanation');
    const { dialect } = state;
    write(call.reply, dialect.explain(dialect.parseSearch(scope, wordsFrom(call, 2)).query));
  });
}

export const QUERY_COMMANDS: readonly SearchCommand[] = [
  search,
  aggregate,
  profile,
  explainer({ name: 'FT.EXPLAIN', summary: 'Shows how a query is parsed.' }, (reply, lines) =>
    reply.latin1(`${lines.join('\n')}\n`),
  ),
  explainer(
    { name: 'FT.EXPLAINCLI', summary: 'Like FT.EXPLAIN, but returns an array of lines.' },
    (reply, lines) => {
      reply.array(lines.length);
      for (const line of lines) reply.latin1(line);
    },
  ),
];
