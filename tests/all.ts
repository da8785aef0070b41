/**
 * Runs all test files, each in a process of its own.
 *
 * tap could start them itself, but it would put its module loader into each. That takes a second or two for a file, and
 * a quarter of the whole time. A single file can be run either way: `npx tap FILE` or `node FILE`.
 */
import { readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';

const FOLDER = fileURLToPath(new URL('.', import.meta.url));
const FILE_TIMEOUT_MS = 900_000;
/** Files that use all processors themselves. */
const ALONE = /\bchaos\.test\.js$/;

const files = readdirSync(FOLDER, { encoding: 'utf8', recursive: true })
  .filter((file) => file.endsWith('.test.js'))
  .map((file) => relative('.', join(FOLDER, file)))
  .sort();

function run(file: string): Promise<unknown> {
  // tap hands its loader on in NODE_OPTIONS.
  const args = ['-u', 'NODE_OPTIONS', process.execPath, '--enable-source-maps', file];
  return t.spawn('/usr/bin/env', args, { buffered: true, timeout: FILE_TIMEOUT_MS }, file);
}

t.setTimeout(0);
t.jobs = 2;
for (const file of files.filter((one) => ALONE.test(one))) await run(file);
for (const file of files.filter((one) => !ALONE.test(one))) void run(file);
