/**
 * Parses a path into steps. One grammar serves JSONPath, which begins with `$`, and the legacy syntax.
 *
 * It is the dialect of valkey-json, which differs from RFC 9535 in most rarer cases. That module parses while it walks
 * a document, so there a mistake in a path is an error only if some value gets that far. Its AOF and its replication
 * stream may have such paths, so a mistake becomes a last step that fails. Clients get `Path.error` in any case.
 */
import { latin1, untilZero } from '../../../protocol/bytes/bytes.js';
import { Refusal } from '../../../protocol/refusals/refusal.js';
import type { Node } from '../tree/nodes.js';
import {
  DOT_SEQUENCE,
  EMPTY_BRACKET,
  INDEX_NOT_NUMBER,
  INVALID_IDENTIFIER,
  INVALID_NAME,
  INVALID_NUMBER,
  INVALID_PATH,
  PATH_TOO_DEEP,
  STEP_ZERO,
  TOO_MANY_DESCENTS,
} from '../tree/refusals.js';
import { type Scalar, scalarOf } from '../tree/scalars.js';
import { stringNode, stringOf } from '../tree/strings.js';
import type { PathFacts } from './matches.js';

export interface Path extends PathFacts {
  /** How many `..` it has. */
  readonly descents: number;
  readonly steps: readonly Step[];
}

export type Step =
  /** `isLast`: whether JSON.SET may add this member. */
  | { readonly kind: 'member'; readonly name: Node; readonly isLast: boolean }
  | { readonly kind: 'members'; readonly names: readonly Node[] }
  | { readonly kind: 'index'; readonly index: number }
  | { readonly kind: 'indexes'; readonly indexes: readonly number[] }
  /** Without a start, it is null. Without an end, that is infinite. */
  | {
      readonly kind: 'slice';
      readonly start: number | null;
      readonly end: number;
      readonly step: number;
    }
  | { readonly kind: 'filter'; readonly condition: Condition; readonly needsArray: boolean }
  | { readonly kind: 'wildcard' | 'descend' | 'root' }
  /** With `needsArray`, a value that is no array fails for that reason instead. */
  | { readonly kind: 'fail'; readonly error: Refusal; readonly needsArray: boolean };

export type Operator = '==' | '!=' | '<' | '<=' | '>' | '>=';

export type Condition =
  | { readonly kind: 'or' | 'and'; readonly operands: readonly Condition[] }
  | { readonly kind: 'has'; readonly name: Node }
  | Comparison;

/** Compares `@`, `@.name`, `@.name[index]`, or each element of `@.name`, with a constant or a value of the document. */
export interface Comparison {
  readonly kind: 'compare';
  readonly name: Node | null;
  readonly element: number | 'any' | null;
  readonly operator: Operator;
  readonly operand: { readonly value: Scalar } | { readonly path: Path };
}

/** Parses JSON text. The node need only be valid until the next call. @throws {Refusal} */
export type LiteralReader = (text: Uint8Array) => Node;

const MAX_DESCENTS = 20;
/** In valkey-json's measure: two levels for each step that has several results, three for each parenthesis. */
const MAX_LEVELS = 200;
const MIRRORED = { '==': '==', '!=': '!=', '<': '>', '<=': '>=', '>': '<', '>=': '<=' } as const;
const SINGLE_QUOTED_ESCAPES: Readonly<Record<string, string>> = {
  t: '\t',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
};

export function parsePath(text: string, readLiteral: LiteralReader): Path {
  return new PathParser(untilZero(text), readLiteral, 1).parse();
}

class PathParser {
  private readonly text: string;
  private readonly readLiteral: LiteralReader;
  private readonly steps: Step[] = [];
  private at = 0;
  private level: number;
  private descents = 0;
  private error: Refusal | null = null;
  /** Whether the bracket that is being read is known to be a slice or a union of indexes. */
  private needsArray = false;

  constructor(text: string, readLiteral: LiteralReader, level: number) {
    this.text = text;
    this.readLiteral = readLiteral;
    this.level = level;
  }

  parse(): Path {
    const { steps, text } = this;
    try {
      this.deepen(0);
      if (!this.skip('$')) this.skipDot();
      while (this.at < text.length) this.step();
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      steps.push({ kind: 'fail', error, needsArray: this.needsArray });
      this.error ??= error;
    }
    const isRoot = text === '$' || text === '.';
    const { descents, error } = this;
    const has = (kind: Step['kind']) => steps.some((step) => step.kind === kind);
    const isPlain = steps.every(({ kind }) => kind === 'member' || kind === 'index');
    const mayRepeat = has('members') || has('indexes') || descents > (has('filter') ? 0 : 1);
    return { isJsonPath: text.startsWith('$'), isRoot, descents, isPlain, mayRepeat, steps, error };
  }

