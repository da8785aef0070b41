/** The command line acts on the database and the node that the pages show, and asks before it destroys. */
import t from 'tap';
import {
  enter,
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

const LOG = '[role=log]';

/** Closes the command line's connection, and waits until the page has noticed. */
async function cut(page, call) {
  const [, id] = /id=(\d+).* name=console-cli/.exec(await call('CLIENT', 'LIST'));
  await call('CLIENT', 'KILL', 'ID', id);
  await shows(page, `${LOG} pre:last-child`, /was lost/);
}

t.test('it has the database of the pages, also after Stop or a loss', WITH_BROWSER, async (t) => {
  const { call, page, server } = await openConsole(t, { data: { orders: 'kept' } }, '#keys/3');
  await shows(page, '#place', /^127\.0\.0\.1:\d+ db3 ›$/);
  await enter(page, 'set scratch one');
  await shows(page, '[role=tree]', /^scratch string$/);
  await page.getByRole('treeitem').click();
  await enter(page, 'blpop jobs 0');
  await untilReply(() => call('INFO'), /blocked_clients:1/);
  await enter(page, 'set ahead 1');
  await press(page, 'Stop');
  await shows(
    page,
    LOG,
    /Stopped. BLPOP got no reply, and may have run. Not sent: the 1 command after it.* to db3 as default/,
  );
  await enter(page, 'append scratch ,two');
  await shows(page, '.text', /^one,two$/);
  await cut(page, call);

  await enter(page, 'flushdb');
  await shows(page, '.question', /^FLUSHDB deletes all keys in db3 \(1 key\) on 127/);
  await page.keyboard.press('Escape');
  await shows(page, LOG, /It was not run.$/);
  t.strictSame(server.dump({ db: 3 }), { scratch: 'one,two' });
  await enter(page, 'flushdb');
  await enter(page, 'yes');
  await shows(page, 'main', /This database is empty.*No such key/);

  for (const line of ['multi', 'select 0', 'exec']) await enter(page, line);
  await shows(page, '#app', /db0.* orders string.* db0 ›/);
  t.match(page.url(), /#keys\/0$/);
  await goTo(page, '#keys/99');
  await shows(page, '#place', /db99/);
  await enter(page, 'del orders');
  await shows(page, LOG, /not sent, as db99 cannot be selected/);
  t.strictSame([server.dump(), server.dump({ db: 3 })], [{ orders: 'kept' }, {}]);
});

t.test('a transaction that was cut off does not run in pieces', WITH_BROWSER, async (t) => {
  const { call, page, server } = await openConsole(t);
  const scenes = [
    [['multi', 'set a 1'], /QUEUED$/, () => cut(page, call), ['set b 1']],
    [['watch a'], /watch a OK$/, () => cut(page, call), ['multi', 'set b 1']],
    [['multi', 'set a 1'], /QUEUED$/, () => goTo(page, '#keys/1'), ['set b 1']],
  ];
  for (const [before, reply, interrupt, after] of scenes) {
    for (const line of before) await enter(page, line);
    await shows(page, LOG, reply);
    await interrupt();
    await shows(page, '#place', /interrupted/);
    for (const line of [...after, 'exec']) await enter(page, line);
    await shows(page, LOG, /Not sent[^›]* exec The transaction was cut off. None of it has run.$/);
  }
  await enter(page, 'ping');
  await shows(page, LOG, /PONG$/);
  t.strictSame([server.dump(), server.dump({ db: 1 })], [{}, {}]);
});

t.test(
  'in a cluster it names its node, and all pages follow MOVED and ASK',
  WITH_BROWSER,
  async (t) => {
    const cluster = await startCluster(t, {
      shards: 2,
      replicas: 0,
      modules: ['search'],
      data: { b: '2' },
    });
    const [source, target] = [cluster.primaryOf('a'), cluster.primaryOf('b')];
    await source.call('HSET', 'a', 'f', 'old');
    const page = await openPage(t, `${(await cluster.console()).url}#keys`);
    await target.call('HSET', '{b}c', 'f', 'old');
    await source.call('FT.CREATE', 'all', 'SCHEMA', 'f', 'TAG');
    await goTo(page, '#search');
    await shows(page, 'main', /Documents 2 Failures 0 Memory on this node/);
    await goTo(page, '#keys');
    await enter(page, 'hlen a');
    await shows(page, '#place', new RegExp(`:${source.port} db0`));
    t.match(await textIn(page, 'header option:checked'), `:${source.port}`);
    await enter(page, 'flushall');
    await shows(
      page,
      '.question',
      new RegExp(`\\(1 key\\) on \\S+:${source.port}.* only, not to \\S+:${target.port}`),
    );
    await press(page, 'Cancel');

    const [from, to] = await Promise.all(
      [source, target].map((one) => one.call('CLUSTER', 'MYID')),
    );
    await target.call('CLUSTER', 'SETSLOT', 15495, 'IMPORTING', from);
    await source.call('CLUSTER', 'SETSLOT', 15495, 'MIGRATING', to);
    await source.call('MIGRATE', '127.0.0.1', target.port, 'a', 0, 60_000);
    await press(page, 'Scan again');
    await goTo(page, '#keys/0/a');
    await shows(page, 'main', /a hash b string.* f old/);
    await press(page, 'Edit f');
    await page.locator('textarea').fill('new');
    await press(page, 'Save');
    await shows(page, '.key-view:not(:has(dialog)) tbody', /f new/);
    await enter(page, 'hget a f');
    await shows(page, LOG, /Slot 15495 is moving to \S+ "new"$/);
    t.match(await textIn(page, '#place'), `:${source.port} `);
  },
);

t.test(
  'login and history outlast a reload, and are not stored readably',
  WITH_BROWSER,
  async (t) => {
    const { page } = await openConsole(t, { config: { requirepass: 'hunter2' } });
    await page.getByLabel('Password').fill('hunter2');
    await page.keyboard.press('Enter');
    for (const line of ['select 2', 'auth hunter2', 'auth "hunter2']) await enter(page, line);
    await shows(page, '#place', /db2/);
    const storedOf =
      'JSON.stringify([localStorage, document.cookie, Object.values(sessionStorage).map(atob)])';
    const stored = await page.evaluate(storedOf);
    t.match(stored, /^\[\{\},"",\[".+"\]\]$/s);
    t.notMatch(stored, /hunter2|select/);
    await page.reload();
    await shows(page, '#place', /db2/);
    await page.getByRole('textbox', { name: 'Command' }).press('ArrowUp');
    await untilReply(() => page.getByRole('textbox').inputValue(), /^select 2$/);

    await page.getByTitle('Sign in as another user').click();
    await page.reload();
    await shows(page, 'main', /Password/);
  },
);

t.test('the bar and the pages follow AUTH', WITH_BROWSER, async (t) => {
  const users = { ada: 'on >pw ~ada:* +@all' };
  const { page } = await openConsole(t, { data: { secret: 'v' }, users }, '#keys');
  await shows(page, '[role=tree]', /^secret string$/);
  await enter(page, 'auth ada pw');
  await shows(page, '#app', /ready ada .*secret no access/);
  for (const line of ['auth default', 'reset', 'acl whoami']) await enter(page, line);
  await shows(page, LOG, /RESET acl whoami "ada"$/);
  await page.reload();
  await shows(page, 'header', /ready ada/);
  await enter(page, 'hello 3 setname auth auth default any');
  await t.resolves(shows(page, '#app', /ready default .*secret string/));
});

t.test('the command line shows the syntax of module commands', WITH_BROWSER, async (t) => {
  const { page } = await openConsole(t, { emulate: 'redis' });
  const hints = {
    'json.set ': 'JSON.SET key path json [NX | XX] Stores a document, or sets values inside one.',
    'json.debug depth ': "JSON.DEBUG DEPTH key Returns a document's nesting depth.",
    'ts.create ': 'TS.CREATE key [RETENTION retention-ms] [ENCODING <COMPRESSED | UNCOMPRESSED>] [',
  };
  for (const [line, hint] of Object.entries(hints)) {
    await page.getByRole('textbox', { name: 'Command' }).fill(line);
    await shows(page, '.hint', new RegExp(`^${line}.*\\.$`, 'i'));
    t.equal((await textIn(page, '.hint')).slice(0, hint.length), hint);
  }

  await page.setViewportSize({ width: 400, height: 500 });
  const input = page.getByRole('textbox', { name: 'Command' });
  await input.fill('ft.profile ');
  await shows(page, '.hint', /timings\.$/);
  const { height, y } = await input.boundingBox();
  t.ok(y + height <= 500, 'a long hint leaves the input in the window');
});
