/** One connection of the client. It reads from the socket only as fast as the replies are printed. */

import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { byteString, fromByteString, toLatin1 } from '../../protocol/bytes/bytes.js';
import type { CliOptions } from '../../protocol/client-arguments.js';
import {
  type ReplyElement,
  ReplyStream,
  type ReplyStreamVisitor,
} from '../../protocol/reply-stream.js';
import { type Address, formatAddress } from '../../redirect/address.js';
import { keepAlive } from '../../runtime/keep-alive.js';
import { systemErrorText } from '../../runtime/strerror.js';
import type { ReplyLayout } from './layouts.js';
import { print } from './output.js';

/** A longer reply is printed while it arrives. */
const MAX_HELD_BYTES = 64 * 1024;
const KEEP_ALIVE_SECONDS = 15;

/** A byte string, or the chunks of a value that may be too large for one. */
export type CliArgument = string | readonly Buffer[];

export interface CliReply {
  readonly type: ReplyElement['type'];
  /** Its strings and numbers, in order. Incomplete if a part was printed. */
  readonly words: readonly string[];
  /** The layout's text that remains to be printed. Undefined without a layout. */
  readonly output: string | undefined;
  readonly isPartlyPrinted: boolean;
}

export class CliConnection {
  readonly socket: Socket;
  /** Why the connection has ended. */
  failure: string | null = null;
  /** Ends the wait of `changed`. */
  wake = (): void => {};
  readonly replies = new ReplyStream();

  private constructor(socket: Socket) {
    this.socket = socket;
    const end = (error?: Error): void => {
      this.failure ??= error ? byteString(systemErrorText(error)) : 'Server closed the connection';
      this.wake();
    };
    socket
      .on('readable', () => this.wake())
      .on('error', end)
      .on('end', end)
      .on('close', () => end());
  }

  /** @param address - With port 0, the path of a Unix socket. @throws {Error} When it cannot connect. */
  static async open(address: Address, { flags }: CliOptions): Promise<CliConnection> {
    const host = fromByteString(address.host);
    const target = address.port === 0 ? { path: host } : { host, port: address.port };
    try {
      const socket = flags['--tls'] ? await connectSecurely(target, flags) : connect(target);
      const connection = new CliConnection(socket);
      const timeOut = (): Socket => socket.destroy(new Error('Connection timed out'));
      socket.setTimeout(Math.ceil(1000 * Number(flags['-t'] ?? 0)), timeOut);
      await once(socket, flags['--tls'] ? 'secureConnect' : 'connect');
      keepAlive(socket.setTimeout(0, timeOut).setNoDelay(), KEEP_ALIVE_SECONDS);
      return connection;
    } catch (cause) {
      const reason = byteString(systemErrorText(cause));
      throw new Error(`Could not connect to Valkey at ${formatAddress(address)}: ${reason}`, {
        cause,
      });
    }
  }

  send(words: readonly CliArgument[]): void {
    const { socket } = this;
    let text = `*${words.length}\r\n`;
    for (const word of words) {
      if (typeof word === 'string') text += `$${word.length}\r\n${word}\r\n`;
      else {
        socket.write(`${text}$${word.reduce((sum, { length }) => sum + length, 0)}\r\n`, 'latin1');
        for (const chunk of word) socket.write(chunk);
        text = '\r\n';
      }
    }
    socket.write(text, 'latin1');
  }

  /** Sends a request whose reply is not printed. */
  call(...words: readonly string[]): Promise<CliReply> {
    this.send(words);
    return this.read();
  }

  /** Takes the bytes that have arrived. @returns Whether there were any. @throws {Error} When no more can arrive. */
  receive(): boolean {
    const chunk = this.nextChunk();
    if (chunk !== null) this.replies.add(chunk);
    return chunk !== null;
  }

  /** Waits for bytes that are not replies. @throws {Error} When no more can arrive. */
  async readBytes(): Promise<Buffer> {
    for (;;) {
      const chunk = this.nextChunk();
      if (chunk !== null) return chunk;
      await this.changed();
    }
  }

  private nextChunk(): Buffer | null {
    const chunk: Buffer | null = this.socket.read();
    if (chunk === null && this.failure !== null) throw new Error(`Error: ${this.failure}`);
    return chunk;
  }

  changed(): Promise<void> {
    return new Promise((resolve) => {
      this.wake = resolve;
    });
  }

  /**
   * @param layoutFor - Returns undefined for a reply that is not printed.
   * @param isWord - Selects the elements for `words`.
   */
  async read(
    layoutFor?: (reply: ReplyElement) => ReplyLayout | undefined,
    isWord = (element: ReplyElement): boolean => element.size === undefined,
  ): Promise<CliReply> {
    const words: string[] = [];
    let layout: ReplyLayout | undefined;
    let isPartlyPrinted = false;
    const visitor: ReplyStreamVisitor = {
      open(element) {
        if (element.parent === null) layout = layoutFor?.(element);
        if (!isPartlyPrinted && isWord(element)) words.push('');
        layout?.open(element);
      },
      bytes(element, bytes, start, end) {
        const text = toLatin1(bytes, start, end);
        if (!isPartlyPrinted && isWord(element)) words[words.length - 1] += text;
        layout?.text(element, text);
      },
      close: (element) => layout?.close(element),
    };
    for (;;) {
      const reply = this.replies.visit(visitor);
      if (reply !== null)
        return { type: reply.type, words, output: layout?.output, isPartlyPrinted };
      if (layout !== undefined && layout.output.length > MAX_HELD_BYTES) {
        // A terminal's escaping needs whole lines, so as not to split a character.
        const end = layout.output.lastIndexOf('\n') + 1 || layout.output.length;
        await print(layout.output.slice(0, end));
        layout.output = layout.output.slice(end);
        isPartlyPrinted = true;
      }
      while (!this.receive()) await this.changed();
    }
  }
}

async function connectSecurely(
  target: Address | { path: string },
  flags: CliOptions['flags'],
): Promise<Socket> {
  const tls = await import('node:tls');
  const { filesIn, readPemFile } = await import('../../persistence/certificates.js');
  const read = (path: string | undefined): string | undefined => {
    try {
      return path && readPemFile(fromByteString(path));
    } catch (cause) {
      throw new Error(`cannot read ${fromByteString(path ?? '')}: ${systemErrorText(cause)}`, {
        cause,
      });
    }
  };
  const { '--cacert': file, '--cacertdir': directory, '--sni': name } = flags;
  return tls.connect({
    ...target,
    cert: read(flags['--cert']),
    key: read(flags['--key']),
    servername: [name, 'host' in target && target.host].find(
      (one): one is string => !!one && !isIP(one),
    ),
    ecdhCurve: flags['--tls-groups'],
    rejectUnauthorized: !flags['--insecure'],
    // valkey-cli never checks the host name. That is safe only with a private CA.
    ...((file || directory) && {
      ca: [read(file) ?? '', ...filesIn(fromByteString(directory ?? '')).values()],
      checkServerIdentity: () => undefined,
    }),
  });
}
