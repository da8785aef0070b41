/**
 * Finds the keys among the arguments of a request, with flags such as RO and RW: from the command's key specs, or by
 * its own `findKeys` if the specs are not enough. COMMAND GETKEYS replies with them.
 */
import type { RequestArguments } from '../../datatypes/command/arguments.js';
import type { Command, FoundKey } from '../../datatypes/command/command.js';
import { equalsIgnoreCase, toLatin1 } from '../../protocol/bytes/bytes.js';
import { parseSafeInteger } from '../../protocol/bytes/numbers.js';
import type { Request } from '../../protocol/request.js';
import type { FindKeys, KeyFlag, KeySpec } from '../../protocol/spec.js';

/** Characters of an argument that is read as a number of keys. */
const MAX_COUNT_BYTES = 64;

/** What a command does with the value of a key, one bit each. */
export const KeyAccess = { read: 1, write: 2 } as const;

/** The bits of `KeyAccess` that the flags of a key stand for; 0 when its value is not used, as by EXISTS. */
export function accessOf(flags: readonly KeyFlag[]): number {
  const writes = flags.includes('insert') || flags.includes('delete') || flags.includes('update');
  return (flags.includes('access') ? KeyAccess.read : 0) | (writes ? KeyAccess.write : 0);
}

/** The key of a command that has one, at the same place in all requests; null for other commands. */
export function onlyKeyOf({
  spec,
}: Command): { readonly index: number; readonly access: number } | null {
  const [keys, ...others] = spec.keys ?? [];
  if (keys === undefined || others.length > 0 || keys.flags.includes('not_key')) return null;
  const { begin, find, flags } = keys;
  if (begin === 'unknown' || !('index' in begin)) return null;
  if (find === 'unknown' || !('last' in find) || find.last !== 0) return null;
  return { index: begin.index, access: accessOf(flags) };
}

/** Whether requests of this command can contain keys. */
export function mayHaveKeys(command: Command): boolean {
  return command.findKeys !== undefined || command.spec.keys !== undefined;
}

/** The keys of a request in the order of the key specs; null when the request is malformed. */
export function findKeys(command: Command, call: RequestArguments): readonly FoundKey[] | null {
  const specs = command.spec.keys ?? [];
  if (command.findKeys) {
    const flags = specs[0]?.flags ?? [];
    const found = command.findKeys(call);
    if (found === null) return null;
    return found.map((key) => (typeof key === 'number' ? { index: key, flags } : key));
  }
  const { request } = call;
  const found = keysOfSpecs(specs, request, parseSafeInteger);
  if (found !== null) return found;
  // The command refuses a number of keys such as `1x`. Until then its keys are known, but not what is done with them.
  return keysOfSpecs(specs, request, parseLeadingDigits)?.map(withoutFlags) ?? null;
}

type IntegerParser = (bytes: Uint8Array, start: number, end: number) => number;

function keysOfSpecs(
  specs: readonly KeySpec[],
  request: Request,
  parse: IntegerParser,
): readonly FoundKey[] | null {
  const keys: FoundKey[] = [];
  for (const spec of specs) {
    if (!addKeysOf(spec, request, parse, keys)) return null;
  }
  return keys;
}

function withoutFlags({ index }: FoundKey): FoundKey {
  return { index, flags: [] };
}

/** Adds the keys of one spec. Returns false when they would be outside the request. */
function addKeysOf(
  spec: KeySpec,
  request: Request,
  parse: IntegerParser,
  keys: FoundKey[],
): boolean {
  const begin = beginOf(spec, request);
  if (begin === 0) return true;
  const { find } = spec;
  if (find === 'unknown') return true;
  const range = rangeOf(find, request, begin, parse);
  if (range === null || range.last >= request.argc) return false;
  for (let i = range.first; i <= range.last; i += find.step) {
    keys.push({ index: i, flags: spec.flags });
  }
  return true;
}

/** The argument at which the keys of a spec begin; 0 when this request does not have them. */
function beginOf({ begin }: KeySpec, request: Request): number {
  if (begin === 'unknown') return 0;
  if ('index' in begin) return begin.index;
  const step = begin.from > 0 ? 1 : -1;
  const word = begin.keyword.toLowerCase();
  const from = begin.from > 0 ? begin.from : request.argc + begin.from;
  // No keys can follow a keyword that is the last argument.
  for (let i = from; i > 0 && i < request.argc - (step > 0 ? 1 : 0); i += step) {
    const [start, end] = [request.starts[i] as number, request.ends[i] as number];
    if (equalsIgnoreCase(request.bytes, start, end, word)) return i + 1;
  }
  return 0;
}

/** Reads a number as C's atoi does: `+1` and `1x` are 1. */
function parseLeadingDigits(bytes: Uint8Array, start: number, end: number): number {
  return Number.parseInt(toLatin1(bytes, start, Math.min(end, start + MAX_COUNT_BYTES)), 10);
}

interface ArgumentRange {
  readonly first: number;
  readonly last: number;
}

function rangeOf(
  find: Exclude<FindKeys, 'unknown'>,
  request: Request,
  begin: number,
  parse: IntegerParser,
): ArgumentRange | null {
  const { argc } = request;
  if ('countAt' in find) {
    const at = begin + find.countAt;
    if (at >= argc) return null;
    const [start, end] = [request.starts[at] as number, request.ends[at] as number];
    const count = parse(request.bytes, start, end);
    if (!(count > 0)) return null;
    const first = begin + find.first;
    return { first, last: first + (count - 1) * find.step };
  }
  if (find.last >= 0) return { first: begin, last: begin + find.last };
  if (find.limit <= 1) return { first: begin, last: argc + find.last };
  return { first: begin, last: begin + Math.floor((argc - begin) / find.limit) + find.last };
}
