/**
 * Finds passwords in requests, so that logs and pages do not show them.
 *
 * `SECRETS` has Valkey's rules, for MONITOR and the command log. They need a command that is known and well-formed. A
 * request in a failed test, or one that is typed, often is neither: `passwordsIn` looks at the same commands by their
 * words alone, and rather takes a word too many.
 */

/**
 * Returns the indexes of the secret words of a request.
 *
 * @param words - In lower case.
 * @param isSensitive - Whether the value of a configuration parameter is secret.
 */
type SecretRule = (words: readonly string[], isSensitive: (name: string) => boolean) => number[];

const indexes = (words: readonly string[], isTaken: (i: number) => boolean) =>
  [...words.keys()].filter(isTaken);

const allFrom = (first: number) => (words: readonly string[]) => indexes(words, (i) => i >= first);

/** The rules by the full names of their commands. */
export const SECRETS: ReadonlyMap<string, SecretRule> = new Map<string, SecretRule>([
  ['auth', allFrom(1)],
  ['acl|setuser', allFrom(2)],
  ['acl|getuser', allFrom(2)],
  ['acl|deluser', allFrom(2)],
  // A password among the rules of a role is refused, but is a password all the same.
  ['acl|setrole', allFrom(2)],
  ['hello', secretsOfHello],
  ['migrate', secretsOfMigrate],
  ['cluster|migrateslots', (words) => allFrom(words.indexOf('auth', 2) + 1 || words.length)(words)],
  [
    'config|set',
    (words, isSensitive) =>
      indexes(words, (i) => i > 2 && i % 2 === 1 && isSensitive(words[i - 1] ?? '')),
  ],
]);

/** The two arguments after each AUTH. A client may be named `auth`, and the version may have been forgotten. */
function secretsOfHello(words: readonly string[]): number[] {
  const secret: number[] = [];
  for (let i = 1; i < words.length; i++) {
    if (words[i] === 'setname') i++;
    else if (words[i] === 'auth') secret.push(++i, ++i);
  }
  return secret;
}

/** The indexes of the arguments that follow AUTH and AUTH2. After KEYS all arguments are keys. */
function secretsOfMigrate(words: readonly string[]): number[] {
  const secret: number[] = [];
  for (let i = 6; i < words.length && words[i] !== 'keys'; i++) {
    if (words[i] === 'auth') secret.push(++i);
    else if (words[i] === 'auth2') secret.push(++i, ++i);
  }
  return secret;
}

/** The commands that may have a password. The last two pass on settings of which Valkey hides none. */
const WITH_PASSWORDS: ReadonlySet<string | undefined> = new Set([
  ...[...SECRETS.keys()].map((name) => name.split('|')[0]),
  'sentinel',
  'module',
]);
/** The subcommands that name parameters without values, and so have no secrets. */
const READING = /^(config (get|info)|sentinel config get) /;
/** The subcommands that have a request as their arguments. */
const WITH_REQUEST = /^(acl dryrun|command getkeys\w*) /;

/** The indexes of the words that may be, or hold, a password, in ascending order. */
export function passwordsIn(words: readonly string[]): number[] {
  const name = words[0]?.toLowerCase() ?? '';
  if (!WITH_PASSWORDS.has(name) && name !== 'command' && !name.includes(' ')) return [];
  const lower = words.map((word) => word.toLowerCase());
  // Several words may have been sent as one by mistake.
  const split = lower.flatMap((word, i) =>
    (i < 2 ? word.split(' ') : [word]).map((part) => ({ part, i })),
  );
  const found = passwordsAmong(split.map(({ part }) => part));
  return [...new Set(split.filter((_, at) => found.has(at)).map(({ i }) => i))];
}

function passwordsAmong(words: readonly string[]): Set<number> {
  const [name = ''] = words;
  const start = `${words.slice(0, 3).join(' ')} `;
  if (WITH_REQUEST.test(start)) {
    const first = name === 'acl' ? 3 : 2;
    return new Set(passwordsIn(words.slice(first)).map((i) => i + first));
  }
  const hasOptions = WITH_PASSWORDS.has(name) && !READING.test(start);
  const isPassword = (word: string, i: number) => {
    if (name === 'auth') return i > 0;
    if (name === 'acl') return isPasswordRule(word);
    if (!hasOptions) return false;
    const hasUser = words[i - 2] === (name === 'migrate' ? 'auth2' : 'auth');
    return hasUser || /(auth2?|pass|password|token)$/.test(words[i - 1] ?? '');
  };
  return new Set(words.flatMap((word, i) => (isPassword(word, i) ? [i] : [])));
}

/** Whether a rule of ACL SETUSER, or a selector with rules, has a password or its hash. */
export function isPasswordRule(rule: string): boolean {
  return /(^|[ (])[<>#!]/.test(rule);
}
