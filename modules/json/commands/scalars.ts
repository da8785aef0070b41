/** The commands that change numbers, strings and booleans, and JSON.CLEAR. */
import { latin1 } from '../../../protocol/bytes/bytes.js';
import { formatSeventeen } from '../../../protocol/bytes/doubles.js';
import type { Count } from '../../../protocol/bytes/int64.js';
import { concatParts } from '../../../protocol/bytes/native-copy.js';
import { Refusal } from '../../../protocol/refusals/refusal.js';
import { type Call, double, type ModuleCommandSpec, text } from '../../built-in.js';
import type { Place } from '../path/place.js';
import {
  isContainer,
  isNumber,
  isString,
  keptNode,
  kindOf,
  type Node,
  scalarNode,
  textOf,
} from '../tree/nodes.js';
import { doubleNode, integerNode, integerOf, numberOf, shortened } from '../tree/numbers.js';
import {
  ADDITION_OVERFLOW,
  COMMAND_SYNTAX,
  isLackOfMemory,
  MULTIPLICATION_OVERFLOW,
  NOT_A_BOOLEAN,
  NOT_A_NUMBER,
  NOT_A_STRING,
  VALUE_NOT_NUMBER,
  VALUE_NOT_STRING,
} from '../tree/refusals.js';
import { isTrue } from '../tree/scalars.js';
import { contentsOf } from '../tree/strings.js';
import { lengthCommand } from './get.js';
import {
  type JsonSession,
  jsonCommand,
  KEY_AND_OPTIONAL_PATH,
  KEY_AND_PATH,
  replyIntegers,
  resultsOf,
  type Wanted,
  writes,
} from './session.js';
import { outermost } from './set.js';

export const NUMBERS: Wanted = { fits: isNumber, otherwise: NOT_A_NUMBER };
const STRINGS: Wanted = { fits: isString, otherwise: NOT_A_STRING };
const BOOLEANS: Wanted = { fits: (node) => kindOf(node) === 'boolean', otherwise: NOT_A_BOOLEAN };

const TRUE = keptNode(scalarNode(latin1('true')));
const FALSE = keptNode(scalarNode(latin1('false')));
const EMPTY_STRING = keptNode(scalarNode(latin1('""')));
const INTEGER_ZERO = keptNode(integerNode(0));
const DOUBLE_ZERO = keptNode(scalarNode(latin1('0.0')));
/** The heap that a number takes in a reply that is joined there. */
const TEXT_BYTES = 64;
const TWO_63 = 2 ** 63;

type Operation = (number: Node, operand: Node) => Node;

function add(number: Node, operand: Node): Node {
  if (kindOf(number) === 'integer' && kindOf(operand) === 'integer') {
    const sum = integerSum(integerOf(number) as Count, integerOf(operand) as Count);
    if (sum !== null) return integerNode(sum);
  }
  const sum = Number(numberOf(number)) + Number(numberOf(operand));
  if (!Number.isFinite(sum)) throw ADDITION_OVERFLOW;
  return doubleNode(sum);
}

/** Null beyond 64 bits. */
function integerSum(one: Count, other: Count): Count | null {
  const areSafe = typeof one === 'number' && typeof other === 'number';
  if (areSafe && Number.isSafeInteger(one + other)) return one + other;
  const sum = BigInt(one) + BigInt(other);
  return sum === BigInt.asIntN(64, sum) ? sum : null;
}

/** In doubles, also for integers. A whole product is an integer. */
function multiply(number: Node, operand: Node): Node {
  const product = productOf(number, operand);
  if (!Number.isFinite(product)) throw MULTIPLICATION_OVERFLOW;
  const isWhole = Number.isInteger(product) && product >= -TWO_63 && product < TWO_63;
  return isWhole ? integerNode(BigInt(product)) : doubleNode(product);
}

/** The product of two integers if it needs more than 53 bits, and at most 64. Otherwise null. */
function largeProduct(one: Node, other: Node): Node | null {
  if (Number.isSafeInteger(productOf(one, other))) return null;
  if (kindOf(one) !== 'integer' || kindOf(other) !== 'integer') return null;
  const product = BigInt(numberOf(one)) * BigInt(numberOf(other));
  return product === BigInt.asIntN(64, product) ? integerNode(product) : null;
}

function refuse(): never {
  throw COMMAND_SYNTAX;
}

function arithmeticCommand(
  spec: Pick<ModuleCommandSpec, 'name' | 'summary'>,
  operation: Operation,
) {
  const args = [...KEY_AND_PATH, double('number')];
  const event = spec.name.toLowerCase();
  return jsonCommand(
    { ...spec, arity: 4, ...writes(['access', 'update']), args },
    (call, session) => {
      const operand = readOperand(call, session);
      const root = session.existing(call);
      const path = session.path(call, 2);
      const { places } = session.selectWanted(root, path, NUMBERS);
      const texts = resultsOf(places, NUMBERS, (place) => {
        const exact =
          operation === multiply && !call.mustObey ? largeProduct(place, operand) : null;
        const result = exact ?? operation(place, operand);
        const value = numberOf(result);
        // valkey-json rounds a large product, and stores -0 as an integer.
        if (exact !== null || Object.is(value, -0)) session.propagateEffects();
        session.editor.replace(place, result);
        if (typeof value === 'bigint' && (exact !== null || operation === add))
          return String(value);
        // The reply shows the sign of a zero product, which is not stored.
        return formatSeventeen(operation === multiply ? productOf(place, operand) : Number(value));
      });
      call.heap.reserve(TEXT_BYTES * texts.length);
      session.commit(call, event);
      if (path.isJsonPath) call.reply.latin1(`[${texts.map(String).join(',')}]`);
      else call.reply.latin1(texts.findLast((text) => text !== null) as string);
    },
  );
}

