/** Compose's variables: `.env` files, and references such as `${NAME:-default}`. */
import { countText, MAX_BYTES, readSmallFile, unreadable } from './small-files.js';

/** A value from outside the Compose file. */
export interface OutsideValue {
  readonly value: string;
  /** The name of its variable. */
  readonly env?: string;
  /** The file that has that variable, or whose text it is. */
  readonly path?: string;
}

export type ComposeVariables = ReadonlyMap<string, OutsideValue>;

/** Stands for text that is known only when the container runs. */
export const UNKNOWN = '__known_at_runtime__';

/** A comment, a name alone, or a name with a value in single quotes, in double quotes, or without any. */
const STATEMENT =
  /#.*|(?=\S)(?:export[ \t]+)?([^=:\n]*)(?:[=:][ \t]*(?:'((?:\\[\s\S]|[^'\\])*)'|"((?:\\[\s\S]|[^"\\])*)"|(.*)))?/g;
/** With `format: raw`, a value is never quoted or interpolated. */
const RAW_STATEMENT = /^[ \t]*(?=[^#\s])([^=\n]*)(?:=(.*))?$/gm;
const NAME = /^[\p{L}\p{N}_.[\]\t-]*$/u;
const ESCAPES = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', $: '$$' };

/**
 * The `dotenv` package and `util.parseEnv` would change passwords: unlike Compose, they end a value at any `#`. They
 * also do not tell which values had single quotes, and must not be interpolated.
 *
 * @param variables - Those of earlier files, to which this adds.
 * @param outer - Takes priority in references, and gives the value of a name alone.
 * @returns The error for the first line that Compose rejects. Such a line never replaces a variable.
 */
export function readEnvFile(
  path: string,
  variables: Map<string, OutsideValue>,
  outer: (name: string) => string | undefined,
  syntax: 'compose' | 'raw' | 'dotenv' = 'compose',
): Error | undefined {
  const isRaw = syntax === 'raw';
  const text = readSmallFile(path);
  const lookUp = (name: string) => outer(name) ?? variables.get(name)?.value;
  let rejection: Error | undefined;
  for (const statement of text.matchAll(isRaw ? RAW_STATEMENT : STATEMENT)) {
    const [all, start, literal, quoted, bare] = statement;
    if (start === undefined) continue;
    // The text of the line may be a password.
    const reject = (reason: string) => {
      rejection ??= unreadable(
        path,
        `line ${text.slice(0, statement.index).split('\n').length}: ${reason}`,
      );
    };
    const isNamed = isRaw ? /^\S+$/.test(start) : NAME.test(start.trim());
    const isUnfinished = !isRaw && all === start && statement.index + all.length === text.length;
    if (!isNamed && !(isUnfinished && NAME.test(start.replaceAll(' ', ''))))
      reject('expected NAME=value, or a comment after #');
    if (/^["']/.test(bare ?? '')) reject('its quote is never closed');
    // A shell may load a line such as `declare -x NAME=value`.
    const env = isNamed
      ? start.trim()
      : (start
          .trim()
          .split(/[^\w.]/)
          .at(-1) as string);
    if (env === '' || (!isNamed && variables.has(env))) continue;
    const template = quoted === undefined ? bare?.replace(/ #.*/, '').trim() : unescaped(quoted);
    const given = isRaw ? literal : literal?.replaceAll("\\'", "'");
    const value =
      template === undefined
        ? (given ?? outer(env))
        : interpolate(
            syntax === 'dotenv' ? withLiterals(template, lookUp) : template,
            lookUp,
            (_, isRequired) => {
              if (isRequired) reject('it requires a variable that is not set');
            },
          );
    if (value?.includes(UNKNOWN)) reject('a reference to a variable is invalid');
    if (value !== undefined) variables.set(env, { value, env, path });
  }
  return rejection;
}

/** Most loaders expand no `$word`. So in a project that works, one that names no variable is a part of a password. */
function withLiterals(text: string, lookUp: (name: string) => string | undefined): string {
  return text.replace(/\$(?:\$|([a-z_]\w*))/gi, (all, name) =>
    name && lookUp(name) === undefined ? `$${all}` : all,
  );
}

function unescaped(text: string): string {
  return text.replace(/\\(?:0([0-3][0-7]{2})|([abfnrtv$"\\]))/g, (_, octal, letter) =>
    octal ? String.fromCharCode(Number.parseInt(octal, 8)) : (ESCAPES[letter as '$'] ?? letter),
  );
}

/** Replaces `$$`, `$NAME`, `${NAME}`, and the forms with `-`, `+` or `?`, which may be nested. Other forms are `UNKNOWN`. */
export function interpolate(
  text: string,
  lookUp: (name: string) => string | undefined,
  onMissing?: (name: string, isRequired: boolean) => void,
): string {
  const pattern = /\$(?:(\$)|([a-z_]\w*)|\{(?:([a-z_]\w*)(?:\}|(:?)([-+?]))|[^}]*\}?))/gi;
  const expand = ([, dollar, plain, name = plain, colon, operator]: RegExpExecArray): string => {
    const start = pattern.lastIndex;
    const end = operator ? closingBrace(text, start) : start - 1;
    if (name === undefined || end < 0) return dollar ?? UNKNOWN;
    pattern.lastIndex = end + 1;
    const value = lookUp(name);
    const isSet = value !== undefined && !(colon && value === '');
    if (operator === (isSet ? '+' : '-'))
      return interpolate(text.slice(start, end), lookUp, onMissing);
    if (!isSet && operator !== '+') onMissing?.(name, operator === '?');
    return value ?? '';
  };
  let result = '';
  let done = 0;
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    result += text.slice(done, match.index) + expand(match);
    done = pattern.lastIndex;
    if (result.length > MAX_BYTES) throw new Error('A variable expands to more than 1 MB');
  }
  countText(text.length + result.length);
  return result + text.slice(done);
}

/** Braces in an operand pair up. If they do not, Compose takes the last one of the line. -1 if there is none. */
function closingBrace(text: string, start: number): number {
  let last = -1;
  let at = start;
  for (let depth = 1; depth > 0 && at < text.length && text[at] !== '\n'; at++) {
    if (text[at] === '{') depth++;
    if (text[at] === '}') [last, depth] = [at, depth - 1];
  }
  countText(at - start);
  return last;
}
