/** The console in a browser: sign-in, Overview, the command line, Activity and Nodes. */
import t from 'tap';
import {
  enter,
  goTo,
  LONG_WITH_BROWSER,
  openConsole,
  openPage,
  press,
  shows,
  signIn,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { callerAt, startWithHttp } from '../helpers/http.js';
import { startCluster, startSentinel, startServer } from '../helpers/library.js';
import { freePorts } from '../helpers/ports.js';
import { startProgram } from '../helpers/program.js';
import { until, untilReply } from '../helpers/until.js';

/** The reload ends the timers that were started in real time. */
async function fakeTime(page) {
  await page.clock.install();
  await page.reload();
}

t.test('the program asks for a password, and ACL applies', WITH_BROWSER, async (t) => {
  const { call, url } = await startWithHttp(t);
  await call('MSET', 'ada:1', 'mine', 'bob:1', 'hidden');
  await call('ACL', 'SETUSER', 'ada', 'on', '>pä', '~ada:*', '+@read', '+@connection');
  await call('CONFIG', 'SET', 'requirepass', 'secret');
  const page = await openPage(t, url);
  await signIn(page, 'ada', 'wrong');
  await shows(page, 'main', /WRONGPASS/);
  await signIn(page, 'ada', 'pä');
  await shows(page, 'main', /Not allowed.*'info'/);
  await goTo(page, '#keys/0/ada:1');
  await shows(page, 'main', /ada:1 string bob:1 no access.*mine/);
  t.equal(await page.getByRole('button', { name: 'Edit' }).count(), 0);

  await page.getByTitle('Sign in as another user').click();
  await signIn(page, '', 'secret');
  await shows(page, 'header', /ready default/);
  await call('CLIENT', 'KILL', 'TYPE', 'normal');
  await call('SET', 'third', 'v');
  await goTo(page, '#overview');
  await shows(page, 'main', /Keys 3 /);
  await call('CONFIG', 'SET', 'requirepass', 'changed');
  await shows(page, 'main', /Password.*no longer accepts this login/);
  await signIn(page, 'ada', 'pä');
  await shows(page, 'header', /connected ada/);
  await call('ACL', 'SETUSER', 'ada', 'off');
  await shows(page, 'main', /Password.*no longer accepts this login/);
});

t.test(
  'a forbidden command is not polled, which would fill ACL LOG',
  LONG_WITH_BROWSER,
  async (t) => {
    const { call, page } = await openConsole(t, {}, '#keys');
    await call('ACL', 'SETUSER', 'default', '-hotkeys');
    await goTo(page, '#activity/hot');
    await shows(page, 'main', /Not allowed/);
    const polls = async () =>
      Number(/cmdstat_latency\|histogram:calls=(\d+)/.exec(await call('INFO', 'ALL'))?.[1] ?? 0);
    const before = await polls();
    await until(async () => (await polls()) >= before + 3);
    t.match(await call('INFO'), 'acl_access_denied_cmd:1\r');
  },
);

t.test('the command line', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t);
  await shows(page, 'header', /ready/);
  await page.keyboard.press('`');
  await page.keyboard.type('hgeta');
  await shows(page, '.hint', /HGETALL/);
  await page.keyboard.press('Tab');
  await shows(page, '.hint', /^HGETALL key Returns/);
  await enter(page, 'hset "k \\xff" é \'<b>\'');
  await enter(page, 'hgetall "k \\xff"');
  await shows(page, '[role=log]', /\(integer\) 1.*1# "é" => "<b>"$/);
  await enter(page, 'auth nobody hunter2');
  await shows(page, '[role=log]', /auth \(redacted\) \(error\) WRONGPASS/);
  await page.keyboard.press('ArrowUp');
  t.equal(await page.getByRole('textbox').inputValue(), 'hgetall "k \\xff"');

  await enter(page, 'blpop jobs 0');
  await untilReply(() => call('INFO'), /blocked_clients:1/);
  await shows(page, 'main', /1 blocked.*BLPOP|1 blocked.*HGETALL/);
  await press(page, 'Stop');
  await untilReply(() => call('INFO'), /blocked_clients:0/);
  await enter(page, 'subscribe news sports');
  await shows(page, '[role=log]', /"news" .* "sports" 3\) \(integer\) 2$/);
  await untilReply(() => call('PUBLISH', 'news', 'extra'), /1/);
  await shows(page, '[role=log]', /"message" 2\) "news" 3\) "extra"$/);
});

