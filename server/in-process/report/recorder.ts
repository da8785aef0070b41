/** Records what happens at a server, for its report: requests with their replies, messages, expiries, faults and restarts. */
import { SystemClock } from '../../../datatypes/clock.js';
import type { KeyspaceObserver } from '../../../datatypes/keyspace/observer.js';
import { passwordsIn } from '../../../protocol/passwords.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import { Request } from '../../../protocol/request.js';
import { type Client, INTERNAL_CLIENT_ID } from '../../clients/state/client.js';
import type { Tracer } from '../../clients/tracer.js';
import { secretArguments } from '../../command-table/redaction.js';
import type { CommandEntry } from '../../command-table/table.js';
import { sentenceOf } from '../../context/rejections.js';
import type { Server } from '../../server.js';
import { ErrorCounts } from './error-counts.js';
import { EventLog, type Recorded } from './event-log.js';
import {
  type RecordedCommand,
  shortened,
  shortenedKeys,
  shortenedReply,
  shortenedRequest,
} from './events.js';
import { secretsOfRequest } from './known-secrets.js';
import { ReplyTap } from './reply-tap.js';
import { REDACTED } from './secrets.js';

/** The name of `server.call` in a report. */
export const TEST_CLIENT = 'test';
export const MAX_PASSWORDS = 1000;

type FindKeys = (request: Request, entry: CommandEntry | undefined) => Uint8Array[];
type Command = Recorded<RecordedCommand>;

export class Recorder implements Tracer {
  events = new EventLog();
  errors = new ErrorCounts();
  /** Those that requests have contained, also before a reset. */
  readonly passwords = new Set<string>();
  startMs = 0;
  private isPaused = false;
  private server: Server;
  private readonly keysOf: FindKeys;
  private readonly realTime = new SystemClock({ keepsAlive: false });
  private readonly taps = new WeakMap<Client, ReplyTap>();
  private latestOf = new WeakMap<Client, Command>();

  constructor(server: Server, keysOf: FindKeys) {
    this.server = server;
    this.keysOf = keysOf;
    this.observe();
    this.clear();
  }

  /** Goes on with the engine of a restart. */
  attach(server: Server): void {
    this.server = server;
    this.observe();
    this.note('restarted');
  }

  clear(): void {
    this.events = new EventLog();
    this.errors = new ErrorCounts();
    this.latestOf = new WeakMap();
    this.startMs = this.nowMs;
  }

  pause(isPaused: boolean): void {
    this.isPaused = isPaused;
  }

  get nowMs(): number {
    return Math.floor(this.server.context.clock.nowMicros() / 1000);
  }

  private observe(): void {
    this.server.clients.tracer = this;
    const { keyspace, rejections } = this.server.context;
    rejections.listener = (one) => this.note(`${sentenceOf(one)}. ${one.remedy}.`);
    const observer = keyspace.observer;
    const expired: KeyspaceObserver['expired'] = (database, ref) => {
      this.note('expired', database.id, [shortened(keyspace.entries.key(ref))]);
      observer.expired(database, ref);
    };
    keyspace.observer = Object.assign(Object.create(observer), { expired });
  }

  /**
   * Records an event. One that happens during a request, such as the expiry of its key, explains the reply, and so is
   * listed before it.
   */
  note(text: string, db = 0, keys: readonly string[] = []): void {
    if (this.isPaused) return;
    const { executing } = this.server.clients;
    const running = executing && this.latestOf.get(executing);
    const event = { kind: 'note', atMs: this.nowMs, text, db, keys } as const;
    if (running && running === this.events.last)
      this.events.addBeforeLast({ ...event, atMs: running.event.atMs });
    else this.events.add(event, this.realTime.elapsedMs());
  }

  /** Call it before the request runs. */
  command(client: Client, request: Request, entry: CommandEntry | undefined): RecordedCommand {
    const { stats, transaction, transport } = client;
    const event = this.eventOf(client, request, entry, nameOf(client), this.nowMs);
    if (entry?.isExec && transaction) {
      const names = new Set(event.names);
      for (const queued of transaction.queue) names.add(queued.entry.fullName);
      event.names = [...names];
      event.keys = [...new Set(shortenedKeys(this.queuedKeys(client)))];
    }
    this.latestOf.set(
      client,
      this.events.add(event, this.realTime.elapsedMs(), transport?.remoteAddress),
    );
    if (transport === null) return event;
    const tap = this.taps.get(client) ?? new ReplyTap(transport, stats.netOutputBytes);
    this.taps.set(client, tap);
    tap.expect(event, this.outputOffset(client));
    return event;
  }

