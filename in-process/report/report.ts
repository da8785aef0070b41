/** Writes the report of a test: the console's page, with a recording in place of a connection. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { performance } from 'node:perf_hooks';
import { stripVTControlCharacters } from 'node:util';
import type { ReportOptions } from '../../api/index.js';
import type { Report } from '../../console/data/setup.js';
import { A_STRING, check, checkOptions } from '../../runtime/checks.js';
import { withOwnErrors } from '../../runtime/own-error.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import { Page } from '../../server/http/page.js';
import { type Variable, variablesOfFiles } from './env-file-values.js';
import { isWorthHiding, type Secret, secretsOfVariables } from './known-secrets.js';
import { Recording, type Reported } from './recording.js';
import { Redactor } from './redactor.js';
import { withoutEchoedPasswords } from './secrets.js';

/** Returns the absolute path. */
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
  const steps = render(recording, options, []);
  let step = steps.next();
  while (!step.done) step = steps.next();
  const { html } = step.value;
  return withOwnErrors(() => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, html);
    return resolve(path);
  });
}

/**
 * Yields after each small part of the work.
 *
 * @param environments - Those of the tests, if they ran in other processes or realms.
 * @returns The page, and the title without its secrets.
 */
export function* render(
  recording: Recording,
  options: ReportOptions,
  environments: readonly NodeJS.ProcessEnv[],
  writer?: string,
): Generator<void, { html: string; title: string }> {
  const { error, title = 'Report' } = options;
  const variables = [process.env, ...environments].flatMap((env) =>
    Object.entries(env).map(([name, value = '']): Variable => [name, value]),
  );
  const project = process.cwd();
  const secrets = [
    ...[...recording.passwords]
      .filter(isWorthHiding)
      .map((password): Secret => [password, '', true]),
    ...secretsOfVariables([...variables, ...variablesOfFiles()], project),
  ];
  yield;
  const redactor = new Redactor(secrets, project);
  yield;
  const report: Report = {
    ...(writer !== undefined && { writer }),
    writtenMs: Math.round(performance.timeOrigin + elapsedNow()),
    title: shownText(title, (text, isCut) => redactor.title(text, isCut)),
    failure:
      error === undefined
        ? null
        : shownText(messageOf(error), (text, isCut) => redactor.text(text, isCut)).trim(),
    ...(yield* recording.contents(redactor)),
  };
  yield;
  return { html: new Page().saved({ report }), title: report.title };
}

function messageOf(error: unknown): string {
  const { message = error } = Object(error) as { message?: unknown };
  return String(message);
}

const MAX_TEXT_LENGTH = 20_000;
/** Other files may be named after a token, as those of sessions and uploads are. */
const SOURCE = /\.[cm]?[jt]sx?$/;
/** A path with an extension, or its URL, and perhaps a line number. */
const PLACE =
  /(?<![^\s('"])(?:file:\/\/)?((?:[a-z]:(?=\\))?[^\s:('"][^\s:'"]{0,300}\.\w{1,5})(?::\d{1,6}){0,2}(?![^\s)'",:])/gi;

/** The name of a file that exists stays readable, although a variable such as `npm_lifecycle_script` may have it. */
function shownText(written: string, redacted: (text: string, isCut: boolean) => string): string {
  // Runners write for a terminal, with colors and progress lines.
  const whole = stripVTControlCharacters(written).replace(/\r\n?/g, '\n');
  const text = withoutEchoedPasswords(whole.slice(0, MAX_TEXT_LENGTH));
  let [result, end] = ['', 0];
  for (const { 0: place, 1: file = '', index } of text.matchAll(PLACE)) {
    const isSource = place.endsWith(file) ? SOURCE.test(file) : true;
    if (!isSource || !existsSync(file)) continue;
    result += redacted(text.slice(end, index), false) + place;
    end = index + place.length;
  }
  return result + redacted(text.slice(end), whole.length > MAX_TEXT_LENGTH);
}
