/** Finds secret arguments, such as passwords, which the command log and MONITOR must not show. */
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { SECRETS } from '../../protocol/passwords.js';
import type { Request } from '../../protocol/request.js';
import { PARAMETERS, parameterNamed } from '../config/parameters/table.js';
import type { CommandEntry } from './table.js';

/** The rules look for options and names of parameters, which are all shorter. */
const MAX_WORD_BYTES = 100;
/** Further arguments count as secret without a look: as strings, millions would fill V8's heap. */
const MAX_WORDS = 16_384;

/** The indexes of secret arguments. */
export type SecretArguments = Pick<Set<number>, 'has'>;

/** Null when there are none. */
export function secretArguments(entry: CommandEntry, request: Request): SecretArguments | null {
  const rule = SECRETS.get(entry.fullName);
  if (rule === undefined) return null;
  const words = Array.from({ length: Math.min(request.argc, MAX_WORDS) }, (_, i) => {
    const word = request.argument(i);
    return word.length > MAX_WORD_BYTES ? '' : toLatin1(word, 0, word.length).toLowerCase();
  });
  const secret = new Set(rule(words, isSensitive));
  if (request.argc > MAX_WORDS) return { has: (i) => i >= MAX_WORDS || secret.has(i) };
  return secret.size > 0 ? secret : null;
}

function isSensitive(word: string): boolean {
  const name = parameterNamed(word);
  return name !== undefined && PARAMETERS.get(name)?.sensitive === true;
}
