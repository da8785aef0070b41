/** Finds where the options of `valkey-ts exec` end. PowerShell, Yarn 1 and `npm exec` remove the first `--`. */
import { existsSync, statSync } from 'node:fs';
import { PARAMETERS, parameterNamed } from '../../server/config/parameters/table.js';

const WITHOUT_VALUE = [
  'bundle',
  'detach',
  'explain',
  'help',
  'isolate',
  'listen',
  'no-listen',
  'no-programs',
  'programs',
  'sentinel',
  'strict',
];
const WITH_TWO_VALUES = ['rename-command', 'replicaof', 'slaveof'];
/** Numbers, sizes, IP addresses and ACL rules. No command is likely to have such a name. */
const FURTHER_VALUE = /^($|[\d"'*:~&>+%#(]|-[^-]|(on|off|nopass|all(keys|channels|commands))$)/;

export interface SplitArguments {
  /** With `--name=value` as two arguments. */
  readonly options: readonly string[];
  readonly command: readonly string[];
}

/** @throws {Error} When an option that takes no value has one. */
export function splitArguments(args: readonly string[]): SplitArguments {
  const rest = [...args];
  const hasSeparator = args.includes('--');
  const options = rest.splice(0, isConfigFile(args, hasSeparator) ? 1 : 0);
  const take = (isWanted: (word: string) => boolean, most = Number.POSITIVE_INFINITY) => {
    const end = rest.findIndex((word, i) => i === most || word === '--' || !isWanted(word));
    options.push(...rest.splice(0, end < 0 ? rest.length : end));
  };
  const isValue = (word: string) => !word.startsWith('--');
  while (rest[0]?.startsWith('-') && rest[0] !== '--') {
    const word = rest.shift() as string;
    const [, name, value] = /^--([\w.-]+)(?:=(.*))?$/s.exec(word) ?? [];
    options.push(...(value === undefined ? [word] : [`--${name}`, value]));
    if (word === '-d') continue;
    if (name !== undefined && WITHOUT_VALUE.includes(name)) {
      const hasBoolean = /^(yes|no|true|false)$/.test(rest[0] ?? '') && rest.length > 1;
      if (value !== undefined || hasBoolean) throw new Error(`--${name} takes no value`);
      continue;
    }
    // The first value may begin with dashes. That of `save` is optional.
    if (name !== undefined && value === undefined && name !== 'save') take(() => true, 1);
    if (name !== undefined && hasOneValue(name)) continue;
    if (hasSeparator && name !== 'save') take(isValue);
    else if (WITH_TWO_VALUES.includes(name ?? '') && !options.at(-1)?.includes(' '))
      take(isValue, 1);
    else take((next) => FURTHER_VALUE.test(next));
  }
  return { options, command: rest.slice(rest[0] === '--' ? 1 : 0) };
}

function hasOneValue(name: string): boolean {
  const parameter = parameterNamed(name);
  if (parameter === undefined)
    return ['shards', 'replicas', 'include', 'moved', 'removed'].includes(name);
  return !PARAMETERS.get(parameter)?.manyWords;
}

/** Whether the first argument is a configuration file, and not the command. */
function isConfigFile(
  [first = '-', second = '']: readonly string[],
  hasSeparator: boolean,
): boolean {
  if (first.startsWith('-')) return false;
  const isBeforeOptions = hasSeparator && second.startsWith('-');
  if (/\.conf$/i.test(first) || (isBeforeOptions && /[*?[]/.test(first))) return true;
  const stats = existsSync(first) ? statSync(first) : undefined;
  if (stats === undefined || stats.isDirectory()) return false;
  const isProgram = (stats.mode & 0o111) !== 0 || /\.(bat|cmd|exe)$/i.test(first);
  return isBeforeOptions || !isProgram;
}
