/** The call of a command by a client: requests, transactions, scripts and the append-only file all make such calls. */
import { Call, type Effects } from '../../datatypes/command/call.js';
import { HeapBytes } from '../../datatypes/heap.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import { VALKEY_9_2, type Versioned } from '../../protocol/versions.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { BlockedRequest } from './state/blocked-request.js';
import type { Client } from './state/client.js';

/**
 * The heap that a command about the server may need for a byte of its arguments: it folds, splits, joins and quotes
 * them.
 */
const HEAP_PER_BYTE = 48;

export class ClientCall extends Call {
  readonly keyspace: Keyspace;
  readonly effects: Effects;
  client: Client;
  db: Database;
  reply: ReplyWriter;
  entry: CommandEntry | null = null;
  /** The blocked request that is run again by this call; null for a request that just came. */
  blocked: BlockedRequest | null = null;
  /** Set for a JSON command that Redis has written to an AOF. */
  replaysRedis = false;

  private readonly emulation: ServerContext['emulation'];

  constructor(context: ServerContext, client: Client, reply: ReplyWriter) {
    super();
    this.keyspace = context.keyspace;
    this.effects = context.effects;
    this.emulation = context.emulation;
    this.client = client;
    this.db = client.db;
    this.reply = reply;
  }

  get touchesKeys(): boolean {
    return !this.client.options.noTouch;
  }

  override get isRest(): boolean {
    return this.client.origin.isRest;
  }

  override get speaksRedis(): boolean {
    const { emulation } = this;
    return this.mustObey
      ? this.replaysRedis || (emulation.followsRedis && this.client.isPrimary)
      : emulation.name === 'redis';
  }

  override get isValkey92(): boolean {
    if (!this.mustObey) return this.emulation.isValkey92;
    return this.isFromForeignPrimary && this.originVersion >= VALKEY_9_2;
  }

  override get dialect(): number {
    return (this.client.isVersionChecked ? 1 : 0) + (this.isRest ? 2 : 0);
  }

  override predates(change: Versioned): boolean {
    return !this.emulation.has(change) && this.client.isVersionChecked;
  }

  /** @throws {Refusal} HEAP_FULL, in a command about the server. */
  override text(i: number): string {
    if (this.entry?.isAboutServer) this.heap.reserve(HEAP_PER_BYTE * this.length(i));
    return super.text(i);
  }

  /** The arguments from `first` on, as `text` gives them. @throws {Refusal} HEAP_FULL */
  textsFrom(first: number): string[] {
    const count = this.argc - first;
    this.heap.reserve(count * HeapBytes.object);
    const texts: string[] = [];
    for (let i = first; i < this.argc; i++) texts.push(this.text(i));
    return texts;
  }

  /** The request as the client sent it. */
  get originalRequest(): Request {
    return this.blocked?.originalRequest ?? this.request;
  }
}

/** Makes the calls of a server: its commands find the server in them. */
export type CallMaker = (client: Client, reply?: ReplyWriter) => ClientCall;
