/** Loads RDB files, when the server starts and for DEBUG RELOAD. Meanwhile most commands get the error LOADING. */

import type { Database } from '../../datatypes/keyspace/database.js';
import { type DiskFile, unlessMissing } from '../../persistence/disk.js';
import { RdbFile } from '../../persistence/rdb-file.js';
import {
  type LoadInspector,
  type LoadListener,
  RdbFailure,
  RdbLoader,
} from '../../persistence/rdb-load.js';
import { type AuxiliaryLoad, ModuleFormats } from '../../persistence/values/module.js';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { HEAP_FULL } from '../../protocol/refusals/common.js';
import { versionNumber } from '../../protocol/versions.js';
import { sleep } from '../../runtime/clock.js';
import { loopIterations } from '../../runtime/event-loop.js';
import { fileErrorText, pathOf, systemErrorText } from '../../runtime/strerror.js';
import { traceOf } from '../../runtime/thrown.js';
import { VERSION } from '../../runtime/version.js';
import type { Client } from '../clients/state/client.js';
import { persists } from '../config/config.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import type { LoadMode } from '../context/dataset-gate.js';
import type { ExpiryPolicy } from '../keyspace/expiry-policy.js';

/** The data cannot be loaded. The reason is in the log. */
export class LoadFailure extends Error {
  /** Whether the server can go on: the file is missing or of another kind, not damaged. */
  readonly isHarmless: boolean;

  constructor(isHarmless = true) {
    super('Cannot load the data: the log tells why');
    this.isHarmless = isHarmless;
  }
}

export interface LoadRules {
  /** Whether the databases are emptied first, once the file's signature and version are verified. */
  readonly empties: boolean;
  /** Whether existing keys are replaced. Otherwise a duplicate key is an error. */
  readonly replaces: boolean;
  /** Whether expired keys are skipped. */
  readonly dropsExpired: boolean;
  /** Whether the primary was told that it may leave out the checksum. */
  readonly mayLackChecksum?: boolean;
  /** `repl-diskless-load swapdb`: where the data goes, in place of the server's databases and function libraries. */
  readonly tempData?: LoadedData;
}

/** A dataset that is loaded while the server still has its old one. */
export interface LoadedData {
  readonly databases: readonly Database[];
  /** The source of each function library. */
  readonly functionLibraries: string[];
  readonly auxiliaryLoads: AuxiliaryLoad[];
}

/** Auxiliary fields of RDB files that this server does not use. */
const IGNORED_AUX_FIELDS = new Set(['redis-bits', 'lua']);
/** Maximum number of empty keys that are logged. */
const MAX_LOGGED_KEYS = 10;
/** How long a load runs before other clients get their replies. */
const LOAD_SLICE_MS = 2;
/** How much of an RDB file is loaded between two readings of the clock. */
const LOAD_STEP_BYTES = 32 * 1024;
/** Both are this many times larger while no client is connected, because short slices slow a load down. */
const UNWATCHED_FACTOR = 32;

export interface LoadingParts {
  readonly clients: { readonly executing: Client | null; readonly size: number };
  readonly expiryPolicy: Pick<ExpiryPolicy, 'hold'>;
  /** Constructed later; do not use in the constructor. */
  readonly modules: { reportKeyChanges(): void };
  /** Function libraries are part of the data. The methods return an error message, or null. */
  readonly scripts: {
    readonly functions: {
      loadFromFile(code: Uint8Array, replaces: boolean): string | null;
      replaceFromFile(sources: readonly string[]): string | null;
      flush(): void;
    };
  };
}

