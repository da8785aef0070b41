/**
 * The commands of a server, by name, and what the server knows of each. They are looked up from the bytes of a request,
 * without creating a string.
 */

import type { Command } from '../../datatypes/command/command.js';
import { ownText } from '../../protocol/bytes/byte-views.js';
import type { Request } from '../../protocol/request.js';
import type { ArgumentSpec } from '../../protocol/spec.js';
import { LatencyHistogram } from '../metrics/latency-histogram.js';
import type { Demands } from './demands.js';
import { ACL_CATEGORIES, aclCategories, arityFits } from './facts.js';
import { onlyKeyOf } from './keys.js';

export interface LackedNames {
  /** @param name - In lower case: `arset`, `ft.cursor|del` or `@array`. */
  has(name: string): boolean;
  /** A rule with such a name was accepted. */
  warnOf(rule: string): void;
}

const SERVER_GROUPS: readonly string[] = ['server', 'connection', 'cluster', 'sentinel'];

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
function isTracked({ runsScript, spec }: Command): boolean {
  if (!spec.flags.includes('readonly') || spec.flags.includes('pubsub')) return false;
  // The keys of a script are noted by the commands that it calls.
  return !runsScript;
}

/** Works out what a request demands when its command does not tell: EVAL and FCALL demand what their script says. */
export type DemandsOfRequest = (entry: CommandEntry, request: Request) => Demands;

/** A command of the table, with the properties that the server tests for each request, and its statistics. */
export class CommandEntry implements Demands {
  readonly command: Command;
  /** The command's function. Entries all have one shape and commands do not, so V8 finds it sooner here. */
  readonly run: Command['run'];
  /** The name in COMMAND and statistics: `get`, `client|list`. */
  readonly fullName: string;
  /** The entry's number among all commands and subcommands of the server: the rights of a user are looked up by it. */
  id = 0;
  readonly subcommands: CommandTable | null;

  readonly isWrite: boolean;
  readonly isDenyOom: boolean;
  readonly needsNoAuth: boolean;
  readonly runsWhileLoading: boolean;
  readonly runsWhileAsyncLoading: boolean;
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
  /** The command's access to its only key: bits of `KeyAccess`. */
  readonly onlyKeyAccess: number;
  /** Whether it names Pub/Sub channels. */
  readonly usesChannels: boolean;
  /** See `CommandExtras`. */
  readonly hasBoundedTime: boolean;
  readonly takesFastPath: boolean;
  /** Whether client-side caching remembers the keys that it reads. */
  readonly isTracked: boolean;
  /** Whether a client with subscriptions may call it in RESP2. */
  readonly runsWhileSubscribed: boolean;
  /** Whether it is about the server itself, not about data. */
  readonly isAboutServer: boolean;

  /** Null for most commands: they always demand the same. */
  demandsOfRequest: DemandsOfRequest | null = null;

  calls = 0;
  usec = -0;
  /** Duration of its last short call that was timed, in µs; negative before the first. */
  usualUsec = -Infinity;
  rejectedCalls = 0;
  failedCalls = 0;
  /** Null until the first call is recorded. */
  latency: LatencyHistogram | null = null;

  private knownCategories: readonly string[] | null = null;

  constructor(command: Command) {
    const { spec } = command;
    this.arity = spec.arity;
    this.isWrite = spec.flags.includes('write');
    this.isDenyOom = spec.flags.includes('denyoom');
    this.needsNoAuth = spec.flags.includes('no_auth');
    this.runsWhileLoading = spec.flags.includes('loading');
    this.runsWhileAsyncLoading = !spec.flags.includes('no_async_loading');
    this.runsWhileStale = spec.flags.includes('stale');
    this.isRead = spec.flags.includes('readonly');
    this.isFast = spec.flags.includes('fast');
    this.isLogged = !spec.flags.includes('skip_commandlog');
    this.mayReplicate = this.isWrite || command.mayReplicate === true;
    this.runsScript = command.runsScript === true;
    this.isNoScript = spec.flags.includes('noscript');
    this.isAllowBusy = spec.flags.includes('allow_busy');
    this.isNoMulti = spec.flags.includes('no_multi');
    this.runsInMulti = command.runsInMulti === true;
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
    this.runsWhileSubscribed = command.runsWhileSubscribed === true;
    this.hasBoundedTime = command.hasBoundedTime === true;
    this.guard = command.guard ?? null;
    this.takesFastPath = command.takesFastPath === true;
    this.isAboutServer = SERVER_GROUPS.includes(spec.group);
    this.command = command;
    this.run = command.run;
    this.fullName = command.spec.name;
    this.subcommands = command.subcommands ? new CommandTable(command.subcommands) : null;
  }

  /** @param argc - Number of arguments, including the command's name. */
  arityFits(argc: number): boolean {
    return arityFits(this.arity, argc);
  }

  /** The command's ACL categories, without `@`. */
  get categories(): readonly string[] {
    this.knownCategories ??= aclCategories(this.command.spec);
    return this.knownCategories;
  }

