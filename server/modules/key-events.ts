/** Tells modules of changed keys: each key once, when the command, transaction or script that changed it has ended. */

import type { Database } from '../../datatypes/keyspace/database.js';
import type { ModuleState } from '../../modules/definition.js';
import { latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import { TextSet } from '../../protocol/bytes/text-map.js';
import { PackedRequests } from '../../protocol/packed-requests.js';
import { Request } from '../../protocol/request.js';
import type { ServerContext } from '../context/context.js';
import type { DatabaseListener, KeyListener } from '../context/key-changes.js';

/**
 * The most changed keys of one unit that stay on V8's heap. A key that changes again after it has left is reported
 * twice.
 */
const MAX_IN_SET = 10_000;

class ChangedKeys {
  private readonly recent = new TextSet();
  /** The keys are the arguments of these requests. */
  private earlier: PackedRequests | null = null;
  /** The recent keys of which only the expire time has changed. */
  private retimed: TextSet | null = null;

  add(key: Uint8Array, isRetimed: boolean): void {
    const name = toLatin1(key, 0, key.length);
    if (!isRetimed) this.retimed?.delete(name);
    else if (!this.recent.has(name)) this.retimed = (this.retimed ?? new TextSet()).add(name);
    if (this.recent.add(name).size < MAX_IN_SET) return;
    this.earlier ??= new PackedRequests();
    this.earlier.push(Request.of(Array.from(this.recent, latin1)));
    this.recent.clear();
    this.retimed = null;
  }

  forEach(visit: (key: Uint8Array, isRetimed?: boolean) => void): void {
    for (const { request } of this.earlier ?? []) {
      for (let i = 0; i < request.argc; i++) visit(request.argument(i));
    }
    for (const key of this.recent) visit(latin1(key), this.retimed?.has(key));
  }
}

export class KeyEvents implements DatabaseListener {
  private readonly context: ServerContext;
  private readonly states = new Set<ModuleState>();
  private readonly changed = new Map<Database, ChangedKeys>();
  private listener: KeyListener | null = null;

  constructor(context: ServerContext) {
    this.context = context;
    context.effects.addDatabaseListener(this);
  }

  add(state: ModuleState): void {
    if (!state.keyChanged && !state.flushed && !state.swapped) return;
    this.states.add(state);
    if (state.keyChanged && !state.watches) this.listen();
  }

  /** Begins only when a module wants it, as a listener makes every write slower. */
  listen(): void {
    if (this.listener !== null) return;
    this.listener = {
      keyChanged: (database, key) => this.note(database, key, false),
      keyRetimed: (database, key) => this.note(database, key, true),
    };
    this.context.effects.addKeyListener(this.listener);
  }

  remove(state: ModuleState): void {
    if (!this.states.delete(state) || this.states.size > 0 || this.listener === null) return;
    this.context.effects.removeKeyListener(this.listener);
    this.listener = null;
  }

  private note(database: Database, key: Uint8Array, isRetimed: boolean): void {
    if (!this.isWatched(database, key)) return;
    this.changed.getOrInsertComputed(database, newChangedKeys).add(key, isRetimed);
    this.context.effects.notifyAtUnitEnd();
  }

  private isWatched(database: Database, key: Uint8Array): boolean {
    for (const state of this.states)
      if (state.keyChanged && (state.watches?.(database, key) ?? true)) return true;
    return false;
  }

  flushed(databases: readonly Database[]): void {
    for (const database of databases) this.changed.delete(database);
    this.tell((state) => state.flushed?.(databases));
  }

  /** Keys that were changed before are now in the other database. */
  swapped(one: Database, other: Database): void {
    const { changed } = this;
    const [ofOne = new ChangedKeys(), ofOther = new ChangedKeys()] = [
      changed.get(one),
      changed.get(other),
    ];
    changed.set(one, ofOther).set(other, ofOne);
    this.tell((state) => state.swapped?.(one, other));
  }

  allKeysChanged(): void {
    const { databases, entries } = this.context.keyspace;
    if (this.listener === null) return;
    for (const database of databases) {
      database.keys.forEach((entry) => {
        this.note(database, entries.key(entry), false);
      });
    }
  }

  report(): void {
    if (this.changed.size === 0) return;
    // A module that looks at a key may find it expired, which adds to the map.
    for (const [database, keys] of this.changed) {
      this.changed.delete(database);
      keys.forEach((key, isRetimed) => {
        this.tell((state) =>
          isRetimed && state.keyRetimed
            ? state.keyRetimed(database, key)
            : state.keyChanged?.(database, key),
        );
      });
    }
  }

  private tell(call: (state: ModuleState) => void): void {
    for (const state of this.states) this.context.attempt('in a module', () => call(state));
  }
}

const newChangedKeys = () => new ChangedKeys();
