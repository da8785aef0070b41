/**
 * Puts faults back that once lost data, to show that the simulation finds them. Each function changes the server's
 * classes, and returns what undoes that.
 */

import { Arena } from '../../datatypes/store/arena.js';
import { FieldTable } from '../../datatypes/store/encodings/field-table.js';
import { CanonicalReader } from '../../modules/search/index/create.js';
import { Registry } from '../../modules/search/index/registry.js';
import { schemaWords } from '../../modules/search/index/schema.js';
import { parseStoredDefinition } from '../../modules/search/redis/create.js';
import { Snapshot } from '../../persistence/snapshot.js';
import { DatasetGate } from '../../server/context/dataset-gate.js';
import { ServerEffects } from '../../server/context/effects.js';
import { PrimaryLink } from '../../server/replication/replica/primary-link.js';
import { Replication } from '../../server/replication/replication.js';

type Undo = () => void;

/** Replaces members of a class. A method gets the original as `original`. */
function replace({ prototype }, make: (original) => object): Undo {
  const original = Object.getOwnPropertyDescriptors(prototype);
  const members = make(Object.create(null, original));
  Object.defineProperties(prototype, Object.getOwnPropertyDescriptors(members));
  return () => Object.defineProperties(prototype, original);
}

function both(...undos: Undo[]): Undo {
  return () => {
    for (const undo of undos) undo();
  };
}

interface Regression {
  readonly when: string;
  /** A seed that shows it. The search begins there, and goes on if the steps have changed. */
  readonly seed: number;
  putBack(): Undo;
}

export const REGRESSIONS: readonly Regression[] = [
  {
    when: 'a block that is shared does not count its second owner',
    seed: 1,
    putBack: () => replace(Arena, () => ({ retain() {} })),
  },
  {
    when: 'clients are served before the data is loaded',
    seed: 2,
    putBack: () =>
      replace(DatasetGate, () => ({
        get isLoading() {
          return this.load === 'blocking';
        },
      })),
  },
  {
    when: 'a full sync replaces the data during the final save',
    seed: 7,
    putBack: () => replace(DatasetGate, () => ({ stop() {} })),
  },
  {
    when: 'a snapshot takes over the marks of an aborted one',
    seed: 7,
    putBack: () =>
      replace(Snapshot, (original) => ({
        abandon() {
          if (!this.done) this.keyspace.leftMarks = this.marked;
          original.abandon.call(this);
        },
        installGuard() {
          this.marked = this.keyspace.leftMarks ?? this.marked;
          original.installGuard.call(this);
        },
        // Without the count of keys, too: only the files show the fault.
        end() {
          for (const table of this.tables) table.written = table.owed;
          original.end.call(this);
        },
      })),
  },
  {
    when: 'HSETEX propagates an HDEL without fields',
    seed: 1,
    putBack: () =>
      replace(ServerEffects, (original) => ({
        end(request, dirtyBefore) {
          const isHsetex = Buffer.from(request.argument(0)).toString().toLowerCase() === 'hsetex';
          const isEmpty = this.isReplaced && this.dirty > dirtyBefore && !this.hasPendingWrites;
          if (isHsetex && isEmpty) this.propagateAs(['HDEL', request.argument(1)]);
          original.end.call(this, request, dirtyBefore);
        },
      })),
  },
  {
    when: 'COPY drops the fields that have expired by the clock of the replay',
    seed: 27,
    putBack: () => {
      // A table has no clock, so the one of the command that runs stands in.
      let nowMs = 0;
      return both(
        replace(ServerEffects, (original) => ({
          begin(database) {
            nowMs = this.lifecycle.server.context.clock.now();
            original.begin.call(this, database);
          },
        })),
        replace(FieldTable, (original) => ({
          addCopy(hash, from, ref) {
            const atMs = from.expireAtMs(ref);
            if (atMs < 0 || atMs >= nowMs) original.addCopy.call(this, hash, from, ref);
          },
        })),
      );
    },
  },
  {
    when: 'a failed propagation does not reach the replicas',
    seed: 42,
    putBack: () => replace(Replication, () => ({ changeLost() {} })),
  },
  {
    when: 'a replica goes on after a command that it lacks',
    seed: 17,
    putBack: () =>
      replace(PrimaryLink, (original) => ({
        writeFailed(detail) {
          if (!detail.endsWith('is unknown')) original.writeFailed.call(this, detail);
        },
      })),
  },
  {
    when: 'the name of a field of an index is read as an option of the field before',
    seed: 35,
    putBack: () =>
      both(
        replace(CanonicalReader, () => ({ isAtField: false })),
        // RDB files were loaded by way of the words too.
        replace(Registry, (original) => ({
          create(database, schema, isLoaded) {
            const read = isLoaded ? parseStoredDefinition(schemaWords(schema)) : schema;
            return original.create.call(this, database, read, isLoaded);
          },
        })),
      ),
  },
];
