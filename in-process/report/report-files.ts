/** Puts the report of a failure into the directory of `VALKEY_TS_REPORT`, and prints its URL. */

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { FailedTest } from '../../redirect/followed-tests.js';
import { createFile, EarlierReports, reportName, writerOf } from '../../redirect/stale-reports.js';
import { orElse } from '../../runtime/probes.js';
import { renameFile } from '../../runtime/rename.js';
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
      const writer = writerOf(run.pid, failure.source);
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

/** Creates a file with a name of its own: tests of the same title may fail in several workers at once. */
function claimFile(folder: string, title: string): string {
  mkdirSync(folder, { recursive: true });
  new EarlierReports(folder).retire(title);
  for (let number = 1; ; number++) {
    const path = join(folder, `${reportName(title)}${number === 1 ? '' : `-${number}`}.html`);
    if (createFile(path)) return path;
  }
}
