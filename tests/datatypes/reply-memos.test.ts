/** A heavy read that repeats gets its earlier bytes, and nothing else shows that. */
import t from 'tap';
import { storedFacts } from '../helpers/command-facts.js';
import { runSize } from '../helpers/long-run.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { refusalOf, startServer } from '../helpers/server.js';
import { connect } from '../helpers/wire.js';
import { writeGenerator } from '../helpers/write-requests.js';

const POSTS = Array.from({ length: 100 }, (_, i) => `post:${i}`);
const FEED = ['LRANGE', 'feed', 0, -1];

const fieldOf = async (call, name: string) =>
  Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(await call('INFO', 'everything'))[1]);

/** Repeats a read for long enough to give it a memo. Returns the number of hits among the repetitions. */
async function repeat(call, read = FEED) {
  const before = await fieldOf(call, 'reply_memo_hits');
  for (let i = 0; i < 300; i++) await call(...read);
  return (await fieldOf(call, 'reply_memo_hits')) - before;
}

async function withFeed(t, options = {}) {
  const started = await startServer(t, options);
  await started.call('RPUSH', 'feed', ...POSTS);
  return started;
}

t.test('a hit counts as the read does', async (t) => {
  const { call, clock } = await withFeed(t);
  t.ok((await repeat(call)) > 150);
  t.equal(await fieldOf(call, 'keyspace_hits'), 300);
  t.match(await call('INFO', 'commandstats'), /cmdstat_lrange:calls=300,/);
  await clock.advance(1000);
  t.equal(await call('OBJECT', 'IDLETIME', 'feed'), 1);
  await call('CONFIG', 'RESETSTAT');
  t.strictSame(await call(...FEED), POSTS);
  t.equal(await fieldOf(call, 'reply_memo_hits'), 1);
  t.equal(await call('OBJECT', 'IDLETIME', 'feed'), 0);
});

t.test('a reply that is short, or whose key changes after each read, is not stored', async (t) => {
  const { call, server } = await withFeed(t);
  t.equal(await repeat(call, ['LRANGE', 'feed', 0, 2]), 0);
  for (let i = 0; i < 300; i++) {
    await call(...FEED);
    await call('LSET', 'feed', 0, i);
    if (server.engine.context.keyspace.memos?.count > 0) t.fail(`stored at ${i}`);
  }
});

