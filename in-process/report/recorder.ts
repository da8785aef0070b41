/** Records what happens at a server, for its report: requests with their replies, messages, expiries, faults and restarts. */
import { exactDuration } from '../../console/data/format.js';
import { runsScript } from '../../console/data/replies.js';
import type { Call } from '../../datatypes/command/call.js';
import type { KeyspaceObserver } from '../../datatypes/keyspace/observer.js';
import { passwordsIn } from '../../protocol/passwords.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { Request } from '../../protocol/request.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import { type Client, INTERNAL_CLIENT_ID } from '../../server/clients/state/client.js';
import type { Tracer } from '../../server/clients/tracer.js';
import { findKeys } from '../../server/command-table/keys.js';
import { secretArguments } from '../../server/command-table/redaction.js';
import type { CommandEntry } from '../../server/command-table/table.js';
import { sentenceOf } from '../../server/context/rejections.js';
import type { Server } from '../../server/server.js';
import { InternalClient } from '../internal-client.js';
import { ErrorCounts } from './error-counts.js';
import { EventLog, type Recorded } from './event-log.js';
import {
  type RecordedCommand,
  type RecordedEvent,
  shortened,
  shortenedKeys,
  shortenedReply,
  shortenedRequest,
} from './events.js';
import { type Act, KeyLedger } from './key-ledger.js';
import { secretsOfRequest } from './known-secrets.js';
import { Repeats } from './repeats.js';
import { ReplyTap } from './reply-tap.js';
import { REDACTED } from './secrets.js';
import { type Moment, Timescale } from './timescale.js';

/** The name of `server.call` in a report. */
export const TEST_CLIENT = 'test';
export const MAX_PASSWORDS = 1000;
/** Events are folded when their replies have been sent, or when this many have waited for that. */
const MAX_UNFOLDED = 500;
/** Of each command in the ledger. */
const MAX_ACT_BYTES = 200;
const MAX_READ_KEYS = 1000;

type FindKeys = (request: Request, entry: CommandEntry | undefined) => Uint8Array[];
type Command = Recorded<RecordedCommand>;