  failed(client: Client, error: Refusal, request?: Request): void {
    if (!this.latestOf.has(client)) return;
    if (request === undefined && error.message.startsWith('ERR Protocol error'))
      this.command(client, new Request(1), undefined).words = ['(malformed)'];
    const latest = this.latestOf.get(client) as Command;
    // `cluster.call` finds the node of a key by trying one.
    if (client.id === INTERNAL_CLIENT_ID && error.code === 'MOVED') return;
    if (request && latest.event.names[0] === 'exec' && !this.entryOf(request)?.isExec)
      this.addCall(latest, client, request, error.bytes, 'EXEC');
    else this.countError(latest, latest, shortened(error.bytes));
  }

  unblocked(client: Client): void {
    const latest = this.latestOf.get(client);
    if (latest !== undefined) latest.lastOrder = this.realTime.elapsedMs();
  }

  scriptCalled(client: Client, request: Request, reply: Uint8Array): void {
    const caller = this.latestOf.get(client.origin);
    if (caller !== undefined) this.addCall(caller, client, request, reply, 'script');
  }

  pushed(client: Client, message: Uint8Array): void {
    if (this.isPaused || !this.taps.has(client)) return;
    const receiver = { client: nameOf(client), db: client.db.id };
    this.events.add(
      { kind: 'message', atMs: this.nowMs, keys: [], ...receiver, ...shortenedReply(message) },
      this.realTime.elapsedMs(),
      client.transport?.remoteAddress,
    );
  }

  writesPushes(client: Client, length: number): void {
    this.taps.get(client)?.skip(this.outputOffset(client), length);
  }

  /** The bytes that have been written for a client, whether or not its transport has them yet. */
  private outputOffset(client: Client): number {
    const { reply, serving } = this.server.clients;
    const inOwnBuffer = client.output.unsentBytes - (client.transport?.unsentBytes ?? 0);
    return (
      client.stats.netOutputBytes + inOwnBuffer + (client === serving ? reply.pendingBytes : 0)
    );
  }

  private addCall(
    caller: Command,
    client: Client,
    request: Request,
    reply: Uint8Array,
    origin: string,
  ): void {
    const event = this.eventOf(client, request, this.entryOf(request), origin, caller.event.atMs);
    const call = this.events.addCall(caller, Object.assign(event, shortenedReply(reply)));
    if (event.reply.startsWith('-')) this.countError(caller, call, event.reply);
  }

  /** @param failed - The request itself, or one of its calls. */
  private countError(request: Command, failed: Command, reply: string): void {
    const { event } = failed;
    const { groups } = this.errors;
    event.errorKey = this.errors.count(event, reply, failed !== request);
    const { count, isRoutine } = groups.get(event.errorKey) ?? groups.get('') ?? {};
    if (isRoutine && count !== 1) return;
    if (failed !== request) request.calls?.keepError(failed, event.keys, count === 1);
    this.events.keepError(request, event.keys, count === 1);
  }

  private entryOf(request: Request): CommandEntry | undefined {
    return request.argc === 0 ? undefined : this.server.commands.resolve(request);
  }

  private *queuedKeys({ transaction }: Client): Generator<Uint8Array> {
    for (const { entry, request } of transaction?.queue ?? []) yield* this.keysOf(request, entry);
  }

  private eventOf(
    { db }: Client,
    request: Request,
    entry: CommandEntry | undefined,
    client: string,
    atMs: number,
  ): RecordedCommand {
    const { cutBytes, words } = shortenedRequest(request);
    this.hidePasswords(words, request, entry);
    return {
      kind: 'command',
      atMs,
      names: entry ? [entry.fullName] : [],
      client,
      db: db.id,
      words,
      cutBytes,
      keys: shortenedKeys(this.keysOf(request, entry)),
      reply: '',
      cutReplyBytes: 0,
      fault: '',
      errorKey: null,
    };
  }

  /** Also hides the arguments that MONITOR leaves out. */
  private hidePasswords(words: string[], request: Request, entry: CommandEntry | undefined): void {
    const [indexes, secret] = [passwordsIn(words), entry && secretArguments(entry, request)];
    if (indexes.length === 0 && !secret) return;
    for (const password of secretsOfRequest(words, indexes))
      if (this.passwords.size < MAX_PASSWORDS) this.passwords.add(password);
    for (const i of words.keys()) if (secret?.has(i)) words[i] = REDACTED;
    for (const i of indexes) words[i] = REDACTED;
  }
}

function nameOf({ id, identity }: Client): string {
  return identity.name || (id === INTERNAL_CLIENT_ID ? TEST_CLIENT : `client ${id}`);
}
