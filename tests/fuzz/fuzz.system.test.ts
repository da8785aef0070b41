/**
 * Runs some trials of the fuzzer, and tests the fuzzer itself. The environment variables `SEED` and `COUNT` select
 * other trials. `npm run fuzz` runs until it is stopped.
 */

import t from 'tap';
import { closing } from '../helpers/closing.js';
import { runSize } from '../helpers/long-run.js';
import { SEED } from '../helpers/seeded.js';
import { Laboratory } from './laboratory.js';
import { report } from './report.js';
import { shrink } from './shrink.js';
import { Stage } from './stage.js';
import { ask, type Step } from './step.js';
import { brokenPromise, end } from './trial.js';
import { STEP_WATCHERS } from './watchers.js';

const COUNT = Number(process.env.COUNT ?? runSize(3, 10, 25));
/** The number of shorter trials to try when a trial fails. */
const ATTEMPTS = 200;

// A trial takes half a second of CPU time, and longer on a busy machine.
t.setTimeout(60_000 + COUNT * 30_000);

t.test(`no watcher finds a fault in ${COUNT} trials, SEED=${SEED}`, async (t) => {
  const laboratory = closing(t, new Laboratory());
  for (let seed = SEED; seed < SEED + COUNT; seed++) {
    const failure = await laboratory.failureOfSeed(seed);
    if (failure === null) continue;
    // Print the failure at once, because it takes long to shorten the trial.
    t.comment(`The trial of seed ${seed} fails: ${failure}`);
    t.fail(await report(laboratory, seed, failure, ATTEMPTS));
  }
});

t.test('shrink reduces a failing trial to the steps and texts that are needed', async (t) => {
  const steps: Step[] = Array.from({ length: 50 }, (_, i) => {
    return ask(i % 3, ['SET', `key:${i}`, 'long text'], ['GET', `key:${i}`]);
  });
  const fails = async (shorter: readonly Step[]) => {
    const words = shorter.flatMap(({ texts }) => texts.flat());
    return words.includes('GET') && words.some((word) => word.includes('17'));
  };
  t.strictSame(await shrink(steps, fails, 1000), [ask(2, ['GET', '17'])]);
});

/** For each watcher, an action that it must detect. */
const BREACHES: Readonly<Record<string, (stage: Stage) => unknown>> = {
  'No unexpected error occurs': ({ server }) => server.context.unexpected('in a test', new Error()),
  'Clients receive only complete replies': (stage) => stage.visitor(0).send(Buffer.from('?\r\n')),
  'All memory is released': ({ server }) => server.context.arena.allocate(16),
  'No state of disconnected clients is left': ({ server }) => {
    const client = server.clients.make(null);
    server.watchedKeys.watch(client, Buffer.from('k'));
  },
  'All files are closed': ({ disk }) => disk.openFiles++,
};

for (const [promise, breach] of Object.entries(BREACHES)) {
  t.test(`a watcher detects a violation of: ${promise}`, async (t) => {
    const stage = new Stage();
    t.teardown(() => stage.tidy());
    await stage.start();
    breach(stage);
    const found = brokenPromise(STEP_WATCHERS, stage) ?? (await end(stage));
    t.equal(found?.split('\n')[0], promise);
  });
}

t.test('a step is charged for its own CPU time, and not for that of the watchers', async (t) => {
  const usage = { user: 0, system: 0 };
  t.capture(process, 'cpuUsage', () => ({ ...usage }));
  const stage = new Stage();
  t.teardown(() => stage.tidy());
  await stage.start();
  const faultAfter = async (stepMicros) => {
    usage.user += 9_000_000;
    const played = stage.play(ask(0, ['PING']));
    usage.user += stepMicros;
    await played;
    return brokenPromise(STEP_WATCHERS, stage);
  };
  t.equal(await faultAfter(1000), null);
  t.equal(await faultAfter(3_000_000), 'No step takes too much CPU time\nA step took 3000 ms');
  await end(stage);
});
