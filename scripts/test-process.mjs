// Runs the compiled test files that are its arguments in one process, one after the other. After each file it prints
// a comment, by which test.mjs divides the output.
import { once } from 'node:events';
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

for (const file of files) {
  t.jobs = 1;
  await import(pathToFileURL(file));
  while (!t.idle) await once(t, 'idle');
  while (teardowns.length > 0) await teardowns.pop()();
  t.comment('end of file');
}
