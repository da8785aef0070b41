/**
 * The connections to one instance, and when it last answered.
 *
 * Another Sentinel may monitor several of the same primaries. It is an instance of each of them, and these share
 * one link: one connection, one PING a second.
 */
import type { ReplyValue } from '../../protocol/reply-decoder.js';

/** The two connections to a server. Another Sentinel needs no `pubsub` one. */
export type LinkKind = 'commands' | 'pubsub';

export type ReplyHandler = (reply: ReplyValue) => void;

export class InstanceLink {
  /** How many instances use it. */
  refCount = 1;
  /** When each connection was opened; 0 for one that is closed. */
  readonly openedAtMs: Record<LinkKind, number> = { commands: 0, pubsub: 0 };
  /** The callbacks of the commands that have no reply yet, in order. */
  readonly pendingCommands: ReplyHandler[] = [];

  /** When it last gave a good reply to PING. */
  lastOkReplyAtMs: number;
  /** When it last gave any reply to PING. */
  lastPongAtMs: number;
  /** When the first PING was sent that has no good reply yet; 0 if there is none. */
  pingPendingSinceMs: number;
  /** When the last PING was sent. */
  pingedAtMs = 0;
  /** When it was last tried to connect. */
  connectTriedAtMs = 0;
  /** When the Pub/Sub connection last received anything. */
  pubsubActiveAtMs = 0;
  /** How many replies (AUTH, CLIENT SETNAME) precede that of SUBSCRIBE there. */
  setupReplies = 0;

  private readonly hasPubsub: boolean;

  /** @param hasPubsub - Whether there is a second Pub/Sub connection. */
  constructor(hasPubsub: boolean, nowMs: number) {
    this.hasPubsub = hasPubsub;
    // A link that never opens counts as a PING without an answer.
    this.lastOkReplyAtMs = nowMs;
    this.lastPongAtMs = nowMs;
    this.pingPendingSinceMs = nowMs;
  }

  /** Whether all its connections are open, or being opened. */
  get isConnected(): boolean {
    const { commands, pubsub } = this.openedAtMs;
    return commands > 0 && (pubsub > 0 || !this.hasPubsub);
  }

  /** Begins anew, as for an instance that was never asked. */
  reset(nowMs: number): void {
    this.lastOkReplyAtMs = nowMs;
    this.lastPongAtMs = nowMs;
    this.pingPendingSinceMs = nowMs;
    this.pingedAtMs = 0;
  }

  closed(channel: LinkKind): void {
    this.openedAtMs[channel] = 0;
    if (channel === 'commands') this.pendingCommands.length = 0;
  }
}
