/** `string.gsub`. It pauses in slow matches: see search.ts. */

import { argumentError, checkString, fail, optionalInt } from '../../auxiliary/arguments.js';
import { callBack } from '../../auxiliary/callbacks.js';
import { TextBuilder } from '../../auxiliary/text-builder.js';
import { operandError, typeName } from '../../machine/describe.js';
import { failure } from '../../machine/error.js';
import { formatNumber } from '../../machine/numbers.js';
import { findMetamethod } from '../../machine/operators.js';
import { Table } from '../../machine/table.js';
import { PENDING, type Thread } from '../../machine/thread.js';
import {
  Closure,
  isTrue,
  type LuaValue,
  type NativeBody,
  NativeFunction,
} from '../../machine/values.js';
import type { PatternCache } from './pattern.js';
import { Outcome, PatternError, PatternMatcher } from './pattern-matcher.js';

const PERCENT = 0x25;
/** Longest chain of `__index`. */
const MAX_CHAIN = 100;

/** The state of a `gsub` in progress. */
class Substitution {
  private readonly matcher: PatternMatcher;
  private readonly replacement: LuaValue;
  private readonly most: number;
  private readonly out: TextBuilder;
  /** Offset up to which the text is copied or replaced. */
  private done = 0;
  private count = 0;
  private afterCall: NativeBody | null = null;

  constructor(thread: Thread, matcher: PatternMatcher, replacement: LuaValue, most: number) {
    this.out = new TextBuilder(thread.machine);
    this.matcher = matcher;
    this.replacement = replacement;
    this.most = matcher.pattern.anchored ? Math.min(most, 1) : most;
  }

  /** Replaces matches until the end, or until it has to wait for a function or pause. */
  run(thread: Thread): number {
    const { matcher, out } = this;
    const { text } = matcher;
    try {
      while (this.count < this.most && matcher.start <= text.length) {
        const outcome = matcher.search(thread.machine);
        if (outcome === Outcome.none) break;
        if (outcome === Outcome.unfinished) return this.pause(thread);
        this.count++;
        out.add(text.slice(this.done, matcher.start));
        if (!this.replace(thread)) continue;
        if (!callBack(thread, thread.frame.callee, this.continuation())) return PENDING;
        this.takeResult(thread);
      }
    } catch (thrown) {
      if (thrown instanceof PatternError) throw fail(thread, thrown.text);
      throw thrown;
    }
    if (this.count > 0) out.add(text.slice(this.done));
    thread.push(this.count > 0 ? out.end() : text);
    thread.push(this.count);
    return 2;
  }

  private pause(thread: Thread): number {
    return thread.pauseThen((later) => this.run(later));
  }

  /** What runs after a function has returned. Most substitutions call none. */
  private continuation(): NativeBody {
    this.afterCall ??= (thread) => {
      this.takeResult(thread);
      return this.run(thread);
    };
    return this.afterCall;
  }

  private takeResult(thread: Thread): void {
    const value = thread.result(0);
    thread.top = thread.frame.callee;
    this.add(thread, value);
  }

  private moveOn(): void {
    this.done = this.matcher.end;
    this.matcher.moveOn();
  }

  /** Replaces the current match. @returns Whether a function was pushed, which must be called first. */
  private replace(thread: Thread): boolean {
    const { matcher, replacement } = this;
    if (typeof replacement === 'string') {
      this.expand(replacement);
      this.moveOn();
      return false;
    }
    thread.frame.callee = thread.top;
    if (replacement instanceof Table) return this.lookUp(thread, replacement);
    thread.push(replacement);
    matcher.pushCaptures(thread);
    return true;
  }

  /** Looks the replacement up in a table, by the first capture. */
  private lookUp(thread: Thread, table: Table): boolean {
    const key = this.matcher.capture(0);
    let from: LuaValue = table;
    for (let loop = 0; loop < MAX_CHAIN; loop++) {
      const found: LuaValue = from instanceof Table ? from.get(key) : undefined;
      const handler: LuaValue =
        found === undefined ? findMetamethod(thread.machine, from, '__index') : undefined;
      if (handler === undefined) {
        if (!(from instanceof Table)) {
          throw operandError(thread, 'index', from, -1);
        }
        this.add(thread, found);
        return false;
      }
      if (handler instanceof Closure || handler instanceof NativeFunction) {
        thread.push(handler);
        thread.push(from);
        thread.push(key);
        return true;
      }
      from = handler;
    }
    throw failure(thread, 'loop in gettable');
  }

  /** Adds the result of a table or function. For nil and false the match stays unchanged. */
  private add(thread: Thread, value: LuaValue): void {
    const { text, start, end } = this.matcher;
    if (typeof value === 'string') this.out.add(value);
    else if (typeof value === 'number') this.out.add(formatNumber(value));
    else if (isTrue(value)) {
      throw fail(thread, `invalid replacement value (a ${typeName(value)})`);
    } else this.out.add(text.slice(start, end));
    this.moveOn();
  }

  /** Adds a replacement string with its captures inserted. */
  private expand(replacement: string): void {
    const { matcher, out } = this;
    let from = 0;
    for (let at = 0; at < replacement.length; at++) {
      if (replacement.charCodeAt(at) !== PERCENT) continue;
      if (from < at) out.add(replacement.slice(from, at));
      at++;
      const letter = at < replacement.length ? replacement.charCodeAt(at) : 0;
      if (letter === 0x30) out.add(matcher.text.slice(matcher.start, matcher.end));
      else if (letter >= 0x31 && letter <= 0x39) {
        const capture = matcher.capture(letter - 0x31);
        out.add(typeof capture === 'number' ? formatNumber(capture) : capture);
      } else out.add(String.fromCharCode(letter));
      from = at + 1;
    }
    out.add(from === 0 ? replacement : replacement.slice(from));
  }
}

/** Makes the native function `gsub`. @param shared - The matcher for searches during which no Lua runs. */
export function substitution(patterns: PatternCache, shared: PatternMatcher): NativeBody {
  return (thread) => {
    const text = checkString(thread, 1);
    const pattern = patterns.get(checkString(thread, 2), true);
    const given = thread.arg(3);
    const replacement = typeof given === 'number' ? formatNumber(given) : given;
    const fits =
      typeof replacement === 'string' ||
      replacement instanceof Table ||
      replacement instanceof Closure ||
      replacement instanceof NativeFunction;
    if (!fits) throw argumentError(thread, 3, 'string/function/table expected');
    const most = optionalInt(thread, 4, text.length + 1);
    const matcher = typeof replacement === 'string' ? shared : new PatternMatcher(text, pattern);
    matcher.reset(text, pattern, 0);
    return new Substitution(thread, matcher, replacement, most).run(thread);
  };
}
