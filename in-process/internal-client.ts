/**
 * Runs commands synchronously, for the server itself, and returns their replies as values. No other client can see this
 * one, and neither CLIENT PAUSE nor faults apply to it.
 */

import type { Database } from '../datatypes/keyspace/database.js';
import { Refusal } from '../protocol/refusals/refusal.js';
import { ReplyWriter } from '../protocol/reply.js';
import { Decoder, type Push, ReplyError, type ReplyValue } from '../protocol/reply-decoder.js';
import { Request } from '../protocol/request.js';
import { type RequestArgument, RequestWriter } from '../protocol/request-writer.js';
import { ProcessTransport } from '../server/clients/process-transport.js';
import { Client, INTERNAL_CLIENT_ID } from '../server/clients/state/client.js';
import type { Transport } from '../server/clients/state/transport.js';
import type { CommandEntry } from '../server/command-table/table.js';
import { unknownCommandOf } from '../server/command-table/unknown-command.js';
import type { Server } from '../server/server.js';
import { checkIdle, unobserved } from './direct-access.js';

export class InternalClient extends ProcessTransport {
  readonly isInternal = true;
  private readonly server: Server;
  private client: Client;
  private readonly decoder = new Decoder({ buffers: true });
  private readonly writer = new RequestWriter();
  private reply: ReplyValue | Push = null;
  private peekCall: ReturnType<Server['makeCall']> | undefined;

  constructor(server: Server) {
    super();
    this.server = server;
    this.client = createInternalClient(server, this);
  }

  /** @param name - Such as `set` or `config|get`. */
  hasCommand(name: string): boolean {
    return this.server.commands.named(name) !== undefined;
  }

  /** The types of values that the server has, as TYPE names them. */
  get typeNames(): readonly string[] {
    return this.server.context.keyspace.typeNames;
  }

  /** Selects a database, by number, for the next commands. */
  select(db: number): void {
    this.client.db = databaseOf(this.server, db);
  }

  /**
   * Runs one command. Bulk strings in the reply are returned as bytes.
   *
   * @throws {ReplyError} When the reply is an error.
   * @throws {Error} When it is called while another command runs, or when the server fails.
   */
  run(...args: readonly RequestArgument[]): ReplyValue {
    return this.runAll(args);
  }

  /** Like `run`, for any number of arguments: a JavaScript call can pass only about 100,000. */
  runAll(args: readonly RequestArgument[]): ReplyValue {
    checkIdle(this.server);
    const request = this.writer.write(args);
    const wasOpen = !this.server.clients.isClosed;
    this.server.turns.run(this.client, request);
    if (wasOpen && this.server.clients.isClosed) {
      const { cause } = this.server.context.shutdown;
      throw new Error('Cannot run a command: the server has stopped', { cause });
    }
    if (this.client.closed) {
      this.client = createInternalClient(this.server, this);
      const { writeError } = this.server.aof.writer;
      if (writeError !== null) throw new Error(`Cannot append a command to the AOF: ${writeError}`);
      const cause = this.server.context.lastUnexpected;
      throw new Error('Cannot run a command: the server failed', { cause });
    }
    return this.result;
  }

  private get result(): ReplyValue {
    if (this.reply instanceof ReplyError) throw this.reply;
    return this.reply as ReplyValue;
  }

  /**
   * Like `runAll`, for a command that only reads. It calls the command's implementation directly, so nothing rejects it,
   * and it leaves no trace: not in idle times, statistics or MONITOR. The clock is not read anew.
   */
  peek(db: number, args: readonly RequestArgument[]): ReplyValue {
    const { server } = this;
    const { keyspace } = server.context;
    this.peekCall ??= this.newPeekCall();
    const call = this.peekCall;
    const { reply } = call;
    checkIdle(server);
    call.request = this.writer.write(args);
    call.db = databaseOf(server, db);
    call.entry = server.commands.resolve(call.request) ?? null;
    try {
      const { command } = call.entry ?? {};
      if (command === undefined) throw unknownCommandOf(call.request);
      unobserved(keyspace, () => command.run(call));
      reply.flush(this);
    } catch (error) {
      reply.discard();
      throw error instanceof Refusal ? new ReplyError(error.message) : error;
    } finally {
      keyspace.forgetHashes();
    }
    return this.result;
  }

  private newPeekCall(): ReturnType<Server['makeCall']> {
    const { server } = this;
    const client = createInternalClient(server, this);
    client.options.noTouch = true;
    return server.makeCall(client, new ReplyWriter(server.context.arena));
  }

  /** @throws {Refusal} When the server would reject this request, because of its role or a limit. */
  check(args: readonly RequestArgument[]): void {
    const { commands, gate } = this.server;
    const request = new RequestWriter().write(args);
    const refused = gate.refuse(this.client, commands.resolve(request), request);
    if (refused !== null) throw refused;
  }

  /** @throws {Refusal} When a cluster node would not accept a write to this key. */
  checkSlot(key: Uint8Array): void {
    const { commands, redirects } = this.server;
    const entry = commands.named('del') as CommandEntry;
    const refused = redirects?.refuse(this.client, entry, Request.of(['DEL', key]), true);
    if (refused) throw refused;
  }

  send(bytes: Uint8Array, start?: number, end?: number): boolean {
    this.decoder.add(bytes, start, end);
    this.reply = this.decoder.next() ?? null;
    return true;
  }

  /** This client cannot be disconnected. */
  destroy(): void {}

  end(): void {}
}

/** @param db - Must be below `databases`. */
function databaseOf({ context: { keyspace } }: Server, db: number): Database {
  return keyspace.databases[db] as Database;
}

/**
 * Creates a client that is not registered with the server: CLIENT LIST, CLIENT KILL, CLIENT PAUSE and client limits
 * ignore it, and it needs no password.
 */
export function createInternalClient(server: Server, transport: Transport | null): Client {
  return new Client({
    id: INTERNAL_CLIENT_ID,
    transport,
    db: databaseOf(server, 0),
    nowMs: server.context.steadyMs,
    authenticated: true,
    maxBulkBytes: Number.POSITIVE_INFINITY,
    holder: server.context.arena,
  });
}
