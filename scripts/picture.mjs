// Makes docs/console.png, the picture in the README: the Overview of a server under the load of a small shop.
// It needs `npm run build`, and `chromium` on PATH.
import { execFileSync } from 'node:child_process';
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
