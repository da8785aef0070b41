/** The connections that a Sentinel opens to servers and to other Sentinels. */
import type net from 'node:net';
import { Decoder, Push, type ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { encodeWords } from '../../protocol/request-writer.js';
import type { InstanceAddress } from '../../replication/sentinel/host.js';
import type { InstanceLink, LinkKind } from '../../replication/sentinel/link.js';
import type { ServerContext } from '../context/context.js';

export interface LinkListener {
  /** A reply or a message came. Texts in it are byte strings. */
  received(link: InstanceLink, channel: LinkKind, value: ReplyValue): void;
  /** A connection could not be opened, or broke. */
  closed(link: InstanceLink, channel: LinkKind): void;
}

export class SentinelLinks {
  private readonly context: ServerContext;
  private readonly listener: LinkListener;
  private readonly sockets: Record<LinkKind, Map<InstanceLink, net.Socket>> = {
    commands: new Map(),
    pubsub: new Map(),
  };

  constructor(context: ServerContext, listener: LinkListener) {
    this.context = context;
    this.listener = listener;
  }

  open(link: InstanceLink, channel: LinkKind, { ip, port }: InstanceAddress): void {
    const { config, log, network } = this.context;
    try {
      const isSecure = config.values.tlsReplication;
      const socket = network.connect({ host: ip, port }, isSecure, () => {});
      this.sockets[channel].set(link, socket);
      this.listen(link, channel, socket);
    } catch (error) {
      // TLS may have no usable certificate.
      log.verbose(`Cannot connect to ${ip}:${port}: ${error}`);
      this.context.background.later(0, () => this.listener.closed(link, channel));
    }
  }

  private listen(link: InstanceLink, channel: LinkKind, socket: net.Socket): void {
    const decoder = new Decoder({ buffers: true });
    const isCurrent = () => this.sockets[channel].get(link) === socket;
    const next = () => {
      try {
        return decoder.next();
      } catch (error) {
        // A peer that does not speak RESP is no server.
        this.context.log.verbose(`Closing the connection to ${socket.remoteAddress}: ${error}`);
        socket.destroy();
        return undefined;
      }
    };
    socket.on('data', (bytes: Uint8Array) => {
      this.context.background.run(() => {
        decoder.add(bytes);
        for (let value = next(); value !== undefined; value = next()) {
          if (!isCurrent()) return;
          this.listener.received(link, channel, plain(value));
        }
      });
    });
    // `close` follows.
    socket.on('error', () => {});
    socket.on('close', () => {
      if (!isCurrent()) return;
      this.sockets[channel].delete(link);
      this.context.background.run(() => this.listener.closed(link, channel));
    });
  }

  close(link: InstanceLink, channel: LinkKind): void {
    const socket = this.sockets[channel].get(link);
    this.sockets[channel].delete(link);
    socket?.destroy();
  }

  closeAll(): void {
    for (const sockets of Object.values(this.sockets)) {
      for (const socket of sockets.values()) socket.destroy();
      sockets.clear();
    }
  }

  /** @param words - Byte strings. What is sent before the connection is open waits. */
  send(link: InstanceLink, channel: LinkKind, words: readonly string[]): void {
    const bytes = encodeWords(words);
    this.sockets[channel].get(link)?.write(bytes);
  }

  /** The own IP address on the connection for commands; empty while there is none. */
  ownIp(link: InstanceLink): string {
    return this.sockets.commands.get(link)?.localAddress?.replace(/^::ffff:/, '') ?? '';
  }
}

/** Makes byte strings of bytes, and lists of push messages. */
function plain(value: ReplyValue | Push): ReplyValue {
  if (value instanceof Push) return value.values.map(plain);
  if (Array.isArray(value)) return value.map(plain);
  return isBytes(value) ? Buffer.from(value).toString('latin1') : value;
}

function isBytes(value: ReplyValue | ReplyError): value is Uint8Array {
  return ArrayBuffer.isView(value);
}
