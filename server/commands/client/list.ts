/** CLIENT LIST, INFO and KILL. */
import { command } from '../../../datatypes/command/command.js';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { NO_SUCH_CLIENT } from '../../../protocol/refusals/clients.js';
import { USUAL_LINE_BYTES, writeClient } from '../../clients/description.js';
import type { Client } from '../../clients/state/client.js';
import type { ServerCall } from '../../server.js';
import { filteredClients, readClientFilter } from './filter.js';
import { KILL_FILTERS, LIST_FILTERS, PRIMARY_TYPE } from './filter-arguments.js';

const LF = 0x0a;

/** Is kept for the next call: monitoring asks again and again, and new memory takes as long as filling it. */
class Lines extends GrowingBytes {
  constructor() {
    super(USUAL_LINE_BYTES);
  }
}

/** Replies with a line for each client. */
function replyLines(call: ServerCall, clients: readonly Client[]): void {
  if (clients.length === 0) return call.reply.verbatim('txt', '');
  const lines = call.keyspace.singleton(Lines);
  lines.empty();
  for (const client of clients) {
    writeClient(lines, client, call.server.clients.usageOf(client));
    lines.byte(LF);
  }
  call.reply.verbatim('txt', lines.bytes.subarray(0, lines.used));
  lines.empty();
}

export const clientInfo = command(
  {
    name: 'client|info',
    group: 'connection',
    since: '6.2.0',
    arity: 2,
    flags: ['loading', 'noscript', 'stale'],
    tips: ['nondeterministic_output'],
    complexity: 'O(1)',
    summary: 'Describes this connection.',
  },
  (call: ServerCall) => replyLines(call, [call.client]),
);

export const clientList = command(
  {
    name: 'client|list',
    group: 'connection',
    since: '2.4.0',
    arity: -2,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    tips: ['nondeterministic_output'],
    args: LIST_FILTERS,
    complexity: 'O(N) for N connected clients.',
    changes: [PRIMARY_TYPE],
    summary: 'Describes the open connections, one per line.',
    history: [
      ['2.8.12', 'Lines have the number of the client, `id`.'],
      ['5.0.0', 'Filter TYPE.'],
      ['6.0.0', 'Lines have the user, `user`.'],
      ['6.2.0', 'Adds the filter ID, and the fields `argv-mem`, `laddr`, `redir` and `tot-mem`.'],
      ['7.0.0', 'Adds the fields `multi-mem`, `rbp`, `rbs` and `resp`.'],
      ['7.0.3', 'Lines have `ssub`.'],
      ['8.0.0', 'TYPE calls a master a primary, too.'],
      ['8.1.0', 'Adds the filters ADDR, LADDR, MAXAGE, SKIPME and USER.'],
      ['9.0.0', 'More filters, and negations of them.'],
    ],
  },
  (call: ServerCall) => {
    const filter = readClientFilter(call, 2, false);
    replyLines(call, filteredClients(call, filter));
  },
);

export const clientKill = command(
  {
    name: 'client|kill',
    group: 'connection',
    since: '2.4.0',
    arity: -3,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    args: KILL_FILTERS,
    complexity: 'O(N) for N connected clients.',
    changes: [
      PRIMARY_TYPE,
      { since: '8.1.0', form: { title: 'with several IDs', repeats: 'client-id' } },
    ],
    summary: 'Closes the connections that match an address or filters.',
    history: [
      ['2.8.12', 'Takes filters.'],
      ['2.8.12', 'Filter ID.'],
      ['3.2.0', 'TYPE knows masters.'],
      ['5.0.0', 'TYPE calls a slave a replica, too.'],
      ['6.2.0', 'Filter LADDR.'],
      ['8.0.0', 'Filter MAXAGE.'],
      ['8.0.0', 'TYPE calls a master a primary, too.'],
      ['8.1.0', 'ID takes several numbers.'],
      ['9.0.0', 'More filters, and negations of them.'],
    ],
  },
  (call: ServerCall) => {
    if (call.argc === 3) {
      if (closeClients(call, clientsWithAddress(call, call.text(2))) === 0) throw NO_SUCH_CLIENT;
      call.reply.ok();
      return;
    }
    const filter = readClientFilter(call, 2, true);
    call.reply.integer(closeClients(call, filteredClients(call, filter)));
  },
);

/** The client with this address; empty if there is none. */
function clientsWithAddress({ server }: ServerCall, address: string): Client[] {
  for (const client of server.clients.values()) {
    if (client.transport?.remoteAddress === address) return [client];
  }
  return [];
}

/** Closes connections and returns their number. The caller's own is closed after the reply. */
function closeClients({ server, client: self }: ServerCall, clients: readonly Client[]): number {
  for (const client of clients) {
    if (client === self) server.replies.closeAfter(client);
    else server.clients.closeNow(client);
  }
  return clients.length;
}
