/** The commands of a Sentinel: some of a server's, some of these with another meaning, and SENTINEL. */
import { type Command, command } from '../../../datatypes/command/command.js';
import { ONLY_HELLOS } from '../../../protocol/refusals/sentinel.js';
import { HELLO_CHANNEL } from '../../../replication/sentinel/hellos.js';
import { infoText } from '../../info/text.js';
import type { ServerCall } from '../../server.js';
import { sentinel } from './commands.js';
import { replyText, serviceOf } from './shared.js';

/** Commands that a Sentinel has from a server. */
const SHARED: ReadonlySet<string> = new Set([
  ...['acl', 'auth', 'client', 'command', 'hello', 'ping', 'shutdown'],
  ...['subscribe', 'unsubscribe', 'psubscribe', 'punsubscribe'],
]);
/** Subcommands that make no sense without data. */
const LEFT_OUT: ReadonlySet<string> = new Set([
  ...['client|capa', 'client|import-source', 'client|no-touch'],
]);

/** A Sentinel accepts PUBLISH only for the hellos of other Sentinels. */
function publish(call: ServerCall): void {
  if (call.text(1) !== HELLO_CHANNEL) throw ONLY_HELLOS;
  serviceOf(call).sentinel.receiveHello(call.text(2));
  call.reply.integer(1);
}

function role(call: ServerCall): void {
  const { primaries } = serviceOf(call).sentinel.state;
  call.reply.array(2);
  call.reply.text('sentinel');
  call.reply.array(primaries.size);
  for (const name of primaries.keys()) replyText(call.reply, name);
}

/** In RESP3 too, it is no verbatim string. */
function info(call: ServerCall): void {
  const names = call.textsFrom(1);
  replyText(call.reply, call.server.context.emulation.info(infoText(call.server, names)));
}

const OVERRIDES: ReadonlyMap<string, (call: ServerCall) => void> = new Map([
  ['info', info],
  ['publish', publish],
  ['role', role],
]);

/** @param commands - Those of a server. */
export function sentinelCommands(commands: readonly Command[]): readonly Command[] {
  const own = commands.flatMap((each): readonly Command[] => {
    const { spec, subcommands } = each;
    const run = OVERRIDES.get(spec.name);
    if (run !== undefined) return [command(spec, run)];
    if (!SHARED.has(spec.name)) return [];
    if (subcommands === undefined) return [each];
    return [{ ...each, subcommands: subcommands.filter((one) => !LEFT_OUT.has(one.spec.name)) }];
  });
  return [...own, sentinel];
}