function productOf(one: Node, other: Node): number {
  return Number(numberOf(one)) * Number(numberOf(other));
}

export function readOperand(call: Call, session: JsonSession): Node {
  try {
    const operand = session.value(call, 3);
    if (isNumber(operand)) return shortened(operand);
  } catch (error) {
    if (!(error instanceof Refusal) || isLackOfMemory(error)) throw error;
  }
  throw VALUE_NOT_NUMBER;
}

const strlen = lengthCommand(
  { name: 'JSON.STRLEN', summary: 'Returns the lengths of the matching strings.' },
  STRINGS,
  (node) => contentsOf(node).length,
);

const strappend = jsonCommand(
  {
    name: 'JSON.STRAPPEND',
    arity: -3,
    ...writes(['insert'], ['denyoom', 'fast']),
    args: [...KEY_AND_OPTIONAL_PATH, text('json-string')],
    summary: 'Appends to the matching strings.',
  },
  (call, session) => {
    const root = session.existing(call);
    const path = session.path(call, call.argc === 4 ? 2 : call.argc);
    const { places } = session.selectWanted(root, path, STRINGS);
    const suffix = session.value(call, call.argc - 1);
    if (!isString(suffix)) throw VALUE_NOT_STRING;
    session.checkRoom(call, root, [suffix], places.filter(isString).length);
    const lengths = resultsOf(places, STRINGS, (place) => {
      const halves = [textOf(place).subarray(0, -1), textOf(suffix).subarray(1)];
      const joined = scalarNode(concatParts(halves.map((bytes) => ({ bytes }))));
      session.editor.replace(place, joined);
      const contents = contentsOf(joined);
      // valkey-json cuts both strings at a zero byte.
      if (call.effects.propagates && contents.includes(0)) session.propagateEffects();
      return contents.length;
    });
    session.commit(call, 'json.strappend');
    replyIntegers(call, path, path.isJsonPath ? lengths : lengths.reverse());
  },
  4,
);

const toggle = jsonCommand(
  {
    name: 'JSON.TOGGLE',
    arity: -2,
    ...writes(['access', 'update'], ['denyoom', 'fast']),
    args: KEY_AND_OPTIONAL_PATH,
    summary: 'Negates the matching booleans.',
  },
  (call, session) => {
    const root = session.existing(call);
    const path = session.path(call, 2);
    const { places } = session.lookUp(root, path, BOOLEANS);
    const results = resultsOf(places, BOOLEANS, (place) => {
      session.editor.replace(place, isTrue(place) ? FALSE : TRUE);
      return isTrue(place) ? 0 : 1;
    });
    session.commit(call, 'json.toggle');
    if (path.isJsonPath) replyIntegers(call, path, results);
    else call.reply.latin1(String(session.dialect.legacyResult(results) === 1));
  },
  3,
);

const clear = jsonCommand(
  {
    name: 'JSON.CLEAR',
    arity: -2,
    ...writes(['delete']),
    args: KEY_AND_OPTIONAL_PATH,
    summary: 'Resets the matching values to empty, 0 or false.',
  },
  (call, session) => {
    const root = session.existing(call);
    const { places } = session.select(root, session.path(call, 2), 'read');
    const cleared = outermost(
      call,
      places.filter((place) => session.dialect.clears(place) && !isEmpty(session, place)),
    );
    for (const place of cleared) {
      if (isContainer(place)) session.editor.splice(place, 0, session.blocks.countOf(place));
      else session.editor.replace(place, emptyScalar(session, place));
    }
    session.commit(call, 'json.clear');
    call.reply.integer(cleared.length);
  },
  3,
);

function isEmpty({ blocks }: JsonSession, node: Node): boolean {
  if (isContainer(node)) return blocks.countOf(node) === 0;
  if (isNumber(node)) return numberOf(node) === 0;
  return isString(node) ? textOf(node).length === 2 : !isTrue(node);
}

function emptyScalar(session: JsonSession, place: Place): Node {
  if (!isNumber(place)) return isString(place) ? EMPTY_STRING : FALSE;
  return session.dialect.isValkey && kindOf(place) === 'number' ? DOUBLE_ZERO : INTEGER_ZERO;
}

export const SCALAR_COMMANDS = [
  arithmeticCommand({ name: 'JSON.NUMINCRBY', summary: 'Increments the matching numbers.' }, add),
  arithmeticCommand(
    { name: 'JSON.NUMMULTBY', summary: 'Multiplies the matching numbers.' },
    multiply,
  ),
  // Only Redis has this command, so its dialect implements it.
  {
    ...arithmeticCommand(
      { name: 'JSON.NUMPOWBY', summary: 'Raises the matching numbers to a power.' },
      refuse,
    ),
    only: 'redis' as const,
  },
  strlen,
  strappend,
  toggle,
  clear,
];
