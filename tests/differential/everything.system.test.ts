/**
 * Sends random requests of every command to Valkey and to ours, and to Redis and to ours under `emulate redis`. Compares
 * the replies, the keyspace events and the data, and with Redis whether a request aborts a transaction that watches it.
 *
 * A new command is tested automatically, with the weight of its group. The tables below have the exceptions: other
 * weights, values for arguments, and replies that may differ in some bytes. The environment variables `SEED` and
 * `COUNT` select another run.
 */

import t, { type Test } from 'tap';
import { createServer } from '../../in-process/index.js';
import { Random } from '../../runtime/random.js';
import type { Server } from '../../server/server.js';
import { closing } from '../helpers/closing.js';
import { type CommandFacts, factsAt, storedFacts } from '../helpers/command-facts.js';
import { CURRENT_POOLS, CURRENT_TEMPLATES } from '../helpers/current-requests.js';
import {
  changesStreamUnseen,
  meetsKnownFault,
  withoutTrimmedLag,
} from '../helpers/known-faults.js';
import { IS_SEARCH, LONG_RUN_ONLY, QUARTER, quarterOf, runSize } from '../helpers/long-run.js';
import { usesNewerSyntax } from '../helpers/newer.js';
import { REDIS } from '../helpers/redis-differences.js';
import {
  isReferenceCurrent,
  likeReference,
  needReference,
  type RunningReference,
} from '../helpers/reference.js';
import {
  comparisonOf,
  dumped,
  exact,
  helpSyntax,
  moments,
  near,
} from '../helpers/reply-comparison.js';
import { type Pool, RequestGenerator, type Words } from '../helpers/request-generator.js';
import {
  between,
  COMMON_POOLS,
  GEO_POOLS,
  GEO_TEMPLATES,
  keepInBounds,
  mixed,
  oddities,
  oneOf,
  SORTED_SET_POOLS,
  waitsLong,
} from '../helpers/request-pools.js';
import { SCRIPT_POOLS, SCRIPT_TEMPLATES, SCRIPT_WEIGHTS } from '../helpers/script-requests.js';
import { SEED } from '../helpers/seeded.js';
import { STREAM_POOLS, STREAM_TEMPLATES, STREAM_WEIGHTS } from '../helpers/stream-requests.js';
import { connect, type WireConnection } from '../helpers/wire.js';

/** Also for the seeds that once failed, which may need all these requests to reach their bug. */
const LARGE_COUNT = Number(process.env.COUNT ?? 20_000);
const COUNT = Number(process.env.COUNT ?? runSize(3000, LARGE_COUNT));
const BATCH = 100;
const MAX_REPORTED = 8;
const REPORTED_BYTES = 300;
const WATCHED_EXEC = ['EXEC'];

/** The weights of commands, by their group: how often they are sent. */
const GROUP_WEIGHTS: Readonly<Record<string, number>> = {
  string: 10,
  generic: 8,
  list: 12,
  set: 8,
  'sorted-set': 8,
  hash: 6,
  stream: 6,
};
const OTHER_WEIGHT = 2;

