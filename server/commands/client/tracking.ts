/** Client-side caching: CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR. */
import { command } from '../../../datatypes/command/command.js';
import { copied } from '../../../protocol/bytes/byte-views.js';
import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import { equalBytes } from '../../../protocol/bytes/compare.js';
import {
  BROADCAST_SWITCHED,
  BROADCAST_WITH_OPTIONS,
  CACHING_NO_WITHOUT_OPTOUT,
  CACHING_WITHOUT_OPTIONS,
  CACHING_YES_WITHOUT_OPTIN,
  NO_SUCH_REDIRECTION,
  ONE_REDIRECTION_ONLY,
  OPTIN_SWITCHED,
  OPTIN_WITH_OPTOUT,
  PREFIX_WITHOUT_BROADCAST,
  prefixOverlaps,
} from '../../../protocol/refusals/clients.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import { integer, oneOf, text, word } from '../../../protocol/spec.js';
import { type Named, SortedNames } from '../../clients/state/sorted-names.js';
import type { TrackingOptions, TrackingState } from '../../clients/state/tracking-state.js';
import type { ServerCall } from '../../server.js';

interface GivenOptions extends TrackingOptions {
  readonly prefixes: readonly Uint8Array[];
}

export const clientTracking = command(
  {
    name: 'client|tracking',
    group: 'connection',
    since: '6.0.0',
    arity: -3,
    flags: ['loading', 'noscript', 'stale'],
    args: [
      oneOf('status', [word('ON'), word('OFF')]),
      integer('client-id', { token: 'REDIRECT', optional: true }),
      text('prefix', { token: 'PREFIX', optional: true, multiple: true, multipleToken: true }),
      word('BCAST', { optional: true }),
      word('OPTIN', { optional: true }),
      word('OPTOUT', { optional: true }),
      word('NOLOOP', { optional: true }),
    ],
    complexity: 'O(1), plus a check of each PREFIX against the others.',
    summary: 'Turns invalidation messages for client-side caching on or off.',
  },
  (call: ServerCall) => {
    const { client, server } = call;
    if (call.argc > 3) call.retainNames((call.argc - 3) >> 1);
    const options = readOptions(call);
    if (call.is(2, 'on')) {
      checkOptions(client.tracking, options);
      const { prefixes, ...others } = options;
      server.tracking.enable(client, others, prefixes);
    } else if (call.is(2, 'off')) server.tracking.disable(client);
    else throw SYNTAX_ERROR;
    call.reply.ok();
  },
);

function readOptions(call: ServerCall): GivenOptions {
  const given = { broadcasts: false, optIn: false, optOut: false, noLoop: false, redirection: 0 };
  const prefixes: Uint8Array[] = [];
  for (let i = 3; i < call.argc; i++) {
    const hasValue = i + 1 < call.argc;
    if (call.is(i, 'redirect') && hasValue) {
      if (given.redirection !== 0) throw ONE_REDIRECTION_ONLY;
      given.redirection = readClientId(call, ++i);
    } else if (call.is(i, 'bcast')) given.broadcasts = true;
    else if (call.is(i, 'optin')) given.optIn = true;
    else if (call.is(i, 'optout')) given.optOut = true;
    else if (call.is(i, 'noloop')) given.noLoop = true;
    else if (call.is(i, 'prefix') && hasValue) {
      prefixes.push(copied(call.bytes(++i)));
    } else throw SYNTAX_ERROR;
  }
  return { ...given, prefixes };
}

function readClientId(call: ServerCall, i: number): number {
  const id = Number(call.bigint(i));
  if (call.server.clients.get(id) === undefined) throw NO_SUCH_REDIRECTION;
  return id;
}

/** @throws {Refusal} If the given options exclude each other, or the current ones. */
function checkOptions(current: TrackingState | null, given: GivenOptions): void {
  if (!given.broadcasts && given.prefixes.length > 0) throw PREFIX_WITHOUT_BROADCAST;
  if (current !== null && current.broadcasts !== given.broadcasts) throw BROADCAST_SWITCHED;
  if (given.broadcasts && (given.optIn || given.optOut)) throw BROADCAST_WITH_OPTIONS;
  if (given.optIn && given.optOut) throw OPTIN_WITH_OPTOUT;
  if ((given.optIn && current?.optOut) || (given.optOut && current?.optIn)) throw OPTIN_SWITCHED;
  checkPrefixes(current?.prefixes ?? new SortedNames(), given.prefixes);
}

