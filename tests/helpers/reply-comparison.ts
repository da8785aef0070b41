/** Compares our replies with those of Valkey, where some bytes may differ. Error replies never may. */

import { Decoder } from '../../protocol/reply-decoder.js';
import { isNewerCommand, isNewerParameter } from './newer.js';
import { isReferenceCurrent } from './reference.js';

/** A way to compare two replies to the same request. */
export interface Comparison {
  /** Whether both replies, given as byte strings, count as equal. */
  same(ours: string, real: string, request: readonly string[]): boolean;
  /** The compared parts of a reply, as lines. A report shows the lines in which two replies differ. */
  lines(reply: string): readonly string[];
}

/** Compares the results of `lines`. */
function by(lines: (reply: string) => readonly string[]): Comparison {
  return {
    same: (ours, real) => lines(ours).join('\r\n') === lines(real).join('\r\n'),
    lines,
  };
}

const split = (reply: string): string[] => reply.split('\r\n');

/** Every byte. */
export const exact = by(split);

/** The same lines in any order: for arrays of strings. */
const unordered = by((reply) => split(reply).sort());

/** Parameters that differ between two servers: their folder and port. */
const PLACES = /^\$\d+ (dir|port) /;

/** The same parameters and values in any order, except for folder, port and newer parameters. */
const parameters = by((reply) => {
  const [header = '', ...lines] = split(reply);
  const pairs: string[] = [];
  for (let i = 0; i < lines.length; i += 4) {
    if (!isNewerParameter(lines[i + 1] ?? '')) pairs.push(lines.slice(i, i + 4).join(' '));
  }
  return [header.slice(0, 1), ...pairs.filter((pair) => !PLACES.test(pair)).sort()];
});

/**
 * Replies of SORT: the order of equal elements is undefined, and with LIMIT therefore also which of them are returned.
 */
const sorted: Comparison = {
  lines: unordered.lines,
  same(ours, real, request) {
    const isLimited = request.some((word) => word.toLowerCase() === 'limit');
    return isLimited ? ours[0] === real[0] : unordered.same(ours, real, request);
  },
};

/** Type bytes of payloads whose elements come in any order. */
const UNORDERED_PAYLOADS = new Set([2, 4, 22, 23]);
const CHECKSUM_BYTES = 8;

/** The type byte of hashes with fields that expire. */
const TIMED_HASH = 22;
/** Type bytes of streams, which contain times of consumers and deliveries. */
const STREAMS = new Set([15, 19, 21]);

/** Replaces 64-bit times (ms since 1970) that are at most some weeks away from now. */
function withoutTimes(text: string): string {
  const high = Math.floor(Date.now() / 2 ** 32);
  const time = `[^]{4}\\x${(high & 0xff).toString(16).padStart(2, '0')}\\x0${high >> 8}\\0\\0`;
  return text.replace(new RegExp(time, 'g'), '#');
}

/**
 * Payloads of DUMP: the same bytes, in any order for unordered types. Times of hash fields and of streams are ignored,
 * because one server runs a request some milliseconds before the other.
 */
export const dumped = by((reply) => {
  const start = reply.indexOf('\n') + 1;
  const type = reply.startsWith('$') ? reply.charCodeAt(start) : -1;
  const end = reply.length - CHECKSUM_BYTES - 2;
  if (STREAMS.has(type)) return [withoutTimes(reply.slice(0, end))];
  if (!UNORDERED_PAYLOADS.has(type)) return [reply];
  if (reply.charCodeAt(start) === TIMED_HASH)
    return timedFields(reply.slice(start + 1, end)).sort();
  return [...reply.slice(0, end)].sort();
});

/** Splits a hash in RDB format into its fields, each with value and whether it expires, and the version at the end. */
function timedFields(body: string): string[] {
  let at = 0;
  const text = () => {
    const from = at;
    at += stringBytes(body, at);
    return body.slice(from, at);
  };
  const count = body.charCodeAt(0) < 0x40 ? 1 : 2;
  const fields = [body.slice(0, count)];
  for (at = count; at < body.length - 2; at += 8) {
    const pair = `${text()} ${text()}`;
    fields.push(`${pair} ${body.startsWith('\u00ff'.repeat(8), at) ? 'stays' : 'expires'}`);
  }
  return [...fields, body.slice(at)];
}