/** The weights of single commands; 0: never sent. */
const WEIGHTS: Readonly<Record<string, number>> = {
  // One request has several replies.
  subscribe: 0,
  psubscribe: 0,
  ssubscribe: 0,
  unsubscribe: 0,
  punsubscribe: 0,
  sunsubscribe: 0,
  // They end the connection or the server, change the order of replies, or delay requests.
  save: 0,
  bgsave: 0,
  bgrewriteaof: 0,
  quit: 0,
  shutdown: 0,
  monitor: 0,
  'client|reply': 0,
  'client|pause': 0,
  'client|kill': 0,
  // They would block the requests after them. Templates send them with a short timeout.
  blpop: 0,
  brpop: 0,
  blmove: 0,
  brpoplpush: 0,
  blmpop: 0,
  bzpopmin: 0,
  bzpopmax: 0,
  bzmpop: 0,
  // Valkey then runs CONFIG GET for its new Lua state, which INFO and the command log show.
  'script|flush': 0,
  'function|flush': 0,
  // It is refused in a pipeline, and the requests are sent in pipelines.
  'script|debug': 0,
  // They make the connection that of a replica.
  psync: 0,
  sync: 0,
  replconf: 0,
  replicaof: 0,
  slaveof: 0,
  failover: 0,
  // It would connect to random hosts. `migrate.test.ts` compares it.
  migrate: 0,
  // They block, and on Valkey they change the replication offset in ROLE even without replicas.
  wait: 0,
  waitaof: 0,
  // Without MULTI. `several-clients.system.test.ts` has transactions.
  multi: 0,
  exec: 1,
  discard: 1,
  // It deletes the expired keys that it finds, and those differ between the servers.
  randomkey: 0,
  // Their replies contain all commands, and ours has fewer as yet. `command-specs.test.ts` compares them.
  command: 0,
  'command|count': 0,
  'command|docs': 0,
  'command|list': 0,
  'command|info': 0,
  // Templates limit their arguments.
  ...{
    scan: 0,
    debug: 0,
    hscan: 0,
    'config|set': 0,
    'config|get': 0,
    'config|info': 0,
    'config|rewrite': 0,
    keys: 3,
  },
  // Their texts differ on purpose.
  'latency|doctor': 0,
  'memory|doctor': 0,
  lolwut: 0,
  ...{
    'module|help': 0,
    'module|list': 0,
    'module|load': 0,
    'module|loadex': 0,
    'module|unload': 0,
  },
  set: 40,
  flushdb: 0.3,
  flushall: 0.3,
  swapdb: 1,
  select: 2,
  hello: 1,
  reset: 0.3,
  // The result is undefined for a large sorted set with different scores.
  zlexcount: 0,
  zrangebylex: 0,
  zrevrangebylex: 0,
  zremrangebylex: 0,
  zadd: 60,
  zscan: 0,
  zrange: 20,
  ...STREAM_WEIGHTS,
  ...SCRIPT_WEIGHTS,
  del: 3,
  unlink: 3,
  getdel: 4,
  restore: 12,
  'restore-asking': 2,
  // They choose random members. Templates request all members or none.
  spop: 0,
  srandmember: 0,
  sscan: 4,
  sadd: 40,
};

/** More members than fit into a listpack or intset. */
const MANY = Array.from({ length: 140 }, (_, i) => 3 * i - 100);

const TEMPLATES: readonly (readonly [number, string])[] = [
  [8, 'scan 0 count 1000'],
  [4, 'scan 0 count 1000 match {pattern}'],
  [4, 'scan 0 type {type-name} count 1000'],
  [1, 'scan {integer} count {integer}'],
  [4, 'set {key} {string}'],
  [4, 'pexpireat {key} {fixed-time}'],
  [4, 'hpexpireat {key} {fixed-time} fields 2 {field} {field}'],
  [4, 'hexpiretime {key} fields 2 {field} {field}'],
  [4, 'zadd {key} {extreme} {member} {extreme} a'],
  [6, 'zinter 2 {key} {key} weights {extreme} {extreme} aggregate {aggregate} withscores'],
  [3, 'zunion 2 {key} {key} weights {extreme} {extreme} aggregate {aggregate} withscores'],
  [3, 'zinterstore {key} 2 {key} {key} weights {extreme} {extreme}'],
  [8, 'zadd {key} {score} {member} {score} {member} {score} {member}'],
  [6, 'zadd {key} 0 {member} 0 {member} 0 {member} 0 {member}'],
  [4, 'zscan {key} 0 count 1000'],
  [2, 'zscan {key} 0 match {pattern} count 1000 noscores'],
  [4, 'zrange {key} {score-bound} {score-bound} byscore'],
  [2, 'zrangestore {key} {key} {score-bound} {score-bound} byscore limit {few} {few}'],
  [30, 'hset {key} {field} {string} {field} {string}'],
  [4, 'hscan {key} 0 count 1000'],
  [4, 'hscan {key} 0 match {pattern} novalues'],
  [1, 'hscan {key} {integer} count {integer}'],
  [2, 'debug object {key}'],
  [2, 'debug digest'],
  [2, 'debug digest-value {key} {key}'],
  [1, 'debug error {string}'],
  [3, 'debug protocol {protocol-type}'],
  [1, 'debug sdslen {key}'],
  [1, 'debug change-repl-id'],
  [1, 'debug populate {few} {key}'],
  [1, 'debug populate {few} {key} {few}'],
  [4, 'config get {parameter}'],
  [2, 'config get {parameter} {parameter}'],
  [4, 'config set {parameter} {setting}'],
  [2, 'config set {parameter} {setting} {parameter} {setting}'],
  [1, 'client kill addr {address}'],
  [1, 'client kill id {large-id} skipme {yes-no}'],
  [1, 'client list id {large-id}'],
  [1, 'client list type {client-type}'],
  [2, 'command getkeys {command-name} {key} {string} {integer} {key}'],
  [2, 'command getkeysandflags {command-name} {key} {string} {token} {key}'],
  [4, 'object encoding {key}'],
  [3, 'linsert {key} {where} {list-element} {string}'],
  [3, 'lrem {key} {list-count} {list-element}'],
  [3, 'lpos {key} {list-element} rank {list-count} count {few}'],
  [3, 'rpush {key} {list-element} {string} {list-element}'],
  [2, `sadd {key} ${MANY.join(' ')}`],
  [2, `sadd {key} ${MANY.map((i) => `m${i}`).join(' ')}`],
  [2, 'sscan {key} 0 match {pattern}'],
  [4, 'sort {key} alpha'],
  [4, 'sort {key} by {by-pattern} get {get-pattern}'],
  [4, 'sort {key} by {by-pattern} get {get-pattern} get # alpha desc'],
  [3, 'spop {key} {all-or-none}'],
  [3, 'srandmember {key} {all-or-none}'],
  [1, 'blpop {key} {key} 0.001'],
  [1, 'brpop {key} 0.001'],
  [1, 'blmove {key} {key} {side} {side} 0.001'],
  [1, 'brpoplpush {key} {key} 0.001'],
  [1, 'blmpop 0.001 2 {key} {key} {side} count {few}'],
  [1, 'bzpopmin {key} {key} 0.001'],
  [1, 'bzpopmax {key} 0.001'],
  [1, 'bzmpop 0.001 2 {key} {key} min count {few}'],
  [1, 'xread block 1 streams {key} $'],
  ...STREAM_TEMPLATES,
  ...SCRIPT_TEMPLATES,
  ...GEO_TEMPLATES,
];