/** @throws {Refusal} For the first given prefix that overlaps a current one, or a given one after it. */
function checkPrefixes(current: SortedNames<Named>, given: readonly Uint8Array[]): void {
  // The prefixes after index `i`. Those that begin with another one are left out: what overlaps them overlaps that one.
  const shortest = new SortedNames<Named>();
  let first = -1;
  for (let i = given.length - 1; i >= 0; i--) {
    const name = given[i] as Uint8Array;
    let other = overlapping(shortest, name);
    if (other !== undefined || overlapping(current, name) !== undefined) first = i;
    for (; other && other.name.length > name.length; other = overlapping(shortest, name)) {
      shortest.remove(other);
    }
    if (other === undefined) shortest.add({ name });
  }
  if (first < 0) return;
  const name = given[first] as Uint8Array;
  const existing = overlapping(current, name);
  if (existing) throw prefixOverlaps(asText(name), 'an existing', asText(existing.name));
  const other = given.slice(first + 1).find((one) => overlap(name, one)) as Uint8Array;
  throw prefixOverlaps(asText(name), 'another provided', asText(other));
}

/**
 * Returns the first of `names` that is a prefix of `name` or begins with it. No name may be a prefix of another one,
 * except for the empty name, which CLIENT TRACKING adds if it is called without a prefix.
 */
function overlapping(names: SortedNames<Named>, name: Uint8Array): Named | undefined {
  const [before, after] = [names.lastUpTo(name), names.firstFrom(name)];
  const empty = names.find(name, 0, 0);
  if (empty !== undefined) return empty;
  if (before !== undefined && overlap(before.name, name)) return before;
  return after !== undefined && overlap(after.name, name) ? after : undefined;
}

const asText = (bytes: Uint8Array): string => toLatin1(bytes, 0, bytes.length);

/** Whether one is a prefix of the other. */
function overlap(one: Uint8Array, other: Uint8Array): boolean {
  const length = Math.min(one.length, other.length);
  return equalBytes(one, 0, length, other, 0, length);
}

export const clientCaching = command(
  {
    name: 'client|caching',
    group: 'connection',
    since: '6.0.0',
    arity: 3,
    flags: ['allow_busy', 'loading', 'noscript', 'stale'],
    args: [oneOf('mode', [word('YES'), word('NO')])],
    complexity: 'O(1)',
    summary: "Opts the next command's keys in to or out of tracking.",
  },
  (call: ServerCall) => {
    const { tracking } = call.client;
    if (tracking === null) throw CACHING_WITHOUT_OPTIONS;
    if (call.is(2, 'yes')) {
      if (!tracking.optIn) throw CACHING_YES_WITHOUT_OPTIN;
    } else if (call.is(2, 'no')) {
      if (!tracking.optOut) throw CACHING_NO_WITHOUT_OPTOUT;
    } else throw SYNTAX_ERROR;
    tracking.cachingChosen = true;
    call.reply.ok();
  },
);

export const clientTrackingInfo = command(
  {
    name: 'client|trackinginfo',
    group: 'connection',
    since: '6.2.0',
    arity: 2,
    flags: ['loading', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary: 'Returns the options that CLIENT TRACKING set for this connection.',
  },
  (call: ServerCall) => {
    const { reply, client } = call;
    const flags = flagsOf(client.tracking);
    reply.map(3);
    reply.text('flags');
    reply.set(flags.length);
    for (const flag of flags) reply.text(flag);
    reply.text('redirect');
    reply.integer(client.tracking?.redirection ?? -1);
    reply.text('prefixes');
    const prefixes = client.tracking?.prefixes ?? new SortedNames<Named>();
    reply.array(prefixes.size);
    for (const { name } of prefixes) reply.bulk(name);
  },
);

function flagsOf(tracking: TrackingState | null): string[] {
  if (tracking === null) return ['off'];
  const flags = ['on'];
  if (tracking.broadcasts) flags.push('bcast');
  if (tracking.optIn) flags.push('optin', ...(tracking.cachingChosen ? ['caching-yes'] : []));
  if (tracking.optOut) flags.push('optout', ...(tracking.cachingChosen ? ['caching-no'] : []));
  if (tracking.noLoop) flags.push('noloop');
  if (tracking.isBroken) flags.push('broken_redirect');
  return flags;
}

export const clientGetRedir = command(
  {
    name: 'client|getredir',
    group: 'connection',
    since: '6.0.0',
    arity: 2,
    flags: ['allow_busy', 'loading', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary:
      "Returns the ID of the client that receives this connection's invalidation messages: 0 if not redirected, -1 if tracking is off.",
  },
  (call: ServerCall) => call.reply.integer(call.client.tracking?.redirection ?? -1),
);
