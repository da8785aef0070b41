/** Makes each way to read the time in a realm follow another clock. */
import { performance } from 'node:perf_hooks';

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
  readonly WebAssembly: object;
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
   * @param wantsReal - Whether the caller of `new Date()` gets the real date.
   */
  constructor(realm: Realm, dateMs: () => number, aheadMs: () => number, wantsReal: () => boolean) {
    // When it loads, `node:test` keeps the `hrtime` with which it times tests.
    process.getBuiltinModule('node:test');
    const { Date: RealDate, process: own, Temporal } = realm;
    this.realm = realm;
    this.realDate = RealDate;
    this.now = function now() {
      return dateMs();
    };
    this.ownDate = new Proxy(RealDate, {
      apply: () => new RealDate(dateMs()).toString(),
      construct: (_, args, Class) =>
        Reflect.construct(RealDate, args.length > 0 || wantsReal() ? args : [dateMs()], Class),
    });
    this.replace(realm, 'Date', this.ownDate);
    this.replace(RealDate, 'now', this.now);
    this.replace(RealDate.prototype, 'constructor', this.ownDate);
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

  /** Whether no fake of a test has taken over. vitest ends some fakes with the `Date` that it has found before ours. */
  get areInForce(): boolean {
    if (this.realm.Date === this.realDate) this.realm.Date = this.ownDate;
    return this.realm.Date === this.ownDate && this.realDate.now === this.now;
  }

  restore(): void {
    for (const undo of this.undo.splice(0)) undo();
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
