/** All of the data can be seen in a browser: by its name, decoded, to its end, and with its groups and indexes. */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { encode } from '@msgpack/msgpack';
import t from 'tap';
import {
  enter,
  findings,
  goTo,
  openConsole,
  press,
  shows,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { stockIndex, stockShop } from '../helpers/shop.js';
import { untilReply } from '../helpers/until.js';

async function saved(page, button: string): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, button)]);
  return readFileSync(await download.path());
}

t.test('filters find keys and elements, whatever their characters', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, {}, '#keys');
  await call(
    'MSET',
    'items[0]',
    1,
    'items0x',
    1,
    'App\\User',
    1,
    Buffer.from('id\xff', 'latin1'),
    1,
  );
  await call('MSET', 'key', 1, ...Array.from({ length: 600 }, (_, i) => [`a key ${i}`, 1]).flat());
  for (const name of ['items[0]', 'App\\User', 'id\\xff']) {
    await page.getByLabel('Filter keys').fill(name);
    await untilReply(async () => (await textIn(page, '[role=tree]')) === `${name} string`, /true/);
  }
  await page.getByLabel('Filter keys').fill('key');
  await shows(page, '.exact', /^Exactly key$/);

  const members = Array.from({ length: 3000 }, (_, i) => `m[${i}]`);
  await call('HSET', 'hash', ...members.flatMap((member) => [member, 'v']));
  await call('SADD', 'set', ...members);
  await call('ZADD', 'zset', ...members.flatMap((member, i) => [i, member]));
  for (const [key, row] of [
    ['hash', /^m\[2999] v$/],
    ['set', /^m\[2999]$/],
    ['zset', /^2999 m\[2999]$/],
  ]) {
    await goTo(page, `#keys/0/${key}`);
    await shows(page, '.key-head', new RegExp(`^${key} `));
    await page.locator('.key-view').getByRole('searchbox').fill('[2999]');
    await shows(page, '.key-view tbody', row);
  }
  t.match(await textIn(page, '.key-view'), '1 member found');
});

t.test('long values can be read to their end, and saved', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t);
  const long = (bytes: number) => `${'x '.repeat(bytes / 2)}END`;
  await call('XADD', 'stream', '1700000000123-0', 'payload', long(1000));
  await call('HSET', 'hash', 'f', long(100_000));
  const large = Buffer.alloc(17 * 2 ** 20, 'large\xff');
  await call('SET', 'string', large);
  await goTo(page, '#keys/0/stream');
  await press(page, 'more');
  await shows(page, 'tbody', /^1700000000123-0 2023-11-14 22:13:20.123 UTC payload .* END$/);
  await goTo(page, '#keys/0/hash');
  await shows(page, 'tbody', /^f 97.7 KiB/);
  await press(page, 'more');
  await press(page, 'Show more');
  await shows(page, '.text', / END$/);
  await enter(page, 'hget hash f');
  t.equal(String(await saved(page, 'Save the whole reply')), long(100_000));
  await goTo(page, '#keys/0/string');
  await shows(page, '.key-view', /The first 64 KiB of 17 MiB/);
  t.ok(large.equals(await saved(page, 'Save as file')));
});

t.test('gzip and MessagePack are decoded, and stay text', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t);
  const html = '<img src=x onerror=alert(1)>';
  const packed = Buffer.from(encode({ [html]: [1, html] }));
  await call('MSET', 'both', gzipSync(packed), 'bomb', gzipSync(Buffer.alloc(80 * 2 ** 20, 'a ')));
  await call('RPUSH', 'list', gzipSync(html), packed);
  const pages = {
    both: /gzip \+ MessagePack .*\{ "<img.*>": \[ 1, "<img.*>" \] \}$/,
    list: /0 gzip <img.*> more 1 MessagePack \{ "<img/,
    bomb: /larger than the console decodes.* a a .* of 8 MiB are shown/,
  };
  for (const [key, text] of Object.entries(pages)) {
    await goTo(page, `#keys/0/${key}`);
    await shows(page, '.key-view', text);
    t.equal(await page.locator('img').count(), 0, key);
  }
});

