/** What all parts of a Sentinel share: its settings, the primaries it monitors, and how it reports events. */

import { TextMap } from '../../protocol/bytes/text-map.js';
import { invariant } from '../../runtime/invariant.js';
import { type EventLevel, type InstanceAddress, isSameAddress, type SentinelHost } from './host.js';
import { type AnyInstance, type Peer, type Primary, primaryOf } from './instances.js';
import type { LinkKind, ReplyHandler } from './link.js';

const MAX_PORT = 65_535;

/** Periods and limits in ms, which SENTINEL DEBUG shows and changes. */
const DEFAULT_PERIODS = {
  'info-period': 10_000,
  'ping-period': 1000,
  'ask-period': 1000,
  'publish-period': 2000,
  'default-down-after': 30_000,
  'default-failover-timeout': 180_000,
  'tilt-trigger': 2000,
  'tilt-period': 30_000,
  'slave-reconf-timeout': 10_000,
  'min-link-reconnect-period': 15_000,
  'election-timeout': 10_000,
  'script-max-runtime': 60_000,
  'script-retry-delay': 30_000,
};

export type Periods = Record<keyof typeof DEFAULT_PERIODS, number>;

/** Settings of this Sentinel, with the names that SENTINEL CONFIG and the configuration file use. */
export interface SentinelSettings {
  /** The address that other Sentinels are told; empty and 0 for the one that the connections show. */
  announceIp: string;
  announcePort: number;
  /** How this Sentinel logs in to others; an empty password stands for `requirepass`. */
  sentinelUser: string;
  sentinelPass: string;
  resolveHostnames: boolean;
  announceHostnames: boolean;
  /** Whether clients may not change which scripts run. */
  denyScriptsReconfig: boolean;
}

/** At which points SENTINEL SIMULATE-FAILURE ends the process. */
export interface SimulatedFailures {
  afterElection: boolean;
  afterPromotion: boolean;
}

/** Whether a hello was sent to this Sentinel's own port, or published on a monitored server. */
export type HelloSource = 'sentinel' | 'channel';

export class SentinelState {
  readonly host: SentinelHost;
  readonly periods: Periods = { ...DEFAULT_PERIODS };
  readonly settings: SentinelSettings = {
    announceIp: '',
    announcePort: 0,
    sentinelUser: '',
    sentinelPass: '',
    resolveHostnames: false,
    announceHostnames: false,
    denyScriptsReconfig: true,
  };
  readonly failures: SimulatedFailures = { afterElection: false, afterPromotion: false };
  readonly primaries = new TextMap<string, Primary>();
  /** Hellos that mention a name whose first lookup is pending. */
  readonly waitingHellos: Record<HelloSource, Set<string>> = {
    sentinel: new Set(),
    channel: new Set(),
  };
  /** 40 hexadecimal digits, the same for ever; empty until they are chosen. */
  id = '';
  /** The time of the event that is being handled, and its date in ms since 1970. */
  nowMs = 0;
  dateMs = 0;
  /** Since when it is in TILT mode; 0 if it is not. */
  tiltSinceMs = 0;
  private highestEpoch = 0;

  constructor(host: SentinelHost) {
    this.host = host;
  }

  /** The highest epoch that was heard of. */
  get epoch(): number {
    return this.highestEpoch;
  }

  set epoch(epoch: number) {
    invariant(epoch >= this.highestEpoch, 'the current epoch never decreases');
    this.highestEpoch = epoch;
  }

  get isTilted(): boolean {
    return this.tiltSinceMs > 0;
  }

  /** Undefined for a port that is none, and a name that may not be looked up. */
  addressOf(host: string, port: number): InstanceAddress | undefined {
    const ip = this.host.resolve(host);
    if (ip === undefined || !(port >= 0 && port <= MAX_PORT)) return undefined;
    return { host, ip, port };
  }

  /** Whether it is too early to compare an address with others, or to conclude that it is unreachable. */
  isResolving(address: InstanceAddress | undefined): boolean {
    return address?.ip === '' && this.host.isResolving(address.host);
  }

  /** The host of an address as others are told of it: its name only if that is wanted, or all that is known. */
  nameOf({ host, ip }: InstanceAddress): string {
    return this.settings.announceHostnames || ip === '' ? host : ip;
  }

  /** Whether an address is that of `host`, which an instance or a Sentinel named. */
  isAt(address: InstanceAddress, host: string, port: number): boolean {
    const other = this.addressOf(host, port);
    return other !== undefined && isSameAddress(address, other);
  }

  /** Adopts a higher epoch of another Sentinel. */
  updateEpoch(epoch: number, primary: Primary): void {
    if (!(epoch > this.epoch && Number.isSafeInteger(epoch))) return;
    this.epoch = epoch;
    this.host.save();
    this.announce('+new-epoch', primary, String(epoch));
  }

  /** All instances of other Sentinels with this ID: one for each primary that both monitor. */
  peersWithId(id: string): readonly Peer[] {
    return [...this.primaries.values()].flatMap(({ peers }) => peers.get(id) ?? []);
  }

  /** Sends a request. It is lost when the connection breaks. */
  sendCommand(
    instance: AnyInstance,
    words: readonly string[],
    answer: ReplyHandler = () => {},
  ): void {
    const { link } = instance;
    if (link.openedAtMs.commands === 0) return;
    link.pendingCommands.push((reply) => {
      if (!instance.isRemoved) answer(reply);
    });
    this.send(instance, 'commands', words);
  }

  /** Sends a request whose reply means nothing, by the name that the command has there. */
  send(instance: AnyInstance, channel: LinkKind, [name = '', ...rest]: readonly string[]): void {
    const renamed = primaryOf(instance).renamedCommands.get(name.toLowerCase());
    this.host.send(instance.link, channel, [renamed ?? name, ...rest]);
  }

  /** Reports what happened to an instance: `+sdown slave 127.0.0.1:6380 127.0.0.1 6380 @ mymaster 127.0.0.1 6379`. */
  event(level: EventLevel, type: string, instance: AnyInstance, more = ''): void {
    const primary = primaryOf(instance);
    const where = primary === instance ? '' : ` @ ${this.nameAndAddress(primary)}`;
    this.publish(
      level,
      type,
      `${instance.kind} ${this.nameAndAddress(instance)}${where}${more}`,
      primary,
    );
  }

  /** Reports an event whose message does not begin with an instance. */
  announce(type: string, primary: Primary | null, message: string): void {
    this.publish('warning', type, message, primary);
  }

  private publish(level: EventLevel, type: string, message: string, primary: Primary | null): void {
    this.host.publish(level, type, message);
    const script = primary?.settings.notificationScript ?? '';
    if (level === 'warning' && script !== '') this.host.runScript([script, type, message]);
  }

  private nameAndAddress({ address, name }: AnyInstance): string {
    return `${name} ${this.nameOf(address)} ${address.port}`;
  }
}
