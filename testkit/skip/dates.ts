/** Makes each way to read the time in a realm follow another clock. */
import { performance } from 'node:perf_hooks';
import { standInForDate } from './date-class.js';
import { followHttpDate } from './http-date.js';
import { isCalledFrom } from './runner-timers.js';

/** The globals of a test file. jest gives each its own `process` too. */
export interface Realm {
  Date: DateConstructor;
  readonly process: Pick<NodeJS.Process, 'hrtime' | 'uptime'>;
  readonly setTimeout: unknown;
  readonly performance?: object;
  readonly Temporal?: {
    readonly Now: Record<string, (zone?: unknown) => unknown>;
    readonly Instant: InstantClass;
  };
  readonly __vitest_index__?: { readonly vi?: { useRealTimers(): unknown } };
}

interface InstantClass {
  fromEpochMilliseconds(ms: number): {
    toZonedDateTimeISO(zone: unknown): Record<string, () => unknown>;
  };
}

export class Dates {
  private readonly realm: Realm;
  private readonly realDate: DateConstructor;
  private readonly ownDate: DateConstructor;
  private readonly undo: (() => void)[] = [];
  readonly now: () => number;

  /**
   * @param dateMs - Returns the date, in whole ms since 1970.
   * @param aheadMs - Returns how far the clock is ahead of real time.
   * @param haveTestsEnded - From then on, mocha gets the real date for the duration of its run.
   */
  constructor(
    realm: Realm,
    dateMs: () => number,
    aheadMs: () => number,
    haveTestsEnded: () => boolean,
  ) {
    // When it loads, `node:test` keeps the `hrtime` with which it times tests.
    process.getBuiltinModule('node:test');
    const { process: own, Temporal } = realm;
    const { own: ownDate, real: RealDate, traps } = standInForDate(realm);
    const wantsReal = (): boolean => haveTestsEnded() && isCalledFrom(/mocha.*stats-collector/);
    this.realm = realm;
    this.realDate = RealDate;
    this.now = function now() {
      return dateMs();
    };
    this.ownDate = ownDate;
    this.replace(traps, 'apply', () => new RealDate(dateMs()).toString());
    this.replace(traps, 'construct', (_: unknown, args: unknown[], Class: DateConstructor) =>
      Reflect.construct(RealDate, args.length > 0 || wantsReal() ? args : [dateMs()], Class),
    );
    this.replace(RealDate, 'now', this.now);
    this.undo.push(followHttpDate(() => new RealDate(dateMs()).toUTCString()));
    this.meetFakeTimers(dateMs);
    for (const one of new Set([performance, realm.performance ?? performance]) as Set<{
      now(): number;
    }>)
      this.replace(one, 'now', steady(one.now.bind(one), aheadMs, 1));
    this.replace(own, 'uptime', steady(own.uptime.bind(own), aheadMs, 1e-3));
    this.replace(own, 'hrtime', hrtimeOf(own.hrtime.bigint, aheadMs));
    if (Temporal === undefined) return;
    const { Instant, Now } = Temporal;
    const zoned = (zone = Now.timeZoneId?.()) =>
      Instant.fromEpochMilliseconds(dateMs()).toZonedDateTimeISO(zone);
    this.replace(Now, 'instant', () => Instant.fromEpochMilliseconds(dateMs()));
    this.replace(Now, 'zonedDateTimeISO', zoned);
    for (const kind of ['DateTime', 'Date', 'Time'])
      this.replace(Now, `plain${kind}ISO`, (zone?: unknown) => zoned(zone)[`toPlain${kind}`]?.());
  }

  /** Whether no fake of a test has taken over. */
  get areInForce(): boolean {
    this.reclaimClass();
    return this.realm.Date === this.ownDate && this.realDate.now === this.now;
  }

  restore(): void {
    for (const undo of this.undo.splice(0)) undo();
  }

  private meetFakeTimers(dateMs: () => number): void {
    const { realm } = this;
    // jest starts its fake timers at the date of its own realm.
    const { now } = Date;
    if (now !== this.now)
      this.replace(Date, 'now', () => (isCalledFrom(/[\\/]fake-timers[\\/]/) ? dateMs() : now()));
    const vi = realm.__vitest_index__?.vi;
    const useRealTimers = vi?.useRealTimers;
    if (vi === undefined || useRealTimers === undefined) return;
    this.replace(vi, 'useRealTimers', () => {
      const result = useRealTimers();
      this.reclaimClass();
      return result;
    });
  }

  /** vitest ends some fakes with the `Date` that it has found before ours. */
  private reclaimClass(): void {
    if (this.realm.Date === this.realDate) this.realm.Date = this.ownDate;
  }

  private replace(owner: object, name: string, value: unknown): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, {
      value,
      configurable: true,
      writable: true,
      enumerable: before?.enumerable ?? false,
    });
    this.undo.push(
      () =>
        void (before
          ? Reflect.defineProperty(owner, name, before)
          : Reflect.deleteProperty(owner, name)),
    );
  }
}

/** @param scale - The unit of `read`, per millisecond. */
function steady(read: () => number, aheadMs: () => number, scale: number): () => number {
  let last = 0;
  return () => {
    last = Math.max(last, aheadMs() * scale + read());
    return last;
  };
}

function hrtimeOf(read: () => bigint, aheadMs: () => number): NodeJS.HRTime {
  let last = 0n;
  const bigint = (): bigint => {
    const ns = BigInt(Math.round(aheadMs() * 1e6)) + read();
    if (ns > last) last = ns;
    return last;
  };
  const hrtime = ([seconds, nanoseconds]: [number, number] = [0, 0]): [number, number] => {
    const ns = bigint() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
    return [Number(ns / 1_000_000_000n), Number(ns % 1_000_000_000n)];
  };
  return Object.assign(hrtime, { bigint });
}