for (const emulate of ['valkey', 'redis']) {
  t.test(`sketches are named and shown: emulate ${emulate}`, WITH_BROWSER, async (t) => {
    const { call, page } = await openConsole(t, { emulate, modules: ['sketches'] });
    const html = '<img src=x onerror=alert(1)>';
    await call('CF.INSERT', 'a', 'ITEMS', html, html, 'other');
    await call('CMS.INITBYDIM', 'b', 100, 3);
    await call('CMS.INCRBY', 'b', html, 7, 'other', 993);
    await call('TOPK.RESERVE', 'c', 200, 5000, 5, 0.9);
    await call(
      'TOPK.INCRBY',
      'c',
      html,
      9,
      ...Array.from({ length: 149 }, (_, i) => [i, 1]).flat(),
    );
    await call('TDIGEST.CREATE', 'd');
    await call('TDIGEST.ADD', 'd', 1, 2, 3, 4, 90);
    await call('TDIGEST.CREATE', 'e');
    await goTo(page, '#keys');
    await shows(page, '[role=tree]', /^a cuckoo b count-min c top-k d t-digest e t-digest$/);

    const views = {
      a: [/cuckoo 3 items .* Bucket size 2 /, `2 ${html}`],
      b: [
        /1,000 occurrences .* Width 100 Depth 3 .* at most 20, with 87.5 % probability$/,
        `7 ${html}`,
      ],
      c: [
        /top-k 150 items .* K 200 .* Decay 0.9 Estimate Item 9 <img src=x onerror=alert\(1\)> 1 /,
      ],
      d: [/5 observations .* Compression 100 Mean 20 .* min 1 .* median 3 .* max 90$/],
      e: [/0 observations .* Compression 100$/],
    };
    for (const [key, [text, found]] of Object.entries(views)) {
      await goTo(page, `#keys/0/${key}`);
      await shows(page, '.key-view', text);
      if (found !== undefined) {
        await page.getByLabel('Look up an item').fill(html);
        await page.locator('.key-view tbody').waitFor();
        t.equal(await textIn(page, '.key-view tbody'), found);
      }
      t.equal(await page.locator('img').count(), 0, key);
      t.strictSame(await findings(page), [], key);
    }

    await goTo(page, '#keys/0/c');
    await press(page, 'Load more');
    await untilReply(() => page.locator('.key-view tbody tr').count(), /^150$/);
    await page.getByLabel('Type', { exact: true }).selectOption({ label: 't-digest' });
    await shows(page, '[role=tree]', /^d t-digest e t-digest$/);
    await press(page, 'New key');
    const modules = emulate === 'redis' ? ' JSON bloom series' : '';
    t.equal(
      await textIn(page, 'dialog select'),
      `string hash list set zset stream pathhash${modules}`,
    );
  });
}

t.test('a stream shows its groups, consumers and pending entries', WITH_BROWSER, async (t) => {
  const { call, clock, page } = await openConsole(t, { clock: 'manual' });
  await stockShop(call, 40);
  await clock.advance(300_000);
  await goTo(page, '#keys/0/orders');
  await shows(page, '[aria-label="Consumer groups"] tbody', /^billing 2 14 26 \S+ shipping 0 0 0 /);
  await shows(page, '[aria-label=Consumers] tbody', /^worker-1 12 5 min 5 min worker-2 2 5 min/);
  const pending = page.locator('[aria-label="Pending entries"] tbody tr');
  t.equal(await pending.count(), 10);
  await press(page, 'More pending entries');
  await untilReply(() => pending.count(), /^14$/);
  await press(page, 'worker-2');
  await shows(page, '[aria-label="Pending entries"] tbody', /^([^w]*worker-2 5 min 1 ?){2}$/);
  await call('XGROUP', 'DELCONSUMER', 'orders', 'billing', 'worker-2');
  await press(page, 'Reload the key');
  await shows(page, '.key-view', /Pending entries of billing, oldest first .* worker-1/);
  await press(page, 'shipping');
  await shows(page, '.key-view', /No consumers of shipping/);
});

