/**
 * A copy of the server, on which a script is debugged while the original keeps serving clients.
 *
 * Valkey forks. Here a second `Server` is created in the same process, and all data is saved and loaded in RDB
 * format. That blocks the original for the time of a SAVE and a load, and needs memory for both. Changes by the
 * script are lost with the copy.
 *
 * The connection still belongs to the original server. Its input goes to a client of the copy, and the output of that
 * client to the connection.
 */
import type { Request } from '../../../protocol/request.js';
import type { Clients } from '../../clients/clients.js';
import { ProcessTransport } from '../../clients/process-transport.js';
import type { Client } from '../../clients/state/client.js';
import type { InputHandler } from '../../clients/state/input.js';
import type { CommandTable } from '../../command-table/table.js';
import { Config } from '../../config/config.js';
import type { ContextParts } from '../../context/context.js';
import type { Executor } from '../../execution/executor.js';
import type { Gate } from '../../execution/gate.js';
import type { Modules } from '../../modules/modules.js';
import { readCopy, writeCopy } from '../../persistence/copy-data.js';
import type { RdbSave } from '../../persistence/rdb-save.js';
import type { DebugSessionParts } from './session.js';

/** The parts of a server that the debugger uses. */
export interface DebuggedServer extends DebugSessionParts {
  readonly clients: Clients;
  readonly gate: Gate;
  readonly executor: Executor;
  readonly rdbSave: RdbSave;
  readonly modules: Modules;
  readonly lifecycle: { start(): void };
  readonly turns: {
    receive(client: Client, bytes: Uint8Array, end: number): void;
    runFor(client: Client, work: () => void): void;
  };
  close(): Promise<void>;
}

export type MakeServer = (
  parts: ContextParts & { readonly commands: CommandTable },
) => DebuggedServer;

export class ServerCopy implements InputHandler {
  private readonly copy: DebuggedServer;
  private readonly innerClient: Client;
  private readonly onEnd: () => void;
  private closing: Promise<void> | null = null;

  /**
   * @param copy - Made by `copyOf`.
   * @param onEnd - Called when the copy is closed.
   */
  constructor(original: DebuggedServer, client: Client, copy: DebuggedServer, onEnd: () => void) {
    this.onEnd = onEnd;
    this.copy = copy;
    this.innerClient = this.copy.clients.connect(
      new OriginalConnection(original, client, () => void this.close()),
    );
    copyClientState(this.innerClient, client, this.copy);
    this.innerClient.debugMode = 'sync';
  }

  /** Runs the EVAL that starts the session. */
  run(request: Request): void {
    const { copy, innerClient } = this;
    copy.turns.runFor(innerClient, () => copy.executor.serve(innerClient, request.copy()));
  }

  receive(bytes: Uint8Array, end: number): void {
    this.copy.turns.receive(this.innerClient, bytes, end);
  }

  disconnected(): void {
    void this.close();
  }

  /** Ends the session, and closes the copy. */
  close(): Promise<void> {
    this.closing ??= this.copy.close().finally(this.onEnd);
    return this.closing;
  }
}

/** Creates a server with the data of `original`. It does not listen, and writes no files. */
export function copyOf(original: DebuggedServer, make: MakeServer): DebuggedServer {
  const config = new Config();
  config.restore(original.context.config.settings());
  config.override('appendonly', 'no');
  config.override('save', '');
  const { clock, log } = original.context;
  const { random, secrets } = original.context;
  // The same seed makes the same run, also of the copy.
  const seed = secrets === random ? random.uint32() : undefined;
  const commands = original.commands.copy();
  const copy = make({ config, clock, log, seed, commands });
  copy.modules.copyFrom(original.modules);
  copy.scripts.mayCallAll = original.scripts.mayCallAll;
  copy.lifecycle.start();
  readCopy(writeCopy(original), { keyspace: copy.context.keyspace }, (code) =>
    copy.scripts.functions.loadFromFile(code, false),
  );
  return copy;
}

/** Gives the client of the copy the same state as the original's client. */
function copyClientState(innerClient: Client, client: Client, copy: DebuggedServer): void {
  // The user has the rights of the original server.
  innerClient.login.user = client.login.user;
  innerClient.db = copy.context.keyspace.databases[client.db.id] ?? innerClient.db;
  innerClient.resp = client.resp;
  innerClient.identity.name = client.identity.name;
  innerClient.options.noTouch = client.options.noTouch;
  innerClient.options.isImportSource = client.options.isImportSource;
}

/** The transport of the copy's client: sends to the connection of the original's client. */
class OriginalConnection extends ProcessTransport {
  override readonly isUnixSocket: boolean;
  override readonly remoteAddress: string;
  override readonly localAddress: string;
  override readonly remoteIp: string;
  override readonly socketPath: string;
  private readonly original: DebuggedServer;
  private readonly client: Client;
  private readonly onEnd: () => void;

  constructor(original: DebuggedServer, client: Client, onEnd: () => void) {
    super();
    const { transport } = client;
    this.original = original;
    this.client = client;
    this.onEnd = onEnd;
    this.isUnixSocket = transport?.isUnixSocket ?? false;
    this.remoteAddress = transport?.remoteAddress ?? '';
    this.localAddress = transport?.localAddress ?? '';
    this.remoteIp = transport?.remoteIp ?? '';
    this.socketPath = transport?.socketPath ?? '';
  }

  send(bytes: Uint8Array, start?: number, end?: number): boolean {
    if (!this.client.closed)
      this.original.replies.outputOf(this.client).raw(bytes.subarray(start, end));
    return true;
  }

  /** Called when the session ends. */
  end(): void {
    this.onEnd();
    if (!this.client.closed) this.original.replies.closeAfter(this.client);
  }

  destroy(): void {
    if (!this.client.closed) this.original.replies.closeAfter(this.client);
  }
}
