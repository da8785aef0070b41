/** One fault at each file call of each operation. `SWEEP=text` selects the runs whose names contain the text. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { IS_FULL_RUN, QUARTER } from '../../helpers/long-run.js';
import { runInThreads } from '../../helpers/threads.js';
import { OPERATIONS } from './operations.js';
import { appliesTo, FAULTS, type Outcome, type Run } from './trial.js';

const { SWEEP } = process.env;
/** The ordinary run takes every so many runs. A prime, so that successive calls get different faults. */
const STRIDE = 293;
const SHOWN_FINDINGS = 3;
/** The runner's time limit applies to each test. */
const PARTS = IS_FULL_RUN ? 8 : 1;
const ONCE_FAILED = readFileSync('tests/server/disk-sweep/once-failed.txt', 'utf8')
  .trim()
  .split(/\r?\n/);

const nameOf = ({ call, fault, operation }: Run) =>
  call === undefined ? `${operation}: no fault` : `${operation}: ${call} ${fault}`;

async function performAll(runs: readonly Run[]): Promise<Outcome[]> {
  const outcomes = new Map<string, Outcome>();
  const note = (outcome: Outcome) => outcomes.set(nameOf(outcome.run), outcome);
  await runInThreads(new URL('./worker.js', import.meta.url), (i) => runs[i], runs.length, note);
  return runs.map((run) => outcomes.get(nameOf(run)));
}

function judge(t, outcomes: readonly Outcome[]): void {
  for (const { findings, log, run } of outcomes) {
    if (outcomes.length === 1 && SWEEP === nameOf(run)) for (const line of log) t.comment(line);
    t.strictSame(findings.slice(0, SHOWN_FINDINGS), [], `SWEEP='${nameOf(run)}'`);
  }
}

const runs: Run[] = [];

t.test('each operation succeeds on a working disk, and shows its file calls', async (t) => {
  const operations = Object.keys(OPERATIONS).filter(
    (name) => !SWEEP?.includes(': ') || name.endsWith(SWEEP.split(': ')[0]),
  );
  const outcomes = await performAll(operations.map((operation) => ({ operation })));
  judge(t, outcomes);
  for (const { calls, run } of outcomes) {
    t.not(calls.length, 0);
    for (const call of calls) {
      const faults = Object.keys(FAULTS).filter((fault) => appliesTo(fault, call));
      runs.push(...faults.map((fault) => ({ ...run, call, fault })));
    }
  }
});

t.test('the runs that once failed still exist', { skip: SWEEP !== undefined }, async (t) => {
  const names = runs.map(nameOf);
  t.strictSame(
    ONCE_FAILED.filter((name) => !names.includes(name)),
    [],
  );
});

function isSelected(run: Run, i: number): boolean {
  if (SWEEP) return nameOf(run).includes(SWEEP);
  return IS_FULL_RUN || i % STRIDE === 73 * QUARTER || ONCE_FAILED.includes(nameOf(run));
}

for (let part = 0; part < PARTS; part++) {
  t.test(`a fault loses nothing, and leaves nothing behind: part ${part + 1}`, async (t) => {
    const selected = runs.filter(isSelected);
    const size = Math.ceil(selected.length / PARTS);
    t.comment(`${selected.length} of ${runs.length} runs`);
    t.not(selected.length, 0);
    judge(t, await performAll(selected.slice(part * size, (part + 1) * size)));
  });
}
