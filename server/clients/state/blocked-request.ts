/** A request whose client is blocked, and the queue of such requests that each key has. */
import Denque from 'denque';
import { TableKey } from '../../../datatypes/keyspace/key-table.js';
import type { Type } from '../../../datatypes/store/entry.js';
import type { ReplyWriter } from '../../../protocol/reply.js';
import type { Request } from '../../../protocol/request.js';
import type { CommandEntry } from '../../command-table/table.js';
import type { Timeout } from '../../context/timeout-table.js';
import type { Client } from './client.js';

/** No type at all: of a request that waits for no key, and of a key that does not exist. */
export const NO_TYPE = -1;

/** Writes a reply. */
export type DeferredReply = (reply: ReplyWriter) => void;

export interface BlockedRequest extends Timeout {
  readonly client: Client;
  readonly entry: CommandEntry;
  /** What ends the wait: a change of one of its keys, `isAcknowledged`, or whoever has blocked it. */
  readonly awaits: 'keys' | 'acknowledgements' | 'answer';
  /** A copy, to be run again. */
  readonly request: Request;
  /** Bytes of its arguments. */
  readonly argumentBytes: number;
  /** As the client sent it, for the command log. */
  readonly originalRequest: Request;
  /** The type that a key must have to unblock the request. */
  readonly type: Type | typeof NO_TYPE;
  /** Also rerun the request when its key is deleted or changes type: XREADGROUP must then reply with an error. */
  readonly unblockOnNoKey: boolean;
  /** The queues it is in: one for each of its keys. */
  readonly queues: BlockedQueue[];
  /** False once the client is unblocked: queues drop such requests when they come to them. */
  isLive: boolean;
  /** Writes the reply when the timeout is over. */
  readonly timedOut: DeferredReply;
  /** For WAIT and WAITAOF: whether there are enough acknowledgements; null for other requests. */
  readonly isAcknowledged: (() => boolean) | null;
}

/** A queue keeps at most this many dead requests more than live ones. */
const SPARE = 16;

/** The requests that are blocked on one key, in order of arrival. */
export class BlockedQueue extends TableKey {
  /** Requests that are still blocked. */
  live = 0;
  /** The blocked requests that have `unblockOnNoKey`. */
  unblockOnNoKey = 0;
  /** Whether the key changed and its requests have not been looked at since. */
  isReady = false;
  /** Whether its requests are being rerun: their indexes must not change meanwhile. */
  isServed = false;

  private requests = new Denque<BlockedRequest>();

  /** Requests in the queue, dead ones included. */
  get length(): number {
    return this.requests.length;
  }

  at(i: number): BlockedRequest | undefined {
    return this.requests.peekAt(i);
  }

  get last(): BlockedRequest | undefined {
    return this.requests.peekBack();
  }

  add(blocked: BlockedRequest): void {
    this.requests.push(blocked);
    this.live++;
    if (blocked.unblockOnNoKey) this.unblockOnNoKey++;
  }

  /** A request of this queue is not blocked any more. It is dropped later. */
  leave(blocked: BlockedRequest): void {
    this.live--;
    if (blocked.unblockOnNoKey) this.unblockOnNoKey--;
    if (!this.isServed && this.requests.length > this.live * 2 + SPARE) this.dropDead();
  }

  /** Drops dead requests: those in front, or all when there are many. */
  dropDead(): void {
    const { requests } = this;
    while (requests.length > 0 && requests.peekFront()?.isLive === false) requests.shift();
    if (requests.length <= this.live * 2 + SPARE) return;
    this.requests = new Denque(requests.toArray().filter(({ isLive }) => isLive));
  }
}
