/** Recognizes switches such as `--help`, which start no server. All other arguments are configuration. */
import { statSync } from 'node:fs';

const SWITCHES = ['-v', '--version', '-h', '--help', '--licenses', '--check-system'];

export const SUBCOMMANDS = ['cli', 'down', 'exec', 'init', 'status', 'up'];
const RUNNERS = ['down', 'exec', 'status', 'up'] as const;

type Runner = (typeof RUNNERS)[number];

/** Rewrites `help`, `help exec` and `--help exec`. A configuration file with one of those names comes first. */
export function withHelpSwitch(program: string, args: readonly string[]): readonly string[] {
  const [first, topic = ''] = args;
  if (isClientName(program) || checkedFormat(program, args) !== undefined) return args;
  const hasTopic = SUBCOMMANDS.includes(topic) && !isConfigFile(topic);
  // Otherwise `-h` may be the client's host, and a health check with it must not pass.
  const isShortForm = first === '-h' && hasTopic && args.length === 2;
  const wantsHelp = first === '--help' || isShortForm || (first === 'help' && !isConfigFile(first));
  if (!wantsHelp) return args;
  return hasTopic ? [topic, '--help'] : ['--help'];
}

export function isClientName(program: string): boolean {
  return /(^|[\\/])(valkey|redis)-cli(\.\w+)?$/.test(program);
}

/** Whether the arguments are such a switch. */
export function isSwitch(args: readonly string[]): boolean {
  const [first = ''] = args;
  return (
    ['--alive', '--ping', '--test-memory'].includes(first) ||
    (args.length === 1 && SWITCHES.includes(first))
  );
}

/** The subcommand of cli/exec/ or cli/up/ that the arguments are for. Without `--`, a configuration file of that name comes first. */
export function runnerOf(args: readonly string[]): Runner | undefined {
  const name = RUNNERS.find((one) => one === args[0]);
  if (name === undefined) return undefined;
  return args.includes('--') || !isConfigFile(name) ? name : undefined;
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
  if (isClientName(program)) return args;
  return args[0] === '--cli' || (args[0] === 'cli' && !isConfigFile('cli'))
    ? args.slice(1)
    : undefined;
}

export function isConfigFile(name: string): boolean {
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
    !runnerOf(args) && !isInit(args) && args.includes('--shards') && !args.includes('--shard-node')
  );
}
