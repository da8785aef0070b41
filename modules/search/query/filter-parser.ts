/**
 * Parses the filter of a query by recursive descent.
 *
 *   or      = and { "|" and }
 *   and     = { operand [ "=>{" attributes "}" ] }
 *   operand = { "-" } [ "@" field ":" { "-" } ] ( "(" or ")" | range | tags | "'" terms "'" | text )
 *   text    = terms and phrases up to the next blank or operator, as in `don't`
 *   term    = word | word "*" | "*" word | "%" word "%"
 *
 * A field and a minus apply to the whole operand, and to nothing after it. Stop words are not indexed, so they are
 * dropped, together with an operand that has no other word.
 */
import type { HeapGuard } from '../../../datatypes/heap.js';
import { foldTag } from '../index/fields.js';
import { findField, type TagField, textFields } from '../index/schema.js';
import { failure, isBlank, trimBlanks } from '../syntax/arguments.js';
import { parseNonNegative, parseNumber } from '../syntax/numbers.js';
import type { Analyzer } from '../text/analyzer.js';
import { ATTRIBUTES, attributesIn } from './attributes.js';
import {
  ALL,
  hasPositions,
  type Proximity,
  type QueryNode,
  type TagPattern,
  type TermNode,
} from './filter.js';
import { parseVectorRange, type VectorContext } from './vectors.js';

export interface FilterContext extends VectorContext {
  readonly analyzer: Analyzer;
  /** VERBATIM: words are not stemmed. */
  readonly isVerbatim: boolean;
  readonly heap: HeapGuard;
  /** From SLOP and INORDER. */
  readonly proximity: Proximity | null;
  /** From PARAMS. */
  readonly parameters: ReadonlyMap<string, string>;
}

const ADJACENT: Proximity = { slop: 0, isInOrder: true, isPhrase: true };
/** The characters that end a text, whatever the punctuation of the index is. */
const OPERATORS = '()|@-';
/** The characters that must be escaped in a text. */
const RESERVED = '{}[]:;$';
const NUMBER = /[+-]?inf|[\d.e+-]*/iy;
const HYPHEN = /(?<=[\w\x80-\xff])-[\w\x80-\xff]/y;
const VECTOR_RANGE = /\s*VECTOR_RANGE\s[^\]]*\]/iy;
/** From an apostrophe to the next one that ends a word. */
const QUOTED = /'(?:\\.|[^\\'])*(?:'(?=[\w\x80-\xff])(?:\\.|[^\\'])*)*'(?![\w\x80-\xff])/sy;

export const NO_OFFSETS = failure('Index does not support offsets');
const INVALID_SYNTAX = 'Invalid Query Syntax';
const INVALID_FUZZY = failure("Invalid fuzzy '%' markers");
const INVALID_WILDCARD = failure("Invalid wildcard '*' markers");
const NO_PARAMETERS = failure(
  'Parameters are not replaced in a filter. A literal `$` needs a backslash',
);
const NO_TEXT_FIELD = 'Index does not have any text field';
const TOO_COMPLEX = 'Query string is too complex';

export class FilterParser {
  protected readonly text: string;
  protected readonly context: FilterContext;
  protected at = 0;
  /** The aliases after the `@` that applies here; null for all text fields. */
  protected fields: readonly string[] | null = null;
  /** The fields in which a word without `@` is looked for. */
  protected defaultFields: readonly string[] | null = null;
  /** The last one that was dropped. An error about a missing operand names it. */
  protected stopWord: string | null = null;
  protected maxDepth: number;
  private depth = 0;
  private terms = 0;

  constructor(text: string, context: FilterContext) {
    this.text = text;
    this.context = context;
    this.maxDepth = context.settings['query-string-depth'];
  }

  /** @throws {Refusal} */
  parse(): QueryNode {
    const filter = this.isAll() ? ALL : this.or();
    this.skipBlanks();
    if (this.char !== '') throw this.unexpected();
    return filter ?? this.withoutOperands();
  }

