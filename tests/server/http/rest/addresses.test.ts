/** `addresses: 'https://…'`: the REST API at the address of a real database. No such host exists. */

import { Redis } from '@upstash/redis';
import t from 'tap';
import { createServer } from '../../../../in-process/index.js';
import { ServerForTests } from '../../../../testkit/server-for-tests.js';
import { closing } from '../../../helpers/closing.js';
import { freePort } from '../../../helpers/ports.js';

const DATABASE = 'https://db.invalid';

async function start(t, options) {
  return closing(t, await createServer({ listen: false, ...options }));
}

const clientOf = (url = DATABASE, token = 'of-production') =>
  new Redis({ url, token, retry: false });

for (const url of [DATABASE, 'http://db.invalid', 'https://db.invalid:8443']) {
  t.test(`${url} serves REST with JSON, for any token`, async (t) => {
    const server = await start(t, { addresses: url, data: { name: 'Ada' } });
    const redis = clientOf(url);
    t.equal(await redis.get('name'), 'Ada');
    await redis.json.set('user', '$', { age: 36 });
    t.equal(await server.call('JSON.GET', 'user'), '{"age":36}');
    await t.test('the port needs its token', (t) =>
      t.rejects(clientOf(server.rest.url).ping(), /WRONGPASS/),
    );
  });
}

t.test('a token that the options name is checked at the address too', async (t) => {
  await start(t, { addresses: DATABASE, rest: { token: 'right' } });
  t.equal(await clientOf(DATABASE, 'right').ping(), 'PONG');
  await t.rejects(clientOf().ping(), /WRONGPASS/);
});

t.test('the address outlasts a restart, and passes to the next server', async (t) => {
  const redis = clientOf();
  const first = await start(t, { addresses: DATABASE, data: { name: 'Ada' } });
  t.equal(await redis.get('name'), 'Ada');
  await first.close();
  await first.restart();
  t.equal(await redis.get('name'), 'Ada');
  await first.close();
  await start(t, { addresses: DATABASE, data: { name: 'Grace' } });
  t.equal(await redis.get('name'), 'Grace');
});

t.test('listenAt needs the option rest', async (t) => {
  const server = await start(t, {});
  t.throws(() => server.listenAt(DATABASE), /^Cannot serve REST at db.invalid: the option rest/);
});

t.test('after the last test REST stays, until another server needs its port', async (t) => {
  const rest = { port: await freePort(), token: 'of-production' };
  const tests = new ServerForTests({ listen: false, addresses: DATABASE, rest, data: { n: 1 } });
  await tests.begin();
  tests.leave();
  t.equal(await clientOf().incr('n'), 2);
  t.equal(await clientOf(tests.server.rest.url).incr('n'), 3);
  const next = await start(t, { addresses: DATABASE, rest });
  t.equal(await clientOf().incr('n'), 1);
  t.equal(await clientOf(next.rest.url).incr('n'), 2);
  await tests.close();
});
