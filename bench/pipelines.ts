/** Sends prepared pipelines from many connections, without parsing the replies. */
import { once } from 'node:events';
import net from 'node:net';
import { encodeRequest } from '../tests/helpers/wire.js';

export interface ApplicationLoad {
  readonly name: string;
  /** Runs one round against a server. Resolves to the number of requests, or of jobs. */
  run(port: number): Promise<number>;
}

export type Words = readonly (string | number)[];
/** Returns the requests of one step of an application, such as a page view. */
export type Step = () => readonly Words[];

export const CONNECTIONS = 20;
/** Each pipeline ends with a request whose reply no other has, so that the client need not parse replies. */
const LAST_REQUEST: Words = ['ECHO', 'done'];
const LAST_REPLY = Buffer.from('$4\r\ndone\r\n');
const ERROR_MARK = 0x2d;

/** Encodes requests, followed by the one that ends each pipeline. */
export function encodePipeline(requests: readonly Words[]): Buffer {
  return Buffer.concat([...requests, LAST_REQUEST].map((each) => encodeRequest(each.map(String))));
}

/** A load of `count` pipelines, the same in each round. Each has whole steps, and at least `depth` requests. */
export function pipelines(name: string, step: Step, count: number, depth: number): ApplicationLoad {
  let requests = 0;
  const encoded = Array.from({ length: count }, () => {
    const words: Words[] = [];
    while (words.length < depth - 1) words.push(...step());
    requests += words.length + 1;
    return encodePipeline(words);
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
export async function sendAll(port: number, unsent: Iterator<Buffer>): Promise<void> {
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