const POOLS: Readonly<Record<string, Pool>> = {
  ...COMMON_POOLS,
  'by-pattern': oneOf('*', 'nosort', '[*]*?', '*->', '*->f', '', '**', 'x*', '#'),
  'get-pattern': oneOf('*', '#', '', 'a*', '*->f', '*->', 'x', '*\u0000'),
  'all-or-none': oneOf('0', '100000', '9223372036854775807', 'x', '-x', '1.5', ''),
  member: mixed(between(-3, 12), oneOf('a', 'b', 'c', 'd', 'e', ''), COMMON_POOLS.string as Pool),
  ...SORTED_SET_POOLS,
  ...STREAM_POOLS,
  ...SCRIPT_POOLS,
  ...GEO_POOLS,
  'type-name': oneOf('string', 'list', 'hash', 'STRING', 'nothing', ''),
  // Without `push`, which is not a reply.
  'protocol-type': oneOf(
    ...['string', 'integer', 'double', 'null', 'array', 'set', 'map', 'attrib', 'verbatim'],
    ...['true', 'false', 'bignum', 'Map', 'x', ''],
  ),
  field: oneOf('a', 'b', '7', '', '\u00ff\u0000', 'field', 'x'.repeat(70)),
  numfields: mixed(between(1, 3), between(1, 3), between(1, 3), COMMON_POOLS.integer as Pool),
  few: between(0, 5),
  'fixed-time': oneOf(...['000', '001', '499', '500', '999'].map((ms) => `4102444800${ms}`)),
  extreme: oneOf('inf', '-inf', '0', '1', '-1'),
  aggregate: oneOf('sum', 'min', 'max'),
  side: oneOf('left', 'RIGHT', 'left', 'right', 'up'),
  where: oneOf('before', 'AFTER', 'before', 'in'),
  'list-element': oneOf('a', '1', '', 'hello'),
  'list-count': between(-3, 3),
  'lset.index': between(-6, 6),
  'lindex.index': between(-6, 6),
  limit: mixed(between(0, 3), COMMON_POOLS.integer as Pool),
  parameter: oneOf(
    ...['hash-max-listpack-entries', 'hash-max-listpack-value', 'lfu-decay-time', 'lfu-log-factor'],
    ...['maxmemory-policy', 'latency-tracking', 'lazyfree-lazy-user-del', 'slowlog-max-len'],
    ...['set-max-intset-entries', 'set-max-listpack-entries', 'set-max-listpack-value'],
    ...['maxmemory-samples', 'tcp-keepalive', 'list-compress-depth', 'nothing', 'HZ'],
    'list-max-listpack-size',
    ...['zset-max-listpack-entries', 'zset-max-listpack-value'],
  ),
  setting: mixed(
    oneOf('yes', 'no', 'allkeys-lfu', 'volatile-lru', 'noeviction', '0', '1', '10', '128', ''),
    COMMON_POOLS.integer as Pool,
  ),
  address: oneOf('127.0.0.1:1', '', 'x', '[::1]:99999'),
  'large-id': oneOf('999999', '0', '-1', 'x', '99999999999999999999'),
  'yes-no': oneOf('yes', 'no', 'YES', 'maybe', ''),
  'client-type': oneOf('replica', 'pubsub', 'master', 'primary', 'slave', 'nothing'),
  'command-name': oneOf('set', 'get', 'mset', 'del', 'object', 'copy', 'nothing', 'ping', 'GETEX'),
  token: oneOf('GET', 'NX', 'EX', 'PXAT', 'x'),
  protover: oneOf('2', '3', '2', '3', '1', '4', 'x', '-3', '3.0'),
  'swapdb.index1': mixed(between(0, 3), COMMON_POOLS.integer as Pool),
  'swapdb.index2': mixed(between(0, 3), COMMON_POOLS.integer as Pool),
  index: mixed(between(0, 2), between(0, 2), COMMON_POOLS.integer as Pool),
  'client|setname.connection-name': oneOf('me', '', 'a b', 'x\n', '\u00ff', 'long'.repeat(30)),
  libname: oneOf('lib', '', 'a b', 'x-1.0', '\n'),
  libver: oneOf('1.0', '', 'a b', '\n'),
  clientname: oneOf('me', '', 'a b', 'x'),
  event: oneOf('command', 'fast-command', 'x', ''),
  'memory|usage.count': oneOf('0', '5', '-1', 'x', ''),
  section: oneOf('server', 'keyspace', 'stats', 'all', 'default', 'everything', 'nothing', ''),
};

