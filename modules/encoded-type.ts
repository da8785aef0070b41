/**
 * A data type whose values are stored as encoded bytes, so that the module does not have to manage arena memory.
 * Saving, replication, COPY, eviction and defragmentation work automatically.
 */

import type { EncodedTypeOptions } from '../api/module.js';
import type { Call } from '../datatypes/command/call.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { NONE } from '../datatypes/store/arena.js';
import { Collection } from '../datatypes/store/collection.js';
import type { ValueType } from '../persistence/values/module.js';
import { copied } from '../protocol/bytes/byte-views.js';
import { Misuse, withoutPromise } from '../protocol/misuse.js';
import { isBytes } from '../runtime/checks.js';
import { addValue, readValue, typeCode } from './values.js';

export interface EncodedType<T> extends ValueType {
  get(call: Call, i: number): T | undefined;
  set(call: Call, i: number, value: T): void;
}

/** The head has the reference count, the length, and the bytes. */
const CONTENTS_AT = 8;

class EncodedValue extends Collection {
  readonly size = 1;
  private readonly keyspace: Keyspace;
  private length = 0;

  constructor(keyspace: Keyspace) {
    super(keyspace.arena, 1);
    this.keyspace = keyspace;
  }

  /** A view of the arena. */
  get contents(): Uint8Array {
    const start = ((this.head & 0xffff) << 4) + CONTENTS_AT;
    return (this.arena.bytes[this.head >>> 16] as Uint8Array).subarray(start, start + this.length);
  }

  /** Allocates a value with these bytes, and opens it. */
  fill(bytes: Uint8Array): this {
    const head = this.arena.allocate(CONTENTS_AT + bytes.length);
    (this.arena.words[head >>> 16] as Int32Array)[((head & 0xffff) << 2) + 1] = bytes.length;
    this.open(head).contents.set(bytes);
    return this;
  }

  protected openState(words: Int32Array, at: number): void {
    this.length = words[at] as number;
  }

  protected freeElements(): boolean {
    return true;
  }

  relocate(): Iterator<void> {
    return [].values();
  }

  duplicate(): EncodedValue {
    return new EncodedValue(this.keyspace).fill(this.contents);
  }

  bytes(): number {
    return 0;
  }
}

export function encodedType<T>(options: EncodedTypeOptions<T>): EncodedType<T> {
  const { name, version = 0 } = options;
  const decode = (bytes: Uint8Array, from: number) =>
    withoutPromise(`decode of ${name}`, options.decode(copied(bytes), from));
  const store = (keyspace: Keyspace, value: T) => {
    const encoded = withoutPromise(`encode of ${name}`, options.encode(value));
    const bytes = typeof encoded === 'string' ? Buffer.from(encoded) : encoded;
    if (!isBytes(bytes)) throw new Misuse(`encode of ${name} must return text or bytes`);
    return new EncodedValue(keyspace).fill(bytes);
  };
  const type: ValueType<EncodedValue> = {
    name,
    version,
    collection: EncodedValue,
    *save(value, out) {
      out.string(value.contents);
      yield;
    },
    load(keyspace, reader, from) {
      if (from > version) throw new RangeError(`its version ${from} is newer than the module's`);
      const bytes = reader.string();
      const value = decode(bytes, from);
      return from === version ? new EncodedValue(keyspace).fill(bytes) : store(keyspace, value);
    },
  };
  return {
    ...type,
    get(call, i) {
      const value = readValue(call, i, type);
      return value === null ? undefined : decode(value.contents, version);
    },
    set(call, i, value) {
      const { keyspace } = call;
      const { entries } = keyspace;
      const code = typeCode(keyspace, type);
      const ref = call.write(i);
      const next = store(keyspace, value);
      if (ref === NONE || entries.type(ref) !== code) return addValue(call, i, type, next);
      keyspace.releaseCollection(code, entries.value(ref));
      entries.setValue(ref, next.head);
    },
  };
}
