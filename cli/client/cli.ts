/** `valkey-ts cli`: a client whose standard output and exit code are those of valkey-cli. It must not import the engine. */

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { type CliOptions, readOptions } from '../../protocol/client-arguments.js';
import { quoted } from '../../protocol/split-words.js';
import { type Address, DEFAULT_PORT } from '../../redirect/address.js';
import { runNamedIn } from '../../redirect/node-options.js';
import { PROGRAM_NAME } from '../../runtime/own-files.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { codeOf } from '../../runtime/thrown.js';
import { PACKAGE_VERSION, VERSION } from '../../runtime/version.js';
import { isClientName } from '../common/switches.js';
import type { CliArgument } from './connection.js';
import { runLines, standardInput } from './lines.js';
import { HELP, warningsOf } from './options.js';
import { print, printError } from './output.js';
import { CliSession } from './session.js';

/** What a shell reports for a program that SIGPIPE has ended. */
const BROKEN_PIPE_CODE = 141;
const ADDRESS_FLAGS = ['-h', '-p', '-s'];

/** Runs the client, and exits. */
export async function cli(args: readonly string[]): Promise<void> {
  process.stdout.on('error', (error) => {
    if (codeOf(error) === 'EPIPE') process.exit(BROKEN_PIPE_CODE);
    process.stderr.write(`Cannot write to standard output: ${systemErrorText(error)}\n`);
    process.exit(1);
  });
  try {
    process.exit(await run(await withDefaults(readOptions(args))));
  } catch (error) {
    await printError((error as Error).message);
    process.exit(1);
  }
}

/** Under the names `valkey-cli` and `redis-cli`, it ignores the project file as they do. */
async function withDefaults(options: CliOptions): Promise<CliOptions> {
  const needsNone = [...ADDRESS_FLAGS, '--cluster', '--help', '--version'].some(
    (flag) => flag in options.flags,
  );
  const isPlain = needsNone || isClientName(PROGRAM_NAME);
  if (isPlain && '--server' in options.flags)
    throw new Error('The option --server needs valkey-ts cli, without an address.');
  if (isPlain) return options;
  return (await import('../common/project-server.js')).withProjectServer(options);
}

/** @returns The exit code. */
async function run(options: CliOptions): Promise<number> {
  const { command, flags } = options;
  if (flags['--help'] || flags['--version']) {
    // Scripts extract whatever looks like a version.
    const own = isClientName(PROGRAM_NAME) ? '' : ` (valkey-ts ${PACKAGE_VERSION})`;
    await print(flags['--help'] ? HELP : `valkey-cli ${VERSION}${own}\n`);
    return 0;
  }
  for (const warning of warningsOf(options)) await printError(`Warning: ${warning}`);
  const session = new CliSession(options, await addressOf(options));
  if ('--cluster' in flags) return (await import('./create-cluster.js')).createCluster(options);
  const hasMode = ['--pipe', '--rdb', '--scan', '--eval'].some((flag) => flag in flags);
  if (!hasMode && command.length === 0) {
    return runLines(
      session,
      process.stdin.isTTY ? new (await import('./prompt.js')).Prompt(session) : standardInput(),
    );
  }
  if (!(await session.connect())) return 1;
  if (flags['--rdb'] !== undefined) {
    await (await import('./rdb.js')).saveRdb(session.connection, flags['--rdb']);
    return 0;
  }
  if (flags['--pipe']) return (await import('./pipe.js')).pipe(session.connection);
  if (flags['--scan']) await scan(session);
  else await session.run(await requestOf(options), Number(flags['-r'] ?? 1));
  await session.followMessages();
  return 0;
}

async function addressOf({ flags }: CliOptions): Promise<Address> {
  const { '-h': host = '127.0.0.1', '-p': port = DEFAULT_PORT, '-s': path } = flags;
  const address = path === undefined ? { host, port: Number(port) } : { host: path, port: 0 };
  if (runNamedIn(process.env.NODE_OPTIONS) === undefined) return address;
  // Under `exec`. Bun and Deno have not loaded the preload yet.
  const { redirectThread } = await import('../../redirect/redirector.js');
  const outside = redirectThread(fileURLToPath(import.meta.url));
  const isDefault = !ADDRESS_FLAGS.some((flag) => flag in flags);
  return (isDefault && outside.substituteFor(address)) || address;
}

async function requestOf({ command, flags }: CliOptions): Promise<readonly CliArgument[]> {
  const path = flags['--eval'];
  if (path === undefined)
    return flags['-x'] ? [...command, await process.stdin.toArray()] : command;
  const keyCount = command.includes(',') ? command.indexOf(',') : command.length;
  try {
    return [
      'EVAL',
      [readFileSync(fromByteString(path))],
      `${keyCount}`,
      ...command.toSpliced(keyCount, 1),
    ];
  } catch (cause) {
    throw new Error(`Can't open file '${path}': ${systemErrorText(cause)}`, { cause });
  }
}

async function scan(session: CliSession): Promise<void> {
  const { flags, format } = session.options;
  const match = flags['--pattern'] === undefined ? [] : ['MATCH', flags['--pattern']];
  let cursor = '0';
  do {
    const {
      type,
      words: [next = '0', ...keys],
    } = await session.connection.call(
      'SCAN',
      cursor,
      ...match,
      'COUNT',
      `${Number(flags['--count'] ?? 10)}`,
    );
    if (type !== 'array') throw new Error(`SCAN error: ${next}`);
    // The shell would cut the name there, and pass another key to the next command.
    if (format !== 'numbered' && keys.some((key) => key.includes('\0')))
      throw new Error('Error: a key has a zero byte. Use --no-raw to see it.');
    await print(keys.map((key) => `${format === 'numbered' ? quoted(key) : key}\n`).join(''));
    await session.pause();
    cursor = next;
  } while (cursor !== '0');
}
