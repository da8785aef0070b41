/** With `VALKEY_TS_REPORT=directory`, each failed test or run of `exec` leaves a report there. */
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { codeOf } from '../../../protocol/thrown.js';
import type { ReportOptions } from './report.js';

/** What a runner knows of a test that has failed. @internal */
export interface Failure {
  readonly title: string;
  readonly error: unknown;
}

/** @internal */
export function reportFolder(): string {
  return process.env.VALKEY_TS_REPORT ?? '';
}

/** @internal */
export function tell(text: string): void {
  process.stderr.write(`valkey-ts: ${text}\n`);
}

/** A report that cannot be written must not hide why the test failed: nothing is thrown. @internal */
export function reportFailure(
  subject: { report(path: string, options: ReportOptions): string },
  { error, title }: Failure,
): void {
  try {
    const path = subject.report(claimFile(reportFolder(), title), { title, error: error ?? '' });
    tell(`the report of "${title}" is ${pathToFileURL(path)}`);
  } catch (cause) {
    tell(`the report of "${title}" cannot be written: ${cause}`);
  }
}

const MAX_NAME_LENGTH = 60;

/** Creates a file with a name of its own: tests of the same title may fail in several workers at once. */
function claimFile(folder: string, title: string): string {
  const words = title.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? ['test'];
  const name = [...words.join('-')].slice(-MAX_NAME_LENGTH).join('').replace(/^-/, '');
  mkdirSync(folder, { recursive: true });
  for (let number = 1; ; number++) {
    const path = join(folder, `${name}${number === 1 ? '' : `-${number}`}.html`);
    try {
      closeSync(openSync(path, 'wx'));
      return path;
    } catch (error) {
      if (codeOf(error) !== 'EEXIST') throw error;
    }
  }
}
