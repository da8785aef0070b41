/** CLIENT: properties and settings of connections. */
import { command, container } from '../../../datatypes/command/command.js';
import { replyHelp } from '../../../datatypes/command/help.js';
import {
  BAD_CLIENT_NAME,
  badClientAttribute,
  NOT_IN_IMPORT_MODE,
  unrecognizedOption,
} from '../../../protocol/refusals/clients.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import { type CommandFlag, oneOf, text, word } from '../../../protocol/spec.js';
import { isFitForLine } from '../../clients/description.js';
import { CAPABILITY_REDIRECT } from '../../clients/state/identity.js';
import { ReplyMode } from '../../clients/state/options.js';
import type { ServerCall } from '../../server.js';
import { CLIENT_HELP } from './help.js';
import { clientInfo, clientKill, clientList } from './list.js';
import { clientPause, clientUnblock, clientUnpause } from './pause.js';
import { clientCaching, clientGetRedir, clientTracking, clientTrackingInfo } from './tracking.js';

const ANY_STATE: readonly CommandFlag[] = ['allow_busy', 'loading', 'noscript', 'stale'];
const TO_ALL_NODES = ['request_policy:all_nodes', 'response_policy:all_succeeded'];
const ON_OFF = [oneOf('enabled', [word('ON'), word('OFF')])];

const clientId = command(
  {
    name: 'client|id',
    group: 'connection',
    since: '5.0.0',
    arity: 2,
    flags: ANY_STATE,
    complexity: 'O(1)',
    summary: 'Returns the ID of this connection. Newer connections have higher IDs.',
  },
  (call: ServerCall) => call.reply.integer(call.client.id),
);

const clientSetName = command(
  {
    name: 'client|setname',
    group: 'connection',
    since: '2.6.9',
    arity: 3,
    flags: ANY_STATE,
    tips: TO_ALL_NODES,
    args: [text('connection-name')],
    complexity: 'O(1)',
    summary: 'Names this connection; an empty name removes the name.',
  },
  (call: ServerCall) => {
    const name = call.text(2);
    if (!isFitForLine(name)) throw BAD_CLIENT_NAME;
    call.client.identity.name = name;
    call.reply.ok();
  },
);

const clientGetName = command(
  {
    name: 'client|getname',
    group: 'connection',
    since: '2.6.9',
    arity: 2,
    flags: ANY_STATE,
    complexity: 'O(1)',
    summary: 'Returns the name that CLIENT SETNAME gave this connection.',
  },
  (call: ServerCall) => {
    const { name } = call.client.identity;
    if (name === '') call.reply.nil();
    else call.reply.bulk(Buffer.from(name, 'latin1'));
  },
);

const clientSetInfo = command(
  {
    name: 'client|setinfo',
    group: 'connection',
    since: '7.2.0',
    arity: 4,
    flags: ANY_STATE,
    tips: TO_ALL_NODES,
    args: [
      oneOf('attr', [text('libname', { token: 'LIB-NAME' }), text('libver', { token: 'LIB-VER' })]),
    ],
    complexity: 'O(1)',
    summary: "Records the name or version of this connection's client library.",
  },
  (call: ServerCall) => {
    const isName = call.is(2, 'lib-name');
    if (!isName && !call.is(2, 'lib-ver')) throw unrecognizedOption(call.text(2));
    const value = call.text(3);
    if (!isFitForLine(value)) throw badClientAttribute(call.text(2));
    if (isName) call.client.identity.libraryName = value;
    else call.client.identity.libraryVersion = value;
    call.reply.ok();
  },
);

/** Reads ON or OFF. @throws {Refusal} SYNTAX_ERROR. */
function readOnOff(call: ServerCall): boolean {
  if (call.is(2, 'on')) return true;
  if (call.is(2, 'off')) return false;
  throw SYNTAX_ERROR;
}

const clientNoEvict = command(
  {
    name: 'client|no-evict',
    group: 'connection',
    since: '7.0.0',
    arity: 3,
    flags: ['admin', ...ANY_STATE],
    acl: ['dangerous'],
    args: ON_OFF,
    complexity: 'O(1)',
    summary: 'Sets whether this connection is exempt from client eviction.',
  },
  (call: ServerCall) => {
    call.client.options.noEvict = readOnOff(call);
    call.reply.ok();
  },
);

const clientNoTouch = command(
  {
    name: 'client|no-touch',
    group: 'connection',
    since: '7.2.0',
    arity: 3,
    flags: ANY_STATE,
    args: ON_OFF,
    complexity: 'O(1)',
    summary: "Sets whether this connection's commands leave LRU and LFU data unchanged.",
  },
  (call: ServerCall) => {
    call.client.options.noTouch = readOnOff(call);
    call.reply.ok();
  },
);

const clientReply = command(
  {
    name: 'client|reply',
    group: 'connection',
    since: '3.2.0',
    arity: 3,
    flags: ['allow_busy', 'loading', 'no_multi', 'noscript', 'stale'],
    args: [oneOf('action', [word('ON'), word('OFF'), word('SKIP')])],
    complexity: 'O(1)',
    summary: 'Turns replies to this connection on or off, or skips one.',
  },
  (call: ServerCall) => {
    const { options } = call.client;
    if (call.is(2, 'on')) {
      options.replyMode = ReplyMode.on;
      call.reply.ok();
    } else if (call.is(2, 'off')) options.replyMode = ReplyMode.off;
    else if (!call.is(2, 'skip')) throw SYNTAX_ERROR;
    else if (options.replyMode !== ReplyMode.off) options.replyMode = ReplyMode.skipNext;
  },
);

const clientCapa = command(
  {
    name: 'client|capa',
    group: 'connection',
    since: '8.0.0',
    arity: -3,
    flags: ANY_STATE,
    args: [text('capability', { multiple: true })],
    complexity: 'O(1)',
    summary: 'Announces capabilities of the client. Unknown ones are ignored.',
  },
  (call: ServerCall) => {
    for (let i = 2; i < call.argc; i++) {
      if (call.is(i, 'redirect')) call.client.identity.capabilities |= CAPABILITY_REDIRECT;
    }
    call.reply.ok();
  },
);

const clientImportSource = command(
  {
    name: 'client|import-source',
    group: 'connection',
    since: '8.1.0',
    arity: 3,
    flags: ['loading', 'noscript', 'stale'],
    args: ON_OFF,
    complexity: 'O(1)',
    summary: 'Lets this connection see expired keys while data is being imported.',
  },
  (call: ServerCall) => {
    if (!call.server.context.config.values.importMode && !call.is(2, 'off'))
      throw NOT_IN_IMPORT_MODE;
    call.client.options.isImportSource = readOnOff(call);
    call.reply.ok();
  },
);

const clientHelp = command(
  {
    name: 'client|help',
    group: 'connection',
    since: '5.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of CLIENT.',
  },
  (call) => replyHelp(call, 'CLIENT', CLIENT_HELP),
);

export const client = container(
  {
    name: 'client',
    group: 'connection',
    since: '2.4.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage connections.',
  },
  [
    clientCaching,
    clientCapa,
    clientGetName,
    clientGetRedir,
    clientHelp,
    clientId,
    clientImportSource,
    clientInfo,
    clientKill,
    clientList,
    clientNoEvict,
    clientNoTouch,
    clientPause,
    clientReply,
    clientSetInfo,
    clientSetName,
    clientTracking,
    clientTrackingInfo,
    clientUnblock,
    clientUnpause,
  ],
);
