/** Deletes the keys that match a pattern: it counts them first, and then deletes those and no others. */
import { ReplyError } from '../../protocol/reply-decoder.js';
import type { KeyQuery, LiveSource } from './key-source.js';

/** The names stay in the memory of the page. */
const MAX_NAME_BYTES = 200_000_000;
const BYTES_PER_NAME = 60;
const BATCH = 500;

export class Deletion {
  state: 'counting' | 'counted' | 'deleting' | 'ended' = 'counting';
  readonly query: KeyQuery;
  readonly found = new Set<string>();
  /** Whether the count has ended before the scan. */
  isPartial = false;
  /** Keys that the scan has looked at, of all in the database. */
  visited = 0;
  total = 0;
  /** Names the primaries that were not scanned. */
  gap = '';
  /** Keys that were sent to UNLINK, and those of them that it deleted or refused. */
  done = 0;
  deleted = 0;
  refused = 0;
  error: Error | undefined;
  private readonly source: LiveSource;
  private readonly changed: () => void;
  private isStopped = false;

  constructor(source: LiveSource, query: KeyQuery, changed: () => void) {
    this.source = source;
    this.query = query;
    this.changed = changed;
  }

  async count(): Promise<void> {
    const { found, query, source } = this;
    let room = MAX_NAME_BYTES;
    try {
      const { gap, sizes } = await source.databases();
      Object.assign(this, { gap, total: sizes.get(query.db) ?? 0 });
      for await (const { keys, visited } of source.scan(query)) {
        this.isPartial = this.isStopped || room < 0;
        if (this.isPartial) break;
        for (const key of keys) room -= BYTES_PER_NAME + key.length;
        for (const key of keys) found.add(key);
        this.visited += visited;
        this.changed();
      }
    } catch (error) {
      Object.assign(this, { error, isPartial: true });
    }
    this.state = 'counted';
    this.changed();
  }

  async delete(): Promise<void> {
    const { query, source } = this;
    const keys = [...this.found];
    Object.assign(this, { state: 'deleting', isStopped: false, error: undefined });
    try {
      while (this.done < keys.length && !this.isStopped) {
        this.changed();
        const batch = keys.slice(this.done, this.done + BATCH);
        for (const reply of await source.askEach(query.db, batch, (key) => ['UNLINK', key])) {
          if (typeof reply === 'number') this.deleted += reply;
          else this.refused++;
          if (reply instanceof ReplyError) this.error = reply;
        }
        this.done += batch.length;
        await source.pace(batch[0] ?? '');
      }
    } catch (error) {
      this.error = error as Error;
    }
    this.state = 'ended';
    this.changed();
  }

  stop(): void {
    this.isStopped = true;
  }
}
