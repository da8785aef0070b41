/** The state of one slot migration, as CLUSTER GETSLOTMIGRATIONS shows it. */

import type { ServerContext } from '../../context/context.js';
import type { SlotRanges } from './ranges.js';

/** After FAILOVER-GRANTED, the source pauses writes for at least this long, in ms. */
export const MIN_GRANT_MS = 2000;

/** How a job ends. */
export type JobEnd = 'success' | 'cancelled' | 'failed';

type ExportState =
  | 'connecting'
  | 'sending-auth-command'
  | 'reading-auth-response'
  | 'sending-establish-command'
  | 'reading-establish-response'
  | 'waiting-to-snapshot'
  | 'snapshotting'
  | 'replicating'
  | 'waiting-to-pause'
  | 'failover-paused'
  | 'failover-granted';

export type ImportState =
  | 'waiting-for-ack'
  | 'receiving-snapshot'
  | 'waiting-for-paused'
  | 'failover-requested'
  | 'failover-granted'
  | 'cleaning-up'
  | 'occurring-on-primary';

export type JobState = ExportState | ImportState | JobEnd;

export interface JobParts {
  readonly name: string;
  readonly operation: 'IMPORT' | 'EXPORT';
  readonly ranges: SlotRanges;
  /** The ids of both nodes; null on a replica, which only follows what its primary imports. */
  readonly nodes: { readonly source: string; readonly target: string } | null;
  /** The `cluster-announce-human-nodename` of the other node; empty for none. */
  readonly otherName: string;
}

export class SlotJob implements JobParts {
  readonly name: string;
  readonly operation: 'IMPORT' | 'EXPORT';
  readonly ranges: SlotRanges;
  nodes: JobParts['nodes'];
  readonly otherName: string;
  state: JobState;
  /** Why it failed; otherwise empty. */
  message = '';
  /** The dates are in seconds since 1970. */
  readonly createdAtSeconds: number;
  updatedAtSeconds: number;
  /** When the other node last sent an ACK. */
  acknowledgedAtSeconds = 0;
  /** The same moment on the scale of `PeerClock`. */
  acknowledgedAtMs = 0;
  /** Bytes that the snapshot wrote early because commands were about to change them. */
  copyOnWriteBytes = 0;

  private readonly context: ServerContext;

  constructor(context: ServerContext, parts: JobParts, state: JobState) {
    this.context = context;
    this.name = parts.name;
    this.operation = parts.operation;
    this.ranges = parts.ranges;
    this.nodes = parts.nodes;
    this.otherName = parts.otherName;
    this.state = state;
    this.createdAtSeconds = this.nowSeconds;
    this.updatedAtSeconds = this.nowSeconds;
    this.acknowledged();
  }

  private get nowSeconds(): number {
    return Math.floor(this.context.clock.now() / 1000);
  }

  get isOver(): boolean {
    const { state } = this;
    return state === 'success' || state === 'cancelled' || state === 'failed';
  }

  /** Whether keys may still move, and not only be deleted. */
  get isInProgress(): boolean {
    return !this.isOver && this.state !== 'cleaning-up';
  }

  moveTo(state: JobState): void {
    this.context.log.notice(`Slot migration ${this} state transition: ${this.state} -> ${state}`);
    this.state = state;
    this.updatedAtSeconds = this.nowSeconds;
  }

  end(state: JobEnd, message: string): void {
    this.message = message;
    this.moveTo(state);
    const { log } = this.context;
    const level = state === 'failed' ? 'warning' : 'notice';
    log[level](
      `Slot migration ${this} finished. State: ${state}, Message: ${message.trimEnd() || 'none'}`,
    );
  }

  acknowledged(): void {
    this.acknowledgedAtSeconds = this.nowSeconds;
    this.acknowledgedAtMs = this.context.peerClock.elapsedMs();
  }

  /** For the log. */
  toString(): string {
    const { name, nodes, operation, otherName, ranges } = this;
    const side = operation === 'EXPORT' ? 'target' : 'source';
    const named = otherName && `, ${side}_node_human_name: ${otherName}`;
    const other = `${side}_node_id: ${nodes?.[side] ?? 'unknown'}${named}`;
    return `{name: ${name}, operation: ${operation.toLowerCase()}, ${other}, slots: ${ranges}}`;
  }
}
