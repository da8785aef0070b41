/** The Keys page in a browser. tests/console/data.system.test.ts has the details of reading and editing. */
import t from 'tap';
import {
  enter,
  goTo,
  LONG_WITH_BROWSER,
  openConsole,
  openPage,
  press,
  shows,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { startWithHttp } from '../helpers/http.js';
import { longRunSize } from '../helpers/long-run.js';
import { until, untilReply } from '../helpers/until.js';

/** Fills the inputs of the open dialog, and submits it. */
async function submit(page, ...values: string[]) {
  const inputs = page.locator('dialog').getByRole('textbox');
  for (const [i, value] of values.entries()) await inputs.nth(i).fill(value);
  await page.locator('dialog [type=submit]').click();
  await page.locator('dialog').waitFor({ state: 'detached' });
}

/** Waits for the end of a scan, however long that takes while it makes progress. */
async function scanned(page) {
  for (let status = await textIn(page, '.status'); /^Scanned|^$/.test(status);) {
    const before = status;
    await until(async () => {
      status = await textIn(page, '.status');
      return status !== before;
    });
  }
}

/** The type, the inputs for a new key, an edit, and how the page shows the value then. */
const TYPES = [
  ['hash', ['f', 'old'], 'new', /1 field.* f new/],
  ['JSON', ['{"n":1}'], '{"n": [2]}', /\{ "n": \[ 2 \] \}/],
  ['string', ['old'], 'new', /3 bytes.* new$/],
  ['list', ['old'], 'new', /1 element.* 0 new/],
  ['set', ['old'], 'new', /1 member.* new/],
  ['zset', ['1', 'm'], '2.5', /2.5 m/],
  ['pathhash', ['/a', 'f', 'old'], 'new', /1 path.* \/a f new/],
  ['stream', ['name "Ada L"'], null, /1 entry.* name Ada L/],
  ['bloom', ['item'], null, /1 item.*Capacity 100/],
  ['series', ['5', '1.5'], null, /1 sample.*Retention unlimited.* 5 1.5/],
];

t.test('keys of each type are created, edited and removed', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, {}, '#keys');
  for (const [label, inputs, edited, shown] of TYPES.slice(0, longRunSize(2, TYPES.length))) {
    await press(page, 'New key');
    await page.locator('dialog select').selectOption({ label });
    await submit(page, label, ...inputs);
    await shows(page, '.key-view', new RegExp(`^${label} .* ${label} \\d`));
    if (edited !== null) {
      await press(page, /^Edit/);
      await submit(page, edited);
    }
    await shows(page, '.key-view', shown);
  }
  t.equal(await call('JSON.GET', 'JSON'), '{"n":[2]}');

  await page.getByRole('treeitem', { name: /^hash/ }).click();
  await press(page, 'Add field');
  await submit(page, 'g', 'second');
  await press(page, 'Remove f');
  await submit(page);
  await press(page, 'Expiry');
  await submit(page, '7200');
  await shows(page, '.key-line', /1 field .* expires in (120 min|2 h)/);
  await press(page, 'Rename');
  await submit(page, 'a:b');
  await shows(page, '.key-view', /^a:b .* g second/);
  t.strictSame(await call('HGETALL', 'a:b'), ['g', 'second']);

  await press(page, 'Edit g');
  await call('HSET', 'a:b', 'g', 'theirs');
  await press(page, 'Save');
  await shows(page, 'dialog', /since the page read it/);
  await page.keyboard.press('Escape');
  await press(page, 'Reload the key');
  await shows(page, '.key-view', /g theirs/);
  await press(page, 'Delete');
  await submit(page);
  await shows(page, '.detail', /No key selected/);
  t.notMatch(await textIn(page, '[role=tree]'), 'a:b');
  t.equal(await call('EXISTS', 'a:b'), 0);
});

