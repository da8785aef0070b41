/** The program where the system gives it less than a roomy Linux does. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import t from 'tap';
import { oldGenerationBytes } from '../../../datatypes/heap.js';
import { closing } from '../../helpers/closing.js';
import { endWithParent } from '../../helpers/end-with-parent.js';
import { freePort } from '../../helpers/ports.js';
import { programCommand, startServing, temporaryFolder } from '../../helpers/program.js';
import { seeded } from '../../helpers/seeded.js';
import { until } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const READY = 'Ready to accept connections';
const MIB = 1024 * 1024;

async function started(t, node: readonly string[]) {
  const { port } = await startServing(t, ['--enable-debug-command', 'yes'], node);
  return closing(t, await connect(port));
}

t.test('without WebAssembly, every reply and every dumped byte is the same', async (t) => {
  const random = seeded(t);
  const [usual, jitless] = await Promise.all([started(t, []), started(t, ['--jitless'])]);
  /** Repeats of earlier parts between random bytes, of which there are `kinds`. */
  const text = (length: number, kinds: number) => {
    const bytes = Buffer.alloc(length);
    for (let at = 0; at < length; ) {
      const distance = 1 + random.int(Math.min(at, 9000) + 1);
      const isRepeat = distance <= at && random.int(2) === 0;
      for (let n = random.int(random.int(8) === 0 ? 400 : 20); n >= 0 && at < length; n--, at++) {
        bytes[at] = isRepeat ? bytes[at - distance] : 255 - random.int(kinds);
      }
    }
    return bytes;
  };
  const requests = [];
  for (let i = 0; i < 300; i++) {
    const length = i % 100 === 0 ? 140_000 + i : 21 + random.int(i % 10 === 0 ? 20_000 : 300);
    requests.push(
      ['SET', `k${i % 2}`, text(length, [1, 2, 16, 256][random.int(4)])],
      ['DUMP', `k${i % 2}`],
      ['BITCOUNT', 'k0', `${random.int(9)}`, '-1'],
      ['BITPOS', 'k1', '0', `${random.int(9)}`],
      ['BITOP', ['AND', 'OR', 'XOR'][i % 3], 'both', 'k0', 'k1'],
      ['BITOP', 'NOT', 'not', 'both'],
      ['BITPOS', 'not', '1'],
      ['GET', 'not'],
    );
  }
  for (const key of ['h0', 'h1']) {
    const elements = Array.from({ length: 4000 }, () => random.hex(8));
    requests.push(['PFADD', key, ...elements], ['PFCOUNT', 'h0', 'h1'], ['PFCOUNT', key]);
  }
  requests.push(['PFMERGE', 'h', 'h0', 'h1'], ['GET', 'h'], ['DEBUG', 'RELOAD'], ['GET', 'k0']);
  const [wanted, got] = await Promise.all([usual.pipeline(requests), jitless.pipeline(requests)]);
  t.strictSame(
    requests.filter((_, i) => !wanted[i].equals(got[i]) || got[i][0] === 45).map(([name]) => name),
    [],
  );
});

t.test(
  'under a limit of address space the server saves',
  { skip: process.platform !== 'linux' && 'needs ulimit -v' },
  async (t) => {
    const port = await freePort();
    const words = [...programCommand(), '--port', `${port}`, '--dir', temporaryFolder(t)];
    const child = spawn('sh', ['-c', 'ulimit -v 4000000; exec "$@"', 'sh', ...words]);
    endWithParent(child);
    let log = '';
    child.stdout.on('data', (more) => (log += more));
    await until(() => log.includes(READY));
    t.match(log, / # WebAssembly is not available \('ulimit -v'/);
    const client = await connect(port);
    await client.send(['SET', 'k', 'abcdefgh'.repeat(50_000)]);
    t.equal(`${await client.send(['BITCOUNT', 'k'])}`, ':1450000\r\n');
    t.equal(`${await client.send(['SAVE'])}`, '+OK\r\n');
    client.close();
    child.kill('SIGKILL');
    await once(child, 'close');
  },
);

t.test('the old generation is told from the young one by the options', async (t) => {
  const old = (limit: number, options: string) => oldGenerationBytes(limit * MIB, options) / MIB;
  t.equal(old(320, '--max-old-space-size=128'), 128);
  t.equal(old(320, '--max_old_space_size=4000 --max-old-space-size=128'), 128);
  t.equal(old(320, '--max-old-space-size-percentage=10'), 128);
  t.equal(old(4864, '--max-semi-space-size=200'), 4096);
  t.equal(old(4288, ''), 4096);
  t.equal(old(280, ''), 210);
});

t.test("a script cannot fill a small heap beside Node 24's young generation", async (t) => {
  const client = await started(t, ['--max-old-space-size=128', '--max-semi-space-size=64']);
  const script = 'local t for i = 1, 1e8 do t = {t, i, "k" .. i} end';
  t.match(`${await client.send(['EVAL', script, '0'])}`, /^-ERR.*memory/);
  t.equal(`${await client.send(['PING'])}`, '+PONG\r\n');
});
