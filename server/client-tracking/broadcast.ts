/**
 * The BCAST mode of client-side caching: clients are sent all changed keys with a prefix, read or not.
 *
 * Changed keys are gathered during a round of the event loop, and sent in one message for each prefix. The prefixes
 * of a key are found by length: one look-up for each length that some prefix has.
 */
import type { Arena } from '../../datatypes/store/arena.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { type BytesHash, BytesMap } from '../../protocol/bytes/bytes-map.js';
import { compareBytes } from '../../protocol/bytes/compare.js';
import { TextMap } from '../../protocol/bytes/text-map.js';
import type { Client } from '../clients/state/client.js';
import type { Prefix } from '../clients/state/tracking-state.js';

/** Memory of a prefix with its first client, beside the bytes of the prefix. As measured. */
const PREFIX_BYTES = 660;

/** Sends keys that changed to a client. */
export type SendKeys = (client: Client, keys: readonly Uint8Array[]) => void;

export class TrackingBroadcast {
  /** How many keys are to be sent, counted for each of their prefixes. */
  pendingCount = 0;

  private readonly arena: Arena;
  private readonly prefixes: BytesMap<Prefix>;
  /** Prefixes of each length. */
  private readonly lengths = new Map<number, number>();
  /** Prefixes of keys that changed. */
  private touched = new Set<Prefix>();

  /** @param arena - Counts the memory. */
  constructor(arena: Arena, hash: BytesHash) {
    this.arena = arena;
    this.prefixes = new BytesMap(hash);
  }

  get prefixCount(): number {
    return this.prefixes.size;
  }

  /** Whether there are changed keys to be sent. */
  get isPending(): boolean {
    return this.touched.size > 0;
  }

  /** From now on, the client is sent changed keys that begin with `name`. */
  add(client: Client, name: Uint8Array): Prefix {
    let prefix = this.prefixes.get(name);
    if (prefix === undefined) {
      prefix = { name, clients: new Set(), changed: new TextMap() };
      this.prefixes.add(name, prefix);
      this.lengths.set(name.length, (this.lengths.get(name.length) ?? 0) + 1);
      this.arena.outsideBytes += PREFIX_BYTES + name.length;
    }
    prefix.clients.add(client);
    return prefix;
  }

  /** Takes back `add`. */
  remove(client: Client, prefix: Prefix): void {
    const { name, clients } = prefix;
    clients.delete(client);
    if (clients.size > 0) return;
    this.prefixes.delete(name);
    this.touched.delete(prefix);
    this.arena.outsideBytes -= PREFIX_BYTES + name.length;
    const left = (this.lengths.get(name.length) ?? 1) - 1;
    if (left > 0) this.lengths.set(name.length, left);
    else this.lengths.delete(name.length);
  }

  /** A key changed: `text` is the same as `key`, one character a byte. */
  note(key: Uint8Array, text: string, by: Client | null): void {
    for (const length of this.lengths.keys()) {
      if (length > key.length) continue;
      const prefix = this.prefixes.get(key, 0, length);
      if (prefix === undefined) continue;
      prefix.changed.set(text, by);
      this.touched.add(prefix);
      this.pendingCount++;
    }
  }

  /** Sends the keys that changed since the last time: by prefix, both in the order of their bytes. */
  sendAll(send: SendKeys): void {
    const prefixes = [...this.touched].sort((one, other) => compare(one.name, other.name));
    this.touched = new Set();
    this.pendingCount = 0;
    for (const prefix of prefixes) {
      const { changed } = prefix;
      prefix.changed = new TextMap();
      const names = [...changed.keys()].sort();
      const keys = names.map(latin1);
      for (const client of prefix.clients) {
        const noLoop = client.tracking?.noLoop === true;
        const sent = noLoop ? keys.filter((_, i) => changed.get(names[i] ?? '') !== client) : keys;
        if (sent.length > 0) send(client, sent);
      }
    }
  }
}

function compare(one: Uint8Array, other: Uint8Array): number {
  return compareBytes(one, 0, one.length, other, 0, other.length);
}
