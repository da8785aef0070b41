/** A connection of the command line to one node. It has one request under way at a time, and may get messages besides. */
import { Push, type ReplyValue } from '../../protocol/reply-decoder.js';
import type { CommandWords } from '../data/replies.js';
import { Channel, type Target } from './channel.js';

/** The commands whose reply is a push message. */
const SUBSCRIBING = /^[ps]?(un)?subscribe$/i;
const MONITORED = /^\d+\.\d{6} \[/;

export interface TerminalLinkListener {
  /** Gets a message of Pub/Sub, MONITOR or tracking. */
  message(value: ReplyValue | Push): void;
  lost(reason: Error): void;
}

export class TerminalLink {
  /** The database that the server has selected for it. */
  db = 0;
  /** The request that was sent last. */
  sent: CommandWords | null = null;
  private readonly channel: Channel;
  private awaited: { isPush: boolean; resolve(value: ReplyValue | Push): void } | null = null;

  constructor(target: Target, { lost, message }: TerminalLinkListener) {
    const received = (value: ReplyValue | Push) => {
      const { awaited } = this;
      const isMonitored = typeof value === 'string' && MONITORED.test(value);
      const isMessage = value instanceof Push ? !awaited?.isPush : isMonitored;
      // At once, so that it stays before the pushes that follow it.
      if (awaited === null || isMessage || value instanceof Push) message(value);
      if (awaited === null || isMessage) return;
      this.awaited = null;
      awaited.resolve(value);
    };
    this.channel = new Channel(target, 'console-cli', { received, closed: lost });
    this.channel.opened.catch(lost);
  }

  /** Never settles if the link is lost or closed first, so that nothing follows the request. */
  ask(request: CommandWords): Promise<ReplyValue | Push> {
    return new Promise((resolve) => {
      this.awaited = { isPush: SUBSCRIBING.test(`${request[0]}`), resolve };
      this.channel.opened.then(
        () => {
          this.sent = request;
          this.channel.send([request]);
        },
        // The constructor reports it.
        () => {},
      );
    });
  }

  close(): void {
    this.channel.close();
  }
}