/** Whether a reply has a time of the templates, in the year 2100. It does not depend on the clock, so it must be exact. */
const isFixedTime = ([name]: Words, reply: string) =>
  /expiretime$/i.test(name) && /:41024448/.test(reply) && !/:(?!41024448|-)/.test(reply);

/** Describes the difference between two replies to a request; null when there is none. */
function difference(words: Words, ours: string, real: string): string | null {
  if (helpSyntax(ours) === helpSyntax(real)) return null;
  const refused = ours.startsWith('-') || real.startsWith('-');
  const comparison = refused ? exact : comparisonOf(words);
  if (!isFixedTime(words, real) && comparison.same(ours, real, words)) return null;
  const [mine, other] = [comparison.lines(ours), comparison.lines(real)];
  const at = mine.findIndex((line, i) => line !== other[i]);
  const part = (lines: readonly string[]) => cut(lines.slice(Math.max(0, at - 1)).join(' | '));
  return `${cut(words.join(' '))}\n  ours ${part(mine)}\n  real ${part(other)}`;
}

/** The weights of the commands in `names`, without containers such as CONFIG. */
function weightsOf(
  names: readonly string[],
  facts: ReadonlyMap<string, CommandFacts>,
): Map<string, number> {
  const containers = new Set(
    names
      .map((name) => name.split('|')[0])
      .filter((name) => names.some((one) => one.startsWith(`${name}|`))),
  );
  const known = names.filter((name) => facts.has(name) && !containers.has(name));
  return new Map(
    known.map((name) => {
      const group = String(facts.get(name)?.docs.group);
      return [name, WEIGHTS[name] ?? GROUP_WEIGHTS[group] ?? OTHER_WEIGHT];
    }),
  );
}

const toBytes = (words: Words): Buffer[] => words.map((word) => Buffer.from(word, 'latin1'));

async function ask(wire: WireConnection, requests: readonly Words[]): Promise<string[]> {
  const replies = await wire.pipeline(requests.map(toBytes));
  return replies.map((reply) => reply.toString('latin1'));
}

const isStreamInfo = (words: Words) => /^xinfo (groups|stream) /i.test(words.slice(0, 3).join(' '));

