/**
 * The specification of a command: what COMMAND and COMMAND DOCS reply, ACL categories, arity, and where its keys are.
 */
import type { Refusal } from './refusals/refusal.js';
import type { Change } from './versions.js';

export type CommandGroup =
  | 'string'
  | 'generic'
  | 'connection'
  | 'server'
  | 'list'
  | 'set'
  | 'sorted_set'
  | 'hash'
  | 'stream'
  | 'pathhash'
  | 'bitmap'
  | 'hyperloglog'
  | 'geo'
  | 'transactions'
  | 'pubsub'
  | 'scripting'
  | 'cluster'
  | 'sentinel'
  | 'module';

export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'pubsub'
  | 'noscript'
  | 'blocking'
  | 'loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_commandlog'
  | 'asking'
  | 'fast'
  | 'no_auth'
  | 'may_replicate'
  | 'no_mandatory_keys'
  | 'no_async_loading'
  | 'no_multi'
  | 'movablekeys'
  | 'allow_busy'
  | 'module'
  | 'sentinel';

export type KeyFlag =
  | 'RW'
  | 'RO'
  | 'OW'
  | 'RM'
  | 'access'
  | 'update'
  | 'insert'
  | 'delete'
  | 'not_key'
  | 'incomplete'
  | 'variable_flags';

/** Where the search for keys begins: at an argument, or after a keyword such as STREAMS. */
type BeginSearch =
  | { readonly index: number }
  | { readonly keyword: string; readonly from: number }
  | 'unknown';

/** Which of the following arguments are keys: a range, or the number given by the argument at `countAt`. */
export type FindKeys =
  | { readonly last: number; readonly step: number; readonly limit: number }
  | { readonly countAt: number; readonly first: number; readonly step: number }
  | 'unknown';

export interface KeySpec {
  readonly flags: readonly KeyFlag[];
  readonly begin: BeginSearch;
  readonly find: FindKeys;
  readonly notes?: string;
}

export type ArgumentType =
  | 'string'
  | 'integer'
  | 'double'
  | 'key'
  | 'pattern'
  | 'unix-time'
  | 'pure-token'
  | 'oneof'
  | 'block';

export interface ArgumentSpec {
  readonly name: string;
  readonly type: ArgumentType;
  readonly token?: string;
  readonly summary?: string;
  readonly since?: string;
  /** See `Versioned`. @internal */
  readonly actualSince?: string;
  /** See `Versioned`. @internal */
  readonly redisSince?: string;
  readonly deprecatedSince?: string;
  readonly keySpec?: number;
  readonly optional?: boolean;
  readonly multiple?: boolean;
  readonly multipleToken?: boolean;
  readonly displayText?: string;
  readonly arguments?: readonly ArgumentSpec[];
}

export interface CommandSpec {
  /**
   * The name, in lower case except for module commands. A subcommand is `container|subcommand`, such as `client|list`.
   */
  readonly name: string;
  readonly group: CommandGroup;
  /** The module that added the command. If set, `acl` lists all of its categories. */
  readonly module?: string;
  readonly since: string;
  /** See `Versioned`. @internal */
  readonly actualSince?: string;
  /** See `Versioned`. @internal */
  readonly redisSince?: string;
  /** The number of arguments, including the command name. A negative value means at least that many. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  /** ACL categories in addition to those implied by the group and flags, such as `keyspace` or `dangerous`. */
  readonly acl?: readonly string[];
  readonly tips?: readonly string[];
  readonly keys?: readonly KeySpec[];
  readonly args?: readonly ArgumentSpec[];
  readonly complexity: string;
  readonly summary: string;
  readonly deprecatedSince?: string;
  readonly replacedBy?: string;
  /** Only used between servers: COMMAND DOCS marks it `syscmd`. */
  readonly internal?: boolean;
  /** Changes by version. */
  readonly history?: readonly (readonly [since: string, change: string])[];
  /** The changes that a pinned version undoes. @internal */
  readonly changes?: readonly Change[];
  /** The error of older versions for an option that they lack. Default: a syntax error. @internal */
  readonly optionError?: Refusal;
}

/** A key at argument `index`, or every `step`th argument from there to `last` (negative: counted from the end). */
export function key(
  index: number,
  flags: readonly KeyFlag[],
  last = 0,
  step = 1,
  limit = 0,
): KeySpec {
  return { flags, begin: { index }, find: { last, step, limit } };
}

type Extras = Omit<Partial<ArgumentSpec>, 'name' | 'type' | 'arguments'>;

const OPTIONAL = { optional: true } as const;

function argument(type: ArgumentType) {
  return (name: string, extras: Extras = {}): ArgumentSpec => ({ name, type, ...extras });
}

export const text = argument('string');
export const integer = argument('integer');
export const double = argument('double');
export const pattern = argument('pattern');
export const unixTime = argument('unix-time');

/** A key argument. `keySpec` is the index in `CommandSpec.keys` of its key spec. */
export function keyArg(name = 'key', extras: Extras = {}): ArgumentSpec {
  return { name, type: 'key', keySpec: 0, ...extras };
}

/** A keyword, such as NX. */
export function word(
  token: string,
  extras: Extras & { readonly name?: string } = {},
): ArgumentSpec {
  return { type: 'pure-token', token, ...extras, name: extras.name ?? token.toLowerCase() };
}

export function oneOf(
  name: string,
  choices: readonly ArgumentSpec[],
  extras: Extras = {},
): ArgumentSpec {
  return { name, type: 'oneof', ...extras, arguments: choices };
}

export function block(
  name: string,
  parts: readonly ArgumentSpec[],
  extras: Extras = {},
): ArgumentSpec {
  return { name, type: 'block', ...extras, arguments: parts };
}

export function optional(spec: ArgumentSpec): ArgumentSpec {
  return { ...spec, ...OPTIONAL };
}

export function many(spec: ArgumentSpec): ArgumentSpec {
  return { ...spec, multiple: true };
}
