/** The filters of CLIENT LIST and CLIENT KILL, e.g. `TYPE normal NOT-USER default`. */
import { readInt32 } from '../../../datatypes/command/options.js';
import { HeapBytes } from '../../../datatypes/heap.js';
import { untilZero } from '../../../protocol/bytes/bytes.js';
import { parseBigInt64 } from '../../../protocol/bytes/numbers.js';
import {
  BAD_CLIENT_ID,
  filterDbOutOfRange,
  filterNotAnInteger,
  filterNotPositive,
  noSuchUser,
  unknownClientType,
  unknownLetters,
} from '../../../protocol/refusals/clients.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import { clientCapabilities, clientFlags, secondsBetween } from '../../clients/description.js';
import type { Client, ClientKind } from '../../clients/state/client.js';
import type { ServerCall } from '../../server.js';

/** Says whether a client matches an option. */
type Test = (client: Client) => boolean;

/** Reads the value of an option in argument `i` and returns its test. @throws {Refusal} If the value is invalid. */
type Reader = (call: ServerCall, i: number, negated: boolean) => Test;

/** Selects clients. */
export interface ClientFilter {
  /** By option. A client must pass all tests. If an option is repeated, the last one counts. */
  readonly tests: Map<string, Test>;
  /** The numbers after ID and NOT-ID, by option. */
  readonly ids: Map<string, Set<number>>;
  skipSelf: boolean;
}

const FLAG_LETTERS = new Set('bcdeirtuxABEHIMNOPRSTU');
const CAPABILITY_LETTERS = new Set('r');

const KINDS: ReadonlyMap<string, ClientKind> = new Map([
  ['normal', 'normal'],
  ['slave', 'replica'],
  ['replica', 'replica'],
  ['pubsub', 'pubsub'],
  ['master', 'primary'],
  ['primary', 'primary'],
]);

const readers: Readonly<Record<string, Reader>> = {
  type(call, i) {
    const given = call.text(i);
    const kind = KINDS.get(untilZero(given).toLowerCase());
    if (kind === undefined) throw unknownClientType(given);
    return (client) => client.kind === kind;
  },
  user(call, i) {
    const name = call.text(i);
    const user = call.server.acl.users.get(name);
    if (user === undefined) throw noSuchUser(name);
    return (client) => client.login.name === name;
  },
  addr: sameText((client) => client.transport?.remoteAddress ?? ''),
  laddr: sameText((client) => client.transport?.localAddress ?? ''),
  ip: sameText((client) => client.transport?.remoteIp ?? ''),
  name: sameText((client) => untilZero(client.identity.name)),
  'lib-name': sameText((client) => untilZero(client.identity.libraryName)),
  'lib-ver': sameText((client) => untilZero(client.identity.libraryVersion)),
  flags: sameLetters('flags', FLAG_LETTERS, clientFlags),
  capa: sameLetters('capa', CAPABILITY_LETTERS, clientCapabilities),
  db(call, i, negated) {
    const filter = negated ? 'NOT-DB' : 'DB';
    const { databases } = call.keyspace;
    const malformed = filterNotAnInteger(filter);
    const index = readInt32(call, i, malformed, malformed);
    const database = databases[index];
    if (database === undefined) throw filterDbOutOfRange(filter, databases.length);
    return (client) => client.db === database;
  },
};

/** Options that have no NOT- form. */
const plainReaders: Readonly<Record<string, Reader>> = {
  maxage: atLeastSeconds('maxage', (client) => client.stats.connectedAtMs),
  idle: atLeastSeconds('idle', (client) => client.stats.lastInteractionAtMs),
};

function sameText(textOf: (client: Client) => string): Reader {
  return (call, i) => {
    const wanted = untilZero(call.text(i));
    // An empty value matches no client: `NAME ""` does not find the clients without a name.
    return (client) => wanted !== '' && textOf(client) === wanted;
  };
}

function sameLetters(
  kind: string,
  allowed: ReadonlySet<string>,
  lettersOf: (client: Client) => string,
): Reader {
  return (call, i, negated) => {
    const given = untilZero(call.text(i));
    const wanted = new Set<string>();
    for (const letter of given) {
      wanted.add(letter);
      if (allowed.has(letter)) continue;
      throw unknownLetters(kind, negated ? `NOT-${kind.toUpperCase()}` : 'provided', given);
    }
    return (client) => [...wanted].every((letter) => lettersOf(client).includes(letter));
  };
}

function atLeastSeconds(filter: string, atMs: (client: Client) => number): Reader {
  return (call, i) => {
    const seconds = call.bigint(i, filterNotAnInteger(filter));
    if (seconds <= 0n) throw filterNotPositive(filter);
    return (client) =>
      BigInt(secondsBetween(atMs(client), call.server.context.steadyMs)) >= seconds;
  };
}

/**
 * Reads the options from argument `from` on.
 *
 * @param skipSelf - Whether the calling client is left out. SKIPME overrides it.
 */
export function readClientFilter(call: ServerCall, from: number, skipSelf: boolean): ClientFilter {
  const filter: ClientFilter = { tests: new Map(), ids: new Map(), skipSelf };
  for (let i = from; i < call.argc;) {
    const option = call.word(i);
    const takesIds = option === 'id' || option === 'not-id';
    // ID needs no number after other options, as in Valkey.
    if (i + 1 >= call.argc && !(takesIds && i > from)) throw SYNTAX_ERROR;
    if (takesIds) i = readIds(call, i + 1, filter, option);
    else {
      readOption(call, i + 1, filter, option);
      i += 2;
    }
  }
  return filter;
}

function readOption(call: ServerCall, i: number, filter: ClientFilter, option: string): void {
  if (option === 'skipme') {
    if (!call.is(i, 'yes') && !call.is(i, 'no')) throw SYNTAX_ERROR;
    filter.skipSelf = call.is(i, 'yes');
    return;
  }
  const negated = option.startsWith('not-');
  const name = negated ? option.slice(4) : option;
  const reader = own(readers, name) ?? (negated ? undefined : own(plainReaders, name));
  if (reader === undefined) throw SYNTAX_ERROR;
  const test = reader(call, i, negated);
  filter.tests.set(option, negated ? (client) => !test(client) : test);
}

function own(table: Readonly<Record<string, Reader>>, name: string): Reader | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

/** Reads the IDs after ID or NOT-ID. A repeated option adds to them. Returns the index of the next option. */
function readIds(call: ServerCall, from: number, filter: ClientFilter, option: string): number {
  const ids = filter.ids.getOrInsert(option, new Set());
  let i = from;
  for (; i < call.argc; i++) {
    const id = parseBigInt64(call.buffer, call.start(i), call.end(i));
    if (id === null) break;
    if (id <= 0n) throw BAD_CLIENT_ID;
    call.heap.reserve(HeapBytes.setEntry);
    ids.add(Number(id));
  }
  const wanted = option === 'id';
  filter.tests.set(option, (client) => ids.has(client.id) === wanted);
  return i;
}

/** The clients that match the filter, in the order in which they connected. */
export function filteredClients(call: ServerCall, filter: ClientFilter): Client[] {
  const { clients } = call.server;
  const ids = filter.ids.get('id');
  let found =
    ids?.size === 1 ? [...ids].flatMap((id) => clients.get(id) ?? []) : [...clients.values()];
  for (const passes of filter.tests.values()) found = found.filter(passes);
  return filter.skipSelf ? found.filter((client) => client !== call.client) : found;
}