/** The keys of all databases, each with its value, encoding, expiry and digest. */
async function stored(
  wire: WireConnection,
  peer: Peer,
  correct: Peer['correct'] = (replies) => replies,
): Promise<Map<string, string[]>> {
  const found = new Map<string, string[]>();
  await ask(wire, [['RESET']]);
  for (let database = 0; database < 16; database++) {
    const [, keys = ''] = await ask(wire, [
      ['SELECT', `${database}`],
      ['KEYS', '*'],
    ]);
    for (const key of bulks(keys)) {
      const [infos = '', type] = await ask(wire, [
        ['XINFO', 'GROUPS', key],
        ['TYPE', key],
      ]);
      const hasGroups = infos.startsWith('*') && infos !== '*0\r\n';
      const about = [
        ...peer.describe(key, hasGroups).flatMap(peer.withContext),
        ['PEXPIRETIME', key],
        peer.digest(key, type),
      ];
      const [value, ...rest] = correct(await ask(wire, about), about);
      found.set(`${database}:${key}`, [value, ...rest.slice(-3)]);
    }
  }
  return found;
}

/** The bulk strings of an array. */
function bulks(reply: string): string[] {
  const texts: string[] = [];
  for (let at = reply.indexOf('\n') + 1; at < reply.length;) {
    const start = reply.indexOf('\r\n', at) + 2;
    const end = start + Number(reply.slice(at + 1, start - 2));
    texts.push(reply.slice(start, end));
    at = end + 2;
  }
  return texts;
}

/** Requests with all words of one of these lists are not sent, because their results may differ. */
const LEFT_OUT: readonly (readonly string[])[] = [
  // The order of elements is undefined when weights are missing.
  ['sort', 'by', 'alpha', 'store'],
  ['by', 'alpha', 'limit', 'get'],
  // The last digit of a distance may differ: see docs/valkey-faults.md.
  ['storedist'],
  // Valkey multiplies this count by two, which overflows.
  ['hsetex', '-9223372036854775807'],
];

const hasAll = (words: Words, wanted: readonly string[]) =>
  wanted.every((word) => words.some((given) => given.toLowerCase() === word));

const isLeftOut = (words: Words) => LEFT_OUT.some((all) => hasAll(words, all));

/** Truncates a long text. */
function cut(text: string): string {
  const start = JSON.stringify(text.slice(0, REPORTED_BYTES));
  return text.length > REPORTED_BYTES ? `${start}…` : start;
}

const SETTINGS: Readonly<Record<string, string>> = {
  'proto-max-bulk-len': '1mb',
  'enable-debug-command': 'yes',
  // All classes but that of modules: beside `A`, CONFIG GET of Valkey 9.1.2 drops `n`.
  'notify-keyspace-events': 'KEg$lshzxetmn',
  'commandlog-execution-slower-than': '0',
  'commandlog-request-larger-than': '200',
  // The sizes of the replies to INFO and CLIENT LIST differ between the servers.
  'commandlog-reply-larger-than': '-1',
};

/** Connects a client that receives keyspace events and invalidation messages for all keys. */
async function listen(port: number): Promise<WireConnection> {
  const wire = await connect(port);
  await ask(wire, [
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON', 'BCAST'],
  ]);
  wire.socket.write('PSUBSCRIBE __key*__:* end\r\n');
  await wire.nextPush();
  await wire.nextPush();
  return wire;
}

const INVALIDATION = '>2\r\n$10\r\ninvalidate\r\n';
const NIL = '_\r\n';

/** The messages received since the last call: events as `channel message`, then the invalidated keys. */
async function heard(
  listener: WireConnection | undefined,
  wire: WireConnection,
): Promise<string[]> {
  const events: string[] = [];
  const changed = new Set<string>();
  await wire.send(['PUBLISH', 'end', '']);
  for (;;) {
    const push = (await listener?.nextPush())?.toString('latin1') ?? '';
    if (push.startsWith(INVALIDATION)) {
      const keys = push.slice(INVALIDATION.length);
      for (const key of keys === NIL ? ['all'] : bulks(keys)) changed.add(`changed ${key}`);
      continue;
    }
    const [, , channel = '', message] = bulks(push);
    if (channel === 'end') break;
    events.push(`${channel} ${message}`);
  }
  return [...events, ...[...changed].sort()];
}