  /** Adds a call to the histogram. @param usec - Its duration, in whole microseconds. */
  recordLatency(usec: number): void {
    this.latency ??= new LatencyHistogram();
    this.latency.record(usec);
  }

  /** Clears the statistics, also those of subcommands. */
  resetStats(): void {
    this.calls = 0;
    this.usec = 0;
    this.rejectedCalls = 0;
    this.failedCalls = 0;
    this.latency = null;
    for (const subcommand of this.subcommands?.all ?? []) subcommand.resetStats();
  }

  /** What a request of this command demands. The result holds until the next call. */
  demandsOf(request: Request): Demands {
    return this.demandsOfRequest === null ? this : this.demandsOfRequest(this, request);
  }
}

const NO_NAME: Uint8Array = new Uint8Array(0);

/** FNV-1a over the name in lower case. Source: Fowler, Noll, Vo. */
function nameHash(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5;
  for (let i = start; i < end; i++)
    hash = Math.imul(hash ^ ((bytes[i] as number) | 0x20), 0x01000193);
  return hash ^ (hash >>> 15);
}

export class CommandTable {
  /** Commands by the name that requests use, in lower case. `rename-command` may have changed it. */
  private byName = new Map<string, CommandEntry>();
  /** All commands and subcommands by their full names in lower case, which `rename-command` does not change. */
  readonly originals = new Map<string, CommandEntry>();
  /** One more than the highest id of a command. The id of one that was removed is not given again. */
  idCount = 0;
  /** All ACL categories. A module may add one. */
  categories: readonly string[] = ACL_CATEGORIES;
  /** Called when commands were added or removed. */
  onAdded: () => void = () => {};
  /** Under `emulate redis`: what ACL rules may name although this server lacks it. */
  lacked: LackedNames | null = null;
  /** Called before a request is looked up among the commands that clients do not have. It may add some. */
  beforeReplicationOnly: ((request: Request) => void) | null = null;
  /** A hash table with open addressing: `names[i]` is the name of `slots[i]`, in lower case. */
  private slots: (CommandEntry | undefined)[] = [];
  private names: Uint8Array[] = [];
  private mask = 0;
  /** The result of the last successful lookup, and its name. */
  private last: CommandEntry | undefined;
  private lastName = NO_NAME;
  /** Commands that clients do not have, but a primary or an AOF may send. */
  private replicationOnly: CommandTable | null = null;
  private flat: readonly CommandEntry[] | null = null;

  constructor(commands: readonly Command[]) {
    for (const command of commands) this.enter(command);
    this.fill();
  }

  /** A table of the same commands, with separate statistics. @param convert - Returns null to omit a command. */
  copy(convert = (command: Command): Command | null => command): CommandTable {
    const copy = new CommandTable([]);
    for (const { command } of this.originals.values()) {
      const converted = command.spec.name.includes('|') ? null : convert(command);
      if (converted !== null) copy.register(new CommandEntry(converted));
    }
    for (const [name, entry] of copy.originals) entry.id = this.originals.get(name)?.id ?? 0;
    copy.idCount = this.idCount;
    copy.categories = this.categories;
    for (const [name, { fullName }] of this.byName) {
      const entry = copy.originals.get(fullName.toLowerCase());
      if (entry !== undefined) copy.byName.set(name, entry);
    }
    copy.fill();
    return copy;
  }

  add(...commands: readonly Command[]): void {
    const { size } = this.byName;
    for (const command of commands) this.enter(command);
    const added = [...this.byName].slice(size);
    // Filling the table anew for each module would slow the start of a server.
    if (added.length < commands.length || this.byName.size * 2 > this.mask) this.fill();
    else for (const [name, entry] of added) this.place(ownText(name, 'latin1'), entry);
    this.flat = null;
    this.onAdded();
  }

  /** As `add`, but a command that `rename-command` has changed keeps its name, or stays off. Returns the old ones. */
  replace(commands: readonly Command[]): Command[] {
    const replaced = commands.flatMap((command) => {
      const old = this.originals.get(command.spec.name);
      if (old === undefined) this.enter(command);
      else {
        const entry = new CommandEntry(command);
        this.register(entry);
        const names = this.byName.get(old.fullName) === old ? [old.fullName] : this.byName.keys();
        for (const name of names) if (this.byName.get(name) === old) this.byName.set(name, entry);
      }
      return old?.command ?? [];
    });
    this.fill();
    this.onAdded();
    return replaced;
  }

  addReplicationOnly(commands: readonly Command[]): void {
    if (commands.length === 0) return;
    this.replicationOnly ??= new CommandTable([]);
    this.replicationOnly.add(...commands);
  }

  /** Removes commands that no ACL rule names. @param names - In lower case. */
  remove(names: readonly string[]): void {
    for (const name of names) {
      const subcommands = this.byName.get(name)?.subcommands?.all ?? [];
      for (const { fullName } of subcommands) this.originals.delete(fullName.toLowerCase());
      this.originals.delete(name);
      this.byName.delete(name);
    }
    this.fill();
    this.onAdded();
  }

  addCategory(name: string): void {
    if (!this.categories.includes(name)) this.categories = [...this.categories, name];
  }

