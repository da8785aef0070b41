/** Changes in a browser, beside other clients. data.system.test.ts has the races at the last moment. */
import t from 'tap';
import { goTo, openConsole, press, shows, textIn, WITH_BROWSER } from '../helpers/browser.js';
import { until, untilReply } from '../helpers/until.js';

async function save(page, text: string) {
  await page.locator('dialog').getByRole('textbox').last().fill(text);
  await page.locator('dialog [type=submit]').click();
}

t.test('a change undoes nothing of another client, and revives no key', WITH_BROWSER, async (t) => {
  const data = { user: { token: 'old', name: 'Ada' } };
  const { call, page } = await openConsole(t, { clock: 'manual', data }, '#keys/0/user');
  await press(page, 'Edit token');
  await call('HEXPIRE', 'user', 500, 'FIELDS', 1, 'token');
  await call('HSET', 'user', 'name', 'Grace');
  await save(page, 'new');
  await shows(page, 'tbody', /name Grace token new/);
  t.strictSame(await call('HTTL', 'user', 'FIELDS', 1, 'token'), [500]);

  await press(page, 'Expiry');
  await call('EXPIRE', 'user', 900);
  await save(page, '');
  await shows(page, 'dialog', /Somebody else/);
  await press(page, 'Cancel');
  await press(page, 'Delete');
  await page.locator('dialog .danger').click();
  await shows(page, 'dialog', /changed this key meanwhile, so it was not deleted/);
  t.equal(await call('TTL', 'user'), 900);
  await press(page, 'Delete anyway');
  await shows(page, '.detail', /No key selected/);

  await call('RPUSH', 'jobs', 'a');
  await goTo(page, '#keys/0/jobs');
  await press(page, 'Add element');
  await call('PEXPIRE', 'jobs', 0);
  await save(page, 'b');
  await shows(page, 'dialog', /has expired or was deleted/);
  t.equal(await call('DBSIZE'), 0);
});

t.test('a user who may only read sees no buttons that change data', WITH_BROWSER, async (t) => {
  const users = { reader: 'on nopass %R~* %W~own +@all' };
  const data = { own: { f: 'v' }, user: { name: 'Ada' } };
  const options = { config: { requirepass: 'secret' }, data, users };
  const { call, page } = await openConsole(t, options, '#keys/0/user');
  await page.getByLabel('User', { exact: true }).fill('reader');
  await page.keyboard.press('Enter');
  await shows(page, 'tbody', /name Ada/);
  // One transaction asks for the rights on the key, and one for those on the database.
  await untilReply(() => call('INFO', 'commandstats'), /cmdstat_discard:calls=[2-9]/);
  await press(page, 'Reload the key');
  const changing = page.getByRole('button', {
    name: /^(Edit|Remove|Add|Delete|Rename|Expiry|New)/,
  });
  t.equal(await changing.count(), 0);
  await call('ACL', 'SETUSER', 'reader', '%R~own', '-hdel');
  await goTo(page, '#keys/0/own');
  await untilReply(() => changing.count(), /^7$/);
  t.equal(await page.getByRole('button', { name: /^Remove/ }).count(), 0);
});

t.test(
  'keys are deleted by a pattern: counted first, and it can be stopped',
  WITH_BROWSER,
  async (t) => {
    const keys = Array.from({ length: 1200 }, (_, i) => [`tmp:${i}`, 'v']);
    const data = Object.fromEntries([...keys, ['a tmp:1', 'kept']]);
    const { call, page } = await openConsole(t, { data }, '#keys');
    await press(page, 'Delete by pattern');
    await page.getByLabel('Pattern', { exact: true }).fill('tmp:*');
    await page.keyboard.press('Enter');
    await shows(page, 'dialog', /in db0, on 127.* 1,200 keys match\. tmp:.* and 1,195 more/);
    t.equal(await call('DBSIZE'), 1201);

    await call('CLIENT', 'PAUSE', 600_000, 'WRITE');
    await press(page, 'Delete 1,200 keys');
    await untilReply(() => call('INFO'), /blocked_clients:1/);
    await shows(page, 'dialog', /Deleted 0 of 1,200 keys/);
    await press(page, 'Stop');
    await call('CLIENT', 'UNPAUSE');
    await shows(page, 'dialog', /Stopped. Deleted 500 of 1,200 keys/);

    await press(page, 'Count');
    await shows(page, 'dialog', /700 keys match\./);
    await call('SET', 'tmp:later', 'kept');
    await press(page, 'Delete 700 keys');
    await shows(page, 'dialog', /Deleted 700 of 700 keys.* Close/);
    await press(page, 'Close');
    await until(async () => (await textIn(page, 'output')) === '2 keys');
    t.strictSame((await call('KEYS', '*')).sort(), ['a tmp:1', 'tmp:later']);
  },
);
