/** Changes in a browser, beside other clients. data.system.test.ts has the races at the last moment. */
import t from 'tap';
import {
  goTo,
  openConsole,
  press,
  shows,
  signIn,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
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
  await shows(page, 'dialog', /Time to live/);
  await call('EXPIRE', 'user', 900);
  await save(page, '60');
  await shows(page, 'dialog', /since the page read it/);
  await press(page, 'Cancel');
  await press(page, 'Delete');
  await call('HSET', 'user', 'name', 'Edith');
  await page.locator('dialog .danger').click();
  await shows(page, 'dialog', /since the page read it, so it was not deleted/);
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
  const users = { reader: 'on nopass %R~* +@all' };
  const data = { own: { f: 'v' }, user: { name: 'Ada' } };
  const options = { config: { requirepass: 'secret' }, data, users };
  const { call, page } = await openConsole(t, options, '#keys/0/user');
  await signIn(page, 'reader', '');
  await shows(page, 'tbody', /name Ada/);
  await untilReply(() => call('ACL', 'LOG'), /object,own/);
  await press(page, 'Reload the key');
  const changing = page.getByRole('button', {
    name: /^(Edit|Remove|Add|Delete|Rename|Expiry|New)/,
  });
  t.equal(await changing.count(), 0);
  await call('ACL', 'SETUSER', 'reader', '~own', '-hdel');
  await goTo(page, '#keys/0/own');
  await untilReply(() => changing.count(), /^7$/);
  t.equal(await page.getByRole('button', { name: /^Remove/ }).count(), 0);
});

t.test('buttons follow the commands that they send, and key patterns', WITH_BROWSER, async (t) => {
  const users = { plain: 'on nopass ~* +@read +@write', part: 'on nopass %R~app:* +@all' };
  const data = { 'app:user': { name: 'Ada' }, other: 'old' };
  const options = { config: { requirepass: 'secret' }, data, users };
  const { call, page } = await openConsole(t, options, '#keys/0/app:user');
  await signIn(page, 'plain', '');
  await shows(page, '.key-view', /^app:user Rename Delete hash.* name Ada$/);
  t.equal(await page.getByRole('button', { name: /^(Edit|Remove|New)/ }).count(), 0);
  await goTo(page, '#keys/0/other');
  await shows(page, '.key-head', /^other/);
  await press(page, 'Edit');
  await save(page, 'new');
  await untilReply(() => call('GET', 'other'), /new/);

  await goTo(page, '#keys');
  await page.getByTitle('Sign in as another user').click();
  await signIn(page, 'part', '');
  await untilReply(() => call('ACL', 'LOG'), /multi,object,other,username,part/);
  await shows(page, '[role=tree]', /other no access/);
  t.equal(await page.getByRole('button', { name: /^(New key|Delete)/ }).count(), 0);
  await call('ACL', 'SETUSER', 'part', '~mine:*');
  await page.getByLabel('Filter keys').fill('mine:');
  await press(page, 'New key');
});

t.test('a change does only what the user means', WITH_BROWSER, async (t) => {
  const names = 'cache:1 cache:2 pagecache:1 items[0] items0 items[1]:a items1'.split(' ');
  const data = { ...Object.fromEntries(names.map((name) => [name, 'v'])), tags: new Set('ab') };
  const { call, clock, page } = await openConsole(t, { clock: 'manual', data }, '#keys');
  const cases = [
    ['cache:', 3, /2 keys match. cache:\d cache:\d Close/],
    ['items[0]', 2, /1 key matches. items\[0] Close/],
    ['items[1]', 2, /1 key matches. items\[1]:a Close/],
  ];
  for (const [text, found, counted] of cases) {
    await page.getByLabel('Filter keys').fill(text);
    await shows(page, '.list', new RegExp(`${found} keys of 8.*${text.replace('[', '\\[')}`));
    await press(page, 'Delete by pattern');
    await press(page, 'Count');
    await t.resolves(shows(page, 'dialog', counted), text);
    await press(page, 'Close');
  }

  await call('EXPIRE', 'tags', 100);
  await goTo(page, '#keys/0/tags');
  await shows(page, '.key-line', /2 members .* expires in/);
  await clock.advance(15_000);
  await press(page, 'Expiry');
  const seconds = await page.locator('dialog input').inputValue();
  await clock.advance(5000);
  await press(page, 'Save');
  await page.locator('dialog').waitFor({ state: 'detached' });
  t.strictSame([seconds, await call('TTL', 'tags')], ['85', 80]);

  await press(page, 'Edit a');
  await save(page, 'b');
  await shows(page, 'dialog', /That member exists/);
  t.equal(await call('SCARD', 'tags'), 2);
  await press(page, 'Merge');
  await shows(page, '.key-line', /1 member /);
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
