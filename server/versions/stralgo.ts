/** STRALGO LCS, which only Redis 6 has. Redis 7.0 replaced it with LCS. */
import type { RequestArguments } from '../../datatypes/command/arguments.js';
import { command } from '../../datatypes/command/command.js';
import { lcs, readLcsOptions, replyLcs, stringBytes } from '../../datatypes/string/lcs.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { STRALGO_WITHOUT_INPUT } from '../../protocol/refusals/strings.js';

/** The index of KEYS or STRINGS, which two inputs follow; 0 if there is neither. */
function inputsAt(words: RequestArguments): number {
  for (let i = 2; i + 2 < words.argc; i++) {
    if (words.is(i, 'keys') || words.is(i, 'strings')) return i;
  }
  return 0;
}

export const stralgo = command(
  {
    name: 'stralgo',
    group: 'string',
    since: '6.0.0',
    arity: -2,
    flags: ['readonly', 'movablekeys'],
    keys: [{ flags: ['RO', 'access'], begin: 'unknown', find: 'unknown' }],
    complexity: lcs.spec.complexity,
    summary: 'Computes the longest common subsequence of two strings.',
  },
  (call) => {
    if (!call.is(1, 'lcs')) throw SYNTAX_ERROR;
    const at = inputsAt(call);
    const options = readLcsOptions(call, 2, at);
    if (at === 0) throw STRALGO_WITHOUT_INPUT;
    const input = (i: number) =>
      call.is(at, 'keys') ? stringBytes(call, call.read(i)) : call.bytes(i);
    replyLcs(call, input(at + 1), input(at + 2), options);
  },
  {
    findKeys(words) {
      const at = inputsAt(words);
      return words.is(at, 'keys') ? [at + 1, at + 2] : [];
    },
  },
);
