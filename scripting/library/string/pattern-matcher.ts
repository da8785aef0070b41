/**
 * Matches patterns by backtracking.
 *
 * Where C uses recursion, there is a stack of choices: an item that could match in another way pushes that
 * alternative. Groups cannot be repeated in Lua, so the stack is never longer than the pattern, and a capture need not be
 * restored: a match passes its items again. Every attempt counts as a step. When the machine's budget is used up, `run` returns `unfinished`,
 * and the calling function pauses, so that a script can be paused or killed within a pattern that would take years.
 */
import type { ValueStack } from '../../machine/value-stack.js';
import { type ByteSet, type Item, Kind, type Pattern, Repeat } from './pattern.js';

/** From this length on, `indexOf` finds a byte faster than a loop. */
const LONG_TEXT = 32;

/** Special lengths of captures: not closed yet, and a position capture. */
const UNFINISHED = -1;
const POSITION = -2;

export const Outcome = { none: 0, found: 1, unfinished: 2 } as const;

interface Budget {
  /** Number of steps left. */
  budget: number;
}

/** Thrown for an invalid pattern. The caller adds the position in the script. */
export class PatternError {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export class PatternMatcher {
  text = '';
  pattern: Pattern;
  /** Start and end of the match, after `found`. */
  start = 0;
  end = 0;
  /** The start and length of each capture. */
  private readonly bounds: number[] = [];
  /** Three places for each choice: a repeated item, the position after it, and the least such position. */
  private readonly choices: number[] = [];
  /** Number of places of `choices` in use. */
  private height = 0;
  /** Whether `run` was interrupted within a match, and will continue with its last choice. */
  private isSuspended = false;

  constructor(text: string, pattern: Pattern) {
    this.text = text;
    this.pattern = pattern;
  }

  /** Prepares for another text and pattern. */
  reset(text: string, pattern: Pattern, start: number): void {
    this.text = text;
    this.pattern = pattern;
    this.start = start;
    this.isSuspended = false;
  }

  /** After a match: moves `start` to where the next one may begin. */
  moveOn(): void {
    this.start = this.end > this.start ? this.end : this.end + 1;
  }

  /**
   * Finds the first match that begins at `this.start` or, if the pattern is not anchored, after it.
   *
   * @throws {PatternError}
   */
  search(budget: Budget): number {
    const { pattern, text } = this;
    for (;;) {
      if (!this.isSuspended && !pattern.anchored) this.skipAhead();
      const outcome = this.run(budget);
      if (outcome !== Outcome.none) return outcome;
      if (pattern.anchored || ++this.start > text.length) return Outcome.none;
    }
  }

  /** Moves `start` to the next position where a match can begin, or to the end. */
  private skipAhead(): void {
    const { first, firstByte } = this.pattern;
    const { text } = this;
    const { length } = text;
    let { start } = this;
    if (firstByte >= 0 && length - start >= LONG_TEXT) {
      start = text.indexOf(String.fromCharCode(firstByte), start);
    } else while (start < length && first[text.charCodeAt(start)] === 0) start++;
    this.start = start < 0 ? length : start;
  }

  /** Matches at `this.start`. @throws {PatternError} */
  private run(budget: Budget): number {
    if (!this.isSuspended) {
      if (budget.budget < 0) return Outcome.unfinished;
      this.height = 0;
      if (this.matchFrom(0, this.start, budget)) return Outcome.found;
    }
    this.isSuspended = false;
    while (this.height > 0) {
      if (budget.budget < 0) {
        this.isSuspended = true;
        return Outcome.unfinished;
      }
      if (this.backtrack(budget)) return Outcome.found;
    }
    return Outcome.none;
  }

  /** Matches the items from `at` on with the first alternative of each, and sets `end` if they all match. */
  private matchFrom(at: number, position: number, budget: Budget): boolean {
    const { bounds, text } = this;
    const { items } = this.pattern;
    for (; position >= 0; at++) {
      const item = items[at] as Item;
      budget.budget--;
      switch (item.kind) {
        case Kind.single:
          position = this.single(item, at, position, budget);
          break;
        case Kind.openCapture:
        case Kind.openPosition:
          bounds[2 * item.a] = position;
          bounds[2 * item.a + 1] = item.kind === Kind.openCapture ? UNFINISHED : POSITION;
          break;
        case Kind.closeCapture:
          bounds[2 * item.a + 1] = position - (bounds[2 * item.a] as number);
          break;
        case Kind.end:
        case Kind.endOfText:
          this.end = position;
          return item.kind === Kind.end || position === text.length;
        case Kind.balanced:
          position = this.balanced(item, position, budget);
          break;
        case Kind.frontier:
          if (!this.atFrontier(item.set, position)) return false;
          break;
        case Kind.backReference:
          position = this.backReference(item.a, position);
          break;
        default:
          throw new PatternError(item.error);
      }
    }
    return false;
  }