/** Sorts successive events whose order is undefined: the misses of SORT on a set, and the keys that SCAN finds expired. */
function withRunsSorted(events: readonly string[], requests: readonly Words[]): string[] {
  const pattern = requests.some(([name]) => /^scan$/i.test(name)) ? /keymiss|expired/ : /keymiss/;
  const sorted: string[] = [];
  const run: string[] = [];
  for (const event of events) {
    if (pattern.test(event)) run.push(event);
    else sorted.push(...run.splice(0).sort(), event);
  }
  return [...sorted, ...run.sort()];
}

/** Whether SORT looks up keys for a part of an unsorted value. For a set, it is undefined which keys those are. */
const readsUnsortedPart = (words: Words) =>
  /^sort/i.test(words[0]) &&
  hasAll(words, ['limit', 'get']) &&
  words.some((word, i) => /^by$/i.test(word) && !words[i + 1]?.includes('*'));

/** Describes the first difference between two lists of events; null when there is none. */
function eventDifference(ours: readonly string[], real: readonly string[]): string | null {
  const longer = ours.length > real.length ? ours : real;
  const at = longer.findIndex((_, i) => ours[i] !== real[i]);
  if (at === -1) return null;
  const near = (events: readonly string[]) =>
    cut(events.slice(Math.max(0, at - 2), at + 3).join(' | '));
  return `events\n  ours ${near(ours)}\n  real ${near(real)}`;
}

/** Settings with which `needReference` always starts Valkey. */
const OURS = { bind: '127.0.0.1', save: '' };

/** A server to compare with. */
interface Peer {
  readonly name: 'Valkey' | 'Redis';
  readonly settings: Readonly<Record<string, string>>;
  readonly pools: Readonly<Record<string, Pool>>;
  readonly templates: typeof TEMPLATES;
  start(t: Test, args: readonly string[]): Promise<RunningReference | null>;
  facts(port: number): Promise<ReadonlyMap<string, CommandFacts>>;
  /** Gives our server a known fault of the peer, so that later replies can be compared. */
  imitate?(t: Test, server: Server): void;
  /** A request, followed by those whose replies `correct` needs. */
  withContext(words: Words): Words[];
  /** Corrects the known faults in the peer's replies. */
  correct(replies: string[], requests: readonly Words[]): string[];
  /** Whether only our server may invalidate the keys of a request. */
  missesChange?(words: Words): boolean;
  /** Whether a request is not sent, as the data would differ afterwards. */
  leavesOut(words: Words): boolean;
  /** Whether two replies are not compared. */
  excuses(words: Words, ours: string, theirs: string): boolean;
  /** Whether it is compared if a request aborts a transaction that watches its keys. */
  watches(words: Words): boolean;
  /** The events that are compared. */
  events(all: readonly string[], requests: readonly Words[]): readonly string[];
  /** The requests that show a key's value and its encoding. */
  describe(key: string, hasGroups: boolean): Words[];
  /** The request that summarizes a key's value, given the reply to TYPE. */
  digest(key: string, type: string): Words;
}

const VALKEY_9_1: Peer = {
  name: 'Valkey',
  settings: SETTINGS,
  pools: {},
  templates: [],
  start: needReference,
  facts: async () => storedFacts(),
  withContext: (words) => (isStreamInfo(words) ? [words, ['XLEN', words[2]]] : [words]),
  correct: (replies, requests) =>
    replies.map((reply, i) =>
      isStreamInfo(requests[i]) ? withoutTrimmedLag(reply, replies[i + 1]) : reply,
    ),
  missesChange: changesStreamUnseen,
  leavesOut: (words) => meetsKnownFault(words) || usesNewerSyntax(words),
  excuses: () => false,
  // `several-clients.system.test.ts` does.
  watches: () => false,
  events: (all) => all,
  describe: (key, hasGroups) => [
    // DUMP of a stream with groups includes times, which differ between the servers.
    hasGroups ? ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'] : ['DUMP', key],
    ['OBJECT', 'ENCODING', key],
  ],
  digest: (key) => ['DEBUG', 'DIGEST-VALUE', key],
};

