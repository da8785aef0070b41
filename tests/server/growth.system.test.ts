/**
 * The cost of a request must not grow with the number of subscriptions, watched keys, consumers and the like.
 *
 * A server with few of them and one with many run the same requests in turn. The fastest rounds are compared.
 */
import t, { type Test } from 'tap';
import { startServer } from '../helpers/server.js';

type Words = readonly string[];

const FEW = 100;
const MANY = 30_000;
const REQUESTS_A_ROUND = 300;
const ROUNDS = 7;
/** Enough for a binary search and for cache misses. A linear search would take 300 times as long. */
const MAX_RATIO = 8;

interface Growth {
  readonly before?: readonly Words[];
  /** Adds element `i`, e.g. a subscription. */
  readonly add: (i: number) => Words;
  /** The measured request; `i` continues after the last element of `add`. */
  readonly request: (i: number) => Words;
}

const PING = (): Words => ['PING'];
const RESP3 = [['HELLO', '3']];
const GROUP = [['XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM']];
/** Each name sorts before the earlier ones. */
const backwards = (i: number) => String(10_000_000 - i);

const GROWTHS: Readonly<Record<string, Growth>> = {
  'PING of a client subscribed to channels': {
    before: RESP3,
    add: (i) => ['SUBSCRIBE', `c:${i}`],
    request: PING,
  },
  'PING of a client subscribed to patterns': {
    before: RESP3,
    add: (i) => ['PSUBSCRIBE', `c:${i}`],
    request: PING,
  },
  'PING of a client subscribed to shard channels': {
    before: RESP3,
    add: (i) => ['SSUBSCRIBE', `c:${i}`],
    request: PING,
  },
  'PING of a client that watches keys': { add: (i) => ['WATCH', `k:${i}`], request: PING },
  'PING in a transaction': {
    before: [['MULTI']],
    add: (i) => ['SET', 'k', `${i}`],
    request: PING,
  },
  'tracking another prefix': {
    before: RESP3,
    add: (i) => ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', `${backwards(i)}:`],
    request: (i) => ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', `${backwards(i)}:`],
  },
  'creating a consumer of a stream': {
    before: GROUP,
    add: (i) => ['XGROUP', 'CREATECONSUMER', 's', 'g', backwards(i)],
    request: (i) => ['XGROUP', 'CREATECONSUMER', 's', 'g', backwards(i)],
  },
  'deleting a consumer of a stream': {
    before: GROUP,
    add: (i) => ['XGROUP', 'CREATECONSUMER', 's', 'g', backwards(i)],
    // Some exist, some never did.
    request: (i) => ['XGROUP', 'DELCONSUMER', 's', 'g', backwards((i * 7) % MANY)],
  },
  'creating a group of a stream': {
    before: GROUP,
    add: (i) => ['XGROUP', 'CREATE', 's', backwards(i), '0'],
    request: (i) => ['XGROUP', 'CREATE', 's', backwards(i), '0'],
  },
};

/** Adds `count` elements. Returns a function that runs a round of requests and resolves to its duration in ms. */
async function prepare(t: Test, { before = [], add, request }: Growth, count: number) {
  const { server } = await startServer(t, { config: { maxmemory: '4gb' } });
  const client = server.client();
  for (const words of before) await client.call(...words);
  let next = 0;
  while (next < count) await client.call(...add(next++));
  return async () => {
    const startMs = performance.now();
    for (let i = 0; i < REQUESTS_A_ROUND; i++) await client.call(...request(next++));
    return performance.now() - startMs;
  };
}

for (const [name, growth] of Object.entries(GROWTHS)) {
  t.test(`${name} costs the same with ${FEW} and with ${MANY} elements`, async (t) => {
    const few = await prepare(t, growth, FEW);
    const many = await prepare(t, growth, MANY);
    let [fewMs, manyMs] = [Infinity, Infinity];
    for (let round = 0; round < ROUNDS; round++) {
      fewMs = Math.min(fewMs, await few());
      manyMs = Math.min(manyMs, await many());
    }
    t.ok(manyMs < fewMs * MAX_RATIO, `${manyMs} ms with many, ${fewMs} ms with few`);
  });
}

t.test('BLPOP of many keys takes no longer when other clients are blocked on them', async (t) => {
  const { server } = await startServer(t);
  const waitFor = async (prefix: string) => {
    const keys = Array.from({ length: 100_000 }, (_, i) => `${prefix}:${i}`);
    const startMs = performance.now();
    const waiting = server.client().call('BLPOP', ...keys, '0');
    waiting.catch(() => null);
    await server.call('PING');
    return performance.now() - startMs;
  };
  await waitFor('same');
  let [otherMs, sameMs] = [Infinity, Infinity];
  for (let round = 0; round < 2; round++) {
    otherMs = Math.min(otherMs, await waitFor(`other:${round}`));
    sameMs = Math.min(sameMs, await waitFor('same'));
  }
  t.equal(server.engine.blockedClients.count, 5);
  t.ok(sameMs < otherMs * 3, `${sameMs} ms for the same keys, ${otherMs} ms for others`);
});