  /** Matches a byte with its repetition. This and the like return the position after the item, or -1. */
  private single(item: Item, at: number, position: number, budget: Budget): number {
    const { repeat, set } = item;
    const { text } = this;
    if (repeat === Repeat.lazy) {
      this.pushChoice(at, position, position);
      return position;
    }
    const isMany = repeat === Repeat.star || repeat === Repeat.plus;
    const most = isMany ? text.length : Math.min(position + 1, text.length);
    const least = repeat === Repeat.once || repeat === Repeat.plus ? position + 1 : position;
    let end = position;
    while (end < most && set[text.charCodeAt(end)] === 1) end++;
    budget.budget -= (end - position) >> 3;
    if (end > least && !item.final) this.pushChoice(at, end, least);
    return end < least ? -1 : end;
  }

  private pushChoice(at: number, position: number, least: number): void {
    const { choices, height } = this;
    choices[height] = at;
    choices[height + 1] = position;
    choices[height + 2] = least;
    this.height = height + 3;
  }

  /** Takes the next alternative of the last choice after which the rest may match, or drops the choice. */
  private backtrack(budget: Budget): boolean {
    const { choices, text } = this;
    const top = this.height - 3;
    const at = choices[top] as number;
    const from = choices[top + 1] as number;
    const item = this.pattern.items[at] as Item;
    const { next, set } = item;
    let to = from;
    let isLeft = false;
    if (item.repeat === Repeat.lazy) {
      while (!isLeft && to < text.length && set[text.charCodeAt(to)] === 1) {
        isLeft = ++to === text.length || next[text.charCodeAt(to)] === 1;
      }
    } else {
      const least = choices[top + 2] as number;
      while (!isLeft && to > least) isLeft = next[text.charCodeAt(--to)] === 1;
    }
    budget.budget -= Math.abs(to - from) >> 3;
    if (isLeft) choices[top + 1] = to;
    else this.height = top;
    return isLeft && this.matchFrom(at + 1, to, budget);
  }

  /** `%bxy`: matches from an x to the y that balances it. */
  private balanced({ a: open, b: close }: Item, position: number, budget: Budget): number {
    const { text } = this;
    if (position === text.length || text.charCodeAt(position) !== open) return -1;
    let depth = 1;
    let at = position + 1;
    for (; at < text.length && depth > 0; at++) {
      const code = text.charCodeAt(at);
      if (code === close) depth--;
      else if (code === open) depth++;
    }
    budget.budget -= (at - position) >> 3;
    return depth === 0 ? at : -1;
  }

  /**
   * `%f[set]`: matches between a byte that is not in the set and one that is. The text counts as surrounded by NULs.
   */
  private atFrontier(set: ByteSet, position: number): boolean {
    const { text } = this;
    const before = position === 0 ? 0 : text.charCodeAt(position - 1);
    const after = position === text.length ? 0 : text.charCodeAt(position);
    return set[before] === 0 && set[after] === 1;
  }

  /** `%1`: matches the text of a capture again. */
  private backReference(capture: number, position: number): number {
    const { bounds, text } = this;
    const start = bounds[2 * capture] as number;
    const length = bounds[2 * capture + 1] as number;
    // A position capture has no text. In C its special length is one that never matches.
    const isSame = length >= 0 && text.startsWith(text.slice(start, start + length), position);
    return isSame ? position + length : -1;
  }

  /** Pushes all captures; the whole match when the pattern has none. Returns their number, and throws as `capture`. */
  pushCaptures(stack: ValueStack): number {
    const count = Math.max(this.pattern.captures, 1);
    for (let i = 0; i < count; i++) stack.push(this.capture(i));
    return count;
  }

  /**
   * Capture `i` from 0: its text, or its position from 1. Without captures, capture 0 is the whole match.
   *
   * @throws {PatternError}
   */
  capture(i: number): string | number {
    if (i >= this.pattern.captures) {
      if (i !== 0) throw new PatternError('invalid capture index');
      return this.text.slice(this.start, this.end);
    }
    const start = this.bounds[2 * i] as number;
    const length = this.bounds[2 * i + 1] as number;
    if (length === POSITION) return start + 1;
    if (length === UNFINISHED) throw new PatternError('unfinished capture');
    return this.text.slice(start, start + length);
  }
}
