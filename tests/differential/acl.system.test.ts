/**
 * Gives users random rules on Valkey and on ours: the replies, the users as ACL LIST and ACL GETUSER show
 * them, and what they may do must be the same.
 *
 * The environment variables `SEED` and `COUNT` select another run.
 */

import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { Random } from '../../runtime/random.js';
import { closing } from '../helpers/closing.js';
import { storedFacts } from '../helpers/command-facts.js';
import { meetsKnownFault } from '../helpers/known-faults.js';
import { LONG_RUN_ONLY, runSize } from '../helpers/long-run.js';
import { SHARED_CATEGORIES, SHARED_COMMANDS, usesNewerSyntax } from '../helpers/newer.js';
import { likeReference, needReference } from '../helpers/reference.js';
import { comparisonOf, helpSyntax } from '../helpers/reply-comparison.js';
import { RequestGenerator, type Words } from '../helpers/request-generator.js';
import { COMMON_POOLS, keepInBounds, oneOf } from '../helpers/request-pools.js';
import { SEED } from '../helpers/seeded.js';
import { connect, type WireConnection } from '../helpers/wire.js';

const COUNT = Number(process.env.COUNT ?? runSize(100, 600));
/** A seed that once failed keeps the size at which it did. */
const REGRESSION_COUNT = 600;
const FACTS = storedFacts();
const DATABASES = 4;
const MAX_REPORTED = 6;
const HASH = 'a'.repeat(64);

/** They close connections, change the server, wait, connect to others, or have several replies. */
const NEVER_RUN =
  /^(quit|reset|shutdown|monitor|debug|module|config|client|acl|save|bgsave|bgrewriteaof|wait|waitaof|s?subscribe|p?subscribe|s?unsubscribe|punsubscribe|hello|auth|multi|exec|discard|script|function|memory|latency|commandlog|slowlog|command|info|lolwut|randomkey|role|time|lastsave|eval.*|fcall.*|b(?!it).*|x.*|s(can|pop|randmember)|.random.*|[hsz]scan|cluster|object|readonly|readwrite|asking|p?sync|replconf|replicaof|slaveof|failover|migrate)\b/;

/** Requests that only one of the servers knows, and PFMERGE without a source, whose key it does not check. */
function isUnchecked([name = '', ...words]: Words): boolean {
  const command = name.toLowerCase();
  if (usesNewerSyntax([name, ...words])) return true;
  return !SHARED_COMMANDS.includes(command) || (command === 'pfmerge' && words.length === 1);
}

const DATABASE = oneOf('0', '1', '2', '9');

function randomRule(random: Random): string {
  const pick = (...choices: string[]) => choices[random.int(choices.length)] as string;
  const name = () => pick(...SHARED_COMMANDS);
  const sign = pick('+', '-', '+');
  switch (random.int(12)) {
    case 0:
      return pick('on', 'off', 'nopass', 'resetpass', '>p', '>p', '<p', `#${HASH}`, `!${HASH}`);
    case 1:
    case 2:
      return `${sign}${name()}`;
    case 3:
    case 4:
      return `${sign}@${pick('all', ...SHARED_CATEGORIES)}`;
    case 5:
      return pick(
        '~*',
        '~a*',
        '~key?',
        '%R~a*',
        '%W~*',
        '%rw~b',
        '%Wr~{x}',
        '~',
        '%R',
        '%~x',
        '%RR~a',
      );
    case 6:
      return pick(
        'allkeys',
        'resetkeys',
        'allchannels',
        'resetchannels',
        'allcommands',
        'nocommands',
      );
    case 7:
      return pick(
        '&*',
        '&news:*',
        '&a b',
        '&channel',
        'alldbs',
        'resetdbs',
        'db=0',
        'db=1,0,1',
        'db=9',
      );
    case 8:
      return pick('db=', 'db=1,', 'db=x', 'db=-1', 'db=99999999999', 'db=1,,2', 'DB=2');
    case 9:
      return pick(
        '+select|0',
        '+SELECT|1',
        '+get|x',
        '+config|get',
        '-config|set',
        '+config|get|x',
        '+get|',
        '-select|0',
      );
    case 10:
      return pick(
        'reset',
        'clearselectors',
        'sanitize-payload',
        'RESETKEYS',
        'On',
        '+@nosuch',
        '+nosuch',
        '#ab',
        'foo',
        '',
      );
    default:
      return `(${Array.from({ length: random.int(3) }, () => randomRule(random)).join(' ')})`;
  }
}

/** A reply. DRYRUN of Valkey names a command where it means the client's own database. */
function comparable(reply: Buffer): string {
  return reply.toString('latin1').replace(/^\$\d+\r\n(User \S+ .* database) .*$/s, '$1');
}

