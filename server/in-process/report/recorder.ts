/** Records what happens at a server, for its report: requests with their replies, expiries, faults and restarts. */
import Denque from 'denque';
import type { CommandEvent, NoteEvent } from '../../../console/data/setup.js';
import { SystemClock } from '../../../datatypes/clock.js';
import type { KeyspaceObserver } from '../../../datatypes/keyspace/observer.js';
import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import { passwordsIn } from '../../../protocol/passwords.js';
import type { Request } from '../../../protocol/request.js';
import { type Client, INTERNAL_CLIENT_ID } from '../../clients/state/client.js';
import { type SecretArguments, secretArguments } from '../../command-table/redaction.js';
import type { CommandEntry } from '../../command-table/table.js';
import { sentenceOf } from '../../context/rejections.js';
import type { Server } from '../../server.js';
import { MAX_PART_BYTES, ReplyTap } from './reply-tap.js';

export const MAX_EVENTS = 10_000;
export const REDACTED = '(redacted)';
/** The name of `server.call` in a report. */
export const TEST_CLIENT = 'test';

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export interface RecordedCommand extends Mutable<Omit<CommandEvent, 'node'>> {
  /** The commands whose results are in the reply, such as `config|get`: for EXEC, those of its queue. */
  readonly names: readonly string[];
}

export interface Recorded {
  /** In real time, which orders the events of several servers whose clock stands still. */
  readonly order: number;
  readonly event: RecordedCommand | Omit<NoteEvent, 'node'>;
}

export class Recorder {
  readonly events = new Denque<Recorded>();
  dropped = 0;
  startMs = 0;
  /** Set while the report reads the data, which may expire keys. */
  isPaused = false;
  private server: Server;
  private readonly realTime = new SystemClock({ keepsAlive: false });
  private readonly taps = new WeakMap<Client, ReplyTap>();
  /** The event of the request that is running. */
  private running: Recorded | null = null;

  constructor(server: Server) {
    this.server = server;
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
    this.events.clear();
    this.dropped = 0;
    this.startMs = this.nowMs;
  }

  get nowMs(): number {
    return Math.floor(this.server.context.clock.nowMicros() / 1000);
  }

  private observe(): void {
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
    const isDuring =
      this.server.clients.executing !== null && this.events.peekBack() === this.running;
    const running = isDuring ? this.events.pop() : undefined;
    const atMs = running?.event.atMs ?? this.nowMs;
    this.add({ kind: 'note', atMs, text, db, keys }, running?.order);
    if (running !== undefined) this.events.push(running);
  }

  private add(event: Recorded['event'], order = this.realTime.elapsedMs()): Recorded {
    const recorded = { order, event };
    this.events.push(recorded);
    for (; this.events.length > MAX_EVENTS; this.dropped++) this.events.shift();
    return recorded;
  }

  /** Call it before the request runs. */
  command(
    client: Client,
    request: Request,
    entry: CommandEntry | undefined,
    keys: readonly Uint8Array[],
  ): RecordedCommand {
    const { id, identity, output, stats, transaction, transport } = client;
    const ran = entry?.isExec ? (transaction?.queue ?? []) : [{ entry }];
    const event: RecordedCommand = {
      kind: 'command',
      atMs: this.nowMs,
      names: Array.from<{ entry: CommandEntry | undefined }, string>(
        ran,
        (one) => one.entry?.fullName ?? '',
      ).filter(Boolean),
      client: identity.name || (id === INTERNAL_CLIENT_ID ? TEST_CLIENT : `client ${id}`),
      db: client.db.id,
      ...wordsOf(request, entry && secretArguments(entry, request)),
      keys: keys.slice(0, MAX_KEYS).map(shortened),
      reply: '',
      cutReplyBytes: 0,
      fault: '',
    };
    this.running = this.add(event);
    if (transport === null) return event;
    const tap = this.taps.get(client) ?? new ReplyTap(transport, stats.netOutputBytes);
    this.taps.set(client, tap);
    const unsent =
      this.server.clients.reply.pendingBytes + output.unsentBytes - transport.unsentBytes;
    tap.expect(event, stats.netOutputBytes + unsent);
    return event;
  }
}

const MAX_KEYS = 20;

const shortened = (bytes: Uint8Array) => toLatin1(bytes, 0, Math.min(bytes.length, MAX_PART_BYTES));

/** @param secret - The arguments that MONITOR leaves out. */
function wordsOf(request: Request, secret: SecretArguments | null | undefined) {
  const words: string[] = [];
  let [room, cutBytes] = [MAX_PART_BYTES, 0];
  for (let i = 0; i < request.argc; i++) {
    const argument = request.argument(i);
    const kept = Math.max(0, Math.min(room, argument.length));
    if (room > 0) words.push(toLatin1(argument, 0, kept));
    cutBytes += argument.length - kept;
    room -= kept + 1;
  }
  const passwords = new Set(passwordsIn(words));
  for (const i of words.keys()) if (passwords.has(i) || secret?.has(i)) words[i] = REDACTED;
  return { words, cutBytes };
}
