/**
 * The `node` on `PATH` that restores the preload after a script has replaced `NODE_OPTIONS`.
 *
 * It removes itself from `PATH`, and then replaces its process with the `node` that the caller would have found. That may
 * be a link, copy or shim that leads back here, so no path is tried twice: see `TRIED_NODES`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '../../project/invocation.js';
import { RUN_SEGMENT, TRIED_NODES } from '../../redirect/node-options.js';
import { nodeDirectory, wrapperDirectory } from '../../redirect/run-directory.js';

/** With that variable, Perl does not warn of a missing locale. With -t, it ignores PERL5OPT. */
const PERL = '-S PERL_SKIP_LOCALE_INIT=1 /usr/bin/perl -t';

/** @param flag - The option that loads the preload. */
export function writeNodeWrapper(run: string, flag: string): void {
  if (process.platform === 'win32') return;
  const directory = wrapperDirectory(run);
  const hasPerl = spawnSync('/usr/bin/env', [`${PERL} -e 1`]).status === 0;
  mkdirSync(directory);
  writeFileSync(join(directory, 'node'), (hasPerl ? inPerl : inShell)(directory, flag), {
    mode: 0o755,
  });
}

/**
 * Unlike a shell, Perl passes on all variables as they are.
 *
 * `node --run` loads no preload, so the wrapper stays on `PATH` for its script. It does not stay for the shim of a
 * version manager, which could find it again.
 */
function inPerl(directory: string, flag: string): string {
  const quoted = (text: string) => `'${text.replace(/['\\]/g, '\\$&')}'`;
  return String.raw`#!/usr/bin/env ${PERL}
BEGIN { $SIG{__WARN__} = sub {} }
delete $ENV{PERL_SKIP_LOCALE_INIT};
my ($own, $flag, $usual) = (${[directory, flag, nodeDirectory(process.env) ?? ''].map(quoted)});
my @path = grep { !/\Q$own\E\z/ } split /:/, $ENV{PATH}, -1;
my ($node) = grep { -f && -x && index("$ENV{${TRIED_NODES}}:", ":$_:") < 0 } map { ($_ || '.') . '/node' } @path, $usual;
my $stays = join("\0", @ARGV) =~ /^(-[^\0]*\0)*--run[=\0]/ && -B $node && require Cwd;
unless ($stays && Cwd::abs_path($node) =~ m{/node\z}) {
  $ENV{PATH} = join ':', @path if $ENV{PATH};
  $ENV{${TRIED_NODES}} .= ":$node";
}
$ENV{NODE_OPTIONS} = "$flag $ENV{NODE_OPTIONS}" if index($ENV{NODE_OPTIONS}, '${RUN_SEGMENT}') < 0;
$ENV{_} = $node if $ENV{_} eq $0;
exec { $node } 'node', @ARGV or print STDERR "node: $!\n";
exit 127;
`;
}

function inShell(directory: string, flag: string): string {
  const end = shellWord(`${directory}:`);
  const usual = shellWord(nodeDirectory(process.env) ?? '');
  // dash drops variables whose names are not identifiers. With -p, bash reads no startup files.
  return `#!${existsSync('/bin/bash') ? '/bin/bash -p' : '/bin/sh'}
case $NODE_OPTIONS in *${RUN_SEGMENT}*) ;; *) export NODE_OPTIONS=${shellWord(flag)}" $NODE_OPTIONS" ;; esac
PATH=:$PATH:
while :; do case $PATH in *${end}*) set -- "\${PATH%%${end}*}" "$@"; PATH=\${1%:*}:\${PATH#*${end}}; shift ;; *) break ;; esac; done
PATH=\${PATH#:}
PATH=\${PATH%:}
set -- "$(set -f; IFS=:; for d in $PATH ${usual}; do n=\${d:-.}/node
  case $${TRIED_NODES}: in (*":$n:"*) ;; (*) [ -f "$n" ] && [ -x "$n" ] && printf %s "$n" && break ;; esac; done)" "$@"
export ${TRIED_NODES}="$${TRIED_NODES}:$1"
[ "$1" = "$(command -v node)" ] || exec "$@"
shift
exec node "$@"
`;
}
