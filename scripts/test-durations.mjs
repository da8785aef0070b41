// Reports where the time of a run went, and remembers the slow files so that later runs start them first.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, sep } from 'node:path';

/** The elapsed seconds and the CPU seconds of each slow file in the long run. */
const RECORD = 'scripts/test-durations.json';
const MIN_RECORDED_SECONDS = 15;
const PRINTED_ROWS = 10;

const recorded = JSON.parse(readFileSync(RECORD, 'utf8'));
const keyOf = (file) => file.replaceAll(sep, '/');
const slowestFirst = (rows) => rows.toSorted(([, a], [, b]) => b - a);

/** Estimates the duration of a process. A file without a record counts as one second. */
export function expectedSeconds(files) {
  return files.reduce((sum, file) => sum + (recorded[keyOf(file)]?.[0] ?? 1), 0);
}

/** Prints the slowest directories and files. `UPDATE_DURATIONS=1` also replaces the record, if `isWholeRun`. */
export function reportDurations(results, isWholeRun) {
  const files = slowestFirst(results.map(({ file, seconds, cpu }) => [keyOf(file), seconds, cpu]));
  const total = results.reduce((sum, { seconds }) => sum + seconds, 0);
  const directories = new Map();
  for (const [file, seconds] of files) {
    const name = `${dirname(file)}/*`;
    directories.set(name, (directories.get(name) ?? 0) + seconds);
  }
  for (const rows of [slowestFirst([...directories]), files]) {
    for (const [name, seconds] of rows.slice(0, PRINTED_ROWS)) {
      console.log(
        `# slow: ${seconds.toFixed(1)} s (${Math.round((100 * seconds) / total)} %) ${name}`,
      );
    }
  }
  if (!process.env.UPDATE_DURATIONS || !isWholeRun) return;
  // The run has left out the files of the other quarters.
  const others = Object.entries(recorded)
    .filter(([file]) => existsSync(file) && !files.some(([one]) => one === file))
    .map((entry) => entry.flat());
  const slow = slowestFirst([...files, ...others])
    .filter(([, seconds]) => seconds >= MIN_RECORDED_SECONDS)
    .map(([file, ...times]) => `  "${file}": [${times.map(Math.round).join(', ')}]`);
  writeFileSync(RECORD, `{\n${slow.join(',\n')}\n}\n`);
}
