/** Splits commands and shell scripts into words. Nothing is run. */
import shell, { type ParseEntry } from 'shell-quote';
import { interpolate, UNKNOWN } from '../../project/env-syntax.js';
import { countText } from '../../project/small-files.js';

/** Ends a note on something that may change any setting. */
export const CHECK_SETTINGS = 'so check requirepass, port and its other settings';

export interface ShellCommand {
  readonly words: string[];
  /** The text of a here-document. */
  readonly input?: string | undefined;
  /** Whether `||` precedes it. */
  readonly isAlternative?: boolean;
  output?: { readonly path: string; readonly appends: boolean };
}

/** Up to the next line end, `;` or `&&` that is not in quotes or in a comment. */
const STATEMENT = /(?:(?<!\S)#[^\n]*|'[^']*'|"(?:\\.|[^"\\])*"|\\.|(?!&&)[^\n;])+/gs;
const HERE_DOCUMENT = /<<-? *(['"]?)(\w+)\1([^\n]*)\n(.*?)^[ \t]*\2$/gms;
const SET_BY_SHELL = /^(HOME|HOSTNAME|PWD|RANDOM)$/;
const SUBSTITUTION = /\$\(((?:[^()]|\([^()]*\))*)\)|`([^`]*)`/g;

/** A word of Compose's `command`, or the operator at which Compose stops reading. */
const COMPOSE_WORD =
  /\d*>|[;&|<]|(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|`[^`]*`|\$\([^()]*\)|[^\s;&|<>])+/gs;

/** Splits a string that has quotes, but no variables, operators or comments. */
export function splitCommand(command: string): string[] {
  const masked = command.replace(/[%$#&;|<>()]/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`);
  return shell.parse(masked).map((entry) => decodeURIComponent(wordOf(entry) ?? ''));
}

/** Splits `command` or `entrypoint`. @param onCut - Called if Compose drops the rest. */
export function composeWords(command: string, onCut: () => void): string[] {
  const words = command.match(COMPOSE_WORD) ?? [];
  countText(0, words.length);
  const end = words.findIndex((word) => /^(\d*>|[;&|<])$/.test(word));
  if (end >= 0) onCut();
  const unescaped = (text: string) =>
    text.replace(/\\(.)/gs, (_, one) => ({ n: '\n', t: '\t' })[one as 'n'] ?? one);
  return words
    .slice(0, end < 0 ? undefined : end)
    .map((word) =>
      word.replace(
        /'([^']*)'|"((?:\\.|[^"\\])*)"|\\./gs,
        (all, single, double = all) => single ?? unescaped(double),
      ),
    );
}

/** What a shell makes of a variable without quotes around it. Quotes in its value stay. */
export function plainWords(text = ''): string[] {
  return text.match(/\S+/g) ?? [];
}

/**
 * The commands of a script, in all its branches. Each is expanded when it is reached, so it sees earlier assignments.
 *
 * @param outputOf - Gives the result of `$(command)`.
 */
export function* commandsOf(
  script: string,
  variables: ReadonlyMap<string, string>,
  outputOf: (command: string) => string,
): Generator<ShellCommand> {
  // Substitutions and here-documents are set aside, because their text does not follow the quoting around them.
  const asides = new Map<string, () => string>();
  const setAside = (text: () => string) => {
    const name = `_aside${asides.size}`;
    asides.set(name, text);
    return name;
  };
  const expand = (text: string) =>
    interpolate(
      text,
      (name) =>
        asides.get(name)?.() ??
        variables.get(name) ??
        (SET_BY_SHELL.test(name) ? UNKNOWN : undefined),
    );
  const flattened = script
    .replace(
      SUBSTITUTION,
      (_, inner, older) => `\${${setAside(() => outputOf(expand(inner ?? older)))}}`,
    )
    .replace(
      HERE_DOCUMENT,
      (_, quote, _end, rest, body) => `<<${setAside(() => (quote ? body : expand(body)))} ${rest}`,
    )
    // The usual form of an optional argument. Its operand has words and quotes of its own.
    .replace(/\$\{(\w+):\+((?:[^{}]|\{\w+\})*)\}/g, (_, name, operand) =>
      variables.get(name) ? operand : '',
    );
  const valueFor = (reference: string) => {
    if (reference === '') return '$';
    return /^[a-z_]\w*(:?[-+?]|$)/i.test(reference) ? expand(`\${${reference}}`) : UNKNOWN;
  };
  for (const [statement] of flattened.matchAll(STATEMENT)) {
    const splitUnquoted = !/^\s*(export )?\w+=/.test(statement);
    const withoutStderr = statement.replace(/ 2>(&1| ?\/dev\/null)/, '');
    yield* splitAtOperators(shell.parse(withoutStderr, valueFor, { splitUnquoted }), asides);
  }
}

function* splitAtOperators(
  entries: ParseEntry[],
  asides: ReadonlyMap<string, () => string>,
): Generator<ShellCommand> {
  let command: ShellCommand = { words: [] };
  let operator = '';
  for (const entry of entries) {
    const word = wordOf(entry);
    if (word === undefined) {
      operator = (entry as { op?: string }).op ?? '';
      if (/[<>]/.test(operator)) continue;
      yield command;
      command = { words: [], isAlternative: operator === '||' };
    } else if (operator === '<<') command = { ...command, input: asides.get(word)?.() };
    else if (operator.includes('>')) command.output ??= { path: word, appends: operator === '>>' };
    else command.words.push(word);
    operator = '';
  }
  yield command;
}

function wordOf(entry: ParseEntry): string | undefined {
  return typeof entry === 'string' ? entry : (entry as { pattern?: string }).pattern;
}
