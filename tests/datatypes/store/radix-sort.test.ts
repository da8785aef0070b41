import t from 'tap';
import { sortedIndexes } from '../../../datatypes/store/radix-sort.js';
import { oneOf, seeded } from '../../helpers/seeded.js';

t.test('sortedIndexes is a stable sort on both sides of each threshold', async (t) => {
  const random = seeded(t);
  const kinds = {
    ascending: (_, i) => i,
    repeated: (_, i) => i >> 2,
    fractions: () => random.unit() - 0.5,
    timestamps: () => 1.8e12 + random.int(5000),
    extremes: () => oneOf(random, [-Infinity, -5e-324, -0, 0, 5e-324, Infinity]),
  };
  const compareEqual = (i, j) => (i % 2) - (j % 2);
  for (const [kind, draw] of Object.entries(kinds)) {
    for (const length of [0, 1, 255, 256, 2047, 2048]) {
      const numbers = Float64Array.from({ length }, draw);
      const sorted = [...numbers.keys()].sort(
        (i, j) => numbers[i] - numbers[j] || compareEqual(i, j),
      );
      for (const count of [length, length >> 4])
        t.equal(
          sortedIndexes(numbers, compareEqual, count).join(),
          sorted.slice(0, count).join(),
          `${count} of ${length} ${kind}`,
        );
    }
  }
});