  private step(): void {
    if (this.skip('..')) return this.descend();
    this.skip('.');
    if (this.skip('[')) return this.bracket();
    if (!this.skip('*')) return this.member(this.plainName());
    this.skipDot();
    if (this.skip('[?')) this.filter(true);
    else this.branch({ kind: 'wildcard' }, 2);
  }

  private descend(): void {
    if (++this.descents > MAX_DESCENTS) throw TOO_MANY_DESCENTS;
    if (this.sees('.')) throw DOT_SEQUENCE;
    this.branch({ kind: 'descend' }, 1);
  }

  private member(name: Node): void {
    const rest = this.text.length - this.at;
    const isLast = this.descents === 0 && (rest <= 1 || (rest === 2 && this.sees('..')));
    this.steps.push({ kind: 'member', name, isLast });
  }

  /** Adds a step with several results. What follows is like a path of its own for each. */
  private branch(step: Step, levels: number): void {
    this.steps.push(step);
    this.needsArray = false;
    this.deepen(levels);
    if (this.skip('$')) this.steps.push({ kind: 'root' });
    else this.skipDot();
  }

  private bracket(): void {
    this.skipSpaces();
    if (this.at === this.text.length) throw EMPTY_BRACKET;
    if (this.skip('*')) {
      this.closeBracket();
      // `[*][?(...)]` is the filter alone.
      if (this.skip('[?')) this.filter(false);
      else this.branch({ kind: 'wildcard' }, 2);
    } else if (this.skip('?')) this.filter(false);
    else if (this.sees('"') || this.sees("'")) this.names();
    else if (this.sees(',')) throw INVALID_PATH;
    else this.indexes();
  }

  private closeBracket(): void {
    this.expect(']');
    this.skipSpaces();
  }

  private names(): void {
    const first = this.quotedName();
    const names = [first];
    while (this.skipAfterSpaces(',')) names.push(this.quotedName());
    this.closeBracket();
    if (names.length === 1) this.member(first);
    else this.branch({ kind: 'members', names }, 2);
  }

  private indexes(): void {
    if (this.skip(':')) return this.slice(null);
    const first = this.integer();
    if (this.skipAfterSpaces(':')) return this.slice(first);
    const indexes = [first];
    while (this.skipAfterSpaces(',')) {
      this.needsArray = true;
      this.skipSpaces();
      if (this.sees(',') || this.sees(']')) throw INVALID_PATH;
      indexes.push(this.integer());
    }
    this.closeBracket();
    if (indexes.length === 1) this.steps.push({ kind: 'index', index: first });
    else this.branch({ kind: 'indexes', indexes }, 2);
  }

  private slice(start: number | null): void {
    this.needsArray = true;
    this.skipSpaces();
    const end = this.sees(']') || this.sees(':') ? Infinity : this.integer();
    const hasStep = this.skipAfterSpaces(':');
    this.skipSpaces();
    const step = hasStep && !this.sees(']') ? this.integer() : 1;
    this.closeBracket();
    if (step === 0) throw STEP_ZERO;
    this.branch({ kind: 'slice', start, end, step }, 2);
  }

  /** Reads what follows `[?`. */
  private filter(needsArray: boolean): void {
    if (!this.skip('(')) throw INVALID_PATH;
    const condition = this.disjunction();
    this.expect(')');
    this.closeBracket();
    this.branch({ kind: 'filter', condition, needsArray }, 2);
  }

  private disjunction(): Condition {
    this.deepen(3);
    const condition = this.joined('or', '||', () => this.joined('and', '&&', () => this.test()));
    this.level -= 3;
    return condition;
  }

  private joined(kind: 'or' | 'and', sign: string, operand: () => Condition): Condition {
    const first = operand();
    const operands = [first];
    while (this.skipAfterSpaces(sign)) operands.push(operand());
    return operands.length === 1 ? first : { kind, operands };
  }

  private test(): Condition {
    if (this.skipAfterSpaces('(')) {
      const condition = this.disjunction();
      this.expect(')');
      return condition;
    }
    if (!this.skip('@')) return this.mirroredComparison();
    if (!this.seesMember) return this.comparison(null, null);
    const name = this.memberName();
    if (!this.skipAfterSpaces('[')) {
      const hasOperator = this.peek(/[=!]=|[<>]/y) !== '';
      return hasOperator ? this.comparison(name, null) : { kind: 'has', name };
    }
    if (!this.skipAfterSpaces('?')) return this.comparison(name, this.elementIndex());
    this.expect('(');
    const inner = this.skip('@') ? this.comparison(null, null) : this.mirroredComparison();
    if (inner.name !== null) throw INVALID_PATH;
    this.expect(')');
    this.expect(']');
    return { ...inner, name, element: 'any' };
  }

  /** Reads the operator and the operand after `@...`. */
  private comparison(name: Node | null, element: number | null): Comparison {
    return { kind: 'compare', name, element, operator: this.operator(), operand: this.operand() };
  }

