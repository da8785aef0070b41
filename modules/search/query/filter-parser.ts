/**
 * Parses the filter of a query.
 *
 *   or    = and { "|" and }
 *   and   = { [ "-" ] ( "(" or ")" | "@" field ":" ( range | tags | text ) | text ) }
 *   text  = word | word "*" | "*" word | "%" word "%" | '"' words '"'
 */
import { foldTag } from '../index/fields.js';
import { findField, type Schema, textFields } from '../index/schema.js';
import { failure, isBlank, trimBlanks } from '../syntax/arguments.js';
import { parseNumber } from '../syntax/numbers.js';
import type { SearchSettings } from '../syntax/settings.js';
import { type Analyzer, foldCase } from '../text/analyzer.js';
import { ALL, hasPositions, type Proximity, type QueryNode, type TermNode } from './filter.js';

export interface FilterContext {
  readonly schema: Schema;
  readonly analyzer: Analyzer;
  readonly settings: SearchSettings;
  /** VERBATIM: words are not stemmed. */
  readonly isVerbatim: boolean;
  /** From SLOP and INORDER. */
  readonly proximity: Proximity | null;
}

const ADJACENT: Proximity = { slop: 0, isInOrder: true };
/** These end a text, whatever the punctuation of the index is. */
const OPERATORS = '()|@';
/** These must be escaped in a text. */
const RESERVED = '{}[]:;$';
const NUMBER = /[+-]?inf|[\d.e+-]*/iy;
/** What makes the parentheses after `@field:` belong to the field: alternatives, tags, ranges, a phrase, or a single word. */
const SCOPED_GROUP = /\((\s*[{["%]|(\\.|[^\\)|])*\||\s*(\\.|[^\\\s)])+\s*\))/sy;

export const INVALID_SYNTAX = failure('Invalid Query Syntax');
export const NO_OFFSETS = failure('Index does not support offsets');
const INVALID_FUZZY = failure("Invalid fuzzy '%' markers");
const INVALID_WILDCARD = failure("Invalid wildcard '*' markers");
const NO_TEXT_FIELD = failure('Index does not have any text field');
const TOO_COMPLEX = 'Query string is too complex';

/** @throws {Refusal} */
export function parseFilter(text: string, context: FilterContext): QueryNode {
  return new FilterParser(text, context).parse();
}

class FilterParser {
  private readonly text: string;
  private readonly context: FilterContext;
  private at = 0;
  private depth = 0;
  private terms = 0;
  /** The field within `@field:( … )`. */
  private scope: string | null = null;

  constructor(text: string, context: FilterContext) {
    this.text = text;
    this.context = context;
  }

  /** The current character; empty at the end. */
  private get char(): string {
    return this.text.charAt(this.at);
  }

  private skipBlanks(): void {
    while (isBlank(this.text.charCodeAt(this.at))) this.at++;
  }

  private accept(char: string): boolean {
    this.skipBlanks();
    if (this.char !== char) return false;
    this.at++;
    return true;
  }

  private match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    return pattern.exec(this.text)?.[0];
  }

  private unexpected(expectation = '') {
    return failure(
      `Unexpected character at position ${this.at + 1}: \`${this.char}\`${expectation}`,
    );
  }

  parse(): QueryNode {
    const filter = this.isAll() ? ALL : this.or();
    this.skipBlanks();
    if (this.char !== '') throw this.unexpected();
    if (filter === null) throw INVALID_SYNTAX;
    return filter;
  }

  /** Consumes `*` or `(*)`, unless the star begins a suffix. */
  private isAll(): boolean {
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
  private or(): QueryNode | null {
    const first = this.and();
    if (this.char !== '|') return first;
    const operands = [first];
    while (this.accept('|')) operands.push(this.and());
    if (!operands.every((one) => one !== null)) throw failure('Missing OR term');
    return { kind: 'or', operands };
  }

  private and(): QueryNode | null {
    const operands: QueryNode[] = [];
    for (this.skipBlanks(); !['', ')', '|'].includes(this.char); this.skipBlanks()) {
      const isNegated = this.accept('-');
      const found = this.operand();
      // As in valkey-search, a query must begin with something to search for. Later, a stop word is passed over.
      if (found === null && this.terms === 0) throw INVALID_SYNTAX;
      if (found !== null) operands.push(isNegated ? { kind: 'not', operand: found } : found);
    }
    return operands.length === 0 ? null : this.all(operands);
  }

  private all(operands: QueryNode[], proximity = this.context.proximity): QueryNode {
    if (operands.length === 1) return operands[0] as QueryNode;
    const isPositional = proximity !== null && operands.filter(hasPositions).length > 1;
    return { kind: 'and', operands, proximity: isPositional ? proximity : null };
  }

  /** Null for a stop word. */
  private operand(): QueryNode | null {
    if (this.accept('(')) return this.group(this.scope);
    if (!this.accept('@')) return this.value(this.scope);
    const field = this.match(/[^:\s]*/y) ?? '';
    this.at += field.length;
    if (!this.accept(':')) throw this.unexpected(', expecting `:`');
    this.skipBlanks();
    // In valkey-search, `@field:(a b)` is an empty text and then a group. That stays, for the names that it allows.
    const isOurs = field.includes('.') || this.match(SCOPED_GROUP) !== undefined;
    return isOurs && this.accept('(') ? this.group(field) : this.value(field);
  }

  private value(field: string | null): QueryNode | null {
    if (field !== null && this.accept('[')) return this.counted(this.range(field));
    if (field !== null && this.accept('{')) return this.counted(this.tags(field));
    return this.textOperand(field);
  }

  private counted<T extends QueryNode>(term: T): T {
    const max = this.context.settings['query-string-terms-count'];
    if (++this.terms > max)
      throw failure(`${TOO_COMPLEX}: max number of terms can't exceed ${max}`);
    return term;
  }

  /** After the opening parenthesis. */
  private group(scope: string | null): QueryNode {
    if (++this.depth >= this.context.settings['query-string-depth']) throw failure(TOO_COMPLEX);
    const outer = this.scope;
    this.scope = scope;
    const filter = this.or();
    this.scope = outer;
    this.depth--;
    if (!this.accept(')')) {
      throw failure(`Expected ')' after expression got '${this.char}'. Position: ${this.at}`);
    }
    if (filter === null) throw failure(`Empty brackets detected at Position: ${this.at - 1}`);
    return filter;
  }

  private range(field: string): QueryNode {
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

  private number(): number {
    this.skipBlanks();
    const text = this.match(NUMBER) ?? '';
    const number = parseNumber(text);
    if (Number.isNaN(number)) throw failure(`Invalid number: ${text}`);
    this.at += text.length;
    return number;
  }

  private tags(alias: string): QueryNode {
    const field = findField(this.context.schema, alias);
    if (field?.type !== 'TAG') throw failure(`\`${alias}\` is not indexed as a tag field`);
    const [tags, prefixes]: [string[], string[]] = [[], []];
    for (let mark = ''; mark !== '}'; this.at++) {
      const start = this.at;
      while (!['', '|', '}'].includes(this.char)) this.at += this.char === '\\' ? 2 : 1;
      mark = this.char;
      if (mark === '') throw failure("Missing closing TAG bracket, '}'");
      const written = trimBlanks(this.text.slice(start, this.at));
      const tag = foldTag(field, written.replace(/\\(.)/gs, '$1'));
      const unescaped = written.replace(/\\./gs, '_');
      if (unescaped.endsWith('**'))
        throw failure(`Tag string \`${written}\` ends with multiple *.`);
      if (!unescaped.endsWith('*')) {
        if (tag !== '') tags.push(tag);
      } else if (tag.length > this.context.settings['tag-min-prefix-length']) {
        prefixes.push(tag.slice(0, -1));
      } else throw failure(`Tag string \`${written}\` is too short for prefix wildcard.`);
    }
    return { kind: 'tags', field: alias, tags, prefixes };
  }

  /** The first word or phrase before the next operator; stop words and punctuation are passed over. */
  private textOperand(field: string | null): QueryNode | null {
    const { schema } = this.context;
    if (textFields(schema).length === 0) throw NO_TEXT_FIELD;
    while (this.char !== '' && !OPERATORS.includes(this.char) && this.char !== '-') {
      const start = this.at;
      const words = this.char === '"' ? this.phrase(field) : this.word(field);
      if (this.at === start) this.at++;
      if (words.length === 0) continue;
      if (field !== null && findField(schema, field)?.type !== 'TEXT') throw NO_TEXT_FIELD;
      if (words.length > 1 && !schema.hasOffsets) throw NO_OFFSETS;
      return this.all(words, ADJACENT);
    }
    return null;
  }

  /** The closing quote may be missing. Stop words count here, so a phrase with one matches nothing. */
  private phrase(field: string | null): TermNode[] {
    const words: TermNode[] = [];
    for (this.at++; this.char !== '' && this.char !== '"'; ) {
      const start = this.at;
      const text = this.letters('"');
      if (text !== '')
        words.push(this.counted({ kind: 'word', form: 'exact', text, distance: 0, field }));
      if (this.at === start) this.at++;
    }
    if (this.char === '"') this.at++;
    return words;
  }

  private word(field: string | null): TermNode[] {
    const { analyzer, isVerbatim, settings } = this.context;
    const distance = this.marks('%');
    const isSuffix = this.marks('*', 1) > 0;
    const text = this.letters(`"%*${OPERATORS}${RESERVED}`);
    if (this.char !== '' && RESERVED.includes(this.char)) throw this.unexpected();
    const isPrefix = this.marks('*', 1) > 0;
    const closing = this.marks('%', distance || 1);
    if (closing !== distance || distance > settings['fuzzy-max-distance']) throw INVALID_FUZZY;
    if (distance > 0 && (isPrefix || isSuffix)) throw INVALID_FUZZY;
    if (text === '' && (isPrefix || isSuffix)) throw INVALID_WILDCARD;
    if (isSuffix) this.checkSuffixes(field);
    if (isSuffix && isPrefix) throw failure('Unsupported query operation');
    let form: TermNode['form'] = isVerbatim ? 'exact' : 'stemmed';
    if (distance > 0) form = 'fuzzy';
    else if (isPrefix || isSuffix) form = isPrefix ? 'prefix' : 'suffix';
    else if (text === '' || analyzer.isStopWord(text)) return [];
    return [this.counted({ kind: 'word', form, text, distance, field })];
  }

  /** Consumes a run of one character, and returns its length. */
  private marks(char: string, max = Infinity): number {
    const start = this.at;
    while (this.char === char && this.at - start < max) this.at++;
    return this.at - start;
  }

  private checkSuffixes(alias: string | null): void {
    const fields = textFields(this.context.schema).filter(
      (one) => (alias ?? one.alias) === one.alias,
    );
    if (fields.length === 0) throw NO_TEXT_FIELD;
    if (fields.some((one) => one.hasSuffixes)) return;
    throw failure(
      alias === null ? 'No fields support suffix search' : 'Field does not support suffix search',
    );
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
    return foldCase(word);
  }
}