  /** The current character; empty at the end. */
  protected get char(): string {
    return this.text.charAt(this.at);
  }

  protected skipBlanks(): void {
    while (isBlank(this.text.charCodeAt(this.at))) this.at++;
  }

  protected accept(char: string): boolean {
    this.skipBlanks();
    if (this.char !== char) return false;
    this.at++;
    return true;
  }

  /** The text that a sticky pattern matches here, without consuming it. */
  protected match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    return pattern.exec(this.text)?.[0];
  }

  protected take(pattern: RegExp): string | undefined {
    const text = this.match(pattern);
    this.at += text?.length ?? 0;
    return text;
  }

  protected unexpected(expectation = '') {
    return failure(
      `Unexpected character at position ${this.at + 1}: \`${this.char}\`${expectation}`,
    );
  }

  /** The error for a place that lacks an operand. */
  protected missing(message = INVALID_SYNTAX) {
    const { stopWord } = this;
    return failure(stopWord === null ? message : `${message}: \`${stopWord}\` is a stop word`);
  }

  /** The meaning of a query that has only stop words and punctuation. */
  protected withoutOperands(): QueryNode {
    throw this.missing();
  }

  /** Consumes `*` or `(*)`, unless the star begins a suffix. */
  protected isAll(): boolean {
    const isEnclosed = this.accept('(');
    if (isEnclosed && this.accept(')')) {
      this.at--;
      throw this.unexpected();
    }
    if (this.accept('*') && this.match(/\s*([)*]|$)/y) !== undefined) {
      if (isEnclosed && !this.accept(')')) throw failure('Missing `)`');
      return true;
    }
    this.at = 0;
    return false;
  }

  /** Null if there is nothing but stop words. */
  protected or(): QueryNode | null {
    const first = this.and();
    if (this.char !== '|') return first;
    const alternatives = [{ node: first, stopWord: this.stopWord }];
    while (this.accept('|')) alternatives.push({ node: this.and(), stopWord: this.stopWord });
    const operands = alternatives.flatMap(({ node, stopWord }) => {
      this.stopWord = stopWord;
      return this.required(node, 'Missing OR term');
    });
    return operands.length === 0 ? null : { kind: 'or', operands };
  }

  /** An alternative or a group, which must have more than stop words. */
  protected required(node: QueryNode | null, message: string): QueryNode[] {
    if (node === null) throw this.missing(message);
    return [node];
  }

  private and(): QueryNode | null {
    const operands: QueryNode[] = [];
    this.stopWord = null;
    for (this.skipBlanks(); !['', ')', '|'].includes(this.char); this.skipBlanks()) {
      operands.push(...this.conjunct());
    }
    return operands.length === 0 ? null : this.all(operands);
  }

  /** As in valkey-search, a query must have something to search for before its first operator. */
  protected conjunct(): QueryNode[] {
    if (this.text.startsWith('=>', this.at)) throw this.unexpected();
    const nodes = this.operand();
    const attributes = this.take(ATTRIBUTES);
    if (attributes !== undefined && nodes.length > 0)
      return [this.withAttributes(this.all(nodes), attributes)];
    if (nodes.length === 0 && this.terms === 0 && this.fields === null) {
      if (this.match(/\s*([()|@-]|$)/y) !== undefined) throw this.missing();
    }
    return nodes;
  }

  protected withAttributes(node: QueryNode, text: string): QueryNode {
    let weight = 1;
    for (const [name, value] of attributesIn(text)) {
      if (name !== 'weight' || node.kind === 'vectors')
        throw failure(`Unsupported attribute \`$${name}\``);
      weight = parseNonNegative('$weight', value);
    }
    return { ...node, weight: weight * (node.weight ?? 1) };
  }

  protected all(operands: QueryNode[], proximity = this.context.proximity): QueryNode {
    if (operands.length === 1) return operands[0] as QueryNode;
    const isPositional = proximity !== null && operands.filter(hasPositions).length > 1;
    return { kind: 'and', operands, proximity: isPositional ? proximity : null };
  }

  /** The nodes that must all match: several for a text of several words, and none for a stop word. */
  protected operand(): QueryNode[] {
    const outer = this.fields;
    let isNegated = this.minuses();
    if (this.accept('@')) {
      this.fields = this.fieldNames();
      if (!this.accept(':')) throw this.unexpected(', expecting `:`');
      if (this.minuses()) isNegated = !isNegated;
      if (['', ')', '|', '@'].includes(this.char)) throw failure(INVALID_SYNTAX);
    }
    const nodes = this.value();
    this.fields = outer;
    return isNegated && nodes.length > 0 ? [{ kind: 'not', operand: this.all(nodes) }] : nodes;
  }

  /** Returns whether their number is odd. */
  private minuses(): boolean {
    let isOdd = false;
    while (this.accept('-')) isOdd = !isOdd;
    return isOdd;
  }

  protected fieldNames(): string[] {
    const name = this.match(/[^: \t-\r]*/y) ?? '';
    this.at += name.length;
    return [name];
  }

  protected value(): QueryNode[] {
    if (this.accept('(')) return this.group();
    const [field, ...others] = this.fields ?? [];
    if (field !== undefined && others.length === 0) {
      if (this.accept('[')) return [this.counted(this.range(field))];
      if (this.accept('{')) return [this.counted(this.tags(field))];
    }
    this.checkTextFields();
    return this.quoted() ?? this.textOperand();
  }

  protected counted(term: QueryNode): QueryNode {
    const max = this.context.settings['query-string-terms-count'];
    if (++this.terms > max) {
      throw failure(`${TOO_COMPLEX}: max number of terms can't exceed ${max}`);
    }
    return term;
  }

  /** Reads what follows an opening parenthesis. */
  private group(): QueryNode[] {
    if (++this.depth >= this.maxDepth) throw failure(TOO_COMPLEX);
    const isFirst = this.terms === 0;
    const filter = this.or();
    this.depth--;
    if (!this.accept(')')) {
      throw failure(`Expected ')' after expression got '${this.char}'. Position: ${this.at}`);
    }
    const empty = `Empty brackets detected at Position: ${this.at - 1}`;
    return this.required(filter, isFirst ? INVALID_SYNTAX : empty);
  }

  /** Reads what follows an opening bracket. */
  protected range(field: string): QueryNode {
    if (this.match(VECTOR_RANGE) !== undefined && this.context.edition.offers('VECTOR_RANGE')) {
      const clause = (this.take(VECTOR_RANGE) as string).slice(0, -1);
      return parseVectorRange(this.context, field, clause, this.take(ATTRIBUTES) ?? '{}');
    }
    if (findField(this.context.schema, field)?.type !== 'NUMERIC') {
      throw failure(`\`${field}\` is not indexed as a numeric field`);
    }
    const isMinOpen = this.accept('(');
    const min = this.number();
    if (this.char !== ' ' && this.char !== ',') {
      throw failure(
        `Expected space or \`,\` between start and end values of a numeric field. Position: ${this.at}`,
      );
    }
    this.at++;
    const isMaxOpen = this.accept('(');
    const max = this.number();
    if (!this.accept(']')) throw failure(`Expected ']' got '${this.char}'. Position: ${this.at}`);
    if (min > max || (min === max && (isMinOpen || isMaxOpen))) {
      throw failure(
        `Start and end values of a numeric field indicate an empty range. Position: ${this.at}`,
      );
    }
    return { kind: 'range', field, range: { min, max, isMinOpen, isMaxOpen } };
  }

  protected number(): number {
    this.skipBlanks();
    if (this.char === '$') throw NO_PARAMETERS;
    const text = this.match(NUMBER) ?? '';
    const number = parseNumber(text);
    if (Number.isNaN(number)) throw failure(`Invalid number: ${text}`);
    this.at += text.length;
    return number;
  }

  /** Reads what follows an opening brace. */
  protected tags(alias: string): QueryNode {
    const field = findField(this.context.schema, alias);
    if (field?.type !== 'TAG') throw failure(`\`${alias}\` is not indexed as a tag field`);
    const patterns: TagPattern[] = [];
    for (let mark = ''; mark !== '}'; this.at++) {
      const written = this.writtenTag();
      mark = this.char;
      if (mark === '') throw failure("Missing closing TAG bracket, '}'");
      const pattern = this.tag(field, trimBlanks(written), written);
      if (pattern.text !== '') patterns.push(pattern);
    }
    return { kind: 'tags', field: alias, patterns };
  }

  protected writtenTag(): string {
    const start = this.at;
    while (!['', '|', '}'].includes(this.char)) this.at += this.char === '\\' ? 2 : 1;
    return this.text.slice(start, this.at);
  }

  /** @param untrimmed - Its last blank may be escaped. */
  protected tag(field: TagField, written: string, untrimmed: string): TagPattern {
    const { parameters, settings } = this.context;
    // Without PARAMS, `{$usd}` is a tag, as it is in valkey-search.
    const isParameter = parameters.has(written.slice(1)) || /^.[a-z_]\w*$/i.test(written);
    if (written.startsWith('$') && parameters.size > 0 && isParameter) throw NO_PARAMETERS;
    const text = foldTag(field, trimBlanks(unescaped(untrimmed)));
    const marks = written.replace(/\\./gs, '_');
    if (marks.endsWith('**')) throw failure(`Tag string \`${written}\` ends with multiple *.`);
    if (!marks.endsWith('*')) return { form: 'exact', text };
    if (text.length > settings['tag-min-prefix-length']) {
      return { form: 'prefix', text: text.slice(0, -1) };
    }
    throw failure(`Tag string \`${written}\` is too short for prefix wildcard.`);
  }

  protected checkTextFields(): void {
    const { schema } = this.context;
    for (const alias of this.fields ?? []) {
      const type = findField(schema, alias)?.type;
      if (type === 'TEXT') continue;
      const cause = type === undefined ? 'the field is unknown' : `it is a ${type} field`;
      throw failure(`${NO_TEXT_FIELD} named \`${alias}\`: ${cause}`);
    }
    if (!schema.fields.some(({ type }) => type === 'TEXT')) throw failure(NO_TEXT_FIELD);
  }

  /** The terms between apostrophes, in any order, as redis-om sends them. Null if there are none here. */
  private quoted(): QueryNode[] | null {
    const quoted = this.char === "'" ? this.match(QUOTED) : undefined;
    if (quoted === undefined || !this.context.analyzer.isSeparator(quoted.charCodeAt(0)))
      return null;
    const end = this.at + quoted.length;
    return this.termsWhile(
      () => this.at < end,
      () => this.term(),
    );
  }

  protected textOperand(): QueryNode[] {
    return this.termsWhile(
      () => !this.isAtEndOfText(),
      () => (this.char === '"' ? this.phrase() : this.term()),
    );
  }

  protected isAtEndOfText(): boolean {
    return (
      isBlank(this.text.charCodeAt(this.at)) ||
      (OPERATORS.includes(this.char) && !this.isAtHyphen()) ||
      this.text.startsWith('=>', this.at)
    );
  }

  /** Whether this is a minus between two words, which is punctuation as it is in documents. */
  protected isAtHyphen(): boolean {
    return this.match(HYPHEN) !== undefined;
  }

  /** Passes over the punctuation between terms. */
  private termsWhile(goesOn: () => boolean, read: () => QueryNode[]): QueryNode[] {
    const nodes: QueryNode[] = [];
    while (this.char !== '' && goesOn()) {
      const start = this.at;
      nodes.push(...read());
      if (this.at === start) this.at++;
    }
    return nodes;
  }

  /** The closing quote may be missing. Documents have no positions for stop words, so a phrase drops them too. */
  protected phrase(): QueryNode[] {
    this.at++;
    this.stopWord = null;
    const words = this.termsWhile(
      () => this.char !== '"',
      () => this.word('exact', this.letters('"')),
    );
    if (this.char === '"') this.at++;
    if (words.length === 0 && this.stopWord !== null) throw this.missing();
    if (words.length > 1 && !this.context.schema.hasOffsets) throw NO_OFFSETS;
    return words.length === 0 ? [] : [this.all(words, ADJACENT)];
  }

  protected term(): QueryNode[] {
    const { isVerbatim, settings } = this.context;
    const distance = this.marks('%');
    const isSuffix = this.marks('*', 1) > 0;
    const text = this.termText();
    if (this.char !== '' && RESERVED.includes(this.char)) throw this.unexpected();
    const isPrefix = this.marks('*', 1) > 0;
    const closing = this.marks('%', distance || 1);
    if (closing !== distance || distance > settings['fuzzy-max-distance']) throw INVALID_FUZZY;
    if (distance > 0 && (isPrefix || isSuffix)) throw INVALID_FUZZY;
    if (text === '' && (isPrefix || isSuffix)) throw INVALID_WILDCARD;
    if (isSuffix) return [this.suffix(text, isPrefix)];
    if (isPrefix || distance > 0) return [this.node(isPrefix ? 'prefix' : 'fuzzy', text, distance)];
    return this.word(isVerbatim ? 'exact' : 'stemmed', text);
  }

  protected termText(): string {
    return this.letters(`"%*()|@${RESERVED}`);
  }

  private word(form: 'exact' | 'stemmed', text: string): QueryNode[] {
    if (text === '') return [];
    if (!this.context.analyzer.isStopWord(text)) return [this.node(form, text)];
    this.stopWord = text;
    return [];
  }

  protected node(form: TermNode['form'], text: string, distance = 0): QueryNode {
    const fields = this.fields ?? this.defaultFields;
    return this.counted({ kind: 'word', form, text, distance, fields });
  }

  /** One of its fields must have WITHSUFFIXTRIE, which lists the words of all fields. */
  protected suffix(text: string, isInfix: boolean): QueryNode {
    const isSupported = textFields(this.context.schema).some(
      ({ alias, hasSuffixes }) => hasSuffixes && (this.fields?.includes(alias) ?? true),
    );
    if (!isSupported) {
      throw failure(
        this.fields === null
          ? 'No fields support suffix search'
          : 'Field does not support suffix search',
      );
    }
    if (isInfix) throw failure('Unsupported query operation');
    return this.node('suffix', text);
  }

  /** Consumes a run of one character, and returns its length. */
  private marks(char: string, max = Infinity): number {
    const start = this.at;
    while (this.char === char && this.at - start < max) this.at++;
    return this.at - start;
  }

  /** Reads a word up to punctuation or one of `ends`. Backslashes work as in documents. */
  private letters(ends: string): string {
    const { analyzer } = this.context;
    let word = '';
    for (; this.char !== ''; this.at++) {
      const isSeparator = analyzer.isSeparator(this.text.charCodeAt(this.at));
      if (this.char !== '\\') {
        if (isSeparator || ends.includes(this.char)) break;
        word += this.char;
        continue;
      }
      const next = this.text.charAt(this.at + 1);
      if (next === '') throw failure('Invalid escape sequence: backslash at end of input');
      if (analyzer.isEscapable(next.charCodeAt(0)) || !isSeparator) {
        word += next;
        this.at++;
      } else break;
    }
    return analyzer.rules.foldWord(word);
  }
}

export function unescaped(text: string): string {
  return text.replace(/\\(.)/gs, '$1');
}
