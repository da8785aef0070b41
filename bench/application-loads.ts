/** The requests of five kinds of application, with keys of Zipf-like popularity, and a queue of BullMQ. */
import { once } from 'node:events';
import net from 'node:net';
import { Queue, Worker } from 'bullmq';
import type { Random } from '../datatypes/random.js';
import { encodeRequest } from '../tests/helpers/wire.js';

export interface ApplicationLoad {
  readonly name: string;
  /** Runs one round against a server. Resolves to the number of requests, or of jobs. */
  run(port: number): Promise<number>;
}

type Words = readonly (string | number)[];
/** Returns the requests of one step of an application, such as a page view. */
type Step = () => readonly Words[];

const CONNECTIONS = 20;
const PIPELINE = 16;
/** Each pipeline ends with a request whose reply no other has, so that the client need not parse replies. */
const LAST_REQUEST: Words = ['ECHO', 'done'];
const LAST_REPLY = Buffer.from('$4\r\ndone\r\n');
const ERROR_MARK = 0x2d;

const JOBS = 3000;
const JOBS_PER_BULK = 100;

const SLIDING_WINDOW = `
  local key, now = KEYS[1], ARGV[1]
  redis.call('ZREMRANGEBYSCORE', key, 0, now - 1000)
  local used = redis.call('ZCARD', key)
  if used < 10 then
    redis.call('ZADD', key, now, now)
    redis.call('PEXPIRE', key, 60000)
  end
  return used`;

function stepsOf(random: Random): Record<string, Step> {
  const keyAmong = (prefix: string, count: number) =>
    `${prefix}:${Math.floor(count ** random.unit())}`;
  const filler = (bytes: number) => 'v'.repeat(bytes);
  let time = 0;
  return {
    cache() {
      const page = keyAmong('page', 300_000);
      if (random.unit() < 0.8) return [['GET', page]];
      return [['SET', page, filler(30 * 60 ** random.unit()), 'EX', 600]];
    },
    sessions() {
      const session = keyAmong('session', 100_000);
      if (random.unit() < 0.7) {
        return [
          ['HGETALL', session],
          ['EXPIRE', session, 900],
        ];
      }
      return [
        ['HSET', session, 'user', 7, 'token', filler(80), 'seen', time++],
        ['HINCRBY', session, 'hits', 1],
      ];
    },
    ranking() {
      const player = keyAmong('player', 100_000);
      return [
        ['ZINCRBY', 'ranking', 1 + random.int(50), player],
        ['ZREVRANK', 'ranking', player],
        ['ZRANGE', 'ranking', 0, 9, 'REV', 'WITHSCORES'],
        ['SADD', 'online', player],
      ];
    },
    feeds() {
      const feed = keyAmong('feed', 10_000);
      return [
        ['MULTI'],
        ['LPUSH', feed, filler(60)],
        ['LTRIM', feed, 0, 49],
        ['EXEC'],
        ['LRANGE', feed, 0, 9],
        ['XADD', 'events', 'MAXLEN', '~', 10_000, '*', 'type', 'post', 'by', feed],
      ];
    },
    'rate limiter': () => [['EVAL', SLIDING_WINDOW, 1, keyAmong('rate', 10_000), time++]],
  };
}

export function applicationLoads(random: Random): ApplicationLoad[] {
  const steps = Object.entries(stepsOf(random));
  const anyStep: Step = () => steps[random.int(steps.length)]?.[1]() ?? [];
  return [
    ...steps.map(([name, step]) =>
      pipelines(name, step, name === 'rate limiter' ? 2500 : 8000, PIPELINE),
    ),
    pipelines('all five, mixed', anyStep, 8000, PIPELINE),
    pipelines('mixed, a step at a time', anyStep, 25_000, 2),
    { name: 'BullMQ, per job', run: runJobs },
  ];
}

/** A load of `count` pipelines, the same in each round. Each has whole steps, and at least `depth` requests. */
function pipelines(name: string, step: Step, count: number, depth: number): ApplicationLoad {
  let requests = 0;
  const encoded = Array.from({ length: count }, () => {
    const words: Words[] = [];
    while (words.length < depth - 1) words.push(...step());
    words.push(LAST_REQUEST);
    requests += words.length;
    return Buffer.concat(words.map((each) => encodeRequest(each.map(String))));
  });
  return {
    name,
    async run(port) {
      const unsent = encoded.values();
      await Promise.all(Array.from({ length: CONNECTIONS }, () => sendAll(port, unsent)));
      return requests;
    },
  };
}

/** Sends pipelines over one connection, each after the replies to the one before, until none is left. */
async function sendAll(port: number, unsent: Iterator<Buffer>): Promise<void> {
  const socket = net.connect({ port, host: '127.0.0.1', noDelay: true });
  let tail: Buffer | null = null;
  const sendNext = () => {
    const { done, value } = unsent.next();
    tail = null;
    if (done) socket.end();
    else socket.write(value);
  };
  socket.on('data', (bytes: Buffer) => {
    if (tail === null && bytes[0] === ERROR_MARK) {
      return socket.destroy(new Error(`Cannot run the load: ${bytes.toString('latin1', 1, 100)}`));
    }
    const isShort = tail !== null && bytes.length < LAST_REPLY.length;
    tail = (isShort ? Buffer.concat([tail as Buffer, bytes]) : bytes).subarray(-LAST_REPLY.length);
    return tail.equals(LAST_REPLY) && sendNext();
  });
  sendNext();
  await once(socket, 'close');
}

async function runJobs(port: number): Promise<number> {
  const connection = { host: '127.0.0.1', port };
  const queue = new Queue('mail', { connection });
  const worker = new Worker('mail', async () => 1, { connection, concurrency: CONNECTIONS });
  const completed = new Promise<void>((resolve, reject) => {
    let left = JOBS;
    worker.on('completed', () => --left === 0 && resolve());
    worker.on('error', reject);
  });
  const bulk = Array.from({ length: JOBS_PER_BULK }, (_, id) => ({
    name: 'send',
    data: { id, to: 'v'.repeat(40) },
    opts: { removeOnComplete: 100 },
  }));
  for (let added = 0; added < JOBS; added += JOBS_PER_BULK) await queue.addBulk(bulk);
  await completed;
  await Promise.all([worker.close(), queue.close()]);
  return JOBS;
}
