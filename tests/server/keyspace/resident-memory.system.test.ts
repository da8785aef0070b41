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

for (const [valueBytes, release] of [
  [1000, 'MEMORY PURGE'],
  [9000, 'a lower maxmemory'],
  [300_000, 'some idle seconds'],
  [3_000_000, 'a lower maxmemory'],
]) {
  t.test(`values of ${valueBytes} bytes are released after ${release}`, async (t) => {
    const { port } = await startServing(t);
    const wire = closing(t, await connect(port));
    const residentMb = async () =>
      /used_memory_rss:(\d+)/.exec(await wire.send(['INFO', 'memory']))[1] / MB;
    const emptyMb = await residentMb();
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
