/** Reads the reports of tests. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { USER_ENV } from './packed.js';
import { temporaryFolder } from './program.js';

/** The recording in a report's file. */
export function recordingIn(path: string) {
  const [, data] = /id="setup">([^<]*)</.exec(readFileSync(path, 'utf8')) ?? [];
  return JSON.parse(data).report;
}

export const reportOf = (t, subject, options?) =>
  recordingIn(subject.report(join(temporaryFolder(t), 'new/report.html'), options));

/** Runs a runner in a copy of tests/fixtures/failing, and checks what its failed tests leave. */
export function leavesReports(t: Test, cwd: string, program: string, ...args: string[]): void {
  const folder = join(temporaryFolder(t), 'reports');
  const env = { ...USER_ENV, VALKEY_TS_REPORT: folder };
  const { status, stderr, stdout } = spawnSync(program, args, { cwd, env, encoding: 'utf8' });
  t.equal(status, 1);
  const files = readdirSync(folder).sort();
  t.matchStrict(files, [/a-login-ends-2.html$/, /a-login-ends.html$/]);
  t.equal(files.length, 2);
  for (const file of files) t.match(stdout + stderr, `file://${join(folder, file)}`);
  const [closed, first] = files.map((file) => recordingIn(join(folder, file)));
  t.matchStrict(first, {
    title: /a login ends$/,
    failure: /'open' !== null|open[\s\S]*null/,
    events: [
      { words: ['SET'] },
      { clockMs: 9000 },
      { words: ['GET', 'session'], reply: '$4\r\nopen\r\n' },
    ],
    keys: [{ name: 'session', ttlMs: 1000 }],
  });
  t.matchStrict(closed.failure, /^closed early\n {4}at .*suite\.cjs:18:/);
  t.strictSame(closed.events, []);
}

/** A line for each step of a key: its author, its command or kind, and the states that it has found and left. */
export function linesOf({ steps }): string[] {
  const state = ({ otherDbs, ttlMs, type, value }) =>
    `${value ?? type}${ttlMs < 0 ? '' : ' with a TTL'}${otherDbs ? ` but in ${otherDbs}` : ''}`;
  return steps.map(({ author, deed, found, gap, isLate, kind, left }) => {
    const what = deed ? `${deed.words.join(' ')}${deed.within && ` in a ${deed.within}`}` : kind;
    const states = [found, left].flatMap((one) => (one && deed ? state(one) : [])).join(' > ');
    return `${gap ? `(${gap}) ` : ''}${author}${isLate ? ', late' : ''}: ${what}${states && `: ${states}`}`;
  });
}
