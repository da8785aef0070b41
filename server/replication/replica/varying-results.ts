/**
 * Handles obeyed writes whose result depends on the server that runs them: see `Call.resultVaries`.
 *
 * valkey-ts propagates the results of these, but Valkey and Redis send the request. No replica can be sure to repeat what its
 * primary did, so this one gets the primary's data by a full sync. Until then its own result is a valid one: it stays fit for a
 * failover, and keeps following the stream.
 */
import type { Client } from '../../clients/state/client.js';
import type { ServerContext } from '../../context/context.js';
import { mayDiffer } from './primary-stream.js';

const TICK_MS = 100;
/** A program that sends such writes all the time keeps the link down for at most one part of the time in this many. */
const TIME_SHARE = 20;
/** The longest quiet time that is saved up for syncs in quick succession. */
const MAX_CREDIT_MS = 600_000;

interface ResyncingLink {
  readonly handshake: { readonly isPrimaryOwn: boolean };
  readonly fullSyncs: number;
  readonly isUp: boolean;
  forceFullResync(reason: string, isPaced: boolean): void;
}

export class VaryingResults {
  private readonly context: ServerContext;
  private readonly link: ResyncingLink;
  /** The command that calls for a full sync, and the number of those before it. */
  private pending: { readonly command: string; readonly fullSyncs: number } | null = null;
  /** When the link was dropped for such a sync; null once it is up again. */
  private droppedAtMs: number | null = null;
  private allowedAtMs = Number.NEGATIVE_INFINITY;
  /** The commands about which the log has warned. */
  private readonly warned = new Set<string>();

  constructor(context: ServerContext, link: ResyncingLink) {
    this.context = context;
    this.link = link;
    context.cron.every('results that may differ on the primary', () => this.tick(), TICK_MS);
  }

  report(command: string, client: Client): void {
    const { context, link } = this;
    // If that primary only passes the request on, its own full sync causes one here.
    if (client.isPrimary && link.handshake.isPrimaryOwn) return;
    if (client.isPrimary && !mayDiffer(context.config.values)) {
      this.pending = { command, fullSyncs: link.fullSyncs };
    } else if (!this.warned.has(command)) {
      this.warned.add(command);
      context.log.warning(
        `The result of a '${command}' may differ from that on the server that first ran it.`,
      );
    }
  }

  private tick(): void {
    const { context, link, pending } = this;
    if ((pending === null && this.droppedAtMs === null) || !link.isUp) return;
    const nowMs = context.peerClock.elapsedMs();
    if (this.droppedAtMs !== null) {
      const fromMs = Math.max(this.allowedAtMs, nowMs - MAX_CREDIT_MS);
      // The link may also have been down because the primary was.
      this.allowedAtMs = fromMs + TIME_SHARE * Math.min(nowMs - this.droppedAtMs, MAX_CREDIT_MS);
      this.droppedAtMs = null;
    }
    if (!context.isReplica || pending?.fullSyncs !== link.fullSyncs) this.pending = null;
    else if (nowMs >= this.allowedAtMs) {
      this.droppedAtMs = nowMs;
      link.forceFullResync(`the result of a '${pending.command}' may differ on the primary`, true);
    }
  }
}
