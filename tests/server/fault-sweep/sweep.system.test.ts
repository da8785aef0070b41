/** One fault at each moment of each operation. `SWEEP=text` selects the runs whose names contain the text. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { IS_FULL_RUN, PART, QUARTER, quarterOf } from '../../helpers/long-run.js';
import { runInThreads } from '../../helpers/threads.js';
import { exceptionFor } from './exceptions.js';
import { OPERATIONS } from './operations.js';
import { RUNS, type Run } from './runs.js';
import type { Outcome } from './trial.js';

const { SWEEP } = process.env;
const ONCE_FAILED = readFileSync('tests/server/fault-sweep/once-failed.txt', 'utf8')
  .trim()
  .split(/\r?\n/);
/** The runner's time limit applies to each test. */
const RUNS_PER_TEST = 500;
const SHOWN_FINDINGS = 5;
/** A prime, so that successive moments get different faults and cuts. */
const STRIDE = 17;

/** For each moment, a quarter of the runs that once failed. And one run for every fourth moment, except in the variants for timing. */
function sample(): Run[] {
  const momentOf = ({ moment, operation }: Run) => `${operation} ${moment}`;
  const usual = RUNS.filter(({ operation }) => !OPERATIONS[operation].hasOnlyFailovers);
  const picked = [...Map.groupBy(usual, momentOf).values()]
    .map((runs, i) => runs[(i * STRIDE) % runs.length])
    .filter((_, i) => i % 4 === QUARTER);
  const failed = RUNS.filter(({ name }) => ONCE_FAILED.includes(name));
  picked.push(...[...Map.groupBy(failed, momentOf).values()].flatMap(quarterOf));
  return RUNS.filter((run) => picked.includes(run));
}

const partOf = ({ operation }: Run) => (operation.includes('migration') ? 'migrations' : 'faults');
const isChosen = (run: Run) => run.name.includes(SWEEP ?? '') && (!PART || partOf(run) === PART);
const runs = SWEEP || IS_FULL_RUN ? RUNS.filter(isChosen) : sample();

t.test('the runs that once failed still exist', async (t) => {
  t.strictSame(
    ONCE_FAILED.filter((one) => !RUNS.some(({ name }) => name === one)),
    [],
  );
});

for (let first = 0; first === 0 || first < runs.length; first += RUNS_PER_TEST) {
  const some = runs.slice(first, first + RUNS_PER_TEST);
  t.test(`runs ${first + 1} to ${first + some.length} of ${runs.length}`, async (t) => {
    t.not(some.length, 0);
    const judge = (outcome: Outcome) => {
      const { findings, log, run } = outcome;
      if (runs.length === 1) for (const line of log) t.comment(line);
      const wrong = findings.filter((finding) => exceptionFor(outcome, finding) === undefined);
      t.strictSame(wrong.slice(0, SHOWN_FINDINGS), [], `SWEEP='${run.name}'`);
    };
    await runInThreads(new URL('./worker.js', import.meta.url), (i) => some[i], some.length, judge);
  });
}
