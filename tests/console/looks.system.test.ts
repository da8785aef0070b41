/** Each page, in both themes and at 400 px: axe finds nothing, the policy holds, and nothing is too wide. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import {
  enter,
  findings,
  goTo,
  LONG_WITH_BROWSER,
  openConsole,
  openPage,
  press,
  shows,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { startCluster, startServer } from '../helpers/library.js';
import { longRunSize } from '../helpers/long-run.js';
import { temporaryFolder } from '../helpers/program.js';
import { stockIndex, stockShop } from '../helpers/shop.js';
import { untilReply } from '../helpers/until.js';

const LOOKS = [
  ['dark', 400],
  ['light', 1280],
];

async function looksRight(t, page, name: string) {
  for (const [colorScheme, width] of LOOKS.slice(0, longRunSize(1, 2))) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 720 });
    t.strictSame(await findings(page), [], `${name}, ${colorScheme}, ${width} px`);
  }
}

async function visit(t, page, pages: Record<string, RegExp>) {
  for (const [hash, text] of Object.entries(pages)) {
    await goTo(page, hash);
    await shows(page, 'main', text);
    await looksRight(t, page, hash);
  }
}

t.test('the main pages', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t);
  await stockShop(call, 10);
  await visit(t, page, { '#overview': /HSET/, '#keys/0/user:7': /reset-code/ });
  await press(page, 'Edit name');
  await looksRight(t, page, 'a dialog');
  await page.keyboard.press('Escape');
  await enter(page, 'nope');
  await page.keyboard.type('set ');
  await visit(t, page, { '#keys': /carafe JSON/, '#nodes': /No replicas/ });
});

t.test('the other pages', LONG_WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, {
    config: { 'commandlog-execution-slower-than': 0 },
    modules: ['json', 'bloom', 'search'],
  });
  await visit(t, page, {
    '#keys': /is empty/,
    '#search': /no index/,
    '#activity/hot': /not tracked/,
    '#activity/live': /Watch/,
  });
  await stockShop(call, 10);
  await visit(t, page, {
    '#keys/0/product:kettle': /berlin/,
    '#keys/0/orders': /billing.*Pending entries/,
    '#activity/slow': /Duration/,
    '#activity/clients': /console/,
  });
  await stockIndex(call);
  await enter(page, 'flushall');
  await visit(t, page, { '#search/0/catalog/*': /30 hits/, '#keys': /user:/ });
  await press(page, 'Cancel');
  await press(page, 'Delete by pattern');
  await page.keyboard.type('user:*\n');
  await shows(page, 'dialog', /10 keys match/);
  await looksRight(t, page, 'deleting by a pattern');
  await press(page, 'Close');
  await goTo(page, '#activity/largest');
  await press(page, 'Measure');
  await visit(t, page, { '#activity/largest': /Of all/ });
  await page.setViewportSize({ width: 400, height: 720 });
  const isCut =
    "[...document.querySelectorAll('.table')].some((one) => one.scrollWidth > one.clientWidth)";
  t.notOk(await page.evaluate(isCut), 'the sizes of keys are in view');
  await goTo(page, '#activity/slow');
  await shows(page, 'main', /Duration/);
  t.notOk(await page.evaluate(isCut), 'slow commands are in view');
  await goTo(page, '#activity/live');
  await press(page, 'Capture');
  await untilReply(() => call('GET', 'k').then(() => textIn(page, 'main')), /GET k/);
  t.notOk(await page.evaluate(isCut), 'live commands are in view');
  await page.getByTitle('Sign in as another user').click();
  await looksRight(t, page, 'sign-in');

  const cluster = await startCluster(t, { shards: 3, replicas: 1 });
  await visit(t, await openPage(t, (await cluster.console()).url), { '#nodes': /Shard 3/ });
});

t.test('a report opens from its file, without a network', WITH_BROWSER, async (t) => {
  const { call, clock, server } = await startServer(t, { recordCommands: true });
  await call('SET', 'session', '<b>open</b>', 'EX', 10);
  await call('LPUSH', 'session', 1).catch(() => {});
  await call('RPUSH', 'jobs', ...Array.from({ length: 900 }, (_, i) => `job ${i}`));
  await call('LRANGE', 'jobs', 0, -1);
  await clock.advance(9000);
  await call('GET', 'session');
  const options = { title: 'a login ends', error: new Error('expected null') };
  const path = server.report(join(temporaryFolder(t), 'report.html'), options);
  await server.close();

  const page = await openPage(t, pathToFileURL(path).href, { offline: true });
  await shows(page, '.verdict', /^failed a login ends 5 commands · 2 keys .* expected null$/);
  t.match(
    await textIn(page, '.events'),
    /^\+0 ms test SET .* OK .*WRONGTYPE.* job 0 job 1 .* clock advances by 9 s \+9 s test GET session "<b>open<\/b>"$/,
  );
  t.match(await textIn(page, '.histories'), /session was "<b>open<\/b>" with 1 s to live/);
  await press(page, 'Show its events');
  await shows(page, '.events', /^(?!.*jobs).*GET/);
  await looksRight(t, page, 'the timeline');
  await visit(t, page, { '#keys/0/session': /<b>open<\/b>$/ });
  t.equal(await page.getByRole('button', { name: /Edit|Delete/ }).count(), 0);
});

t.test("each row of a cluster's report names its node", WITH_BROWSER, async (t) => {
  const cluster = await startCluster(t, { shards: 2, replicas: 0, recordCommands: true });
  for (const key of ['a', 'b']) await cluster.call('SET', key, 1);
  const path = cluster.report(join(temporaryFolder(t), 'report.html'));
  const page = await openPage(t, pathToFileURL(path).href);
  const rows = ['a', 'b'].map(
    (key) => `node ${cluster.nodes.indexOf(cluster.primaryOf(key))} test SET ${key} 1 OK`,
  );
  await shows(page, '.events', new RegExp(rows.join('.*')));
  await looksRight(t, page, 'the timeline of a cluster');
});
