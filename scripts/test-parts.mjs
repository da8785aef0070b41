// The parts of the full run, each of which should take under 30 minutes on two cores. As a program, this prints their names.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, sep } from 'node:path';

const FAULT_SWEEP = 'server/fault-sweep/sweep.system.test.ts';
/** The commit at which each part has last passed. */
const RECORD = 'scripts/test-parts.json';

/** The paths of each part, under `tests/`. The fault sweep divides its runs by the name of the part. */
export const PARTS = {
  package: ['package', 'docs', 'console'],
  programs: ['cli', 'in-process', 'project', 'redirect', 'testkit'],
  data: ['datatypes', 'differential', 'modules', 'protocol', 'scripting'],
  disk: ['persistence', 'server/disk-sweep', 'server/owners', 'server/persistence'],
  simulations: ['cluster', 'fuzz', 'replication', 'simulation'],
  migrations: [FAULT_SWEEP],
  faults: [FAULT_SWEEP],
  server: [],
  portable: [],
};
/** It has each file that no other part names. */
const REST = 'server';
/** The quick tier as on macOS: without /proc, and with a temporary directory behind a symbolic link. */
export const PORTABLE = 'portable';

export function usePortableEnvironment() {
  const parent = mkdtempSync(join(tmpdir(), 'tests-'));
  process.once('exit', () => rmSync(parent, { force: true, recursive: true }));
  mkdirSync(join(parent, 'private'));
  symlinkSync('private', join(parent, 'var'));
  process.env.TMPDIR = join(parent, 'var');
  process.env.TEST_IMPORT = './tests/fixtures/without-proc.mjs';
}

export function partsOf(file) {
  const path = `${relative('tests', file).split(sep).join('/')}/`;
  const has = (name) => PARTS[name].some((one) => path.startsWith(`${one}/`));
  const parts = Object.keys(PARTS).filter(has);
  return [...(parts.length > 0 ? parts : [REST]), PORTABLE];
}

/** Empty outside a clone. */
export function git(...args) {
  try {
    return execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch {
    return '';
  }
}

/** Notes that a part has passed, unless the files differ from the commit. */
export function recordPart(name, seconds) {
  const commit = git('rev-parse', '--short=8', 'HEAD');
  if (commit === '' || git('status', '--porcelain', '--', '.', `:!${RECORD}`) !== '') return;
  const parts = JSON.parse(readFileSync(RECORD, 'utf8'));
  parts[name] = { commit, minutes: Math.ceil(seconds / 60) };
  writeFileSync(RECORD, `${JSON.stringify(parts, null, 2)}\n`);
}

if (import.meta.main) console.log(Object.keys(PARTS).join(' '));
