/** Scripts are read, never run. This hides the passwords and ports that only one branch of a script sets. */
import { UNKNOWN } from '../../project/env-syntax.js';
import type { ShellCommand } from './shell.js';

const OPENS = /^(if|for|while|until|case)$/;
const CLOSES = /^(fi|done|esac)$/;
const SETTING = /(?<![\w-])((?:--)?(?:requirepass|port)[ \t]+|(?:on|off)[ \t]+>)("[^"]*"|\S+)/g;

const hidden = (text: string): string => text.replace(SETTING, `$1${UNKNOWN}`);

/** @param onCondition - Called for each command that may or may not run. */
export function* withoutGuesses(
  commands: Iterable<ShellCommand>,
  onCondition: () => void,
): Generator<ShellCommand> {
  let [depth, followsTest, mayHaveEnded] = [0, false, false];
  for (const command of commands) {
    const { input, isAlternative, words } = command;
    const [first = ''] = words.filter((word) => !/^(then|else|do|\{)$/.test(word));
    depth += Number(OPENS.test(first)) - Number(CLOSES.test(first));
    const isBranch = depth > 0 || followsTest || isAlternative;
    const isCertain = !(isBranch || mayHaveEnded) || /^(true|:|exit)$/.test(first);
    mayHaveEnded ||= Boolean(isBranch) && first === 'exec';
    if (first !== '') followsTest = /^(\[\[?|test)$/.test(first);
    if (isCertain) {
      yield command;
      continue;
    }
    onCondition();
    const masked = words.map((word, i) =>
      /^(--)?(requirepass|port)$/.test(words[i - 1] ?? '')
        ? UNKNOWN
        : hidden(word).replace(/^(\w+=)\S*$/, `$1${UNKNOWN}`),
    );
    yield { ...command, words: masked, input: input && hidden(input) };
  }
}
