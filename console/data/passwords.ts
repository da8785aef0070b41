/**
 * Finds passwords in a request by its words alone.
 *
 * MONITOR's rules need a command that is known and well-formed. A request in a failed test, or one that is typed, often
 * is neither, so these rules rather take a word too many.
 */

/** The commands that may have a password after an option or the name of a parameter. */
const WITH_OPTIONS = /^(hello|migrate|cluster|config|sentinel|module)$/;
/** Their subcommands that name parameters without values. */
const READING = /^(config (get|info)|sentinel config get) /;
/** The subcommands that have a request as their arguments. */
const WITH_REQUEST = /^(acl dryrun|command getkeys\w*) /;

/** The indexes of the words that may be, or hold, a password, in ascending order. */
export function passwordsIn(words: readonly string[]): number[] {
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
  const hasOptions = WITH_OPTIONS.test(name) && !READING.test(start);
  const isPassword = (word: string, i: number) => {
    if (name === 'auth') return i > 0;
    if (name === 'acl') return isPasswordRule(word);
    if (!hasOptions) return false;
    const hasUser = words[i - 2] === (name === 'migrate' ? 'auth2' : 'auth');
    return hasUser || /(auth2?|pass|password)$/.test(words[i - 1] ?? '');
  };
  return new Set(words.flatMap((word, i) => (isPassword(word, i) ? [i] : [])));
}

/** Whether a rule of ACL SETUSER, or a selector with rules, has a password or its hash. */
export function isPasswordRule(rule: string): boolean {
  return /(^|[ (])[<>#!]/.test(rule);
}
