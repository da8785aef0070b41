/**
 * Parses JSONPath by RFC 9535. As in RedisJSON, there is also `=~`, a dot may stand before a bracket, and a name after a
 * dot may have any character that ends no name, such as `-` or a leading digit.
 */

import { byteString, latin1 } from '../../../protocol/bytes/bytes.js';
import { isInt64 } from '../../../protocol/bytes/int64-text.js';
import { Refusal } from '../../../protocol/refusals/refusal.js';
import type { PathFacts } from '../path/matches.js';
import type { Operator } from '../path/parser.js';
import { keptNode, type Node, scalarNode } from '../tree/nodes.js';
import { shortened } from '../tree/numbers.js';
import { PATH_TOO_DEEP } from '../tree/refusals.js';
import { stringNode } from '../tree/strings.js';
import { pathSyntax } from './refusals.js';

export type PathSelector =
  | { readonly kind: 'name'; readonly name: Node }
  | { readonly kind: 'index'; readonly index: number }
  | {
      readonly kind: 'slice';
      readonly start: number | null;
      readonly end: number | null;
      readonly step: number;
    }
  | { readonly kind: 'wildcard' }
  | { readonly kind: 'filter'; readonly test: Test };

export interface Segment {
  readonly selectors: readonly PathSelector[];
  /** Whether it begins with `..`. */
  readonly descends: boolean;
}

export interface PathQuery {
  readonly kind: 'query';
  /** Whether it begins with `$`, not `@`. */
  readonly isAbsolute: boolean;
  readonly segments: readonly Segment[];
}

/** An expression of a filter that has one value, or none. */
export type FilterOperand =
  | PathQuery
  | { readonly kind: 'literal'; readonly value: Node }
  | { readonly kind: 'length'; readonly of: FilterOperand }
  | { readonly kind: 'count' | 'value'; readonly of: PathQuery };

/** An expression of a filter that is true or false. A query is true if it selects something. */
export type Test =
  | PathQuery
  | { readonly kind: 'or' | 'and'; readonly operands: readonly Test[] }
  | { readonly kind: 'not'; readonly test: Test }
  | { readonly kind: Operator; readonly left: FilterOperand; readonly right: FilterOperand }
  | RegexTest;

export interface RegexTest {
  readonly kind: 'match' | 'search' | '=~';
  readonly left: FilterOperand;
  readonly right: FilterOperand;
}

export interface RedisPath extends PathFacts {
  readonly segments: readonly Segment[];
}

const MAX_NESTING = 64;
const NAME = /[^\0- .[\]()<>=!'"|&,*?~]+/y;
const INTEGER = /0|-?[1-9]\d*/y;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/y;
const ESCAPES: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  '/': '/',
  '\\': '\\',
};

