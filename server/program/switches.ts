/** Recognizes switches such as `--help`, which start no server. All other arguments are configuration. */
import { statSync } from 'node:fs';

const SWITCHES = ['-v', '--version', '-h', '--help', '--licenses', '--check-system'];

/** Whether the arguments are such a switch. */
export function isSwitch(args: readonly string[]): boolean {
  const [first = ''] = args;
  return (
    ['--alive', '--ping', '--test-memory'].includes(first) ||
    (args.length === 1 && SWITCHES.includes(first))
  );
}

/** Whether the arguments are those of `valkey-ts exec`. Without `--`, a configuration file of that name comes first. */
export function isExec(args: readonly string[]): boolean {
  if (args[0] !== 'exec') return false;
  return args.includes('--') || !isConfigFile('exec');
}

/** Whether the arguments are those of `valkey-ts init`. A configuration file of that name comes first. */
export function isInit(args: readonly string[]): boolean {
  return args[0] === 'init' && !isConfigFile('init');
}

/** The arguments for the client, or undefined if it is not wanted. Unlike `cli`, `--cli` cannot name a configuration file. */
export function cliArguments(
  program: string,
  args: readonly string[],
): readonly string[] | undefined {
  if (/(^|[\\/])(valkey|redis)-cli(\.\w+)?$/.test(program)) return args;
  return args[0] === '--cli' || (args[0] === 'cli' && !isConfigFile('cli'))
    ? args.slice(1)
    : undefined;
}

function isConfigFile(name: string): boolean {
  return statSync(name, { throwIfNoEntry: false })?.isDirectory() === false;
}

/** Which kind of file the program is to check, by its first argument or by a name such as `valkey-check-aof`. */
export function checkedFormat(program: string, args: readonly string[]): 'rdb' | 'aof' | undefined {
  const match =
    /^--check-(rdb|aof)$/.exec(args[0] ?? '') ?? /-check-(rdb|aof)(\.\w+)?$/.exec(program);
  return match?.[1] as 'rdb' | 'aof' | undefined;
}

/** Whether the arguments alone ask for a whole cluster, so that no server need be loaded to find that out. */
export function hasShards(args: readonly string[]): boolean {
  return (
    !isExec(args) && !isInit(args) && args.includes('--shards') && !args.includes('--shard-node')
  );
}