t.test('charts show an outage as a gap', WITH_BROWSER, async (t) => {
  const port = await freePorts(1);
  const { server } = await startServer(t, { config: { 'http-port': port } });
  const page = await openPage(t, `http://127.0.0.1:${port}/`);
  // The columns of the chart of memory: # where its area is drawn.
  const columns = () =>
    page.evaluate(`{
      const canvas = document.querySelectorAll('canvas')[3];
      const { data } = canvas?.getContext('2d').getImageData(0, 85, canvas.width, 1) ?? { data: [] };
      [...data].map((alpha, i) => (i % 4 < 3 ? '' : alpha > 0 ? '#' : ' ')).slice(240).join('');
    }`);
  await untilReply(columns, /#{5}/);
  await server.close();
  await shows(page, 'main', /Memory last \d+ s –/);
  await server.restart();
  await t.resolves(untilReply(columns, /#{5} {5,}#{5}/));
});

t.test('Activity', LONG_WITH_BROWSER, async (t) => {
  const config = { 'hotkeys-sampling-percentage': 100, 'commandlog-request-larger-than': 5000 };
  const { call, page, server } = await openConsole(t, { config }, '#activity');
  const client = server.client();
  await client.call('CLIENT', 'SETNAME', 'worker');
  await client.call('MSET', 'small', 'v', 'large', 'v'.repeat(9000));
  await press(page, 'Turn on');
  const heated = () => client.call('GET', 'small').then(() => textIn(page, 'main'));
  await untilReply(heated, /small db0 \d/);

  await goTo(page, '#activity/largest');
  await press(page, 'Measure');
  await shows(page, 'main', /Of all 2 keys.* large string db0 .*KiB small/);
  await goTo(page, '#activity/slow');
  await shows(page, 'main', /Large requests.* MSET small v large v+… worker/);
  await goTo(page, '#activity/live');
  await press(page, 'Capture');
  await untilReply(heated, /db0 GET small/);
  await goTo(page, '#activity/clients');
  await untilReply(() => call('CLIENT', 'LIST', 'FLAGS', 'O'), /^$/);
  await page.getByRole('row', { name: 'worker' }).getByRole('button').click();
  await press(page, 'Disconnect');
  await untilReply(() => client.isClosed, /true/);
  t.equal(await call('CLIENT', 'LIST', 'NAME', 'worker'), '');
});

t.test('a cluster is browsed as a whole, also after a failover', WITH_BROWSER, async (t) => {
  const cluster = await startCluster(t, {
    shards: 3,
    replicas: 1,
    data: { a: '1', b: '2', c: '3' },
  });
  const page = await openPage(t, `${(await cluster.console()).url}#keys`);
  await shows(page, '[role=tree]', /^a string b string c string$/);
  await enter(page, 'get a');
  await shows(page, '[role=log]', /Slot 15495 is at .* "1"$/);
  const old = cluster.primaryOf('a');
  const promoted = await cluster.failover(old);
  await goTo(page, '#keys/0/a');
  await shows(page, '.text', /^1$/);

  await goTo(page, '#nodes');
  await shows(
    page,
    'main',
    new RegExp(`16,384 of 16,384 served.*:${promoted.port} primary up 1 key`),
  );
  await Promise.all([old.close(), promoted.close()]);
  await cluster.clock.advance(40_000);
  await shows(page, 'main', new RegExp(`10,923 of .*:${promoted.port} primary failed not browsed`));
  await goTo(page, '#keys');
  await shows(
    page,
    'main',
    new RegExp(`keys of 1 primary are not shown: 127.0.0.1:${promoted.port}`),
  );
  await shows(page, 'output', /^2 keys$/);
  t.notMatch(await textIn(page, '[role=tree]'), /^a /);
});

t.test('Keys follows a failover, and says which nodes it is missing', WITH_BROWSER, async (t) => {
  const users = { writer: 'on >pw ~* +@read +@write +@connection' };
  const cluster = await startCluster(t, {
    shards: 2,
    replicas: 1,
    data: { a: '1', b: '2' },
    users,
  });
  const page = await openPage(t, `${(await cluster.console()).url}#keys`);
  await shows(page, '[role=tree]', /^a string b string$/);
  const old = cluster.primaryOf('a');
  await cluster.failover(old);
  await old.close();
  await page.getByRole('treeitem').first().click();
  await t.resolves(shows(page, '.text', /^1$/));

  await goTo(page, '#keys');
  await page.getByTitle('Sign in as another user').click();
  await signIn(page, 'writer', 'pw');
  await shows(page, '.list', /Only the keys of 127\S+ are shown.*'cluster\|nodes'.* b string$/);
  await press(page, 'Delete by pattern');
  await page.getByLabel('Pattern', { exact: true }).fill('*');
  await press(page, 'Count');
  await press(page, 'Delete 1 key');
  await shows(page, 'dialog', /Deleted 1 of 1 key. Not all keys were scanned.* Only the keys of/);
});

t.test('the figures of a server that hangs are marked as stale', WITH_BROWSER, async (t) => {
  const { call, clock, page } = await openConsole(t, { clock: 'manual' });
  await fakeTime(page);
  await goTo(page, '#nodes');
  await shows(page, '#app', /ready.* primary up/);
  await call('CLIENT', 'PAUSE', 60_000, 'ALL');
  const later = () => page.clock.runFor(500).then(() => textIn(page, '#app'));
  await untilReply(later, /not answering.*The figures are from [\d:]+\..* primary unknown/);
  await goTo(page, '#overview');
  await shows(page, 'main', /The figures are from/);
  await clock.advance(60_000);
  await t.resolves(untilReply(later, /^(?!.*figures are from).*ready/));
});

t.test('in a cluster, the other nodes show that one hangs', WITH_BROWSER, async (t) => {
  const cluster = await startCluster(t, { shards: 2, replicas: 0 });
  const page = await openPage(t, `${(await cluster.console()).url}#nodes`);
  await fakeTime(page);
  await shows(page, 'main', /served.* primary up 0 keys.* primary up 0 keys/);
  await cluster.nodes[0].call('CLIENT', 'PAUSE', 5000, 'ALL');
  const later = () => page.clock.runFor(500).then(() => textIn(page, 'main'));
  await t.resolves(untilReply(later, /assigned.* unreachable .*does not answer.* primary up/));
  await cluster.clock.advance(5000);
});

t.test('a part of a page that cannot be read says so', WITH_BROWSER, async (t) => {
  const { call, page } = await openConsole(t, { data: { hash: { f: 'v' }, other: 'v' } });
  await call('XADD', 'stream', '*', 'f', 'v');
  const rules = '-latency -hpttl -xinfo -config -client|kill resetkeys ~hash ~stream';
  await call('ACL', 'SETUSER', 'default', ...rules.split(' '));
  const pages = {
    '#overview': /Latencies are not shown. Not allowed/,
    '#keys/0/hash': /The TTLs of fields are not shown: NOPERM.* f v/,
    '#keys/0/stream': /Consumer groups are not shown: NOPERM/,
    '#activity/hot': /The settings are not shown. Not allowed/,
    '#activity/slow': /The thresholds are not shown. Not allowed/,
    '#activity/clients': /console/,
  };
  for (const [hash, text] of Object.entries(pages)) {
    await goTo(page, hash);
    await shows(page, 'main', text);
  }
  await untilReply(() => call('ACL', 'LOG'), /client\|kill/);
  t.equal(await page.getByRole('button', { name: /^Disconnect/ }).count(), 0);
  await goTo(page, '#activity/largest');
  await press(page, 'Measure');
  await shows(page, 'main', /Of 2 keys .*The sizes of 1 key are not shown/);
});

t.test('a Sentinel has Overview and Nodes', LONG_WITH_BROWSER, async (t) => {
  const { server } = await startServer(t, { listen: true });
  const replica = await startServer(t, { listen: true, replicaOf: server });
  const sentinel = await startSentinel(t, { primaries: { main: server } });
  const page = await openPage(t, (await sentinel.console()).url);
  await shows(page, 'main', /1 monitored, 0 down/);
  t.equal(await textIn(page, 'nav'), 'Overview Nodes');
  await goTo(page, '#nodes');
  await shows(
    page,
    'main',
    new RegExp(`main quorum 1 .* primary up .*:${replica.port} replica up`),
  );
  await sentinel.call('SENTINEL', 'SET', 'main', 'down-after-milliseconds', 100);
  await Promise.all([replica.server.close(), server.close()]);
  await sentinel.clock.advance(5000);
  await goTo(page, '#overview');
  await shows(page, 'main', /The primary main is down/);
});

t.test('--shards 3 with a password', LONG_WITH_BROWSER, async (t) => {
  const [port, bus, http] = [await freePorts(3), await freePorts(3), await freePorts(3)];
  const ports = ['--port', port, '--cluster-port', bus, '--http-port', http].map(String);
  const program = startProgram(t, ['--shards', '3', '--requirepass', 'secret', ...ports]);
  t.teardown(() => program.process.kill('SIGTERM') && program.ended());
  await program.says('Ready: a cluster');
  const page = await openPage(t, `http://localhost:${http + 1}/#keys`);
  await signIn(page, '', 'secret');
  for (const key of ['a', 'b', 'c']) {
    await press(page, 'New key');
    await page.getByLabel('Key', { exact: true }).fill(key);
    await press(page, 'Create');
    await shows(page, '.key-head', new RegExp(`^${key} `));
  }
  await shows(page, '[role=tree]', /^a string b string c string$/);
  const call = await callerAt(t, port + 2);
  await call('AUTH', 'secret');
  t.strictSame(await call('KEYS', '*'), ['a']);
  await page.getByLabel('Node', { exact: true }).selectOption({ index: 2 });
  await enter(page, 'config get port');
  await shows(page, '[role=log]', new RegExp(`"${port + 2}"`));
});

t.test('a test waits for its last tab, but not for a reload', LONG_WITH_BROWSER, async (t) => {
  const { server } = await startServer(t, { config: { requirepass: 'secret' } });
  const { closed, url } = await server.console();
  const page = await openPage(t, url);
  await page.reload();
  await signIn(page, '', 'secret');
  await shows(page, 'main', /last 10 s.*Clients last 10 s 1/);
  await page.close();
  await t.resolves(closed);
});
