/** The keys that a report has recorded of one server. */
import { globTest } from '../data/filter.js';
import { counted } from '../data/format.js';
import type { RecordedKey, Report } from '../data/setup.js';
import type { KeyFacts, Value } from '../data/values.js';
import type { Databases, KeyQuery, KeySource, ScanStep } from './key-source.js';

const NO_KEY: KeyFacts = { type: 'none', ttlMs: -2, expiresAtMs: -2, bytes: null };

export class RecordedKeys implements KeySource {
  private readonly report: Report;
  private readonly byName: ReadonlyMap<string, RecordedKey>;

  constructor(report: Report, server: string | undefined) {
    const keys = report.keys.filter((key) => key.server === server);
    this.report = { ...report, keys };
    this.byName = new Map(keys.map((key) => [`${key.db} ${key.name}`, key]));
  }

  find(db: number, name: string): RecordedKey | undefined {
    return this.byName.get(`${db} ${name}`);
  }

  async databases(): Promise<Databases> {
    const { droppedKeys, keys } = this.report;
    const sizes = new Map([[0, 0]]);
    for (const { db } of keys) sizes.set(db, (sizes.get(db) ?? 0) + 1);
    const gap = `The report had no room or time for ${counted(droppedKeys, 'more key')}.`;
    return { sizes, gap: droppedKeys > 0 ? gap : '', scan: (query) => this.scan(query) };
  }

  private async *scan({ db, match, type }: KeyQuery): AsyncIterable<ScanStep> {
    const matches = globTest(match);
    const all = this.report.keys.filter((key) => key.db === db);
    const found = all.filter((key) => (type === '' || key.type === type) && matches(key.name));
    yield { keys: found.map(({ name }) => name), visited: all.length };
  }

  async types(db: number, keys: readonly string[]): Promise<string[]> {
    return keys.map((key) => (this.find(db, key) ?? NO_KEY).type);
  }

  async facts(db: number, key: string): Promise<KeyFacts> {
    return this.find(db, key) ?? NO_KEY;
  }

  async value(db: number, key: string): Promise<Value> {
    return this.find(db, key)?.value ?? { length: 0, text: null, rows: [], notes: [], next: null };
  }
}
