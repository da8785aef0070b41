/** Freed memory returns to the operating system, at default settings and for values of any size. */
import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { startServing } from '../../helpers/program.js';
import { until } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const MB = 1024 * 1024;
const BURST_MB = 300;
/** For what V8 has grown by, and for what the C library keeps. */
const SLACK_MB = 130;

const RELEASES = {
  'MEMORY PURGE': [
    ['FLUSHDB', 'SYNC'],
    ['MEMORY', 'PURGE'],
  ],
  'some idle seconds': [['FLUSHDB']],
  'a lower maxmemory': [['CONFIG', 'SET', 'maxmemory-policy', 'volatile-lru', 'maxmemory', '30mb']],
};

async function start(t) {
  const { port } = await startServing(t);
  const wire = closing(t, await connect(port));
  const residentMb = async () =>
    /used_memory_rss:(\d+)/.exec(await wire.send(['INFO', 'memory']))[1] / MB;
  const emptyMb = await residentMb();
  return { port, wire, residentMb, emptyMb };
}

for (const [valueBytes, release] of [
  [1000, 'MEMORY PURGE'],
  [9000, 'a lower maxmemory'],
  [300_000, 'some idle seconds'],
  [3_000_000, 'a lower maxmemory'],
]) {
  t.test(`values of ${valueBytes} bytes are released after ${release}`, async (t) => {
    const { wire, residentMb, emptyMb } = await start(t);
    // Once glibc has freed a large block, it stops mapping smaller ones separately.
    await wire.pipeline([
      ['SETRANGE', 'large', `${8 * MB}`, 'x'],
      ['DEL', 'large'],
      ['MEMORY', 'PURGE'],
    ]);
    const value = Buffer.alloc(valueBytes, 'v');
    for (let mb = 0; mb < BURST_MB; mb += 3) {
      const length = Math.floor((3 * MB) / valueBytes);
      await wire.pipeline(Array.from({ length }, (_, i) => ['SETEX', `${mb}:${i}`, '1000', value]));
    }
    // The newest block stays, so the C library cannot simply shrink its heap.
    await wire.pipeline([
      ['SELECT', '1'],
      ['SETRANGE', 'last', `${5 * MB}`, 'x'],
      ['SELECT', '0'],
    ]);
    t.ok((await residentMb()) > emptyMb + 0.8 * BURST_MB);
    await wire.pipeline(RELEASES[release]);
    await t.resolves(until(async () => (await residentMb()) < emptyMb + SLACK_MB));
  });
}

t.test('a huge value is released, although it was the last one read', async (t) => {
  const { wire, residentMb, emptyMb } = await start(t);
  const value = Buffer.alloc(150 * MB);
  for (const requests of [
    [['SET', 'k', value], ['STRLEN', 'k'], ['PING']],
    [
      ['HSET', 'k', 'f', value],
      ['HSTRLEN', 'k', 'f'],
    ],
  ]) {
    await wire.pipeline(requests);
    await wire.pipeline(RELEASES['MEMORY PURGE']);
    await t.resolves(until(async () => (await residentMb()) < emptyMb + SLACK_MB));
  }
});

t.test('the replies that a client never read are released', async (t) => {
  const { port, wire, residentMb, emptyMb } = await start(t);
  await wire.send(['RPUSH', 'list', ...Array(1000).fill('v'.repeat(1000))]);
  const reader = await connect(port);
  reader.socket.pause().write('LRANGE list 0 -1\r\n'.repeat(BURST_MB));
  await until(async () => (await residentMb()) > emptyMb + 0.8 * BURST_MB);
  await wire.send(['SET', 'last', 'v'.repeat(5000)]);
  reader.close();
  await t.resolves(until(async () => (await residentMb()) < emptyMb + SLACK_MB));
});
