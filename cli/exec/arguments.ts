/** Reads the arguments of `valkey-ts exec` and `up`: the settings of the standalone server, then `--` and a command. */

import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { byteString, fromByteString } from '../../protocol/bytes/bytes.js';
import { VERSION } from '../../runtime/version.js';
import { Config } from '../../server/config/config.js';
import {
  BAD_DIRECTIVE,
  FatalConfigError,
  type LoadedConfiguration,
  loadConfiguration,
} from '../../server/config/file.js';
import { makeDirectory } from '../../server/config/given-settings.js';
import { optionChecker } from '../common/advice.js';
import { splitArguments } from './split-arguments.js';

export interface ExecArguments extends LoadedConfiguration {
  readonly isUp: boolean;
  /** Only `up` needs none. */
  readonly command: readonly [string, ...string[]] | null;
  /** Has the values of `parameters`, and the settings of modules. */
  readonly config: Config;
  /** Whether `dir` is on the command line, and not only in a configuration file. */
  readonly hasDir: boolean;
  /** `--dir`. With `--explain`, it may not exist, and is not in `config`. */
  readonly directory: string | undefined;
  /** `--strict`. */
  readonly failsOnRejections: boolean;
  readonly isolates: boolean;
  readonly explains: boolean;
  /** These two are undefined if `valkey-ts.config.json` decides. */
  readonly listen: boolean | undefined;
  readonly programs: boolean | undefined;
}

const EXEC_HELP = `
All settings of the server work here too, such as --emulate redis@7.0, --bundle,
--requirepass or --shards 3. They override valkey-ts.config.json.

The command gets REDIS_URL, REDIS_HOST, REDIS_PORT and the same variables with
VALKEY_. Each other address of a Redis in a variable, also in the .env files for
tests, gets a server of its own. Node processes reach the first at localhost:6379,
and their requests to other servers are rejected. With --listen, clients in any
language reach it there. The command does not start beside another server.
See docs/exec.md.

With VALKEY_TS_REPORT=directory, each failed test leaves an HTML report there.

Examples:
  valkey-ts exec -- npm test
  valkey-ts exec --listen --emulate redis@7.0 -- pytest
`;

const UP_HELP = `
Serves the servers of valkey-ts.config.json, or one at localhost:6379. Every write
is kept, and tests do not see it. All settings of the server work here too, such
as --bundle or --requirepass. A command gets what it would from exec. See docs/exec.md.

Examples:
  valkey-ts up
  valkey-ts up --http-port 8080 -- npm run dev
`;

const SUBCOMMANDS = {
  exec: {
    usage: '[server options] -- command [argument ...]',
    description: 'Starts a server, runs the command, and exits with its exit code.',
    dir: 'keep the data in this directory between runs (default: keep nothing)',
    port: 'TCP port on 127.0.0.1 (default: a free one)',
    help: EXEC_HELP,
  },
  up: {
    usage: '[server options] [-- command [argument ...]]',
    description: "Runs the project's development servers until Ctrl+C, or until the command exits.",
    dir: 'keep the data in this directory (default: .valkey, beside the project file)',
    port: "TCP port on 127.0.0.1 (default: the project's, or 6379)",
    help: UP_HELP,
  },
};
const LOSES_WRITES = /^(appendonly "?no|appendfsync "?no)\b/im;

export type Subcommand = keyof typeof SUBCOMMANDS;

/**
 * Exits after `--help`, or if the command is missing.
 *
 * @throws {Error} When a setting is invalid.
 */
