/** Describes the error of a test as its runner would print it: with the diff, the places in the project, and the causes. */
import { isAbsolute, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect, isDeepStrictEqual } from 'node:util';

const MAX_FRAMES = 8;
const MAX_CAUSES = 3;
const FRAME = /^\s+at (?:(.*) \()?(?:async )?(.+):(\d+:\d+)\)?$/;

/** What the errors of Node, chai and vitest may have. */
interface Thrown {
  readonly name?: unknown;
  readonly message?: unknown;
  readonly stack?: unknown;
  readonly cause?: unknown;
  readonly errors?: unknown;
  readonly diff?: unknown;
  readonly actual?: unknown;
  readonly expected?: unknown;
  readonly showDiff?: unknown;
  readonly operator?: unknown;
}

/** @param place - A path or a stack, which is shown if the error has no place in the project. */
export function errorText(error: unknown, place = '', depth = 0): string {
  if (typeof error !== 'object' || error === null)
    return [String(error), ...placesIn(place)].join('\n');
  const thrown: Thrown = error;
  const { cause, errors, message, name = 'Error', stack } = thrown;
  const whole = typeof message === 'string' ? message : inspect(error);
  // jest rewrites the errors of `node:assert` as one text.
  const head = stack === undefined ? (whole.split(/^ +at .*:\d+\)?$/m)[0] as string) : whole;
  const own = placesIn(String(stack ?? whole));
  const causes = [
    ...(cause === undefined ? [] : [cause]),
    ...(Array.isArray(errors) ? errors : []),
  ];
  return [
    name === 'Error' ? head.trimEnd() : `${name}: ${head.trimEnd()}`,
    ...diffOf(thrown, head),
    ...(own.length > 0 ? own : placesIn(place)),
    ...causes
      .slice(0, MAX_CAUSES - depth)
      .map((one) => `Caused by: ${errorText(one, '', depth + 1)}`),
  ].join('\n');
}

/** jest, and Node unless the assertion has a message of its own, put it into the message. */
function diffOf({ actual, diff, expected, operator, showDiff }: Thrown, message: string): string[] {
  if (typeof diff === 'string' && diff.includes('\n')) return ['', diff.trimEnd(), ''];
  const isComparison = showDiff ?? /^(deep)?(strict)?equal$|^==$/i.test(String(operator));
  if (isComparison !== true || message.includes('\n') || isDeepStrictEqual(actual, expected))
    return [];
  const { AssertionError } = require('node:assert') as typeof import('node:assert');
  const made = new AssertionError({ actual, expected, operator: 'deepStrictEqual' }).message;
  return ['', made.slice(made.indexOf('\n')).trim(), ''];
}

/** Paths are relative: an absolute one shares its start with variables such as `PWD`, and would be hidden. */
function placesIn(stack: string): string[] {
  if (!/^\s+at /m.test(stack))
    return /^(file:|\/|\w:\\).*$/.test(stack) ? [line(pathOf(stack))] : [];
  const frames = stack.split('\n').flatMap((text) => {
    const [, name, file = '', position] = FRAME.exec(text) ?? [];
    const isOfProject =
      (isAbsolute(file) || file.startsWith('file:')) && !/node_modules/.test(file);
    if (!isOfProject) return [];
    const where = `${pathOf(file)}:${position}`;
    return line(name === undefined || name.endsWith('<anonymous>') ? where : `${name} (${where})`);
  });
  return frames.slice(0, MAX_FRAMES);
}

const line = (where: string): string => `    at ${where}`;

function pathOf(file: string): string {
  return relative('', file.startsWith('file:') ? fileURLToPath(file) : file);
}
