/** `npm run fuzz`: runs trials until it is stopped, or the given number of them. */

import { Argument, Command } from 'commander';
import { faultOfCrashes } from '../server/replication/chaos/crashes.js';
import { runReplicas } from '../server/replication/chaos/run-many.js';
import { runLifeCycles } from '../simulation/trial.js';
import { Laboratory } from './laboratory.js';
import { runLarge } from './large.js';
import { report } from './report.js';

interface Options {
  readonly seed?: number;
  readonly trials: number;
}

/** Runs `count` trials from seed `first` on. Calls `onEnd` after each of them with its fault, or null. */
type Runner = (
  first: number,
  count: number,
  onEnd: (fault: string | null) => void,
) => Promise<void>;

const PROGRESS_EVERY = 100;
/** The number of shorter trials to try when a trial fails. */
const ATTEMPTS = 600;

const runRequests: Runner = async (first, count, onEnd) => {
  const laboratory = new Laboratory();
  for (let seed = first; seed < first + count; seed++) {
    const failure = await laboratory.failureOfSeed(seed);
    onEnd(failure && (await report(laboratory, seed, failure, ATTEMPTS)));
  }
  await laboratory.close();
};

const runCrashes: Runner = async (first, count, onEnd) => {
  for (let seed = first; seed < first + count; seed++) onEnd(await faultOfCrashes(seed));
};

const RUNNERS: Readonly<Record<string, Runner>> = {
  lifecycles: runLifeCycles,
  requests: runRequests,
  large: runLarge,
  replicas: (first, count, onEnd) => runReplicas((i) => first + i, count, onEnd),
  crashes: runCrashes,
};

const wholeNumber = (text: string): number => {
  if (!/^\d{1,15}$/.test(text)) throw new TypeError(`Cannot read a number from ${text}`);
  return Number(text);
};

const program = new Command('npm run fuzz --')
  .description('Attacks servers with random steps, and reports failures.')
  .addArgument(
    new Argument(
      '[what]',
      'life cycles of whole servers, clients that attack a server, large requests on a small heap, replicas in virtual time, or processes that are killed',
    )
      .choices(Object.keys(RUNNERS))
      .default('lifecycles'),
  )
  .option(
    '--seed <number>',
    'the first trial, and the only one unless --trials is given',
    wholeNumber,
  )
  .option('--trials <number>', 'the number of trials; default: no limit', wholeNumber)
  .parse();
const { seed, trials } = program.opts<Partial<Options>>();
const run = RUNNERS[program.processedArgs[0]] as Runner;

const first = seed ?? Date.now() % 1_000_000_000;
const count = trials ?? (seed === undefined ? Infinity : 1);
let ended = 0;
let failures = 0;
await run(first, count, (fault) => {
  ended++;
  if (fault !== null) {
    failures++;
    console.log(fault);
  }
  if (ended % PROGRESS_EVERY === 0) console.log(`${ended} trials, ${failures} failed`);
});
console.log(`${count} trials from seed ${first}, ${failures} failed`);
process.exitCode = failures > 0 ? 1 : 0;
