/** The index of each type of field, behind one interface for writing. Queries use the structures themselves. */
import type { Keyspace } from '../../module.js';
import { InvertedIndex } from '../store/inverted-index.js';
import { NumberIndex } from '../store/number-index.js';
import type { CpuSteps } from '../store/work-budget.js';
import { lowerAscii, trimBlanks } from '../syntax/arguments.js';
import { parseNumber } from '../syntax/numbers.js';
import { isValidText } from '../text/analyzer.js';
import { VectorIndex } from '../vector/index.js';
import type { DocumentReader } from './document-readers.js';
import type { NumericField, TagField, TextField, VectorField } from './schema.js';
import type { TextIndex } from './text-index.js';

export interface FieldIndex {
  /** The documents that have the field, and the bytes that they take in its index. */
  readonly usage: { readonly documents: number; readonly bytes: number };
  /**
   * Indexes the field of the document that `source` shows; null removes the document. Returns false if the value does
   * not fit the type: the field is then left out.
   */
  update(document: number, source: DocumentReader | null): boolean;
  free(): CpuSteps;
}

/** A double in the column, and a word in the sorted list. */
const BYTES_PER_NUMBER = 12;

export class NumericFieldIndex implements FieldIndex {
  readonly numbers: NumberIndex;
  private readonly field: NumericField;

  constructor(keyspace: Keyspace, field: NumericField) {
    this.numbers = new NumberIndex(keyspace.arena);
    this.field = field;
  }

  get usage() {
    return { documents: this.numbers.size, bytes: this.numbers.size * BYTES_PER_NUMBER };
  }

  update(document: number, source: DocumentReader | null): boolean {
    const text = source?.value(this.field.identifier);
    const value = text === undefined ? NaN : parseNumber(text);
    this.numbers.set(document, value);
    return text === undefined || !Number.isNaN(value);
  }

  free(): CpuSteps {
    return this.numbers.free();
  }
}

export function foldTag(field: TagField, tag: string): string {
  return field.isCaseSensitive ? tag : lowerAscii(tag);
}

export class TagFieldIndex implements FieldIndex {
  readonly terms: InvertedIndex;
  private readonly field: TagField;

  constructor(keyspace: Keyspace, field: TagField) {
    this.terms = new InvertedIndex(keyspace, 1);
    this.field = field;
  }

  get usage() {
    return this.terms.usage[0] as FieldIndex['usage'];
  }

  update(document: number, source: DocumentReader | null): boolean {
    const { field } = this;
    const tags: string[] = [];
    for (const value of source?.values(field.identifier) ?? []) {
      for (const part of value.split(field.separator)) {
        const tag = trimBlanks(part);
        if (tag !== '') tags.push(foldTag(field, tag));
      }
    }
    this.terms.set(document, 0, tags.length === 0 ? null : tags);
    return true;
  }

  free(): CpuSteps {
    return this.terms.free();
  }
}

/** One of the fields of the index's vocabulary. */
export class TextFieldIndex implements FieldIndex {
  private readonly textIndex: TextIndex;
  private readonly field: TextField;
  private readonly number: number;

  constructor(textIndex: TextIndex, field: TextField) {
    this.textIndex = textIndex;
    this.field = field;
    this.number = textIndex.fields.indexOf(field);
  }

  get usage() {
    return this.textIndex.terms.usage[this.number] as FieldIndex['usage'];
  }

  update(document: number, source: DocumentReader | null): boolean {
    const { analyzer, terms } = this.textIndex;
    const values = source?.values(this.field.identifier) ?? [];
    const text = values.join('  ');
    const isValid = isValidText(text);
    terms.set(document, this.number, isValid && values.length > 0 ? analyzer.words(text) : null);
    return isValid;
  }

  /** The fields share all their structures, so the first one frees them. */
  *free(): CpuSteps {
    if (this.number === 0) yield* this.textIndex.free();
  }
}

export class VectorFieldIndex implements FieldIndex {
  readonly vectors: VectorIndex;
  private readonly field: VectorField;

  constructor(keyspace: Keyspace, field: VectorField) {
    this.vectors = new VectorIndex(keyspace, field);
    this.field = field;
  }

  get usage() {
    return { documents: this.vectors.size, bytes: this.vectors.bytes };
  }

  update(document: number, source: DocumentReader | null): boolean {
    const { field, vectors } = this;
    const vector = source?.vector(field.identifier);
    if (vector?.length !== 4 * field.dimensions) {
      vectors.remove(document);
      return vector === undefined;
    }
    vectors.set(document, vector);
    return true;
  }

  *free(): CpuSteps {
    this.vectors.close();
    yield;
  }
}
