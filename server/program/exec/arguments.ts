/** Reads the arguments of `valkey-ts exec`: the settings of the standalone server, then `--` and a command. */
import { mkdirSync } from 'node:fs';
import { Command } from 'commander';
import { byteString } from '../../../protocol/bytes/bytes.js';
import { Config } from '../../config/config.js';
import { type LoadedConfiguration, loadConfiguration } from '../../config/file.js';
import { VERSION } from '../../context/version.js';

export interface ExecArguments extends LoadedConfiguration {
  readonly command: readonly [string, ...string[]];
  /** Has the values of `parameters`, and the settings of modules. */
  readonly config: Config;
  readonly isStrict: boolean;
}

const HELP = `
All settings of the server work here too, such as --emulate redis@7.0, --bundle,
--requirepass or --shards 3. They override valkey-ts.config.json.

The command gets REDIS_URL, REDIS_HOST, REDIS_PORT and the same variables with
VALKEY_. Its Node processes reach the server at localhost:6379 too, and their
requests to other servers are refused. See docs/exec.md.

Examples:
  valkey-ts exec -- npm test
  valkey-ts exec --emulate redis@7.0 -- pytest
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
    .option('--strict', 'fail if a rule, a pinned version or a missing module rejects a request')
    .helpOption('-h, --help', 'print this help and exit')
    .addHelpText('after', HELP)
    .showHelpAfterError('Usage: valkey-ts exec [server options] -- command [argument ...]')
    .allowUnknownOption()
    .allowExcessArguments();
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const [file, ...rest] = args.slice(end + 1);
  program.parse(args.slice(0, end), { from: 'user' });
  const { strict, ...own } = program.opts<Record<string, string>>();
  if (!file) program.error("error: missing the command to run, which must follow '--'");
  const reject = (what: string) => program.error(`error: exec does not support ${what}`);
  if (program.args.includes('--sentinel')) reject('--sentinel');
  if (program.args.at(0) === '-' || program.args.at(-1) === '-')
    reject('settings on standard input');
  if (own.dir) mkdirSync(own.dir, { recursive: true });
  const settings = [
    ...program.args,
    ...Object.entries(own).flatMap(([name, value]) => [`--${name}`, value]),
  ];
  const config = new Config();
  const loaded = loadConfiguration(config, settings.map(byteString), {
    version: VERSION,
    readStdin: () => '',
  });
  if (loaded.shardLines.join !== undefined) reject('--join');
  return { ...loaded, command: [file, ...rest], config, isStrict: Boolean(strict) };
}
