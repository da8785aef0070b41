/** A smoke test of the pages in Firefox. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { openFirefox, WITH_FIREFOX } from '../helpers/firefox.js';
import { startServer } from '../helpers/library.js';
import { temporaryFolder } from '../helpers/program.js';
import { stockIndex, stockShop } from '../helpers/shop.js';

t.test('each page works', WITH_FIREFOX, async (t) => {
  const options = { modules: ['json', 'bloom', 'search'], config: { requirepass: 'secret' } };
  const { call, server } = await startServer(t, { ...options, recordCommands: true });
  await stockShop(call, 20);
  await stockIndex(call);
  await call('SET', 'packed', gzipSync('unpacked'));
  const { url } = await server.console();
  const { click, open, problems, reload, shows, type } = await openFirefox(t);
  await open(url);
  await type('#password', 'secret\n');
  await shows('main', /Commands per second.*HSET/);
  await reload();
  const pages = {
    '#keys/0/orders': /billing.*worker-1/,
    '#keys/0/packed': /gzip.*unpacked/,
    '#search': /catalog ready/,
    '#activity/clients': /console/,
    '#nodes': /No replicas/,
    '#keys/0/user:7': /reset-code/,
  };
  for (const [hash, text] of Object.entries(pages)) {
    await open(url + hash);
    await shows('main', text);
  }
  await click('[aria-label="Edit name"]');
  await type('textarea', 'Grace');
  await click('dialog [type=submit]');
  await shows('.key-view:not(:has(dialog)) tbody', /name Grace/);
  await type('[aria-label=Command]', 'hget user:7 name\n');
  await shows('[role=log]', /"Grace"$/);

  await open(pathToFileURL(server.report(join(temporaryFolder(t), 'report.html'))).href);
  await shows('.events', /SET packed/);
  t.strictSame(problems, []);
});