export class Recorder implements Tracer {
  errors = new ErrorCounts();
  /** Those that requests have contained, also before a reset. */
  readonly passwords = new Set<string>();
  readonly timescale = new Timescale();
  readonly ledger = new KeyLedger(() => this.now);
  /** The `order` of the last reset. */
  startOrder = 0;
  private log = new EventLog();
  private repeats = new Repeats();
  /** The offsets at which the replies of the events that are not folded yet end. */
  private unsent: { readonly client: Client; readonly end: number }[] = [];
  /** The count of changes before the running command, and before the running call of its script. */
  private dirty = { command: 0, call: 0 };
  private server: Server;
  private readonly keysOf: FindKeys;
  private readonly taps = new WeakMap<Client, ReplyTap>();
  private latestOf = new WeakMap<Client, Command>();
  /** The row at which a client began to wait, and the event that gets its reply. A reset does not end a wait. */
  private readonly waits = new WeakMap<Client, { row: Command; late: RecordedCommand }>();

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
    this.ledger.restarted();
    this.note('restarted');
  }

  /** The clock may outlive the engine. */
  detach(): void {
    this.server.context.clock.moveListeners?.delete(this.clockMoves);
  }

  get events(): EventLog {
    this.fold();
    return this.log;
  }

  clear(): void {
    this.log = new EventLog();
    this.repeats = new Repeats();
    this.errors = new ErrorCounts();
    this.latestOf = new WeakMap();
    this.startOrder = this.now.order;
  }

  private get now(): Moment {
    return this.timescale.read(this.server.context.clock);
  }

  get nowMs(): number {
    return this.now.atMs;
  }

  private readonly clockMoves = (clockMs: number): void => {
    if (clockMs === 0) return;
    const text = `clock ${clockMs > 0 ? 'advances' : 'goes back'} by ${exactDuration(Math.abs(clockMs))}`;
    this.add({ kind: 'note', atMs: this.nowMs, text, db: 0, keys: [], clockMs });
  };

  private add<Event extends RecordedEvent>(event: Event, client?: Client): Recorded<Event> {
    if (this.log.unfolded >= MAX_UNFOLDED && this.server.clients.executing === null) this.fold();
    return this.log.add(event, elapsedNow(), client?.transport?.remoteAddress);
  }

  private fold(): void {
    this.unsent = [];
    this.log.fold((one) => this.repeats.absorb(one));
  }

  private get areRepliesSent(): boolean {
    for (let last = this.unsent.at(-1); last !== undefined; last = this.unsent.at(-1)) {
      if (!last.client.closed && this.taps.get(last.client)?.hasPassed(last.end) === false)
        return false;
      this.unsent.pop();
    }
    return this.server.clients.executing === null;
  }

  private observe(): void {
    this.server.clients.tracer = this;
    const { clock, effects, keyspace, rejections } = this.server.context;
    effects.addKeyListener(this.ledger);
    clock.moveListeners?.add(this.clockMoves);
    rejections.listener = (one) => this.note(`${sentenceOf(one)}. ${one.remedy}.`);
    const observer = keyspace.observer;
    const expired: KeyspaceObserver['expired'] = (database, ref, isActive) => {
      this.note('expired', database.id, [shortened(keyspace.entries.key(ref))]);
      this.ledger.expired(database, keyspace.entries.key(ref), keyspace.entries.expireAtMs(ref));
      observer.expired(database, ref, isActive);
    };
    const fieldsExpired: KeyspaceObserver['fieldsExpired'] = (database, ref, fields) => {
      this.ledger.expired(database, keyspace.entries.key(ref));
      observer.fieldsExpired(database, ref, fields);
    };
    keyspace.observer = Object.assign(Object.create(observer), { expired, fieldsExpired });
  }

  /**
   * Records an event. One that happens during a request, such as the expiry of its key, explains the reply, and so is
   * listed before it.
   */
  note(text: string, db = 0, keys: readonly string[] = []): void {
    const { executing } = this.server.clients;
    const running = executing && this.latestOf.get(executing);
    const event = { kind: 'note', atMs: this.nowMs, text, db, keys } as const;
    if (running && running === this.log.last)
      this.log.addBeforeLast({ ...event, atMs: running.event.atMs });
    else this.add(event);
  }

  /** Call it before the request runs, and `ran` after. A request that was held back comes again. */
  command(client: Client, request: Request, entry: CommandEntry | undefined): RecordedCommand {
    const { stats, transaction, transport } = client;
    if (this.areRepliesSent) this.fold();
    const { dirty } = this.server.context.effects;
    this.dirty = { command: dirty, call: dirty };
    const late = this.endWait(client);
    if (late !== undefined) return late;
    const event = this.eventOf(client, request, entry, nameOf(client), this.nowMs);
    if (entry?.isExec && transaction) {
      const names = new Set(event.names);
      for (const queued of transaction.queue) names.add(queued.entry.fullName);
      event.names = [...names];
      event.keys = [...new Set(shortenedKeys(this.queuedKeys(client)))];
    }
    this.latestOf.set(client, this.add(event, client));
    if (transport === null) return event;
    const tap = this.taps.get(client) ?? new ReplyTap(transport, stats.netOutputBytes);
    this.taps.set(client, tap);
    tap.expect(event, this.outputOffset(client));
    return event;
  }

  ran(client: Client, entry: CommandEntry | undefined): void {
    const row = this.latestOf.get(client);
    if (row === undefined) return;
    const { event } = row;
    if (client.waiting !== null || client.paused) {
      const { waitedMs, ...request } = event;
      row.event = { ...request, isWaiting: true, hasWritten: false };
      this.waits.set(client, { row, late: event });
      return;
    }
    const isQueued = client.transaction !== null && entry?.isWrite === true;
    // A client that is still blocked runs a long command.
    event.hasWritten =
      isQueued || client.blocked || this.dirty.command !== this.server.context.effects.dirty;
    this.unsent.push({ client, end: this.outputOffset(client) });
  }

  performs(call: Call, client: Client, entry: CommandEntry): void {
    const { ledger } = this;
    const within =
      client.origin !== client ? 'script' : ledger.frames.length > 0 ? 'transaction' : '';
    ledger.begin(call.db, () => this.actOf(client.origin, call.request, entry, within));
    if (runsScript(entry.fullName) || entry.fullName === 'watch') return;
    let count = 0;
    for (const { flags, index } of findKeys(entry.command, call) ?? []) {
      if (count++ === MAX_READ_KEYS) break;
      if (!flags.includes('not_key'))
        ledger.name(call.buffer, call.start(index), call.end(index), flags);
    }
  }

  performed(client: Client): void {
    this.ledger.end(this.latestOf.has(client.origin));
  }

  /** Null for what the server does by itself, such as loading data. */
  private actOf(
    client: Client,
    request: Request,
    entry: CommandEntry,
    within: Act['within'],
  ): Act | null {
    const { isPrimary, transport } = client;
    if (!transport || transport instanceof InternalClient) return null;
    const { cutBytes, words } = shortenedRequest(request, MAX_ACT_BYTES);
    this.hidePasswords(words, request, entry, cutBytes > 0);
    const name = isPrimary ? 'the primary' : transport.isWebSocket ? 'the console' : nameOf(client);
    return { client: name, peer: transport.remoteAddress, words, cutBytes, within };
  }

  /** The reply gets its own row, after whatever has caused it. */
  private endWait(client: Client): RecordedCommand | undefined {
    const wait = this.waits.get(client);
    if (wait === undefined) return undefined;
    this.waits.delete(client);
    const { late, row } = wait;
    const { nowMs } = this;
    Object.assign(late, {
      atMs: nowMs,
      hasWritten: false,
      waitedMs: Math.max(0, nowMs - late.atMs),
    });
    const added = this.add(late, client);
    row.lastOrder = added.order;
    this.latestOf.set(client, added);
    return late;
  }

  failed(client: Client, error: Refusal, request?: Request): void {
    this.endWait(client);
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
    if (this.endWait(client)) this.unsent.push({ client, end: this.outputOffset(client) });
  }

  scriptCalled(client: Client, request: Request, reply: Uint8Array): void {
    const caller = this.latestOf.get(client.origin);
    if (caller !== undefined) this.addCall(caller, client, request, reply, 'script');
  }

  pushed(client: Client, message: Uint8Array): void {
    if (!this.taps.has(client)) return;
    const receiver = { client: nameOf(client), db: client.db.id };
    this.add(
      { kind: 'message', atMs: this.nowMs, keys: [], ...receiver, ...shortenedReply(message) },
      client,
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
    const { dirty } = this.server.context.effects;
    event.hasWritten = origin === 'script' && dirty !== this.dirty.call;
    this.dirty.call = dirty;
    const call = this.log.addCall(caller, Object.assign(event, shortenedReply(reply)));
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
    this.log.keepError(request, event.keys, count === 1);
  }

  private entryOf(request: Request): CommandEntry | undefined {
    return request.argc === 0 ? undefined : this.server.commands.resolve(request);
  }

  private *queuedKeys({ transaction }: Client): Generator<Uint8Array> {
    for (const { entry, request } of transaction?.queue ?? []) yield* this.keysOf(request, entry);
  }

  private eventOf(
    { db, id }: Client,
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
      clientId: id,
      hasWritten: true,
    };
  }

  /** Also hides the arguments that MONITOR leaves out. @param isCut - Whether a password may be incomplete. */
  private hidePasswords(
    words: string[],
    request: Request,
    entry: CommandEntry | undefined,
    isCut = false,
  ): void {
    const [indexes, secret] = [passwordsIn(words), entry && secretArguments(entry, request)];
    if (indexes.length === 0 && !secret) return;
    for (const password of isCut ? [] : secretsOfRequest(words, indexes))
      if (this.passwords.size < MAX_PASSWORDS) this.passwords.add(password);
    for (const i of words.keys()) if (secret?.has(i)) words[i] = REDACTED;
    for (const i of indexes) words[i] = REDACTED;
  }
}

function nameOf({ id, identity }: Client): string {
  return identity.name || (id === INTERNAL_CLIENT_ID ? TEST_CLIENT : `client ${id}`);
}
