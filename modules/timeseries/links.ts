/**
 * The two ends of a rule. A source has the key of the destination, and the destination that of the source; the rule counts
 * only while they name each other. So whatever deletes or replaces one of the keys ends it, without this module being told,
 * and two keys that are restored or migrated one by one find each other again.
 */
import { type Call, EventClass, type readKey, writeKey } from '../module.js';
import type { Sample } from './coder.js';
import { SERIES_TYPE } from './format.js';
import { MAX_RULES, Rule, type RuleShape } from './rule.js';
import type { Series } from './series.js';
import { failure } from './words.js';

const isSame = (one: Uint8Array | null, other: Uint8Array) =>
  one !== null && Buffer.compare(one, other) === 0;

/** A series with its key, in a command. */
export class KeyedSeries {
  readonly key: Uint8Array;
  readonly series: Series;
  private readonly call: Call;
  private readonly find: typeof readKey;

  /** @param find - `readKey` or `writeKey`, for the other ends of its rules. */
  constructor(call: Call, key: Uint8Array, series: Series, find = writeKey) {
    this.call = call;
    this.key = key;
    this.series = series;
    this.find = find;
  }

  /** Its rules that count. */
  get rules(): Rule[] {
    return Rule.allOf(this.series).filter((rule) => this.destinationOf(rule) !== null);
  }

  /** The rule that writes to it. */
  get incoming(): Rule | undefined {
    const source = this.other(this.series.source);
    return source === null
      ? undefined
      : Rule.allOf(source.series).find(({ key }) => isSame(key, this.key));
  }

  /** The sample that the open bucket of its source would give, for LATEST. */
  get latest(): Sample | null {
    const rule = this.incoming;
    const sample = rule?.isOpen ? rule.close(rule.source.last, null) : null;
    return sample === null || sample.time <= this.series.last.time ? null : sample;
  }

  destinationOf(rule: Rule): KeyedSeries | null {
    const destination = this.other(rule.key);
    return destination !== null && isSame(destination.series.source, this.key) ? destination : null;
  }

  changed(event?: string): void {
    const { db, effects } = this.call;
    effects.changed(db, this.key, 1);
    if (event !== undefined) effects.notify(db, EventClass.module, event, this.key);
  }

  /** A series is a source or a destination, but never both. So rules form no chain and no cycle. */
  link(destination: KeyedSeries, shape: RuleShape): void {
    if (isSame(this.key, destination.key))
      throw failure('the source key and destination key should be different');
    if (this.incoming) throw failure('the source key already has a source rule');
    if (this.rules.length === MAX_RULES) throw failure(`a series has at most ${MAX_RULES} rules`);
    destination.checkUnlinked();
    this.dropDeadEnds();
    destination.dropDeadEnds();
    Rule.add(this.series, destination.key, shape);
    destination.series.source = this.key;
    this.changed('ts.createrule:src');
    destination.changed('ts.createrule:dest');
  }

  checkUnlinked(): void {
    if (this.incoming) throw failure('the destination key already has a src rule');
    if (this.rules.length > 0) throw failure('the destination key already has a dst rule');
  }

  unlink(key: Uint8Array): void {
    const [rule, destination] = [this.rules.find((one) => isSame(one.key, key)), this.other(key)];
    if (rule === undefined || destination === null) throw failure('compaction rule does not exist');
    destination.series.source = null;
    rule.remove();
    this.changed('ts.deleterule:src');
    destination.changed('ts.deleterule:dest');
  }

  /** The series has got this key in place of its own: tells the other ends. */
  renamedTo(key: Uint8Array): void {
    this.dropDeadEnds();
    for (const rule of Rule.allOf(this.series)) {
      const destination = this.other(rule.key) as KeyedSeries;
      destination.series.source = key;
      destination.changed();
    }
    const source = this.other(this.series.source);
    if (source === null) return;
    for (const rule of Rule.allOf(source.series).reverse()) {
      if (isSame(rule.key, key)) rule.remove();
      else if (isSame(rule.key, this.key)) rule.key = key;
    }
    source.changed();
  }

  /** Must precede a change of names at either end, which could bring an ended rule back. */
  private dropDeadEnds(): void {
    for (const rule of Rule.allOf(this.series).reverse())
      if (this.destinationOf(rule) === null) rule.remove();
    if (this.incoming === undefined) this.series.source = null;
  }

  private other(key: Uint8Array | null): KeyedSeries | null {
    const series = key && this.find(this.call, key, SERIES_TYPE);
    if (key === null || series === null || series.head === this.series.head) return null;
    return new KeyedSeries(this.call, key, series, this.find);
  }
}
