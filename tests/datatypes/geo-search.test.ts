/** GEOSEARCH in large sets. */
import t from 'tap';
import { seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';

const SEARCH = ['GEOSEARCH', 'g', 'FROMLONLAT', '10', '47', 'BYRADIUS', '2000', 'km'];

for (const order of ['ASC', 'DESC']) {
  t.test(`COUNT returns the first results in order, ${order}`, async (t) => {
    const { call } = await startServer(t);
    for (let i = 0; i < 300; i++) {
      // Two members at each position: members at the same distance keep their order.
      const along = 47 + (((i >> 1) * 7919) % 150) / 20;
      await call('GEOADD', 'g', '10', `${along}`, `member:${i}`);
    }
    const all = await call(...SEARCH, order);
    for (const count of [1, 2, 9, 64, 65, 299, 300, 1000]) {
      t.strictSame(await call(...SEARCH, order, 'COUNT', count), (all as string[]).slice(0, count));
    }
    t.equal((all as string[]).length, 300);
  });
}

for (const [longitude, latitude] of [
  [13, 52],
  [180, 0],
  [-180, 60],
]) {
  t.test(
    `a large set near ${longitude}, ${latitude} gives what its small parts give`,
    async (t) => {
      const { call } = await startServer(t);
      const random = seeded(t);
      const near = () => [
        Math.min(180, ((longitude + 4 * random.unit() + 537) % 360) - 179),
        latitude + 4 * random.unit() - 2,
      ];
      const parts = Array.from({ length: 20 }, (_, i) => `part:${i}`);
      for (let i = 0; i < 1200; i++) await call('GEOADD', parts[i % 20], ...near(), `member:${i}`);
      await call('ZUNIONSTORE', 'all', parts.length, ...parts);
      for (let i = 0; i < 8; i++) {
        const km = () => 300 * random.unit();
        for (const shape of [
          ['FROMLONLAT', ...near(), 'BYRADIUS', km(), 'km'],
          ['FROMLONLAT', ...near(), 'BYBOX', km(), km(), 'km'],
          ['BYPOLYGON', 3, ...near(), ...near(), ...near()],
        ]) {
          const [all, ...ofParts] = await Promise.all(
            ['all', ...parts].map((key) => call('GEOSEARCH', key, ...shape)),
          );
          t.equal(all.sort().join(), ofParts.flat().sort().join(), shape.join(' '));
        }
      }
    },
  );
}
