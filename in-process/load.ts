/** Writes plain values to keys: see plain-values.ts. */

import type {
  PendingEntry,
  PlainData,
  PlainHash,
  PlainValue,
  StreamEntry,
  StreamGroup,
  StreamState,
} from '../api/index.js';
import { ReplyError } from '../protocol/reply-decoder.js';
import type { RequestArgument } from '../protocol/request-writer.js';
import {
  A_DURATION,
  A_NUMBER,
  A_STRING,
  A_TEXT,
  AN_ARRAY,
  AN_OBJECT,
  check,
  checkOptions,
  failure,
  isMap,
  isPlainObject,
  isSet,
  type Requirement,
  type Requirements,
  wholeNumber,
} from '../runtime/checks.js';
import type { InternalClient } from './internal-client.js';
import { type BloomValue, type JsonValue, moduleTypeOf, type Serialized } from './module-values.js';
import { Expiring, PathHash, Stream } from './plain-values.js';
import { ruleCommands, SeriesValue } from './series-value.js';

/** Larger values are written by several commands. */
const MAX_ARGUMENTS = 1000;

type Command = readonly RequestArgument[];

/** The types that a server has, as TYPE names them. */
interface Types {
  readonly typeNames: readonly string[];
}

const A_KEYS_VALUE: Requirement = {
  what: `${A_TEXT.what}, an array, Set, Map or plain object, stream(...), pathHash(...), json(...), bloom(...), series(...) or expiring(...)`,
  fits: (value) =>
    A_TEXT.fits(value) ||
    Array.isArray(value) ||
    isSet(value) ||
    isMap(value) ||
    isPlainObject(value) ||
    value instanceof Stream ||
    value instanceof PathHash ||
    moduleTypeOf(value) !== undefined ||
    value instanceof Expiring,
};
const A_COUNT = wholeNumber(0);
const A_COUNT_OR_NULL: Requirement = {
  what: `${A_COUNT.what}, or null`,
  fits: (value) => value === null || A_COUNT.fits(value),
};

const ENTRY: Requirements<StreamEntry> = {
  id: A_STRING,
  fields: {
    what: 'a plain object, or an array of pairs',
    fits: (value) => isPlainObject(value) || Array.isArray(value),
  },
};
const STATE: Requirements<StreamState> = {
  lastId: A_STRING,
  entriesAdded: A_COUNT,
  maxDeletedId: A_STRING,
  groups: AN_OBJECT,
};
const GROUP: Requirements<StreamGroup> = {
  lastDeliveredId: A_STRING,
  entriesRead: A_COUNT_OR_NULL,
  consumers: AN_ARRAY,
  pending: AN_ARRAY,
};
const PENDING: Requirements<PendingEntry> = {
  id: A_STRING,
  consumer: A_STRING,
  deliveredAtMs: A_COUNT,
  deliveries: A_COUNT,
};

/**
 * Replaces the values of these keys. Other keys stay as they are. If a value is invalid, no key changes.
 *
 * @throws {TypeError} When a value is not one of those in plain-values.ts.
 */
export function load(client: InternalClient, data: PlainData): void {
  for (const command of commandsFor(client, data)) {
    const reply = client.runAll(command);
    // BF.INSERT tells of an item that does not fit in its array of results.
    if (Array.isArray(reply) && reply.at(-1) instanceof ReplyError) throw reply.at(-1);
  }
}

/** @throws {TypeError} When `load` would refuse the data. */
export function checkData(server: Types, data: PlainData): void {
  commandsFor(server, data);
}

function commandsFor({ typeNames }: Types, data: PlainData): Command[] {
  check('load data', 'the keys and their values', AN_OBJECT, data);
  const commands: Command[] = [];
  const moduleValues: [key: string, value: unknown][] = [];
  // For a large object, `Object.entries` takes several times as long.
  for (const key of Object.keys(data)) {
    const value = data[key] as PlainValue;
    const inner = value instanceof Expiring ? value.value : value;
    const type = moduleTypeOf(inner);
    if (type !== undefined && !typeNames.includes(type)) {
      throw new TypeError(
        `Cannot load key ${key}: the server has no type ${type}. Start it with the option \`modules\``,
      );
    }
    if (type !== undefined) moduleValues.push([key, inner]);
    const creating = commandsOf(key, value);
    // SET replaces a value of any type.
    if (!A_TEXT.fits(inner)) commands.push(['DEL', key]);
    for (const command of creating) commands.push(command);
  }
  for (const command of ruleCommands(moduleValues)) commands.push(command);
  return commands;
}

/** The commands that create a key with this value. */
function commandsOf(key: string, value: PlainValue): Command[] {
  if (A_TEXT.fits(value)) return [['SET', key, value as RequestArgument]];
  check(`load key ${key}`, 'its value', A_KEYS_VALUE, value);
  if (value instanceof Expiring) {
    return [...commandsOf(key, value.value), ['PEXPIRE', key, spanOf(key, value)]];
  }
  if (Array.isArray(value)) {
    return inParts(
      ['RPUSH', key],
      value.map((item) => textOf(key, 'an item', item)),
    );
  }
  if (isSet(value)) {
    return inParts(
      ['SADD', key],
      [...value].map((member) => textOf(key, 'a member', member)),
    );
  }
  if (isMap(value)) return inParts(['ZADD', key], scoresAndMembers(key, value));
  if (value instanceof Stream) return [...streamCommands(key, value)];
  if (value instanceof PathHash) return pathHashCommands(key, value);
  if (value instanceof SeriesValue) return value.commandsFor(key);
  if (moduleTypeOf(value) !== undefined)
    return [(value as JsonValue | BloomValue | Serialized).commandFor(key)];
  return hashCommands(key, value as PlainHash);
}