t.test('keys and values stay text, and keep their bytes', WITH_BROWSER, async (t) => {
  const { call, page, server } = await openConsole(t, {}, '#keys');
  const html = '<img src=x onerror=alert(1)>';
  const key = Buffer.concat([Buffer.from(`${html}/%\u202e`), Buffer.from([0x80, 0xff])]);
  const value = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  await call('SET', key, value);
  await call('HSET', '', html, ` ${html} \r\n  `);
  await press(page, 'Scan again');
  await shows(page, '[role=tree]', /^\(empty\) hash <img.*>\/%\\xe2\\x80\\xae\\x80\\xff string$/);
  await page.getByRole('treeitem').first().focus();
  await page.keyboard.press('Enter');
  await shows(page, '.key-view tbody', /^<img.*> \\x20<img.*> \\x0d\\x0a\\x20\\x20$/);
  t.equal(await page.locator('img').count(), 0);
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await shows(page, '.text', /^00000000 00 01 02 .* fe ff /);
  await press(page, 'Edit');
  await submit(page, `${await page.locator('textarea').inputValue()}é\\x00`);
  const [stored] = Object.values(server.dump({ match: '<*' }));
  t.strictSame(Buffer.from(stored), Buffer.concat([value, Buffer.from('é\0')]));
});

t.test('the tree covers a million keys, and finds a rare prefix', LONG_WITH_BROWSER, async (t) => {
  const half = 500_000;
  const { call, url } = await startWithHttp(t, '--enable-debug-command', 'yes');
  for (const prefix of ['user', 'a[1]*']) await call('DEBUG', 'POPULATE', half, prefix);
  await call('MSET', 'rare:1', 'v', 'rare:2', 'v');
  const page = await openPage(t, `${url}#keys`);
  const count = (n: number) => n.toLocaleString('en');
  await scanned(page);
  await shows(page, 'output', new RegExp(`^${count(2 * half + 2)} keys$`));
  t.equal(await textIn(page, '[role=tree]'), `a[1]*: ${count(half)} rare: 2 user: ${count(half)}`);

  await page.getByRole('treeitem').first().focus();
  await page.keyboard.press('ArrowRight');
  await shows(
    page,
    '[role=tree]',
    new RegExp(` 0 string 1 string .* 499 ${count(half - 500)} more keys`),
  );
  const hits = Number(/keyspace_hits:(\d+)/.exec(await call('INFO'))[1]);
  t.ok(hits > 0 && hits < 50, 'only the rows in view were looked at');
  await page.getByRole('treeitem', { name: 'more keys' }).click();
  await shows(page, '.status, .more', /^Scanned|499,000 more/);
  await scanned(page);
  await shows(
    page,
    '[role=tree]',
    new RegExp(` 999 (string )?${count(half - 1000)} more keys: show`),
  );
  await page.getByLabel('Filter keys').fill('rare');
  await shows(page, '.status', /^Scanned|^2 keys/);
  await scanned(page);
  await shows(page, '.list', /2 keys of .* rare: 2 1 string 2 string$/);
});

t.test('a huge value is read in parts, or refused', LONG_WITH_BROWSER, async (t) => {
  const bytes = 100 * 2 ** 20;
  const { call, page } = await openConsole(t);
  await call('SETRANGE', 'string', bytes - 1, 'x');
  await call('SETRANGE', 'string', 0, 'x'.repeat(200_000));
  await call('RPUSH', 'list', Buffer.alloc(17 * 2 ** 20));
  await goTo(page, '#keys/0/list');
  await shows(page, '.key-view', /larger than 16 MiB/);
  await press(page, 'Load it anyway');
  await shows(page, 'tbody', /^0 \\x00.*17 MiB more/);
  await goTo(page, '#keys/0/string');
  await shows(
    page,
    '.value-tools',
    /^Text Hex Save as file The first 64 KiB of \d+ MiB. Only a fully loaded/,
  );
  await press(page, 'Load more');
  await shows(page, '.value-tools', /The first 128 KiB/);
  await enter(page, 'get string');
  await shows(page, '[role=log]', /larger than 16 MiB/);
  await enter(page, 'del string list');
  await untilReply(() => call('DBSIZE'), /^0$/);
  t.notMatch(await textIn(page, 'header'), 'reconnecting');
});

