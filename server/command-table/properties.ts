/** The properties of a command that the server tests for each request, worked out once from the command's spec. */
import type { Command } from '../../datatypes/command/command.js';
import type { ArgumentSpec } from '../../protocol/spec.js';
import type { Demands } from './demands.js';
import { onlyKeyOf } from './keys.js';

/** Commands that may harm the process: `enable-debug-command` or `enable-module-command` must allow them. */
const GUARDS = new Map<string, 'debug' | 'module'>([
  ['debug', 'debug'],
  ['module|load', 'module'],
  ['module|loadex', 'module'],
  ['module|unload', 'module'],
]);

/** Commands that a client with subscriptions may call in RESP2. */
const FOR_SUBSCRIBERS: ReadonlySet<string> = new Set([
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'],
  ...['ping', 'quit', 'reset'],
]);

/** Commands that run within a transaction instead of being queued: they end it, or the connection. */
const RUN_IN_MULTI: ReadonlySet<string> = new Set(['exec', 'discard', 'reset', 'quit']);

/** Commands without the flag `write` that may still be propagated: scripts may write, and PUBLISH goes to replicas. */
const MAY_REPLICATE: ReadonlySet<string> = new Set([
  ...['eval', 'evalsha', 'fcall', 'pfcount', 'publish', 'spublish'],
]);

/** Scripts that only read: the keys they read are noted for the commands that they call. */
const READ_ONLY_SCRIPTS: ReadonlySet<string> = new Set(['eval_ro', 'evalsha_ro', 'fcall_ro']);

/** Commands that run a script. The script may declare flags of its own. */
const RUN_SCRIPTS: ReadonlySet<string> = new Set([
  ...['eval', 'evalsha', 'eval_ro', 'evalsha_ro', 'fcall', 'fcall_ro'],
]);

/** The index of a command's first key, if it is the same in all requests; otherwise 0. */
function firstKeyOf({ spec }: Command): number {
  const [keys] = spec.keys ?? [];
  if (keys === undefined || keys.begin === 'unknown' || !('index' in keys.begin)) return 0;
  const { begin, find } = keys;
  return find !== 'unknown' && 'countAt' in find ? begin.index + find.first : begin.index;
}

/** The names of the words in a request without options. */
function requiredWords(args: readonly ArgumentSpec[] = []): string[] {
  return args.flatMap(({ arguments: inner, name, optional, token, type }) => {
    if (optional) return [];
    const words = type === 'block' ? requiredWords(inner) : [name];
    return token === undefined ? words : [token, ...words];
  });
}

function firstElementOf({ spec }: Command): number {
  if (spec.group !== 'hash' && spec.group !== 'set' && spec.group !== 'sorted_set') return 0;
  return 1 + requiredWords(spec.args).findIndex((name) => name === 'field' || name === 'member');
}

/** Whether the keys that a command reads are noted for clients that track. */
function isTracked({ spec }: Command): boolean {
  if (!spec.flags.includes('readonly') || spec.flags.includes('pubsub')) return false;
  return !READ_ONLY_SCRIPTS.has(spec.name);
}

