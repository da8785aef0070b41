/** How `emulate redis` differs from Redis 8.8, as far as random requests find it. docs/redis.md has the same list. */
import type { Test } from 'tap';
import { Stream } from '../../datatypes/stream/value.js';
import type { Server } from '../../server/server.js';
import { factsAt } from './command-facts.js';
import { needRedis } from './reference.js';
import type { Words } from './request-generator.js';
import { oneOf } from './request-pools.js';

/** Requests that are not sent, by the reason. Each gets the words in lower case, joined by blanks. */
const LEFT_OUT: Readonly<Record<string, RegExp>> = {
  'features that are left out': /^(hotkeys|cluster|xadd .* idmp)/,
  'they describe the server itself':
    /^(acl|client|command|config|debug|info|latency|memory|slowlog|module|function stats|role|pfselftest)/,
  "payloads are in Valkey's format, which Redis refuses": /^(dump|restore|function (dump|restore))/,
  'what only Valkey has stays available':
    /^(delifeq|bitcount \S* \S*$|readonly|readwrite|(move|sismember) \S* \S* |increx .* [nx]x|geosearch.* bypolygon|zscan .* noscores|script show)/,
  'Redis replies twice to GET with an invalid digest': /^set(?=.* get)(?=.* ifd)/,
  'XNACK forgets a pending entry that was deleted': /^xnack (?!released)/,
  'Redis may not reply to a wrong password in a pipeline': /^(auth|hello .* auth)/,
  'Redis sends the line breaks of a raised error': /^eval\S* error\(.* \S*__/,
  'Redis changes the encoding only when it adds the long member':
    /^(zadd|geoadd)(?=.* (xx|-[0.]+) )(?=.*\S{65})/,
  'Redis cuts the index of LSET to 32 bits': /^lset \S* -?\d{10}/,
  'Redis takes NX or XX after a comparison': /^set(?=.* [nx]x)(?=.* if)/,
  'Redis gives hash fields no TTL beyond the year 4199':
    /^h\w*(expire|ex)\w* (.* )?(?!4102444800\d{3}( |$))\S*\d{11}/,
  'Redis takes a score bound that is empty, or begins with a blank':
    /^z\w*(score|count|range\w*) .*( |\()([ _]|$)/,
};

/** Replies that may differ, by the reason. Each gets the request, our reply and that of Redis, joined by line feeds. */
const EXCUSED: Readonly<Record<string, RegExp>> = {
  'HELLO lists other modules': /^hello[^\n]*\n[*%]/,
  'short strings, and hashes with TTLs, have other encodings':
    /\n(embstr|raw|hashtable|listpack(?=.*listpackex))\r\n\n\$\d+\r\n(embstr|raw|int|listpackex|listpack)\r\n$/s,
  'the help is in our own words': /^\w+ help\n/,
  'coordinates have 17 decimals, not the fewest': /^geo(pos|.* withcoord)[^\n]*\n\*/,
  'GETEX checks its time also for a missing key': /^getex [^\n]*\n-[^\n]*\n\n(\$-1|_)/,
  'SCAN refuses an unknown type': /^scan [^\n]*\n-ERR unknown type name/,
  'of two mistakes in a request, the other one is reported':
    /^(exec|getex|bitcount|bitpos|increx|zintercard|sintercard|set|xnack) [^\n]*\n-[^\n]*\n\n-/,
};

/** Redis has other rules for `keymiss` in some writes, and sends it before it refuses some requests. */
const OTHER_MISSES = /^(delex|xackdel|h?getex|hp?ttl|hp?expiretime)$/i;

const matches = (patterns: Readonly<Record<string, RegExp>>, text: string) =>
  Object.values(patterns).some((pattern) => pattern.test(text));
const isExpire = (event: string) => /:expire | expire$/.test(event);
function isMissOf(keys: ReadonlySet<string>, event: string): boolean {
  const [, one, other] =
    /^__keyevent@\d+__:keymiss (.*)$|^__keyspace@\d+__:(.*) keymiss$/s.exec(event) ?? [];
  return keys.has(one ?? other);
}
const lineOf = (words: Words) =>
  words.map((word) => word.toLowerCase().replace(/\s/g, '_')).join(' ');

/** Keeps a server from raising `max-deleted-entry-id` when it trims with ACKED, so that XINFO can be compared exactly. */
function trimLikeRedis(t: Test, { executor }: Server): void {
  const property = Object.getOwnPropertyDescriptor(Stream.prototype, 'maxDeletedId');
  t.teardown(() => Object.defineProperty(Stream.prototype, 'maxDeletedId', property));
  Object.defineProperty(Stream.prototype, 'maxDeletedId', {
    set(id) {
      if (id.isZero || !/^x(add|trim)$/.test(executor.running?.fullName))
        property.set.call(this, id);
    },
  });
}

/** Replaces the digest of a hash. Redis includes the TTLs of fields in it, and ours is that of Valkey. */
const SORTED_FIELDS = `local fields = redis.call('HKEYS', KEYS[1])
  table.sort(fields)
  for i, field in ipairs(fields) do
    fields[i] = {field, redis.call('HGET', KEYS[1], field), redis.call('HTTL', KEYS[1], 'FIELDS', 1, field)[1] >= 0}
  end
  return fields`;

export const REDIS = {
  name: 'Redis',
  settings: {
    'proto-max-bulk-len': '1mb',
    'enable-debug-command': 'yes',
    'notify-keyspace-events': 'KEg$lshzxetmn',
  },
  pools: {
    digest: oneOf('e6c632b61e964e1f', '2d06800538d394c2', '0000000000000000'),
    'bit-operation': oneOf('diff', 'diff1', 'andor', 'one'),
    condition: oneOf('nx', 'xx', 'gt', 'lt'),
    mode: oneOf('keepref', 'delref', 'acked'),
    'nack-mode': oneOf('silent', 'fail', 'fatal'),
  },
  templates: [
    [6, 'digest {key}'],
    [4, 'set {key} {string} ifdeq {digest}'],
    [4, 'set {key} {string} ifdne {digest}'],
    [4, 'delex {key} ifdeq {digest}'],
    [6, 'bitop {bit-operation} {key} {key} {key} {key}'],
    [6, 'zunionstore {key} 2 {key} {key} weights {few} 0.5 aggregate count'],
    [4, 'zinter 2 {key} {key} aggregate count withscores'],
    [4, 'hpexpireat {key} 4102444800000 fields 1 {field} {condition}'],
    [4, 'hsetex {key} fields 1 {field} {string} keepttl'],
    [8, 'xtrim {stream} maxlen {few} {mode}'],
    [6, 'xadd {stream} {mode} minid {entry} {new-id} f v'],
    [6, 'xdelex {stream} ids 2 {entry} {entry} {mode}'],
    [6, 'xackdel {stream} {group} {mode} ids 2 {entry} {entry}'],
    // No entry of this stream is deleted.
    [10, 'xadd released {few} f v'],
    [3, 'xgroup create released g 0'],
    [5, 'xreadgroup group g {consumer} count 2 streams released >'],
    [10, 'xnack released g {nack-mode} ids 2 {few} {few}'],
    [4, 'xnack released g {nack-mode} force ids 1 {few} retrycount {few}'],
    [4, 'xautoclaim released g {consumer} 100000 0 count 1'],
    [4, 'xpending released g'],
    [4, 'xpending released g - + 10'],
    [4, 'xinfo stream released full'],
    [2, 'xinfo consumers released g'],
  ],
  start: (t, args) => needRedis(t, '8.8', args),
  facts: factsAt,
  imitate: trimLikeRedis,
  withContext: (words: Words) => [words],
  correct: (replies: string[]) => replies,
  leavesOut: (words: Words) => matches(LEFT_OUT, lineOf(words)),
  excuses: (words: Words, ours: string, theirs: string) =>
    matches(EXCUSED, [lineOf(words), ours, theirs].join('\n')),
  watches: ([name]: Words) => !/^(exec|discard|reset|watch|unwatch)$/i.test(name),
  events(all: readonly string[], requests: readonly Words[]) {
    const excused = new Set(
      requests.filter(([name]) => OTHER_MISSES.test(name)).map(([, key]) => key),
    );
    const kept = all.filter((event) => !isMissOf(excused, event));
    // MSETEX sends its two events for a key in the other order.
    return [...kept.filter((event) => !isExpire(event)), ...kept.filter(isExpire)];
  },
  describe: (key: string, hasGroups: boolean) => [
    hasGroups ? ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'] : ['TYPE', key],
    ['TYPE', key],
  ],
  digest: (key: string, type: string) =>
    type === '+hash\r\n' ? ['EVAL', SORTED_FIELDS, '1', key] : ['DEBUG', 'DIGEST-VALUE', key],
};
