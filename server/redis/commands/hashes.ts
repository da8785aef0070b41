/** The commands for the TTLs of hash fields. Redis takes their options before or after FIELDS, and has other errors. */
import type { Call } from '../../../datatypes/command/call.js';
import type { Command } from '../../../datatypes/command/command.js';
import { isExpiryOption } from '../../../datatypes/command/options.js';
import { HASH_COMMANDS } from '../../../datatypes/hash/commands.js';
import { NONE } from '../../../datatypes/store/arena.js';
import { Type } from '../../../datatypes/store/entry.js';
import { untilZero } from '../../../protocol/bytes/bytes.js';
import { WRONG_TYPE, wrongArity } from '../../../protocol/refusals/common.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { Change } from '../../../protocol/versions.js';
import type { Word, Words } from '../../../protocol/words.js';
import {
  EXPIRE_TIME_MISSING,
  EXPIRE_TIME_NEGATIVE,
  FIELD_COUNT_DIFFERS,
  FIELD_COUNT_NOT_POSITIVE,
  FIELDS_MISPLACED,
  FIELDS_MISSING,
  FIELDS_TOO_FEW,
  FIELDS_TWICE,
  FIELDS_WITHOUT_COUNT,
  INVALID_FIELD_COUNT,
  NUMFIELDS_NOT_POSITIVE,
  onlyOneOf,
  SEVERAL_CONDITIONS,
  unknownArgument,
} from './refusals.js';
import { runAs, usedRedisSyntax, variant, wordsOf } from './variant.js';

/** Options of which a request may have one. */
interface Choice {
  readonly words: readonly string[];
  readonly conflict: Refusal;
  readonly mayRepeat?: boolean;
}

interface Syntax {
  /** The index of the first option. */
  readonly from: number;
  /** The arguments for each field. */
  readonly step: number;
  readonly choices: readonly Choice[];
  readonly badCount: Refusal;
}

const lifetime = (last: string): Choice => ({
  words: ['ex', 'px', 'exat', 'pxat', last.toLowerCase()],
  conflict: onlyOneOf(`EX, PX, EXAT, PXAT or ${last}`),
});

const EXPIRE: Syntax = {
  from: 3,
  step: 1,
  choices: [{ words: ['nx', 'xx', 'gt', 'lt'], conflict: SEVERAL_CONDITIONS, mayRepeat: true }],
  badCount: NUMFIELDS_NOT_POSITIVE,
};
const GET: Syntax = {
  from: 2,
  step: 1,
  choices: [lifetime('PERSIST')],
  badCount: INVALID_FIELD_COUNT,
};
const SET: Syntax = {
  ...GET,
  step: 2,
  choices: [lifetime('KEEPTTL'), { words: ['fnx', 'fxx'], conflict: onlyOneOf('FXX or FNX') }],
};

/** Except in HSETEX, Redis looks at the key before the other arguments. */
function checkType({ buffer, db, keyspace, request }: Call): void {
  const ref = db.peek(buffer, request.starts[1] as number, request.ends[1] as number);
  if (ref !== NONE && keyspace.entries.type(ref) !== Type.hash) throw WRONG_TYPE;
}

/** The index behind the fields whose keyword is argument `at`. */
function endOfFields(call: Call, at: number, syntax: Syntax): number {
  const { badCount, step } = syntax;
  if (syntax === EXPIRE && at + 2 >= call.argc) throw FIELDS_WITHOUT_COUNT;
  if (at + 1 === call.argc) throw wrongArity(syntax === GET ? 'hgetex' : 'hsetex');
  const count = Number(call.bigint(at + 1, badCount));
  if (count < 1 || count >= 2 ** 31) throw badCount;
  if (at + 2 + count * step > call.argc) throw FIELDS_TOO_FEW;
  return at + 2 + count * step;
}

/** The request in the order that Valkey needs; null if it has that. */
function ordered(call: Call, syntax: Syntax): Words | null {
  const chosen = new Map<Choice, Word[]>();
  let [fieldsAt, fieldsEnd, isRepeated] = [0, 0, false];
  let conflict: Refusal | null = null;
  for (let i = syntax.from; i < call.argc; i++) {
    if (call.is(i, 'fields')) {
      if (fieldsAt !== 0) throw FIELDS_TWICE;
      [fieldsAt, fieldsEnd] = [i, endOfFields(call, i, syntax)];
      i = fieldsEnd - 1;
      continue;
    }
    const word = call.word(i);
    const choice = syntax.choices.find(({ words }) => words.includes(word));
    if (choice === undefined) throw unknownArgument(untilZero(call.text(i)));
    const before = chosen.get(choice);
    if (before !== undefined && !(choice.mayRepeat && before[0] === word))
      conflict = choice.conflict;
    // HEXPIRE reports a conflict only if the rest is valid.
    if (conflict !== null && syntax !== EXPIRE) throw conflict;
    isRepeated ||= before !== undefined;
    chosen.set(choice, isExpiryOption(call, i) ? [word, timeAt(call, ++i)] : [word]);
  }
  if (fieldsAt === 0) throw FIELDS_MISSING;
  if (conflict !== null) throw conflict;
  if (fieldsEnd === call.argc && !isRepeated) return null;
  const head = wordsOf(call, 0, syntax.from).concat(...chosen.values());
  return call.wordsAfter(head, fieldsAt, fieldsEnd);
}

function timeAt(call: Call, i: number): Uint8Array {
  if (i === call.argc) throw EXPIRE_TIME_MISSING;
  if (call.bigint(i) < 0n) throw EXPIRE_TIME_NEGATIVE;
  return call.bytes(i);
}

const ANY_ORDER: Change = {
  redisSince: '8.4.0',
  form: {
    title: 'with options after its fields',
    continuesAfter: 'fields',
    error: FIELD_COUNT_DIFFERS,
  },
};

function inAnyOrder(command: Command, syntax: Syntax): Command {
  const run = (call: Call) => {
    if (syntax !== SET) checkType(call);
    if (syntax === EXPIRE) timeAt(call, 2);
    const words = ordered(call, syntax);
    if (words === null) return command.run(call);
    usedRedisSyntax(call);
    runAs(call, command, words);
  };
  return variant(command, run, { changes: [ANY_ORDER] });
}

/** For a command that has only `FIELDS count field ...` after its key. */
function withFieldsOnly(command: Command): Command {
  return variant(command, (call) => {
    checkType(call);
    if (!call.is(2, 'fields')) throw FIELDS_MISPLACED;
    const count = Number(call.bigint(3, FIELD_COUNT_NOT_POSITIVE));
    if (count < 1) throw FIELD_COUNT_NOT_POSITIVE;
    if (count !== call.argc - 4) throw FIELD_COUNT_DIFFERS;
    command.run(call);
  });
}

const named = (names: string) =>
  HASH_COMMANDS.filter(({ spec }) => names.split(' ').includes(spec.name));

export const FIELD_COMMANDS: readonly Command[] = [
  ...named('hexpire hpexpire hexpireat hpexpireat').map((one) => inAnyOrder(one, EXPIRE)),
  ...named('hgetex').map((one) => inAnyOrder(one, GET)),
  ...named('hsetex').map((one) => inAnyOrder(one, SET)),
  ...named('httl hpttl hexpiretime hpexpiretime hpersist hgetdel').map(withFieldsOnly),
];
