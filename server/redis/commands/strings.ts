/** Redis' commands for strings: DIGEST, the conditions of SET and DELEX, and the further operations of BITOP. */
import { bitop, readSources } from '../../../datatypes/bitmap/bitop.js';
import { type Call, EventClass } from '../../../datatypes/command/call.js';
import { type Command, command } from '../../../datatypes/command/command.js';
import { isExpiryOption } from '../../../datatypes/command/options.js';
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { NEVER, Type, type ValueView } from '../../../datatypes/store/entry.js';
import { deleteKey, delex, set } from '../../../datatypes/string/commands.js';
import { asString, equalsArgument } from '../../../datatypes/string/value.js';
import { msetex } from '../../../datatypes/string/with-expiry.js';
import { SYNTAX_ERROR, wrongArity } from '../../../protocol/refusals/common.js';
import { INVALID_NUMKEYS } from '../../../protocol/refusals/strings.js';
import { key, keyArg, oneOf, text, word } from '../../../protocol/spec.js';
import {
  BAD_CONDITION,
  BAD_DIGEST,
  CONDITION_NEEDS_STRING,
  needsTwoSources,
  PAIRS_MISSING,
} from './refusals.js';
import { choicesWith, runAs, usedRedisSyntax, variant, wordsOf } from './variant.js';
import { xxh3 } from './xxh3.js';

const CONDITIONS = ['ifeq', 'ifne', 'ifdeq', 'ifdne'] as const;
type Condition = (typeof CONDITIONS)[number];

const conditionAt = (call: Call, i: number) => CONDITIONS.find((one) => call.is(i, one));
const conditionArg = (name: Condition) =>
  text(`${name}-value`, { token: name.toUpperCase(), redisSince: '8.4.0' });

function digestOf(call: Call, ref: Ref): string {
  const { bytes, start, end } = call.db.stringAt(ref);
  return xxh3(bytes.subarray(start, end));
}

/** Whether a string meets the condition whose operand is argument `i`. */
function holds(call: Call, ref: Ref, condition: Condition, i: number): boolean {
  const wantsEqual = condition.endsWith('eq');
  if (!condition.startsWith('ifd')) return equalsArgument(call, ref, i) === wantsEqual;
  if (call.length(i) !== 16) throw BAD_DIGEST;
  return (digestOf(call, ref) === call.text(i).toLowerCase()) === wantsEqual;
}

const digest = command(
  {
    name: 'digest',
    group: 'string',
    since: '8.4.0',
    redisSince: '8.4.0',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg()],
    complexity: 'O(N) for a string of N bytes.',
    summary: 'Returns the XXH3 hash of a string.',
  },
  (call) => {
    const ref = asString(call, call.read(1));
    if (ref === NONE) call.reply.nil();
    else call.reply.latin1(digestOf(call, ref));
  },
);

/** Valkey's SET does the work, with its condition left out, or replaced by one that fails. */
function setIf(call: Call): void {
  const words = wordsOf(call, 0, 3);
  let [condition, operandAt] = [null as Condition | null, 0];
  for (let i = 3; i < call.argc; i++) {
    const found = i + 1 < call.argc ? conditionAt(call, i) : undefined;
    if (found === undefined) {
      const hasTime = isExpiryOption(call, i);
      if (hasTime ? i + 1 === call.argc : !call.is(i, 'get') && !call.is(i, 'keepttl'))
        throw SYNTAX_ERROR;
      words.push(...wordsOf(call, i, i + (hasTime ? 2 : 1)));
      if (hasTime) i++;
    } else if (condition !== null && condition !== found) throw SYNTAX_ERROR;
    else [condition, operandAt] = [found, ++i];
  }
  if (condition === null) throw SYNTAX_ERROR;
  const ref = asString(call, call.write(1));
  const isMet = ref === NONE ? condition.endsWith('ne') : holds(call, ref, condition, operandAt);
  if (!isMet) words.splice(3, 0, ref === NONE ? 'XX' : 'NX');
  usedRedisSyntax(call);
  runAs(call, set, words);
}

function setOfRedis(call: Call): void {
  try {
    set.run(call);
  } catch (error) {
    if (error !== SYNTAX_ERROR) throw error;
    setIf(call);
  }
}

