/**
 * What a request demands of the server: whether it writes, needs memory, may run on old data. The state of the server
 * decides whether it gets that.
 */
import type { Request } from '../../protocol/request.js';

export interface Demands {
  readonly isRead: boolean;
  readonly isWrite: boolean;
  /** Whether it is refused while memory is short. */
  readonly isDenyOom: boolean;
  /** Whether it may write, or be propagated without writing, like PUBLISH. */
  readonly mayReplicate: boolean;
  readonly runsWhileLoading: boolean;
  /** Whether it runs while data is loaded beside the old. */
  readonly runsWhileAsyncLoading: boolean;
  /** Whether it runs on a replica that must not serve old data. */
  readonly runsWhileStale: boolean;
}

/** What several requests demand together: EXEC runs all of a queue, or nothing. */
export class SumOfDemands implements Demands {
  isRead = false;
  isWrite = false;
  isDenyOom = false;
  mayReplicate = false;
  runsWhileLoading = true;
  runsWhileAsyncLoading = true;
  runsWhileStale = true;

  add(one: Demands): void {
    this.isRead ||= one.isRead;
    this.isWrite ||= one.isWrite;
    this.isDenyOom ||= one.isDenyOom;
    this.mayReplicate ||= one.mayReplicate;
    this.runsWhileLoading &&= one.runsWhileLoading;
    this.runsWhileAsyncLoading &&= one.runsWhileAsyncLoading;
    this.runsWhileStale &&= one.runsWhileStale;
  }
}

/** The conditions of EXEC read keys, so they are refused while the data is incomplete or stale. */
const OF_CONDITIONS: Demands = {
  ...new SumOfDemands(),
  isRead: true,
  runsWhileLoading: false,
  runsWhileStale: false,
};

/** The demands of a request of a client: for EXEC those of its queue and conditions, for scripts those that their flags name. */
export function demandsOf(
  client: { readonly transaction: { readonly demands: Demands } | null },
  entry: Demands & { readonly isExec: boolean; demandsOf(request: Request): Demands },
  request: Request,
): Demands {
  if (!entry.isExec || client.transaction === null) return entry.demandsOf(request);
  if (request.argc === 1) return client.transaction.demands;
  const sum = new SumOfDemands();
  sum.add(client.transaction.demands);
  sum.add(OF_CONDITIONS);
  return sum;
}
