/** Names and syntax of commands, from COMMAND DOCS. */
import { fieldsOf, listOf, pairsOf, type Reply, stringsOf } from './replies.js';
import { textOf } from './text.js';

export interface CommandDoc {
  /** In upper case; a subcommand after its container and a blank. */
  readonly name: string;
  readonly syntax: string;
  readonly summary: string;
}

export function readCommandDocs(reply: Reply | undefined): CommandDoc[] {
  const docs = pairsOf(listOf(reply)).flatMap(([name, doc]) => {
    const { arguments: args, subcommands, summary } = fieldsOf(doc);
    if (subcommands !== undefined) return readCommandDocs(subcommands);
    return {
      name: `${name}`.replace('|', ' ').toUpperCase(),
      syntax: listOf(args).map(syntaxOf).join(' '),
      summary: textOf(`${summary ?? ''}`),
    };
  });
  return docs.sort((a, b) => a.name.localeCompare(b.name));
}

function syntaxOf(argument: Reply): string {
  const { arguments: inner, display_text, flags, name, token, type } = fieldsOf(argument);
  const has = (flag: string) => stringsOf(flags).includes(flag);
  const parts = listOf(inner).map(syntaxOf);
  const group = type === 'oneof' ? parts.join(' | ') : parts.join(' ');
  const value = type === 'pure-token' ? '' : group || `${display_text ?? name}`;
  const text = [token, value, has('multiple') && '…'].filter(Boolean).join(' ');
  if (has('optional')) return `[${text}]`;
  return type === 'oneof' ? `<${text}>` : text;
}

/** The command that a line names, and those that it could be the beginning of. */
export function lookUp(docs: readonly CommandDoc[], line: string) {
  const typed = line.trimStart().replace(/\s+/g, ' ').toUpperCase();
  return {
    named: docs.find(({ name }) => `${typed} `.startsWith(`${name} `)),
    begun: typed === '' ? [] : docs.filter(({ name }) => name.startsWith(typed)),
  };
}

/** The index of the first word that may be a password; the number of words if there is none. */
export function firstSecret(words: readonly string[]): number {
  const lower = words.map((word) => word.toLowerCase());
  const [name = '', subcommand] = lower;
  if (name === 'auth') return 1;
  if (name === 'acl' && subcommand === 'setuser') return 3;
  const mayHaveOne = ['hello', 'migrate', 'config', 'sentinel'].includes(name);
  const option = lower.findIndex((word) => /(auth2?|pass)$/.test(word));
  return mayHaveOne && option > 0 ? option + 1 : words.length;
}
