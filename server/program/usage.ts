/**
 * Answers `--help`, `--version` and other switches that start no server.
 *
 * All other arguments are configuration: see command-line.ts. This file and the package commander are loaded only for
 * these switches, so that the server starts faster.
 */

import { Command } from 'commander';
import { IS_EXECUTABLE, readOwnFile } from '../context/own-files.js';
import { versionLine } from '../context/version.js';
import { ping } from './ping.js';

const SETTINGS_AND_EXAMPLES = `
Common settings (valkey.conf explains all; each is also a line of the file):
  --port number       the TCP port; default 6379
  --dir folder        where the data is kept; default: the working directory
  --appendonly yes    logs each write, so that a crash loses about a second at most
  --save ''           writes no snapshots: the data ends with the process
  --requirepass text  the password of clients
  --maxmemory size    a limit for the data, such as 256mb
  --bundle            loads Valkey's modules: JSON, Bloom and Search
  --emulate redis     loads them too, and answers as Redis 8 does
  --http-port number  serves the web console, probes and Prometheus metrics
  --rest-token text   serves Upstash's REST API on that port
  -                   reads further settings from standard input

A cluster on this machine (also as lines of the file):
  --shards count     primaries, one process each, at the ports from --port up
  --replicas count   replicas of each primary, at the next ports
  --join host:port   adds the nodes to the cluster of that node, without slots

Check and repair files (see docs/persistence.md):
  --check-rdb file                                  checks an RDB file
  --check-aof manifest                              checks an append-only file
  --check-aof --fix manifest                        cuts it before the first damage
  --check-aof --truncate-to-timestamp seconds manifest
                                                    cuts it after that Unix time

Examples:
  valkey-ts                                        port 6379, everything by default
  valkey-ts /etc/valkey/6379.conf                  settings from a file
  valkey-ts --port 7777 --maxmemory 128mb          settings from the command line
  valkey-ts /etc/valkey/6379.conf --loglevel verbose
                                                   the command line wins over the file
  echo 'maxmemory 128mb' | valkey-ts -             settings from standard input
  valkey-ts /etc/valkey/sentinel.conf --sentinel   runs a Sentinel: see docs/sentinel.md
  valkey-ts --port 7000 --shards 4                 a cluster, for 4 cores: see docs/cluster.md
`;

const NOT_SUPPORTED = 'is not supported: it examines nothing that this server depends on';

/** Prints the answer to a switch, and exits. */
export function answerSwitch(args: readonly string[]): void {
  const program = new Command('valkey-ts');
  program
    .usage('[/path/to/valkey.conf] [--parameter value ...] [-]')
    .description('A Valkey-compatible server in TypeScript, for any client of Valkey or Redis.')
    .argument('[file]', 'configuration file')
    .version(
      versionLine(IS_EXECUTABLE ? process.versions.node : undefined),
      '-v, --version',
      'print the version and exit',
    )
    .option('--licenses', 'print the licenses of all that is in the program')
    .option(
      '--ping [port]',
      'exit with 0 if the local server at this port or TLS port is ready; default: $VALKEY_PORT or 6379',
    )
    .helpOption('-h, --help', 'print this text and exit')
    .addHelpText('after', SETTINGS_AND_EXAMPLES)
    .allowUnknownOption()
    .allowExcessArguments()
    .action((_, options: { licenses?: true; ping?: string | true }) => {
      const fail = (why: string) => program.error(`error: ${why}`, { exitCode: 1 });
      if (options.licenses) process.stdout.write(readOwnFile('LICENSES.txt'));
      else if (options.ping === undefined) fail(`${args[0]} ${NOT_SUPPORTED}`);
      else ping(options.ping === true ? undefined : options.ping, fail);
    });
  program.parse([...args], { from: 'user' });
}
