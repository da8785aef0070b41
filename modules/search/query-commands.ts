/** The commands that take a query. */
import { wrongArity } from '../../protocol/refusals/common.js';
import type { Call, ReplyWriter, Steps } from '../module.js';
import { indexAt, type SearchCommand, searchCommand, wordsFrom } from './access.js';
import { type AggregatePlan, parseAggregate } from './aggregate/parser.js';
import { loadRows, rowsReply } from './aggregate/rows.js';
import { runStages } from './aggregate/stages.js';
import { type Gather, splitAggregate, splitSearch } from './cluster/split-query.js';
import { explain } from './query/explain.js';
import type { QueryScope } from './query/matches.js';
import type { Query } from './query/query.js';
import { parseSearch, runSearch, type SearchPlan, searchReply } from './query/search.js';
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

function searchJob(scope: QueryScope, words: readonly string[]): QueryJob {
  const plan = parseSearch(scope, words);
  return { query: plan.query, words, run: (where, gather) => searchSteps(where, plan, gather) };
}

function* searchSteps(scope: QueryScope, plan: SearchPlan, gather: Gather | null): Steps<Outcome> {
  const result = yield* gather === null ? runSearch(scope, plan) : gather(splitSearch(plan));
  const answer = yield* searchReply(scope.index.keyspace.arena, plan, result);
  return { answer, matchCount: result.total, resultCount: result.hits.length };
}

function aggregateJob(scope: QueryScope, words: readonly string[]): QueryJob {
  const plan = parseAggregate(scope, words);
  return { query: plan.query, words, run: (where, gather) => aggregateSteps(where, plan, gather) };
}

function* aggregateSteps(
  scope: QueryScope,
  plan: AggregatePlan,
  gather: Gather | null,
): Steps<Outcome> {
  const loaded = yield* gather === null ? loadRows(scope, plan) : gather(splitAggregate(plan));
  const rows = yield* runStages(plan.stages, loaded);
  const answer = yield* rowsReply(scope.index.keyspace.arena, plan, rows);
  return { answer, matchCount: loaded.length, resultCount: rows.length };
}

/** With SOMESHARDS, TIMEOUT is the time of the shards. This is that for making a result of their answers. */
const MERGE_MS = 10_000;
const TIMED_OUT = failure('Search operation cancelled due to timeout');
const NOT_READY = failure(
  'Index is still being built, and a transaction or script cannot wait for it',
);

function scopeOf(call: Call, host: SearchHost, state: SearchState): QueryScope {
  return { index: indexAt(call, 1, host, state), settings: host.settings };
}

/** @param answerOf - Makes the reply of the outcome. */
function answerQuery(
  call: Call,
  host: SearchHost,
  state: SearchState,
  parse: (scope: QueryScope) => QueryJob,
  answerOf = (outcome: Outcome) => outcome.answer,
): void {
  const { requests } = state;
  requests.started++;
  const scope = scopeOf(call, host, state);
  const { query, run, words } = parse(scope);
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
  const isPartial = gather !== null && query.allowsSomeShards;
  const timeoutMs = query.timeoutMs + (isPartial ? MERGE_MS : 0);
  const steps = counted(requests, run(where, gather), answerOf);
  host.replyInSteps(call, steps, { timeoutMs, timedOut: TIMED_OUT });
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

function queryCommand(name: string, run: SearchCommand['run']): SearchCommand {
  return searchCommand(name, ['readonly', 'denyoom'], ['read', 'slow'], run);
}

const search = queryCommand('FT.SEARCH', (call, host, state) =>
  answerQuery(call, host, state, (scope) => searchJob(scope, wordsFrom(call, 2))),
);

const aggregate = queryCommand('FT.AGGREGATE', (call, host, state) =>
  answerQuery(call, host, state, (scope) => aggregateJob(scope, wordsFrom(call, 2))),
);

/** `FT.PROFILE index SEARCH|AGGREGATE [LIMITED] QUERY query …`. The profile is short, so LIMITED leaves nothing out. */
const profile = queryCommand('FT.PROFILE', (call, host, state) => {
  const { clock } = call;
  const startMs = clock.elapsedMs();
  let parsedMs = startMs;
  const parse = (scope: QueryScope) => {
    const words = new ArgumentReader(wordsFrom(call, 2));
    const makeJob = words.choice(['SEARCH', 'AGGREGATE']) === 'SEARCH' ? searchJob : aggregateJob;
    words.accept('LIMITED');
    words.choice(['QUERY']);
    const job = makeJob(scope, words.take(words.remaining));
    parsedMs = clock.elapsedMs();
    return job;
  };
  answerQuery(call, host, state, parse, ({ answer, matchCount, resultCount }) => {
    const figures = Object.entries({
      'parse.time': parsedMs - startMs,
      'query.time': clock.elapsedMs() - parsedMs,
      'all.count': matchCount,
      'result.count': resultCount,
    });
    return (reply) => {
      reply.array(2);
      answer(reply);
      reply.map(figures.length);
      for (const [name, value] of figures) {
        reply.latin1(name);
        reply.double(value);
      }
    };
  });
});

function explainer(
  name: string,
  write: (reply: ReplyWriter, lines: string[]) => void,
): SearchCommand {
  return searchCommand(name, ['readonly'], ['read', 'slow'], (call, host, state) => {
    if (call.argc < 3) throw wrongArity(name);
    // GLIDE expects these words of the two commands.
    if (state.registry.find(call.db, call.text(1)) === undefined) {
      throw failure(`ERR Index not found in database ${call.db.id}: '${call.text(1)}'`);
    }
    write(call.reply, explain(parseSearch(scopeOf(call, host, state), wordsFrom(call, 2)).query));
  });
}

export const QUERY_COMMANDS: readonly SearchCommand[] = [
  search,
  aggregate,
  profile,
  explainer('FT.EXPLAIN', (reply, lines) => reply.latin1(`${lines.join('\n')}\n`)),
  explainer('FT.EXPLAINCLI', (reply, lines) => {
    reply.array(lines.length);
    for (const line of lines) reply.latin1(line);
  }),
];
