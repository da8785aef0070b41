/** A smoke test of the pages in Firefox. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { openFirefox, WITH_FIREFOX } from '../helpers/firefox.js';
import { startServer } from '../helpers/library.js';
import { temporaryFolder } from '../helpers/program.js';
import { stockIndex, stockShop } from '../helpers/shop.js';
import { untilReply } from '../helpers/until.js';

const ESCAPE = '\uE00C';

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

  await call('EVAL', "for i = 1, 600 do redis.call('SET', 'tmp:' .. i, 1) end", 0);
  await click('[aria-label="Delete by pattern"]');
  await type('#pattern', 'tmp:*\n');
  await call('CLIENT', 'PAUSE', 600_000, 'WRITE');
  await click('dialog .danger');
  await untilReply(() => call('INFO'), /blocked_clients:1/);
  await type('#pattern', ESCAPE);
  await shows('dialog', /Stopping/);
  await call('CLIENT', 'UNPAUSE');
  await shows('dialog', /Stopped. Deleted 500 of 600 keys/);

  await t.rejects(call('LPUSH', 'packed', 'x'), /WRONGTYPE/);
  const report = server.report(join(temporaryFolder(t), 'report.html'), { error: 'wrong' });
  await open(pathToFileURL(report).href);
  await shows('.errors', /1 × LPUSH packed WRONGTYPE/);
  await click('.errors button');
  await click('.key-line button');
  await shows('.events', /^[^A-Z]*SET packed .*LPUSH packed x/);
  t.strictSame(problems, []);
});
