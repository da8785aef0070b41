/**
 * What the query syntax of Redis adds to that of valkey-search: parameters, infixes, patterns, `~optional`, `@a|b:`, comparisons,
 * circles, ranges of vectors, and attributes such as `=>{$weight: 2}`.
 *
 * In DIALECT 1, which is the default, a field or a minus applies to all plain words that follow it, and `|` binds closer
 * than the blank between two operands.
 */

import { foldTag } from '../index/fields.js';
import { isOnMap } from '../index/geo.js';
import { findField, type TagField, textFields } from '../index/schema.js';
import { ATTRIBUTES, attributesIn } from '../query/attributes.js';
import {
  type AbsenceNode,
  ALL,
  NOTHING,
  type QueryNode,
  type TagPattern,
} from '../query/filter.js';
import { type FilterContext, FilterParser, unescaped } from '../query/filter-parser.js';
import { queryVector } from '../query/vectors.js';
import { failure, isSyntaxError, lowerAscii, parseCount, trimBlanks } from '../syntax/arguments.js';
import { parseNumber } from '../syntax/numbers.js';
import { blobBytes } from '../vector/element-types.js';
import { checkSounds, withoutSounds, withSound } from './phonetics.js';

const NAME = /(?:\\.|[^\\ \t-\r:|=!<>])*/sy;
const COMPARISON = /-?\s*@(?:\\.|[^\\ \t-\r:|=!<>])+\s*(?:[=!]=|[<>])/sy;
/** Redis' documentation writes it within double quotes too. */
const PATTERN = /("?)w'(?:\\.|[^\\'])*'\1/sy;
const PHRASE = /"(?:\\.|[^\\"])*"/sy;
const PARAMETER = /\$\w+/y;
/** A word of a range, a circle or a comparison. */
const ARGUMENT = /[^ \t-\r,\])|]*/y;
/** The longest vector. A query can name a parameter many times, and each makes a copy. */
const MAX_PARAMETER_BYTES = 256 * 1024;
/** A group takes twice as many frames of the stack as in the base class. */
const MAX_DEPTH = 256;
const HEAP_PER_BYTE = 16;
const METRES: Readonly<Record<string, number>> = { m: 1, km: 1000, ft: 0.3048, mi: 1609.34 };

function isTrue(attribute: string, value: string): boolean {
  if (!/^(true|false)$/i.test(value)) throw failure(`$${attribute} must be true or false`);
  return /^t/i.test(value);
}

export class RedisFilterParser extends FilterParser {
  private readonly rules = this.context.analyzer.rules;
  private readonly dialect: number;
  private readonly hasUnindexed: boolean;
  /** Whether the list of tags that is being read has `""`. */
  private hasEmptyTag = false;

  /** @param inFields - From INFIELDS: where words without `@` are looked for. */
  constructor(
    text: string,
    context: FilterContext,
    dialect: number,
    inFields: readonly string[] | null,
  ) {
    super(text, context);
    this.dialect = dialect;
    this.maxDepth = Math.min(this.maxDepth, MAX_DEPTH);
    this.defaultFields = inFields;
    this.hasUnindexed = context.schema.fields.some(({ alias }) => !this.isIndexed(alias));
  }

  /** redis-om recognizes the beginning of the error. */
  override parse(): QueryNode {
    try {
      return super.parse();
    } catch (error) {
      if (!isSyntaxError(error)) throw error;
      const near = /[\w\x80-\xff]{1,32}(?=\W{0,8}$)/.exec(
        this.text.slice(Math.max(this.at - 40, 0), this.at),
      );
      throw failure(
        `Syntax error at offset ${this.at} near ${near?.[0] ?? this.char}: ${error.message}`,
      );
    }
  }

  protected override isAll(): boolean {
    return false;
  }

  protected override withoutOperands(): QueryNode {
    return NOTHING;
  }

  protected override required(node: QueryNode | null, message: string): QueryNode[] {
    return node === null && this.stopWord !== null ? [] : super.required(node, message);
  }

  protected override conjunct(): QueryNode[] {
    return this.alternatives(() => this.operand(), /\s*\|/y);
  }

