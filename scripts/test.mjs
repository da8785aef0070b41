// Runs tests, after compiling and bundling what has changed. A file's name says its tier.
//
//   test.mjs                 the quick tier, NAME.test.ts: the files share a few processes
//   test.mjs --system        the system tier: NAME.system.test.ts, and each `slowTest`
//   test.mjs --long          the system tier, and the quick files that test more there than in the quick tier
//   test.mjs --full          the long run with the largest sizes, and with every runner, installer and platform
//   test.mjs --part NAME     one part of the full run: see test-parts.mjs
//   test.mjs --seeds 1-20    the files that use a seed, at their large sizes, once for each seed
//   test.mjs FILE|FOLDER...  these, of either tier; the output of a single file is shown as it comes
//   test.mjs --grep PATTERN  only the top-level tests whose names match: `text` or `/text/i`
//
// The files use tap. Its own runner would put a module loader into each process, which doubles the time of most files.
import { spawn } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { compile } from './compile.mjs';
import { installFor } from './packages.mjs';
import { bundleFor, packOnce } from './test-bundles.mjs';
import { expectedSeconds, reportDurations } from './test-durations.mjs';
import {
  git,
  PARTS,
  PORTABLE,
  partsOf,
  recordPart,
  usePortableEnvironment,
} from './test-parts.mjs';
import { treeSeedsIn } from './test-seed.mjs';
import {
  growingAmong,
  importersOf,
  isFullRunOnly,
  isOfOtherQuarter,
  isSystem,
  loadsGuard,
  needsOwnProcess,
} from './test-selection.mjs';

const USAGE =
  'Usage: npm run test:file -- [--system] [--long] [--full] [--part NAME] [--seeds FIRST-LAST] [--grep PATTERN] [FILE|DIRECTORY...]';

function readArguments() {
  const flag = /** @type {const} */ ({ type: 'boolean', multiple: false });
  const text = /** @type {const} */ ({ type: 'string', multiple: false });
  const options = { full: flag, long: flag, system: flag, grep: text, part: text, seeds: text };
  try {
    const { values, positionals: paths } = parseArgs({ options, allowPositionals: true });
    const missing = paths.find((path) => !existsSync(path));
    if (missing !== undefined) throw new Error(`No such file or directory: ${missing}`);
    if (values.part !== undefined && !Object.hasOwn(PARTS, values.part))
      throw new Error(`The parts are ${Object.keys(PARTS).join(', ')}`);
    return {
      ...values,
      full: values.full || (values.part !== undefined && values.part !== PORTABLE),
      paths,
      seeds: values.seeds === undefined ? null : treeSeedsIn(values.seeds),
    };
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(2);
  }
}

const { full: isFull, long, system: isSystemOnly, grep, part, paths, seeds } = readArguments();
const isLong = long || isFull || seeds !== null;
const isQuickOnly = !isLong && !isSystemOnly && paths.length === 0;
/** @type {any} A text, or a number from `--seeds`. */
let treeSeed = process.env.TREE_SEED || undefined;
/** As `IS_SEARCH` in tests/helpers/long-run.ts. */
const isSearch = isFull || seeds !== null || (isLong && treeSeed !== undefined);
/** Chooses the share of the sweeps and comparisons that a long run takes. As `QUARTER` in tests/helpers/long-run.ts. */
const quarter = Number(process.env.QUARTER || `0x0${git('rev-parse', 'HEAD').slice(0, 4)}`) % 4;
/** Most files wait for other processes or for timers part of the time, above all at the long run's usual sizes. */
const JOBS = Number(process.env.JOBS ?? availableParallelism() + (isLong && !isSearch ? 3 : 1));
/** test-process.mjs prints this before the name of each test. */
const STARTING = '# starting: ';
/** The time that a file may take until its first test starts, unless a test may take longer. */
const LOADING_SECONDS = 300;
const MAX_FAILURE_LINES = 150;
const SYSTEM_FILES_PER_PROCESS = 5;
/** These save CPU time. A file that runs alone keeps V8's defaults, which it may measure, and gets source maps. */
const SHARED_PROCESS_FLAGS = ['--max-semi-space-size=32', '--single-threaded-gc'];