/** @param name - The part of the key's value, for the error message. */
function textOf(key: string, name: string, text: unknown): RequestArgument {
  if (!A_TEXT.fits(text)) throw failure(`load key ${key}`, name, A_TEXT, text);
  return text as RequestArgument;
}

function spanOf(key: string, { afterMs }: Expiring<unknown>): number {
  check(`load key ${key}`, 'the time until it expires', A_DURATION, afterMs);
  return Math.ceil(afterMs);
}

/** Splits arguments among commands. Each gets an even number, so that pairs such as score and member stay together. */
function inParts(command: Command, args: Command): Command[] {
  const commands: Command[] = [];
  for (let i = 0; i < args.length; i += MAX_ARGUMENTS) {
    commands.push(command.concat(args.slice(i, i + MAX_ARGUMENTS)));
  }
  return commands;
}

function scoresAndMembers(key: string, value: ReadonlyMap<unknown, unknown>): RequestArgument[] {
  const args: RequestArgument[] = [];
  for (const [member, score] of value) {
    const text = textOf(key, 'a member', member);
    if (!A_NUMBER.fits(score)) throw failure(`load key ${key}`, 'a score', A_NUMBER, score);
    args.push(String(score), text);
  }
  return args;
}

function hashCommands(key: string, hash: PlainHash): Command[] {
  const pairs: RequestArgument[] = [];
  const expiries: Command[] = [];
  for (const field of Object.keys(hash)) {
    const value = hash[field];
    const expires = value instanceof Expiring;
    pairs.push(field, textOf(key, `field ${field}`, expires ? value.value : value));
    if (expires) expiries.push(['HPEXPIRE', key, spanOf(key, value), 'FIELDS', 1, field]);
  }
  return inParts(['HSET', key], pairs).concat(expiries);
}

function pathHashCommands(key: string, { paths }: PathHash): Command[] {
  return [...paths].flatMap(([path, fields]) => {
    check(`load key ${key}`, 'the fields of a path', ENTRY.fields, fields);
    const command = ['PHSET', key, textOf(key, 'a path', path), 'FIELDS'];
    return inParts([], fieldsOf(key, fields)).map((part) => [...command, part.length / 2, ...part]);
  });
}

function* streamCommands(key: string, { entries, state }: Stream): Generator<Command> {
  const action = `load key ${key}`;
  check(action, 'the entries', AN_ARRAY, entries);
  checkOptions(action, state, STATE);
  // Creates an empty stream: XADD could only create one with an entry.
  yield ['XGROUP', 'CREATE', key, '-', '0', 'MKSTREAM'];
  yield ['XGROUP', 'DESTROY', key, '-'];
  for (const entry of entries) {
    checkOptions(action, entry, ENTRY, ['id', 'fields']);
    yield ['XADD', key, entry.id, ...fieldsOf(key, entry.fields)];
  }
  const { lastId, entriesAdded = entries.length, maxDeletedId, groups = {} } = state;
  const last = lastId ?? entries.at(-1)?.id;
  if (last !== undefined) {
    const deleted = maxDeletedId === undefined ? [] : ['MAXDELETEDID', maxDeletedId];
    yield ['XSETID', key, last, 'ENTRIESADDED', entriesAdded, ...deleted];
  }
  for (const [name, group] of Object.entries(groups)) yield* groupCommands(key, name, group);
}

function fieldsOf(key: string, fields: StreamEntry['fields']): RequestArgument[] {
  const pairs = Array.isArray(fields) ? fields : Object.entries(fields);
  return pairs.flat().map((text) => textOf(key, 'a field', text));
}

function* groupCommands(key: string, name: string, group: StreamGroup): Generator<Command> {
  const action = `load key ${key}`;
  checkOptions(action, group, GROUP, ['lastDeliveredId', 'entriesRead', 'consumers', 'pending']);
  const read = group.entriesRead === null ? [] : ['ENTRIESREAD', group.entriesRead];
  yield ['XGROUP', 'CREATE', key, name, group.lastDeliveredId, ...read];
  for (const consumer of group.consumers) {
    yield ['XGROUP', 'CREATECONSUMER', key, name, textOf(key, 'a consumer', consumer)];
  }
  for (const one of group.pending) {
    checkOptions(action, one, PENDING, ['id', 'consumer', 'deliveredAtMs', 'deliveries']);
    const given = ['TIME', one.deliveredAtMs, 'RETRYCOUNT', one.deliveries, 'FORCE', 'JUSTID'];
    yield ['XCLAIM', key, name, one.consumer, 0, one.id, ...given];
  }
}