  /** Reads a comparison with `@` on the right. */
  private mirroredComparison(): Comparison {
    const operand = this.operand();
    const operator = MIRRORED[this.operator()];
    this.expect('@');
    this.skipSpaces();
    const name = this.seesMember ? this.memberName() : null;
    const element = name !== null && this.skip('[') ? this.elementIndex() : null;
    return { kind: 'compare', name, element, operator, operand };
  }

  private get seesMember(): boolean {
    return this.peek(/\[|\.(?!\.)/y) !== '';
  }

  /** Reads `.name`, `['name']` or `.['name']`. */
  private memberName(): Node {
    this.skip('.');
    if (!this.skip('[')) return this.plainName();
    const name = this.quotedName();
    this.expect(']');
    return name;
  }

  /** Reads an index and the `]` after it. */
  private elementIndex(): number {
    this.skipSpaces();
    const index = this.integer();
    if (!this.skip(']')) throw INVALID_PATH;
    return index;
  }

  private operator(): Operator {
    this.skipSpaces();
    const operator = this.take(/[=!]=|[<>]=?/y, INVALID_PATH) as Operator;
    this.skipSpaces();
    return operator;
  }

  private operand(): Comparison['operand'] {
    if (this.sees('$')) {
      const path = new PathParser(this.innerPath(), this.readLiteral, this.level + 2).parse();
      this.error ??= path.error;
      return { path };
    }
    return { value: scalarOf(this.readLiteral(latin1(this.literal()))) };
  }

  /** The JSON text of a constant. */
  private literal(): string {
    if (this.sees('"')) return `"${this.quoted()}`;
    if (this.sees("'")) {
      const contents = this.quoted().replace(/'$/, '');
      return `"${contents.replace(/\\'|"/g, (found) => (found === '"' ? '\\"' : "'"))}"`;
    }
    if (this.peek(/[ntf]/y) === '') return this.take(/[-+\d.Ee]+/y, INVALID_NUMBER);
    return this.take(/(?:null|true|false)(?![A-Za-z\d])/y, INVALID_IDENTIFIER);
  }

  /** The text of a path within a filter. Its brackets may hold only numbers and quoted names. */
  private innerPath(): string {
    const start = this.at;
    for (this.take(/[^[\]()<>=!'" |&]*/y); this.skip('['); this.take(/[^[\]()<>=!'" |&]*/y)) {
      while (!this.skip(']')) {
        if (this.sees('"') || this.sees("'")) this.quoted();
        else this.take(/[-+\d]+/y, INVALID_PATH);
      }
    }
    return this.text.slice(start, this.at);
  }

  private plainName(): Node {
    return stringNode(this.take(/[^.[\]()<>=!'" |&]+/y, INVALID_NAME));
  }

  private quotedName(): Node {
    this.skipSpaces();
    if (this.sees('"')) return stringNode(stringOf(this.readLiteral(latin1(`"${this.quoted()}`))));
    if (!this.sees("'")) throw INVALID_PATH;
    const contents = this.quoted().replace(/'$/, '');
    return stringNode(
      contents.replace(/\\([\\tbfnr'])/g, (_, one: string) => SINGLE_QUOTED_ESCAPES[one] ?? one),
    );
  }

  /** Reads from a quote to the next one that no backslash precedes. Returns all after the first. */
  private quoted(): string {
    const { text } = this;
    const quote = text.charAt(this.at);
    const start = this.at + 1;
    let end = text.indexOf(quote, start);
    while (end >= 0 && text[end - 1] === '\\') end = text.indexOf(quote, end + 1);
    this.at = end < 0 ? text.length : end + 1;
    return text.slice(start, this.at);
  }

  private integer(): number {
    return Number(this.take(/[+-]?\d+/y, INDEX_NOT_NUMBER));
  }

  private deepen(levels: number): void {
    this.level += levels;
    if (this.level > MAX_LEVELS) throw PATH_TOO_DEEP;
  }

  private sees(text: string): boolean {
    return this.text.startsWith(text, this.at);
  }

  private skip(text: string): boolean {
    if (!this.sees(text)) return false;
    this.at += text.length;
    return true;
  }

  private skipDot(): void {
    if (!this.sees('..')) this.skip('.');
  }

  private skipSpaces(): void {
    while (this.skip(' '));
  }

  private skipAfterSpaces(text: string): boolean {
    this.skipSpaces();
    return this.skip(text);
  }

  private expect(text: string): void {
    if (!this.skipAfterSpaces(text)) throw INVALID_PATH;
  }

  /** The text that a sticky pattern matches here; empty if it does not. */
  private peek(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    return pattern.exec(this.text)?.[0] ?? '';
  }

  private take(pattern: RegExp, otherwise?: Refusal): string {
    const found = this.peek(pattern);
    if (found === '' && otherwise !== undefined) throw otherwise;
    this.at += found.length;
    return found;
  }
}
