/** The console over TLS, behind a reverse proxy, and with writes whose replies are late or lost. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import {
  enter,
  goTo,
  openConsole,
  openPage,
  press,
  shows,
  signIn,
  textIn,
  WITH_BROWSER,
} from '../helpers/browser.js';
import { Authority, noOpenssl } from '../helpers/certificates.js';
import { startServer } from '../helpers/library.js';
import { freePorts } from '../helpers/ports.js';
import { startProxy } from '../helpers/reverse-proxy.js';
import { untilReply } from '../helpers/until.js';

const WITH_TLS = { skip: WITH_BROWSER.skip || noOpenssl };
const ANY_CERTIFICATE = { ignoreHTTPSErrors: true };

/** Edits the string `a`, and reads it in the command line. */
async function editAndRead(page, text: string) {
  await goTo(page, '#keys/0/a');
  await press(page, 'Edit');
  await page.locator('textarea').fill(text);
  await press(page, 'Save');
  await page.locator('dialog').waitFor({ state: 'detached' });
  await enter(page, 'get a');
  await shows(page, '[role=log]', new RegExp(`"${text}"$`));
}

t.test('HTTPS, and a server that comes back', WITH_TLS, async (t) => {
  const { cert, key } = new Authority(t).issue('server');
  const [http, tls] = [await freePorts(1), await freePorts(1)];
  const files = { 'tls-cert-file': cert, 'tls-key-file': key, 'tls-auth-clients': 'no' };
  const config = { 'http-port': http, 'tls-port': tls, ...files };
  const { server } = await startServer(t, { config, data: { a: '1' } });
  const page = await openPage(t, `https://127.0.0.1:${http}/`, ANY_CERTIFICATE);
  await editAndRead(page, 'secure');
  await goTo(page, '#overview');
  await shows(page, 'main', /Keys 1 /);
  await server.close();
  await shows(page, '#app', /reconnecting.*Cannot connect.*The figures are from/);
  await server.restart({ keepData: false });
  await shows(page, '#app', /ready.*Keys 0 /);
  t.notMatch(await textIn(page, 'main'), 'Cannot connect');
});

t.test('a client certificate signs in, until its user is set off', WITH_TLS, async (t) => {
  const authority = new Authority(t);
  const [own, ada] = [authority.issue('server'), authority.issue('ada')];
  const [http, tls] = [await freePorts(1), await freePorts(1)];
  const files = { 'tls-cert-file': own.cert, 'tls-key-file': own.key };
  const clients = { 'tls-ca-cert-file': authority.cert, 'tls-auth-clients-user': 'CN' };
  const config = { 'http-port': http, 'tls-port': tls, requirepass: 'x', ...files, ...clients };
  const users = { ada: 'on >unused ~* +@all -acl' };
  const { call } = await startServer(t, { config, users });
  const origin = `https://127.0.0.1:${http}`;
  const clientCertificates = [{ origin, cert: readFileSync(ada.cert), key: readFileSync(ada.key) }];
  const page = await openPage(t, origin, { ...ANY_CERTIFICATE, clientCertificates });
  await shows(page, 'header', /ready ada/);
  await call('ACL', 'SETUSER', 'ada', 'resetpass');
  t.match(await call('CLIENT', 'LIST'), /name=console .*user=ada/);
  await call('ACL', 'SETUSER', 'ada', 'off');
  await shows(page, 'main', /Password.*no longer accepts this login/);
});

t.test('behind a proxy that terminates TLS, under a path', WITH_TLS, async (t) => {
  const tls = new Authority(t).issue('proxy');
  const proxy = await startProxy(t, { prefix: '/valkey', replacesHost: true, tls });
  proxy.target = await freePorts(1);
  const origin = `https://localhost:${proxy.port}`;
  const config = { 'http-port': proxy.target, 'http-origins': origin, requirepass: 'secret' };
  const { call } = await startServer(t, { config, data: { a: '1' } });
  const page = await openPage(t, `${origin}/valkey/`, ANY_CERTIFICATE);
  await signIn(page, '', 'secret');
  await editAndRead(page, 'proxied');
  t.equal(await call('GET', 'a'), 'proxied');
  await page.goto(`${origin}/valkey`);
  await shows(page, '#app', /ready default.*Keys 1 /);
  await page.goto(`https://127.0.0.1:${proxy.port}/valkey/`);
  await shows(page, 'main', /Cannot connect.*see http-origins/);
});

