/** Compiles an expression of APPLY, FILTER, SORTBY or REDUCE into a function of a row's values. */

import type { HeapGuard } from '../../../datatypes/heap.js';
import { explained, failure, isBlank } from '../syntax/arguments.js';
import { parseNumber } from '../syntax/numbers.js';
import type { BinaryOperator, ExpressionFunction, OperatorTable } from './functions.js';
import { asNumber, type RowValue } from './values.js';

export type Expression = (values: readonly RowValue[]) => RowValue;

export interface ExpressionContext {
  /** The position of `@name` among a row's values. @throws {Refusal} When there is no such name. */
  columnOf(name: string): number;
  /** Reads the numeric field `@name` where a string is expected. Undefined if it remains a number. */
  storedText?(name: string): Expression | undefined;
  /** The PARAMS that stand before the expression. */
  readonly parameters: ReadonlyMap<string, string>;
  readonly maxBytes: number;
  readonly heap: HeapGuard;
  readonly operators: OperatorTable;
  readonly isTrue: (value: RowValue) => boolean;
  readonly functions: Pick<ReadonlyMap<string, ExpressionFunction>, 'get'>;
}

/** Each level takes several frames of the stack. */
const MAX_DEPTH = 256;
/** The closures of a compiled expression, for each byte of its text. */
const HEAP_PER_BYTE = 128;
const NUMBER = /[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?|[+-]inf(inity)?/iy;
const NAME = /[\w.\x80-\xff]*/y;
const INVALID = failure('Invalid or missing expression');
const TOO_COMPLEX = failure('Expression too complex');

/** @throws {Refusal} */
export function compile(text: string, context: ExpressionContext): Expression {
  if (text.length > context.maxBytes) {
    throw failure(`Expression is too long, max length is ${context.maxBytes} bytes.`);
  }
  context.heap.reserve(HEAP_PER_BYTE * text.length);
  return new ExpressionParser(text, context).parse();
}

class ExpressionParser {
  private readonly text: string;
  private readonly context: ExpressionContext;
  /** The operands that are just `@name`, and those that are constants other than numbers. */
  private readonly names = new Map<Expression, string>();
  private readonly strings = new Set<Expression>();
  private at = 0;
  private depth = 0;

  constructor(text: string, context: ExpressionContext) {
    this.text = text;
    this.context = context;
  }

  /** The position of the next character that is no blank. */
  private get nextAt(): number {
    let { at } = this;
    while (isBlank(this.text.charCodeAt(at))) at++;
    return at;
  }

  private accept(symbol: string): boolean {
    const { nextAt } = this;
    if (!this.text.startsWith(symbol, nextAt)) return false;
    this.at = nextAt + symbol.length;
    return true;
  }

  private take(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0] ?? '';
    this.at += found.length;
    return found;
  }

  parse(): Expression {
    const expression = this.chain(0);
    if (this.nextAt < this.text.length) {
      throw failure(`Extra characters at or near position ${this.at}`);
    }
    return expression;
  }

  /** Operands joined by the operators of one precedence. */
  private chain(level: number): Expression {
    const operators = this.context.operators[level];
    if (operators === undefined) return this.operand();
    const isFromRight = Object.keys(operators).join() === '^';
    let first = this.chain(level + 1);
    const links: [BinaryOperator, Expression][] = [];
    for (;;) {
      const operator = Object.entries(operators).find(([symbol]) => this.accept(symbol))?.[1];
      if (operator === undefined) break;
      const operand = isFromRight ? this.nested(() => this.chain(level)) : this.chain(level + 1);
      if (links.length === 0 && this.strings.has(operand)) first = this.asString(first);
      links.push([operator, this.strings.has(first) ? this.asString(operand) : operand]);
    }
    if (links.length === 0) return first;
    return (values) => {
      let result = first(values);
      for (const [operator, operand] of links) result = operator(result, operand(values));
      return result;
    };
  }

  private operand(): Expression {
    return this.nested(() => this.primary());
  }

  private nested(parse: () => Expression): Expression {
    if (++this.depth > MAX_DEPTH) throw TOO_COMPLEX;
    const operand = parse();
    this.depth--;
    return operand;
  }

  private primary(): Expression {
    if (this.accept('!')) {
      const operand = this.operand();
      const { isTrue } = this.context;
      return (values) => Number(!isTrue(operand(values)));
    }
    if (this.accept('(')) {
      const inner = this.chain(0);
      if (!this.accept(')')) throw failure(`Expected ')' at or near position ${this.at}`);
      return inner;
    }
    if (this.accept('@')) return this.column();
    const constant = this.constant();
    if (constant === undefined) return this.call();
    const read: Expression = () => constant;
    if (asNumber(constant) === undefined) this.strings.add(read);
    return read;
  }

  private asString(operand: Expression): Expression {
    const name = this.names.get(operand);
    return name === undefined ? operand : (this.context.storedText?.(name) ?? operand);
  }

  private column(): Expression {
    const where = `;  near position ${this.at}`;
    const name = this.take(NAME);
    if (name === '') return () => undefined;
    const column = explained('', () => this.context.columnOf(name), where);
    const read: Expression = (values) => values[column];
    this.names.set(read, name);
    return read;
  }

  private constant(): RowValue {
    if (this.accept('$')) {
      const name = this.take(NAME);
      const value = this.context.parameters.get(name);
      if (value === undefined) throw failure(`parameter ${name} not found.`);
      return value;
    }
    const quote = ['"', "'"].find((one) => this.accept(one));
    if (quote !== undefined) return this.string(quote);
    this.at = this.nextAt;
    const number = this.take(NUMBER);
    return number === '' ? undefined : parseNumber(number);
  }

  private string(quote: string): string {
    const { text } = this;
    let string = '';
    for (; text[this.at] !== quote; this.at++) {
      if (text[this.at] === '\\') this.at++;
      if (this.at >= text.length) throw failure('Missing trailing quote');
      string += text[this.at];
    }
    this.at++;
    return string;
  }

  private call(): Expression {
    const name = this.take(NAME);
    if (name === '' || !this.accept('(')) throw INVALID;
    const called = this.context.functions.get(name);
    const operands: Expression[] = [];
    while (!this.accept(')')) {
      if (operands.length > 0 && !this.accept(',')) {
        throw failure(`Expected , or ) near position ${this.at}`);
      }
      const operand = this.chain(0);
      operands.push(called?.takesStrings ? this.asString(operand) : operand);
    }
    if (called === undefined) throw failure(`Function ${name} is unknown`);
    const { growth = 1, maxArguments: max, minArguments: min, run } = called;
    const expects = `Function ${name} expects`;
    const { length } = operands;
    if (length < min) {
      throw failure(`${expects} at least ${min} arguments, but only ${length} were found.`);
    }
    if (length > max) {
      throw failure(`${expects} no more than ${max} arguments, but ${length} were found.`);
    }
    if (called.reads !== undefined) {
      const column = this.context.columnOf(called.reads);
      operands.unshift((values) => values[column]);
    }
    const { heap } = this.context;
    return (values) => {
      const given = operands.map((operand) => operand(values));
      for (const one of given) if (typeof one === 'string') heap.reserve(growth * one.length);
      return run(given);
    };
  }
}
