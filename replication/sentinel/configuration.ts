/**
 * What a Sentinel keeps in its configuration file: its settings, and what it has learned since.
 *
 * Each line is `sentinel`, an option and its values: `sentinel monitor mymaster 127.0.0.1 6379 2`. A restarted Sentinel
 * knows from them all replicas and Sentinels, and in which epochs it has voted.
 */
import { type InstanceAddress, isSameAddress } from './host.js';
import type { Primary } from './instances.js';
import { addPeer, addPrimary, addReplica } from './membership.js';
import type { SentinelState } from './state.js';

/** An option and its values: the words after `sentinel`. */
export type Directive = readonly string[];

const ID_DIGITS = 40;
const NO_PRIMARY = 'No such master with specified name.';
const UNKNOWN = 'Unrecognized sentinel configuration statement.';

/** Reads the values of an option. For an option of a primary, these are the values after its name. */
interface Option<Target> {
  /** The number of values. */
  readonly count: number;
  /** @returns The error; undefined for none. */
  read(target: Target, values: readonly string[], state: SentinelState): string | undefined;
}

/** An option of any value. */
function any<Target>(
  assign: (target: Target, value: string, state: SentinelState) => void,
): Option<Target> {
  return {
    count: 1,
    read(target, [value = ''], state) {
      assign(target, value, state);
      return undefined;
    },
  };
}

/** As `atoi` reads it: what follows the digits does not matter. */
function integer(text = ''): number {
  return Number.parseInt(text, 10) || 0;
}

/** Reads a setting that is `yes` or `no`; undefined for other words. */
export function readSwitch(text: string): boolean | undefined {
  const word = text.toLowerCase();
  return word === 'yes' || word === 'no' ? word === 'yes' : undefined;
}

function yesOrNo(
  field: 'announceHostnames' | 'denyScriptsReconfig' | 'resolveHostnames',
  name: string,
): Option<SentinelState> {
  return {
    count: 1,
    read({ settings }, [text = '']) {
      const value = readSwitch(text);
      if (value === undefined) return `Please specify yes or no for the ${name}.`;
      settings[field] = value;
      return undefined;
    },
  };
}

const MY_ID: Option<SentinelState> = {
  count: 1,
  read(state, [id = '']) {
    if (id.length !== ID_DIGITS) return 'Malformed Sentinel id in myid option.';
    state.id = id;
    return undefined;
  },
};

/** Options of the Sentinel itself, which must be known before others are read. */
const OWN: ReadonlyMap<string, Option<SentinelState>> = new Map([
  ['myid', MY_ID],
  [
    'current-epoch',
    any((state, epoch) => {
      state.epoch = Math.max(state.epoch, integer(epoch));
    }),
  ],
  [
    'announce-port',
    any(({ settings }, port) => {
      settings.announcePort = integer(port);
    }),
  ],
  [
    'announce-ip',
    any(({ settings }, ip) => {
      settings.announceIp = ip;
    }),
  ],
  [
    'sentinel-user',
    any(({ settings }, user) => {
      settings.sentinelUser = user;
    }),
  ],
  [
    'sentinel-pass',
    any(({ settings }, password) => {
      settings.sentinelPass = password;
    }),
  ],
  ['deny-scripts-reconfig', yesOrNo('denyScriptsReconfig', 'deny-scripts-reconfig options')],
  ['resolve-hostnames', yesOrNo('resolveHostnames', 'resolve-hostnames option')],
  ['announce-hostnames', yesOrNo('announceHostnames', 'announce-hostnames option')],
]);

function time(field: 'downAfterMs' | 'failoverTimeoutMs'): Option<Primary> {
  return {
    count: 1,
    read({ settings }, [text]) {
      settings[field] = integer(text);
      return settings[field] > 0 ? undefined : 'negative or zero time parameter.';
    },
  };
}

function script(
  field: 'clientReconfigScript' | 'notificationScript',
  name: string,
): Option<Primary> {
  return {
    count: 1,
    read({ settings }, [path = ''], { host }) {
      if (!host.mayRun(path)) return `${name} script seems non existing or non executable.`;
      settings[field] = path;
      return undefined;
    },
  };
}

const REBOOT_TIME: Option<Primary> = {
  count: 1,
  read({ settings }, [text]) {
    settings.rebootDownAfterMs = integer(text);
    return settings.rebootDownAfterMs < 0 ? 'negative time parameter.' : undefined;
  },
};

