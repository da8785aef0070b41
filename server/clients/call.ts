/** The call of a command by a client: requests, transactions, scripts and the append-only file all make such calls. */
import { Call, type Effects } from '../../datatypes/command/call.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { BlockedRequest } from './state/blocked-request.js';
import type { Client } from './state/client.js';

export class ClientCall extends Call {
  readonly keyspace: Keyspace;
  readonly effects: Effects;
  client: Client;
  db: Database;
  reply: ReplyWriter;
  entry: CommandEntry | null = null;
  /** The blocked request that is run again by this call; null for a request that just came. */
  blocked: BlockedRequest | null = null;

  constructor(context: ServerContext, client: Client, reply: ReplyWriter) {
    super();
    this.keyspace = context.keyspace;
    this.effects = context.effects;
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

  /** The request as the client sent it. */
  get originalRequest(): Request {
    return this.blocked?.originalRequest ?? this.request;
  }
}

/** Makes the calls of a server: its commands find the server in them. */
export type CallMaker = (client: Client, reply?: ReplyWriter) => ClientCall;
