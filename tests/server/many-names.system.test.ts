/** The work for one name does not grow with the number of other names. See protocol/bytes/name-map.ts. */
import t, { type Test } from 'tap';
import { SessionCache } from '../../server/tls/session-cache.js';
import { startServer } from '../helpers/server.js';

const OTHERS = 1000;
const ROUNDS = 200;

/** Counts the calls on large Maps and Sets that repeat an argument. Each can take V8 a time that grows with the size. */
async function countCalls(
  t: Test,
  methods: readonly (string | symbol)[],
  round: (i: number) => unknown,
) {
  const seen = new Set();
  let count = 0;
  const restores = [Map, Set].flatMap(({ prototype }) =>
    methods.map((method) => {
      const original = prototype[method];
      prototype[method] = function (key) {
        const isLarge = this.size >= OTHERS;
        const result = original.call(this, key);
        if (isLarge && result !== false && seen.size === seen.add(key).size) count++;
        return result;
      };
      return () => Object.assign(prototype, { [method]: original });
    }),
  );
  for (let i = 0; i < ROUNDS; i++) await round(i);
  for (const restore of restores) restore();
  t.ok(count < ROUNDS / 5, `${count} calls in ${ROUNDS} rounds`);
}

const words = (line: string) => (name: string) => line.replaceAll('NAME', name).split(' ');
const library = (name: string) => [
  'FUNCTION',
  'LOAD',
  `#!lua name=${name}\nserver.register_function('${name}', function() end)`,
];

for (const [table, add, remove] of [
  ['tracked keys', words('GET NAME'), 'INCR hot'],
  ['watched keys', words('WATCH NAME'), 'UNWATCH'],
  ['channels', words('SUBSCRIBE NAME'), 'UNSUBSCRIBE hot'],
  ['users', words('ACL SETUSER NAME'), 'ACL DELUSER hot'],
  ['functions', library, 'FUNCTION DELETE hot'],
  ['aliases', words('FT.ALIASADD NAME index'), 'FT.ALIASDEL hot'],
] as const) {
  t.test(`${table}: a name that comes and goes rarely leaves a deleted entry`, async (t) => {
    const { call, server } = await startServer(t, { modules: ['search'], replays: false });
    await call('FT.CREATE', 'index', 'SCHEMA', 'n', 'NUMERIC');
    const owner = server.client();
    await owner.call('HELLO', 3);
    await owner.call('CLIENT', 'TRACKING', 'on');
    for (let i = 0; i <= OTHERS; i++) await owner.call(...add(`other${i}`));
    const client = remove === 'UNWATCH' ? server.client() : owner;
    await countCalls(t, ['delete'], async () => {
      await client.call(...add('hot'));
      await client.call(...remove.split(' '));
    });
  });
}

t.test('an eviction rarely starts a new iterator', async (t) => {
  const { server } = await startServer(t, { config: { 'tracking-table-max-keys': OTHERS } });
  const client = server.client();
  await client.call('CLIENT', 'TRACKING', 'on');
  const sessions = new SessionCache(OTHERS);
  for (const add of [
    (i) => client.call('GET', i),
    (i) => sessions.keep(Buffer.from(`${i}`), Buffer.alloc(1)),
  ]) {
    for (let i = 0; i < OTHERS; i++) await add(i);
    await countCalls(t, ['keys', Symbol.iterator], (i) => add(OTHERS + i));
  }
});

t.test('a tick of a writable replica visits only some of its expiring keys', async (t) => {
  const primary = await startServer(t);
  const { call, clock, server } = await startServer(t, {
    replicaOf: primary.server,
    config: { 'replica-read-only': 'no' },
    replays: false,
  });
  await call('EVAL', "for i = 1, 6000 do server.call('SET', i, 1, 'EX', 1) end", 0);
  await clock.advance(100);
  const [database] = server.engine.context.keyspace.databases;
  const { hasExpired } = database;
  let visits = 0;
  database.hasExpired = (ref) => ++visits > 0 && hasExpired.call(database, ref);
  await clock.advance(100);
  t.equal(visits, 2000);
  await clock.advance(1200);
  t.equal(await call('DBSIZE'), 0);
});
