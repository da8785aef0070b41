/** HELLO: chooses the version of the protocol, and may also do the work of AUTH and CLIENT SETNAME. */
import { command } from '../../datatypes/command/command.js';
import {
  BAD_CLIENT_NAME,
  BAD_PROTOCOL_VERSION,
  badHelloOption,
  HELLO_NEEDS_AUTH,
  UNSUPPORTED_PROTOCOL,
} from '../../protocol/refusals/clients.js';
import type { RespVersion } from '../../protocol/reply-values.js';
import { block, integer, text } from '../../protocol/spec.js';
import { isFitForLine } from '../clients/description.js';
import { modeOf } from '../info/server.js';
import type { ServerCall } from '../server.js';
import { replyModules } from './module.js';

interface HelloOptions {
  readonly version: RespVersion | null;
  readonly user: string | null;
  readonly password: string;
  readonly name: string | null;
}

export const hello = command(
  {
    name: 'hello',
    group: 'connection',
    since: '6.0.0',
    arity: -1,
    flags: ['allow_busy', 'fast', 'loading', 'no_auth', 'noscript', 'stale'],
    args: [
      block(
        'arguments',
        [
          integer('protover'),
          block('auth', [text('username'), text('password')], { token: 'AUTH', optional: true }),
          text('clientname', { token: 'SETNAME', optional: true }),
        ],
        { optional: true },
      ),
    ],
    complexity: 'O(1)',
    changes: [
      { since: '6.2.0', arity: -2 },
      { since: '7.0.0', reply: ['modules.*.path', 'modules.*.args'] },
      { since: '8.1.0', reply: ['availability_zone'] },
    ],
    summary: 'Selects the protocol version and describes the server.',
    history: [
      ['8.1.0', 'The reply names the availability zone, where one is set.'],
      ['6.2.0', 'The version may be left out: nothing of the connection changes then.'],
    ],
  },
  (call: ServerCall) => {
    const { server, client, reply } = call;
    const options = readOptions(call);
    if (options.user !== null) {
      server.authentication.authenticate(client, options.user, options.password, call.bytes(0));
    }
    if (!client.limits.authenticated) throw HELLO_NEEDS_AUTH;
    if (options.name !== null) client.identity.name = options.name;
    if (options.version !== null) client.resp = options.version;
    reply.resp = client.resp;
    replyServerInfo(call);
  },
);

function readOptions(call: ServerCall): HelloOptions {
  let user: string | null = null;
  let password = '';
  let name: string | null = null;
  const version = call.argc > 1 ? readVersion(call) : null;
  for (let i = 2; i < call.argc; i++) {
    const argsLeft = call.argc - 1 - i;
    if (call.is(i, 'auth') && argsLeft >= 2) {
      user = call.text(i + 1);
      password = call.text(i + 2);
      i += 2;
    } else if (call.is(i, 'setname') && argsLeft >= 1) {
      name = call.text(++i);
      if (!isFitForLine(name)) throw BAD_CLIENT_NAME;
    } else throw badHelloOption(call.text(i));
  }
  return { version, user, password, name };
}

function readVersion(call: ServerCall): RespVersion {
  const version = call.bigint(1, BAD_PROTOCOL_VERSION);
  if (version !== 2n && version !== 3n) throw UNSUPPORTED_PROTOCOL;
  return version === 2n ? 2 : 3;
}

function replyServerInfo(call: ServerCall): void {
  const { server, client, reply } = call;
  const { isReplica } = server.context;
  const { availabilityZone } = server.context.config.values;
  const isSentinel = server.sentinel !== null;
  const { name, version } = server.context.emulation.identity;
  reply.map(7 - Number(isSentinel) + Number(availabilityZone !== ''));
  reply.text('server');
  reply.text(name);
  reply.text('version');
  reply.text(version);
  reply.text('proto');
  reply.integer(client.resp);
  reply.text('id');
  reply.integer(client.id);
  reply.text('mode');
  reply.text(modeOf(server));
  if (!isSentinel) {
    reply.text('role');
    reply.text(isReplica ? 'replica' : 'master');
  }
  reply.text('modules');
  if (isSentinel) reply.array(0);
  else replyModules(call);
  if (availabilityZone === '') return;
  reply.text('availability_zone');
  reply.bulk(Buffer.from(availabilityZone, 'latin1'));
}
