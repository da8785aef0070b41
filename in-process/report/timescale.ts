/** The times of a report. They follow the server's clock, but ignore a date that is set back, as by a reset or fake timers. */
import Denque from 'denque';
import { type Clock, elapsedWithSkips } from '../../runtime/clock.js';
import { elapsedNow } from '../../runtime/true-timers.js';

const MAX_SPANS = 10_000;

export interface Moment {
  /** In real time, as the bounds of a test are. */
  readonly order: number;
  readonly atMs: number;
  /** In ms since 1970, as the expire times of keys are. */
  readonly dateMs: number;
}

/** A time in which the clock has stood still, or has kept pace with real time. */
interface Span {
  readonly pace: number;
  readonly offsetMs: number;
  untilOrder: number;
}

export class Timescale {
  private readonly spans = new Denque<Span>([], { capacity: MAX_SPANS });

  read(clock: Clock): Moment {
    const [order, atMs] = [elapsedNow(), elapsedWithSkips(clock) - (clock.returnedMs ?? 0)];
    const pace = clock.isMovedByHand ? 0 : 1;
    const [last, offsetMs] = [this.spans.peekBack(), atMs - pace * order];
    if (last?.pace === pace && Math.abs(last.offsetMs - offsetMs) < 1) last.untilOrder = order;
    else this.spans.push({ pace, offsetMs, untilOrder: order });
    return { order, atMs: Math.floor(atMs), dateMs: clock.now() };
  }

  /** The time at an earlier `order`, according to the first reading since. */
  at(order: number): number {
    const spans = this.spans.toArray();
    const { offsetMs, pace } =
      spans.find((one) => one.untilOrder >= order) ?? (spans.at(-1) as Span);
    return Math.floor(offsetMs + pace * order);
  }
}
