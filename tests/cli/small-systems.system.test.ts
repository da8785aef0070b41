/** The program where the system gives it less than a roomy Linux does. */

import t from 'tap';
import { oldGenerationBytes } from '../../runtime/heap.js';
import { closing } from '../helpers/closing.js';
import { startServing } from '../helpers/program.js';
import { connect } from '../helpers/wire.js';

const MIB = 1024 * 1024;

async function started(t, node: readonly string[]) {
  const { port } = await startServing(t, ['--enable-debug-command', 'yes'], node);
  return closing(t, await connect(port));
}

t.test('the old generation is told from the young one by the options', async (t) => {
  const old = (limit: number, options: string) => oldGenerationBytes(limit * MIB, options) / MIB;
  t.equal(old(320, '--max-old-space-size=128'), 128);
  t.equal(old(320, '--max_old_space_size=4000 --max-old-space-size=128'), 128);
  t.equal(old(224, '--max-old-space-size-percentage=10'), 128);
  t.equal(old(4864, '--max-semi-space-size=200'), 4096);
  t.equal(old(4192, ''), 4096);
  t.equal(old(280, ''), 210);
});

t.test('a script cannot fill a small heap beside a large young generation', async (t) => {
  const client = await started(t, ['--max-old-space-size=128', '--max-semi-space-size=64']);
  const script = 'local t for i = 1, 1e8 do t = {t, i, "k" .. i} end';
  t.match(`${await client.send(['EVAL', script, '0'])}`, /^-ERR.*memory/);
  t.equal(`${await client.send(['PING'])}`, '+PONG\r\n');
});
