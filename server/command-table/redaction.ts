/** Finds secret arguments, such as passwords, which the command log and MONITOR must not show. */
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { SECRETS } from '../../protocol/passwords.js';
import type { Request } from '../../protocol/request.js';
import { PARAMETERS, parameterNamed } from '../config/parameters/table.js';
import type { CommandEntry } from './table.js';

/** The rules look for options and names of parameters, which are all shorter. */
const MAX_WORD_BYTES = 100;

/** The indexes of secret arguments; null when there are none. */
export function secretArguments(entry: CommandEntry, request: Request): Set<number> | null {
  const rule = SECRETS.get(entry.fullName);
  if (rule === undefined) return null;
  const words = Array.from({ length: request.argc }, (_, i) => {
    const word = request.argument(i);
    return word.length > MAX_WORD_BYTES ? '' : toLatin1(word, 0, word.length).toLowerCase();
  });
  const secret = rule(words, isSensitive);
  return secret.length > 0 ? new Set(secret) : null;
}

function isSensitive(word: string): boolean {
  const name = parameterNamed(word);
  return name !== undefined && PARAMETERS.get(name)?.sensitive === true;
}