/** A legacy path as a JSONPath. */
export function asJsonPath(text: string): string {
  if (text.startsWith('$')) return text;
  if (text === '.') return '$';
  return /^[.[]/.test(text) ? `$${text}` : `$.${text}`;
}

/** @param text - One character per byte. */
export function parseRedisPath(text: string): RedisPath {
  const isJsonPath = text.startsWith('$');
  try {
    const segments = new Parser(asJsonPath(text)).path();
    const isPlain = segments.every(isSingular);
    const hasUnion = segments.some(({ selectors }) => selectors.length > 1);
    const mayRepeat = hasUnion || segments.filter(({ descends }) => descends).length > 1;
    return { isJsonPath, isRoot: segments.length === 0, isPlain, mayRepeat, segments, error: null };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { isJsonPath, isRoot: false, isPlain: false, mayRepeat: false, segments: [], error };
  }
}

function isSingular({ descends, selectors: [first, second] }: Segment): boolean {
  return !descends && second === undefined && (first?.kind === 'name' || first?.kind === 'index');
}

class Parser {
  private readonly text: string;
  private at = 0;
  private nesting = 0;

  constructor(text: string) {
    this.text = text;
  }

  path(): readonly Segment[] {
    const { segments } = this.query();
    if (this.at < this.text.length) this.fail('a segment');
    return segments;
  }

  private query(): PathQuery {
    const isAbsolute = this.take(/[$@]/y) === '$';
    const segments: Segment[] = [];
    while (this.take(/[ \t\n\r]*(?=[.[])/y) !== null) {
      const dots = this.take(/\.{0,2}/y);
      const selectors = this.take(/\[/y) === null ? [this.shorthand()] : this.selectors();
      segments.push({ selectors, descends: dots === '..' });
    }
    return { kind: 'query', isAbsolute, segments };
  }

  private shorthand(): PathSelector {
    if (this.take(/\*/y) !== null) return { kind: 'wildcard' };
    return { kind: 'name', name: stringNode(this.take(NAME) ?? this.fail('a name')) };
  }

  private selectors(): PathSelector[] {
    const selectors = [this.selector()];
    while (this.skip(',')) selectors.push(this.selector());
    this.expect(']');
    return selectors;
  }

  private selector(): PathSelector {
    if (this.skip('*')) return { kind: 'wildcard' };
    if (this.skip('?')) return { kind: 'filter', test: this.disjunction() };
    const name = this.string();
    if (name !== null) return { kind: 'name', name };
    const start = this.integer();
    if (!this.skip(':')) return { kind: 'index', index: start ?? this.fail('a selector') };
    const end = this.integer();
    return { kind: 'slice', start, end, step: (this.skip(':') ? this.integer() : null) ?? 1 };
  }

  private integer(): number | null {
    this.skip('');
    const digits = this.take(INTEGER);
    if (digits === null) return null;
    return Number.isSafeInteger(Number(digits)) ? Number(digits) : this.fail('a smaller integer');
  }

  private disjunction(): Test {
    return this.nested(() =>
      this.joined('or', '||', () => this.joined('and', '&&', () => this.test())),
    );
  }

  private joined(kind: 'or' | 'and', sign: string, operand: () => Test): Test {
    const first = operand();
    const operands = [first];
    while (this.skip(sign)) operands.push(operand());
    return operands.length === 1 ? first : { kind, operands };
  }

  private test(): Test {
    if (this.skip('!')) return { kind: 'not', test: this.group() ?? this.asTest(this.term()) };
    const group = this.group();
    if (group !== null) return group;
    const left = this.term();
    this.skip('');
    const kind = this.take(/[=!]=|[<>]=?|=~/y) as Operator | '=~' | null;
    if (kind === null) return this.asTest(left);
    return { kind, left: this.asOperand(left), right: this.asOperand(this.term()) };
  }

  private group(): Test | null {
    if (!this.skip('(')) return null;
    const test = this.disjunction();
    this.expect(')');
    return test;
  }

  private term(): FilterOperand | RegexTest {
    this.skip('');
    if (this.take(/(?=[$@])/y) !== null) return this.query();
    const name = this.take(/[a-z][a-z\d_]*\(/y);
    if (name !== null) return this.nested(() => this.call(name.slice(0, -1)));
    return { kind: 'literal', value: this.string() ?? this.constant() };
  }

  private call(kind: string): FilterOperand | RegexTest {
    const first = this.term();
    const second = this.skip(',') ? this.term() : null;
    this.expect(')');
    if (second !== null && (kind === 'match' || kind === 'search')) {
      return { kind, left: this.asOperand(first), right: this.asOperand(second) };
    }
    if (second === null && kind === 'length') return { kind, of: this.asOperand(first) };
    const takesQuery = second === null && (kind === 'count' || kind === 'value');
    if (takesQuery && first.kind === 'query') return { kind, of: first };
    return this.fail('length(value), count(query), value(query), match(a, b) or search(a, b)');
  }

  private asTest(term: FilterOperand | RegexTest): Test {
    return term.kind === 'query' || 'left' in term ? term : this.fail('a comparison');
  }

  private asOperand(term: FilterOperand | RegexTest): FilterOperand {
    const isValue = !('left' in term) && (term.kind !== 'query' || term.segments.every(isSingular));
    return isValue
      ? term
      : this.fail('one value, such as that of a path of single names and indexes');
  }

  private constant(): Node {
    const text = latin1(this.take(NUMBER) ?? this.take(/true|false|null/y) ?? this.fail('a value'));
    return keptNode(shortened(scalarNode(text, isInt64(text, 0, text.length))));
  }

  private string(): Node | null {
    const quote = this.take(/['"]/y);
    if (quote === null) return null;
    const plain = quote === '"' ? /[ !#-[\]-\xff]*/y : /[ -&(-[\]-\xff]*/y;
    let contents = this.take(plain) ?? '';
    while (this.take(/\\/y) !== null) contents += this.escape(quote) + this.take(plain);
    if (this.text[this.at] !== quote) this.fail(quote);
    this.at++;
    return stringNode(contents);
  }

  /** Reads what follows a backslash. Returns its bytes. */
  private escape(quote: string): string {
    const units = this.take(/u(?:d[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(?!d[89a-f])[\da-f]{4})/iy);
    if (units !== null && !units.includes('U')) {
      const codes = units.split('\\').map((unit) => Number.parseInt(unit.slice(1), 16));
      return byteString(String.fromCharCode(...codes));
    }
    const letter = units === null ? this.text.charAt(this.at++) : '';
    return letter === quote ? quote : (ESCAPES[letter] ?? this.fail('an escape sequence'));
  }

  private nested<T>(read: () => T): T {
    if (++this.nesting > MAX_NESTING) throw PATH_TOO_DEEP;
    const result = read();
    this.nesting--;
    return result;
  }

  /** Skips white space, and then `text` if it follows. */
  private skip(text: string): boolean {
    this.take(/[ \t\n\r]*/y);
    if (!this.text.startsWith(text, this.at)) return false;
    this.at += text.length;
    return true;
  }

  private expect(text: string): void {
    if (!this.skip(text)) this.fail(text);
  }

  /** Skips what a sticky pattern matches here, and returns it; null if it does not match. */
  private take(pattern: RegExp): string | null {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0] ?? null;
    this.at += found?.length ?? 0;
    return found;
  }

  private fail(expected: string): never {
    throw pathSyntax(this.at, expected);
  }
}
