/** The first screen of a report says what the test has read, and the page keeps its state. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import { SystemClock } from '../../runtime/clock.js';
import { findings, openPage, press, shows, textIn, WITH_BROWSER } from '../helpers/browser.js';
import { startServer } from '../helpers/library.js';
import { temporaryFolder } from '../helpers/program.js';

const LONG = 'shop:production-eu-west:tenant:acme-industries:catalog';
const error = Array.from({ length: 30 }, (_, i) => `- line ${i} of the diff`).join('\n');

/** Returns a function that runs commands, or moves the clock by a number, and opens the report of that. */
async function reports(t) {
  const { clock, server } = await startServer(t, { recordCommands: true });
  const page = await openPage(t, 'about:blank', { viewport: { width: 1280, height: 800 } });
  const folder = temporaryFolder(t);
  let number = 0;
  const open = async (steps: string) => {
    server.reset();
    const client = server.client();
    for (const step of steps.split('; ')) {
      const words = step.split(' ').map((word) => word.replaceAll('~', ' '));
      await (Number(step) ? clock.advance(Number(step)) : client.call(...words).catch(() => {}));
    }
    await page.goto(pathToFileURL(server.report(join(folder, `${number++}.html`), { error })).href);
  };
  return { open, page };
}

t.test('the keys are in the order of reading, each with its history', WITH_BROWSER, async (t) => {
  const { open, page } = await reports(t);
  await open('SET a 1; SET lock:order:1 a PX 1500; 2000; GET a; GET lock:order:1; PUBLISH news a');
  await shows(page, '.histories summary', /^lock:order:1 was missing. a was "1".$/);
  await shows(
    page,
    '.histories details:first-of-type li',
    /^\+0 ms client \d+ SET lock:order:1 a PX 1500 found nothing, and left "a" with 1.5 s to live \+1.5 s the server it expired \+2 s client \d+ GET lock:order:1 found nothing$/,
  );
  t.match(await textIn(page, '.verdict'), /written \d+ \w+ \d{4}, \d\d:\d\d:\d\d/);
  await page.getByRole('link', { name: 'Show its events' }).last().click();
  await shows(page, '.events .request', /^SET a 1 GET a$/);
});

t.test('the rows, below a long failure', WITH_BROWSER, async (t) => {
  const { open, page } = await reports(t);
  await open(
    `SET ${LONG}:a:price:current:cents 1; SET ${LONG}:b:price:current:cents 2 EX 7200; 1000; 2000; 10800000; ` +
      `EVAL return~'${'long'.repeat(50)}' 3 q:a:wait q:a:active q:a:meta; ` +
      'SET user:<b> a; GET users:<b>; GET users:<b>; GET users:<b>',
  );
  await shows(
    page,
    '.events',
    /SET shop:pro…talog:a:price:\S+ 1 OK .* shop:pro…talog:b:\S+ 2 EX 7200 OK/,
  );
  await shows(
    page,
    '.events',
    /by 1 s \+1 s test clock advances by 2 s \+3 s test clock advances by 3 h \+2 h 0.001 s server/,
  );
  await shows(
    page,
    '.events',
    /\+3 h 3 s client \d+ EVAL "return 'longlong…" 3 q:a:{wait,active,meta}/,
  );
  await shows(page, '.events', /GET users:<b> 3 times \(nil\)$/);
  t.match(await textIn(page, '.histories summary'), 'users:<b> was missing. Similar: user:<b>');
  for (const selector of ['.histories', '.events li:last-child']) {
    const { height, y } = await page.locator(selector).boundingBox();
    t.ok(y + height <= 800, `${selector} is on the first screen`);
  }
  t.strictSame(await findings(page), []);
  await page.setViewportSize({ width: 400, height: 720 });
  await page.emulateMedia({ colorScheme: 'dark' });
  t.strictSame(await findings(page), []);
});

t.test('time that jumps has its rows, whatever moves the clock', WITH_BROWSER, async (t) => {
  const clock = new SystemClock({ keepsAlive: false });
  const { call, server } = await startServer(t, { clock, recordCommands: true });
  for (const ms of [3_600_000, 20_000, 20_000]) {
    clock.skip(ms);
    await call('INCR', 'attempts');
  }
  const page = await openPage(
    t,
    pathToFileURL(server.report(join(temporaryFolder(t), 'r.html'))).href,
  );
  await shows(
    page,
    '.events',
    /1 h[^a-z]*s? later \+1 h.* 2\d[.\d]* s later \+1 h 2\d.* later \+1 h 4\d/,
  );
  t.pass();
});

t.test('going back keeps the filter and the selection', WITH_BROWSER, async (t) => {
  const { open, page } = await reports(t);
  await open('SET a 1; SET b 2; GET a; GET b');
  const filter = page.getByLabel('Filter events');
  const isAsBefore = async () => {
    await shows(page, '.events .request', /^SET a 1 SET b 2$/);
    t.strictSame(
      [await filter.inputValue(), await textIn(page, '[aria-current=true] .request')],
      ['set', 'SET a 1'],
    );
  };
  await filter.fill('set');
  await press(page, /SET a 1/);
  await press(page, /^Show its/);
  await shows(page, '.events .request', /^SET a 1 GET a$/);
  await press(page, /GET a/);
  await page.goBack();
  await isAsBefore();
  await page.getByRole('link', { name: 'a', exact: true }).click();
  await page.getByLabel('Filter keys').fill('a');
  await page.goBack();
  await isAsBefore();
  await page.goForward();
  t.equal(await page.getByLabel('Filter keys').inputValue(), 'a');
});