  /** Joins operands by `|` in DIALECT 1. In the others that is left to `or`. */
  private alternatives(read: () => QueryNode[], bar: RegExp): QueryNode[] {
    const all = [read()];
    while (this.dialect === 1 && this.take(bar) !== undefined) {
      if (this.match(/\s*([)|]|$)/y) !== undefined) throw failure('Missing OR term');
      all.push(read());
    }
    const found = all.filter((nodes) => nodes.length > 0);
    return found.length <= 1
      ? found.flat()
      : [{ kind: 'or', operands: found.map((nodes) => this.all(nodes)) }];
  }

  protected override operand(): QueryNode[] {
    const isOptional = this.take(/\s*~[\s~]*/y) !== undefined;
    this.skipBlanks();
    if (this.match(/=>/y) !== undefined) throw this.unexpected();
    let nodes = this.match(COMPARISON) === undefined ? super.operand() : [this.comparison()];
    const attributes = this.take(ATTRIBUTES);
    if (nodes.length === 0) return nodes;
    if (attributes !== undefined) nodes = [this.withAttributes(this.all(nodes), attributes)];
    return isOptional ? [{ kind: 'or', operands: [this.all(nodes), ALL] }] : nodes;
  }

  protected override withAttributes(given: QueryNode, text: string): QueryNode {
    let node = given;
    for (const [name, written] of attributesIn(text)) {
      const value = this.resolved(written);
      if (name === 'weight' && parseNumber(value) >= 0)
        node = { ...node, weight: parseNumber(value) };
      else if (name === 'yield_distance_as' && node.kind === 'vectors')
        node = { ...node, scoreName: value };
      else if (name === 'slop' || name === 'inorder') node = this.withProximity(node, name, value);
      else if (name === 'phonetic' && isTrue(name, value)) checkSounds(this.context.schema, node);
      else if (name === 'phonetic') node = withoutSounds(node);
      else if (name !== 'epsilon') throw failure(`Invalid attribute ${name}`);
    }
    return node;
  }

  private withProximity(node: QueryNode, name: string, value: string): QueryNode {
    if (node.kind !== 'and') return node;
    const { isInOrder = false, slop = Infinity } = node.proximity ?? {};
    if (name === 'slop') return { ...node, proximity: { isInOrder, slop: parseCount(value) } };
    const proximity = { isInOrder: isTrue(name, value), slop };
    return { ...node, proximity: proximity.isInOrder || slop < Infinity ? proximity : null };
  }

  protected override fieldNames(): string[] {
    const names: string[] = [];
    do names.push(unescaped(this.take(NAME) ?? ''));
    while (this.take(/\|/y) !== undefined);
    for (const name of names) {
      const field = findField(this.context.schema, name);
      if (field === undefined && this.dialect > 1) throw failure(`Unknown field \`${name}\``);
    }
    return names;
  }

  private isIndexed(alias: string): boolean {
    return !findField(this.context.schema, alias)?.flags?.includes('NOINDEX');
  }

  /** Every condition passes here. A field with NOINDEX matches nothing, although the index has it for SORTBY. */
  protected override counted(node: QueryNode): QueryNode {
    super.counted(node);
    if (!this.hasUnindexed) return node;
    if (node.kind !== 'word')
      return 'field' in node && !this.isIndexed(node.field) ? NOTHING : node;
    const fields = node.fields ?? textFields(this.context.schema).map(({ alias }) => alias);
    return { ...node, fields: fields.filter((alias) => this.isIndexed(alias)) };
  }

  /** In DIALECT 1, a field that the index lacks matches nothing. LangGraph's savers count on that. */
  private isUnknown(alias: string): boolean {
    return findField(this.context.schema, alias) === undefined;
  }

  protected override value(): QueryNode[] {
    this.skipBlanks();
    if (this.fields === null && this.take(/\*(?=[\s)|]|$)/y) !== undefined) return [ALL];
    if (this.take(/ismissing\(\s*@/y) !== undefined) {
      const field = unescaped(this.take(/(?:\\.|[^\\ \t-\r)])*/sy) ?? '');
      if (!this.accept(')')) throw this.unexpected();
      return [this.absence(field, 'INDEXMISSING')];
    }
    if (this.fields !== null && this.takeEmptyText()) {
      this.checkTextFields();
      return [
        { kind: 'or', operands: this.fields.map((field) => this.absence(field, 'INDEXEMPTY')) },
      ];
    }
    const pattern = this.take(PATTERN);
    if (pattern === undefined) return super.value();
    this.checkTextFields();
    return [this.node('pattern', this.rules.foldWord(this.glob(pattern.replace(/^"|"$/g, ''))))];
  }

  private takeEmptyText(): boolean {
    const parameter = this.match(PARAMETER);
    const isEmpty = parameter !== undefined && this.resolved(parameter) === '';
    return this.take(isEmpty ? PARAMETER : /""|''/y) !== undefined;
  }

  /** The glob of `w'pattern'`, in which only `*` and `?` are special. */
  private glob(written: string): string {
    const pattern = written.slice(2, -1);
    return /^\$\w+$/.test(pattern) ? this.resolved(pattern) : pattern;
  }

  /** As in Redis, the field must have been made for this. */
  private absence(field: string, flag: AbsenceNode['flag']): QueryNode {
    if (findField(this.context.schema, field)?.flags?.includes(flag))
      return this.counted({ kind: 'absence', field, flag });
    throw failure(
      flag === 'INDEXEMPTY'
        ? `Use \`INDEXEMPTY\` in field creation to search \`${field}\` for an empty text`
        : `'ismissing' requires field '${field}' to be defined with 'INDEXMISSING'`,
    );
  }

  protected override checkTextFields(): void {
    if (this.fields?.some((alias) => !this.isUnknown(alias))) super.checkTextFields();
  }

  /** In Redis, `well-known` means `well -known`. */
  protected override isAtHyphen(): boolean {
    return false;
  }

  protected override textOperand(): QueryNode[] {
    const words = () => {
      const isPlain = this.dialect === 1 && this.char !== '"';
      const nodes = super.textOperand();
      while (isPlain && this.take(/\s+(?!w'|ismissing\()(?=[\w\x80-\xff\\$%]|\*[\w\x80-\xff])/y))
        nodes.push(...super.textOperand());
      return nodes;
    };
    return this.alternatives(words, /\s*\|\s*(?!w'|ismissing\()(?=[\w\x80-\xff\\$%"])/y);
  }

  protected override phrase(): QueryNode[] {
    if (this.dialect > 1 && this.match(PHRASE) === undefined)
      throw failure('Missing closing quote');
    return super.phrase();
  }

  protected override term(): QueryNode[] {
    return super.term().map((node) => withSound(this.context.schema, node));
  }

  protected override termText(): string {
    const parameter = this.take(PARAMETER);
    return parameter === undefined
      ? super.termText()
      : this.rules.foldWord(this.resolved(parameter));
  }

  protected override suffix(text: string, isInfix: boolean): QueryNode {
    return this.node(isInfix ? 'infix' : 'suffix', text);
  }

  protected override tags(alias: string): QueryNode {
    if (!this.isUnknown(alias)) {
      this.hasEmptyTag = false;
      const node = super.tags(alias);
      return this.hasEmptyTag
        ? { kind: 'or', operands: [this.counted(node), this.absence(alias, 'INDEXEMPTY')] }
        : node;
    }
    if (this.take(/(?:\\.|[^\\}])*\}/sy) === undefined) throw this.unexpected();
    return NOTHING;
  }

  protected override writtenTag(): string {
    return this.take(/\s*"(?:\\.|[^\\"])*"\s*(?=[|}])/sy) ?? super.writtenTag();
  }

  protected override tag(field: TagField, written: string, untrimmed: string): TagPattern {
    const fold = (text: string) => foldTag(field, trimBlanks(text));
    const isEmptyParameter = /^\$\w+$/.test(written) && this.resolved(written) === '';
    if (written === '""' || written === "''" || isEmptyParameter) {
      this.hasEmptyTag = true;
      return { form: 'exact', text: '' };
    }
    if (/^".*"$/s.test(written))
      return { form: 'exact', text: fold(unescaped(written.slice(1, -1))) };
    if (/^w'.*'$/s.test(written)) return { form: 'pattern', text: fold(this.glob(written)) };
    const isSuffix = written.startsWith('*');
    const isPrefix = written.replace(/\\./gs, '_').endsWith('*');
    const inner =
      isPrefix || isSuffix ? written.slice(Number(isSuffix), isPrefix ? -1 : undefined) : untrimmed;
    const text = fold(
      /^\s*\$\w+\s*$/.test(inner) ? this.resolved(trimBlanks(inner)) : unescaped(inner),
    );
    if (!isPrefix && !isSuffix) return { form: 'exact', text };
    if (text === '') throw failure("Invalid wildcard '*' markers");
    if (isSuffix) return { form: isPrefix ? 'infix' : 'suffix', text };
    return { form: 'prefix', text };
  }

  /** After the opening bracket: a range of numbers, a circle, or a range of vectors. */
  protected override range(alias: string): QueryNode {
    const words: string[] = [];
    while (!this.accept(']')) {
      this.accept(',');
      words.push(this.argument());
    }
    const field = findField(this.context.schema, alias);
    if (field === undefined) return NOTHING;
    const [first = '', second = first, third = '', fourth = ''] = words;
    if (field.type === 'NUMERIC' && words.length <= 2) return this.between(alias, first, second);
    if (field.type === 'GEO' && words.length === 4) {
      const [longitude, latitude] = [this.numberOf(first), this.numberOf(second)];
      const radiusM = this.numberOf(third) * Number(METRES[lowerAscii(this.resolved(fourth))]);
      if (!isOnMap({ longitude, latitude })) throw failure('Invalid coordinates');
      if (!(radiusM >= 0)) throw failure('A radius must be a number from 0 on, in m, km, ft or mi');
      return { kind: 'geo', field: alias, circle: { longitude, latitude, radiusM } };
    }
    if (field.type === 'VECTOR' && words.length === 3 && lowerAscii(first) === 'vector_range') {
      const [radius, vector] = [this.numberOf(second), this.resolved(third)];
      if (vector.length === blobBytes(field))
        return { kind: 'vectors', field: alias, radius, vector: queryVector(field, vector) };
      throw failure(`The vector has ${vector.length} bytes, and the field ${blobBytes(field)}`);
    }
    throw failure(`Invalid range for the ${field.type} field \`${alias}\``);
  }

  private argument(): string {
    this.skipBlanks();
    const word = this.take(ARGUMENT);
    if (!word) throw this.unexpected();
    return word;
  }

  /** @param from - As `to`: a number, after `(` if the range excludes it. */
  private between(field: string, from: string, to: string): QueryNode {
    const [min, max] = [
      this.numberOf(from.replace(/^\(/, '')),
      this.numberOf(to.replace(/^\(/, '')),
    ];
    const range = { min, max, isMinOpen: from.startsWith('('), isMaxOpen: to.startsWith('(') };
    return min > max ? NOTHING : { kind: 'range', field, range };
  }

  /** Reads a comparison, such as `@price>=10`. */
  private comparison(): QueryNode {
    const hasMinus = this.accept('-');
    this.accept('@');
    const [field = ''] = this.fieldNames();
    if (findField(this.context.schema, field)?.type !== 'NUMERIC') {
      throw failure(`\`${field}\` is not indexed as a numeric field`);
    }
    this.skipBlanks();
    const operator = this.take(/[=!<>]=?/y) ?? '';
    const bound = (operator.endsWith('=') ? '' : '(') + this.argument();
    const node = this.counted(
      this.between(
        field,
        operator.startsWith('<') ? '-inf' : bound,
        operator.startsWith('>') ? 'inf' : bound,
      ),
    );
    return hasMinus === (operator === '!=') ? node : { kind: 'not', operand: node };
  }

  private numberOf(word: string): number {
    const isNegated = word.startsWith('-$');
    const number = parseNumber(this.resolved(word.replace(/^[+-](?=\$)/, '')));
    if (Number.isNaN(number)) throw failure(`Invalid number: ${word}`);
    return isNegated ? -number : number;
  }

  /** A word, or the parameter that it names. */
  private resolved(word: string): string {
    const value = word.startsWith('$') ? this.context.parameters.get(word.slice(1)) : word;
    if (value === undefined) throw failure(`No such parameter \`${word.slice(1)}\``);
    this.context.heap.reserve(HEAP_PER_BYTE * value.length);
    if (value.length > MAX_PARAMETER_BYTES)
      throw failure(`The parameter \`${word.slice(1)}\` is too long`);
    return value;
  }
}
