/** The errors for requests that name no command. */
import { unknownCommand, unknownSubcommand } from '../../protocol/refusals/commands.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { Request } from '../../protocol/request.js';

const MAX_SHOWN = 128;

/** Names the container as the request does: it may have been renamed. */
export function unknownSubcommandOf(request: Request): Refusal {
  return unknownSubcommand(shown(request, 1), shown(request, 0).toUpperCase());
}

/** Names the command and the first of its arguments, at most 128 bytes of each and of all. */
export function unknownCommandOf(request: Request): Refusal {
  let args = '';
  for (let i = 1; i < request.argc && args.length < MAX_SHOWN; i++) {
    args += `'${shown(request, i, MAX_SHOWN - args.length)}' `;
  }
  return unknownCommand(shown(request, 0), args);
}

/** The beginning of an argument, up to a zero byte; Latin-1. */
function shown(request: Request, i: number, limit = MAX_SHOWN): string {
  const bytes = request.argument(i).subarray(0, limit);
  const zero = bytes.indexOf(0);
  return Buffer.from(zero === -1 ? bytes : bytes.subarray(0, zero)).toString('latin1');
}

/** The name of an unknown command, safe for a line of the log or of INFO. */
export function printableNameOf(request: Request): string {
  const name = Buffer.from(request.argument(0).subarray(0, 64)).toString('latin1');
  return name.toLowerCase().replace(/[^\w.|-]/g, '?');
}
