/** The first screen of a report names the cause of an ordinary bug, and the page keeps its state. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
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

const BUGS = {
  'SET user:7 a; GET user:7; DEL users:7':
    /^wrong key\? DEL users:7 found nothing. SET wrote user:7.$/,
  'SET app:cart:1 a; MGET cart:1 app:cart:1': /^wrong key\? MGET cart:1 .* app:cart:1.$/,
  'HSET cart:7 a 1; HGETALL cart:undefined': /^wrong key\? HGETALL cart:undefined .* cart:7.$/,
  [`SET ${LONG}:item:1 a; GET ${LONG}:itme:1`]:
    /^wrong key\? GET shop:p…\S+:itme:1 .*…\S+:item:1.$/,
  'LPUSH q:mail:wait a; RPOP q:notes:wait': /^wrong queue\? RPOP q:notes:wait .* q:mail:wait.$/,
  'LPUSH q:mail:wait a; RPOP q:mail:wait; RPOP q:notes:wait; GET k':
    /^missing await\? GET k [^?]*$/,
  'HELLO 3; SUBSCRIBE orders; PUBLISH order a': /^wrong channel\? PUBLISH order .* to orders.$/,
  'SET k a; SELECT 1; GET k':
    /^wrong database\? .* database 1. The key was written in database 0.$/,
  'SET k a PX 60; 1000; GET k': /^wrong unit\? GET k found nothing. It had expired 60 ms after SET/,
  'SET k a EX 60000; 61000; GET k': /^wrong unit\? SET k a EX 60000 expires in 16 h 40 min./,
  'SET k a EX 500; 600; GET k': /^wrong unit\? SET k a EX 500 expires in 8 min 20 s./,
  'SET k a; PEXPIREAT k 1700000060; GET k': /^wrong unit\? .* had deleted it immediately./,
  'ZADD due 1700000200000 job; 500': /^wrong delay\? ZADD .* is due after 3 min 20 s/,
  'SET k a EX 60; SET k b; TTL k': /^lost expiry\? SET k b removed the expiry of SET k a EX 60.$/,
  'GET k; SET k a': /^missing await\? GET k found nothing. SET k a came after it.$/,
  'INCR n; GET n; INCR n': /^missing await\? GET n was the last read. INCR n came after it.$/,
  'SET k [object~Promise]': /^missing await\? .* has a promise where a string belongs.$/,
  'INCR n; SADD n a': /^wrong type\? SADD n a failed on what INCR n had written.$/,
  'HSET h name a; HGET h nam': /^miss HGET h nam found nothing. The last write was HSET h name a.$/,
  'GET user:1; SET user:1 a EX 3600; GET user:1; GET user:2; GET user:1': /^$/,
};

t.test('ordinary bugs', WITH_BROWSER, async (t) => {
  const { open, page } = await reports(t);
  for (const [steps, clue] of Object.entries(BUGS)) {
    await open(steps);
    await page.locator('.events').waitFor();
    t.matchStrict(await textIn(page, '.clues li'), clue, steps);
  }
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
    /SET shop:pro…talog:a:price:\S+ 1 OK .* shop:pro…talog:b:\S+ 2 EX 7200 OK expires in 2 h/,
  );
  await shows(
    page,
    '.events',
    /by 1 s \+1 s test clock advances by 2 s \+3 s test clock advances by 3 h \+2 h server/,
  );
  await shows(
    page,
    '.events',
    /\+3 h client \d+ EVAL "return 'longlong…" 3 q:a:{wait,active,meta}/,
  );
  await shows(page, '.events', /GET users:<b> miss 3 times \(nil\) similar key: user:<b>$/);
  t.equal(await textIn(page, '.clues mark'), 's');
  for (const selector of ['.clues', '.similar']) {
    const { height, y } = await page.locator(selector).boundingBox();
    t.ok(y + height <= 800, `${selector} is on the first screen`);
  }
  t.strictSame(await findings(page), []);
  await page.setViewportSize({ width: 400, height: 720 });
  await page.emulateMedia({ colorScheme: 'dark' });
  t.strictSame(await findings(page), []);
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
