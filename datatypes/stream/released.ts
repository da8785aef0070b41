/**
 * Pending entries that belong to no consumer: Redis has them after XNACK, and Valkey's formats do not. So they are
 * stored as those of a consumer with a reserved name, last delivered at time 0, from which any claim takes them at once.
 */
import { latin1 } from '../../protocol/bytes/bytes.js';
import { equalBytes } from '../../protocol/bytes/compare.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Consumer } from './consumers.js';
import type { ConsumerGroup } from './group.js';

const RELEASED: Uint8Array = latin1('__released__');

/** The consumer that has the released entries of a group, which is created if need be. */
export function releasedOf(group: ConsumerGroup, nowMs: number): Consumer {
  const { length } = RELEASED;
  return group.consumer(RELEASED, 0, length) ?? group.addConsumer(RELEASED, 0, length, nowMs);
}

/** How XINFO and XPENDING show a stream. A keyspace has one. */
export class StreamReports {
  /** Whether released entries are shown without a consumer, and counted, as in Redis. */
  showsReleased = false;
  /** Fields of XINFO STREAM that have the same value for all streams. */
  constants: readonly (readonly [name: string, value: number])[] = [];

  hides({ name }: Consumer): boolean {
    return this.showsReleased && equalBytes(name, 0, name.length, RELEASED, 0, RELEASED.length);
  }

  /** The consumer of a group that is not shown, if there is one. */
  hiddenIn(group: ConsumerGroup): Consumer | undefined {
    return this.showsReleased ? group.consumer(RELEASED, 0, RELEASED.length) : undefined;
  }

  consumerCount(group: ConsumerGroup): number {
    return group.consumers.size - (this.hiddenIn(group) === undefined ? 0 : 1);
  }

  replyName(reply: ReplyWriter, consumer: Consumer): void {
    if (this.hides(consumer)) reply.text('');
    else reply.bulk(consumer.name);
  }
}
