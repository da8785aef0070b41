/** Reads the arguments of `valkey-ts exec` and `up`: the settings of the standalone server, then `--` and a command. */

import { resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import type { RunMode } from '../../project/env-files.js';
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
  readonly mode: RunMode;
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
  /** The options, without `-d`. */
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

/** What differs between `exec` and `up`. */
export interface Subcommand {
  readonly name: string;
  readonly mode: RunMode;
  /** These five are texts of the help. */
  readonly usage: string;
  readonly description: string;
  readonly dir: string;
  readonly port: string;
  readonly help: string;
  /** The options that the help omits. */
  readonly hidden: readonly string[];
  readonly needsCommand: boolean;
  /** Completes "does not support". */
  unsupported(args: ExecArguments): string | false;
}

/**
 * Exits after `--help`, or if the command is missing.
 *
 * @throws {Error} When a setting is invalid.
 */
export function readArguments(subcommand: Subcommand, args: readonly string[]): ExecArguments {
  const { mode, name, needsCommand, unsupported } = subcommand;
  const program: Command = programFor(subcommand);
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
  if (program.args.includes('--sentinel'))
    reject('--sentinel. Give a server the key "sentinel" in valkey-ts.config.json');
  if (program.args.at(0) === '-' || program.args.at(-1) === '-')
    reject('settings on standard input');
  const canRun = !needsCommand || Boolean(file ?? explain);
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
  if (loaded.shardLines.join !== undefined) reject('--join');
  const values = loaded.parameters.toSorted().map((one) => [one, config.text(one)]);
  const read: ExecArguments = {
    ...loaded,
    mode,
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
    listen: own.listen,
    programs: own.programs,
  };
  const problem = unsupported(read);
  if (problem) reject(problem);
  if (!canRun) program.error("error: missing the command to run, which must follow '--'");
  return read;
}

function readMove(text: string, earlier: Declarations['moved'] = []): Declarations['moved'] {
  const [, from, to] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (from === undefined || to === undefined) throw new InvalidArgumentError('It must be OLD=NEW.');
  return [...earlier, [from, to]];
}

function programFor({ description, dir, help, hidden, name, port, usage }: Subcommand): Command {
  const program = new Command(`valkey-ts ${name}`)
    .usage(usage)
    .description(description)
    .option('-d, --detach', 'run in the background, and return when the servers answer')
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
    .option('--listen', 'open real sockets at the served addresses (default: localhost:6379)')
    .option('--no-listen', 'start beside a real server, because all clients run in Node')
    .option('--programs', 'add redis-cli, redis-server, valkey-cli and others to PATH')
    .option('--no-programs', 'override "programs" in valkey-ts.config.json')
    .option('--isolate', 'give each Node test worker its own copy of the server')
    .option('--explain', 'print the servers, and where each variable leads; start nothing')
    .option('--strict', 'fail if a rule, a pinned version or a missing module rejects a request')
    .helpOption('-h, --help', 'print this help and exit')
    .addHelpText('after', help)
    .showHelpAfterError(`Usage: valkey-ts ${name} ${usage}`)
    .allowUnknownOption()
    .allowExcessArguments();
  for (const option of program.options) option.hideHelp(hidden.includes(option.long as string));
  return program;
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
