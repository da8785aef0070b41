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

/**
 * The keys of a request in the order of the key specs; null when the request is malformed. They come one by one, as there
 * may be millions.
 */
export function findKeys(command: Command, call: RequestArguments): Iterable<FoundKey> | null {
  const specs = command.spec.keys ?? [];
  if (command.findKeys) {
    const found = command.findKeys(call);
    return found && withFlags(found, specs[0]?.flags ?? []);
  }
  const { request } = call;
  const ranges =
    rangesOf(specs, request, parseSafeInteger) ??
    // The command refuses a number of keys such as `1x`. Until then its keys are known, but not what is done with them.
    rangesOf(specs, request, parseLeadingDigits)?.map((range) => ({ ...range, flags: [] }));
  return ranges ? keysIn(ranges) : null;
}

function* withFlags(
  keys: Iterable<number | FoundKey>,
  flags: readonly KeyFlag[],
): Generator<FoundKey> {
  for (const key of keys) yield typeof key === 'number' ? { index: key, flags } : key;
}

interface KeyRange extends ArgumentRange {
  readonly step: number;
  readonly flags: readonly KeyFlag[];
}

function* keysIn(ranges: readonly KeyRange[]): Generator<FoundKey> {
  for (const { first, flags, last, step } of ranges) {
    for (let index = first; index <= last; index += step) yield { index, flags };
  }
}

type IntegerParser = (bytes: Uint8Array, start: number, end: number) => number;

/** Returns null when the keys of a spec would be outside the request. */
function rangesOf(
  specs: readonly KeySpec[],
  request: Request,
  parse: IntegerParser,
): KeyRange[] | null {
  const ranges: KeyRange[] = [];
  for (const spec of specs) {
    const { find, flags } = spec;
    const begin = beginOf(spec, request);
    if (begin === 0 || find === 'unknown') continue;
    const range = rangeOf(find, request, begin, parse);
    if (range === null || range.last >= request.argc) return null;
    ranges.push({ first: range.first, last: range.last, step: find.step, flags });
  }
  return ranges;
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