export class CommandProperties implements Demands {
  readonly isWrite: boolean;
  readonly isDenyOom: boolean;
  readonly needsNoAuth: boolean;
  readonly runsWhileLoading: boolean;
  readonly runsWhileLoadingBeside: boolean;
  readonly runsWhileStale: boolean;
  readonly isRead: boolean;
  readonly isFast: boolean;
  /** Whether the command log may contain its calls. */
  readonly isLogged: boolean;
  readonly mayReplicate: boolean;
  /** Whether it runs a script or function. */
  readonly runsScript: boolean;
  /** Whether scripts must not call it. */
  readonly isNoScript: boolean;
  /** Whether it runs while a slow script is still running. */
  readonly isAllowBusy: boolean;
  /** Whether it is refused within a transaction. */
  readonly isNoMulti: boolean;
  /** Whether it runs at once within a transaction, instead of being queued. */
  readonly runsInMulti: boolean;
  readonly isExec: boolean;
  /** Whether it may read or write keys. */
  readonly touchesKeys: boolean;
  /** Whether MONITOR does not show it after it has run. Commands that run scripts are shown before. */
  readonly isHiddenFromMonitors: boolean;
  /** The setting that must allow it is `enable-<guard>-command`; null for most commands. */
  readonly guard: 'debug' | 'module' | null;
  private readonly arity: number;
  /** The index of its first key, if it is the same in all requests; otherwise 0. */
  readonly firstKey: number;
  /** The index of the first field or member that it looks up, in a request without options; 0 without any. */
  readonly firstElement: number;
  /** The index of its key, if all requests have a single one at the same place; otherwise 0. */
  readonly onlyKey: number;
  /** What it may do with that key: bits of `KeyAccess`. */
  readonly onlyKeyAccess: number;
  /** Whether it names Pub/Sub channels. */
  readonly usesChannels: boolean;
  /** Whether its duration depends only on the sizes of request and reply, and at most logarithmically on the data. */
  readonly isConstantTime: boolean;
  /** Works on keys in bounded time, never blocks, and changes no state that the gate looks at: it may skip the gate. */
  readonly takesFastPath: boolean;
  /** Whether client-side caching remembers the keys that it reads. */
  readonly isTracked: boolean;
  /** Whether it always sends exactly one reply before the next command runs. */
  readonly repliesImmediately: boolean;
  /** Whether a client with subscriptions may call it in RESP2. */
  readonly runsWhileSubscribed: boolean;

  constructor(command: Command) {
    const { spec } = command;
    this.arity = spec.arity;
    this.isWrite = spec.flags.includes('write');
    this.isDenyOom = spec.flags.includes('denyoom');
    this.needsNoAuth = spec.flags.includes('no_auth');
    this.runsWhileLoading = spec.flags.includes('loading');
    this.runsWhileLoadingBeside = !spec.flags.includes('no_async_loading');
    this.runsWhileStale = spec.flags.includes('stale');
    this.isRead = spec.flags.includes('readonly');
    this.isFast = spec.flags.includes('fast');
    this.isLogged = !spec.flags.includes('skip_commandlog');
    this.mayReplicate = this.isWrite || MAY_REPLICATE.has(spec.name);
    this.runsScript = RUN_SCRIPTS.has(spec.name);
    this.isNoScript = spec.flags.includes('noscript');
    this.isAllowBusy = spec.flags.includes('allow_busy');
    this.isNoMulti = spec.flags.includes('no_multi');
    this.runsInMulti = RUN_IN_MULTI.has(spec.name);
    this.isExec = spec.name === 'exec';
    this.touchesKeys = this.mayReplicate || this.isRead;
    this.isHiddenFromMonitors = spec.flags.includes('admin') || spec.flags.includes('skip_monitor');
    this.firstKey = firstKeyOf(command);
    this.firstElement = firstElementOf(command);
    const onlyKey = onlyKeyOf(command);
    this.onlyKey = onlyKey?.index ?? 0;
    this.onlyKeyAccess = onlyKey?.access ?? 0;
    this.usesChannels = spec.flags.includes('pubsub');
    this.isTracked = isTracked(command);
    this.runsWhileSubscribed = FOR_SUBSCRIBERS.has(spec.name);
    this.isConstantTime = this.touchesKeys && (this.isFast || spec.complexity.startsWith('O(1)'));
    this.guard = GUARDS.get(spec.name) ?? null;
    const isSingle = !spec.flags.includes('blocking') && !command.subcommands;
    this.takesFastPath = isSingle && this.isConstantTime && !this.isNoMulti;
    this.repliesImmediately = isSingle && !this.isNoScript && !this.runsScript;
  }

  /** @param argc - Number of arguments, including the command's name. */
  arityFits(argc: number): boolean {
    return this.arity >= 0 ? argc === this.arity : argc >= -this.arity;
  }
}