/** The size of the string in RDB format at `at`, which may be an integer, compressed, or shorter than 16 KiB. */
function stringBytes(body: string, at: number): number {
  const first = body.charCodeAt(at);
  const length = (place: number): readonly [bytes: number, value: number] => {
    const byte = body.charCodeAt(place);
    return byte < 0x40 ? [1, byte] : [2, ((byte & 0x3f) << 8) | body.charCodeAt(place + 1)];
  };
  if (first === 0xc3) {
    const [bytes, packed] = length(at + 1);
    return 1 + bytes + length(at + 1 + bytes)[0] + packed;
  }
  if (first >= 0xc0) return 1 + 2 ** (first & 3);
  const [bytes, value] = length(at);
  return bytes + value;
}

const withoutNumbers = (reply: string): string => reply.replace(/-?\d+(\.\d+)?/g, '#');

/** The same text, except for numbers. */
const shape = by((reply) => withoutNumbers(reply).split(/ |\r\n/));

/** The same lines of CLIENT LIST, except for numbers and for `events`. */
const clientLines = by((reply) => shape.lines(reply.replace(/events=\w+/g, '')));

/** The same reply, except for times of these years, in ms since 1970. */
export const moments = by((reply) => split(reply.replace(/^:1[78]\d{11}$/gm, ':#')));

/** The same reply, except for integers of up to 5 digits, which are durations in ms. */
const spans = by((reply) => split(reply.replace(/^:\d{1,5}$/gm, ':#')));

const REDACTED = '(redacted)';

function flat(value: unknown): string[] {
  return Array.isArray(value) ? value.flatMap(flat) : [withoutNumbers(String(value))];
}

/** All elements of a nested array, in order, without numbers. */
function parts(reply: string): string[] {
  const decoder = new Decoder();
  decoder.add(Buffer.from(reply, 'latin1'));
  return flat(decoder.next());
}

/** Entries of the command log: the same except for numbers. Valkey may show arguments that ours redacts. */
const logged: Comparison = {
  lines: parts,
  same(ours, real) {
    const [mine, other] = [parts(ours), parts(real)];
    const fits = (part: string, i: number) => part === REDACTED || part === other[i];
    return mine.length === other.length && mine.every(fits);
  },
};

/** The same type of reply. */
const kind = by((reply) => [reply.startsWith('$-1') ? 'nil' : reply.slice(0, 1)]);

/** Fields of INFO that only one of the servers has: about its build, its container, and modules. */
const FIELDS_OF_ONE =
  /^(valkey_ts_version|inexact_replayed_writes|reply_memo_hits|forkless_|node_version|gcc_version|container_memory_limit|module:|engine_)/;
/** The fields and sections that Valkey 9.2 has added. */
const NEWER_FIELDS = /_priority_|^rdb_\w+_bgsave_type|^tls_server_alt_|throttl/i;
/** Fields of INFO that must have the same value, except for times. */
const COUNTING_FIELDS = new RegExp(
  `^(${[
    ...['cmdstat_', 'errorstat_', 'db\\d+:', 'connected_clients', 'total_commands_processed:'],
    ...['keyspace_', 'expired_keys:', 'evicted_keys:', 'total_error_replies:', 'role:'],
    ...['unexpected_error_replies:', 'databases:', 'blocked_clients:', 'maxmemory'],
  ].join('|')})`,
);

/** Replies of INFO: the same names in any order, and the same counts where they depend only on the requests. */
export const information = by((reply) =>
  split(reply)
    .slice(1)
    .filter((line) => line !== '' && !FIELDS_OF_ONE.test(line))
    .filter((line) => isReferenceCurrent() || !NEWER_FIELDS.test(line))
    .map((line) =>
      COUNTING_FIELDS.test(line)
        ? line.replace(/usec(_per_call)?=[\d.]+,?|avg_ttl=-?\d+,?/g, '')
        : line.replace(/[:=].*$/, ''),
    )
    .sort(),
);