export class Loading {
  /** Whether no other client is served until the data is loaded, so that slow scripts need not be suspended. */
  blocksEventLoop = false;
  /** Set by `--check-rdb` and `--check-aof`. */
  inspector: LoadInspector | undefined;
  /** The client whose command runs the load, as DEBUG RELOAD does; otherwise null. */
  startedBy: Client | null = null;
  startedAtMs = 0;
  totalBytes = 0;
  loadedBytes = 0;
  /** Memory that the server which wrote the file was using, in bytes. */
  rdbUsedMemory = 0;
  /** When the file was written, in seconds since 1970; 0 if it does not say. */
  rdbCreatedAtSeconds = 0;
  /** The auxiliary fields `repl-stream-db`, `repl-id` and `repl-offset`: 0 and an empty ID if the file has none. */
  position = { database: 0, id: '', offset: 0 };
  /** Whether the last load has come far enough to delete the old data. */
  hasEmptied = false;
  /** Whether a Redis since 7.4 wrote the RDB of the last load. */
  isOfRedis = false;
  /**
   * The version of Valkey that wrote the RDB of the last load, as a `versionNumber`; 0 for Redis, and our own without an RDB. It
   * is a guess at who has run the requests that follow, because the server may have been upgraded since.
   */
  valkeyVersion = versionNumber(VERSION);
  /** Keys loaded and skipped by the last load. */
  keysLoaded = 0;
  keysExpired = 0;

  private readonly context: ServerContext;
  private readonly parts: LoadingParts;
  /** Incremented when a load ends. A load that finds it changed after a pause has been cancelled. */
  private generation = 0;
  /** Whether the server starts with this data. */
  private isStarting = false;
  /** The latest loader of the load in progress. */
  private loader: RdbLoader | null = null;
  /** On the scale of `Clock.elapsedMs`. */
  private sliceEndMs = 0;
  /** `startedAtMs` on the scale of `steadyNow`. */
  private loadingSinceMs = 0;