const KNOWN_REPLICA: Option<Primary> = {
  count: 2,
  read(primary, [host = '', port], state) {
    const address = state.addressOf(host, integer(port));
    if (address === undefined) return addressError(state, host);
    // Valkey refuses a replica that is listed twice, but writes such files in the middle of a failover.
    addReplica(state, primary, address);
    return undefined;
  },
};

const KNOWN_SENTINEL: Option<Primary> = {
  count: 3,
  read(primary, [host = '', port, id = ''], state) {
    const address = state.addressOf(host, integer(port));
    if (address === undefined) return addressError(state, host);
    const isNew = addPeer(state, primary, address, id) !== undefined;
    return isNew ? undefined : 'Duplicate runid for sentinel.';
  },
};

const RENAME_COMMAND: Option<Primary> = {
  count: 2,
  read({ renamedCommands }, [from = '', to = '']) {
    const name = from.toLowerCase();
    if (renamedCommands.has(name)) {
      return 'Same command renamed multiple times with rename-command.';
    }
    renamedCommands.set(name, to);
    return undefined;
  },
};

/** Options of a primary, whose name is the first value. */
const OF_PRIMARY: ReadonlyMap<string, Option<Primary>> = new Map([
  ['down-after-milliseconds', time('downAfterMs')],
  ['failover-timeout', time('failoverTimeoutMs')],
  [
    'parallel-syncs',
    any(({ settings }, count) => {
      settings.parallelSyncs = integer(count);
    }),
  ],
  ['notification-script', script('notificationScript', 'Notification')],
  ['client-reconfig-script', script('clientReconfigScript', 'Client reconfiguration')],
  [
    'auth-pass',
    any(({ settings }, password) => {
      settings.authPass = password;
    }),
  ],
  [
    'auth-user',
    any(({ settings }, user) => {
      settings.authUser = user;
    }),
  ],
  [
    'config-epoch',
    any((primary, epoch, state) => {
      primary.configEpoch = integer(epoch);
      state.epoch = Math.max(state.epoch, primary.configEpoch);
    }),
  ],
  [
    'leader-epoch',
    any((primary, epoch) => {
      primary.leaderEpoch = integer(epoch);
    }),
  ],
  ['known-replica', KNOWN_REPLICA],
  ['known-slave', KNOWN_REPLICA],
  ['known-sentinel', KNOWN_SENTINEL],
  ['rename-command', RENAME_COMMAND],
  ['primary-reboot-down-after-period', REBOOT_TIME],
  ['master-reboot-down-after-period', REBOOT_TIME],
]);

function addressError({ host }: SentinelState, name: string): string {
  const isUnknown = host.resolve(name) === undefined;
  return isUnknown ? "Can't resolve instance hostname." : 'Invalid port number.';
}

function readMonitor(
  state: SentinelState,
  [name = '', host = '', port, quorumText]: Directive,
): string | undefined {
  const quorum = integer(quorumText);
  if (quorum <= 0) return 'Quorum must be 1 or greater.';
  const address = state.addressOf(host, integer(port));
  if (address === undefined) return addressError(state, host);
  const isNew = addPrimary(state, name, address, quorum) !== undefined;
  return isNew ? undefined : 'Duplicate master name.';
}

/**
 * Reads one directive. Those of `readingOrder` 0 must come first, then those of 1.
 *
 * @returns The error; undefined for none.
 */
export function readDirective(
  state: SentinelState,
  [given = '', ...values]: Directive,
): string | undefined {
  const option = given.toLowerCase();
  const own = OWN.get(option);
  if (own?.count === values.length) return own.read(state, values, state);
  if (option === 'monitor' && values.length === 4) return readMonitor(state, values);
  // Very old files do not name the ID of a Sentinel. It will say hello again.
  if (option === 'known-sentinel' && values.length === 3) return undefined;
  const [name = '', ...rest] = values;
  const ofPrimary = OF_PRIMARY.get(option);
  if (ofPrimary?.count !== rest.length) return UNKNOWN;
  const primary = state.primaries.get(name);
  return primary === undefined ? NO_PRIMARY : ofPrimary.read(primary, rest, state);
}

/** 0 for options of the Sentinel itself, 1 for `monitor`, 2 for what belongs to a primary: files may mix them. */
export function readingOrder([option = '']: Directive): number {
  const name = option.toLowerCase();
  if (OWN.has(name)) return 0;
  return name === 'monitor' ? 1 : 2;
}

