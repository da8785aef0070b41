/** A client in one line, as CLIENT LIST, CLIENT INFO and the log show it. */

import { untilZero } from '../../protocol/bytes/bytes.js';
import { GrowingBytes, Label } from '../../protocol/bytes/growing-bytes.js';
import type { WaitingOutput } from './reply-buffers.js';
import type { Client } from './state/client.js';
import { CAPABILITY_REDIRECT, type ClientIdentity } from './state/identity.js';
import { isServerLink, memoryOf } from './state/memory.js';
import { countOf } from './state/subscriptions.js';

const REDACTED = '*redacted*';
export const USUAL_LINE_BYTES = 512;

/**
 * The letters of a client's state, in Valkey's order; `N` when there is nothing to say.
 * Blocked covers both waiting for keys and being held by CLIENT PAUSE.
 */
export function clientFlags(client: Client): string {
  const { options, tracking, transaction } = client;
  let flags = '';
  if (client.isPrimary) flags += 'M';
  if (client.isReplica) flags += 'S';
  if (client.isMonitor) flags += 'O';
  if (client.kind === 'pubsub') flags += 'P';
  if (transaction?.isOpen) flags += 'x';
  if (client.blocked || client.paused) flags += 'b';
  if (tracking !== null) flags += 't';
  if (tracking?.isBroken) flags += 'R';
  if (tracking?.broadcasts) flags += 'B';
  if (transaction?.watchedKeyChanged) flags += 'd';
  if (client.closing) flags += 'c';
  if (client.transport?.isUnixSocket) flags += 'U';
  if (options.readonlyMode) flags += 'r';
  if (options.noEvict) flags += 'e';
  if (options.noTouch) flags += 'T';
  if (options.isImportSource) flags += 'I';
  if (client.slotSource !== null) flags += 'i';
  if (client.isSlotTarget) flags += 'E';
  if (client.isPrioritized || isServerLink(client)) flags += 'H';
  return flags === '' ? 'N' : flags;
}

/** The `capa` field: a letter for each CLIENT CAPA. */
export function clientCapabilities(client: Client): string {
  return client.identity.capabilities & CAPABILITY_REDIRECT ? 'r' : '';
}

/** Whole seconds from `atMs` to `nowMs`. As Valkey counts them: both are cut to seconds first. */
export function secondsBetween(atMs: number, nowMs: number): number {
  return Math.max(0, Math.floor(nowMs / 1000) - Math.floor(atMs / 1000));
}

/** The fields of a client's line that other parts of the server hold. */
export interface ClientUsage {
  /** The date, in ms since 1970. */
  readonly nowMs: number;
  /** Bytes of the arguments of the command that it is running. */
  readonly argumentBytes: number;
  readonly output: WaitingOutput;
  /** Bytes of the replication stream that wait for it. They are part of `output`. */
  readonly streamBytes: number;
}

/**
 * The line of a client, without a line feed; Latin-1.
 *
 * @param redacted - Leaves out names, for the log, as `hide-user-data-from-log` wants it.
 */
export function describeClient(client: Client, usage: ClientUsage, redacted = false): string {
  const line = new GrowingBytes(USUAL_LINE_BYTES);
  writeClient(line, client, usage, redacted);
  return line.bytes.toString('latin1', 0, line.used);
}

/** Adds the line of a client. Names can be as long as any argument: they are copied, never joined into a string. */
export function writeClient(
  line: GrowingBytes,
  client: Client,
  usage: ClientUsage,
  redacted = false,
): void {
  for (const { label, read } of LABELED_FIELDS) {
    line.label(label);
    const value = read(client, usage, redacted);
    if (typeof value === 'number') line.integer(value);
    else line.text(value);
  }
}

type Field = (client: Client, usage: ClientUsage, redacted: boolean) => string | number;

const CONNECTION_FIELDS: Readonly<Record<string, (client: Client) => string | number>> = {
  id: ({ id }) => id,
  addr: ({ transport }) => transport?.remoteAddress ?? '',
  laddr: ({ transport }) => transport?.localAddress ?? '',
  fd: ({ transport }) => transport?.fileDescriptor ?? -1,
};

const FIELDS: Readonly<Record<string, Field>> = {
  ...CONNECTION_FIELDS,
  name: ({ identity }, _, redacted) => (redacted ? REDACTED : untilZero(identity.name)),
  age: ({ stats }, { nowMs }) => secondsBetween(stats.connectedAtMs, nowMs),
  idle: ({ stats }, { nowMs }) => secondsBetween(stats.lastInteractionAtMs, nowMs),
  flags: (client) => clientFlags(client),
  capa: (client) => clientCapabilities(client),
  db: (client) => client.db.id,
  sub: (client) => countOf(client, 'channel'),
  psub: (client) => countOf(client, 'pattern'),
  ssub: (client) => countOf(client, 'shardChannel'),
  multi: ({ transaction }) => transaction?.queue.length ?? -1,
  watch: ({ transaction }) => transaction?.watched.length ?? 0,
  qbuf: ({ input }) => input.unreadBytes,
  'qbuf-free': ({ input }) => input.bytes.length - input.end,
  'argv-mem': ({ input }, { argumentBytes }) =>
    argumentBytes || (input.partial?.argumentBytes ?? 0),
  'multi-mem': ({ transaction }) => transaction?.queue.memoryBytes ?? 0,
  rbs: (client) => client.output.bufferBytes,
  rbp: (client) => client.output.peakBytes,
  obl: (_, { output }) => output.bufferedBytes,
  oll: (_, { output }) => output.listedBlocks,
  omem: (_, { output }) => output.listedBytes,
  'tot-mem': (client, { argumentBytes, streamBytes }) =>
    memoryOf(client) + argumentBytes + streamBytes,
  events: (client) => (client.output.unsentBytes > 0 ? 'rw' : 'r'),
  cmd: ({ stats }) => stats.lastCommand?.spec.name ?? 'NULL',
  user: ({ login }, _, redacted) => (redacted ? REDACTED : login.name),
  redir: (client) => client.tracking?.redirection ?? -1,
  resp: (client) => client.resp,
  'lib-name': ({ identity }) => untilZero(identity.libraryName),
  'lib-ver': ({ identity }) => untilZero(identity.libraryVersion),
  'tot-net-in': ({ stats }) => stats.netInputBytes,
  'tot-net-out': ({ stats }) => stats.netOutputBytes,
  'tot-cmds': ({ stats }) => stats.commandsProcessed,
};

const LABELED_FIELDS = Object.entries(FIELDS).map(([name, read], i) => ({
  label: new Label(i === 0 ? `${name}=` : ` ${name}=`),
  read,
}));

function connectionPart(client: Client): string {
  return Object.entries(CONNECTION_FIELDS)
    .map(([name, read]) => `${name}=${read(client)}`)
    .join(' ');
}

/** The part of a client's line that says who it is. `redacted` as in `describeClient`. */
export function identifyClient(client: Client, redacted: boolean): string {
  const name = redacted ? REDACTED : untilZero(client.identity.name);
  const user = redacted ? REDACTED : client.login.name;
  return `${connectionPart(client)} name=${name} user=${user} ${libraryPart(client.identity)}`;
}

function libraryPart({ libraryName, libraryVersion }: ClientIdentity): string {
  return `lib-name=${untilZero(libraryName)} lib-ver=${untilZero(libraryVersion)}`;
}

/** Whether a name is safe in CLIENT LIST: no blanks and nothing beyond ASCII, up to its first zero byte. */
export function isFitForLine(name: string): boolean {
  return /^[!-~]*$/.test(untilZero(name));
}
