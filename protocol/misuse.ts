/** Exceptions that are no fault of the server: mistakes in modules and custom commands, files that are gone, and huge strings. */

import { constants } from 'node:buffer';
import { codeOf, isError } from '../runtime/thrown.js';
import { INTERNAL_ERROR } from './refusals/common.js';
import { type Refusal, refusal } from './refusals/refusal.js';

/** A module or a custom command has broken a rule of its interface. The message holds no data, so clients may see it. */
export class Misuse extends TypeError {
  override readonly name = 'Misuse';
}

export const TOO_LONG_FOR_TEXT = refusal(
  'ERR',
  `a string of more than ${constants.MAX_STRING_LENGTH} bytes cannot be processed`,
);

/** Whether Node or V8 could not make a string of that length. A value can be four times as long as their longest. */
export function isTooLongForText(thrown: unknown): boolean {
  if (codeOf(thrown) === 'ERR_STRING_TOO_LONG') return true;
  return isError(thrown) && thrown.message === 'Invalid string length';
}

/** The reply to a request that ended in an exception. Errors are known by name, because each bundle has its own classes. */
export function internalErrorOf(thrown: unknown): Refusal {
  if (isTooLongForText(thrown)) return TOO_LONG_FOR_TEXT;
  if (!isError(thrown) || !['Misuse', 'MissingFile'].includes(thrown.name)) return INTERNAL_ERROR;
  return refusal('ERR', `internal error: ${thrown.message}`);
}

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';
}

/**
 * Returns what the function `what` has returned, unless that is a promise.
 *
 * @param rejected - Gets the promise's rejection, which would otherwise end the process.
 */
export function withoutPromise<T>(what: string, value: T, rejected = (_: unknown) => {}): T {
  if (!isPromise(value)) return value;
  value.then(undefined, rejected);
  throw new Misuse(
    `${what} returned a promise, but must be synchronous. A module's command can wait with host.replyInSteps`,
  );
}
