/** The help of `valkey-ts cli`, and its warnings about options. */
import {
  type CliOptions,
  type Flag,
  passwordOf,
  TLS_VALUES,
} from '../../protocol/client-arguments.js';

export const HELP = `Usage: valkey-ts cli [options] [command [argument ...]]

A client for any Valkey or Redis. Without a command, it reads commands from
standard input, or shows a prompt. See docs/cli.md.

  -h host, -p port     address of the server (default: the main server of the
                       project, or else 127.0.0.1, 6379)
  --server name        another server of the project
  -s path              Unix socket
  -u url               redis://user:password@host:port/database; rediss:// for TLS
  -a, --pass password  default: $VALKEYCLI_AUTH or $REDISCLI_AUTH
  --user name          ACL user
  --no-auth-warning    do not warn of a password on the command line
  -n number            database
  -t seconds           timeout for connecting
  -c                   follow the redirections of a cluster
  -2, -3               protocol version
  -x                   read the last argument from standard input
  -r count, -i seconds repeat the command (-1: forever), at this interval
  -e                   exit with code 1 after an error reply
  --raw, --no-raw      print bare values, or numbered lines (default in a terminal)
  -d delimiter         separate bare values by this text (default: a line feed)
  --json, --csv        print JSON, or comma-separated values
  --scan               list the keys, or those that match --pattern glob,
                       in batches of --count number (default: 10)
  --rdb file           save a snapshot of the server; - is standard output
  --cluster create host:port ...
                       join empty nodes, with --cluster-replicas number for each
                       primary; --cluster-yes skips the confirmation
  --eval file          run a Lua script; the arguments are: key ... , argument ...
  --pipe               send standard input unchanged, and count the replies
  --tls                use TLS, with --cacert file, --cacertdir directory,
                       --cert file, --key file, --sni name, --tls-groups list
                       or --insecure
  -v, --version        print the version
`;

/** valkey-cli accepts options that have no effect, so they cause no error here either. */
export function warningsOf(options: CliOptions): string[] {
  const { command, flags } = options;
  const needs: [readonly Flag[], string, unknown][] = [
    [[...TLS_VALUES, '--insecure'], '--tls', flags['--tls']],
    [['--count', '--pattern'], '--scan', flags['--scan']],
    [['--cluster-replicas', '--cluster-yes'], '--cluster', flags['--cluster']],
    [['-d'], 'a reply in the format --raw', options.format === 'raw' && !flags['--scan']],
    [['--user'], 'a password', passwordOf(options) !== undefined],
    [['-e', '-r'], 'a command in the arguments', command.length || flags['--eval']],
    [['-x'], 'a command in the arguments', command.length && !flags['--eval']],
  ];
  const warnings = needs.flatMap(([all, what, isMet]) =>
    all
      .filter((flag) => flag in flags && !isMet)
      .map((flag) => `${flag} has no effect without ${what}.`),
  );
  if ('-a' in flags && !flags['--no-auth-warning'])
    warnings.push(
      "Using a password with '-a' or '-u' option on the command line interface may not be safe.",
    );
  return warnings;
}