export function readArguments(name: Subcommand, args: readonly string[]): ExecArguments {
  const isUp = name === 'up';
  const program: Command = programFor(name);
  const {
    command: [file, ...rest],
    options,
  } = splitArguments(args);
  program.parse(options, { from: 'user' });
  const { dir, explain, isolate, listen, port, programs, strict } = program.opts<{
    dir?: string;
    explain?: true;
    isolate?: true;
    listen?: boolean;
    port?: string;
    programs?: boolean;
    strict?: true;
  }>();
  const reject = (what: string) => program.error(`error: ${name} does not support ${what}`);
  if (isUp && listen === false) reject('--no-listen');
  if (isUp && isolate) reject('--isolate');
  if (program.args.includes('--sentinel'))
    reject('--sentinel. Give a server the key "sentinel" in valkey-ts.config.json');
  if (program.args.at(0) === '-' || program.args.at(-1) === '-')
    reject('settings on standard input');
  const canRun = isUp || Boolean(file ?? explain);
  const isDirUsed = dir !== undefined && canRun && !explain;
  if (dir && isDirUsed) makeDirectory(dir);
  const settings = [
    ...program.args,
    ...(isDirUsed ? ['--dir', dir] : []),
    ...(port === undefined ? [] : ['--port', port]),
  ];
  const config = new Config();
  const loaded = loadSettings(program, config, settings);
  if (!canRun) program.error("error: missing the command to run, which must follow '--'");
  if (loaded.shardLines.join !== undefined) reject('--join');
  const [loss] = (isUp && LOSES_WRITES.exec(loaded.lines)) || [];
  if (loss)
    reject(`--${loss.replace('"', '')}, because it always keeps its data. Use exec --listen`);
  return {
    ...loaded,
    isUp,
    command: file ? [file, ...rest] : null,
    config,
    directory: dir && resolve(dir),
    hasDir: /^dir /im.test(loaded.lines),
    failsOnRejections: Boolean(strict),
    isolates: Boolean(isolate),
    explains: Boolean(explain),
    listen: isUp || listen,
    programs,
  };
}

function programFor(name: Subcommand): Command {
  const { description, dir, help, port, usage } = SUBCOMMANDS[name];
  const forExec = (flags: string, text: string): Option =>
    new Option(flags, text).hideHelp(name !== 'exec');
  return new Command(`valkey-ts ${name}`)
    .usage(usage)
    .description(description)
    .option('--dir <path>', dir)
    .option('--port <number>', port)
    .addOption(
      forExec('--listen', 'open real sockets at the served addresses (default: localhost:6379)'),
    )
    .addOption(
      forExec('--no-listen', 'start beside a real server, because all clients run in Node'),
    )
    .option('--programs', 'add redis-cli, redis-server, valkey-cli and others to the end of PATH')
    .option('--no-programs', 'override "programs" in valkey-ts.config.json')
    .addOption(forExec('--isolate', 'give each Node test worker its own copy of the server'))
    .option('--explain', 'print the servers, and where each variable leads; start nothing')
    .option('--strict', 'fail if a rule, a pinned version or a missing module rejects a request')
    .helpOption('-h, --help', 'print this help and exit')
    .addHelpText('after', help)
    .showHelpAfterError(`Usage: valkey-ts ${name} ${usage}`)
    .allowUnknownOption()
    .allowExcessArguments();
}

/** Exits if an option is invalid. The standalone server would report that as a line of a configuration file. */
function loadSettings(
  program: Command,
  config: Config,
  args: readonly string[],
): LoadedConfiguration {
  try {
    return loadConfiguration(config, args.map(byteString), {
      version: VERSION,
      readStdin: () => '',
    });
  } catch (error) {
    if (!(error instanceof FatalConfigError) || error.inOption === undefined) throw error;
    const { name, reason } = error.inOption;
    const option = fromByteString(name.startsWith('-') ? name : `--${name}`);
    if (reason === BAD_DIRECTIVE) rejectIfUnknown(program, option);
    return program.error(`error: ${option}: ${fromByteString(reason)}`);
  }
}

/** commander suggests a similar option. Declaring them all would slow down each run, and fill the help. */
function rejectIfUnknown(program: Command, option: string): void {
  const checker = optionChecker(program.options.flatMap(({ long }) => long ?? []));
  checker
    .showHelpAfterError(`Usage: ${program.name()} ${program.usage()}`)
    .parse([option], { from: 'user' });
}
