/** Runs one command, a pipeline or a transaction, and answers when all replies are there. */

import { copied } from '../../../protocol/bytes/byte-views.js';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import {
  type ReplyElement,
  ReplyStream,
  type ReplyStreamVisitor,
} from '../../../protocol/reply-stream.js';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { restError } from './errors.js';
import { JsonAnswer } from './json-answer.js';
import type { Commands } from './request.js';
import { type Exchange, errorBody, RestTransport } from './transport.js';

export type BatchKind = 'command' | 'pipeline' | 'transaction';
export type AnswerFormat = 'json' | 'base64' | 'resp2';

const MULTI = copied(encodeRequest(['MULTI']));
const EXEC = copied(encodeRequest(['EXEC']));

export class RestBatch extends RestTransport implements ReplyStreamVisitor {
  private readonly kind: BatchKind;
  private readonly commands: Commands;
  private readonly replies = new ReplyStream();
  /** Null for an answer in RESP2. */
  private readonly json: JsonAnswer | null;
  private readonly out: GrowingBytes;
  /** How many replies are due so far, and how many have come. */
  private expected = 0;
  private received = 0;
  /** The first reply that is an error. */
  private error: string | null = null;

  constructor(exchange: Exchange, kind: BatchKind, format: AnswerFormat, commands: Commands) {
    super(exchange);
    this.kind = kind;
    this.commands = commands;
    const isTransaction = kind === 'transaction';
    const isJson = format !== 'resp2' || isTransaction;
    this.json = isJson ? new JsonAnswer(format === 'base64', Number(isTransaction)) : null;
    this.out = this.json?.out ?? new GrowingBytes(256);
    if (isJson && kind !== 'command') this.out.text('[');
  }

  /** The commands of a transaction wait for the reply to MULTI: were that refused, they would run one by one. */
  start(): void {
    if (this.kind !== 'transaction') return this.runCommands();
    this.expected = 1;
    this.run(MULTI);
  }

  private runCommands(): void {
    const { count, resp } = this.commands;
    const isTransaction = this.kind === 'transaction';
    if (isTransaction) resp.copy(EXEC, 0, EXEC.length);
    this.expected += count + Number(isTransaction);
    this.run(resp.bytes, resp.used);
  }

  override get unsentBytes(): number {
    return this.comingBytes + (this.out?.used ?? 0);
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.json === null) this.out.copy(bytes, start, end);
    this.replies.add(bytes, start, end);
    while (this.replies.visit(this) !== null) this.received++;
    if (this.received === this.expected) this.afterwards(() => this.proceed());
    return true;
  }

  open(element: ReplyElement): void {
    this.json?.open(element);
  }

  /** An error has one line, so it comes whole. */
  bytes(element: ReplyElement, bytes: Uint8Array, start: number, end: number): void {
    const { json } = this;
    if (element.type !== 'error' || element.depth > 0)
      return json?.bytes(element, bytes, start, end);
    const given = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
    const original = given.toString('utf8', 0, MAX_ERROR_BYTES);
    const error = restError(this.exchange.server, original);
    this.error ??= error;
    const text = error === original ? given : Buffer.from(error);
    json?.bytes(element, text, 0, text.length);
  }

  close(element: ReplyElement): void {
    this.json?.close(element);
  }

  private proceed(): void {
    const { error, json, kind, out } = this;
    if (this.exchange.response.destroyed) return;
    if (kind === 'transaction') {
      // The cause, where EXECABORT would only say that there was one.
      if (error !== null) return this.answer(400, errorBody(error));
      if (this.expected === 1) return this.runCommands();
    }
    if (json !== null && kind !== 'command') out.text(']');
    const status = kind === 'command' && error !== null ? 400 : 200;
    const body = out.bytes.subarray(0, out.used);
    this.answer(status, body, json === null ? 'application/octet-stream' : undefined);
  }
}

const MAX_ERROR_BYTES = 64 * 1024;