/** ACL LOG, without times and the lines of clients. */
function denials(reply: Buffer): string {
  const words = reply.toString('latin1').split('\r\n');
  const fields = ['count', 'reason', 'context', 'object', 'username', 'entry-id'];
  return words
    .flatMap((word, i) => {
      if (!fields.includes(word)) return [];
      const next = words[i + 1] ?? '';
      return [`${word}=${next.startsWith('$') ? words[i + 2] : next}`];
    })
    .join(' ');
}

/** The reply of an allowed command may depend on hash order or on the time. Errors and ACL replies must be identical. */
function isSameReply(ours: string, real: string, words: Words): boolean {
  if (helpSyntax(ours) === helpSyntax(real)) return true;
  if (words[0] === 'ACL' || ours.startsWith('-') || real.startsWith('-')) return false;
  const request = words[0] === 'EVAL' ? words.slice(3) : words;
  return comparisonOf(request).same(ours, real, request);
}

t.test(`${COUNT} users have the same rights as on Valkey, SEED=${SEED}`, (t) =>
  compareUsers(t, SEED, COUNT),
);
t.test('a seed that dumps an unordered set', LONG_RUN_ONLY, (t) => compareUsers(t, 20_002));
t.test('a seed with a hexadecimal score', LONG_RUN_ONLY, (t) => compareUsers(t, 2_020_202));

async function compareUsers(t, seed: number, count = REGRESSION_COUNT): Promise<void> {
  const reference = await needReference(t, ['--databases', `${DATABASES}`]);
  if (reference === null) return;
  const server = closing(
    t,
    await createServer({ seed: 1, config: { ...likeReference(), databases: DATABASES } }),
  );
  const random = new Random(seed);
  const generator = new RequestGenerator({
    random,
    facts: FACTS,
    pools: {
      ...COMMON_POOLS,
      channel: oneOf('news:a', 'channel', 'b'),
      db: DATABASE,
      index: DATABASE,
      index1: DATABASE,
      index2: DATABASE,
      // Not `1x`: the order in which Valkey finds keys differs then.
      numkeys: oneOf('1', '2', '3', '0', 'x'),
    },
    weights: new Map(SHARED_COMMANDS.map((name) => [name, FACTS.has(name) ? 1 : 0])),
    templates: [
      [20, 'sort {key} by w_* get # get {key}'],
      [20, 'sort {key} by nosort store {key}'],
      [20, 'select {db}'],
      [10, 'copy {key} {key} db {db}'],
      [10, 'georadius {key} 1 1 1 km store {key}'],
      [10, 'set {key} {string} get'],
    ],
    oddities: oneOf('', 'x', '-1', 'get', 'store'),
    mutateOneIn: 30,
  });
  const admins = [await connect(server.port), await reference.connect()] as const;
  let reported = 0;
  const compare = async (
    [ours, real]: readonly [WireConnection, WireConnection],
    words: Words,
    view = comparable,
  ): Promise<void> => {
    const bytes = words.map((word) => Buffer.from(word, 'latin1'));
    const [found, expected] = [view(await ours.send(bytes)), view(await real.send(bytes))];
    if (!isSameReply(found, expected, words) && reported++ < MAX_REPORTED)
      t.equal(found, expected, words.join(' '));
  };
  for (let i = 0; i < count; i++) {
    const name = `u${random.int(5)}`;
    const rules = Array.from({ length: 1 + random.int(5) }, () => randomRule(random));
    await compare(admins, ['ACL', 'SETUSER', name, ...rules]);
    await compare(admins, ['ACL', 'GETUSER', name]);
    await compare(admins, ['ACL', 'LIST']);
    for (let j = 0; j < 5; j++) {
      const words = keepInBounds(generator.next(), random);
      if (words.length === 0 || isUnchecked(words)) continue;
      await compare(admins, ['ACL', 'DRYRUN', name, ...words]);
    }
    if (i % 10 > 0) continue;
    await compare(admins, ['ACL', 'SETUSER', name, 'on', '>p', '+select', '+multi', '+exec']);
    const clients = [await connect(server.port), await reference.connect()] as const;
    await compare(clients, ['AUTH', name, 'x']);
    await compare(clients, ['AUTH', name, 'p']);
    for (let j = 0; j < 30; j++) {
      const words = keepInBounds(generator.next(), random);
      if (words.length === 0 || isUnchecked(words) || NEVER_RUN.test(words[0]?.toLowerCase() ?? ''))
        continue;
      if (meetsKnownFault(words)) {
        await compare(admins, ['ACL', 'DRYRUN', name, ...words]);
        continue;
      }
      await compare(clients, words);
      await compare(clients, ['EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...words]);
    }
    await compare(admins, ['ACL', 'LOG'], denials);
    await compare(admins, ['ACL', 'DELUSER', name]);
    for (const client of clients) client.close();
  }
  t.equal(reported, 0, 'all replies are the same');
}
