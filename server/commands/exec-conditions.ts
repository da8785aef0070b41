/** The conditions of EXEC: `IFEQ key value`, `IFNE key value`, `NX key` and `XX key`, in any number. */
import { ArgumentList } from '../../datatypes/command/argument-list.js';
import type { RequestArguments } from '../../datatypes/command/arguments.js';
import type { Call } from '../../datatypes/command/call.js';
import { NONE } from '../../datatypes/store/arena.js';
import { Type } from '../../datatypes/store/entry.js';
import { equalsArgument } from '../../datatypes/string/value.js';
import { INVALID_EXEC_CONDITION, transactionRefused } from '../../protocol/refusals/commands.js';
import { WRONG_TYPE } from '../../protocol/refusals/common.js';
import { block, keyArg, oneOf, text } from '../../protocol/spec.js';

export const CONDITION_ARGUMENTS = oneOf(
  'condition',
  [
    block('ifeq', [keyArg(), text('value')], { token: 'IFEQ' }),
    block('ifne', [keyArg(), text('value')], { token: 'IFNE' }),
    keyArg('nonexisting-key', { token: 'NX' }),
    keyArg('existing-key', { token: 'XX' }),
  ],
  { optional: true, multiple: true, since: '9.2.0' },
);

const comparesValue = (call: RequestArguments, i: number) =>
  call.is(i, 'ifeq') || call.is(i, 'ifne');

/** The index of each condition's key, which follows its keyword; null if the list is malformed. */
export function conditionKeys(call: RequestArguments): ArgumentList | null {
  const keys = new ArgumentList();
  let i = 1;
  while (i < call.argc) {
    keys.push(i + 1);
    if (comparesValue(call, i)) i += 3;
    else if (call.is(i, 'nx') || call.is(i, 'xx')) i += 2;
    else return null;
  }
  return i === call.argc ? keys : null;
}

/**
 * Tests the conditions from the left, up to the first that fails.
 *
 * @throws {Refusal} EXECABORT for a malformed list, or a comparison with a key that is no string.
 */
export function conditionsHold(call: Call): boolean {
  const keys = conditionKeys(call);
  if (keys === null) throw transactionRefused(INVALID_EXEC_CONDITION);
  for (const keyAt of keys) if (!holds(call, keyAt)) return false;
  return true;
}

/** The lookup counts no hit, and sends no event of a miss. */
function holds(call: Call, keyAt: number): boolean {
  const ref = call.db.peek(call.buffer, call.start(keyAt), call.end(keyAt));
  const exists = ref !== NONE;
  if (!comparesValue(call, keyAt - 1)) return exists === call.is(keyAt - 1, 'xx');
  if (exists && call.keyspace.entries.type(ref) !== Type.string) {
    throw transactionRefused(WRONG_TYPE);
  }
  return (exists && equalsArgument(call, ref, keyAt + 1)) === call.is(keyAt - 1, 'ifeq');
}
