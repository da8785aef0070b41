/** Copies the data of a server to another one in the same process, in RDB format. */
import { RdbLoader } from '../../persistence/rdb-load.js';
import { Snapshot } from '../../persistence/snapshot.js';
import type { ServerContext } from '../context/context.js';
import type { LoadingParts } from './loading.js';
import type { RdbSave } from './rdb-save.js';

interface Source {
  readonly context: ServerContext;
  readonly rdbSave: RdbSave;
}

interface Target {
  readonly context: ServerContext;
  readonly scripts: LoadingParts['scripts'];
}

/** Copies the keys, functions and indexes into an empty server. @internal */
export function copyData(copy: Target, { context, rdbSave }: Source): void {
  const { config, keyspace } = context;
  const chunks: Uint8Array[] = [];
  const snapshot = new Snapshot(
    {
      keyspace,
      sink: { write: (bytes) => chunks.push(bytes), isFull: false },
      facts: rdbSave.facts(false),
      checksum: false,
      keyDelayUsec: () => 0,
    },
    false,
  );
  snapshot.finish();
  const loader = new RdbLoader({
    keyspace: copy.context.keyspace,
    listener: {
      started() {},
      auxField() {},
      functionLibrary: (code) => copy.scripts.functions.loadFromFile(code, false),
      emptyKey() {},
      noChecksum() {},
    },
    relaxed: config.values.rdbVersionCheck === 'relaxed',
    verifiesChecksum: false,
    dropsExpired: false,
    replaces: false,
    namesKeys: false,
  });
  loader.bytesLeft = chunks.reduce((sum, { length }) => sum + length, 0);
  for (const chunk of chunks) take(loader, chunk);
}

function take(loader: RdbLoader, chunk: Uint8Array): void {
  for (let at = 0; at < chunk.length; ) {
    const room = loader.room();
    const part = chunk.subarray(at, at + room.length);
    room.set(part);
    loader.take(part.length);
    at += part.length;
  }
}
