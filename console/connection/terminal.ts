/** The state of the command line. It has connections of its own, since a command may block, subscribe or open a transaction. */
import { type Push, ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { replyText } from '../data/format.js';
import { passwordsIn } from '../data/passwords.js';
import { commandText } from '../data/text.js';
import { Channel } from './channel.js';
import type { Node, Session } from './session.js';

export interface TerminalLine {
  readonly id: number;
  readonly kind: 'request' | 'reply' | 'error' | 'note';
  readonly text: string;
}

const MAX_LINES = 300;
const MAX_REDIRECTS = 3;
/** After these, the server sends more than their reply. */
const STREAMING = /^([ps]?subscribe|monitor)$/i;

export class Terminal {
  lines: readonly TerminalLine[] = [];
  /** The selected database. */
  db = 0;
  isWaiting = false;
  isStreaming = false;
  private readonly session: Session;
  private readonly changed: () => void;
  private readonly channels = new Map<Node, Channel>();
  private last = { words: [] as readonly string[], redirects: 0 };
  private isInTransaction = false;
  private nextId = 0;

  constructor(session: Session, changed: () => void) {
    this.session = session;
    this.changed = changed;
  }

  run(node: Node, words: readonly string[]): void {
    const shown = words.slice(0, passwordsIn(words)[0]);
    this.print('request', commandText(shown) + (shown.length < words.length ? ' (redacted)' : ''));
    this.last = { words, redirects: 0 };
    if (/^(multi|exec|discard|reset)$/i.test(words[0] ?? '')) {
      this.isInTransaction = /^multi$/i.test(words[0] ?? '');
    }
    void this.send(node, words);
  }

  print(kind: TerminalLine['kind'], text: string): void {
    this.lines = [...this.lines.slice(-MAX_LINES), { id: this.nextId++, kind, text }];
    this.changed();
  }

  /** Closes the connections, which ends a blocked command or a subscription. */
  stop(): void {
    for (const channel of this.channels.values()) channel.close();
    this.channels.clear();
    Object.assign(this, { db: 0, isInTransaction: false, isWaiting: false, isStreaming: false });
  }

  private async send(node: Node, words: readonly string[]): Promise<void> {
    const lost = ({ message }: Error) => {
      this.stop();
      this.print('error', message);
    };
    const received = (value: ReplyValue | Push) => this.receive(value);
    const channel =
      this.channels.get(node) ?? new Channel(node, 'console-cli', { received, closed: lost });
    this.channels.set(node, channel);
    this.isWaiting = true;
    await channel.opened.then(() => channel.send([words]), lost);
  }

  private receive(value: ReplyValue | Push): void {
    const [name = '', argument] = this.last.words;
    const isFirst = this.isWaiting;
    this.isWaiting = false;
    if (value instanceof ReplyError) {
      if (!this.follow(value)) this.print('error', replyText(value));
      return;
    }
    if (isFirst && value === 'OK' && /^select$/i.test(name)) this.db = Number(argument);
    if (isFirst && value === 'RESET') Object.assign(this, { db: 0, isStreaming: false });
    if (isFirst && STREAMING.test(name)) this.isStreaming = true;
    this.print('reply', replyText(value));
  }

  /** Sends the request to the node that MOVED names, if the page can reach it. */
  private follow({ code, message }: ReplyError): boolean {
    const [, slot, address] = message.split(' ');
    const member = this.session.members.find((one) => one.address === address);
    const node = this.session.nodeOf(member?.id);
    // The other node's connection has neither this one's database nor its transaction.
    if (code !== 'MOVED' || node === undefined || this.db !== 0 || this.isInTransaction)
      return false;
    if (this.last.redirects++ >= MAX_REDIRECTS) return false;
    this.print('note', `Slot ${slot} is at ${address}`);
    void this.send(node, this.last.words);
    return true;
  }
}
