/** Wherever in a command the heap turns out to be full, OOM means that nothing has changed. */
import t from 'tap';
import { COMMANDS } from '../../server/commands/index.js';
import { simulateFullHeap } from '../helpers/full-heap.js';
import { runSize } from '../helpers/long-run.js';
import { seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';
import { Requests } from '../simulation/requests.js';

const WRITES = COMMANDS.map(({ spec }) => spec).filter(
  ({ flags, name }) =>
    flags.includes('write') && !/^(b[lrz]|xread|migrate|flush|swapdb|pfdebug)/.test(name),
);
const STREAM = ['xadd s 1 f v', 'xgroup create s g 0', 'xreadgroup group g first streams s >'];
/** Requests that create a consumer before they gather entries, or wait. */
const WITH_NEW_CONSUMER = [
  (name: string) => `xautoclaim s g ${name} 0 0`,
  (name: string) => `xreadgroup group g ${name} block 1 streams s >`,
  (name: string) => `xreadgroup group g ${name} claim 0 streams s s > >`,
];

for (const emulate of ['valkey', 'redis'] as const) {
  t.test(`OOM changes nothing under emulate ${emulate}`, async (t) => {
    const random = seeded(t);
    const { call, clock, server } = await startServer(t, {
      emulate,
      modules: ['json', 'bloom', 'search', 'timeseries', 'sketches'],
    });
    for (const line of STREAM) await call(...line.split(' '));
    const faults: string[] = [];
    const refusals = simulateFullHeap(server.engine, {
      random,
      strikes: () => true,
      fault: (text) => faults.push(text),
    });
    const send = async (words: readonly string[]) => {
      const client = server.client();
      await client.call(...words.map((word) => Buffer.from(word, 'latin1'))).catch(() => {});
      client.close();
    };
    for (let i = 0; i < 120; i++) {
      const reply = send(WITH_NEW_CONSUMER[i % 3](`consumer${i}`).split(' '));
      await clock.advance(200);
      await reply;
    }
    const requests = new Requests(random, WRITES, {
      hasModules: true,
      mixesModes: emulate === 'redis',
      now: () => clock.now(),
      payload: () => '',
    });
    for (let i = 0; i < runSize(600, 3600); i++) {
      // All data is compared for each request.
      if (i % 600 === 0) await call('FLUSHALL');
      const words = requests.next();
      if (!words.includes('block')) await send(words);
    }
    t.strictSame(faults, []);
    t.equal(server.engine.context.stats.unexpectedErrors, 0);
    t.ok(
      refusals.has('xautoclaim') && refusals.has('xreadgroup') && refusals.size > 8,
      `refused: ${[...refusals.keys()]}`,
    );
  });
}
