// Runs test files, each in a process of its own, after compiling and bundling what has changed.
//
//   test.mjs                 all files, with few seeds: a line for each, and the output of those that fail
//   test.mjs --long          the files that have more to do in the long run: see tests/helpers/long-run.ts
//   test.mjs FILE|FOLDER...  only these; the output of a single file is shown as it comes
//
// The files use tap. Its own runner would put a module loader into each process, which doubles the time of most files.
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, relative } from 'node:path';
import { compile } from './compile.mjs';
import { bundleLibrary } from './library.mjs';
import { bundleProgram } from './program.mjs';

const isLong = process.argv.includes('--long');
const paths = process.argv.slice(2).filter((word) => word !== '--long');
const TIMEOUT_S = Number(process.env.TAP_TIMEOUT ?? (isLong ? 1800 : 600));
/** Most files wait for other processes part of the time. */
const JOBS = Number(process.env.JOBS ?? availableParallelism() + 1);
/** Slow files start first, so that none runs alone at the end. */
const SLOW =
  /simulation|chaos|snippets|consumers|install|model|crash|failover|shards|real-|console/;
/** What has more to do in the long run: more seeds, or the peers that only .ci/run provides. */
const LONG = /\/long-run\.js|findRealVersions|RUNTIMES|LONG_WITH_BROWSER/;
const MAX_FAILURE_LINES = 150;

function testsIn(path) {
  if (!statSync(path).isDirectory()) return [relative('.', path)];
  return readdirSync(path, { recursive: true })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => relative('.', join(path, file)))
    .filter((file) => !isLong || readFileSync(file, 'utf8').match(LONG));
}

/** Resolves to the exit code or signal, and the output unless it is shown. */
function run(file, isShown) {
  const compiled = join('dist', file.replace(/\.ts$/, '.js'));
  // coverage.mjs has a module to be loaded first.
  const first = process.env.TEST_IMPORT ? ['--import', process.env.TEST_IMPORT] : [];
  const child = spawn(process.execPath, ['--enable-source-maps', ...first, compiled], {
    env: { ...process.env, TAP_TIMEOUT: `${TIMEOUT_S}`, ...(isLong && { LONG_RUN: '1' }) },
    stdio: isShown ? 'inherit' : ['ignore', 'pipe', 'pipe'],
  });
  const chunks = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (c) => chunks.push(c));
  // tap's own timeout needs the event loop. And a process that a test has left behind may hold the pipes open.
  const timer = setTimeout(() => child.kill('SIGKILL'), (TIMEOUT_S + 10) * 1000);
  child.once('exit', () => {
    clearTimeout(timer);
    setTimeout(() => [child.stdout?.destroy(), child.stderr?.destroy()], 5000).unref();
  });
  return new Promise((resolve) => {
    child.once('close', (code, signal) =>
      resolve({ status: code ?? signal, output: Buffer.concat(chunks).toString() }),
    );
  });
}

/** The counts of tap's last line, such as `# { total: 12, pass: 11, fail: 1 }`. A crash counts as a failure. */
function countsOf({ output, status }) {
  const line = output.match(/^# \{ total: .*/gm)?.at(-1) ?? '';
  const count = (name) => Number(new RegExp(`\\b${name}: (\\d+)`).exec(line)?.[1] ?? 0);
  const fail = Math.max(count('fail'), status === 0 ? 0 : 1);
  return { pass: count('pass'), fail, skip: count('skip') };
}

/** The lines from the first failure on, or the last ones. */
function failureIn(output) {
  const lines = output.split('\n').filter((line) => !/^ *ok \d+/.test(line));
  const first = lines.findIndex((line) => /^ *not ok /.test(line));
  const start = first < 0 ? -MAX_FAILURE_LINES : Math.max(0, first - 2);
  return lines.slice(start).slice(0, MAX_FAILURE_LINES);
}

async function runAll(files) {
  const queue = files.toSorted((a, b) => SLOW.test(b) - SLOW.test(a) || a.localeCompare(b));
  const sum = { pass: 0, fail: 0, skip: 0 };
  const failed = [];
  let number = 0;
  const work = async () => {
    for (let file = queue.shift(); file !== undefined; file = queue.shift()) {
      const startMs = performance.now();
      const result = await run(file, false);
      const counts = countsOf(result);
      for (const name of Object.keys(sum)) sum[name] += counts[name];
      const skips = counts.skip > 0 ? `, ${counts.skip} skipped` : '';
      const facts = `${counts.pass} passed${skips}, ${((performance.now() - startMs) / 1000).toFixed(1)} s`;
      console.log(`${counts.fail > 0 ? 'not ok' : 'ok'} ${++number} - ${file} (${facts})`);
      if (counts.fail === 0) continue;
      failed.push(file);
      for (const line of failureIn(result.output)) console.log(`#   ${line}`);
    }
  };
  console.log(`TAP version 14\n1..${files.length}`);
  await Promise.all(Array.from({ length: JOBS }, work));
  for (const file of failed) console.log(`# failed: ${file}`);
  const { fail, pass, skip } = sum;
  console.log(`# { total: ${pass + fail + skip}, pass: ${pass}, fail: ${fail}, skip: ${skip} }`);
  return fail === 0 && pass > 0;
}

await Promise.all([compile(), bundleProgram(), bundleLibrary()]);
const files = (paths.length > 0 ? paths : ['tests']).flatMap(testsIn);
const isOk = files.length === 1 ? (await run(files[0], true)).status === 0 : await runAll(files);
process.exitCode = isOk ? 0 : 1;
