/** A parsed query as lines of text, for FT.EXPLAIN and FT.EXPLAINCLI. */
import { formatDouble } from '../../../protocol/bytes/doubles.js';
import { stemOf } from '../text/analyzer.js';
import { type AndNode, operandsOf, type QueryNode, type TermNode } from './filter.js';
import type { Query } from './query.js';

/** @param all - The line for a query of all documents. */
export function explain({ filter, knn }: Query, all: string): string[] {
  if (knn === null && filter.kind === 'all') return [all];
  const lines: string[] = [];
  if (knn === null) describe(filter, '', lines);
  else {
    lines.push(`KNN ${knn.k} @${knn.field} AS ${knn.scoreName} {`);
    describe(filter, '  ', lines);
    lines.push('}');
  }
  return lines;
}

function describe(filter: QueryNode, indent: string, lines: string[]): void {
  if (filter.kind === 'all' || filter.kind === 'word') {
    lines.push(indent + (filter.kind === 'all' ? '*' : wordText(filter)));
    return;
  }
  const inner = `${indent}  `;
  const [head, ...values] = headOf(filter);
  lines.push(`${indent}${head} {`, ...values.map((value) => inner + value));
  for (const operand of operandsOf(filter)) describe(operand, inner, lines);
  lines.push(`${indent}}`);
}

function headOf(filter: QueryNode): string[] {
  if (filter.kind === 'tags') {
    return ['TAG', filter.field, ...filter.patterns.map(({ form, text }) => starred(form, text))];
  }
  if (filter.kind === 'absence') return [filter.flag.replace('INDEX', ''), filter.field];
  if (filter.kind === 'keys') return ['KEYS', ...filter.keys];
  if (filter.kind === 'vectors') return ['VECTOR_RANGE', filter.field, formatDouble(filter.radius)];
  if (filter.kind === 'geo') {
    const { latitude, longitude, radiusM } = filter.circle;
    return ['GEO', filter.field, `${longitude},${latitude}`, `${radiusM} m`];
  }
  if (filter.kind === 'range') {
    const { isMaxOpen, isMinOpen, max, min } = filter.range;
    const bound = (value: number, isOpen: boolean) => (isOpen ? '(' : '') + formatDouble(value);
    return ['NUMERIC', filter.field, bound(min, isMinOpen), bound(max, isMaxOpen)];
  }
  return [filter.kind === 'and' ? andText(filter) : filter.kind.toUpperCase()];
}

function starred(form: string, text: string): string {
  if (form === 'pattern') return `w'${text}'`;
  const star = (...forms: string[]) => (forms.includes(form) ? '*' : '');
  return star('suffix', 'infix') + text + star('prefix', 'infix');
}

function andText({ proximity }: AndNode): string {
  const slop = proximity === null || proximity.slop === Infinity ? '' : ` SLOP ${proximity.slop}`;
  return `AND${slop}${proximity?.isInOrder ? ' INORDER' : ''}`;
}

function wordText({ distance, fields, form, text }: TermNode): string {
  const marks = '%'.repeat(distance);
  const forms: Record<string, string> = {
    exact: `"${text}"`,
    root: `${text} (or ${stemOf(text)})`,
    stemmed: `${text} (any word with the stem ${stemOf(text)})`,
    sound: `(any word with the sound ${text})`,
    fuzzy: marks + text + marks,
  };
  return (fields === null ? '' : `@${fields.join('|')}:`) + (forms[form] ?? starred(form, text));
}
