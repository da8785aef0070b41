/** Sets of slots agree with plain lists of numbers. */
import t from 'tap';
import {
  endOfRun,
  markSlots,
  noSlots,
  slotRanges,
  slotsIn,
  without,
} from '../../datatypes/keyspace/slot-set.js';
import { seeded } from '../helpers/seeded.js';

function setOf(slots: Iterable<number>): Uint8Array {
  const set = new Uint8Array(2048);
  for (const slot of slots) set[slot >> 3] = (set[slot >> 3] ?? 0) | (1 << (slot & 7));
  return set;
}

t.test('ranges end within bytes, at their edges, and with the last slot', async (t) => {
  t.strictSame(slotRanges(setOf([])), []);
  t.strictSame(slotRanges(new Uint8Array(2048).fill(255)), [[0, 16_383]]);
  t.strictSame(slotRanges(setOf([0, 2, 3, 7, 8, 15, 24, 16_383])), [
    [0, 0],
    [2, 3],
    [7, 8],
    [15, 15],
    [24, 24],
    [16_383, 16_383],
  ]);
});

t.test('a set gives back the slots that it was made of', async (t) => {
  const random = seeded(t);
  const someSlots = (longest: number) => {
    const slots: number[] = [];
    for (let slot = random.int(longest); slot < 16_384; slot += 1 + random.int(longest)) {
      for (let left = random.int(longest); left > 0 && slot < 16_384; left--) slots.push(slot++);
    }
    return slots;
  };
  for (const longest of [2, 9, 40, 3000]) {
    const [one, other] = [someSlots(longest), new Set(someSlots(longest))];
    t.equal(slotsIn(setOf(one)).join(), one.join());
    const rest = one.filter((slot) => !other.has(slot));
    t.equal(slotsIn(without(setOf(one), setOf(other))).join(), rest.join());
  }
});

t.test('ranges are added and taken out, and runs end where they should', async (t) => {
  const random = seeded(t);
  const slots = noSlots();
  const model = new Array<boolean>(16_384).fill(false);
  for (let i = 0; i < 300; i++) {
    const first = random.int(16_384);
    const last = Math.min(first + random.int(i % 3 === 0 ? 3000 : 20), 16_383);
    const isIn = random.int(2) === 1;
    const other = model.slice(0, last + 1).indexOf(!isIn, first);
    t.equal(endOfRun(slots, first, isIn, last + 1), other < 0 ? last + 1 : other);
    markSlots(slots, first, last, isIn);
    model.fill(isIn, first, last + 1);
  }
  t.equal(slotsIn(slots).join(), model.flatMap((isIn, slot) => (isIn ? slot : [])).join());
});
