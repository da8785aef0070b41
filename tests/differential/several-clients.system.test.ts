/**
 * Several clients send random transactions and blocking commands to Valkey and ours. After each step each
 * client must have received the same, and keyspace events and propagated commands must be the same too.
 *
 * The environment variables `SEED` and `COUNT` select another run.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Call, EventClass } from '../../datatypes/command/call.js';
import { createServer, type ValkeyServer } from '../../in-process/index.js';
import { Random } from '../../runtime/random.js';
import { closing } from '../helpers/closing.js';
import { withoutConsumers } from '../helpers/known-faults.js';
import { LONG_RUN_ONLY, longRunSize } from '../helpers/long-run.js';
import { likeReference, needReference, type RunningReference } from '../helpers/reference.js';
import { SEED } from '../helpers/seeded.js';
import { playSteps, type Step } from '../helpers/several-clients.js';
import { connect, type WireConnection } from '../helpers/wire.js';

const COUNT = Number(process.env.COUNT ?? longRunSize(1000, 4000));
const CLIENTS = 6;
const MAX_REPORTED = 6;
const EVENTS = 'KEAmn';

/** Blocking commands. Client 0 never sends them, so that one client can always unblock the others. */
const BLOCKING: readonly (readonly [weight: number, request: string])[] = [
  [6, 'BLPOP {k} {k} 0'],
  [4, 'BRPOP {k} 0'],
  [4, 'BLMOVE {k} {k} {side} {side} 0'],
  [2, 'BRPOPLPUSH {k} {k} 0'],
  [3, 'BLMPOP 0 2 {k} {k} {side} COUNT 2'],
  [3, 'BZPOPMIN {k} {k} 0'],
  [2, 'BZPOPMAX {k} 0'],
  [2, 'BZMPOP 0 2 {k} {k} MIN COUNT 2'],
  [3, 'XREAD BLOCK 0 STREAMS {k} $'],
  [1, 'XREAD COUNT 1 BLOCK 0 STREAMS {k} {k} $ 0-1'],
  [1, 'XREAD BLOCK 0 STREAMS {k} +'],
  [4, 'XREADGROUP GROUP g {c} BLOCK 0 STREAMS {k} >'],
  [1, 'XREADGROUP GROUP g {c} NOACK BLOCK 0 STREAMS {k} {k} > >'],
  [1, 'WAIT 1 0'],
];

/** Commands of all clients. Without FLUSHALL and SWAPDB, after which Valkey unblocks clients in any order. */
const OTHERS: readonly (readonly [weight: number, request: string])[] = [
  [8, 'LPUSH {k} {v} {v}'],
  [8, 'RPUSH {k} {v}'],
  [3, 'LPOP {k}'],
  [2, 'LMOVE {k} {k} {side} {side}'],
  [6, 'ZADD {k} {n} {v} {n} {v}'],
  [2, 'ZUNIONSTORE {k} 2 {k} {k}'],
  [6, 'XADD {k} {next}-1 f {v}'],
  [4, 'XGROUP CREATE {k} g $ MKSTREAM'],
  [1, 'XGROUP DESTROY {k} g'],
  [1, 'XGROUP SETID {k} g 0'],
  [4, 'SET {k} {v}'],
  [8, 'DEL {k}'],
  [4, 'RENAME {k} {k}'],
  [2, 'COPY {k} {k} REPLACE'],
  [2, 'SORT {k} ALPHA STORE {k}'],
  [2, 'MOVE {k} 1'],
  [2, 'EXPIRE {k} 100'],
  [1, 'PEXPIREAT {k} 1'],
  [2, 'GEOADD {k} 1 2 {v}'],
  [2, 'GEOSEARCHSTORE {k} {k} FROMLONLAT 1 2 BYRADIUS 9 km'],
  [3, 'GET {k}'],
  [2, 'LRANGE {k} 0 -1'],
  [2, 'TYPE {k}'],
  [4, 'CLIENT UNBLOCK {id}'],
  [4, 'CLIENT UNBLOCK {id} ERROR'],
  [2, 'SELECT {db}'],
  [6, 'WATCH {k} {k}'],
  [1, 'UNWATCH'],
  [10, 'MULTI'],
  [14, 'EXEC'],
  [2, 'DISCARD'],
  [1, 'NOTHING'],
  [1, 'GET'],
  [1, 'CLIENT REPLY ON'],
  [1, 'RESET'],
  [1, 'INFO clients'],
  [1, 'DEBUG SLEEP 0'],
];