  /** Removes the category of a module, which no ACL rule names. */
  removeCategory(name: string): void {
    this.categories = this.categories.filter((other) => other !== name);
  }

  private enter(command: Command): void {
    const entry = new CommandEntry(command);
    this.byName.set(entry.fullName.slice(entry.fullName.indexOf('|') + 1).toLowerCase(), entry);
    this.register(entry);
  }

  private register(entry: CommandEntry): void {
    for (const each of [entry, ...(entry.subcommands?.all ?? [])]) {
      const name = each.fullName.toLowerCase();
      each.id = this.originals.get(name)?.id ?? this.idCount++;
      this.originals.set(name, each);
    }
  }

  /** @param name - The name that requests use, in lower case. */
  get(name: string): CommandEntry | undefined {
    return this.byName.get(name);
  }

  get all(): readonly CommandEntry[] {
    return [...this.byName.values()];
  }

  /** All commands, each followed by its subcommands. */
  get allWithSubcommands(): readonly CommandEntry[] {
    this.flat ??= this.all.flatMap((entry) => [entry, ...(entry.subcommands?.all ?? [])]);
    return this.flat;
  }

  /**
   * Changes the name that requests use for a command: `rename-command`. Replies, statistics and ACL rules keep its
   * original name.
   *
   * @param from - The current name, in any case.
   * @param to - The new name; an empty text disables the command.
   * @returns The error message; undefined when the command was renamed.
   */
  rename(from: string, to: string): string | undefined {
    const [before, after] = [from.toLowerCase(), to.toLowerCase()];
    const entry = this.byName.get(before);
    if (entry === undefined) return 'No such command in rename-command';
    if (after !== before && this.byName.has(after)) return 'Target command name already exists';
    this.byName.delete(before);
    if (after !== '') this.byName.set(after, entry);
    this.fill();
    return undefined;
  }

  /** The command named by argument `i` of the request, in any case. */
  lookup(request: Request, i: number): CommandEntry | undefined {
    if (i >= request.argc) return undefined;
    return this.find(request.bytes, request.starts[i] as number, request.ends[i] as number);
  }

  /** The command or subcommand of a request; the container itself when the subcommand is unknown. */
  resolve(request: Request): CommandEntry | undefined {
    const entry = this.lookup(request, 0);
    if (entry === undefined || entry.subcommands === null) return entry;
    return entry.subcommands.lookup(request, 1) ?? entry;
  }

  /** The command of a request from a primary or an AOF. @param known - The result of `resolve`. */
  resolveObeyed(request: Request, known = this.resolve(request)): CommandEntry | undefined {
    if (known?.arityFits(request.argc)) return known;
    const other = this.resolveReplicationOnly(request);
    const isRenamed = known === undefined && this.originals.has(other?.fullName ?? '');
    return isRenamed ? undefined : (other ?? known);
  }

  /** The command of a request among those that clients do not have. */
  resolveReplicationOnly(request: Request): CommandEntry | undefined {
    this.beforeReplicationOnly?.(request);
    return this.replicationOnly?.resolve(request);
  }

  /** Finds a command by a name such as `config|get`. */
  named(name: string): CommandEntry | undefined {
    const [first = '', second, third] = name.split('|');
    const entry = third === undefined ? this.findText(first) : undefined;
    return second === undefined ? entry : entry?.subcommands?.findText(second);
  }

  private findText(name: string): CommandEntry | undefined {
    const bytes = Buffer.from(name, 'latin1');
    return this.find(bytes, 0, bytes.length);
  }

  private find(bytes: Uint8Array, start: number, end: number): CommandEntry | undefined {
    // Consecutive requests often use the same command.
    if (sameName(this.lastName, bytes, start, end)) return this.last;
    for (let slot = nameHash(bytes, start, end) & this.mask; ; slot = (slot + 1) & this.mask) {
      const entry = this.slots[slot];
      if (entry === undefined) return undefined;
      const name = this.names[slot] as Uint8Array;
      if (!sameName(name, bytes, start, end)) continue;
      this.last = entry;
      this.lastName = name;
      return entry;
    }
  }

  /** Rebuilds the hash table from `byName`. */
  private fill(): void {
    this.last = undefined;
    this.lastName = NO_NAME;
    this.flat = null;
    this.mask = 2 ** Math.ceil(Math.log2(this.byName.size * 3 + 1)) - 1;
    this.slots = new Array(this.mask + 1).fill(undefined);
    this.names = [];
    for (const [name, entry] of this.byName) this.place(ownText(name, 'latin1'), entry);
  }

  private place(name: Uint8Array, entry: CommandEntry): void {
    let slot = nameHash(name, 0, name.length) & this.mask;
    while (this.slots[slot] !== undefined) slot = (slot + 1) & this.mask;
    this.slots[slot] = entry;
    this.names[slot] = name;
  }
}

/** Compares case-insensitively. @param name - In lower case. */
function sameName(name: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== name.length) return false;
  for (let i = 0; i < name.length; i++) {
    let byte = bytes[start + i] as number;
    if (byte >= 65 && byte <= 90) byte |= 0x20;
    if (byte !== name[i]) return false;
  }
  return true;
}
