/** Upstash's and Vercel's packages as their READMEs show them, and curl. */
import { execFileSync } from 'node:child_process';
import { mock } from 'node:test';
import { Ratelimit } from '@upstash/ratelimit';
import { Redis } from '@upstash/redis';
import { createClient } from '@vercel/kv';
import t from 'tap';
import { get, startWithHttp } from '../../../helpers/http.js';
import { answerTo, startWithRest } from '../../../helpers/rest.js';
import { until } from '../../../helpers/until.js';

const LIMITERS = {
  fixedWindow: () => Ratelimit.fixedWindow(2, '10 s'),
  slidingWindow: () => Ratelimit.slidingWindow(2, '10 s'),
  tokenBucket: () => Ratelimit.tokenBucket(2, '10 s', 2),
};

for (const emulate of ['valkey', 'redis']) {
  t.test(`@upstash/redis under emulate ${emulate}`, async (t) => {
    const { server } = await startWithRest(t, { emulate, modules: ['json'] });
    const redis = new Redis(server.rest);
    await redis.set('user', { name: 'Zoë', tags: ['OK'] }, { ex: 100 });
    await redis.zadd('scores', { score: 1.5, member: 'ada' });
    await redis.hset('hash', { status: 'OK', n: 1 });
    const read = [
      redis.get('user'),
      redis.zrange('scores', 0, -1, { withScores: true }),
      redis.hgetall('hash'),
    ];
    t.strictSame(await Promise.all(read), [
      { name: 'Zoë', tags: ['OK'] },
      ['ada', 1.5],
      { status: 'OK', n: 1 },
    ]);
    t.strictSame(await redis.multi().incr('n').incrby('n', 2).exec(), [1, 3]);
    await t.rejects(redis.lpush('user', 'x'), /WRONGTYPE/);
    await redis.json.set('doc', '$', { a: [1] });
    t.strictSame(await redis.json.get('doc', '$.a'), [[1]]);
    t.equal(await redis.createScript('return ARGV[1]').exec([], ['hello']), 'hello');
    t.strictSame(await redis.scan(0, { match: 'h*', withType: true, count: 100 }), [
      '0',
      [{ key: 'hash', type: 'hash' }],
    ]);

    const subscription = redis.subscribe('news');
    const messages = [];
    subscription.on('message', (message) => messages.push(message));
    await until(async () => (await redis.publish('news', { a: 'x,y' })) === 1);
    await until(() => messages.length > 0);
    t.strictSame(messages, [{ channel: 'news', message: { a: 'x,y' } }]);
    await subscription.unsubscribe();
  });

  t.test(`@vercel/kv and Redis.fromEnv under emulate ${emulate}`, async (t) => {
    const { server } = await startWithRest(t, { emulate });
    const kv = createClient(server.rest);
    await kv.mset({ a: 1, b: 2 });
    const keys = [];
    for await (const key of kv.scanIterator()) keys.push(key);
    t.strictSame(keys.sort(), ['a', 'b']);
    process.env.UPSTASH_REDIS_REST_URL = server.rest.url;
    process.env.UPSTASH_REDIS_REST_TOKEN = server.rest.token;
    t.equal(await Redis.fromEnv().get('b'), 2);
  });

  for (const [name, limiter] of Object.entries(LIMITERS)) {
    t.test(`@upstash/ratelimit's ${name} under emulate ${emulate}, with fake timers`, async (t) => {
      const { server } = await startWithRest(t, { emulate, clock: 'timers', replays: false });
      mock.timers.enable({ apis: ['Date', 'setTimeout'], now: 1_700_000_000_000 });
      t.teardown(() => mock.timers.reset());
      const ratelimit = new Ratelimit({
        redis: new Redis(server.rest),
        limiter: limiter(),
        analytics: true,
      });
      const attempt = async () => {
        const { pending, success } = await ratelimit.limit('ada');
        await pending;
        return success;
      };
      t.strictSame([await attempt(), await attempt(), await attempt()], [true, true, false]);
      mock.timers.tick(30_000);
      t.equal(await attempt(), true);
      t.equal((await ratelimit.getRemaining('ada')).remaining, 1);
      await ratelimit.resetUsedTokens('ada');
      t.equal((await ratelimit.getRemaining('ada')).remaining, 2);
      const usage = await ratelimit.analytics.getUsageOverTime(1, 'success');
      t.matchStrict(usage, [{ success: { true: 3, false: 1 } }]);
    });
  }

  t.test(`@upstash/ratelimit's cachedFixedWindow under emulate ${emulate}`, async (t) => {
    const { server } = await startWithRest(t, { emulate });
    const limiter = Ratelimit.cachedFixedWindow(1, '1000 d');
    const fresh = () =>
      new Ratelimit({
        redis: new Redis(server.rest),
        limiter,
        ephemeralCache: new Map(),
        timeout: 0,
      });
    t.equal((await fresh().limit('ada')).success, true);
    t.equal((await fresh().limit('ada')).success, false);
  });
}

t.test('the program serves curl beside its probes, and logs no token', async (t) => {
  const { call, httpPort, program, url } = await startWithHttp(t, '--loglevel', 'debug');
  const curl = (path, ...more) =>
    execFileSync(
      'curl',
      ['-s', '--noproxy', '*', '-H', 'Authorization: Bearer s3cret', url + path, ...more],
      { encoding: 'utf8' },
    );
  t.match(curl('get/a'), 'Not found', 'off without rest-token');
  await call('CONFIG', 'SET', 'rest-token', 's3cret');
  t.equal(curl('set/a', '-d', 'hello', '-H', 'Expect: 100-continue'), '{"result":"OK"}');
  t.equal(curl('pipeline', '-d', '[["GET","a"],["DEL","a"]]'), '[{"result":"hello"},{"result":1}]');
  t.equal((await get(httpPort, '/readyz')).status, 200);
  t.equal((await get(httpPort, '/')).status, 200);
  const { body } = await get(httpPort, '/metrics');
  t.match(body, 'cmd="del"');
  t.notMatch(body + program.stdout(), 's3cret');
});

t.test('a body that arrives too slowly is refused', async (t) => {
  const { open } = await startWithRest(t);
  const slow = open('/set/a', { headers: { 'content-length': 100 } });
  slow.write('x');
  t.matchStrict(await answerTo(slow), { status: 408, body: /too slowly/ });
});
