/**
 * Client-side caching: clients that cache what they read get an invalidation message when a key changes.
 *
 * A client is sent each key that it read, once; or, in the BCAST mode, all keys with a prefix (`TrackingBroadcast`).
 * Messages go to the client itself in RESP3, or to the client that it names. Messages about what its own command
 * changed come after the command's reply.
 */
import type { Call } from '../../datatypes/command/call.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import { latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import { PushMessage } from '../../protocol/push.js';
import type { Clients } from '../clients/clients.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import { SortedNames } from '../clients/state/sorted-names.js';
import type { Prefix, TrackingOptions } from '../clients/state/tracking-state.js';
import { findKeys } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { KeyListener } from '../context/key-changes.js';
import type { PushQueue } from '../pubsub/push-queue.js';
import { TrackingBroadcast } from './broadcast.js';
import { KEY_BYTES, TrackingTable } from './table.js';

interface Invalidation {
  readonly client: Client;
  /** Null for all keys. */
  readonly key: Uint8Array | null;
}

export interface TrackingParts {
  readonly clients: Clients;
  readonly replies: Replies;
  readonly pushes: PushQueue;
}

const INVALIDATE = latin1('invalidate');
const MESSAGE = latin1('message');
const CHANNEL = latin1('__redis__:invalidate');
const BROKEN = latin1('tracking-redir-broken');
const NO_BYTES = new Uint8Array(0);
/**
 * The number of pending invalidations at which they are sent, without waiting for the end of the command or of the
 * iteration.
 */
const MAX_PENDING = 10_000;

export class Tracking implements KeyListener {
  readonly table: TrackingTable;
  readonly broadcast: TrackingBroadcast;

  private readonly context: ServerContext;
  private readonly clients: Clients;
  private readonly replies: Replies;
  private readonly pushes: PushQueue;
  private readonly trackers = new Set<Client>();
  /** Clients that may be in the table, also if they have turned tracking off since. */
  private readonly readers = new Set<Client>();
  private isListening = false;
  /** Messages that wait for the end of the command that changed the keys. */
  private pending: Invalidation[] = [];
  private readonly isGone = (id: number): boolean => this.clients.get(id) === undefined;

  constructor(context: ServerContext, { clients, replies, pushes }: TrackingParts) {
    this.context = context;
    this.clients = clients;
    this.replies = replies;
    this.pushes = pushes;
    const { arena, hash } = context.keyspace;
    this.table = new TrackingTable(arena);
    this.broadcast = new TrackingBroadcast(arena, (...bytes) => hash.hash(...bytes));
    context.cron.every('tracking', () => this.tick());
    clients.whenGone((client) => {
      this.disable(client);
      if (this.readers.delete(client)) this.table.readerGone();
    });
  }

  private tick(): void {
    this.limit();
    this.table.sweep(this.isGone);
    this.stopListening();
  }

  /** DEBUG SWEEP-TRACKING-TABLE. */
  sweepAll(): void {
    this.table.sweepAll(this.isGone);
  }

  /** Clients that track. */
  get clientCount(): number {
    return this.trackers.size;
  }

  /** Turns tracking on for a client, or changes its options. New prefixes are added to those that it has. */
  enable(client: Client, options: TrackingOptions, prefixes: readonly Uint8Array[]): void {
    const present = client.tracking?.prefixes ?? new SortedNames<Prefix>();
    const cachingChosen = client.tracking?.cachingChosen ?? false;
    client.tracking = { ...options, prefixes: present, isBroken: false, cachingChosen };
    this.trackers.add(client);
    if (!options.broadcasts) this.readers.add(client);
    const wanted = prefixes.length > 0 || !options.broadcasts ? prefixes : [NO_BYTES];
    for (const name of wanted) {
      if (present.find(name, 0, name.length) !== undefined) continue;
      present.add(this.broadcast.add(client, name));
    }
    if (this.isListening) return;
    this.isListening = true;
    this.context.effects.addKeyListener(this);
  }

  disable(client: Client): void {
    if (client.tracking === null) return;
    for (const prefix of client.tracking.prefixes) this.broadcast.remove(client, prefix);
    client.tracking = null;
    this.trackers.delete(client);
    this.stopListening();
  }

