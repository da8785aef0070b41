/** ACL LOG: the latest denials, the newest first. Equal ones of one minute share an entry. */

import { copied } from '../../protocol/bytes/byte-views.js';
import { equalBytes } from '../../protocol/bytes/compare.js';
import { type Clock, steadyNow } from '../../runtime/clock.js';
import type { Config } from '../config/config.js';
import type { DenialReason } from '../metrics/stats.js';

/** Where the request came from. */
export type DenialContext = 'toplevel' | 'multi' | 'lua';

export interface DenialFacts {
  readonly reason: DenialReason;
  readonly context: DenialContext;
  /** The command, key, channel or database that was denied. */
  readonly object: Uint8Array;
  readonly username: string;
  /** The line of the client, as in CLIENT LIST. */
  readonly clientInfo: Uint8Array;
}

export interface LoggedDenial extends DenialFacts {
  readonly id: number;
  readonly count: number;
  /** In ms since 1970. */
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  /** The same moment on the scale of `steadyNow`. */
  readonly seenAtMs: number;
}

/** Denials that lie further apart get an entry each. */
const MAX_GAP_MS = 60_000;
/** How many entries are searched for an equal denial. */
const MAX_COMPARED = 10;

export class DenialLog {
  /** The newest first. */
  entries: readonly LoggedDenial[] = [];
  private readonly config: Config;
  private readonly clock: Clock;
  private nextId = 0;

  constructor(config: Config, clock: Clock) {
    this.config = config;
    this.clock = clock;
  }

  /** Copies the bytes. */
  add(given: DenialFacts): void {
    const facts = { ...given, object: copied(given.object), clientInfo: copied(given.clientInfo) };
    const { acllogMaxLen } = this.config.values;
    const times = { updatedAtMs: this.clock.now(), seenAtMs: steadyNow(this.clock) };
    const known = this.entries
      .slice(0, MAX_COMPARED)
      .find((entry) => times.seenAtMs - entry.seenAtMs <= MAX_GAP_MS && isSame(entry, facts));
    const entry =
      known === undefined
        ? { ...facts, id: this.nextId, count: 1, createdAtMs: times.updatedAtMs, ...times }
        : { ...known, clientInfo: facts.clientInfo, count: known.count + 1, ...times };
    if (known === undefined && acllogMaxLen > 0) this.nextId++;
    const others = this.entries.filter((other) => other !== known);
    this.entries = [entry, ...others].slice(0, acllogMaxLen);
  }

  clear(): void {
    this.entries = [];
  }
}

function isSame(one: DenialFacts, other: DenialFacts): boolean {
  return (
    one.reason === other.reason &&
    one.context === other.context &&
    one.username === other.username &&
    equalBytes(one.object, 0, one.object.length, other.object, 0, other.object.length)
  );
}
