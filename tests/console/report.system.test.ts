/** In a browser, the cause of each planted failure is at most two clicks from the report's first screen. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import { findings, goTo, openPage, press, shows, WITH_BROWSER } from '../helpers/browser.js';
import { startServer } from '../helpers/library.js';
import { FULL_RUN_ONLY } from '../helpers/long-run.js';
import { lockedProject, offline, pack, projectWith, ROOT } from '../helpers/packed.js';
import { temporaryFolder } from '../helpers/program.js';
import { exec, needsPython, PYTHON, project } from '../helpers/project.js';

async function firstScreen(t, command, installed?) {
  const { cwd, run } = project(t, {}, installed);
  cpSync(join(ROOT, 'tests/fixtures/planted'), cwd, { recursive: true });
  const { stderr } = await run(exec('--', ...command), { VALKEY_TS_REPORT: 'reports' });
  return openPage(t, /file:\S+\.html/.exec(stderr)[0]);
}

t.test('vitest', { skip: WITH_BROWSER.skip || FULL_RUN_ONLY.skip || offline() }, async (t) => {
  const installed = lockedProject(t, 'runners', pack(t));
  const page = await firstScreen(t, ['npx', 'vitest', 'run', 'shop'], installed);
  await shows(page, '.errors', /^1 error reply 1 × LPUSH views:ada in EXEC WRONGTYPE/);
  await shows(page, '.events', /incr views:ada 1 .*WRONGTYPE.*type views:ada string$/);
  t.strictSame(await findings(page), []);
  await page.goto(page.url().replace('views-are-listed', 'a-session-expires'));
  await shows(
    page,
    '.events',
    /^[^a-z]*m?s client \d+ set session:ada open EX 60 OK .*renewed OK .*ttl session:ada -1$/,
  );
  t.strictSame(await findings(page), []);
});

t.test('pytest', { skip: WITH_BROWSER.skip || needsPython().skip }, async (t) => {
  const page = await firstScreen(t, [PYTHON, '-m', 'pytest', 'test_stock.py']);
  await shows(page, '.errors', /^1 error reply 1 × DECRBY stock:tea in script ERR .* 1 error that/);
  t.strictSame(await findings(page), []);
  await page.setViewportSize({ width: 400, height: 720 });
  await page.emulateMedia({ colorScheme: 'dark' });
  t.strictSame(await findings(page), []);
  await press(page, /^1 × DECRBY/);
  await press(page, /^Show its/);
  await shows(page, '.events', /^[^:]* client \d+ SET stock:tea 5.0 OK/);
});

t.test('a BullMQ worker', WITH_BROWSER, async (t) => {
  const page = await firstScreen(t, ['node', 'worker.mjs'], projectWith(t, pack(t)));
  await press(page, /^1 × ZADD bull:mail:completed in script WRONGTYPE/);
  await press(page, /^Show its/);
  await shows(page, '.events', /incr bull:mail:completed 1 .* script ZADD .*WRONGTYPE/);
  t.strictSame(await findings(page), []);
});

t.test('the filter, folded commands, the events of a key, and markup', WITH_BROWSER, async (t) => {
  const { call, server } = await startServer(t, { recordCommands: true });
  const markup = '<img src=x onerror=alert(1)>';
  const fail = () => call('EVAL', 'return redis.error_reply(ARGV[1])', 0, markup).catch(() => {});
  await fail();
  await call('SET', 'k', 'École "A"');
  await call('FLUSHDB');
  await call('DEL', ...Array.from({ length: 40 }, (_, i) => `k${i}`), 'k');
  await call('EVAL', "redis.call('RPUSH', 'k', 'a', 'b') redis.call('GET', 'other')", 0);
  await call('LRANGE', 'k', 0, -1);
  const other = server.client();
  await other.call('SELECT', 1);
  await other.call('INCR', 'k');
  for (let i = 0; i < 1000; i++) await call('INCR', 'n');
  await fail();
  const page = await openPage(
    t,
    pathToFileURL(server.report(join(temporaryFolder(t), 'r.html'))).href,
  );
  await shows(page, '.errors', /^2 error replies 2 × EVAL <img src=x onerror=alert\(1\)>$/);
  await shows(page, '.events', /2 commands: RPUSH, GET on k other \+0 ms test LRANGE/);
  await press(page, /^2 commands/);
  await shows(page, '.events', /script RPUSH k a b 2 script GET other \(nil\)/);
  const filters = {
    '(error)': /^(EVAL .*?>" ?){2}$/,
    '["a", "b"]': /^LRANGE k 0 -1$/,
    'k "école \\"a\\""': /^SET[^,]*"$/,
    'other (nil)': /^EVAL .* 0 GET other$/,
  };
  for (const [text, requests] of Object.entries(filters)) {
    await page.getByLabel('Filter events').fill(text);
    await shows(page, '.events .request', requests);
  }
  await goTo(page, '#keys/0/k');
  await page.getByRole('link', { name: 'Show its events' }).click();
  await shows(page, '.events .request', /^SET .* FLUSHDB DEL .* 0 RPUSH k a b LRANGE k 0 -1$/);
  await press(page, 'Next error like this');
  await shows(page, '.events', /^Show earlier events .*INCR n 1000 .* EVAL .*alert\(1\)>$/);
  t.equal(await page.locator('img').count(), 0);
});
