/**
 * FAILOVER: this primary swaps roles with one of its replicas. Valkey: updateFailoverStatus.
 *
 * Writes are paused until a replica has acknowledged all of them. Then this server becomes its replica, and sends
 * `PSYNC ... FAILOVER`, which promotes it. Both have the same offset, so neither needs a full sync.
 */

import type { PrimaryAddress } from '../../replication/handshake.js';
import type { Replica } from '../../replication/replicas.js';
import type { ClientPause } from '../clients/pause.js';
import type { ServerContext } from '../context/context.js';
import type { PrimaryLink } from './replica/primary-link.js';
import type { Replication } from './replication.js';

/** As INFO names them. */
export type FailoverState = 'no-failover' | 'waiting-for-sync' | 'failover-in-progress';

export interface FailoverOptions {
  /** Null for any replica. */
  readonly target: PrimaryAddress | null;
  /** How long to wait for a replica; 0 means for ever. */
  readonly timeoutMs: number;
  /** FORCE: after the timeout, the target is promoted even if it lags. */
  readonly isForced: boolean;
}

export interface FailoverParts {
  readonly pause: ClientPause;
  readonly primaryLink: PrimaryLink;
  readonly replication: Replication;
}

export class Failover {
  state: FailoverState = 'no-failover';

  private readonly context: ServerContext;
  private readonly parts: FailoverParts;
  private options: FailoverOptions = { target: null, timeoutMs: 0, isForced: false };
  private beganAtMs = 0;
  /** The offset that a replica must have acknowledged. */
  private offset = 0;

  constructor(context: ServerContext, parts: FailoverParts) {
    this.context = context;
    this.parts = parts;
    context.cron.every('a failover', () => this.check());
  }

  replicaAt({ host, port }: PrimaryAddress): Replica | undefined {
    const { replication } = this.parts;
    return replication.replicas.all.find((replica) => {
      const found = replication.addressOf(replica);
      return found.address.toLowerCase() === host.toLowerCase() && found.port === port;
    });
  }

  begin(options: FailoverOptions): void {
    const { context, parts } = this;
    this.options = options;
    context.log.notice(`FAILOVER requested to ${this.targetName}.`);
    this.beganAtMs = context.peerClock.elapsedMs();
    this.state = 'waiting-for-sync';
    parts.pause.begin('failover', 'write');
    this.offset = parts.replication.offset;
    parts.replication.sendGetack();
  }

  /** As the log names it. */
  private get targetName(): string {
    const { target } = this.options;
    return target === null ? 'any replica' : `${target.host}:${target.port}`;
  }

  private check(): void {
    if (this.state !== 'waiting-for-sync' || !this.context.dataset.isSettled) return;
    const { log, peerClock } = this.context;
    const { isForced, target, timeoutMs } = this.options;
    if (timeoutMs > 0 && peerClock.elapsedMs() - this.beganAtMs >= timeoutMs) {
      if (!isForced || target === null) {
        return this.abort('Replica never caught up before timeout');
      }
      log.notice(`FAILOVER to ${this.targetName} time out exceeded, failing over.`);
      return this.demoteTo(target);
    }
    const { replication } = this.parts;
    const candidates = target === null ? replication.replicas.all : [this.replicaAt(target)];
    const synced = candidates.find((one) => one?.hasLoaded && one.ackOffset >= this.offset);
    if (synced === undefined) return;
    const { address, port } = replication.addressOf(synced);
    log.notice(`Failover target ${address}:${port} is synced, failing over.`);
    this.demoteTo({ host: address, port });
  }

  private demoteTo(target: PrimaryAddress): void {
    this.options = { ...this.options, target };
    this.state = 'failover-in-progress';
    this.parts.primaryLink.setPrimary(target);
  }

  /** The target has answered whether it has taken over. */
  answered(hasTakenOver: boolean): void {
    if (this.state !== 'failover-in-progress') return;
    if (!hasTakenOver) return this.abort('Failover target rejected psync request');
    this.end();
    this.context.lifecycle.failoverCompleted();
  }

  /** Aborts the failover: this server stays a primary, or becomes one again. Valkey: abortFailover. */
  abort(reason: string): void {
    this.context.log.notice(`FAILOVER to ${this.targetName} aborted: ${reason}`);
    if (this.state === 'failover-in-progress') this.parts.primaryLink.promote();
    this.end();
  }

  private end(): void {
    this.state = 'no-failover';
    this.parts.pause.end('failover');
  }
}
