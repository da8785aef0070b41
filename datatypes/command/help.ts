/** The HELP subcommand of containers. */
import type { Call } from './call.js';

/** Replies with the usage of `container`, a name in capitals. `lines` describe its subcommands other than HELP. */
export function replyHelp(call: Call, container: string, lines: readonly string[]): void {
  const all = [
    `${container} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    ...lines,
    'HELP',
    '    Show this text.',
  ];
  call.reply.array(all.length);
  for (const line of all) call.reply.simple(line);
}