const usersOf = (files, ...helpers) =>
  importersOf(
    helpers.map((name) => `tests/helpers/${name}.ts`),
    files,
  );
const mayUseRegistry = (file) => isSystem(file) && /^tests.(docs|package)\b/.test(file);
const compiled = (file) => join('dist', file.replace(/\.ts$/, '.js'));

/** The quick files of which only each `slowTest` runs, because the quick tier has run the rest in the same way. */
const slowOnly = [];

async function select(files) {
  if (seeds !== null) return usersOf(files, 'seeded');
  const quick = files.filter((file) => !isSystem(file));
  if (!isLong && !isSystemOnly) return isQuickOnly ? quick : files;
  const whole = isLong ? await growingAmong(quick) : [];
  if (isSearch) whole.push(...(await usersOf(quick, 'seeded', 'long-run')));
  slowOnly.push(...(await usersOf(quick, 'slow')).filter((file) => !whole.includes(file)));
  const rotates = isLong && !isSearch && paths.length === 0;
  const isTaken = (file) => !isFullRunOnly(file) && !(rotates && isOfOtherQuarter(file, quarter));
  return files.filter((file) =>
    isSystem(file) ? isFull || isTaken(file) : [...whole, ...slowOnly].includes(file),
  );
}

function testsIn(path) {
  if (!statSync(path).isDirectory()) return [relative('.', path)];
  const files = readdirSync(path, { encoding: 'utf8', recursive: true })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => relative('.', join(path, file)));
  return select(files.sort());
}

/** The time that a top-level test may take. */
function timeoutSeconds(files) {
  const usual = files.some(isSystem) ? 600 : 60;
  return Number(process.env.TAP_TIMEOUT) || (isLong ? 1800 : usual);
}