const numbered = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`tmp:${i}`, 'v']));

async function startDeletion(page, before: () => unknown) {
  await press(page, 'Delete by pattern');
  await page.getByLabel('Pattern', { exact: true }).fill('tmp:*');
  await press(page, 'Count');
  await shows(page, 'dialog', /keys match\./);
  await before();
  await press(page, /^Delete [\d,]+ keys/);
}

t.test('a write whose reply is lost is reported as unknown', WITH_BROWSER, async (t) => {
  const proxy = await startProxy(t);
  proxy.target = await freePorts(1);
  const data = { jobs: ['a'], ...numbered(600) };
  const { call } = await startServer(t, { config: { 'http-port': proxy.target }, data });
  const page = await openPage(t, `http://127.0.0.1:${proxy.port}/#keys/0/jobs`);
  await press(page, 'Add element');
  await page.locator('textarea').fill('b');
  proxy.cutAt = /\+OK\r\n\+list\r\n$/;
  await press(page, 'Add');
  await shows(page, 'dialog', /RPUSH jobs b The connection to the server was lost. Cancel Add$/);

  proxy.cutAt = /\*1\r\n:2\r\n$/;
  await press(page, 'Add');
  await shows(page, 'dialog', /It may have run.* Close Send again/);
  await page.locator('textarea').press('Control+Enter');
  await press(page, 'Close');
  await shows(page, 'tbody', /^0 a 1 b$/);

  await press(page, 'Edit 1');
  await page.locator('textarea').fill('c');
  proxy.cutAt = /\*1\r\n\+OK\r\n$/;
  await press(page, 'Save');
  await press(page, 'Send again');
  await shows(page, 'dialog', /Your value is stored already, so an earlier save has run/);
  await press(page, 'Cancel');

  await startDeletion(page, () => Object.assign(proxy, { cutAt: /(:1\r\n){3}/ }));
  await shows(page, 'dialog', /Deleted 0 of 600 keys. 500 more keys got no reply, and may have/);
  t.strictSame(await call('LRANGE', 'jobs', 0, -1), ['a', 'c']);
});

t.test('a write that is held up shows its progress, and how it ends', WITH_BROWSER, async (t) => {
  const data = { a: 'old', ...numbered(1200) };
  const { call, page } = await openConsole(t, { data }, '#keys/0/a');
  const pause = () => call('CLIENT', 'PAUSE', 600_000, 'WRITE');
  const isHeld = () => untilReply(() => call('CLIENT', 'LIST'), /flags=b.* cmd=(set|unlink) /);
  await press(page, 'Edit');
  await page.locator('textarea').fill('new');
  await pause();
  await press(page, 'Save');
  await shows(page, 'dialog', /can no longer be cancelled. Waiting for the server. Close Save$/);
  await press(page, 'Close');
  await shows(page, '.tray', /^SET a new .*Waiting for the server/);
  await call('CLIENT', 'UNPAUSE');
  await shows(page, '#app', / new .*SET a new .*Done\./);
  await press(page, 'Dismiss');

  await startDeletion(page, pause);
  await isHeld();
  await page.keyboard.press('Escape');
  await shows(page, 'dialog', /Stopping after the keys that were already sent/);
  await call('CLIENT', 'UNPAUSE');
  await shows(page, 'dialog', /Stopped. Deleted 500 of 1,200 keys/);
  await press(page, 'Close');

  await startDeletion(page, pause);
  await isHeld();
  await goTo(page, '#overview');
  await shows(page, '.tray', /^Delete tmp:\* Deleted 0 of 700 keys/);
  await call('CLIENT', 'UNPAUSE');
  await shows(page, '.tray', /Stopped. Deleted 500 of 700 keys/);
  t.equal(await call('DBSIZE'), 201);
});
