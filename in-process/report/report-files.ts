/** Puts the report of a failure into the directory of `VALKEY_TS_REPORT`, and prints its URL. */

import { hash } from 'node:crypto';
import {
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { FailedTest } from '../../redirect/followed-tests.js';
import { orElse } from '../../runtime/probes.js';
import { renameFile } from '../../runtime/rename.js';
import { codeOf } from '../../runtime/thrown.js';
import { reportFolder, tell } from './failures.js';
import type { Recording } from './recording.js';
import { render } from './report.js';

export interface ReportRun {
  /** The process that lives as long as the run. */
  readonly pid: number;
  /** Gets the absolute path of each report. */
  written(path: string): void;
}

export class ReportFile {
  private readonly run: ReportRun;
  private readonly failure: FailedTest;
  private path: string | undefined;

  constructor(run: ReportRun, failure: FailedTest) {
    this.run = run;
    this.failure = failure;
  }

  /**
   * Writes the report in steps, or replaces it. One that cannot be written must not hide why the test failed: nothing is
   * thrown.
   */
  *write(recording: Recording, environments: readonly NodeJS.ProcessEnv[] = []): Generator<void> {
    const { failure, run } = this;
    const leftovers: string[] = [];
    try {
      const writer = `${run.pid}@${machine()}`;
      const { html, title } = yield* render(recording, failure, environments, writer);
      const path = this.path ?? claimFile(resolve(reportFolder()), title);
      leftovers.push(`${path}.tmp`, ...(path === this.path ? [] : [path]));
      // A runner may kill its worker at any time.
      writeFileSync(`${path}.tmp`, html);
      renameFile(`${path}.tmp`, path);
      if (path === this.path) return;
      this.path = path;
      run.written(path);
      tell(`the report of "${failure.title}" is ${pathToFileURL(path)}`);
    } catch (cause) {
      for (const path of leftovers) orElse(undefined, () => rmSync(path, { force: true }));
      tell(`the report of "${failure.title}" cannot be written: ${cause}`);
    }
  }
}

const machine = (): string => hash('sha256', hostname()).slice(0, 8);

const MAX_NAME_LENGTH = 60;

/** Creates a file with a name of its own: tests of the same title may fail in several workers at once. */
function claimFile(folder: string, title: string): string {
  const words = title.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? ['test'];
  const name = [...words.join('-')].slice(-MAX_NAME_LENGTH).join('').replace(/^-/, '');
  const pathOf = (number: number) =>
    join(folder, `${name}${number === 1 ? '' : `-${number}`}.html`);
  mkdirSync(folder, { recursive: true });
  for (let number = 1; moveIfStale(pathOf(number));) number++;
  for (let number = 1; ; number++) if (create(pathOf(number))) return pathOf(number);
}

/** @returns False if it exists. */
function create(path: string): boolean {
  try {
    closeSync(openSync(path, 'wx'));
    return true;
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
    return false;
  }
}

const REPORT = /id="setup">\{"report":\{(?:"writer":"(\d+)@(\w+)")?/;

/**
 * Moves the report of a run that has ended into `earlier`. It is not deleted, as it may be that of another step of a CI job.
 *
 * @returns Whether there was a file.
 */
function moveIfStale(path: string): boolean {
  const mtimeMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  if (mtimeMs === undefined) return false;
  const [isReport, pid, host] = REPORT.exec(orElse('', () => readFileSync(path, 'latin1'))) ?? [];
  const isRunning = host === machine() && orElse(false, () => process.kill(Number(pid), 0));
  if (isReport === undefined || isRunning) return true;
  const time = new Date(mtimeMs).toISOString().replace(/[-:.]/g, '');
  const target = join(dirname(path), 'earlier', `${basename(path, '.html')}-${time}.html`);
  mkdirSync(dirname(target), { recursive: true });
  // Of several workers, only one creates the target.
  if (create(target)) renameFile(path, target);
  return true;
}