/** A line of the file. */
export interface ConfigurationLine {
  readonly option: string;
  readonly values: readonly string[];
  /** Which values are always in quotation marks: those from this index on. */
  readonly quotedFrom: number;
  /** Whether the line is only there if the file has one already. */
  readonly isOptional: boolean;
}

function line(
  option: string,
  values: readonly (string | number)[],
  quotedFrom = values.length,
  isOptional = false,
): ConfigurationLine {
  return { option, values: values.map(String), quotedFrom, isOptional };
}

/** All that must be in the file. Other lines of a Sentinel there are out of date. */
export function configurationLines(state: SentinelState): readonly ConfigurationLine[] {
  const { epoch, id, primaries, settings } = state;
  const flag = (option: string, value: boolean, isUsual: boolean) =>
    line(option, [value ? 'yes' : 'no'], 1, value === isUsual);
  const text = (option: string, value: string) => (value === '' ? [] : [line(option, [value], 0)]);
  return [
    line('myid', [id]),
    flag('deny-scripts-reconfig', settings.denyScriptsReconfig, true),
    flag('resolve-hostnames', settings.resolveHostnames || hasUnresolvedName(state), false),
    flag('announce-hostnames', settings.announceHostnames, false),
    ...[...primaries.values()].flatMap((primary) => linesOf(state, primary)),
    line('current-epoch', [epoch]),
    ...text('announce-ip', settings.announceIp),
    ...(settings.announcePort === 0 ? [] : [line('announce-port', [settings.announcePort])]),
    ...text('sentinel-user', settings.sentinelUser),
    ...text('sentinel-pass', settings.sentinelPass),
  ];
}

/**
 * Whether a host name has no IP address to stand for it. The next start then needs `resolve-hostnames` to read the
 * file.
 */
function hasUnresolvedName({ primaries }: SentinelState): boolean {
  return [...primaries.values()]
    .flatMap((primary) => [primary, ...primary.replicas.values(), ...primary.peers.values()])
    .some(({ address }) => address.ip === '');
}

/** The host of an address in the file: a name only while `resolve-hostnames` lets the next start read one. */
function savedName(state: SentinelState, address: InstanceAddress): string {
  return state.settings.resolveHostnames || address.ip === '' ? state.nameOf(address) : address.ip;
}

function linesOf(state: SentinelState, primary: Primary): readonly ConfigurationLine[] {
  const { currentAddress, name, settings } = primary;
  const { periods } = state;
  const number = (option: string, value: number, usual: number) =>
    value === usual ? [] : [line(option, [name, value])];
  const text = (option: string, value: string) =>
    value === '' ? [] : [line(option, [name, value], 1)];
  return [
    line('monitor', [
      ...[name, savedName(state, currentAddress), currentAddress.port],
      settings.quorum,
    ]),
    ...number('down-after-milliseconds', settings.downAfterMs, periods['default-down-after']),
    ...number('failover-timeout', settings.failoverTimeoutMs, periods['default-failover-timeout']),
    ...number('parallel-syncs', settings.parallelSyncs, 1),
    ...text('notification-script', settings.notificationScript),
    ...text('client-reconfig-script', settings.clientReconfigScript),
    ...text('auth-pass', settings.authPass),
    ...text('auth-user', settings.authUser),
    ...number('primary-reboot-down-after-period', settings.rebootDownAfterMs, 0),
    line('config-epoch', [name, primary.configEpoch]),
    line('leader-epoch', [name, primary.leaderEpoch]),
    ...knownInstances(state, primary),
    ...[...primary.renamedCommands].map(([from, to]) =>
      line('rename-command', [name, from, to], 1),
    ),
  ];
}

function knownInstances(state: SentinelState, primary: Primary): readonly ConfigurationLine[] {
  const { currentAddress, name, peers, replicas } = primary;
  // During a failover the promoted replica stands as the primary, and the old primary in its place.
  const replicaAddresses = [...replicas.values()].map(({ address }) =>
    isSameAddress(address, currentAddress) ? primary.address : address,
  );
  const replicaLines = new Map(
    replicaAddresses.map((address) => {
      const values = [name, savedName(state, address), address.port];
      return [values.join(' '), line('known-replica', values)];
    }),
  );
  return [
    ...replicaLines.values(),
    ...[...peers.values()].map(({ address, runId }) =>
      line('known-sentinel', [name, savedName(state, address), address.port, runId], 3),
    ),
  ];
}
