/** Upstash has every command, so a caller of the REST API is told what an unknown one needs here. */

import { RequestWriter } from '../../../protocol/request-writer.js';
import { missingModule } from '../../command-table/missing-module.js';
import { leftOutCommand } from '../../redis/left-out.js';
import type { Server } from '../../server.js';
import { NULL_ARGUMENT } from './request.js';

const UNKNOWN_COMMAND = /^ERR unknown command '([^']{1,64})'(?:$|, with args)/;

/** The text of an error reply in an answer. */
export function restError({ commands }: Server, message: string): string {
  const given = UNKNOWN_COMMAND.exec(message)?.[1];
  if (given === undefined) return message;
  if (given === NULL_ARGUMENT) return 'ERR null args are not supported';
  const name = given.toLowerCase();
  // `rename-command` has turned it off.
  if (commands.originals.has(name)) return message;
  const leftOut = leftOutCommand(name);
  if (leftOut !== null) return leftOut.message;
  const advice = (settings: string) =>
    `ERR unknown command '${given}': start the server with ${settings}`;
  const module = missingModule(name.slice(0, Math.max(name.indexOf('.'), 0)), commands);
  if (module !== undefined) return advice(`"emulate redis" or "loadmodule ${module.name}"`);
  const request = new RequestWriter().write([name]);
  return commands.resolveReplicationOnly(request) === undefined
    ? message
    : advice('"emulate redis"');
}
