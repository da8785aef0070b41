/**
 * The plain cases of instructions: those that call no metamethod and meet no mistake of the script. The interpreter and
 * translations try these first. When one says that the case is not plain, it has had no effect, and the instruction is
 * run by operators.ts.
 *
 * Functions that allocate may throw "not enough memory", so `frame.pc` must be saved before them.
 */
import type { Instruction } from './code.js';
import type { Machine } from './machine.js';
import { formatNumber } from './numbers.js';
import { findMetamethod, LONG_STRING } from './operators.js';
import { Bytes } from './sizes.js';
import { Table } from './table.js';
import type { LuaValue } from './values.js';

/** The result of an instruction; null when the case is not plain. */
export type Plain = LuaValue | null;

/** Longest plain chain of tables that are each other's `__index`. */
const PLAIN_CHAIN = 8;

/** `object[key]` for a key that the instruction looks up again and again, so that it caches the key's node. */
export function getField(machine: Machine, object: LuaValue, key: LuaValue, i: Instruction): Plain {
  if (object instanceof Table) {
    const value = cachedValue(object, key, i);
    if (value !== undefined || object.metatable === null) return value;
  }
  return inherited(machine, object, key, i);
}

/** `object[key]`. */
export function getIndex(machine: Machine, object: LuaValue, key: LuaValue): Plain {
  if (object instanceof Table) {
    const value = object.get(key);
    if (value !== undefined || object.metatable === null) return value;
  }
  return inherited(machine, object, key, null);
}

function cachedValue(table: Table, key: LuaValue, i: Instruction): LuaValue {
  const { node } = i;
  if (node < table.keys.length && table.keys[node] === key) return table.values[node];
  const found = table.find(key);
  if (found < 0) return undefined;
  i.node = found;
  return table.values[found];
}

/** Looks for a key that an object lacks in the tables that `__index` names: methods, and the globals of functions. */
function inherited(
  machine: Machine,
  object: LuaValue,
  key: LuaValue,
  i: Instruction | null,
): Plain {
  let heir = object;
  for (let links = 0; links < PLAIN_CHAIN; links++) {
    const parent = findMetamethod(machine, heir, '__index');
    if (parent === undefined && heir instanceof Table) return undefined;
    if (!(parent instanceof Table)) return null;
    const value = i === null ? parent.get(key) : cachedValue(parent, key, i);
    if (value !== undefined) return value;
    heir = parent;
  }
  return null;
}

/** `object[i.kb] = value`, with the key's node cached. @returns Whether the case was plain. */
export function setField(
  machine: Machine,
  object: LuaValue,
  value: LuaValue,
  i: Instruction,
): boolean {
  if (!isPlainTarget(object)) return false;
  const { node } = i;
  if (node < object.keys.length && object.keys[node] === i.kb) object.values[node] = value;
  else setUncached(machine, object, value, i);
  return true;
}

function setUncached(machine: Machine, table: Table, value: LuaValue, i: Instruction): void {
  const node = table.find(i.kb);
  if (node >= 0) {
    i.node = node;
    table.values[node] = value;
    return;
  }
  machine.allocate(Bytes.key);
  table.set(i.kb, value);
}

/** `object[key] = value`. @returns Whether the case was plain. */
export function setIndex(
  machine: Machine,
  object: LuaValue,
  key: LuaValue,
  value: LuaValue,
): boolean {
  if (!isPlainTarget(object)) return false;
  if (object.hasSlot(key)) {
    object.array[key as number] = value;
    return true;
  }
  if (key === undefined || Number.isNaN(key)) return false;
  machine.allocate(typeof key === 'number' ? Bytes.slot : Bytes.key);
  object.set(key, value);
  return true;
}

function isPlainTarget(object: LuaValue): object is Table {
  if (!(object instanceof Table) || object.readonly) return false;
  return object.metatable === null || object.metatable.getString('__newindex') === undefined;
}

/** `#value`. */
export function getLength(value: LuaValue): Plain {
  if (typeof value === 'string') return value.length;
  return value instanceof Table ? value.border() : null;
}

/** `x .. y`. */
export function join(machine: Machine, x: LuaValue, y: LuaValue): Plain {
  const tail = typeof y === 'number' ? formatNumber(y) : y;
  if (typeof x !== 'string' || typeof tail !== 'string') return null;
  if (x.length + tail.length >= LONG_STRING) return null;
  machine.allocate(Bytes.string + x.length + tail.length);
  return x + tail;
}

/** Whether two values that are not the same may still be equal, by a metamethod. */
export function mayBeEqual(x: LuaValue, y: LuaValue): boolean {
  if (typeof x !== 'object' || typeof y !== 'object') return false;
  return !(x instanceof Table) || x.metatable !== null;
}
