/** Facts about a command that are derived from its spec: ACL categories, sorted flags, first and last key. */
import type {
  CommandFlag,
  CommandGroup,
  CommandSpec,
  KeyFlag,
  KeySpec,
} from '../../protocol/spec.js';

/** Flags in the order of Valkey's COMMAND. */
const FLAGS: readonly CommandFlag[] = [
  'write',
  'readonly',
  'denyoom',
  'module',
  'admin',
  'pubsub',
  'noscript',
  'blocking',
  'loading',
  'stale',
  'skip_monitor',
  'skip_commandlog',
  'asking',
  'fast',
  'no_auth',
  'may_replicate',
  'sentinel',
  'no_mandatory_keys',
  'no_async_loading',
  'no_multi',
  'movablekeys',
  'allow_busy',
];

const KEY_FLAGS: readonly KeyFlag[] = [
  'RO',
  'RW',
  'OW',
  'RM',
  'access',
  'update',
  'insert',
  'delete',
  'not_key',
  'incomplete',
  'variable_flags',
];

/** The ACL categories of a server without modules, in the order of Valkey's COMMAND. */
export const ACL_CATEGORIES = [
  'keyspace',
  'read',
  'write',
  'set',
  'sortedset',
  'list',
  'hash',
  'string',
  'bitmap',
  'hyperloglog',
  'geo',
  'stream',
  'pubsub',
  'admin',
  'fast',
  'slow',
  'blocking',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
  'pathhash',
] as const;

/** @param argc - Number of arguments, including the command's name. */
export function arityFits(arity: number, argc: number): boolean {
  return arity >= 0 ? argc === arity : argc >= -arity;
}

export function orderedFlags(spec: CommandSpec): CommandFlag[] {
  return FLAGS.filter((flag) => spec.flags.includes(flag));
}

export function orderedKeyFlags(flags: readonly KeyFlag[]): KeyFlag[] {
  return KEY_FLAGS.filter((flag) => flags.includes(flag));
}

/** The commands of a group are in the ACL category of its name, if there is one. These two are named otherwise. */
const CATEGORY_OF_GROUP: Partial<Record<CommandGroup, string>> = {
  sorted_set: 'sortedset',
  transactions: 'transaction',
};

/** The ACL categories of a command without `@`: those in its spec, and those that follow from its group and flags. */
export function aclCategories(spec: CommandSpec): string[] {
  if (spec.module !== undefined) return [...(spec.acl ?? [])];
  const has = (flag: CommandFlag) => spec.flags.includes(flag);
  const found = new Set<string>(spec.acl);
  // Only containers such as CLIENT have no flags. They do nothing themselves, so their group adds no category.
  if (spec.flags.length > 0 && spec.group !== 'pubsub')
    found.add(CATEGORY_OF_GROUP[spec.group] ?? spec.group);
  if (has('write')) found.add('write');
  if (has('readonly') && spec.group !== 'scripting') found.add('read');
  if (has('admin')) found.add('admin').add('dangerous');
  if (has('pubsub')) found.add('pubsub');
  if (has('blocking')) found.add('blocking');
  found.add(has('fast') ? 'fast' : 'slow');
  return ACL_CATEGORIES.filter((category) => found.has(category));
}

/** The positions of keys in COMMAND's original format. A negative `last` counts from the end of the request. */
export interface KeyRange {
  readonly first: number;
  readonly last: number;
  readonly step: number;
}

const NO_KEYS: KeyRange = { first: 0, last: 0, step: 0 };

/** Reduces the key specs to one range: the first one with fixed positions, extended by those directly after it. */
export function keyRange(spec: CommandSpec): KeyRange {
  let range: KeyRange = NO_KEYS;
  for (const key of spec.keys ?? []) {
    const next = fixedRange(key);
    if (next === null) continue;
    if (range === NO_KEYS) range = next;
    else if (follows(range, next)) range = { ...range, last: next.last };
  }
  return range;
}

function follows(range: KeyRange, next: KeyRange): boolean {
  return range.step === 1 && next.step === 1 && range.last >= 0 && next.first === range.last + 1;
}

function fixedRange({ begin, find }: KeySpec): KeyRange | null {
  if (begin === 'unknown' || !('index' in begin)) return null;
  if (find === 'unknown' || !('last' in find) || find.limit > 1) return null;
  const last = find.last >= 0 ? begin.index + find.last : find.last;
  return { first: begin.index, last, step: find.step };
}