const POOLS: Readonly<Record<string, (random: Random) => string>> = {
  k: (random) => pick(random, ['a', 'b', 'c', 'd']),
  v: (random) => `${random.int(100)}`,
  n: (random) => `${random.int(5)}`,
  c: (random) => pick(random, ['one', 'two']),
  db: (random) => `${random.int(2)}`,
  side: (random) => pick(random, ['LEFT', 'RIGHT']),
  id: (random) => `{id:${1 + random.int(CLIENTS - 1)}}`,
};

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.int(choices.length)] as T;
}

function choose(random: Random, choices: readonly (readonly [number, string])[]): string {
  const total = choices.reduce((sum, [weight]) => sum + weight, 0);
  let at = random.unit() * total;
  for (const [weight, choice] of choices) {
    at -= weight;
    if (at < 0) return choice;
  }
  throw new RangeError('There is nothing to choose from');
}

function randomSteps(random: Random): Step[] {
  let next = 1;
  return Array.from({ length: COUNT }, () => {
    const who = random.int(CLIENTS);
    const blocks = who !== 0 && random.int(3) === 0;
    const template = choose(random, blocks ? BLOCKING : OTHERS);
    const fill = (_: string, name: string) =>
      (name === 'next' ? `${next++}` : POOLS[name]?.(random)) ?? '';
    return [
      who,
      ...template
        .split(' ')
        .map((word) => word.replace(/^\{(\w+)\}/, (whole, name: string) => fill(whole, name))),
    ];
  });
}

/** Reproduces two documented faults of Valkey 9.1.2 in our server, so that no request has to be left out. */
function withKnownFaults(t, { engine }: ValkeyServer): void {
  // A value of another type unblocks only the clients that a deletion would.
  engine.context.keyspace.observer.typeChanged = (database, ref) =>
    engine.blockedClients.keyRemoved(database, ref);
  // WATCH misses changes to consumer groups.
  t.capture(Call.prototype, 'changedMetadata', function (this: Call, i, event, changes = 1) {
    if (event === null) this.effects.dirty += changes;
    else this.countAndNotify(i, EventClass.stream, event, changes);
  });
}

/** Reduces a reply of INFO to its fields about blocked clients and watched keys. Other replies are unchanged. */
function comparable(line: string): string {
  if (!line.includes('# Clients')) return line;
  const fields =
    line.match(/(blocked_clients|watch\w*|total_\w+|clients_in_timeout_table):\d+/g) ?? [];
  return `${line.split(' => ')[0]} => ${fields.join(' ')}`;
}

async function eventsOf(listener: WireConnection): Promise<string[]> {
  const events: string[] = [];
  for (;;) {
    const parts = (await listener.nextPush()).toString('latin1').split('\r\n');
    const [, , , , , , channel = '', , key = ''] = parts;
    if (channel === 'end') return events;
    if (channel.includes(':')) events.push(`${channel.replace(/^__keyevent@(.*)__/, '$1')}:${key}`);
  }
}

/** The requests in the append-only file. Times are masked, since they differ between the servers. */
function appended({ directory }: RunningReference): string[] {
  const folder = join(directory, 'appendonlydir');
  const name = readdirSync(folder).find((file) => file.endsWith('.incr.aof')) as string;
  return requestsIn(readFileSync(join(folder, name), 'latin1'));
}

