/** The format of a module's type, made from what the module declares; and the data of modules that is in no key. */

import type * as Api from '../../api/module.js';
import type { AuxiliaryRequest, NoPromise } from '../../api/module.js';
import type { Call } from '../../datatypes/command/call.js';
import type { HeapGuard } from '../../datatypes/heap.js';
import { RenameHooks } from '../../datatypes/keys/rename-copy-move.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import type { Collection, CollectionClass } from '../../datatypes/store/collection.js';
import { Encoding, FIRST_MODULE_TYPE, type Type } from '../../datatypes/store/entry.js';
import { OutOfMemoryError } from '../../datatypes/store/page-reserve.js';
import type { IndexTerm } from '../../datatypes/store/records/term-index.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { isError } from '../../runtime/thrown.js';
import { finishDump } from '../rdb/dump-payload.js';
import {
  endModuleParts,
  ModuleReader,
  ModuleWriter,
  moduleTypeId,
  moduleTypeName,
  moduleTypeVersion,
  RDB_MODULE_2,
} from '../rdb/modules.js';
import { Opcode } from '../rdb/opcodes.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading } from '../rdb/reading.js';
import { RdbWriter } from '../rdb/writer.js';
import type { AofRequests } from './aof-requests.js';
import { Digest } from './digest.js';
import type { KeyMetadata, ValueFormat } from './format.js';

export interface ValueType<Value extends Collection = Collection>
  extends Pick<Api.ValueType, 'name' | 'version' | 'isListed'> {
  readonly collection: new (keyspace: Keyspace) => Value;
  save(value: Value, out: ModuleWriter): Generator<void, void>;
  load(keyspace: Keyspace, reader: ModuleReader, version: number): Value;
  rewrite?(value: Value, key: Uint8Array, out: AofRequests): Generator<void, void>;
  digest?(value: Value, into: ModuleDigest): NoPromise;
  freeze?(value: Value): Value;
  terms?(value: Value): Iterable<IndexTerm>;
  renamed?(call: Call): NoPromise;
}

/** The resumable form of `ValueType.load`. */
export type LoadSteps<Value extends Collection = Collection> = (
  keyspace: Keyspace,
  reader: ModuleReader,
  version: number,
) => Reading<Value>;

const REMEDY =
  'Load its module. --bundle has JSON, Bloom and Search, and --emulate redis has all built-in ones';

/** The steps of a `load` that has them: see `modules/incremental-load.ts`. */
export function loadStepsOf({ load }: ValueType): LoadSteps | undefined {
  return (load as { steps?: LoadSteps }).steps;
}

export interface AuxiliaryData extends Api.AuxiliaryData {
  save(out: ModuleWriter): NoPromise;
  load(reader: ModuleReader, version: number): NoPromise;
  readonly hints?: AuxiliaryHints;
}

/**
 * Derived data that saves work after a load. Each piece is an AUX field after the sections of the modules, which other
 * readers skip. Pieces are written while commands run, so they need not agree with the keys of the file.
 */
export interface AuxiliaryHints {
  /** Called when a snapshot begins. Each step is short, and gives a piece or null. They may never be run to their end. */
  write(): Iterable<Uint8Array | null>;
  /** The piece is valid during the call. It may be damaged, and its load may still fail. Must not throw. */
  read(piece: Uint8Array): void;
}

/** The name of a hint's AUX field is this, followed by that of the module's section. */
export const HINT_PREFIX = 'valkey-ts-hint:';

/** Loads an auxiliary section that was read earlier. Returns why it cannot be loaded; null if it was. */
export type AuxiliaryLoad = () => string | null;

/** Valkey: ValkeyModuleDigest. */
export class ModuleDigest implements Api.ModuleDigest {
  readonly total = new Digest();
  private sequence = new Digest();

  add(part: Uint8Array | number | bigint): void {
    this.sequence.mix(typeof part === 'object' ? part : latin1(String(part)));
  }

  endSequence(): void {
    this.total.xorDigest(this.sequence);
    this.sequence = new Digest();
  }
}

/** Values from this `Collection.size` on are written in parts. */
const FROZEN_FROM_SIZE = 256;
/** Says that a section follows the keys. Valkey: VALKEYMODULE_AUX_AFTER_RDB. */
const AFTER_KEYS = 2;

/** What the modules of one server have added: `keyspace.singleton(ModuleFormats)`. */
export class ModuleFormats {
  readonly auxiliaries = new Set<AuxiliaryData>();
  private kept: { sections: ReadonlyMap<string, Uint8Array>; requests: AuxiliaryRequest[] } | null =
    null;
  private readonly types: ValueType[] = [];
  private readonly formats: ValueFormat[] = [];

