/**
 * Answers `--help`, `--version` and other switches that start no server.
 *
 * All other arguments are configuration: see command-line.ts. This file and the package commander are loaded only for
 * these switches, so that the server starts faster.
 */

import { hostname } from 'node:os';
import { Command } from 'commander';
import { IS_EXECUTABLE, readOwnFile } from '../runtime/own-files.js';
import { versionLine } from '../runtime/version.js';
import { ping } from './serve/ping.js';

const SETTINGS_AND_EXAMPLES = `
Common settings (also valid in the configuration file; see valkey.conf for all):
  --port number       TCP port (default: 6379)
  --dir path          data directory (default: the working directory)
  --appendonly yes    log every write, so that a crash loses at most about a second
  --save ''           disable automatic snapshots; without an AOF, data is lost on exit
  --requirepass text  password that clients must authenticate with
  --maxmemory size    memory limit for the data, such as 256mb or 75%
  --bundle            load the JSON, Bloom and Search modules
  --emulate redis     behave like Redis 8, with all built-in modules
                      or like a specific version, such as redis@6.2 or valkey@8.1
  --http-port number  serve the web console, health probes and Prometheus metrics
  --rest-token text   serve Upstash's REST API on the HTTP port
  -                   read more settings from standard input

Run a cluster on this machine (also valid in the configuration file):
  --shards count     number of primaries, one process each, on ports starting at --port
  --replicas count   number of replicas per primary, on the following ports
  --join host:port   add the nodes to that node's cluster, without assigning slots

Run a command, such as a test suite, with a temporary server (see docs/exec.md):
  exec [server options] -- command [argument ...]

Run the project's development servers, which keep their data (see docs/up.md):
  up [-d] [server options] [-- command [argument ...]]
  status        print their addresses, console, data and log
  down [-v]     stop them; -v also deletes their data
  init [file]   configure up and exec from a Compose file or a GitHub workflow (see docs/exec.md)

Send commands to any Valkey or Redis (see docs/cli.md):
  cli [options] [command [argument ...]]

Check and repair files (see docs/persistence.md):
  --check-rdb file                                  check an RDB file
  --check-aof manifest                              check an append-only file (AOF)
  --check-aof --fix manifest                        truncate an AOF at the first corruption
  --check-aof --truncate-to-timestamp seconds manifest
                                                    drop the writes after that Unix timestamp

Examples:
  valkey-ts                                        default settings, on port 6379
  valkey-ts /etc/valkey/6379.conf                  settings from a file
  valkey-ts --port 7777 --maxmemory 128mb          settings from the command line
  valkey-ts /etc/valkey/6379.conf --loglevel verbose
                                                   the command line overrides the file
  echo 'maxmemory 128mb' | valkey-ts -             settings from standard input
  valkey-ts /etc/valkey/sentinel.conf --sentinel   a Sentinel: see docs/replication.md
  valkey-ts exec -- npm test                       a server for the duration of the tests
  valkey-ts --port 7000 --shards 4                 a cluster for 4 cores: see docs/cluster.md
`;

const NOT_SUPPORTED = 'is not supported: it examines nothing that this server depends on';

/** Prints the answer to a switch, and exits. */
export function answerSwitch(args: readonly string[]): void {
  const program = new Command('valkey-ts');
  const isCheck =
    ['--alive', '--ping'].includes(args[0] ?? '') && args.indexOf('-h') !== args.length - 1;
  program
    .usage('[/path/to/valkey.conf] [--parameter value ...] [-]')
    .description('A Valkey-compatible server in TypeScript, for any Valkey or Redis client.')
    .argument('[file]', 'configuration file')
    .version(
      versionLine(IS_EXECUTABLE ? process.versions.node : undefined),
      '-v, --version',
      'print the version and exit',
    )
    .option('--licenses', 'print the licenses of all bundled software')
    .option(
      '--ping [port]',
      'exit with code 0 if the local server on this TCP or TLS port is ready (default: $VALKEY_PORT or 6379)',
    )
    .option(
      '--alive [port]',
      'like --ping, but a server that is loading, busy or unable to save passes too',
    )
    // For a check, `-h` is valkey-cli's host. Help would exit with code 0.
    .helpOption(isCheck ? '--help' : '-h, --help', 'print this help and exit')
    .addHelpText('after', SETTINGS_AND_EXAMPLES)
    .allowUnknownOption()
    .allowExcessArguments()
    .action((_, options: { licenses?: true; ping?: string | true; alive?: string | true }) => {
      const port = options.ping ?? options.alive;
      const fail = (why: string) => program.error(`error: ${why}`, { exitCode: 1 });
      if (options.licenses) process.stdout.write(readOwnFile('LICENSES.txt'));
      else if (port === undefined) fail(`${args[0]} ${NOT_SUPPORTED}`);
      else ping(portToPing(port, program.args, fail), fail, options.ping !== undefined);
    });
  program.parse([...args], { from: 'user' });
}

/**
 * The port of `--ping 6380`, `--ping --port 6380` or `--ping -p 6380`. Other arguments must not fail an existing health
 * check, unless they name a server that it would not reach.
 */
function portToPing(
  value: string | true,
  others: readonly string[],
  fail: (why: string) => void,
): string | undefined {
  const ignored = others.flatMap((word) =>
    /^--[\w-]+=/.test(word) ? word.split(/=(.*)/s, 2) : word,
  );
  const take = (...names: string[]) => {
    const index = ignored.findIndex((word) => names.includes(word));
    return index === -1 || index + 1 === ignored.length ? undefined : ignored.splice(index, 2)[1];
  };
  const port = value === true ? (take('--port', '-p') ?? take('--tls-port')) : value;
  const host = take('-h', '--host') ?? 'localhost';
  if (
    !['localhost', '127.0.0.1', '::1', hostname()].includes(host) ||
    take('-s', '-u', '--unixsocket') !== undefined
  ) {
    fail(
      '--ping checks only a port of this machine. Use valkey-ts cli for another host, a URL or a Unix socket',
    );
  }
  // They are not printed, because they may include a password.
  if (ignored.length > 0) {
    process.stderr.write('warning: --ping takes only a port, and ignores the other arguments\n');
  }
  return port;
}
