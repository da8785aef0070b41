/** Writes the report of a test: the console's page, with a recording in place of a connection. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { Report } from '../../../console/data/setup.js';
import { A_STRING, check, checkOptions } from '../../../protocol/checks.js';
import { withOwnErrors } from '../../../protocol/own-error.js';
import { Page } from '../../http/page.js';
import { type Secret, secretsOfEnvironment } from './known-secrets.js';
import { Recording, type Reported } from './recording.js';
import { Redactor } from './redactor.js';
import { withoutEchoedPasswords } from './secrets.js';

export interface ReportOptions {
  /** The heading, such as the name of the test. Default: `Report`. */
  readonly title?: string;
  /** Why the test failed: an error or a message. */
  readonly error?: unknown;
}

/** Returns the absolute path. @internal */
export function writeReport(
  path: string,
  servers: readonly Reported[],
  options: ReportOptions,
): string {
  check('write a report', 'the path', A_STRING, path);
  checkOptions('write a report', options, {
    title: A_STRING,
    error: { what: 'anything', fits: () => true },
  });
  const recording = new Recording();
  recording.add('', servers);
  return writeRecording(path, recording, options);
}

/**
 * @param environments - Those of the tests, if they ran in other processes or realms.
 * @returns The absolute path.
 * @internal
 */
export function writeRecording(
  path: string,
  recording: Recording,
  options: ReportOptions,
  environments: readonly NodeJS.ProcessEnv[] = [],
): string {
  const { error, title = 'Report' } = options;
  const redactor = new Redactor([
    ...[...recording.passwords].map((password): Secret => [password, '']),
    ...[process.env, ...environments].flatMap(secretsOfEnvironment),
  ]);
  const clean = (text: string) => withoutEchoedPasswords(redactor.text(plainText(text)));
  const report: Report = {
    title,
    failure: error === undefined ? null : clean(failureText(error)).trim(),
    ...recording.contents(redactor),
  };
  withOwnErrors(() => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, new Page().saved({ report }));
  });
  return resolve(path);
}

const MAX_FAILURE_LENGTH = 20_000;

function failureText(error: unknown): string {
  const { message = error } = Object(error) as { message?: unknown };
  return String(message).slice(0, MAX_FAILURE_LENGTH);
}

/** Runners write for a terminal, with colors and progress lines. */
function plainText(text: string): string {
  return stripVTControlCharacters(text).replace(/\r\n?/g, '\n');
}
