// Makes the pictures of the manual: the report of a failed test, and the console under the load of a small shop.
// It needs `npm run build`, and `chromium` on PATH.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { createServer } from '../dist/package/index.mjs';
import { shoppers, stockShop } from '../dist/tests/helpers/shop.js';

const USERS = 20_000;
const SECONDS = 60;

const options = { modules: ['json', 'bloom'], config: { maxmemory: '256mb' } };
const server = await createServer({ ...options, listen: false });
const replica = await createServer({ ...options, listen: false, replicaOf: server });
const clients = Array.from({ length: 12 }, () => server.client());
const call = (...words) => clients[words.length % clients.length].call(...words);
await stockShop(call, USERS);
const visit = shoppers(call, USERS);

const executablePath = execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim();
const browser = await chromium.launch({ executablePath });
await pictureOfReport(browser);
const page = await browser.newPage({
  viewport: { width: 1120, height: 822 },
  deviceScaleFactor: 1.5,
});
await server.call('CONFIG', 'RESETSTAT');
await visit(5000);
await page.goto((await server.console()).url);
await page.getByRole('textbox').fill('zrange ranking:weekly 0 9 rev');
let isTaken = false;
const picture = sleep(SECONDS * 1000)
  .then(() => page.screenshot({ path: 'docs/console.png' }))
  .finally(() => {
    isTaken = true;
  });
for (let step = 0; !isTaken; step++) {
  await Promise.all([visit(Math.round(120 + 40 * Math.sin(step / 110))), sleep(50)]);
}
await picture;
await Promise.all([browser.close(), replica.close(), server.close()]);

async function pictureOfReport(browser) {
  const tested = await createServer({ listen: false, clock: 'manual', recordCommands: true });
  const app = tested.client();
  await app.call('HSET', 'cart:ada', 'tea', 2, 'cups', 4);
  await app.call('SET', 'lock:cart:ada', 'checkout', 'NX', 'PX', 5000);
  await app.call('HGETALL', 'cart:ada');
  await app.call('XADD', 'orders', '*', 'user', 'ada', 'total', '23.80');
  await tested.clock.advance(6000);
  await app.call('GET', 'lock:cart:ada');
  const folder = mkdtempSync(`${tmpdir()}/report-`);
  const file = tested.report(`${folder}/report.html`, {
    title: 'checkout > keeps its lock until the order is paid',
    error: "expected null to be 'checkout'",
  });
  const page = await browser.newPage({
    viewport: { width: 1120, height: 660 },
    deviceScaleFactor: 1.5,
  });
  await page.goto(`file://${file}`);
  await page.screenshot({ path: 'docs/report.png' });
  await Promise.all([page.close(), tested.close()]);
  rmSync(folder, { recursive: true });
}
