/** Names and syntax of commands, from COMMAND LIST and COMMAND DOCS. */
import { fieldsOf, listOf, type Reply, stringsOf } from './replies.js';
import { textOf } from './text.js';

/** The names that can be typed, in order and in upper case: `GET`, `CLIENT LIST`, but not `CLIENT`. */
export function readCommandNames(reply: Reply): string[] {
  const all = stringsOf(reply).map((name) => name.replace('|', ' ').toUpperCase());
  const containers = new Set(
    all.filter((name) => name.includes(' ')).map((name) => name.split(' ')[0]),
  );
  return all.filter((name) => !containers.has(name)).sort();
}

/** @param reply - That of COMMAND DOCS with one name. */
export function readCommandDoc(reply: Reply): { syntax: string; summary: string } {
  const { arguments: args, summary } = fieldsOf(listOf(reply)[1]);
  return { syntax: listOf(args).map(syntaxOf).join(' '), summary: textOf(`${summary ?? ''}`) };
}

function syntaxOf(argument: Reply): string {
  const { arguments: inner, display_text, flags, name, token, type } = fieldsOf(argument);
  const has = (flag: string) => stringsOf(flags).includes(flag);
  const parts = listOf(inner).map(syntaxOf);
  // The brackets of an optional choice are enough to group it.
  const isBare = has('optional') && !token && !has('multiple');
  const choices = isBare ? parts.join(' | ') : `<${parts.join(' | ')}>`;
  const group = type === 'oneof' ? choices : parts.join(' ');
  const value = type === 'pure-token' ? '' : group || `${display_text ?? name}`;
  const text = [token, value, has('multiple') && '…'].filter(Boolean).join(' ');
  return has('optional') ? `[${text}]` : text;
}

/** The command that a line names, and those that it could be the beginning of. */
export function lookUp(names: readonly string[], line: string) {
  const typed = line.trimStart().replace(/\s+/g, ' ').toUpperCase();
  return {
    named: names.find((name) => `${typed} `.startsWith(`${name} `)),
    begun: typed === '' ? [] : names.filter((name) => name.startsWith(typed)),
  };
}