  /** Gives a type the next free code. */
  add(keyspace: Keyspace, type: ValueType): void {
    const code = (keyspace.typeNames.push(type.name) - 1) as Type;
    // The memory that collections are given is their keyspace.
    keyspace.collections.viewer(code, type.collection as CollectionClass<Collection>);
    keyspace.singleton(RenameHooks).byType[code] = type.renamed?.bind(type);
    if (type.isListed) keyspace.listedTypes |= 1 << code;
    keyspace.termsOfType[code] = type.terms?.bind(type);
    this.types.push(type);
    this.formats.push(formatOfModuleType(type, code));
  }

  /** Removes the types from this code on, of a module that could not be loaded after all. */
  removeFrom(keyspace: Keyspace, code: number): void {
    keyspace.typeNames.length = code;
    keyspace.listedTypes &= 2 ** code - 1;
    this.types.length = code - FIRST_MODULE_TYPE;
    this.formats.length = code - FIRST_MODULE_TYPE;
  }

  formatOf(code: Type): ValueFormat | undefined {
    return this.formats[code - FIRST_MODULE_TYPE];
  }

  /** Reads a value of any module. */
  *read(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Reading<Ref> {
    const id = reader.length64();
    if (reader.failed) return NONE;
    const name = moduleTypeName(id);
    const index = this.types.findIndex((type) => type.name === name);
    const type = this.types[index];
    if (type === undefined) return reader.refuse(noSuchModuleType(id));
    const parts = new ModuleReader(reader, keyspace.heap);
    const version = moduleTypeVersion(id);
    const steps = loadStepsOf(type);
    if (steps === undefined) yield* parts.waitFor(Infinity);
    let value: Collection;
    try {
      value = steps ? yield* steps(keyspace, parts, version) : type.load(keyspace, parts, version);
      yield* filling(value, expectEnd(parts));
    } catch (error) {
      return reader.refuse(unreadable(name, error));
    }
    const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
    const code = (FIRST_MODULE_TYPE + index) as Type;
    const shape = { type: code, encoding: Encoding.module, expireAtMs, access };
    return keyspace.entries.createExternal(key, keyStart, keyEnd, shape, value.head);
  }

  /** The auxiliary sections of all modules as they are now. */
  auxiliarySections(): Uint8Array {
    return Buffer.concat([...this.sectionsByName().values()]);
  }

  /** The auxiliary sections that are not empty. */
  sectionsByName(): ReadonlyMap<string, Uint8Array> {
    if (this.kept !== null) return this.kept.sections;
    const sections = new Map<string, Uint8Array>();
    for (const data of this.auxiliaries) {
      const out = new RdbWriter(null);
      const parts = new ModuleWriter(out);
      out.byte(Opcode.moduleAux);
      out.length(moduleTypeId(data.name, data.version));
      parts.unsigned(AFTER_KEYS);
      const emptySize = out.size;
      data.save(parts);
      if (out.size === emptySize) continue;
      endModuleParts(out);
      sections.set(data.name, out.finish());
    }
    return sections;
  }

  /** Returns the steps that write the hints for the sections as they are now. */
  hintSteps(out: RdbWriter): Generator<void, void>[] {
    return [...this.auxiliaries].flatMap(({ hints, name }) =>
      hints === undefined ? [] : [writeHints(HINT_PREFIX + name, hints.write(), out)],
    );
  }

  /** Returns false if no module knows an AUX field of this name. */
  readHint(fieldName: string, piece: Uint8Array): boolean {
    const hints = [...this.auxiliaries].find(({ name }) => HINT_PREFIX + name === fieldName)?.hints;
    hints?.read(piece);
    return hints !== undefined;
  }

  /** As `auxiliarySections`, in the form of requests. */
  auxiliaryRequests(): AuxiliaryRequest[] {
    return this.kept?.requests ?? [...this.auxiliaries].flatMap((data) => data.rewrite?.() ?? []);
  }

  /** The modules are about to free their data. A closed server keeps its keys for a restart, and so this too. */
  keepAuxiliaryData(): void {
    this.kept = { sections: this.sectionsByName(), requests: this.auxiliaryRequests() };
  }

  /**
   * Reads an auxiliary section. Returns why it cannot be loaded; null if it was, or if `reader` has failed.
   *
   * @param later - Gets the loading instead, while the server still has its old data.
   */
  *readAuxiliarySection(
    reader: RdbReader,
    heap: HeapGuard,
    later?: AuxiliaryLoad[],
  ): Reading<string | null> {
    const id = reader.length64();
    if (reader.failed) return null;
    const name = moduleTypeName(id);
    const data = [...this.auxiliaries].find((one) => one.name === name);
    if (data === undefined) {
      return `The RDB file contains AUX module data I can't load: no matching module '${name}'. ${REMEDY}`;
    }
    const parts = new ModuleReader(reader, heap);
    yield* parts.waitFor(Infinity);
    parts.copyStrings();
    const load = () => {
      try {
        parts.unsigned();
        data.load(parts, moduleTypeVersion(id));
        return null;
      } catch (error) {
        return unreadable(name, error);
      }
    };
    if (later === undefined) return load();
    later.push(load);
    return null;
  }
}

/** Pieces are not compressed, because a reader fails on a damaged compressed string. */
function* writeHints(
  fieldName: string,
  pieces: Iterable<Uint8Array | null>,
  out: RdbWriter,
): Generator<void, void> {
  for (const piece of pieces) {
    if (piece !== null) {
      out.byte(Opcode.aux);
      out.string(latin1(fieldName));
      out.length(piece.length);
      out.raw(piece);
    }
    yield;
  }
}

function* expectEnd(parts: ModuleReader): Reading<void> {
  if (yield* parts.waitFor(1))
    throw new RangeError('the value has more parts than the module read');
}

function noSuchModuleType(id: bigint): string {
  return `The RDB file contains module data I can't load: no matching module type '${moduleTypeName(id)}'. ${REMEDY}`;
}

/** Running out of memory is no fault of the data, so that error is thrown on. */
function unreadable(name: string, cause: unknown): string {
  if (cause instanceof OutOfMemoryError) throw cause;
  return `Module data of type '${name}' cannot be loaded: ${isError(cause) ? cause.message : String(cause)}`;
}

function formatOfModuleType(type: ValueType, code: Type): ValueFormat {
  const id = moduleTypeId(type.name, type.version);
  const open = (keyspace: Keyspace, ref: Ref) =>
    keyspace.collections.open(code, keyspace.entries.value(ref));

  function* save(value: Collection, out: RdbWriter): Generator<void, void> {
    out.length(id);
    yield* type.save(value, new ModuleWriter(out));
    endModuleParts(out);
  }

  function* rewrite(value: Collection, key: Uint8Array, out: AofRequests): Generator<void, void> {
    if (type.rewrite !== undefined) return yield* type.rewrite(value, key, out);
    const payload = new RdbWriter(null);
    payload.byte(RDB_MODULE_2);
    yield* save(value, payload);
    out.request('RESTORE', key, '0', finishDump(payload));
  }

  function frozenCopy(keyspace: Keyspace, ref: Ref): Collection | null {
    const value = open(keyspace, ref);
    if (value.size < FROZEN_FROM_SIZE) return null;
    return type.freeze?.(value) ?? value.duplicate();
  }

  return {
    type: code,
    valkeyType: 5,
    rdb: {
      typeOf: () => RDB_MODULE_2,
      write: (keyspace, ref, out) => finish(save(open(keyspace, ref), out)),
      freeze(keyspace, ref) {
        const copy = frozenCopy(keyspace, ref);
        if (copy === null) return null;
        let parts: Generator<void, void> | null = null;
        return {
          writeSome(out) {
            parts ??= save(copy, out);
            return parts.next().done === true;
          },
          release: () => keyspace.releaseCollection(code, copy.head),
        };
      },
    },
    // All modules share one type byte: see `ModuleFormats.read`.
    readers: [],
    aof: {
      write: (keyspace, ref, key, out) => finish(rewrite(open(keyspace, ref), key, out)),
      freeze(keyspace, ref) {
        const copy = frozenCopy(keyspace, ref);
        if (copy === null) return null;
        return {
          parts: (key, out) => rewrite(copy, key, out),
          release: () => keyspace.releaseCollection(code, copy.head),
        };
      },
    },
    digest(keyspace, ref, into) {
      const digest = new ModuleDigest();
      if (type.digest !== undefined) type.digest(open(keyspace, ref), digest);
      else {
        const saved = new RdbWriter(null);
        finish(save(open(keyspace, ref), saved));
        digest.add(saved.finish());
        digest.endSequence();
      }
      into.xorDigest(digest.total);
    },
  };
}

function finish(parts: Generator<void, void>): void {
  while (!parts.next().done);
}
