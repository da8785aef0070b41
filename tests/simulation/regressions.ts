/**
 * Puts faults back that once lost data, to show that the simulation finds them. Each function changes the server's
 * classes, and returns what undoes that.
 */
import { FieldTable } from '../../datatypes/store/encodings/field-table.js';
import { STAMPS } from '../../datatypes/store/entry.js';
import { Snapshot } from '../../persistence/snapshot.js';
import { Stamps } from '../../persistence/stamps.js';
import { DatasetGate } from '../../server/context/dataset-gate.js';
import { ServerEffects } from '../../server/context/effects.js';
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

export const REGRESSIONS: Readonly<Record<string, () => Undo>> = {
  'clients are served before the data is loaded': () =>
    replace(DatasetGate, () => ({
      get isLoading() {
        return this.load === 'blocking';
      },
    })),

  'a full sync replaces the data during the final save': () =>
    replace(DatasetGate, () => ({ stop() {} })),

  'a snapshot gets a stamp that entries still have': () =>
    both(
      replace(Stamps, () => ({
        take({ entries }) {
          entries.newStamp = (entries.newStamp + 1) % STAMPS;
          return entries.newStamp;
        },
      })),
      // Without the count of keys, too: only the files show the fault.
      replace(Snapshot, (original) => ({
        end() {
          for (const table of this.tables) table.written = table.owed;
          original.end.call(this);
        },
      })),
    ),

  'HSETEX propagates an HDEL without fields': () =>
    replace(ServerEffects, (original) => ({
      end(request, dirtyBefore) {
        const isHsetex = Buffer.from(request.argument(0)).toString().toLowerCase() === 'hsetex';
        const isEmpty = this.isReplaced && this.dirty > dirtyBefore && !this.hasPendingWrites;
        if (isHsetex && isEmpty) this.propagateAs(['HDEL', request.argument(1)]);
        original.end.call(this, request, dirtyBefore);
      },
    })),

  'COPY drops the fields that have expired by the clock of the replay': () => {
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

  'a failed propagation does not reach the replicas': () =>
    replace(Replication, () => ({ changeLost() {} })),
};
