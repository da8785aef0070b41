/** Several clients that send requests in turn, and what each of them receives after each request. */
import { once } from 'node:events';
import net from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { encodeRequest } from './wire.js';

/**
 * A request, as byte strings, and the index of the client that sends it. `{id:2}` is replaced by the ID of client 2.
 */
export type Step = readonly [client: number, ...words: string[]];

/** How often to check whether a client without a reply is blocked. */
const MAX_LOOKS = 200;

const toBytes = (words: readonly string[]) => words.map((word) => Buffer.from(word, 'latin1'));

/** A connection, with the bytes received, as a byte string. */
class Speaker {
  id = '';
  /** Whether a request has no reply yet. */
  isWaiting = false;
  private heard = '';
  readonly socket: net.Socket;

  private constructor(socket: net.Socket) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (bytes: Buffer) => {
      this.heard += bytes.toString('latin1');
    });
    socket.on('close', () => {
      this.heard += '(closed)';
    });
    socket.on('error', () => {});
  }

  static async connect(port: number): Promise<Speaker> {
    const socket = net.createConnection(port, '127.0.0.1');
    await once(socket, 'connect');
    const speaker = new Speaker(socket);
    speaker.id = (await speaker.ask(['CLIENT', 'ID'])).slice(1, -2);
    return speaker;
  }

  say(words: readonly string[]): void {
    this.isWaiting = true;
    if (this.socket.writable) this.socket.write(encodeRequest(toBytes(words)));
  }

  /** Sends a request whose reply comes at once, and returns it. */
  async ask(words: readonly string[]): Promise<string> {
    const answered = once(this.socket, 'data');
    this.say(words);
    await answered;
    return this.take();
  }

  get hasNews(): boolean {
    return this.heard !== '';
  }

  take(): string {
    const { heard } = this;
    if (heard !== '') this.isWaiting = false;
    this.heard = '';
    return heard;
  }
}

export interface Played {
  /** The steps that were not skipped. */
  readonly steps: Step[];
  /** For each of these steps, what each client received. */
  readonly heard: string[];
}

/**
 * Sends requests one after the other. Clients may block. In the end all of them disconnect.
 *
 * @param goesAhead - Whether a client that still waits for a reply sends its next request nevertheless. Default:
 *   always.
 */
export async function playSteps(
  port: number,
  clients: number,
  steps: readonly Step[],
  speaksResp3: (client: number) => boolean = () => false,
  goesAhead: () => boolean = () => true,
): Promise<Played> {
  const speakers: Speaker[] = [];
  for (let i = 0; i < clients; i++) speakers.push(await Speaker.connect(port));
  const last = await Speaker.connect(port);
  for (const [i, speaker] of speakers.entries()) {
    if (speaksResp3(i)) await speaker.ask(['HELLO', '3']);
  }
  const played: Played = { steps: [], heard: [] };
  for (const step of steps) {
    const [who, ...words] = step;
    const speaker = speakers[who] as Speaker;
    if (speaker.isWaiting && !goesAhead()) continue;
    speaker.say(
      words.map((word) => word.replace(/\{id:(\d+)\}/g, (_, i) => speakers[i]?.id ?? '0')),
    );
    await untilHandled(speaker, last);
    const news = speakers.map((one, i) => [i, one.take()] as const);
    const shown = news.filter(([, text]) => text !== '').map(([i, text]) => `${i}: ${text}`);
    played.steps.push(step);
    played.heard.push(`${who} ${words.join(' ')} => ${shown.join(' ')}`);
  }
  for (const { socket } of [...speakers, last]) {
    const closed = once(socket, 'close');
    socket.destroy();
    await closed;
  }
  return played;
}

/** Resolves when a request has a reply or is blocked, and everything that it sent to any client has arrived. */
async function untilHandled(speaker: Speaker, last: Speaker): Promise<void> {
  for (let i = 0; i < MAX_LOOKS; i++) {
    // When another client has a later reply, everything that was sent before has arrived too.
    const line = await last.ask(['CLIENT', 'LIST', 'ID', speaker.id]);
    await setImmediate();
    if (speaker.hasNews || / flags=\w*b/.test(line) || !line.includes('id=')) break;
  }
  await last.ask(['PING']);
  await setImmediate();
}