/** Integers that differ by less than `distance`; negative ones must be equal. */
export function near(distance: number): Comparison {
  return {
    lines: split,
    same(ours, real) {
      if (!/^:\d/.test(ours) || !/^:\d/.test(real)) return ours === real;
      const difference = BigInt(ours.slice(1, -2)) - BigInt(real.slice(1, -2));
      return difference < distance && -difference < distance;
    },
  };
}

/** Arrays of integers, each of which differs by less than `distance`. */
function nearEach(distance: number): Comparison {
  const each = near(distance);
  return {
    lines: split,
    same(ours, real, request) {
      const [mine, other] = [split(ours), split(real)];
      return (
        mine.length === other.length &&
        mine.every((line, i) => each.same(`${line}\r\n`, `${other[i]}\r\n`, request))
      );
    },
  };
}

/** A scan that is complete in one reply returns the same elements in any order. Partial scans cannot be compared. */
const scanned: Comparison = {
  lines: unordered.lines,
  same(ours, real, request) {
    const cursor = request[0]?.toLowerCase() === 'scan' ? request[1] : request[2];
    const whole = (reply: string) => cursor === '0' && reply.startsWith('*2\r\n$1\r\n0\r\n');
    return whole(ours) && whole(real) ? unordered.same(ours, real, request) : ours[0] === real[0];
  },
};

/** A reply to HELP without its explanations, which are in our own words: only the lines of syntax are left. */
export function helpSyntax(reply: string): string {
  const [, container] = /^\*\d+\r\n\+([A-Z]+) <subcommand>/.exec(reply) ?? [];
  if (container === undefined) return reply;
  return split(reply)
    .filter((line) => /^\+\S/.test(line))
    .filter((line) => !isNewerCommand(`${container}|${line.slice(1).split(' ')[0]}`))
    .join('\r\n');
}

/** Comparisons for replies that may differ in some bytes. */
const COMPARISONS: Readonly<Record<string, Comparison>> = {
  keys: unordered,
  dump: dumped,
  smembers: unordered,
  sinter: unordered,
  sunion: unordered,
  sdiff: unordered,
  sort: sorted,
  sort_ro: sorted,
  spop: unordered,
  srandmember: unordered,
  sscan: scanned,
  zrandmember: kind,
  zscan: scanned,
  scan: scanned,
  hgetall: unordered,
  phgetall: unordered,
  phscan: unordered,
  phprefixes: unordered,
  hkeys: unordered,
  hvals: unordered,
  hscan: scanned,
  hrandfield: kind,
  httl: nearEach(30),
  hpttl: nearEach(30_000),
  hexpiretime: nearEach(30),
  hpexpiretime: nearEach(30_000),
  // The reply contains all commands, and Valkey has more as yet.
  command: kind,
  ttl: near(30),
  pttl: near(30_000),
  expiretime: near(30),
  pexpiretime: near(30_000),
  'object|idletime': kind,
  'object|freq': kind,
  // A reply that is still being sent may reference the value too.
  'object|refcount': kind,
  time: shape,
  lastsave: shape,
  'debug|help': kind,
  'acl|help': kind,
  'acl|cat': kind,
  'acl|log': kind,
  'acl|genpass': kind,
  'memory|usage': kind,
  'memory|stats': kind,
  'memory|malloc-stats': kind,
  info: information,
  hello: shape,
  'client|id': shape,
  'client|info': clientLines,
  'client|list': clientLines,
  'config|get': parameters,
  'debug|object': kind,
  'debug|sdslen': kind,
  'slowlog|get': logged,
  'commandlog|get': logged,
  xpending: spans,
  'xinfo|consumers': spans,
  'xinfo|stream': moments,
  'latency|histogram': kind,
  'latency|graph': shape,
};

export function comparisonOf(words: readonly string[]): Comparison {
  const [name, subcommand] = words.map((word) => word.toLowerCase());
  return COMPARISONS[`${name}|${subcommand}`] ?? COMPARISONS[name ?? ''] ?? exact;
}
