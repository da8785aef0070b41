/** Reads the arguments of `valkey-ts exec` and `up`: the settings of the standalone server, then `--` and a command. */

import { resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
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
import type { Declarations } from './owners.js';
import { splitArguments } from './split-arguments.js';

export interface ExecArguments extends LoadedConfiguration {
  readonly isUp: boolean;
  /** Only `up` needs none. */
  readonly command: readonly [string, ...string[]] | null;
  /** Has the values of `parameters`, and the settings of modules. */
  readonly config: Config;
  /** Whether `dir` is on the command line, and not only in a configuration file. */
  readonly hasDir: boolean;
  /** The settings of the servers, in a form that compares. Empty if there are none. */
  readonly given: readonly unknown[];
  readonly declared: Declarations;
  readonly detaches: boolean;
  /** The arguments without `-d`. */
  readonly inForeground: readonly string[];
  /** `--strict`. */
  readonly failsOnRejections: boolean;
  readonly isolates: boolean;
  readonly explains: boolean;
  /** These two are undefined if `valkey-ts.config.json` decides. */
  readonly listen: boolean | undefined;
  readonly programs: boolean | undefined;
}

interface OwnOptions extends Partial<Declarations> {
  readonly detach?: true;
  readonly dir?: string;
  readonly explain?: true;
  readonly isolate?: true;
  readonly listen?: boolean;
  readonly port?: string;
  readonly programs?: boolean;
  readonly strict?: true;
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
as --bundle or --requirepass. A command gets what it would from exec, and uses the
servers if they already run. See docs/up.md.

Examples:
  valkey-ts up -d
  valkey-ts up -- npm run dev
  valkey-ts status
  valkey-ts down --volumes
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
    description: "Runs the project's development servers until Ctrl+C, down, or the command's end.",
    dir: 'keep the data in this directory (default: .valkey, beside the project file)',
    port: "TCP port on 127.0.0.1 instead of the first server's",
    help: UP_HELP,
  },
};
const LOSES_WRITES = /^(appendonly "?no|appendfsync "?no)\b/im;

type Subcommand = keyof typeof SUBCOMMANDS;

/**
 * Exits after `--help`, or if the command is missing.
 *
 * @throws {Error} When a setting is invalid.
 */
export function readArguments(name: Subcommand, args: readonly string[]): ExecArguments {
  const isUp = name === 'up';
  const program: Command = programFor(name);
  // A configuration file must come first.
  const isFileSecond = /^(-d|--detach)$/.test(args[0] ?? '') && /\.conf$/i.test(args[1] ?? '');
  const { command, options } = splitArguments(
    isFileSecond ? args.toSpliced(0, 2, args[1] as string, '-d') : args,
  );
  const [file, ...rest] = command;
  program.parse(options, { from: 'user' });
  const own = program.opts<OwnOptions>();
  const { detach, dir, explain, port } = own;
  const reject = (what: string) => program.error(`error: ${name} does not support ${what}`);
  if (isUp && own.listen === false) reject('--no-listen');
  if (isUp && own.isolate) reject('--isolate');
  if (detach && (file || !isUp))
    reject(`-d${isUp ? ' with a command. Run up -d, and then up -- command' : ''}`);
  if (program.args.includes('--sentinel'))
    reject('--sentinel. Give a server the key "sentinel" in valkey-ts.config.json');
  if (program.args.at(0) === '-' || program.args.at(-1) === '-')
    reject('settings on standard input');
  const canRun = isUp || Boolean(file ?? explain);
  const createsDir = dir !== undefined && canRun && !explain;
  if (dir && createsDir) makeDirectory(dir);
  const settings = [
    ...program.args,
    ...(createsDir ? ['--dir', dir] : []),
    ...(port === undefined ? [] : ['--port', port]),
  ];
  const config = new Config();
  const loaded = loadSettings(program, config, settings);
  if (dir && explain) config.moveData(resolve(dir));
  if (!canRun) program.error("error: missing the command to run, which must follow '--'");
  if (loaded.shardLines.join !== undefined) reject('--join');
  const [loss] = (isUp && LOSES_WRITES.exec(loaded.lines)) || [];
  if (loss)
    reject(`--${loss.replace('"', '')}, because it always keeps its data. Use exec --listen`);
  const values = loaded.parameters.toSorted().map((one) => [one, config.text(one)]);
  return {
    ...loaded,
    isUp,
    command: file ? [file, ...rest] : null,
    config,
    parameters: dir && explain ? [...loaded.parameters, 'dir'] : loaded.parameters,
    hasDir: Boolean(dir) || /^dir /im.test(loaded.lines),
    given:
      settings.length > 0
        ? [values, loaded.directives, loaded.shardLines, [...config.moduleSettings]]
        : [],
    declared: { moved: own.moved ?? [], removed: own.removed ?? [] },
    detaches: Boolean(detach),
    inForeground: options.filter((word) => !/^(-d|--detach)$/.test(word)),
    failsOnRejections: Boolean(own.strict),
    isolates: Boolean(own.isolate),
    explains: Boolean(explain),
    listen: isUp || own.listen,
    programs: own.programs,
  };
}

function readMove(text: string, earlier: Declarations['moved'] = []): Declarations['moved'] {
  const [, from, to] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (from === undefined || to === undefined) throw new InvalidArgumentError('It must be OLD=NEW.');
  return [...earlier, [from, to]];
}

function programFor(name: Subcommand): Command {
  const { description, dir, help, port, usage } = SUBCOMMANDS[name];
  const forExec = (flags: string, text: string): Option =>
    new Option(flags, text).hideHelp(name !== 'exec');
  return new Command(`valkey-ts ${name}`)
    .usage(usage)
    .description(description)
    .addOption(
      new Option(
        '-d, --detach',
        'run in the background, and return when the servers answer',
      ).hideHelp(name !== 'up'),
    )
    .option('--dir <path>', dir)
    .option(
      '--moved <old=new>',
      'after an edit: the stored data of one server belongs to this one',
      readMove,
    )
    .option(
      '--removed <old>',
      'after an edit: this server is gone; its files stay',
      (one, all: string[] = []) => [...all, one],
    )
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
