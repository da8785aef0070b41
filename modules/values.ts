/** Finds and stores the values of a module's type under the keys of a request. */
import type { Call } from '../datatypes/command/call.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../datatypes/store/arena.js';
import type { Collection } from '../datatypes/store/collection.js';
import { Encoding, type Type } from '../datatypes/store/entry.js';
import type { ValueType } from '../persistence/values/module.js';
import { WRONG_TYPE } from '../protocol/refusals/common.js';

/** The code of a type in this keyspace. It depends on the order in which modules were loaded. */
export function typeCode(keyspace: Keyspace, { name }: Pick<ValueType, 'name'>): Type {
  const code = keyspace.typeNames.indexOf(name);
  if (code < 0) throw new Error(`Cannot use the type ${name}: no module lists it in its types`);
  return code as Type;
}

/** The value of the key in argument `i`, or null if there is none. @throws {Refusal} WRONGTYPE. */
export function readValue<T extends Collection>(
  call: Call,
  i: number,
  type: ValueType<T>,
): T | null {
  return valueIn(call.keyspace, call.read(i), type);
}

/** As `readValue`, for a command that will change the value. A snapshot in progress takes the old one first. */
export function writeValue<T extends Collection>(
  call: Call,
  i: number,
  type: ValueType<T>,
): T | null {
  return valueIn(call.keyspace, call.write(i), type);
}

function valueIn<T extends Collection>(keyspace: Keyspace, ref: Ref, type: ValueType<T>): T | null {
  if (ref === NONE) return null;
  if (keyspace.entries.type(ref) !== typeCode(keyspace, type)) throw WRONG_TYPE;
  return new type.collection(keyspace).open(keyspace.entries.value(ref));
}

/** Sets the key in argument `i` to a new value, which the key owns from now on. The old value and TTL are dropped. */
export function addValue<T extends Collection>(
  call: Call,
  i: number,
  type: ValueType<T>,
  value: T,
): void {
  const { buffer, db, keyspace } = call;
  const previous = call.write(i);
  const code = typeCode(keyspace, type);
  db.addCollection(buffer, call.start(i), call.end(i), code, Encoding.module, value.head, previous);
}
