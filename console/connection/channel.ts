/** One WebSocket to a server, logged in. It hands over replies as they come, without matching them to requests. */
import { Decoder, type Push, ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { type CommandWords, encodeRequest } from '../data/replies.js';
import { arrayOfBytes } from '../data/text.js';

/** Byte strings. */
export interface ConsoleLogin {
  readonly user: string;
  readonly password: string;
}

export interface Target {
  /** The origin of a node's console. */
  readonly origin: string;
  /** Null to be the default user, or that of a client certificate. */
  readonly login: ConsoleLogin | null;
  /** Whether the server has ever accepted this page. */
  wasReached?: boolean;
}

/** A server cannot be reached, or has stopped answering. */
export class Outage extends Error {}

/** Behind a proxy, the page's own console may be under a path. */
export function socketUrl(origin: string, name: string): string {
  const path = origin === location.origin ? location.pathname.replace(/\/$/, '') : '';
  return `${origin.replace('http', 'ws')}${path}/${name}`;
}

export interface ChannelListener {
  received(value: ReplyValue | Push): void;
  /** Not called after `close`. */
  closed(reason: Error): void;
}

const MAX_MESSAGE_BYTES = 1024 * 1024;
export const MAX_REPLY_BYTES = 16 * 1024 * 1024;
const CONNECT_TIMEOUT_MS = 10_000;

export class Channel {
  /** Resolves to the reply of HELLO. */
  readonly opened: Promise<ReplyValue>;
  /** Counts the messages that have arrived. */
  messages = 0;
  private readonly socket: WebSocket;
  private readonly decoder = new Decoder({ buffers: true });
  private readonly maxReplyBytes: number;
  private listener: ChannelListener | null;
  private undecodedBytes = 0;

  /** @param name - For CLIENT LIST. */
  constructor(
    target: Target,
    name: string,
    listener: ChannelListener,
    maxReplyBytes = MAX_REPLY_BYTES,
  ) {
    const { login, origin } = target;
    this.listener = listener;
    this.maxReplyBytes = maxReplyBytes;
    this.socket = new WebSocket(socketUrl(origin, 'resp'));
    this.socket.binaryType = 'arraybuffer';
    this.socket.onmessage = ({ data }) => this.receive(new Uint8Array(data));
    this.socket.onclose = () => this.fail(new Outage('The connection to the server was lost.'));
    const auth = login === null ? [] : ['AUTH', login.user, login.password];
    this.socket.onopen = () => this.send([['HELLO', 3, ...auth, 'SETNAME', name]]);
    this.opened = this.greet(listener, target);
  }

  /** Takes the first reply, and then hands over to the listener. */
  private greet(listener: ChannelListener, target: Target): Promise<ReplyValue> {
    const timer = setTimeout(() => this.fail(new Outage(NO_ANSWER)), CONNECT_TIMEOUT_MS);
    // A browser does not tell a page why a WebSocket was rejected.
    const unreachable = `Cannot connect to ${new URL(target.origin).host}. The server is down${target.wasReached ? '' : ', or rejects this page: see http-origins and tls-auth-clients'}.`;
    return new Promise<ReplyValue>((resolve, reject) => {
      this.listener = {
        received: (value) => {
          target.wasReached = true;
          if (value instanceof ReplyError) return this.fail(value);
          this.listener = listener;
          resolve(value as ReplyValue);
        },
        closed: (reason) => reject(reason instanceof ReplyError ? reason : new Outage(unreachable)),
      };
    }).finally(() => clearTimeout(timer));
  }

  send(requests: readonly CommandWords[]): void {
    const bytes = arrayOfBytes(requests.map(encodeRequest).join(''));
    for (let at = 0; at < bytes.length; at += MAX_MESSAGE_BYTES) {
      this.socket.send(bytes.subarray(at, at + MAX_MESSAGE_BYTES));
    }
  }

  private receive(bytes: Uint8Array): void {
    this.messages++;
    this.decoder.add(bytes);
    this.undecodedBytes += bytes.length;
    for (let value = this.decoder.next(); value !== undefined; value = this.decoder.next()) {
      this.undecodedBytes = 0;
      this.listener?.received(value);
    }
    if (this.undecodedBytes > this.maxReplyBytes) this.fail(TOO_LARGE);
  }

  /** Closes, and tells the listener why. */
  fail(reason: Error): void {
    const { listener } = this;
    this.close();
    listener?.closed(reason);
  }

  close(): void {
    this.listener = null;
    this.socket.onmessage = null;
    this.socket.close();
  }
}

export const TOO_LARGE = new Error('The reply is larger than 16 MiB, so it was not read.');
export const NO_ANSWER = 'The server does not answer.';
