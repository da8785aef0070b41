/** The console says what has happened, and offers the next step. */
import t from 'tap';
import {
  findings,
  goTo,
  openConsole,
  openPage,
  press,
  shows,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { startCluster } from '../helpers/library.js';
import { untilReply } from '../helpers/until.js';

const input = (page) => page.locator('dialog').getByRole('textbox').last();

async function save(page, text: string) {
  await input(page).fill(text);
  await page.locator('dialog [type=submit]').click();
}

t.test('a filter finds the rows that show its text', WITH_BROWSER, async (t) => {
  const { call, page, server } = await openConsole(t, {}, '#activity/live');
  await press(page, 'Capture');
  await untilReply(() => call('SET', 'live', 1).then(() => textIn(page, 'tbody')), /SET live 1/);
  await call('SET', 'other', 1);
  await shows(page, 'tbody', /SET other/);
  await page.getByLabel('Filter commands').fill('db0  set live');
  await shows(page, 'tbody .code', /^(SET live 1 ?)+$/);
  server
    .client()
    .call('BLPOP', 'jobs', 0)
    .catch(() => {});
  await goTo(page, '#activity/clients');
  await page.getByLabel('Filter clients').fill('blocked');
  await shows(page, 'tbody tr', /^\d+ \S* ?default blocked BLPOP [^A-Z]*\w*B$/);
});

/** The button, how another client writes a value, and how to read it. */
const EDITS = {
  string: ['Edit', (value) => ['SET', 'string', value], ['GET', 'string']],
  hash: ['Edit f', (value) => ['HSET', 'hash', 'f', value], ['HGET', 'hash', 'f']],
  zset: [/^Edit \d+ m/, (value) => ['ZADD', 'zset', value, 'm'], ['ZSCORE', 'zset', 'm']],
  json: ['Edit', (value) => ['JSON.SET', 'json', '$', value], ['JSON.GET', 'json']],
} as const;

t.test(
  'a conflict shows both values, and a repeated save says that it has run',
  WITH_BROWSER,
  async (t) => {
    const { call, page } = await openConsole(t);
    for (const [key, [button, write, read]] of Object.entries(EDITS)) {
      await call(...write(11));
      await goTo(page, `#keys/0/${key}`);
      await shows(page, '.key-view', new RegExp(`^${key}.*11`));
      await press(page, button);
      await call(...write(22));
      await save(page, '33');
      await shows(page, 'dialog', /was not saved. The server has now 22 /);
      t.equal(await input(page).inputValue(), '33');
      await call(...write(23));
      await press(page, 'Save anyway');
      await shows(page, 'dialog', /The server has now 23 /);
      t.strictSame(await findings(page), []);
      await press(page, 'Save anyway');
      await shows(page, '.key-view', /^(?!.*Cancel).*33/);
      t.equal(`${await call(...read)}`, '33', key);

      await call('CLIENT', 'PAUSE', 60_000, 'WRITE');
      await press(page, button);
      await save(page, '44');
      await press(page, 'Close');
      await press(page, button);
      await save(page, '44');
      await call('CLIENT', 'UNPAUSE');
      await shows(page, 'dialog', /Your value is stored already, so an earlier save has run/);
      await press(page, 'Cancel');
    }
  },
);

t.test(
  '"Save anyway" keeps the members of a document that only another client has changed',
  WITH_BROWSER,
  async (t) => {
    const { call, page } = await openConsole(t);
    await call('JSON.SET', 'k', '$', '{"a":1,"b":1}');
    await goTo(page, '#keys/0/k');
    await press(page, 'Edit');
    await call('JSON.SET', 'k', '$', '{"a":2,"b":2}');
    await save(page, '{"a":3,"b":1}');
    await press(page, 'Save anyway');
    await untilReply(() => call('JSON.GET', 'k'), /^{"a":3,"b":2}$/);
    t.pass();
  },
);

t.test(
  'the group with the oldest pending entry is first, and leads to that entry',
  WITH_BROWSER,
  async (t) => {
    const { call, page } = await openConsole(t);
    for (let i = 1; i <= 300; i++) await call('XADD', 'jobs', i, 'order', `number-${i}`);
    for (let i = 1; i <= 9; i++) {
      await call('XGROUP', 'CREATE', 'jobs', `group${i}`, i === 8 ? 8 : 290);
      if (i > 2)
        await call('XREADGROUP', 'GROUP', `group${i}`, 'ada', 'COUNT', 1, 'STREAMS', 'jobs', '>');
    }
    await goTo(page, '#keys/0/jobs');
    await shows(page, '[aria-label="Consumer groups"] tbody', /^group8 /);
    await press(page, '9-0');
    await shows(page, '[aria-label="Pending entries"] tbody', /^9-0 ada order number-9 /);
  },
);

t.test('a long document is planned when the typing pauses', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t);
  const items = Array.from({ length: 8000 }, (_, id) => ({
    id,
    name: `Käse ${id}`,
    tags: ['a', 'b'],
    price: id / 4,
  }));
  await call('JSON.SET', 'k', '$', JSON.stringify({ title: '', items }));
  await goTo(page, '#keys/0/k');
  await press(page, 'Edit');
  t.ok((await input(page).inputValue()).split('\n').length < 3000);
  await input(page).evaluate((one) => one.setSelectionRange(10, 10));
  await page.keyboard.type('cheese');
  await shows(page, '.preview', /JSON.SET k .*title.*cheese/);
  await page.locator('dialog [type=submit]').click();
  await untilReply(() => call('JSON.GET', 'k', '$.title'), /cheese/);
  t.pass();
});

t.test('a node that fails, or has another password, is named as such', WITH_BROWSER, async (t) => {
  const cluster = await startCluster(t, { clock: 'system', shards: 3, replicas: 0 });
  const [home, locked, healthy] = cluster.nodes;
  const { url } = await cluster.console();
  await locked.call('CONFIG', 'SET', 'requirepass', 'other');
  const page = await openPage(t, `${url}#keys`);
  await shows(
    page,
    'main',
    /One node has another password or user. Sign in at its own console, http/,
  );
  await goTo(page, '#overview');
  await home.close();
  await shows(page, 'nav.notice', /The server is down. Choose another node:/);
  t.notMatch(await textIn(page, 'body'), 'http-origins');
  t.strictSame(await findings(page), []);
  await press(page, `127.0.0.1:${healthy.port}`);
  await shows(page, 'body', /^(?!.*The server is down).*Commands per second/);
});