t.test('Search shows indexes, and runs queries', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, { modules: ['search'] }, '#search');
  await shows(page, 'main', /no index/);
  await stockIndex(call);
  await enter(page, 'ft.create other prefix 1 none: schema n numeric');
  await shows(page, '.list', /2 indexes catalog other$/);
  await shows(
    page,
    '.detail',
    /^catalog ready Documents 30 Failures [12] Memory \d.* item: .* price NUMERIC .* title TEXT/,
  );
  await page.getByLabel('Options').fill('SORTBY price DESC');
  await page.getByLabel('Query').press('Enter');
  await shows(page, '.detail', /30 hits Key Content item:29 .* 1 to 20$/);
  await press(page, 'Next');
  await shows(page, '.detail', /item:9 .* 21 to 30$/);
  await page.getByRole('link', { name: 'item:9' }).click();
  await shows(page, '.key-head', /^item:9/);
  await page.goBack();
  await shows(page, '.detail', /item:9 .* 21 to 30$/);
  t.equal(await page.getByLabel('Options').inputValue(), 'SORTBY price DESC');
  await page.getByLabel('Query').fill('kettle @price:[0 17]');
  await press(page, 'Search');
  await shows(page, '.detail', /Explanation .*kettle.* 2 hits .* item:7 title Steel kettle <b>7/);
  await page.getByLabel('Query').fill('@nope:[1 2]');
  await press(page, 'Search');
  await shows(page, '.detail [role=alert]', /nope/);
  await page.getByRole('link', { name: 'other' }).click();
  await enter(page, 'select 1');
  await shows(page, 'main', /no index/);
  t.match(page.url(), /#search\/1$/);
});

t.test(
  'Search has one row for each hit, and a pager, with any options',
  WITH_BROWSER,
  async (t) => {
    const hashes = Array.from({ length: 29 }, (_, i) => [`d${i}`, { body: 'tea', limit: `${i}` }]);
    const options = {
      modules: ['search'],
      emulate: 'valkey@9.2',
      data: Object.fromEntries(hashes),
    };
    const { call, page } = await openConsole(t, options);
    await call('FT.CREATE', 'all', 'SCHEMA', 'body', 'TEXT', 'limit', 'NUMERIC');
    await untilReply(() => call('FT.SEARCH', 'all', 'tea', 'LIMIT', 0, 0), /^29$/);
    await goTo(page, '#search');
    await page.getByLabel('Query').fill('tea');
    const cases = {
      'WITHSCORES NOCONTENT':
        /29 hits Key Content (d\d+ \(score\) [\d.]+ ){20}Previous Next 1 to 20$/,
      'SORTBY limit': /Content (d\d+ body tea ?limit \d+ ){20}Previous Next 1 to 20$/,
      'RETURN 1 withscores LIMIT 25 2': /Content d\d+ d\d+ Previous Next 26 to 27$/,
      'SORTBY limit DESC WITHSORTKEYS WITHSCORES':
        /Content d28 \(score\) [\d. ]+\(sortkey\) #28 ?body/,
    };
    for (const [text, shown] of Object.entries(cases)) {
      await page.getByLabel('Options').fill(text);
      await press(page, 'Search');
      await t.resolves(shows(page, '.detail', shown), text);
    }
  },
);

t.test(
  'a number is a date or a position only on request, and looking causes no warning',
  WITH_BROWSER,
  async (t) => {
    const warnings = [];
    const { call, page } = await openConsole(t, {
      modules: [],
      onWarning: (text) => warnings.push(text),
    });
    const ms = Date.UTC(2027, 0, 5, 1, 2, 3, 450);
    await call('SET', 'string', `${ms / 1000}`);
    await call('HSET', 'hash', 'at', ms, 'count', 12_345);
    await call('RPUSH', 'list', `${ms}000000`, 4_155_550_100);
    await call('XADD', 'stream', '1', 'at', `${ms}000`);
    await call('ZADD', 'scores', `${ms}000`, 'a');
    await call('GEOADD', 'places', 13.361389, 38.115556, 'Palermo');
    for (const key of ['string', 'hash', 'list', 'stream', 'scores', 'places']) {
      await goTo(page, `#keys/0/${key}`);
      await shows(page, '.key-view', new RegExp(`^${key}.*Numbers.*\\d{10}`));
      t.notMatch(await page.locator('.key-view').textContent(), /UTC|lon, lat/, key);
      await press(page, key === 'places' ? 'Positions' : 'Dates');
      await shows(
        page,
        '.key-view',
        key === 'places' ? /13.361389, 38.115556/ : /2027-01-05 01:02:03.450 UTC/,
      );
    }
    t.strictSame(warnings, []);
  },
);
