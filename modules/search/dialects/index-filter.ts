/**
 * The FILTER of FT.CREATE. It has one meaning in both dialects, because a definition can be loaded in either: Redis'
 * operators, the functions of both, and the comparisons that valkey-search documents for it.
 */
import type { HeapGuard } from '../../../datatypes/heap.js';
import { compile, type ExpressionContext } from '../aggregate/expression.js';
import { type BinaryOperator, comparisons } from '../aggregate/functions.js';
import { KEY_NAME } from '../aggregate/parser.js';
import { asNumber, compare, type RowValue } from '../aggregate/values.js';
import { fieldNamed, findField, type Schema } from '../index/schema.js';
import type { KeyTest } from '../index/search-index.js';
import {
  ALL_FUNCTIONS,
  isTrueInRedis,
  MATCHED_WORDS,
  REDIS_OPERATORS,
} from '../redis/expressions.js';
import { explained, failure, isSyntaxError } from '../syntax/arguments.js';

/** False if a value is missing. It is numeric if either side is a number, and other texts are then only unequal. */
function comparison(holds: (order: number) => boolean): BinaryOperator {
  return (a, b) => {
    if (a === undefined || b === undefined) return 0;
    if (typeof a !== 'number' && typeof b !== 'number') return Number(holds(compare(a, b)));
    const [x = NaN, y = NaN] = [asNumber(a), asNumber(b)];
    return Number(holds(x === y ? 0 : x - y));
  };
}

const OPERATORS = REDIS_OPERATORS.map((level) => ('==' in level ? comparisons(comparison) : level));

/** Only a hash can be filtered by fields that are not in the schema. Null stands for the key. */
function identifierOf(schema: Schema, name: string): string | null {
  if (name === KEY_NAME) return null;
  if (name === MATCHED_WORDS) throw failure('matched_terms needs a query');
  return (schema.keyType === 'JSON' ? fieldNamed : findField)(schema, name)?.identifier ?? name;
}

export function compileIndexFilter(schema: Schema, heap: HeapGuard): KeyTest | null {
  const { filter } = schema;
  if (filter === undefined) return null;
  const identifiers: (string | null)[] = [];
  // Each value has two columns: as it is stored, and as a number if it is one.
  const textColumn = (name: string) => {
    const identifier = identifierOf(schema, name);
    if (!identifiers.includes(identifier)) identifiers.push(identifier);
    return 2 * identifiers.indexOf(identifier);
  };
  const context: ExpressionContext = {
    columnOf: (name) => textColumn(name) + Number(findField(schema, name)?.type === 'NUMERIC'),
    storedText(name) {
      const column = textColumn(name);
      return (values) => values[column];
    },
    parameters: new Map(),
    maxBytes: Infinity,
    heap,
    operators: OPERATORS,
    isTrue: isTrueInRedis,
    functions: ALL_FUNCTIONS,
  };
  const condition = explained('Bad arguments for FILTER: ', () => compile(filter, context));
  return (key, source) => {
    const values: RowValue[] = [];
    for (const identifier of identifiers) {
      const text = identifier === null ? key : source.firstValue(identifier);
      values.push(text, asNumber(text) ?? text);
    }
    try {
      return isTrueInRedis(condition(values));
    } catch (error) {
      // Arithmetic on a text, for example. The write that is being indexed has already succeeded.
      if (isSyntaxError(error)) return false;
      throw error;
    }
  };
}
