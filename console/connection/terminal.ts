/**
 * The state of the command line, with the database and the node that it shares with the pages.
 *
 * It has connections of its own, since a command may block, subscribe or open a transaction. Commands run one after the
 * other, each in the database and on the node that the prompt names.
 */

import { passwordsIn } from '../../protocol/passwords.js';
import { Push, ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { consequenceOf } from '../data/dangers.js';
import { counted, Limits, replyText } from '../data/format.js';
import { isRedirect } from '../data/replies.js';
import { commandText } from '../data/text.js';
import type { ConsoleLogin } from './channel.js';
import type { ServerNode, Session } from './session.js';
import { TerminalLink } from './terminal-link.js';

export interface TerminalLine {
  readonly id: number;
  readonly kind: 'request' | 'reply' | 'error' | 'note';
  readonly text: string;
}

export interface TerminalListener {
  changed(): void;
  /** A command has selected another database. */
  selected(db: number): void;
  /** A command has logged in. */
  loggedIn(login: ConsoleLogin): void;
  /** A command has run, which may have changed data. */
  ran(words: Words): void;
}

type Words = readonly string[];

const MAX_LINES = 300;
const MAX_REDIRECTS = 3;
/** After these, the server sends more than their reply. */
const STREAMING = /^([ps]?subscribe|monitor)$/;
const ENDING = /^(exec|discard|reset)$/;

const nameOf = (words: Words) => words[0]?.split('\0', 1)[0]?.toLowerCase() ?? '';

/** The login in an AUTH or HELLO that has succeeded. */
function loginIn(words: Words): ConsoleLogin | null {
  const secrets = /^(auth|hello)$/.test(nameOf(words)) ? passwordsIn(words) : [];
  const [password, user = 'default'] = secrets.map((at) => words[at]).reverse();
  return password === undefined ? null : { user, password };
}

export class Terminal {
  lines: readonly TerminalLine[] = [];
  db: number;
  node: ServerNode;
  /** The command that waits for its reply. */
  running: Words | null = null;
  /** The command that waits for the user's consent. */
  question: Words | null = null;
  isStreaming = false;
  /** The commands after MULTI; null outside a transaction. */
  queued: Words[] | null = null;
  /** Whether a transaction or its WATCH was lost. What is left of it must not run. */
  isCutOff = false;
  /** The latest reply that is not shown whole, and its line. */
  cutReply: { readonly id: number; readonly value: ReplyValue | Push } | null = null;
  private readonly session: Session;
  private readonly listener: TerminalListener;
  private readonly links = new Map<ServerNode, TerminalLink>();
  /** Typed while another command was running. */
  private ahead: Words[] = [];
  private isWatching = false;
  private nextId = 0;

  constructor(session: Session, node: ServerNode, db: number, listener: TerminalListener) {
    this.session = session;
    this.node = node;
    this.db = db;
    this.listener = listener;
  }

  /** The database of the next command, which a queued SELECT changes. */
  get nextDb(): number {
    const select = this.queued?.findLast((words) => nameOf(words) === 'select');
    return select === undefined ? this.db : Number(select[1]);
  }

  run(words: Words): void {
    if (this.question !== null) this.answer(false);
    this.ahead.push(words);
    this.goOn();
    this.listener.changed();
  }

  answer(isYes: boolean): void {
    const { question } = this;
    this.question = null;
    if (isYes && question !== null) void this.perform(question);
    else if (question !== null) this.print('note', `It was not run.${this.dropAhead()}`);
  }

  /** The user has chosen another database or node in the pages. What was typed for the old one does not run there. */
  moveTo(db: number, node: ServerNode): void {
    if (db === this.db && node === this.node) return;
    const isBusy = this.running !== null || this.queued !== null || this.isWatching;
    const isEnded = isBusy || (node !== this.node && this.isStreaming);
    this.answer(false);
    Object.assign(this, { db, node });
    if (isEnded) this.interrupt('note', 'Stopped because another database or node was selected.');
    this.listener.changed();
  }

  print(kind: TerminalLine['kind'], text: string): void {
    this.lines = [...this.lines.slice(-MAX_LINES), { id: this.nextId++, kind, text }];
    this.listener.changed();
  }

  /** Closes the connections, which ends a blocked command or a subscription, and says what has become of the rest. */
  interrupt(kind: TerminalLine['kind'], reason: string): void {
    const { running, session } = this;
    const name = nameOf(running ?? []);
    const wasOpen = this.queued !== null || this.isWatching || /^(multi|watch)$/.test(name);
    const isCut = wasOpen && !ENDING.test(name);
    const isUnknown =
      !isCut && [...this.links.values()].some(({ sent }) => sent && sent === running);
    const notes = [
      reason,
      isUnknown ? ` ${name.toUpperCase()} got no reply, and may have run.` : '',
      isCut ? ' The transaction was cut off, and none of it has run: end it with DISCARD.' : '',
      this.dropAhead(),
      ` The next command connects again, to db${this.db} as ${commandText([session.user])}.`,
    ];
    this.close();
    this.isCutOff ||= isCut;
    this.print(kind, notes.join(''));
    if (running !== null) this.listener.ran(running);
  }

  close(): void {
    this.closeLinks();
    Object.assign(this, { running: null, question: null, queued: null, ahead: [] });
    Object.assign(this, { isStreaming: false, isWatching: false });
  }

  private closeLinks(except?: ServerNode): void {
    for (const [node, link] of this.links) {
      if (node !== except && this.links.delete(node)) link.close();
    }
  }

  private dropAhead(): string {
    const { length } = this.ahead.splice(0);
    return length > 0 ? ` Not sent: the ${counted(length, 'command')} after it.` : '';
  }

  private goOn(): void {
    while (this.running === null && this.question === null && this.ahead.length > 0) {
      const words = this.ahead.shift() as Words;
      const shown = words.slice(0, passwordsIn(words)[0]);
      this.print(
        'request',
        commandText(shown) + (shown.length < words.length ? ' (redacted)' : ''),
      );
      if (this.isCutOff) this.refuseRest(nameOf(words));
      else if (/^client reply (off|skip)/i.test(words.slice(0, 3).join(' '))) {
        this.print('error', 'The command line needs a reply to each command.');
      } else if (consequenceOf(words) !== null) this.question = words;
      else void this.perform(words);
    }
  }

  private refuseRest(name: string): void {
    this.isCutOff = !ENDING.test(name) && name !== 'unwatch';
    if (this.isCutOff)
      this.print('error', 'Not sent: the transaction was cut off. End it with DISCARD.');
    else
      this.print(
        name === 'exec' ? 'error' : 'note',
        'The transaction was cut off. None of it has run.',
      );
  }

  private async perform(words: Words): Promise<void> {
    this.running = words;
    this.listener.changed();
    let reply = await this.send(this.node, words, false);
    for (let left = MAX_REDIRECTS; left > 0 && isRedirect(reply); left--) {
      const [code, slot, address] = reply.message.split(' ');
      // Another node's connection does not have this one's transaction.
      if (this.queued !== null || this.isWatching) break;
      const node = await this.session.nodeAt(address);
      if (this.running !== words) return;
      if (node === undefined) break;
      this.print('note', `Slot ${slot} is ${code === 'ASK' ? 'moving to' : 'at'} ${address}`);
      if (code === 'MOVED') this.node = node;
      reply = await this.send(node, words, code === 'ASK');
    }
    this.running = null;
    if (!(reply instanceof Push)) this.show(reply);
    this.follow(words, reply);
    this.goOn();
  }

  private async send(
    node: ServerNode,
    words: Words,
    isAsking: boolean,
  ): Promise<ReplyValue | Push> {
    const link: TerminalLink =
      this.links.get(node) ??
      new TerminalLink(node, {
        message: (value) => this.show(value),
        lost: ({ message }) => {
          if (this.links.get(node) !== link) return;
          // The connections to other nodes are idle, unless ASK has led there or they are subscribed.
          const isNeeded = node === this.node || this.running !== null || this.isStreaming;
          if (isNeeded) this.interrupt('error', message);
          else this.links.delete(node);
        },
      });
    this.links.set(node, link);
    const { db } = this;
    if (link.db !== db && nameOf(words) !== 'select') {
      const reply = await link.ask(['SELECT', db]);
      if (reply !== 'OK')
        return new ReplyError(
          `ERR not sent, as db${db} cannot be selected: ${reply instanceof ReplyError ? reply.message : ''}`,
        );
      link.db = db;
    }
    if (isAsking) await link.ask(['ASKING']);
    return link.ask(words);
  }

  private show(value: ReplyValue | Push): void {
    const limits = new Limits();
    const text = replyText(value, limits);
    if (limits.isCut) this.cutReply = { id: this.nextId, value };
    this.print(value instanceof ReplyError ? 'error' : 'reply', text);
  }

  /** Follows what a command has done to its connection. */
  private follow(words: Words, reply: ReplyValue | Push): void {
    const [name, { queued }] = [nameOf(words), this];
    if (reply instanceof ReplyError) {
      // After a refused MULTI, the commands that were meant to be queued must not run one by one.
      if (name === 'multi' && queued === null) this.isCutOff = true;
      if (name === 'exec' && queued !== null)
        Object.assign(this, { queued: null, isWatching: false });
      // A script may fail after a write.
      return this.listener.ran(words);
    }
    if (queued !== null && reply === 'QUEUED') return void queued.push(words);
    if (ENDING.test(name)) Object.assign(this, { queued: null, isWatching: false });
    if (name === 'multi') this.queued = [];
    if (name === 'watch' || name === 'unwatch') this.isWatching = name === 'watch';
    if (STREAMING.test(name) || name === 'reset') this.isStreaming = name !== 'reset';
    if (name === 'reset') this.select(0);
    // RESET logs out. The next command connects again, as the user of the pages.
    if (name === 'reset') this.closeLinks();
    const results = name === 'exec' && Array.isArray(reply) ? reply : null;
    for (const [i, one] of (results === null ? [words] : (queued ?? [])).entries()) {
      const result = results === null ? reply : results[i];
      if (nameOf(one) === 'select' && result === 'OK') this.select(Number(one[1]));
      const login = result instanceof ReplyError ? null : loginIn(one);
      if (login !== null) this.closeLinks(this.node);
      if (login !== null) this.listener.loggedIn(login);
      this.listener.ran(one);
    }
  }

  private select(db: number): void {
    this.db = db;
    (this.links.get(this.node) as TerminalLink).db = db;
    this.listener.selected(db);
  }
}