/** Starts Node. `allow` restarts its time limit: that of a test, or the given seconds if they are more. */
function start(files) {
  const args = ['scripts/test-process.mjs', ...files.map(compiled)];
  // coverage.mjs has a module to be loaded first.
  const first = process.env.TEST_IMPORT ? ['--import', process.env.TEST_IMPORT] : [];
  const flags = files.length > 1 ? SHARED_PROCESS_FLAGS : ['--enable-source-maps'];
  const child = spawn(process.execPath, [...flags, ...first, ...args], {
    env: {
      ...process.env,
      TAP_TIMEOUT: '0',
      SLOW_TESTS_ONLY: files
        .filter((file) => slowOnly.includes(file))
        .map(compiled)
        .join(),
      ...(isLong && { LONG_RUN: '1', QUARTER: `${quarter}`, TREE_SEED: treeSeed }),
      ...(isFull && { FULL_RUN: part ?? '1' }),
      ...(isQuickOnly && { QUICK_TIER_ONLY: '1' }),
      // Each Node process would spend a tenth of a second on reading these.
      ...(!files.some(mayUseRegistry) && { NODE_EXTRA_CA_CERTS: undefined }),
      ...(grep && { TAP_GREP: grep }),
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let timer;
  // tap's own timeout needs the event loop. And a process that a test has left behind may hold the pipes open.
  const allow = (seconds = 0) => {
    clearTimeout(timer);
    const limitMs = Math.max(seconds, timeoutSeconds(files)) * 1000;
    timer = setTimeout(() => child.kill('SIGKILL'), limitMs).unref();
  };
  allow(LOADING_SECONDS);
  child.once('exit', () => {
    clearTimeout(timer);
    setTimeout(() => [child.stdout?.destroy(), child.stderr?.destroy()], 5000).unref();
  });
  const status = new Promise((resolve) =>
    child.once('close', (code, signal) => resolve(code ?? signal)),
  );
  return { child, allow, status };
}

/** Counts the assertions that pass, and the tests that fail or are skipped. A line with a time sums up a subtest. */
function countsIn(lines) {
  const counts = { pass: 0, fail: 0, skip: 0 };
  for (const line of lines) {
    const [, indent, not] = /^( *)(not )?ok \d+/.exec(line) ?? [];
    if (indent === undefined) continue;
    if (/ # (SKIP|TODO)\b/.test(line)) counts.skip++;
    else if (not) counts.fail += Number(indent === '');
    else if (!/ # time=[\d.]+ms$/.test(line)) counts.pass++;
  }
  return counts;
}

/** Why tests were skipped, or else their names, apart from those that belong to another run. */
function skipReasonsIn(lines) {
  const reasons = lines.flatMap((line) => {
    const [, name, reason] = /^ *(?:ok \d+(?: - )?|1\.\.0)(.*) # SKIP\b ?(.*)/.exec(line) ?? [];
    return name === undefined ? [] : reason || name;
  });
  return new Set(reasons.filter((reason) => !/^(only in the (long|full) run|filter)/.test(reason)));
}

/** The lines from the first failure on, or the last ones. */
function failureIn(output) {
  const lines = output.filter((line) => !/^ *ok \d+/.test(line));
  const first = lines.findIndex((line) => /^ *not ok /.test(line));
  const start = first < 0 ? -MAX_FAILURE_LINES : Math.max(0, first - 2);
  return lines.slice(start).slice(0, MAX_FAILURE_LINES);
}

/**
 * Runs files in one process, and hands each one's result to `report`. A process that crashes, hangs or exits with an
 * error fails the file that was running, and the remaining files get a new one.
 */
async function runTogether(files, report, onLine) {
  const { child, allow, status } = start(files);
  const left = [...files];
  let [lines, startMs, hasFailed] = [[], performance.now(), false];
  let running = 'none';
  const keep = (line) => {
    lines.push(line);
    onLine?.(line);
  };
  const endFile = (hasCrashed) => {
    const counts = countsIn(lines);
    if (hasCrashed) counts.fail ||= 1;
    const seconds = (performance.now() - startMs) / 1000;
    const cpu = Number(
      lines.findLast((line) => line.startsWith('# CPU seconds:'))?.split(':')[1] ?? 0,
    );
    report({ file: left.shift(), ...counts, lines, seconds, cpu });
    [lines, startMs, hasFailed] = [[], performance.now(), hasFailed || counts.fail > 0];
  };
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      if (line.startsWith(STARTING)) {
        running = line.slice(STARTING.length);
        return allow();
      }
      // The last file answers for the end of the process too.
      if (line !== '# end of file' || left.length === 1) return keep(line);
      endFile(false);
      running = 'none';
      allow(LOADING_SECONDS);
    });
  }
  const ending = await status;
  const isWhole = lines.includes('# end of file');
  if (child.killed) keep(`not ok - timeout; the last test to start was: ${running}`);
  lines.push(`The process ended with ${ending}`);
  // tap exits with 1 after a failure in any file.
  endFile(!isWhole || (ending !== 0 && !(ending === 1 && hasFailed)));
  if (left.length > 0) await runTogether(left, report);
}

/** Groups system files within their directories, so that a new file changes no group elsewhere. */
function groupsOf(files) {
  const groups = [];
  for (const file of files) {
    const group = groups.findLast(([first]) => dirname(first) === dirname(file));
    if (group?.length < SYSTEM_FILES_PER_PROCESS) group.push(file);
    else groups.push([file]);
  }
  return groups;
}

/** The files of each process, slowest process first. Which files meet does not depend on timing. */
function processesFor(files) {
  const alone = files.filter((file) => needsOwnProcess(file) || isolated.includes(file));
  const guarded = files.filter((file) => !alone.includes(file) && loadsGuard(file));
  const shared = files.filter((file) => !alone.includes(file) && !guarded.includes(file));
  const quick = shared.filter((file) => !isSystem(file));
  return [
    ...alone.map((file) => [file]),
    ...groupsOf(shared.filter(isSystem)),
    ...groupsOf(guarded.filter(isSystem)),
    guarded.filter((file) => !isSystem(file)),
    ...Array.from({ length: JOBS }, (_, job) => quick.filter((_, i) => i % JOBS === job)),
  ]
    .filter((some) => some.length > 0)
    .sort((a, b) => expectedSeconds(b) - expectedSeconds(a));
}

/** The command that runs a file again with the same seeds and sizes. */
function commandToRepeat(file) {
  const variables = ['SEED', 'COUNT', 'SIMULATIONS']
    .filter((name) => name in process.env)
    .map((name) => `${name}=${process.env[name]}`);
  if (treeSeed !== undefined) variables.push(`TREE_SEED=${treeSeed}`);
  if (isLong && !isSearch) variables.push(`QUARTER=${quarter}`);
  const sizes = isLong ? [isFull ? '--full' : '--long'] : [];
  const flags = part === undefined ? sizes : [`--part ${part}`];
  return [...variables, 'npm run test:file --', ...flags, file].join(' ');
}

async function runAll(files) {
  const results = [];
  const report = ({ lines, ...result }) => {
    const { cpu, fail, file, pass, seconds, skip } = result;
    const facts = `${pass} passed${skip > 0 ? `, ${skip} skipped` : ''}, ${seconds.toFixed(1)} s`;
    console.log(
      `${fail > 0 ? 'not ok' : 'ok'} ${results.push(result)} - ${file} (${facts}, CPU ${cpu.toFixed(1)} s)`,
    );
    for (const reason of skipReasonsIn(lines)) console.log(`# skipped: ${reason}`);
    if (fail === 0) return;
    console.log(`#   To repeat: ${commandToRepeat(file)}`);
    for (const line of failureIn(lines)) console.log(`#   ${line}`);
  };
  const queue = processesFor(files);
  const work = async () => {
    while (queue.length > 0) await runTogether(queue.shift(), report);
  };
  console.log(`TAP version 14\n1..${files.length}`);
  if (treeSeed !== undefined) console.log(`# TREE_SEED=${treeSeed}`);
  if (isLong && !isSearch) console.log(`# QUARTER=${quarter}`);
  await Promise.all(Array.from({ length: JOBS }, work));

  reportDurations(results, isLong && !isSearch && !grep && paths.length === 0);
  for (const { file } of results.filter(({ fail }) => fail > 0)) console.log(`# failed: ${file}`);
  const [pass, fail, skip] = ['pass', 'fail', 'skip'].map((name) =>
    results.reduce((sum, result) => sum + result[name], 0),
  );
  console.log(`# { total: ${pass + fail + skip}, pass: ${pass}, fail: ${fail}, skip: ${skip} }`);
  return fail === 0 && pass > 0;
}

/** Continues after a failure, because the next seed may find another bug. */
async function runSeeds(files) {
  const failed = [];
  for (treeSeed of seeds) if (!(await runAll(files))) failed.push(treeSeed);
  for (const seed of failed) console.log(`# failed: TREE_SEED=${seed}`);
  console.log(`# ${seeds.length - failed.length} of ${seeds.length} seeds passed`);
  return failed.length === 0;
}

async function run(files) {
  if (seeds !== null) return runSeeds(files);
  if (files.length !== 1 || paths.length === 0) return runAll(files);
  const { fail } = await new Promise((report) => runTogether(files, report, console.log));
  return fail === 0;
}

const files = (await Promise.all((paths.length > 0 ? paths : ['tests']).map(testsIn)))
  .flat()
  .filter((file) => part === undefined || partsOf(file).includes(part));
/** Files that get their own process because they use the browser, or because a search enlarges them. */
const isolated = isQuickOnly
  ? []
  : await usersOf(files, 'browser', ...(isSearch ? ['long-run'] : []));
installFor(files.some(isSystem) ? 'slow' : 'quick');
await Promise.all([compile(), bundleFor(files)]);
if (paths.length === 0 && !isQuickOnly) process.env.TEST_TARBALL = packOnce();
if (part === PORTABLE) usePortableEnvironment();
process.exitCode = (await run(files)) ? 0 : 1;
if (process.exitCode === 0 && part !== undefined && paths.length === 0 && !grep)
  recordPart(part, process.uptime());
