/** A view's state belongs to one login and one read, and a dialog shows exactly what it has sent. */
import t from 'tap';
import {
  goTo,
  openConsole,
  openPage,
  press,
  shows,
  signIn,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { startServer } from '../helpers/library.js';
import { untilReply } from '../helpers/until.js';

const field = (page) => page.locator('dialog').getByRole('textbox').last();
async function save(page, text: string) {
  await field(page).fill(text);
  await page.locator('dialog [type=submit]').click();
}

t.test('a write locks its dialog, and its notice ends with the login', WITH_BROWSER, async (t) => {
  const options = { config: { requirepass: 'secret' }, users: { guest: 'on nopass +@all' } };
  const { call, page } = await openConsole(
    t,
    { ...options, data: { salary: 'old' } },
    '#keys/0/salary',
  );
  await signIn(page, 'default', 'secret');
  await press(page, 'Edit');
  await call('CLIENT', 'PAUSE', 600_000, 'WRITE');
  await save(page, 'tpyo');
  await shows(page, 'dialog', /Was sent SET salary tpyo .* Waiting for the server/);
  await field(page).pressSequentially('typo');
  await page.keyboard.press('Control+Enter');
  t.strictSame(
    [await field(page).inputValue(), await page.locator('dialog [type=checkbox]').isDisabled()],
    ['tpyo', true],
  );
  await press(page, 'Close');
  await shows(page, '.tray', /tpyo/);
  await page.getByTitle('Sign in as another user').click();
  await signIn(page, 'guest', '');
  await call('CLIENT', 'UNPAUSE');
  await shows(page, 'body', /guest.*No key selected/);
  t.notMatch(page.url() + (await textIn(page, '#app')), /tpyo|\/salary/);
});

t.test('an opened field follows a reload of its key', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(
    t,
    { data: { h: { f: 'a'.repeat(70_000) } } },
    '#keys/0/h',
  );
  await press(page, 'more');
  await shows(page, 'tbody pre', /^aaa/);
  await call('HSET', 'h', 'f', 'b'.repeat(70_000));
  await press(page, 'Reload the key');
  await t.resolves(shows(page, 'tbody pre', /^bbb/));
});

t.test('a stopped scan stays stopped when a folder shows more', WITH_BROWSER, async (t) => {
  const { call, server } = await startServer(t, { clock: 'system' });
  await call('EVAL', "for i = 1, 30000 do redis.call('SET', (i % 2) .. ':' .. i, 1) end", 0);
  // The console loads only once, after the route is set, so every step of a scan is counted.
  const page = await openPage(t, 'about:blank');
  // The third step of the first scan waits.
  const held: (() => void)[] = [];
  let scans = 0;
  await page.routeWebSocket(/./, (socket) => {
    const link = socket.connectToServer();
    socket.onMessage((data) => {
      if (`${data}`.includes('\nSCAN\r') && ++scans === 3) held.push(() => link.send(data));
      else link.send(data);
    });
  });
  await page.goto(`${(await server.console()).url}#keys`);
  await untilReply(async () => `${held.length} held: ${await textIn(page, '#app')}`, /^1 held/);
  await press(page, 'Stop');
  held[0]();
  await shows(page, '.status', /^Stopped after/);
  const status = await textIn(page, '.status');
  await page.getByRole('treeitem').first().click();
  await page.getByRole('treeitem', { name: /show more/ }).click();
  await shows(page, '[role=treeitem]', /^0: 15,000 .* show more/);
  await t.resolves(shows(page, '.status', new RegExp(`^${status}$`)));
});

t.test('a deletion that Escape closes leaves its count', WITH_BROWSER, async (t) => {
  for (const endsBetween of [false, true]) {
    const data = Object.fromEntries(Array.from({ length: 600 }, (_, i) => [`tmp:${i}`, 'v']));
    const { call, page } = await openConsole(t, { data }, '#keys');
    await press(page, 'Delete by pattern');
    await save(page, 'tmp:*');
    await call('CLIENT', 'PAUSE', 600_000, 'WRITE');
    await press(page, 'Delete 600 keys');
    await untilReply(() => call('INFO'), /blocked_clients:1/);
    await page.keyboard.press('Escape');
    if (endsBetween) await call('CLIENT', 'UNPAUSE');
    await shows(page, 'dialog', endsBetween ? /Stopped/ : /Stopping/);
    await page.keyboard.press('Escape');
    await call('CLIENT', 'UNPAUSE');
    await t.resolves(shows(page, '.tray', /Stopped. Deleted 500 of 600 keys/));
  }
});

t.test(
  'an expiry is not saved for a key that is gone, and can be for a renewed one',
  WITH_BROWSER,
  async (t) => {
    const { call, page } = await openConsole(t, { clock: 'manual', data: { k: 'v' } }, '#keys/0/k');
    await press(page, 'Expiry');
    await shows(page, 'dialog', /Time to live/);
    await call('EXPIRE', 'k', 900);
    await save(page, '60');
    await shows(page, 'dialog', /The expiry has changed/);
    await call('EXPIRE', 'k', 800);
    await press(page, 'Save anyway');
    await untilReply(() => call('TTL', 'k'), /^60$/);
    for (const [isGoneBefore, text] of [
      [false, '60'],
      [false, ''],
      [false, '5'],
      [true, '5'],
    ]) {
      const key = `${isGoneBefore}:${text}`;
      await call('SET', key, 'v', 'EX', 60);
      await goTo(page, `#keys/0/${key}`);
      await shows(page, '.key-view', new RegExp(`^${key} Expiry.*expires`));
      if (isGoneBefore) await call('DEL', key);
      await press(page, 'Expiry');
      await shows(page, 'dialog', /Time to live/);
      await call('DEL', key);
      await save(page, text);
      await t.resolves(shows(page, 'dialog [role=alert]', /expired or was deleted/), `"${text}"`);
      await press(page, 'Cancel');
    }
  },
);

t.test('the oldest pending entry is on the first screen', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t);
  for (let i = 0; i < 400; i++) {
    await call('XGROUP', 'CREATE', 's', `g${i}`, '$', 'MKSTREAM');
    await call('XADD', 's', '*', 'n', i);
    await call('XREADGROUP', 'GROUP', 'g0', `c${i}`, 'STREAMS', 's', '>');
  }
  await goTo(page, '#keys/0/s');
  const row = page.locator('[aria-label="Pending entries"] tbody tr').first();
  const [{ height, y }, pane] = [
    await row.boundingBox(),
    await page.locator('.detail').boundingBox(),
  ];
  t.ok(y + height <= pane.y + pane.height);
  await press(page, 'Show all 400 consumers');
  await press(page, 'c399');
  await shows(page, '[aria-label="Pending entries"] tbody', /^\S+ .* c399 \S+ \S+ 1$/);
});

t.test('the boxes show the query that has run', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, { modules: ['search'] });
  await call('FT.CREATE', 'i', 'SCHEMA', 't', 'TAG');
  await goTo(page, '#search/0/i/@t:{a}');
  const boxes = ['Query', 'Options'].map((name) => page.getByLabel(name, { exact: true }));
  for (const box of boxes) await box.fill('typed');
  await goTo(page, '#search/0/i/@t:{b}');
  const values = () => Promise.all(boxes.map((box) => box.inputValue()));
  await t.resolves(untilReply(values, /^@t:\{b\},$/));
});
