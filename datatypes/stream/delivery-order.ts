/**
 * The pending entries of a group, sorted by delivery time and then by ID.
 *
 * Only groups that are read with CLAIM have this index. Its first record is a placeholder, which distinguishes an index
 * without entries from one that has not been built.
 */
import { type Count, readInt64, writeInt64 } from '../../protocol/bytes/int64.js';
import type { Arena } from '../store/arena.js';
import { ID_WORDS, readIdWords, StreamId, writeIdWords } from '../store/encodings/stream-id.js';
import { RecordList, RecordPlace } from '../store/records/record-list.js';

const Word = { isEntry: 0, time: 1, id: 3 } as const;

export class DeliveryOrder extends RecordList {
  private readonly place = new RecordPlace();
  private readonly compared = new StreamId();
  private soughtId = this.compared;
  private soughtMs = NaN;

  constructor(arena: Arena) {
    super(arena, Word.id + ID_WORDS);
  }

  /** Adds the placeholder to an empty list. */
  begin(): void {
    const { place } = this;
    this.toFirst(place);
    this.insertAt(place);
    this.wordsAt(place)[this.wordAt(place) + Word.isEntry] = 0;
  }

  add(atMs: Count, id: StreamId): void {
    const { place } = this;
    this.seek(atMs, id);
    this.insertAt(place);
    const words = this.wordsAt(place);
    const at = this.wordAt(place);
    words[at + Word.isEntry] = 1;
    writeInt64(words, at + Word.time, atMs);
    writeIdWords(words, at + Word.id, id);
  }

  /** Does nothing if there is no such record. */
  remove(atMs: Count, id: StreamId): void {
    if (this.seek(atMs, id)) this.removeAndMerge(this.place);
  }

  toOldest(place: RecordPlace): boolean {
    return this.toFirst(place) && this.next(place);
  }

  deliveredAtMs(place: RecordPlace): number {
    return Number(readInt64(this.wordsAt(place), this.wordAt(place) + Word.time));
  }

  readId(place: RecordPlace, id: StreamId): StreamId {
    return readIdWords(this.wordsAt(place), this.wordAt(place) + Word.id, id);
  }

  *relocate(): Generator<void> {
    for (const _ of this.relocateChunks()) yield;
  }

  protected compareAt(words: Int32Array, at: number): number {
    if (words[at + Word.isEntry] === 0) return -1;
    const order = Number(readInt64(words, at + Word.time)) - this.soughtMs;
    return order || readIdWords(words, at + Word.id, this.compared).compare(this.soughtId);
  }

  private seek(atMs: Count, id: StreamId): boolean {
    this.soughtMs = Number(atMs);
    this.soughtId = id;
    return this.search(this.place);
  }

  private wordsAt({ chunk }: RecordPlace): Int32Array {
    return this.arena.words[chunk >>> 16] as Int32Array;
  }
}