t.test('a key or field that expires ends the memo', async (t) => {
  const { call, clock } = await withFeed(t, { config: { 'enable-debug-command': 'yes' } });
  await call('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
  await call('PEXPIRE', 'feed', 10);
  await call('HSET', 'hash', ...POSTS);
  t.ok(await repeat(call));
  t.ok(await repeat(call, ['HGETALL', 'hash']));
  await call('HPEXPIRE', 'hash', 10, 'FIELDS', 1, 'post:0');
  t.equal(await repeat(call, ['HGETALL', 'hash']), 0);
  await clock.advance(11);
  t.strictSame(await call(...FEED), []);
  t.equal(await call('DBSIZE'), 1);
});

t.test('each client has its own protocol, database, permissions and tracking', async (t) => {
  const { call, port } = await startServer(t, { listen: true });
  await call('HSET', 'hash', ...POSTS);
  await call('ACL', 'SETUSER', 'ada', 'on', 'nopass', '+@all', '~other');
  const [first, second] = [await connect(port), await connect(port)];
  t.teardown(() => [first.close(), second.close()]);
  const read = ['HGETALL', 'hash'];
  await first.pipeline(Array(300).fill(read));
  t.ok(await fieldOf(call, 'reply_memo_hits'));
  await second.pipeline([['HELLO', '3'], ...Array(300).fill(read), ['CLIENT', 'TRACKING', 'ON']]);
  t.match(`${await second.send(read)}`, /^%50\r/);
  t.match(`${await first.send(read)}`, /^\*100\r/);
  t.equal(`${(await first.pipeline([['SELECT', '1'], read]))[1]}`, '*0\r\n');
  const asAda = await first.pipeline([['SELECT', '0'], ['AUTH', 'ada', 'x'], read]);
  t.match(`${asAda[2]}`, /^-NOPERM/);
  await call('HSET', 'hash', 'a', 'b');
  t.match(`${await second.nextPush()}`, /invalidate.*hash/s);
});

t.test('SORT_RO with a pattern has no memo', async (t) => {
  const { call } = await withFeed(t);
  t.ok(await repeat(call, ['SORT_RO', 'feed', 'ALPHA']));
  t.equal(await repeat(call, ['SORT_RO', 'feed', 'ALPHA', 'GET', 'title:*']), 0);
});

t.test('a reply of several buffers stays whole in a pipeline that changes it', async (t) => {
  const { call, port } = await startServer(t, { listen: true });
  await call('RPUSH', 'feed', ...Array(2000).fill('x'.repeat(100)));
  const wire = await connect(port);
  t.teardown(() => wire.close());
  const reads = Array(20).fill(['LRANGE', 'feed', '0', '-1']);
  const replies = await wire.pipeline([...reads, ['LSET', 'feed', '0', 'y'.repeat(100)], ...reads]);
  const rest = `$100\r\n${'x'.repeat(100)}\r\n`.repeat(1999);
  const all = (letter) => Array(20).fill(`*2000\r\n$100\r\n${letter.repeat(100)}\r\n${rest}`);
  t.ok(replies.join() === [...all('x'), '+OK\r\n', ...all('y')].join());
  t.ok((await fieldOf(call, 'reply_memo_hits')) > 30);
});

t.test('memos count as used memory, and are freed when they are idle', async (t) => {
  const { call, clock } = await withFeed(t);
  const before = await fieldOf(call, 'used_memory');
  await repeat(call);
  t.ok((await fieldOf(call, 'used_memory')) > before + 20_000);
  await clock.advance(2100);
  t.ok((await fieldOf(call, 'used_memory')) < before + 1000);
});

for (const policy of ['allkeys-lru', 'noeviction']) {
  t.test(`with ${policy}, memos are given up before a key is evicted or rejected`, async (t) => {
    const { call } = await withFeed(t, { config: { 'maxmemory-policy': policy } });
    const maxmemory = (await fieldOf(call, 'used_memory')) + 100_000;
    await call('CONFIG', 'SET', 'maxmemory', maxmemory);
    t.ok(await repeat(call));
    await call('SET', 'large', 'x'.repeat(75_000));
    t.equal(await call('SET', 'small', 'x'), 'OK');
    t.equal(await repeat(call), 0);
    t.equal(await call('DBSIZE'), 3);
  });
}

t.test('reply-memos-max-size limits the memos, and 0 turns them off', async (t) => {
  const { call, server } = await withFeed(t, { config: { 'reply-memos-max-size': '40000' } });
  for (let i = 0; i < 10; i++) await repeat(call, ['LRANGE', 'feed', i, -1]);
  const { bytes, count } = server.engine.context.keyspace.memos;
  t.ok(count > 1 && bytes <= 40_000);
  await call('CONFIG', 'SET', 'reply-memos-max-size', 0);
  t.equal(await repeat(call), 0);
  t.match(await refusalOf(call('CONFIG', 'SET', 'reply-memos-max-size', 'much')), /memory value/);
});

const READS =
  `bitcount K|lrange K 0 -1|hgetall K|hkeys K|hvals K|smembers K|sinter K K|sunion K K|sunion K b|sdiff K c|sintercard 2 K K
  |zrange K 0 -1 withscores|zrevrange K 0 2|zrangebyscore K 0 +inf|zrevrangebyscore K 5 -inf|zrangebylex K - +|zrevrangebylex K + -
  |zunion 2 K a withscores|zinter 2 K K withscores|zdiff 2 K b|zintercard 2 K c|xrange K - +|xrevrange K + - count 2
  |geosearch K fromlonlat 0 0 byradius 20000 km asc|georadius_ro K 0 0 20000 km|georadiusbymember_ro K a 20000 km|sort_ro K alpha`
    .split(/\s*\|/)
    .map((line) => line.split(' '));

const textOf = (reply) =>
  Array.isArray(reply) ? `[${reply.map(textOf)}]` : `${typeof reply} ${reply}`;

const OTHER_WRITES =
  `del K|debug reload|hset K a 1 b 2|sadd K a 1|zadd K 1 a 2 b|rpush K a b c|xadd K * a 1|set K a`.split(
    '|',
  );

t.test('among writes of every kind, the replies are those of a server without memos', async (t) => {
  const random = seeded(t);
  const writes = writeGenerator(random);
  const config = { 'enable-debug-command': 'yes', 'list-max-listpack-size': '2' };
  const start = (more = {}) => startServer(t, { replays: false, config: { ...config, ...more } });
  const [plain, checked] = [await start({ 'reply-memos-max-size': '0' }), await start()];
  const { keyspace } = checked.server.engine.context;
  keyspace.checksMemos = true;
  const keys = ['a', 'b', 'c', 'd'];
  const replyOf = ({ call }, words) =>
    call(...words.map((word) => Buffer.from(word, 'latin1'))).then(textOf, String);
  const hit = new Set();
  for (let step = 0; step < runSize(400, 4000); step++) {
    const other = oneOf(random, OTHER_WRITES).replace('K', oneOf(random, keys)).split(' ');
    const write = random.int(3) === 0 ? other : writes.next();
    // A command that waits would need the clock.
    const isSkipped = storedFacts().get(write[0].toLowerCase())?.info[1].includes('blocking');
    const key = keys.find((one) => write.includes(one)) ?? oneOf(random, keys);
    const reads = READS.map((words) => words.map((word) => (word === 'K' ? key : word)));
    for (const words of [...reads, ...(isSkipped ? [] : [write]), ...reads]) {
      const { memoHits } = keyspace.stats;
      const [expected, actual] = [await replyOf(plain, words), await replyOf(checked, words)];
      if (expected !== actual) return t.equal(actual, expected, `${words} after ${write}`);
      if (keyspace.stats.memoHits > memoHits) hit.add(words[0]);
    }
  }
  t.ok(hit.size > 15, `hits of ${[...hit]}`);
  t.equal(keyspace.stats.hits, plain.server.engine.context.keyspace.stats.hits);
});
