/** One run of FT.AGGREGATE, on this server or on all shards. A cursor suspends it between two pages. */
import type { Steps } from '../module.js';
import type { AggregatePlan } from './aggregate/parser.js';
import { Pipeline } from './aggregate/pipeline.js';
import { loadRows } from './aggregate/rows.js';
import { type Gather, gatherRows } from './cluster/split-query.js';
import type { QueryScope } from './query/matches.js';

export class Aggregation {
  readonly scope: QueryScope;
  readonly plan: AggregatePlan;
  /** The arguments after the name of the index. */
  readonly words: readonly string[];
  readonly pipeline: Pipeline;
  /** Null if this server answers alone. It acts for one request, so each read of a cursor replaces it. */
  gather: Gather | null;

  constructor(
    scope: QueryScope,
    plan: AggregatePlan,
    words: readonly string[],
    gather: Gather | null,
  ) {
    this.scope = scope;
    this.plan = plan;
    this.words = words;
    this.gather = gather;
    this.pipeline = new Pipeline(plan.stages, scope.index.keyspace.heap);
  }

  /** Produces the pipeline's results. */
  *run(): Steps<void> {
    const { pipeline, plan, scope } = this;
    const gather: Gather = (...request) => (this.gather as Gather)(...request);
    if (this.gather === null) yield* loadRows(scope, plan, pipeline);
    else yield* gatherRows(gather, plan, scope.index.keyspace.heap, pipeline);
    yield* pipeline.end();
  }
}
