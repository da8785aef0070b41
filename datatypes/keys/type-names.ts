/** The names of types in TYPE and SCAN. */
import type { Call } from '../command/call.js';
import type { Ref } from '../store/arena.js';

/** Redis' names of types, by those that are stored. */
const REDIS_NAMES: ReadonlyMap<string, string> = new Map([
  ['bloomfltr', 'MBbloom--'],
  ['ts-series', 'TSDB-TYPE'],
  ['cf-filter', 'MBbloomCF'],
  ['count-min', 'CMSk-TYPE'],
  ['topk-list', 'TopK-TYPE'],
  ['td-digest', 'TDIS-TYPE'],
]);

/** The name of an entry's type, as the client knows it. */
export function typeNameOf(call: Call, ref: Ref): string {
  const { entries, typeNames } = call.keyspace;
  const name = typeNames[entries.type(ref)] as string;
  return call.speaksRedis ? (REDIS_NAMES.get(name) ?? name) : name;
}

/** The name that is stored for a type that has this one in Redis, in any case. Other names stay as they are. */
export function storedTypeName(name: string): string {
  const lower = name.toLowerCase();
  return [...REDIS_NAMES].find(([, other]) => other.toLowerCase() === lower)?.[0] ?? name;
}
