/** Tells modules of changed keys: each key once, when the command, transaction or script that changed it has ended. */
import type { Database } from '../../datatypes/keyspace/database.js';
import type { ModuleState } from '../../modules/module.js';
import { latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import type { ServerContext } from '../context/context.js';
import type { KeyListener } from '../context/key-changes.js';

export class KeyEvents implements KeyListener {
  private readonly context: ServerContext;
  private readonly states = new Set<ModuleState>();
  private readonly changed = new Map<Database, Set<string>>();

  constructor(context: ServerContext) {
    this.context = context;
  }

  /** Listens only while a module wants it, as a listener makes every write slower. */
  add(state: ModuleState): void {
    if (!state.keyChanged && !state.flushed && !state.swapped) return;
    if (this.states.size === 0) this.context.effects.addKeyListener(this);
    this.states.add(state);
  }

  remove(state: ModuleState): void {
    if (this.states.delete(state) && this.states.size === 0) {
      this.context.effects.removeKeyListener(this);
    }
  }

  keyChanged(database: Database, key: Uint8Array): void {
    const keys = this.changed.get(database) ?? new Set();
    this.changed.set(database, keys.add(toLatin1(key, 0, key.length)));
    this.context.effects.notifyAtUnitEnd();
  }

  flushed(databases: readonly Database[]): void {
    for (const database of databases) this.changed.delete(database);
    this.tell((state) => state.flushed?.(databases));
  }

  /** Keys that were changed before are now in the other database. */
  swapped(one: Database, other: Database): void {
    const { changed } = this;
    const [ofOne = new Set<string>(), ofOther = new Set<string>()] = [
      changed.get(one),
      changed.get(other),
    ];
    changed.set(one, ofOther).set(other, ofOne);
    this.tell((state) => state.swapped?.(one, other));
  }

  allKeysChanged(): void {
    const { databases, entries } = this.context.keyspace;
    if (this.states.size === 0) return;
    for (const database of databases) {
      database.keys.forEach((entry) => {
        this.keyChanged(database, entries.key(entry));
      });
    }
  }

  report(): void {
    if (this.changed.size === 0) return;
    // A module that looks at a key may find it expired, which adds to the map.
    for (const [database, keys] of this.changed) {
      this.changed.delete(database);
      for (const key of keys) this.tell((state) => state.keyChanged?.(database, latin1(key)));
    }
  }

  private tell(call: (state: ModuleState) => void): void {
    for (const state of this.states) this.context.attempt('in a module', () => call(state));
  }
}
