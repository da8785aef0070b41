// Runs the compiled test files that are its arguments in one process, one after the other. After each file it prints
// its CPU time, and a comment by which test.mjs divides the output.
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

// tap names the folders of `t.testdir` after the command line, which must be short and differ between processes.
const files = process.argv.slice(2);
process.argv.splice(1, Infinity, files[0]);
const { default: t } = await import('tap');
if (process.env.TAP_GREP) await import('./test-grep.mjs');

// Outside any test, these belong to a file, but tap would apply them to the whole process.
const teardowns = [];
t.teardown = (undo) => teardowns.push(undo);
t.setTimeout = () => {};
// tap prints a test's name only with its first result, which a hanging test may never have.
t.on('subtestStart', ({ name }) => console.error(`# starting: ${name}`));

const slowOnly = process.env.SLOW_TESTS_ONLY?.split(',') ?? [];
/** @type {{ test: (...args: any[]) => any }} */
const { test } = t;
/** `slowTest` sets this option. */
const testIfSlow = async (...args) => args[1]?.isSlow && test(...args);

/** On Linux, this includes the child processes that have ended. */
function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  const stat = existsSync('/proc/self/stat') ? readFileSync('/proc/self/stat', 'latin1') : '';
  const childTicks = stat.split(') ').at(-1).split(' ').slice(13, 15);
  return childTicks.reduce((sum, ticks) => sum + Number(ticks) / 100, (user + system) / 1e6);
}

for (const file of files) {
  const before = file === files[0] ? 0 : cpuSeconds();
  t.jobs = 1;
  t.test = slowOnly.includes(file) ? testIfSlow : test;
  await import(pathToFileURL(file).href);
  while (!t.idle) await once(t, 'idle');
  while (teardowns.length > 0) await teardowns.pop()();
  t.comment(`CPU seconds: ${(cpuSeconds() - before).toFixed(2)}`);
  t.comment('end of file');
  // tap holds comments back until the next result, so a hang in the next file would be blamed on this one.
  t.parser.emitResult();
  await setImmediate();
}
