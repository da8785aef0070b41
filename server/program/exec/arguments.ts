/** Reads the arguments of `valkey-ts exec`: the settings of the standalone server, then `--` and a command. */

import { Command } from 'commander';
import { byteString, fromByteString } from '../../../protocol/bytes/bytes.js';
import { Config } from '../../config/config.js';
import {
  BAD_DIRECTIVE,
  FatalConfigError,
  type LoadedConfiguration,
  loadConfiguration,
} from '../../config/file.js';
import { makeDirectory } from '../../config/given-settings.js';
import { VERSION } from '../../context/version.js';
import { optionChecker } from '../advice.js';
import { splitArguments } from './split-arguments.js';

export interface ExecArguments extends LoadedConfiguration {
  readonly command: readonly [string, ...string[]];
  /** Has the values of `parameters`, and the settings of modules. */
  readonly config: Config;
  /** Whether `dir` is on the command line, and not only in a configuration file. */
  readonly hasDir: boolean;
  /** `--strict`. */
  readonly failsOnRejections: boolean;
  readonly isolates: boolean;
  /** These two are undefined if `valkey-ts.config.json` decides. */
  readonly listen: boolean | undefined;
  readonly programs: boolean | undefined;
}

const USAGE = 'Usage: valkey-ts exec [server options] -- command [argument ...]';

const HELP = `
All settings of the server work here too, such as --emulate redis@7.0, --bundle,
--requirepass or --shards 3. They override valkey-ts.config.json.

The command gets REDIS_URL, REDIS_HOST, REDIS_PORT and the same variables with
VALKEY_. Other variables that name a Redis, also in .env files, lead to the
server too. Node processes reach it at localhost:6379, and their requests to
other servers are rejected. With --listen, clients in any language reach it
there. The command does not start beside another server. See docs/exec.md.

With VALKEY_TS_REPORT=directory, a failed run writes an HTML report there.

Examples:
  valkey-ts exec -- npm test
  valkey-ts exec --listen --emulate redis@7.0 -- pytest
  valkey-ts exec --dir .valkey -- npm run dev
`;

/**
 * Exits after `--help`, or if the command is missing.
 *
 * @throws {Error} When a setting is invalid.
 */
export function readArguments(args: readonly string[]): ExecArguments {
  const program: Command = new Command('valkey-ts exec')
    .usage('[server options] -- command [argument ...]')
    .description('Starts a server, runs the command, and exits with its exit code.')
    .option('--dir <path>', 'keep the data in this directory between runs (default: keep nothing)')
    .option('--port <number>', 'TCP port on 127.0.0.1 (default: a free one)')
    .option('--listen', 'open real sockets at the served addresses (default: localhost:6379)')
    .option('--no-listen', 'start beside a real server, because all clients run in Node')
    .option('--programs', 'add redis-cli, redis-server, valkey-cli and others to the end of PATH')
    .option('--no-programs', 'override "programs" in valkey-ts.config.json')
    .option('--isolate', 'give each Node test worker its own copy of the server')
    .option('--strict', 'fail if a rule, a pinned version or a missing module rejects a request')
    .helpOption('-h, --help', 'print this help and exit')
    .addHelpText('after', HELP)
    .showHelpAfterError(USAGE)
    .allowUnknownOption()
    .allowExcessArguments();
  const {
    command: [file, ...rest],
    options,
  } = splitArguments(args);
  program.parse(options, { from: 'user' });
  const { dir, isolate, listen, port, programs, strict } = program.opts<{
    dir?: string;
    isolate?: true;
    listen?: boolean;
    port?: string;
    programs?: boolean;
    strict?: true;
  }>();
  const reject = (what: string) => program.error(`error: exec does not support ${what}`);
  if (program.args.includes('--sentinel'))
    reject('--sentinel. Give a server the key "sentinel" in valkey-ts.config.json');
  if (program.args.at(0) === '-' || program.args.at(-1) === '-')
    reject('settings on standard input');
  if (dir && file) makeDirectory(dir);
  const settings = [
    ...program.args,
    ...(dir === undefined || !file ? [] : ['--dir', dir]),
    ...(port === undefined ? [] : ['--port', port]),
  ];
  const config = new Config();
  const loaded = loadSettings(program, config, settings);
  if (!file) program.error("error: missing the command to run, which must follow '--'");
  if (loaded.shardLines.join !== undefined) reject('--join');
  return {
    ...loaded,
    command: [file, ...rest],
    config,
    hasDir: /^dir /im.test(loaded.lines),
    failsOnRejections: Boolean(strict),
    isolates: Boolean(isolate),
    listen,
    programs,
  };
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
  checker.showHelpAfterError(USAGE).parse([option], { from: 'user' });
}
