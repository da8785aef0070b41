// Runs the compiled test files that are its arguments in one process, one after the other. After each file it prints
// a comment, by which test.mjs divides the output.
import { once } from 'node:events';
import { pathToFileURL } from 'node:url';
import t from 'tap';

// Outside any test, these belong to a file, but tap would apply them to the whole process.
const teardowns = [];
t.teardown = (undo) => teardowns.push(undo);
t.setTimeout = () => {};

for (const file of process.argv.splice(2)) {
  // tap names the folder of `t.testdir` after the program.
  process.argv[1] = file;
  t.jobs = 1;
  await import(pathToFileURL(file));
  while (!t.idle) await once(t, 'idle');
  while (teardowns.length > 0) await teardowns.pop()();
  t.comment('end of file');
}
