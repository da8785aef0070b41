/**
 * Names of properties that every JavaScript object inherits, such as `constructor`, must not be taken for options,
 * parameters or types of client. Both servers get them as any argument of each command, and after each of its options.
 */

import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { closing } from '../helpers/closing.js';
import { type CommandFacts, storedFacts } from '../helpers/command-facts.js';
import { usesNewerSyntax } from '../helpers/newer.js';
import { likeReference, needReference } from '../helpers/reference.js';
import { connect, type WireConnection } from '../helpers/wire.js';

const NAMES = ['constructor', '__proto__', 'toString', 'hasOwnProperty'];
const MAX_ARGUMENTS = 4;

/** Commands that end the connection or the server, block, or have replies that differ from run to run. */
const LEFT_OUT =
  /^(quit|shutdown|monitor|multi|reset|hello|auth|time|info|p?s?subscribe|p?s?unsubscribe|b[lrz].*|wait.*|psync|sync|debug|save|bgsave|bgrewriteaof|lolwut|randomkey|role|client\|(reply|kill|pause|list|info|id|help)|memory\|.*|object\|idletime|module\|.*|latency\|.*|command.*|commandlog\|.*|slowlog\|.*|config\|(get|rewrite|help|set)|cluster.*|acl.*|failover|replicaof|slaveof|replconf|script\|.*|function\|.*|asking|read(only|write)|pubsub\|.*|migrate|restore-asking)$/;

interface ArgumentFact {
  readonly token?: string;
  readonly arguments?: readonly ArgumentFact[];
}

function tokensOf(facts: readonly ArgumentFact[] = []): string[] {
  return facts.flatMap((one) => [...(one.token ? [one.token] : []), ...tokensOf(one.arguments)]);
}

/** Requests with one to four of these names as arguments, and with a name after each option of the command. */
function requestsOf(command: string, facts: CommandFacts): string[][] {
  const words = command.split('|');
  const tokens = new Set(tokensOf(facts.docs.arguments as ArgumentFact[] | undefined));
  return NAMES.flatMap((name) => [
    ...Array.from({ length: MAX_ARGUMENTS }, (_, i) => [...words, ...Array(i + 1).fill(name)]),
    ...[...tokens].map((token) => [...words, 'key', token, name]),
    ...[...tokens].map((token) => [...words, 'key', '1', token, name]),
  ]);
}

const settingsOf = (setting: string): string[][] =>
  NAMES.flatMap((name) => [name, `1${name}`, `${name} 1 1 1`]).map((value) => {
    return ['CONFIG', 'SET', setting, value];
  });

async function ask(wire: WireConnection, requests: readonly string[][]): Promise<string[]> {
  const replies = await wire.pipeline(
    requests.map((words) => words.map((one) => Buffer.from(one))),
  );
  return replies.map((reply) => reply.toString('latin1'));
}

t.test('no command treats the inherited property names of objects specially', async (t) => {
  const reference = await needReference(t);
  if (reference === null) return;
  const server = closing(
    t,
    await createServer({ config: { ...likeReference(), 'enable-debug-command': 'yes' } }),
  );
  const wire = closing(t, await connect(server.port));
  const requests = [...storedFacts()]
    .filter(([name]) => !LEFT_OUT.test(name) && server.engine.commands.named(name) !== undefined)
    .flatMap(([name, facts]) => requestsOf(name, facts))
    .filter((words) => !usesNewerSyntax(words));
  const settings = ['maxmemory', 'client-output-buffer-limit', 'save', 'maxmemory-policy', 'hz'];
  requests.push(...settings.concat(NAMES).flatMap(settingsOf));
  for (const name of NAMES) {
    for (const option of ['TYPE', 'NOT-TYPE', 'ID', 'FLAGS', 'CAPA', 'DB', name]) {
      requests.push(['CLIENT', 'LIST', option, name], ['CLIENT', 'KILL', option, name]);
    }
    requests.push(['DEBUG', 'PROTOCOL', name], ['CONFIG', 'GET', name], ['PUBSUB', name]);
    requests.push(['COMMAND', 'INFO', name], ['COMMAND', 'LIST', 'FILTERBY', name, name], [name]);
    requests.push(
      ['SCRIPT', name],
      ['FUNCTION', 'STATS', name],
      ['MEMORY', name],
      ['OBJECT', name],
    );
  }
  const [ours, real] = [await ask(wire, requests), await ask(reference.wire, requests)];
  const different = requests.flatMap((words, i) =>
    ours[i] === real[i] ? [] : [`${words.join(' ')}: ${ours[i]} | ${real[i]}`],
  );
  t.ok(requests.length > 5000, `${requests.length} requests`);
  t.strictSame(different.slice(0, 20), []);
  t.equal(server.engine.context.stats.unexpectedErrors, 0);
});
