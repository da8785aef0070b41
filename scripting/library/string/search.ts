/**
 * `find`, `match` and `gmatch`. `gsub` is in substitute.ts.
 *
 * When the matcher has used up the machine's budget, the functions pause (`thread.pauseThen`), so that a script can
 * be paused or killed within a slow match.
 */

import { checkString, fail, isNoneOrNil, optionalInteger } from '../../auxiliary/arguments.js';
import type { Thread } from '../../machine/thread.js';
import { type NativeBody, NativeFunction } from '../../machine/values.js';
import { PatternCache } from './pattern.js';
import { Outcome, PatternError, PatternMatcher } from './pattern-matcher.js';
import { substitution } from './substitute.js';

/** 1 for the bytes that are special in patterns. */
const SPECIAL = new Uint8Array(256);
for (const sign of '$^*+?.([%-') SPECIAL[sign.charCodeAt(0)] = 1;

/** Whether a pattern has a special byte before any NUL. */
function isSpecial(pattern: string): boolean {
  for (let at = 0; at < pattern.length && pattern.charCodeAt(at) !== 0; at++) {
    if (SPECIAL[pattern.charCodeAt(at)] === 1) return true;
  }
  return false;
}

/** The start position in the third argument of `find` and `match`, counted from 0. */
function startAt(thread: Thread, length: number): number {
  let position = optionalInteger(thread, 3, 1);
  if (position < 0) position += length + 1;
  return Math.min(Math.max(position - 1, 0), length);
}

/** Pushes the results of a function for a match. @returns The number of values. */
type Answer = (thread: Thread, matcher: PatternMatcher) => number;

/** Searches with as many pauses as necessary, and returns the results for the match, or nil. */
function search(thread: Thread, matcher: PatternMatcher, answer: Answer): number {
  try {
    const outcome = matcher.search(thread.machine);
    if (outcome === Outcome.found) return answer(thread, matcher);
    if (outcome === Outcome.none) return thread.answer(undefined);
    return thread.pauseThen((later) => search(later, matcher, answer));
  } catch (thrown) {
    if (thrown instanceof PatternError) throw fail(thread, thrown.text);
    throw thrown;
  }
}

const answerCaptures: Answer = (thread, matcher) => matcher.pushCaptures(thread);

const answerAndMoveOn: Answer = (thread, matcher) => {
  const count = matcher.pushCaptures(thread);
  matcher.moveOn();
  return count;
};

const answerPlace: Answer = (thread, matcher) => {
  thread.push(matcher.start + 1);
  thread.push(matcher.end);
  return 2 + (matcher.pattern.captures > 0 ? matcher.pushCaptures(thread) : 0);
};

function findPlainly(thread: Thread, text: string, wanted: string, start: number): number {
  thread.machine.charge(text.length);
  const at = text.indexOf(wanted, start);
  if (at < 0) return thread.answer(undefined);
  thread.push(at + 1);
  thread.push(at + wanted.length);
  return 2;
}

function isTrueArgument(thread: Thread, i: number): boolean {
  return !isNoneOrNil(thread, i) && thread.arg(i) !== false;
}

/** Makes the functions of `string` that take patterns. */
export function patternFunctions(): Record<'find' | 'match' | 'gmatch' | 'gsub', NativeBody> {
  const patterns = new PatternCache();
  // `find` and `match` can share a matcher, as no other match begins before they return.
  const shared = new PatternMatcher('', patterns.get('', true));
  const find: NativeBody = (thread) => {
    const text = checkString(thread, 1);
    const wanted = checkString(thread, 2);
    const start = startAt(thread, text.length);
    if (isTrueArgument(thread, 4) || !isSpecial(wanted)) {
      return findPlainly(thread, text, wanted, start);
    }
    shared.reset(text, patterns.get(wanted, true), start);
    return search(thread, shared, answerPlace);
  };
  const match: NativeBody = (thread) => {
    const text = checkString(thread, 1);
    const pattern = patterns.get(checkString(thread, 2), true);
    shared.reset(text, pattern, startAt(thread, text.length));
    return search(thread, shared, answerCaptures);
  };
  const gmatch: NativeBody = (thread) => {
    const text = checkString(thread, 1);
    const pattern = patterns.get(checkString(thread, 2), false);
    return thread.answer(
      new NativeFunction('gmatch', eachMatch(new PatternMatcher(text, pattern))),
    );
  };
  return { find, match, gmatch, gsub: substitution(patterns, shared) };
}

/** Makes the iterator that `gmatch` returns, which finds the next match at each call. */
function eachMatch(matcher: PatternMatcher): NativeBody {
  return (thread) => {
    if (matcher.start > matcher.text.length) return thread.answer(undefined);
    return search(thread, matcher, answerAndMoveOn);
  };
}