/** It has none of the bugs in `known-faults.ts` that are fixed since 9.1.2. */
const VALKEY_9_2: Peer = {
  ...VALKEY_9_1,
  pools: CURRENT_POOLS,
  templates: CURRENT_TEMPLATES,
  facts: factsAt,
  correct: (replies) => replies,
  missesChange: undefined,
  // It gives this error for any unknown subcommand, and a pattern also finds our own parameters.
  excuses: ([name, ...rest], _ours, theirs) =>
    /^config info .*[*?[]/is.test([name, ...rest].join(' ')) ||
    (/^debug$/i.test(name) && theirs.includes('only available for cluster')),
};
const VALKEY = isReferenceCurrent() ? VALKEY_9_2 : VALKEY_9_1;

const seed = process.env.SEED === undefined ? SEED + QUARTER : SEED;
for (const peer of [VALKEY, REDIS]) {
  t.test(`${COUNT} random requests get the replies of ${peer.name}, SEED=${seed}`, (t) =>
    compare(t, peer, seed, COUNT),
  );
}

const REGRESSIONS = [
  [REDIS, 180_979_152, 'trims part of a stream node with ACKED'],
  [REDIS, 2_070_207, 'has two mistakes in BLMPOP'],
  [VALKEY, 2_080_208, 'trims entries that a group has not read'],
  [REDIS, 2_250_225, 'scans several expired keys'],
  [VALKEY, 2_260_226, 'sorts with LIMIT by missing weights'],
  [REDIS, 2_260_226, 'leaves a hash field with a TTL'],
  [REDIS, 2_140_214, 'scans a sorted set with another encoding'],
  [REDIS, 2_350_235, 'sorts by a number with a zero byte'],
  [VALKEY, 2_410_241, 'raises an error with a line break'],
  [REDIS, 2_640_264, 'adds the score -0 before a long member'],
  [REDIS, 2_760_276, 'names a long member without adding it'],
  [REDIS, 2_800_280, 'trims behind a pending entry'],
  [REDIS, 3_050_305, 'expires keys between the events of MSETEX'],
  [REDIS, 3_120_312, 'gives ZINCRBY an option'],
  [REDIS, 3_200_320, 'claims entries that were idle for 1 ms'],
  [REDIS, 4_090_409, 'sorts with GET by a number with a zero byte'],
  [REDIS, 4_170_417, 'rejects HPERSIST on an expired key'],
  [REDIS, 5_310_531, 'gives HGETEX no fields'],
  [REDIS, 5_380_538, 'raises a line break'],
  [REDIS, 7_030_703, 'looks up keys for a part of an unsorted set'],
  [REDIS, 10_021_002, 'has two mistakes in HEXPIRE'],
] as const;

for (const [peer, seed, what] of quarterOf(REGRESSIONS))
  t.test(`a seed that ${what}`, LONG_RUN_ONLY, (t) => compare(t, peer, seed, LARGE_COUNT));

let selfTests = 0;

/** PFSELFTEST ignores the data and takes as long as thousands of other requests, so only a search repeats it. */
const isRepeatedSelfTest = (words: Words): boolean =>
  !IS_SEARCH && words.length === 1 && /^pfselftest$/i.test(words[0]) && selfTests++ > 0;

async function compare(t: Test, peer: Peer, seed: number, count: number): Promise<void> {
  const settings = Object.entries(peer.settings).flatMap(([name, value]) => [`--${name}`, value]);
  const reference = await peer.start(t, settings);
  if (reference === null) return;
  const facts = await peer.facts(reference.port);
  const server = await createServer({
    seed: 1,
    config: {
      ...peer.settings,
      ...OURS,
      ...(peer === REDIS ? { emulate: 'redis' } : likeReference()),
    },
  });
  t.teardown(() => server.close());
  server.engine.context.keyspace.checksMemos = true;
  peer.imitate?.(t, server.engine);
  const ours = closing(t, await connect(server.port));
  const [[list = '']] = await Promise.all([
    ask(ours, [['COMMAND', 'LIST']]),
    ask(reference.wire, [['COMMAND', 'LIST']]),
  ]);
  // At its start, the Lua module of Valkey has run CONFIG GET.
  const afresh = [
    ['CONFIG', 'RESETSTAT'],
    ['SLOWLOG', 'RESET'],
    // Expired keys are deleted only when a request accesses them.
    ['DEBUG', 'SET-ACTIVE-EXPIRE', '0'],
  ];
  for (const wire of [ours, reference.wire]) await ask(wire, afresh);
  const names = new Set(bulks(list));
  const random = new Random(seed);
  const generator = new RequestGenerator({
    ...{
      random,
      facts,
      pools: { ...POOLS, ...peer.pools },
      weights: weightsOf([...names], facts),
      templates: [...TEMPLATES, ...peer.templates],
    },
    oddities,
    mutateOneIn: 4,
  });
  const next = (): Words => {
    for (;;) {
      const words = generator.next();
      if (waitsLong(words) || isLeftOut(words) || peer.leavesOut(words)) continue;
      // A mutated request may name a command that our server does not have yet.
      if (!facts.has((words[0] ?? '').toLowerCase()) || names.has((words[0] ?? '').toLowerCase()))
        return words;
    }
  };
  const differences: string[] = [];
  const listeners = [await listen(server.port), await listen(reference.port)];
  t.teardown(() => listeners.forEach((listener) => void listener.close()));
  for (const resp of ['2', '3']) {
    for (const wire of [ours, reference.wire]) await ask(wire, [['HELLO', resp]]);
    for (let i = 0; i < count / 2 && differences.length < MAX_REPORTED; i += BATCH) {
      const requests = Array.from({ length: BATCH }, () => keepInBounds(next(), random));
      const sent = requests
        .filter((words) => !isRepeatedSelfTest(words))
        .flatMap(peer.withContext)
        .flatMap((words) =>
          peer.watches(words) ? [['WATCH', ...words], words, ['MULTI'], WATCHED_EXEC] : [words],
        )
        .flatMap((words) => (readsUnsortedPart(words) ? [['TYPE', words[1]], words] : [words]));
      const [mine, theirs] = await Promise.all([ask(ours, sent), ask(reference.wire, sent)]);
      const real = peer.correct(theirs, sent);
      for (const [at, words] of sent.entries()) {
        if (mine[at] === real[at]) continue;
        if (peer.excuses(words, mine[at] ?? '', real[at] ?? '')) continue;
        const shown = difference(words, mine[at] ?? '', real[at] ?? '');
        const cause = words === WATCHED_EXEC ? `WATCH, ${cut(sent[at - 2].join(' '))}, ` : '';
        if (shown !== null) differences.push(`${i} ${cause}${shown}`);
      }
      const [events = [], realEvents = []] = await Promise.all([
        heard(listeners[0], ours),
        heard(listeners[1], reference.wire),
      ]);
      const unseen = new Set(
        requests
          .filter((words) => peer.missesChange?.(words))
          .flat()
          .map((word) => `changed ${word}`),
      );
      // Only Valkey 9.2 invalidates all keys after SWAPDB.
      if (peer !== VALKEY_9_2 && requests.some(([name]) => /^swapdb$/i.test(name)))
        unseen.add('changed all');
      const expected = events.filter((event) => !unseen.has(event) || realEvents.includes(event));
      const missesVary = sent.some(
        (words, at) =>
          readsUnsortedPart(words) && real[at - 1] === '+set\r\n' && /^\*[1-9]/.test(real[at]),
      );
      const comparable = (all: readonly string[]) =>
        withRunsSorted(peer.events(all, requests), requests).filter(
          (event) => !missesVary || !event.includes('keymiss'),
        );
      const shown = eventDifference(comparable(expected), comparable(realEvents));
      if (shown !== null) differences.push(`${i} ${shown}`);
    }
  }
  t.strictSame(differences.slice(0, MAX_REPORTED), []);
  const [mine, real] = [await stored(ours, peer), await stored(reference.wire, peer, peer.correct)];
  t.strictSame([...mine.keys()].sort(), [...real.keys()].sort());
  const wrong = [...mine].filter(([key, [dump = '', encoding, moment = '', digest]]) => {
    const other = real.get(key);
    const sameMoment = near(30_000).same(moment, other?.[2] ?? '', []);
    const isDump = dump.startsWith('$');
    const sameDump = (isDump ? dumped : moments).same(dump, other?.[0] ?? '', []);
    return !sameDump || encoding !== other?.[1] || digest !== other?.[3] || !sameMoment;
  });
  t.strictSame(wrong, []);
  await server.close();
  for (const database of server.engine.context.keyspace.databases) database.clear();
  server.engine.context.keyspace.lazyFree.drain();
  t.equal(server.engine.context.arena.liveBlocks, 0, 'no blocks are leaked');
}