t.test('a time series is drawn, above its newest samples', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, { emulate: 'redis' });
  await call('TS.CREATE', 'heat', 'LABELS', 'room', '<b>');
  await call('TS.CREATE', 'hourly');
  await call('TS.CREATERULE', 'heat', 'hourly', 'AGGREGATION', 'max', 3_600_000);
  const sample = (_, i) => [
    'heat',
    1_700_000_000_000 + 1000 * i,
    Math.round(20 * Math.sin(i / 200)),
  ];
  await call('TS.MADD', ...Array.from({ length: 2000 }, sample).flat());
  await goTo(page, '#keys/0/heat');
  await page.locator('.chart canvas').waitFor();
  t.match(
    await textIn(page, 'main'),
    /2,000 samples.*mean of several.*Label room <b> Rule to hourly MAX per 3600000 ms.*1700001999000 ?2023-11-14/,
  );
});

t.test(
  'the chart of a time series has a time axis, and distinct values that fit',
  WITH_BROWSER,
  async (t) => {
    const { call, page } = await openConsole(t);
    await page.setViewportSize({ width: 1280, height: 720 });
    await page.evaluate(() => {
      const { prototype } = CanvasRenderingContext2D;
      const { clearRect, fillText } = prototype;
      prototype.clearRect = function (...args) {
        globalThis.labels = [];
        globalThis.values = [];
        clearRect.apply(this, args);
      };
      prototype.fillText = function (text, ...args) {
        globalThis.labels.push(text);
        if (this.textAlign === 'right')
          globalThis.values.push({ text, left: args[0] - this.measureText(text).width });
        fillText.call(this, text, ...args);
      };
    });
    const midnight = Date.UTC(2024, 0, 2);
    const cases = {
      hours: [
        midnight - 7_200_000,
        midnight + 7_200_000,
        /^22:00,2024-01-01 UTC,23:00,00:00,2024-01-02 UTC,01:00,02:00,/,
      ],
      moment: [midnight, midnight + 4, /^00:00:00.000,2024-01-02 UTC,00:00:00.001,/],
      days: [midnight, midnight + 4 * 86_400_000, /^2024-01-02,2024-01-03,/],
      counter: [1000, 5000, /^1000,2000,3000,4000,5000,/],
      widest: [0, Number.MAX_SAFE_INTEGER, /^0,\d{16},/],
    };
    for (const [key, [first, last, labels]] of Object.entries(cases)) {
      await call('TS.ADD', key, first, 1);
      await call('TS.ADD', key, last, 2);
      await goTo(page, `#keys/0/${key}`);
      await untilReply(() => page.evaluate('String(globalThis.labels)'), labels);
      t.equal(await page.locator('.chart canvas').count(), 1, key);
    }
    const ranges = [
      [1000.1, 1000.4],
      [1000.01, 1000.04],
      [-123_456_789_014, -123_456_789_011],
      [1e-12, 4e-12],
      [1e15, 1e15 + 4],
      [1e12, 1e12 + 400],
    ];
    for (const [i, [low, high]] of ranges.entries()) {
      const start = (i + 1) * 10_000;
      await call('TS.ADD', `range${i}`, start, low);
      await call('TS.ADD', `range${i}`, start + 4000, high);
      await goTo(page, `#keys/0/range${i}`);
      await untilReply(() => page.evaluate('String(globalThis.labels)'), new RegExp(`^${start},`));
      const values = await page.evaluate('globalThis.values');
      const texts = values.map(({ text }) => text);
      t.ok(texts.length > 1, `${low} has labels: ${texts.join(' ')}`);
      t.strictSame(texts, [...new Set(texts)]);
      t.strictSame(
        values.filter(({ left }) => left < 0),
        [],
      );
    }
  },
);