  constructor(context: ServerContext, parts: LoadingParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Estimated time until the data is loaded. */
  get secondsLeft(): number {
    const elapsed = Math.floor((this.context.steadyMs - this.loadingSinceMs) / 1000);
    if (this.loadedBytes === 0) return 1;
    return Math.floor((elapsed * (this.totalBytes - this.loadedBytes)) / this.loadedBytes);
  }

  get percent(): number {
    return this.totalBytes === 0 ? 0 : (this.loadedBytes / this.totalBytes) * 100;
  }

  /**
   * Loads the RDB file when the server starts. Resolves to whether there was one.
   *
   * @throws {LoadFailure}
   */
  async loadAtStart(): Promise<boolean> {
    const { clock, dataset, log } = this.context;
    if (dataset.phase === 'stopping') return false;
    const startMs = clock.elapsedMs();
    this.isStarting = true;
    // A replica keeps expired keys until its primary deletes them.
    const dropsExpired = !this.context.isReplica;
    const isLoaded = await this.load({ empties: false, replaces: false, dropsExpired });
    this.end();
    this.isStarting = false;
    const seconds = (clock.elapsedMs() - startMs) / 1000;
    if (isLoaded) log.notice(`DB loaded from disk: ${seconds.toFixed(3)} seconds`);
    return isLoaded;
  }

  /**
   * Loads the RDB file in slices, between which clients get LOADING. Resolves to whether there was one. The caller calls
   * `end`, in the same step in which it makes use of the data.
   *
   * @param endsServer - Whether the server ends when that fails.
   * @param file - It is closed at the end. Default: `dbfilename`.
   * @throws {LoadFailure}
   */
  async load(rules: LoadRules, endsServer = true, file = this.open()): Promise<boolean> {
    const { clock, config } = this.context;
    if (file === null) return false;
    try {
      const generation = this.begin(file.size);
      const source = new RdbFile(file, this.verifiesChecksums);
      const loader = this.makeLoader(rules, source);
      const interval = config.values.loadingProcessEventsIntervalBytes;
      let untilBytes = interval;
      let owedMs = 0;
      while (!loader.isDone) {
        const keys = loader.keysLoaded;
        source.feed(
          loader,
          Math.min(this.stepBytes, Math.max(1024, untilBytes - loader.bytesTaken)),
        );
        this.loadedBytes = source.offset;
        owedMs += this.delayMs(loader.keysLoaded - keys);
        if (loader.bytesTaken < untilBytes && (loader.isDone || !this.isSliceOver)) continue;
        untilBytes = loader.bytesTaken + interval;
        await this.pause(generation, owedMs);
        if (owedMs >= 1) owedMs = 0;
        clock.refresh();
      }
      this.summarize(loader, source);
    } catch (error) {
      throw error instanceof LoadFailure ? error : this.failure(error, endsServer);
    } finally {
      file.close();
    }
    return true;
  }

  /** Lets the event loop run between two slices. @throws {LoadFailure} When the load was cancelled meanwhile. */
  async pause(generation: number, ms: number): Promise<void> {
    await (ms >= 1 ? sleep(this.context.clock, ms) : loopIterations(1));
    if (generation !== this.generation) {
      if (this.context.isReplica)
        this.context.log.notice('Sync was cancelled while loading the DB');
      throw new LoadFailure(false);
    }
    this.beginSlice();
  }

  beginSlice(): void {
    this.sliceEndMs = this.context.clock.elapsedMs() + LOAD_SLICE_MS * this.sliceFactor;
  }

  get stepBytes(): number {
    return LOAD_STEP_BYTES * this.sliceFactor;
  }

  private get sliceFactor(): number {
    return this.parts.clients.size === 0 ? UNWATCHED_FACTOR : 1;
  }

  /** Whether the load should let the event loop run. */
  get isSliceOver(): boolean {
    return !this.blocksEventLoop && this.context.clock.elapsedMs() >= this.sliceEndMs;
  }

  /** Cancels a sliced load: it throws before its next slice, and changes nothing more. */
  cancel(): void {
    this.generation++;
    this.loader?.abandon();
    this.loader = null;
  }

  /** The number to give to `pause` for the load in progress. */
  get current(): number {
    return this.generation;
  }

  /** Loads the RDB file synchronously. @throws {LoadFailure} */
  loadNow(rules: LoadRules): void {
    const file = this.open();
    if (file === null) throw new LoadFailure();
    try {
      this.begin(file.size);
      const source = new RdbFile(file, this.verifiesChecksums);
      const loader = this.makeLoader(rules, source);
      while (!loader.isDone) source.feed(loader);
      this.summarize(loader, source);
    } catch (error) {
      throw this.failure(error, persists(this.context.config.values));
    } finally {
      file.close();
      this.end();
    }
  }

  /**
   * Called before data is loaded.
   *
   * @param totalBytes - Its size; 0 if it is not known.
   * @returns The number to give to `pause`.
   */
  begin(totalBytes: number, mode: LoadMode = 'blocking'): number {
    const { clock, dataset } = this.context;
    dataset.beginLoad(mode);
    this.beginSlice();
    this.startedBy = this.parts.clients.executing;
    this.hasEmptied = false;
    this.isOfRedis = false;
    this.valkeyVersion = versionNumber(VERSION);
    this.startedAtMs = clock.now();
    this.loadingSinceMs = this.context.steadyMs;
    this.totalBytes = totalBytes;
    this.position = { database: 0, id: '', offset: 0 };
    this.loadedBytes = 0;
    this.rdbUsedMemory = 0;
    this.rdbCreatedAtSeconds = 0;
    if (mode === 'blocking') this.parts.expiryPolicy.hold('loading', true);
    return this.generation;
  }

  /** Called after data is loaded, or loading has failed. */
  end(): void {
    this.cancel();
    this.startedBy = null;
    // Modules would take the last writes of an AOF for those of clients.
    this.parts.modules.reportKeyChanges();
    this.context.dataset.endLoad();
    this.parts.expiryPolicy.hold('loading', false);
    this.context.lifecycle.loadEnded();
  }

  /** Puts these function libraries in place of all others. Returns an error message, or null. */
  replaceFunctions(sources: readonly string[]): string | null {
    return this.parts.scripts.functions.replaceFromFile(sources);
  }

  /** Opens the RDB file. Returns null if there is none. @throws {LoadFailure} When it cannot be opened. */
  private open(): DiskFile | null {
    const { config, disk } = this.context;
    const { values } = config;
    try {
      return unlessMissing(() => disk.open(filePath(values, values.dbfilename), 'r'));
    } catch (error) {
      this.context.log.warning(
        `Fatal error: can't open the RDB file ${values.dbfilename} for reading: ${systemErrorText(error)}`,
      );
      this.context.log.warning('Fatal error loading the DB, check server logs. Exiting.');
      throw new LoadFailure();
    }
  }

  /** The pause after `keys` keys according to the setting `key-load-delay`. ms. */
  delayMs(keys: number): number {
    return (Math.max(0, this.context.config.values.keyLoadDelay) * keys) / 1000;
  }

  get verifiesChecksums(): boolean {
    return this.context.config.values.rdbchecksum && !this.context.keyspace.skipsChecksums;
  }

  /** @param source - Left out for what comes from a socket. */
  makeLoader(rules: LoadRules, source?: RdbFile): RdbLoader {
    const { config, keyspace } = this.context;
    const { rdbVersionCheck } = config.values;
    const loader = new RdbLoader({
      keyspace,
      ...(rules.tempData && {
        databases: rules.tempData.databases,
        auxiliaryLoads: rules.tempData.auxiliaryLoads,
      }),
      listener: this.listener(rules, Boolean(source?.codec)),
      inspector: this.inspector,
      relaxed: rdbVersionCheck === 'relaxed',
      verifiesChecksum: this.verifiesChecksums,
      dropsExpired: rules.dropsExpired,
      replaces: rules.replaces,
      namesKeys: !this.context.config.values.hideUserDataFromLog,
    });
    loader.bytesLeft = this.totalBytes || Infinity;
    this.loader = loader;
    return loader;
  }

  private listener(rules: LoadRules, isCompressed: boolean): LoadListener {
    const { config, effects, keyspace, lifecycle, log } = this.context;
    const { functions } = this.parts.scripts;
    const { tempData } = rules;
    let emptyKeys = 0;
    return {
      started: (isOfRedis) => {
        this.isOfRedis = isOfRedis;
        if (rules.empties || tempData !== undefined) lifecycle.beforeRdbLoaded();
        if (!rules.empties) return;
        log.notice('RDB signature and version check passed. Flushing old data');
        this.hasEmptied = true;
        this.empty();
      },
      auxField: (name, value) => {
        if (!keyspace.singleton(ModuleFormats).readHint(name, value))
          this.handleAuxField(name, toLatin1(value, 0, value.length));
      },
      functionLibrary: (code) => {
        if (tempData === undefined) return functions.loadFromFile(code, rules.replaces);
        tempData.functionLibraries.push(toLatin1(code, 0, code.length));
        return null;
      },
      importedSlots: (slots) => lifecycle.slotImportLoaded(slots),
      // Replicas still have what is dropped here.
      expiredKey: (database, key) => effects.propagateBefore(database, ['UNLINK', key]),
      expiredFields: (database, key, fields) =>
        effects.propagateBefore(database, ['HDEL', key, ...fields]),
      emptyKey: (key) => {
        if (++emptyKeys > MAX_LOGGED_KEYS) return;
        const shown = config.values.hideUserDataFromLog ? '' : `: ${toLatin1(key, 0, key.length)}`;
        log.notice(`rdbLoadObject skipping empty key${shown}`);
      },
      noChecksum: () => {
        // A compressed file has the checksum in its frame.
        if (isCompressed) return;
        const outcome = rules.mayLackChecksum
          ? 'skipped checksum for this transfer'
          : 'no check performed.';
        log.notice(`RDB file was saved with checksum disabled: ${outcome}`);
      },
    };
  }

  /** Deletes all data and function libraries. */
  empty(): void {
    const { config, effects, keyspace } = this.context;
    effects.flushed(keyspace.databases, 0);
    for (const database of keyspace.databases) {
      if (this.context.isReplica && config.values.replicaLazyFlush) database.clearLater();
      else database.clear();
    }
    this.parts.scripts.functions.flush();
  }

  private handleAuxField(name: string, value: string): void {
    const { clock, lifecycle, log } = this.context;
    if (name.startsWith('%')) log.notice(`RDB '${name}': ${value}`);
    else if (name === 'valkey-ver') {
      this.valkeyVersion = versionNumber(value);
      log.notice(`Loading RDB produced by Valkey version ${value}`);
    } else if (name === 'redis-ver') {
      this.valkeyVersion = 0;
      log.notice(`Loading RDB produced by Redis version ${value}`);
    } else if (name === 'ctime') {
      this.rdbCreatedAtSeconds = Number(value);
      const age = Math.floor(clock.now() / 1000) - Number(value);
      log.notice(`RDB age ${Math.max(0, age)} seconds`);
    } else if (name === 'used-mem') {
      this.rdbUsedMemory = Number(value);
      log.notice(`RDB memory usage when created ${(Number(value) / 2 ** 20).toFixed(2)} Mb`);
    } else if (name === 'aof-preamble') {
      if (Number(value) > 0) log.notice('RDB has an AOF tail');
    } else if (name === 'aof-base') {
      if (Number(value) > 0) log.notice('RDB is base AOF');
    } else if (name === 'repl-stream-db') this.position.database = Number(value);
    else if (name === 'repl-id') this.position.id = value;
    else if (name === 'repl-offset') {
      this.position.offset = Number(value);
      if (this.isStarting) lifecycle.positionLoaded(this.position);
    } else if (name === 'cluster-slot-states') {
      if (!this.isStarting) lifecycle.openSlotsLoaded(value);
    } else if (!IGNORED_AUX_FIELDS.has(name)) log.debug(`Unrecognized RDB AUX field: '${name}'`);
  }

  /** Stores and logs the number of keys loaded. */
  summarize(loader: RdbLoader, source?: RdbFile): void {
    if (source?.codec) {
      const unverified = this.verifiesChecksums ? 'it has no checksum' : 'no checksum is verified';
      const checksum = source.isVerified ? 'its checksum is right' : unverified;
      this.context.log.notice(
        `Logical RDB CRC64 skipped for streaming-compressed input. The file is compressed with ${source.codec}; ${checksum}.`,
      );
    }
    const { keysLoaded, keysExpired, emptyKeys, expiredHashes } = loader;
    const empty = emptyKeys > 0 ? `, empty keys skipped: ${emptyKeys}` : '';
    this.context.log.notice(
      `Done loading RDB, keys loaded: ${keysLoaded}, keys expired: ${keysExpired}${empty}, all fields expired hashes: ${expiredHashes}.`,
    );
    this.keysLoaded = keysLoaded;
    this.keysExpired = keysExpired;
  }

  /**
   * Logs the error of a load, and returns the `LoadFailure` to throw.
   *
   * @param endsServer - Whether the log says that the server ends.
   */
  failure(error: unknown, endsServer = true): LoadFailure {
    const { log } = this.context;
    if (pathOf(error) !== undefined) {
      log.warning(`Can't read ${fileErrorText(error)}`);
      return new LoadFailure(false);
    }
    if (!(error instanceof RdbFailure)) {
      log.warning(
        error === HEAP_FULL
          ? 'The data does not fit in the JavaScript heap. Raise --max-old-space-size.'
          : `Unexpected error loading the DB: ${traceOf(error)}`,
      );
      return new LoadFailure(false);
    }
    if (error.isTruncated) {
      log.warning('Short read or OOM loading DB. Unrecoverable error, aborting now.');
    }
    for (const line of error.message.split('\n')) log.warning(line);
    if (!endsServer) return new LoadFailure(error.isIncompatible);
    log.warning(
      error.isIncompatible
        ? 'Fatal error loading the DB, check server logs. Exiting.'
        : 'Terminating server after rdb file reading failure.',
    );
    return new LoadFailure(error.isIncompatible);
  }
}