function deleteIf(call: Call): void {
  if (call.argc !== 2 && call.argc !== 4) throw wrongArity('delex');
  const ref = call.write(1);
  if (ref === NONE) return call.reply.integer(0);
  if (call.argc === 4) {
    if (call.keyspace.entries.type(ref) !== Type.string) throw CONDITION_NEEDS_STRING;
    const condition = conditionAt(call, 2);
    if (condition === undefined) throw BAD_CONDITION;
    if (!holds(call, ref, condition, 3)) return call.reply.integer(0);
  }
  usedRedisSyntax(call);
  deleteKey(call);
  call.reply.integer(1);
}

function msetexOfRedis(call: Call): void {
  const count = call.int(1, INVALID_NUMKEYS);
  if (count < 2 ** 31 && 2 + 2 * count > call.argc) throw PAIRS_MISSING;
  msetex.run(call);
}

/** From the bits of the first source, those that any other has, and those that several others have. */
type Combine = (first: number, any: number, several: number) => number;

const OPERATIONS = new Map<string, Combine>([
  ['diff', (first, any) => first & ~any],
  ['diff1', (first, any) => any & ~first],
  ['andor', (first, any) => first & any],
  ['one', (first, any, several) => (first ^ any) & ~several],
]);
const PIECE_BYTES = 16 * 1024;

function combined(
  combine: Combine,
  [first, ...others]: readonly ValueView[],
  length: number,
): Buffer {
  const result = Buffer.alloc(length);
  if (first !== undefined) result.set(first.bytes.subarray(first.start, first.end));
  const [any, several] = [new Uint8Array(PIECE_BYTES), new Uint8Array(PIECE_BYTES)];
  let sources = others;
  for (let done = 0; done < length; done += PIECE_BYTES) {
    sources = sources.filter((source) => source.length > done);
    for (const { bytes, start, end } of sources) {
      const piece = bytes.subarray(start + done, Math.min(start + done + PIECE_BYTES, end));
      for (let i = 0; i < piece.length; i++) {
        several[i] = (several[i] as number) | ((any[i] as number) & (piece[i] as number));
        any[i] = (any[i] as number) | (piece[i] as number);
      }
    }
    const out = result.subarray(done, done + PIECE_BYTES);
    for (let i = 0; i < out.length; i++) {
      out[i] = combine(out[i] as number, any[i] as number, several[i] as number);
    }
    any.fill(0);
    several.fill(0);
  }
  return result;
}

function bitopOfRedis(call: Call): void {
  const name = call.word(1);
  const combine = OPERATIONS.get(name);
  if (combine === undefined) return bitop.run(call);
  if (name !== 'one' && call.argc === 4) throw needsTwoSources(name.toUpperCase());
  const sources = readSources(call);
  const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
  const { buffer, db, effects } = call;
  const [start, end] = [call.start(2), call.end(2)];
  usedRedisSyntax(call);
  if (length > 0) {
    const result = combined(combine, sources, length);
    db.setString(buffer, start, end, result, 0, length, NEVER, false);
    call.changed(2, EventClass.string, 'set');
    effects.propagateAs(['SET', call.bytes(2), result]);
  } else if (db.delete(buffer, start, end)) {
    call.changed(2, EventClass.generic, 'del');
    effects.propagateAs(['DEL', call.bytes(2)]);
  }
  call.reply.integer(length);
}

export const STRING_COMMANDS: readonly Command[] = [
  digest,
  variant(msetex, msetexOfRedis),
  {
    ...variant(
      set,
      setOfRedis,
      choicesWith(set, 'condition', conditionArg('ifdeq'), conditionArg('ifdne')),
    ),
    hasBoundedTime: false,
  },
  {
    ...variant(delex, deleteIf, {
      arity: -2,
      args: [keyArg(), oneOf('condition', CONDITIONS.map(conditionArg), { optional: true })],
      summary: 'Deletes a key, optionally only if its value or its digest meets a condition.',
    }),
    hasBoundedTime: false,
  },
  variant(
    bitop,
    bitopOfRedis,
    choicesWith(
      bitop,
      'operation',
      ...[...OPERATIONS.keys()].map((name) => word(name.toUpperCase(), { redisSince: '8.2.0' })),
    ),
  ),
];