function requestsIn(text: string): string[] {
  const requests: string[] = [];
  for (let at = 0; at < text.length;) {
    let end = text.indexOf('\r\n', at);
    const count = Number(text.slice(at + 1, end));
    const words: string[] = [];
    at = end + 2;
    for (let i = 0; i < count; i++) {
      end = text.indexOf('\r\n', at);
      const length = Number(text.slice(at + 1, end));
      words.push(text.slice(end + 2, end + 2 + length));
      at = end + 4 + length;
    }
    requests.push(words.join(' ').replace(/\d{13}/g, '(time)'));
  }
  return requests;
}

/** Records the events of our server, and the propagated commands in the format of the append-only file. */
function record({ engine }: ValkeyServer) {
  const events: string[] = [];
  let file = '';
  let selected = 0;
  engine.context.effects.onEvent = (database, _class, event, key) => {
    events.push(`${database.id}:${event}:${Buffer.from(key).toString('latin1')}`);
  };
  engine.context.effects.addSink({
    destination: 1,
    write(database, bytes, start, end) {
      if (database !== -1 && database !== selected) {
        selected = database;
        file += `*2\r\n$6\r\nSELECT\r\n$${`${database}`.length}\r\n${database}\r\n`;
      }
      file += Buffer.from(bytes.subarray(start, end)).toString('latin1');
    },
  });
  return { events, requests: () => requestsIn(file) };
}

const isOdd = (client: number) => client % 2 === 1;

t.test(`${COUNT} random steps have the same results as on Valkey, SEED=${SEED}`, (t) =>
  compare(t, SEED),
);
t.test('a seed that sorts into a string', LONG_RUN_ONLY, (t) => compare(t, 41_767_612));
t.test('a seed that reads a watched stream', LONG_RUN_ONLY, (t) => compare(t, 20_002));

async function compare(t, seed: number): Promise<void> {
  const reference = await needReference(t, [
    ...['--appendonly', 'yes', '--appendfsync', 'no', '--notify-keyspace-events', EVENTS],
    ...['--enable-debug-command', 'yes', '--databases', '2'],
  ]);
  if (reference === null) return;
  const server = await createServer({
    seed: 1,
    config: {
      ...likeReference(),
      'notify-keyspace-events': EVENTS,
      'enable-debug-command': 'yes',
      databases: '2',
    },
  });
  t.teardown(() => server.close());
  server.engine.context.keyspace.checksMemos = true;
  withKnownFaults(t, server);
  const { events, requests } = record(server);
  const steps = randomSteps(new Random(seed));
  const listener = await reference.connect();
  await listener.send(['PSUBSCRIBE', '__keyevent@*__:*', 'end']);
  const seldom = new Random(seed);
  const goesAhead = () => seldom.int(8) === 0;
  const played = await playSteps(reference.port, CLIENTS, steps, isOdd, goesAhead);
  const real = played.heard.map(comparable);
  await reference.wire.send(['PUBLISH', 'end', '']);
  const { heard } = await playSteps(server.port, CLIENTS, played.steps, isOdd);
  const ours = heard.map(comparable);
  const differences = ours.flatMap((line, i) =>
    line === real[i]
      ? []
      : [`${i} ours ${JSON.stringify(line)}`, `${i} real ${JSON.stringify(real[i])}`],
  );
  t.strictSame(differences.slice(0, MAX_REPORTED), []);
  t.strictSame(events, await eventsOf(listener), 'keyspace events');
  // Ours propagates GEOSEARCHSTORE as RESTORE or DEL, so only their keys are compared.
  const wordsOf = (line: string) =>
    line.replace(/^(GEOSEARCHSTORE|RESTORE) (\S+) .*/s, 'DEL $2').split(' ');
  const writesOf = (lines: readonly string[]) =>
    withoutConsumers(['SELECT 0', ...lines].map(wordsOf)).map((words) => words.join(' '));
  t.strictSame(writesOf(requests()), writesOf(appended(reference)), 'propagated commands');
  const wire = closing(t, await connect(server.port));
  const digest = ['DEBUG', 'DIGEST'];
  t.strictSame(await wire.send(digest), await reference.wire.send(digest));
  const { blockedClients, watchedKeys } = server.engine;
  t.strictSame([blockedClients.count, blockedClients.keyCount, watchedKeys.keyCount], [0, 0, 0]);
}
