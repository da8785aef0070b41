/** Finds secret arguments, such as passwords, which the command log and MONITOR must not show. */
import { equalsIgnoreCase, toLatin1 } from '../../protocol/bytes/bytes.js';
import type { Request } from '../../protocol/request.js';
import { PARAMETERS, parameterNamed } from '../config/parameters/table.js';
import type { CommandEntry } from './table.js';

/** The indexes of secret arguments; null when there are none. */
export function secretArguments(entry: CommandEntry, request: Request): Set<number> | null {
  switch (entry.fullName) {
    case 'auth':
      return from(1, request);
    // A password among the rules of a role is refused, but is a password all the same.
    case 'acl|setrole':
    case 'acl|setuser':
    case 'acl|getuser':
    case 'acl|deluser':
      return from(2, request);
    case 'hello':
      return secretsOfHello(request);
    case 'cluster|migrateslots':
      return afterWord(request, 2, 'auth');
    case 'migrate':
      return secretsOfMigrate(request);
    case 'config|set':
      return sensitiveSettings(request);
    default:
      return null;
  }
}

function from(first: number, { argc }: Request): Set<number> | null {
  return argc > first ? new Set(Array.from({ length: argc - first }, (_, i) => first + i)) : null;
}

function isWord({ bytes, ends, starts }: Request, i: number, word: string): boolean {
  return equalsIgnoreCase(bytes, starts[i] as number, ends[i] as number, word);
}

/** All arguments after an option word, which is searched from argument `first` on. */
function afterWord(request: Request, first: number, word: string): Set<number> | null {
  for (let i = first; i < request.argc; i++)
    if (isWord(request, i, word)) return from(i + 1, request);
  return null;
}

/** The two arguments after each AUTH. A client may be named `auth`, and the version may have been forgotten. */
function secretsOfHello(request: Request): Set<number> | null {
  const secret = new Set<number>();
  for (let i = 1; i < request.argc; i++) {
    if (isWord(request, i, 'setname')) i++;
    else if (isWord(request, i, 'auth')) secret.add(++i).add(++i);
  }
  return secret.size > 0 ? secret : null;
}

/** What follows AUTH and AUTH2. After KEYS all arguments are keys. */
function secretsOfMigrate(request: Request): Set<number> | null {
  const secret = new Set<number>();
  for (let i = 6; i < request.argc; i++) {
    if (isWord(request, i, 'keys')) break;
    const count = isWord(request, i, 'auth') ? 1 : isWord(request, i, 'auth2') ? 2 : 0;
    for (const last = i + count; i < last; ) secret.add(++i);
  }
  return secret.size > 0 ? secret : null;
}

function sensitiveSettings(request: Request): Set<number> | null {
  const secret = new Set<number>();
  for (let i = 2; i + 1 < request.argc; i += 2) {
    const [start, end] = [request.starts[i] as number, request.ends[i] as number];
    const name = parameterNamed(toLatin1(request.bytes, start, end));
    if (name !== undefined && PARAMETERS.get(name)?.sensitive) secret.add(i + 1);
  }
  return secret.size > 0 ? secret : null;
}
