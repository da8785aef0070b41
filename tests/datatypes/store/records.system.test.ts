/** Sorted records and numbered blocks against plain models, with many chunks. */
import t from 'tap';
import { Arena, type Ref } from '../../../datatypes/store/arena.js';
import { StreamId } from '../../../datatypes/store/encodings/stream-id.js';
import { IdIndex } from '../../../datatypes/store/records/id-index.js';
import { NumberedBlocks } from '../../../datatypes/store/records/numbered-blocks.js';
import { RecordPlace } from '../../../datatypes/store/records/record-list.js';
import { seeded } from '../../helpers/seeded.js';

/** The chance that a new ID is inserted, in tenths, for each phase. */
const GROWTH = [10, 7, 1] as const;

const idOf = (ms: number) => new StreamId().toMs(ms);

/** All records: the first half of the ID, and the data. */
function contents(index: IdIndex): [number, number][] {
  const rows: [number, number][] = [];
  const place = new RecordPlace();
  const id = new StreamId();
  for (let more = index.toFirst(place); more; more = index.next(place)) {
    rows.push([index.readId(place, id).msLow, index.word(place, 0)]);
  }
  return rows;
}

t.test('an index of IDs agrees with a sorted map, at whatever end it grows', async (t) => {
  const random = seeded(t);
  const arena = new Arena();
  const index = new IdIndex(arena, 1).open(new Int32Array(1), 0);
  const model = new Map<number, number>();
  const place = new RecordPlace();
  let newest = 100_000;
  for (let i = 0; i < 60_000; i++) {
    const phase = Math.floor(i / 10_000) % 3;
    // New IDs are at the end, as in a queue, or anywhere. In the last phase most are removed.
    const ms = phase === 0 && random.int(2) === 0 ? ++newest : random.int(newest);
    const known = index.seek(idOf(ms), place);
    if (known !== model.has(ms)) t.fail(`${ms} is ${known ? '' : 'not '}found`);
    if (!known && random.int(10) < (GROWTH[phase] ?? 0)) {
      index.insert(idOf(ms), place);
      index.setWord(place, 0, i);
      model.set(ms, i);
    } else if (index.isAt(place)) {
      const removed = index.readId(place, new StreamId()).msLow;
      if (phase === 0 && random.int(3) > 0) continue;
      index.removeAt(place);
      model.delete(removed);
    }
    if (i % 2500 !== 0) continue;
    const expected = [...model].sort(([one], [other]) => one - other);
    t.strictSame(contents(index), expected);
    t.equal(index.size, model.size);
    t.equal(index.bytes, arena.usedBytes);
    t.equal(index.toLast(place), expected.length > 0);
    const copy = new IdIndex(arena, 1).open(new Int32Array(1), 0);
    copy.copyFrom(index, false);
    t.strictSame(contents(copy), expected);
    while (!copy.dropLastChunk());
  }
  while (!index.dropLastChunk());
  t.equal(arena.liveBlocks, 0);
});

t.test('the oldest records of a long queue are removed without a search through it', async (t) => {
  const arena = new Arena();
  const index = new IdIndex(arena, 1).open(new Int32Array(1), 0);
  const place = new RecordPlace();
  for (let ms = 1; ms <= 100_000; ms++) {
    index.insert(idOf(ms), place);
    index.setWord(place, 0, ms);
    if (ms > 5000 && index.toFirst(place)) index.removeAt(place);
  }
  t.strictSame(contents(index)[0], [95_001, 95_001]);
  t.equal(index.size, 5000);
  t.ok(index.bytes < 5000 * 20 * 1.2, `${index.bytes} bytes`);
  while (!index.dropLastChunk());
  t.equal(arena.liveBlocks, 0);
});

t.test('numbers of removed blocks are given again', async (t) => {
  const random = seeded(t);
  const arena = new Arena();
  const table = new NumberedBlocks(arena).open(new Int32Array(1), 0);
  const model = new Map<number, Ref>();
  let greatest = 0;
  for (let i = 0; i < 20_000; i++) {
    const grows = random.int(10) < (i % 4000 < 2000 ? 7 : 3);
    const number = random.int(greatest + 1);
    if (grows) {
      const block = arena.allocate(16);
      const given = table.add(block);
      if (model.has(given)) t.fail(`${given} is given twice`);
      model.set(given, block);
      greatest = Math.max(greatest, given);
    } else if (model.has(number)) {
      arena.release(model.get(number) as Ref);
      table.remove(number);
      model.delete(number);
    }
  }
  for (const [number, block] of model) if (table.get(number) !== block) t.fail(`${number}`);
  for (const block of model.values()) arena.release(block);
  table.clear();
  t.equal(arena.liveBlocks, 0);
});
