/** An index finds what has expired on this server, but was renewed before it was deleted. */
import t from 'tap';
import { startWithSearch, wordsOf } from '../helpers/search.js';
import { slowTest } from '../helpers/slow.js';

const FIELDS = [
  ['TAG', 'on', '@f:{on}'],
  ['TEXT', 'fox', 'fox'],
  ['NUMERIC', '5', "'@f:[5 5]'"],
  ['GEO', '1,1', "'@f:[1 1 1 km]'"],
  [
    'VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2',
    'abcd',
    "'*=>[KNN 1 @f $q]' PARAMS 2 q abcd",
  ],
];
const EXPIRE_FIELD = 'HPEXPIRE k 100 FIELDS 1 f';

for (const [type, value, query] of FIELDS) {
  slowTest(`a lagging replica finds what its primary has renewed: ${type}`, async (t) => {
    const options = { emulate: 'redis', replays: false };
    const { call, clock, server } = await startWithSearch(t, options);
    const { server: replica } = await startWithSearch(t, { ...options, clock, replicaOf: server });
    const run = (line) => call(...wordsOf(line));
    const count = async () => (await replica.call(...wordsOf(`FT.SEARCH i ${query} DIALECT 2`)))[0];
    await run(`FT.CREATE i SCHEMA g TAG f ${type}`);
    await replica.inSync();
    server.network.delay(server, replica, 50);
    for (const [expiry, ...renewals] of [
      [EXPIRE_FIELD, 'HEXPIRE k 9 FIELDS 1 f'],
      [EXPIRE_FIELD, 'HPERSIST k FIELDS 1 f'],
      [EXPIRE_FIELD, 'HGETEX k EX 9 FIELDS 1 f'],
      [EXPIRE_FIELD, 'EXPIRE k 9', 'HGETEX k PERSIST FIELDS 1 f'],
      [EXPIRE_FIELD, `HSETEX k EX 9 FIELDS 1 f ${value}`],
      ['PEXPIRE k 100', 'EXPIRE k 9'],
      ['PEXPIRE k 100', 'PERSIST k'],
    ]) {
      for (const line of [`HSET k g 1 f ${value}`, expiry]) await run(line);
      await clock.advance(90);
      for (const line of renewals) await run(line);
      await clock.advance(20);
      const meanwhile = await count();
      await clock.advance(100);
      t.strictSame([meanwhile, await count()], [0, 1], `${renewals}`);
    }
  });
}

t.test('a field that had expired before the backfill is found after its renewal', async (t) => {
  const { call, clock } = await startWithSearch(t, {
    replays: false,
    config: { 'import-mode': 'yes' },
  });
  const run = (line) => call(...wordsOf(line));
  for (const line of ['HSET k g 1 f on', EXPIRE_FIELD]) await run(line);
  await clock.advance(200);
  await run('FT.CREATE i SCHEMA f TAG');
  t.strictSame(await run('FT.SEARCH i @f:{on}'), [0]);
  for (const line of ['CLIENT IMPORT-SOURCE ON', 'HPERSIST k FIELDS 1 f']) await run(line);
  t.strictSame(await run('FT.SEARCH i @f:{on} NOCONTENT'), [1, 'k']);
});

t.test('a new TTL of the key does not keep its expired field in the index', async (t) => {
  const { call, clock } = await startWithSearch(t);
  const run = (line) => call(...wordsOf(line));
  for (const line of [
    'DEBUG SET-ACTIVE-EXPIRE 0',
    'FT.CREATE i SCHEMA f TAG',
    'HSET k g 1 f on',
    EXPIRE_FIELD,
  ])
    await run(line);
  await clock.advance(200);
  await run('EXPIRE k 9');
  t.strictSame(await run('FT.SEARCH i @f:{on}'), [0]);
});
