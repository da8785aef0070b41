/** Deletes the keys that match a pattern: it counts them first, and then deletes those and no others. */
import { ReplyError } from '../../protocol/reply-decoder.js';
import { Write } from '../data/write.js';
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
  /** The servers that were. */
  place: string | undefined;
  /** Keys for which UNLINK has replied, and those of them that it deleted or rejected. */
  done = 0;
  deleted = 0;
  rejected = 0;
  /** Keys for which it has not. */
  unknown = 0;
  error: Error | undefined;
  /** Resolves when `delete` has ended. */
  ended: Promise<unknown> = Promise.resolve();
  private readonly source: LiveSource;
  private readonly changed: () => void;
  isStopped = false;

  constructor(source: LiveSource, query: KeyQuery, changed: () => void) {
    this.source = source;
    this.query = query;
    this.changed = changed;
  }

  async count(): Promise<void> {
    const { found, query, source } = this;
    let room = MAX_NAME_BYTES;
    try {
      const { gap, place, scan, sizes } = await source.databases();
      Object.assign(this, { gap, place, total: sizes.get(query.db) ?? 0 });
      for await (const { keys, visited } of scan(query)) {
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

  delete(): void {
    Object.assign(this, { state: 'deleting', isStopped: false, error: undefined });
    const write = new Write((write) => this.unlink(write));
    this.ended = write.ended.then(() => {
      this.error = write.error ?? this.error;
      this.unknown = write.unanswered.length;
      this.state = 'ended';
      this.changed();
    });
  }

  private async unlink(write: Write): Promise<void> {
    const { query, source } = this;
    const keys = [...this.found];
    while (this.done < keys.length && !this.isStopped) {
      this.changed();
      const batch = keys.slice(this.done, this.done + BATCH);
      for await (const [, reply] of source.askEach(
        query.db,
        batch,
        (key) => ['UNLINK', key],
        write,
      )) {
        this.done++;
        if (typeof reply === 'number') this.deleted += reply;
        else this.rejected++;
        if (reply instanceof ReplyError) this.error = reply;
      }
      await source.pace(batch[0] ?? '');
    }
  }

  stop(): void {
    this.isStopped = true;
    this.changed();
  }
}
