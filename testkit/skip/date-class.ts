/** The stand-in for the class `Date`. Node's own class always constructs the real date. */

interface DateStandIn {
  readonly real: DateConstructor;
  readonly own: DateConstructor;
  /** While it is empty, the stand-in behaves like the real class. */
  readonly traps: ProxyHandler<DateConstructor>;
}

/** Each bundle has a copy of this file. */
const STAND_IN = Symbol.for('valkey-ts: Date');

/** Replaces the class, once and for good: code that keeps it must find the same one later. */
export function standInForDate(realm: { Date: DateConstructor }): DateStandIn {
  const known = Reflect.get(realm, STAND_IN) as DateStandIn | undefined;
  if (known !== undefined) return known;
  const [real, traps] = [realm.Date, {}];
  const value = { real, own: new Proxy(real, traps), traps };
  Object.defineProperty(realm, STAND_IN, { value, configurable: true });
  realm.Date = value.own;
  real.prototype.constructor = value.own;
  return value;
}