  /** Notes the keys that a client's command read: from now on they are in the client's cache. */
  remember(client: Client, call: Call, entry: CommandEntry): void {
    const { tracking } = client;
    if (tracking === null || tracking.broadcasts) return;
    const { cachingChosen, optIn, optOut } = tracking;
    if (optIn ? !cachingChosen : optOut && cachingChosen) return;
    const hasRoom = call.heap.mayRetain(KEY_BYTES * call.argc + call.request.spanBytes);
    for (const { flags, index } of findKeys(entry.command, call) ?? []) {
      if (flags.includes('not_key')) continue;
      // A key that there is no room to remember is invalidated right after the reply.
      if (hasRoom) this.table.add(call.text(index), client.id);
      else this.sendLater(client, copied(call.bytes(index)));
    }
  }

  keyChanged(_database: Database, key: Uint8Array, unasked: boolean): void {
    const text = toLatin1(key, 0, key.length);
    if (this.broadcast.prefixCount > 0) {
      this.broadcast.note(key, text, unasked ? null : this.clients.executing);
      if (this.broadcast.isPending) this.replies.flushSoon();
      if (this.broadcast.pendingCount >= MAX_PENDING) this.sendBroadcasts();
    }
    this.invalidate(key, text);
    if (this.trackers.size === 0) this.stopListening();
  }

  /** Drops keys from the table when there are more than `tracking-table-max-keys`, or than its share of the heap. */
  limit(): void {
    for (const key of this.table.keysOverLimit(this.context.config.values.trackingTableMaxKeys)) {
      this.invalidate(latin1(key), key);
    }
  }

  flushed(): void {
    for (const client of this.trackers) {
      if (client === this.clients.executing) this.sendLater(client, null);
      else this.send(client, null);
    }
    this.table.clear();
    this.stopListening();
  }

  /** The table does not tell databases apart, so everything is invalid. */
  swapped(): void {
    this.flushed();
  }

  unitEnded(): void {
    if (this.pending.length === 0) return;
    const { pending } = this;
    this.pending = [];
    for (const { client, key } of pending) this.send(client, key === null ? null : [key]);
  }

  /** Sends the messages of the BCAST mode. Called when a round of the event loop is over. */
  sendBroadcasts(): void {
    if (this.broadcast.isPending) {
      this.broadcast.sendAll((client, keys) => this.send(client, keys));
    }
  }

  /** Takes a key from the table, and sends it to the clients that read it. */
  private invalidate(key: Uint8Array, text: string): void {
    for (const id of this.table.remove(text)) {
      const client = this.clients.get(id);
      const tracking = client?.tracking ?? null;
      if (client === undefined || tracking === null || tracking.broadcasts) continue;
      if (client !== this.clients.executing) this.send(client, [key]);
      else if (!tracking.noLoop) this.sendLater(client, copied(key));
    }
  }

  private sendLater(client: Client, key: Uint8Array | null): void {
    this.pending.push({ client, key });
    this.context.effects.notifyAtUnitEnd();
    if (this.pending.length >= MAX_PENDING) this.unitEnded();
  }

  /** Sends an invalidation message for a client's cache. @param keys - Null for all keys. */
  private send(client: Client, keys: readonly Uint8Array[] | null): void {
    const { pushes } = this;
    const { tracking } = client;
    if (tracking === null) return;
    const { redirection } = tracking;
    const target = redirection === 0 ? client : this.clients.get(redirection);
    if (target === undefined) {
      tracking.isBroken = true;
      if (client.resp === 3) pushes.send(client, new PushMessage([BROKEN, redirection]));
      return;
    }
    // As in Valkey, "all keys" is a nil in the protocol of the client that tracks, not of the one that gets
    // it.
    const what = keys ?? { nilIn: client.resp };
    if (target.resp === 3) pushes.send(target, new PushMessage([INVALIDATE, what]));
    else if (redirection !== 0 && target.subscriptions !== null) {
      pushes.send(target, new PushMessage([MESSAGE, CHANNEL, what]));
    }
  }

  /** Stops listening to changes when no client tracks and no key is in the table. */
  private stopListening(): void {
    if (!this.isListening || this.trackers.size > 0 || this.table.keyCount > 0) return;
    this.isListening = false;
    this.context.effects.removeKeyListener(this);
  }
}
