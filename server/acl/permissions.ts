/** Checks requests against the rights of a user. */
import { RequestArguments } from '../../datatypes/command/arguments.js';
import type { Command } from '../../datatypes/command/command.js';
import { parseSafeInteger } from '../../protocol/bytes/numbers.js';
import type { Request } from '../../protocol/request.js';

import { accessOf, findKeys } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';
import type { Selector } from './selector.js';
import type { User } from './user.js';

/** The reasons for a denial. If selectors have several, the last one in this list is reported. */
const REASONS = ['database', 'command', 'key', 'channel'] as const;

export interface Denial {
  readonly reason: (typeof REASONS)[number];
  /** The index of the argument that is not allowed; 0 for the command itself. */
  readonly argument: number;
}

/** The arguments that are channels, by command. Leaving a channel is always allowed. */
const CHANNELS: ReadonlyMap<string, { readonly last: number; readonly arePatterns: boolean }> =
  new Map([
    ['publish', { last: 1, arePatterns: false }],
    ['spublish', { last: 1, arePatterns: false }],
    ['subscribe', { last: -1, arePatterns: false }],
    ['ssubscribe', { last: -1, arePatterns: false }],
    ['psubscribe', { last: -1, arePatterns: true }],
  ]);

/** Categories of commands that need a right to the client's database. */
const OF_DATA: readonly string[] = ['keyspace', 'read', 'write'];

export class Permissions {
  private readonly args = new RequestArguments();
  /** How many databases there are. */
  private readonly databaseCount: number;

  constructor(databaseCount: number) {
    this.databaseCount = databaseCount;
  }

  /**
   * Whether it can be seen at once that a request may run: by the first selector, and with a single key. When this is
   * false, `findDenial` gives the answer.
   */
  allowsAtOnce(user: User, entry: CommandEntry, request: Request): boolean {
    const [{ commands, databases, keys }] = user.selectors;
    if (!commands.allows(entry) || databases !== null) return false;
    if (keys.allowsAll) return !entry.usesChannels;
    const { onlyKey } = entry;
    if (onlyKey === 0) return false;
    const [start, end] = [request.starts[onlyKey] as number, request.ends[onlyKey] as number];
    return keys.allows(request.bytes, start, end, entry.onlyKeyAccess);
  }

  /** Why a user must not run a request in this database; null if it may run. */
  findDenial(user: User, entry: CommandEntry, request: Request, database: number): Denial | null {
    this.args.request = request;
    let denial: Denial | null = null;
    for (const selector of user.selectors) {
      const found = this.check(selector, entry, database);
      if (found === null) return null;
      if (denial === null || isMoreTelling(found, denial)) denial = found;
    }
    return denial;
  }

  /** Whether one selector allows both the request and reading every key: SORT finds keys by patterns. */
  allowsReadingAll(user: User, entry: CommandEntry, request: Request, database: number): boolean {
    this.args.request = request;
    return user.selectors.some(
      (selector) =>
        selector.keys.allowsReadingAll && this.check(selector, entry, database) === null,
    );
  }

  private check(selector: Selector, entry: CommandEntry, database: number): Denial | null {
    const { args } = this;
    const { channels, commands, databases, keys } = selector;
    if (databases !== null) {
      const argument = this.deniedDatabase(databases, entry, database);
      if (argument >= 0) return { reason: 'database', argument };
    }
    if (!entry.needsNoAuth && !commands.allowsRequest(entry, args.request)) {
      return { reason: 'command', argument: 0 };
    }
    if (!keys.allowsAll && hasKeys(entry.command)) {
      for (const { index, flags } of findKeys(entry.command, args) ?? []) {
        if (flags.includes('not_key')) continue;
        if (!keys.allows(args.buffer, args.start(index), args.end(index), accessOf(flags))) {
          return { reason: 'key', argument: index };
        }
      }
    }
    const named = channels.allowsAll ? undefined : CHANNELS.get(entry.fullName);
    if (named === undefined) return null;
    const last = named.last < 0 ? args.argc + named.last : named.last;
    for (let i = 1; i <= last; i++) {
      if (!channels.allows(args.bytes(i), named.arePatterns)) {
        return { reason: 'channel', argument: i };
      }
    }
    return null;
  }

  /** The index of an argument that names a database that is not allowed; 0 for the client's own; -1 for none. */
  private deniedDatabase(allowed: readonly number[], entry: CommandEntry, own: number): number {
    if (entry.isExec && this.args.argc === 1) return -1;
    const { databases } = entry.command;
    if (databases === 'all') return this.allDatabases.every((id) => allowed.includes(id)) ? -1 : 0;
    const denied = databases === undefined ? -1 : this.firstDenied(allowed, databases(this.args));
    if (denied >= 0) return denied;
    const needsOwn = databases === undefined ? usesData(entry) : hasKeys(entry.command);
    return needsOwn && !allowed.includes(own) ? 0 : -1;
  }

  private get allDatabases(): readonly number[] {
    return Array.from({ length: this.databaseCount }, (_, id) => id);
  }

  /** The first argument that names a database that is not allowed. -1 also if one does not exist: the command refuses that. */
  private firstDenied(allowed: readonly number[], indexes: Iterable<number>): number {
    const { args } = this;
    let denied = -1;
    for (const index of indexes) {
      const id = parseSafeInteger(args.buffer, args.start(index), args.end(index));
      if (!(id >= 0 && id < this.databaseCount)) return -1;
      if (denied < 0 && !allowed.includes(id)) denied = index;
    }
    return denied;
  }
}

/** Whether requests can contain keys. The channels of SPUBLISH are found like keys, but are none. */
function hasKeys({ findKeys, spec }: Command): boolean {
  return (
    findKeys !== undefined || (spec.keys ?? []).some(({ flags }) => !flags.includes('not_key'))
  );
}

function usesData({ categories, command }: CommandEntry): boolean {
  return hasKeys(command) || OF_DATA.some((category) => categories.includes(category));
}

function isMoreTelling(one: Denial, other: Denial): boolean {
  const [rank, otherRank] = [REASONS.indexOf(one.reason), REASONS.indexOf(other.reason)];
  return rank === otherRank ? one.argument > other.argument : rank > otherRank;
}
