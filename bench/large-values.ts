/** How long does one command take that works on all of a large value? */
import { randomBytes } from 'node:crypto';
import net from 'node:net';
import { closingOf, connect, encodeRequest, type WireConnection } from '../tests/helpers/wire.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { type MeasuredServer, withBoth } from './servers.js';

const ELEMENTS = 100_000;
const MEGABYTE = 2 ** 20;
const LCS_BYTES = 3000;
/** Calls that are not counted: V8 compiles the code meanwhile. */
const FIRST_CALLS = 4;

type Words = readonly (string | Buffer)[];

const COLLECTIONS = ['hash', 'set', 'zset', 'list', 'stream'];
const REQUESTS = [
  ...['BITCOUNT noise', 'BITPOS zeros 1', 'BITOP XOR to noise zeros', 'LCS left right'],
  ...['text', ...COLLECTIONS].map((key) => `COPY ${key} to`),
  ...['noise', 'text', ...COLLECTIONS].map((key) => `DUMP ${key}`),
  ...['text', ...COLLECTIONS].map((key) => `RESTORE ${key}`),
  ...['HGETALL hash', 'SMEMBERS set', 'ZRANGE zset 0 -1 WITHSCORES', 'LRANGE list 0 -1'],
  ...['XRANGE stream - +', 'LPOS list none', 'SORT list ALPHA'],
  ...['SINTER set other', 'SUNION set other', 'SDIFF set other', 'ZUNIONSTORE to 2 zset other'],
];

/** Requests that make all values. The set `other` shares half of its members with `set`. */
function* filling(): Generator<Words> {
  const hex = (bytes: number) => randomBytes(bytes / 2).toString('hex');
  yield ['MSET', 'noise', randomBytes(MEGABYTE), 'zeros', Buffer.alloc(MEGABYTE)];
  yield ['MSET', 'left', hex(LCS_BYTES), 'right', hex(LCS_BYTES)];
  yield [
    'SET',
    'text',
    Array.from({ length: MEGABYTE / 16 }, () => `{"id":"${hex(6)}"},`).join(''),
  ];
  for (let i = 0; i < ELEMENTS; i++) {
    yield ['HSET', 'hash', `field:${i}`, hex(16)];
    yield ['SADD', 'set', `member:${i}`];
    yield ['SADD', 'other', `member:${i + ELEMENTS / 2}`];
    yield ['ZADD', 'zset', `${(i * 7919) % ELEMENTS}`, `member:${i}`];
    yield ['RPUSH', 'list', hex(16)];
    yield ['XADD', 'stream', `${i + 1}-0`, 'field', hex(16)];
  }
}

/** The words of a request. `RESTORE key` stands for one with the payload of that key. */
async function wordsOf(wire: WireConnection, request: string): Promise<Words> {
  const words = request.split(' ');
  if (words[0] !== 'RESTORE') return words;
  const reply = await wire.send(['DUMP', ...words.slice(1)]);
  return ['RESTORE', 'to', '0', reply.subarray(reply.indexOf('\n') + 1, -2)];
}

/** The time of a call in ms, as the server counts it: without the network, and without freeing an earlier result. */
async function timeOf(port: number, wire: WireConnection, words: Words): Promise<number> {
  await wire.send(['CONFIG', 'RESETSTAT']);
  await sendWithoutReading(port, [words]);
  const stats = `${await wire.send(['INFO', 'commandstats'])}`;
  await wire.send(['DEL', 'to']);
  const found = new RegExp(`cmdstat_${words[0]}:calls=1,usec=(\\d+).*failed_calls=0`, 'i').exec(
    stats,
  );
  return Number(found?.[1]) / 1000;
}

/** Sends requests, and waits until they have run. To look at a million replies would take longer than they do. */
async function sendWithoutReading(port: number, requests: readonly Words[]): Promise<void> {
  const socket = net.connect(port).resume();
  socket.write(Buffer.concat([...requests, ['QUIT']].map(encodeRequest)));
  await closingOf(socket);
}

async function timesOf(
  { port }: MeasuredServer,
  request: string,
  rounds: number,
): Promise<number[]> {
  const wire = await connect(port);
  const words = await wordsOf(wire, request);
  const times: number[] = [];
  while (times.length < FIRST_CALLS + rounds) times.push(await timeOf(port, wire, words));
  wire.close();
  return times.slice(FIRST_CALLS);
}

export async function largeValues({ rounds }: BenchOptions): Promise<void> {
  const measure = async (first: MeasuredServer, second: MeasuredServer) => {
    const fill = [...filling()];
    for (const { port } of [first, second]) await sendWithoutReading(port, fill);
    title(`one call, ms: strings of 1 MB, collections of ${ELEMENTS.toLocaleString('en')}`);
    for (const name of REQUESTS) {
      const [ours, real] = [
        await timesOf(first, name, rounds),
        await timesOf(second, name, rounds),
      ];
      report({ name, ours, real, digits: 2 });
    }
  };
  await withBoth(measure, () => ['--lazyfree-lazy-user-del', 'no']);
}
