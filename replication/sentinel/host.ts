/** What a Sentinel asks of its host: connections, names, its file, its log and scripts. */
import type { InstanceLink, LinkKind } from './link.js';

/** Where an instance can be reached. */
export interface InstanceAddress {
  /** As it was given: an IP address or a name. */
  readonly host: string;
  /** The IP address of `host`; empty while it is unknown. */
  readonly ip: string;
  readonly port: number;
}

/** As in the log. Events from `verbose` on are also published; a `warning` runs the notification script. */
export type EventLevel = 'debug' | 'verbose' | 'notice' | 'warning';

export interface SentinelHost {
  /** Begins to open a connection. What is sent before it is open waits. */
  open(link: InstanceLink, channel: LinkKind, address: InstanceAddress): void;
  /** Closes a connection. The Sentinel must hear nothing more of it, not even that it is closed. */
  close(link: InstanceLink, channel: LinkKind): void;
  send(link: InstanceLink, channel: LinkKind, words: readonly string[]): void;
  /** The own IP address, as the other end of this link sees it; empty while there is no connection. */
  ownIp(link: InstanceLink): string;
  /** The port under which other Sentinels reach this one. */
  readonly port: number;
  /** The password for other Sentinels when `sentinel-pass` is not set; empty for none. */
  readonly password: string;
  /** The IP address of a host: empty while it is unknown, undefined for a name that may not be looked up. */
  resolve(host: string): string | undefined;
  /** Whether the first lookup of a name is pending. The host calls `nameResolved` when it completes. */
  isResolving(host: string): boolean;
  /** Writes the configuration file. @returns Whether it is safe on disk now. */
  save(): boolean;
  /** Writes an event to the log and, above level `debug`, publishes it on the channel `type`. */
  publish(level: EventLevel, type: string, message: string): void;
  /** Writes to the log only. */
  log(level: 'notice' | 'warning', message: string): void;
  /** Whether there is a program at this path that may be run. */
  mayRun(path: string): boolean;
  /** Runs a program soon. @param words - Its path and its arguments. */
  runScript(words: readonly string[]): void;
  /** A random integer from 0 to `limit` - 1. */
  randomInt(limit: number): number;
  /** Ends the process, as SENTINEL SIMULATE-FAILURE asks. */
  crash(): void;
}

/** Whether two addresses lead to the same place, as far as it is known. */
export function isSameAddress(a: InstanceAddress, b: InstanceAddress): boolean {
  if (a.port !== b.port) return false;
  return (a.ip !== '' && a.ip === b.ip) || a.host.toLowerCase() === b.host.toLowerCase();
}
