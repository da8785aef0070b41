/** Rare and invalid records in RDB files, and the limits of RESTORE's options. */
import t from 'tap';
import { dumpPayload } from '../helpers/dump-payload.js';
import { startWithSeries } from '../helpers/modules.js';
import { loadBytes, savedBytes } from '../helpers/rdb.js';
import { refusalOf, startServer } from '../helpers/server.js';

/** A checksum of zero is not verified. */
const fileWith = (records: string) =>
  Buffer.from(`REDIS0011${records}\xff${'\0'.repeat(8)}`, 'latin1');
const STRING = '\0\x01k\x01v';
const PAYLOAD = dumpPayload(0, Buffer.from('\x03new'));
const MODULE_ID = `\x81${'\0'.repeat(8)}`;

t.test('an expiry in seconds is loaded, and slot sizes are skipped', async (t) => {
  const { call, server } = await startServer(t, { replays: false });
  loadBytes(server.engine, fileWith(`\xf4\x01\x02\x03\xfd\0\0\0\x7f${STRING}`), 1);
  t.equal(await call('EXPIRETIME', 'k'), 0x7f000000);
});

for (const [records, reason] of [
  ['\xf6', /Pre-release function format/],
  [`\x06\x01k${MODULE_ID}`, /Pre-release module format/],
  [`\x07\x01k${MODULE_ID}\0`, /no matching module type 'AAAAAAAAA'/],
  [`\xf7${MODULE_ID}\x02\x02\0`, /no matching module 'AAAAAAAAA'/],
] as const) {
  t.test(`an unsupported record fails the load: ${reason.source}`, async (t) => {
    const { server } = await startServer(t, { replays: false });
    t.throws(() => loadBytes(server.engine, fileWith(records + STRING)), reason);
  });
}

for (const [policy, option] of [
  ['allkeys-lru', 'IDLETIME'],
  ['allkeys-lfu', 'FREQ'],
]) {
  t.test(`an RDB file preserves OBJECT ${option}`, async (t) => {
    const options = { config: { 'maxmemory-policy': policy }, replays: false };
    const source = await startServer(t, options);
    await source.call('RESTORE', 'k', 0, PAYLOAD, option, 255);
    const target = await startServer(t, options);
    loadBytes(target.server.engine, savedBytes(source.server.engine));
    t.equal(await target.call('OBJECT', option, 'k'), 255);
  });
}

t.test('RESTORE REPLACE keeps the key on an error, and deletes it if expired', async (t) => {
  const { call } = await startServer(t);
  await call('SET', 'k', 'v');
  const restore = (ttl, ...options) => call('RESTORE', 'k', ttl, PAYLOAD, 'REPLACE', ...options);
  t.match(await refusalOf(restore(0, 'IDLETIME', -1)), /^ERR Invalid IDLETIME/);
  t.match(await refusalOf(restore(0, 'FREQ', -1)), /^ERR Invalid FREQ/);
  t.match(await refusalOf(restore(0, 'FREQ', 256)), /^ERR Invalid FREQ/);
  t.match(await refusalOf(restore('9223372036854775807')), /^ERR invalid expire time/);
  t.equal(await call('GET', 'k'), 'v');
  t.equal(await restore(1, 'ABSTTL'), 'OK');
  t.equal(await call('DBSIZE'), 0);
});

t.test('a module value with surplus parts is rejected, and the old value stays', async (t) => {
  const { call, raw } = await startWithSeries(t, { modules: ['json'] });
  await call('JSON.SET', 'k', '$', '1');
  const payload = raw('DUMP', 'k');
  await call('JSON.SET', 'k', '$', '2');
  // Without the type, the end marker, the RDB version and the checksum.
  const parts = payload.subarray(1, -11);
  const restore = (...ending: number[]) =>
    call('RESTORE', 'k', 0, dumpPayload(payload[0], Buffer.of(...parts, ...ending)), 'REPLACE');
  t.equal(await refusalOf(restore(2, 7, 0)), 'ERR Bad data format');
  t.equal(await call('JSON.GET', 'k'), '2');
  t.equal(await restore(0), 'OK');
});
