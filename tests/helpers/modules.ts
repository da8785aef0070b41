/** Servers with the built-in modules, and clients that see their exact replies. */
import type { Test } from 'tap';
import type { ValkeyServer } from '../../server/index.js';
import { BytesClient } from './bytes-client.js';
import { type StartedServer, startServer } from './server.js';

type Options = Parameters<typeof startServer>[1];

export function startWithModules(t: Test, options: Options = {}): Promise<StartedServer> {
  const config = { 'enable-debug-command': 'yes', ...options.config };
  return startServer(t, { modules: ['json', 'bloom'], ...options, config });
}

/** A request in RESP. Each character of a word is one byte. */
export function requestText(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

/** Sends requests and returns replies as byte strings, without waiting for the event loop. */
export class ExactClient extends BytesClient {
  private readonly engine: ValkeyServer['engine'];
  private unread = '';

  constructor({ engine }: ValkeyServer) {
    super(engine);
    this.engine = engine;
  }

  override send(bytes: Uint8Array, start?: number, end?: number): boolean {
    this.unread += Buffer.from(bytes.subarray(start, end)).toString('latin1');
    return true;
  }

  ask(...words: string[]): string {
    this.write(requestText(words));
    return this.take();
  }

  /** What has arrived since the last call. */
  take(): string {
    this.engine.replies.flush();
    const { unread } = this;
    this.unread = '';
    return unread;
  }
}
