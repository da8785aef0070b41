/**
 * The most requested keys, for HOTKEYS. A share of the calls is sampled, and their keys are counted in windows of time.
 *
 * The gaps between samples are random, as fixed ones would miss the keys of a periodic load. They have a generator of
 * their own, so that a seeded server draws the same members and evicts the same keys with hot keys on or off.
 */
import type { Database } from '../../datatypes/keyspace/database.js';
import { Random } from '../../runtime/random.js';
import type { ClientCall } from '../clients/call.js';
import { findKeys } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import { KeySketch } from '../metrics/key-sketch.js';

const SETTINGS = [
  'hotkeys-top-k',
  'hotkeys-sampling-percentage',
  'hotkeys-window-seconds',
] as const;
/** Longer keys are not counted, which bounds the time of a sample and the memory of the candidates. */
const MAX_KEY_BYTES = 4095;

export interface HotKey {
  readonly key: Buffer;
  readonly db: number;
  /** Estimated requests per second. */
  readonly qps: number;
}

export class HotKeys {
  /** Calls until the next sample; 0 while `hotkeys-top-k` is 0. The executor counts it down. */
  gap = 0;

  private readonly context: ServerContext;
  private readonly random = new Random(0);
  /** The keys of the open window; null until its first sample. */
  private sketch: KeySketch | null = null;
  /** On the scale of `Clock.elapsedMs`. */
  private windowStartMs = 0;
  private lastWindow: readonly HotKey[] = [];

  constructor(context: ServerContext) {
    this.context = context;
    context.config.onChange(SETTINGS, () => this.reset(true));
    context.effects.addDatabaseListener({
      flushed: (databases) => this.forget(databases),
      swapped: () => {},
    });
    this.reset();
  }

  /** Forgets the counts, and begins a window. @param keepsLast - Whether the last whole window stays. */
  reset(keepsLast = false): undefined {
    const { clock, config, keyspace } = this.context;
    this.sketch = null;
    this.lastWindow = this.lastWindow.slice(0, keepsLast ? config.values.hotkeysTopK : 0);
    this.gap = 0;
    if (config.values.hotkeysTopK === 0) return;
    this.windowStartMs = clock.elapsedMs();
    // The hash of keys is keyed by a secret, or by the server's seed.
    const name = Buffer.from('hotkeys');
    this.random.reseed(keyspace.hash.hash(name, 0, name.length));
    this.gap = this.drawGap();
  }

  /** Counts the keys of a call that has ended. */
  sample(call: ClientCall, entry: CommandEntry): void {
    this.gap = this.drawGap();
    if (!isCounted(entry) || call.mustObey || call.client.origin.mustObey) return;
    this.closeWindowIfDue();
    this.sketch ??= new KeySketch(this.context.config.values.hotkeysTopK, this.random.uint32());
    for (const { index, flags } of findKeys(entry.command, call) ?? []) {
      if (flags.includes('not_key') || call.length(index) > MAX_KEY_BYTES) continue;
      this.sketch.add(call.client.db.id, call.bytes(index));
    }
  }

  /** The keys of the last whole window, the hottest first. */
  hottest(): readonly HotKey[] {
    this.closeWindowIfDue();
    return this.lastWindow;
  }

  private closeWindowIfDue(): void {
    const { clock, config } = this.context;
    const windowMs = config.values.hotkeysWindowSeconds * 1000;
    const passed = Math.floor((clock.elapsedMs() - this.windowStartMs) / windowMs);
    if (passed === 0) return;
    // After two windows or more, the last whole one had no sample.
    const ranking = passed === 1 ? (this.sketch?.ranking() ?? []) : [];
    const scale = (100 / config.values.hotkeysSamplingPercentage) * (1000 / windowMs);
    this.lastWindow = ranking.map(({ key, db, count }) => ({
      key: Buffer.from(key, 'latin1'),
      db,
      qps: Math.round(count * scale),
    }));
    this.sketch = null;
    this.windowStartMs += passed * windowMs;
  }

  /** Geometric, so that each call is sampled with the same chance whatever came before it. */
  private drawGap(): number {
    const chance = this.context.config.values.hotkeysSamplingPercentage / 100;
    return 1 + Math.floor(Math.log(1 - this.random.unit()) / Math.log(1 - chance));
  }

  private forget(databases: readonly Database[]): void {
    const ids = new Set(databases.map(({ id }) => id));
    this.sketch?.forget(ids);
    this.lastWindow = this.lastWindow.filter(({ db }) => !ids.has(db));
  }
}

/** Scripts count by the commands that they call. OBJECT, like DEBUG, only inspects a key. */
function isCounted({ fullName, runsScript, touchesKeys }: CommandEntry): boolean {
  return touchesKeys && !runsScript && !fullName.startsWith('object|');
}
