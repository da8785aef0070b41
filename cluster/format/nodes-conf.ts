/**
 * The text of nodes.conf, in which a node keeps what it knows of the cluster, and the reply of CLUSTER NODES.
 *
 * One line for each node: `id ip:port@bus,hostname,name=value… flags primary ping pong epoch link slots…`, then `vars
 * currentEpoch N lastVoteEpoch N`. The reply has the same lines without values. Redis 7.0 has no values in the file
 * either, and older servers no bus port. The variable `hasNeverRun` is our own; Valkey skips it.
 *
 * @see `clusterLoadConfig` and `clusterGenNodeDescription` in Valkey's `cluster_legacy.c`
 */
import { isIPv4, isIPv6 } from 'node:net';
import {
  endOfRun,
  isSameSet,
  markSlots,
  noSlots,
  slotRanges,
  without,
} from '../../datatypes/keyspace/slot-set.js';
import { contentLines, plainWords, suspicionIn } from '../../persistence/text-file.js';
import { SLOT_COUNT } from '../../protocol/slots.js';
import { NodeFlag } from '../packet.js';
import type { SavedNode, SavedState } from '../saved-state.js';
import { isNodeIdText, isPlainText } from './texts.js';

/** The bus port of a node whose line has none, less its port for clients. */
const BUS_PORT_OFFSET = 10_000;

/** The words for flags, in the order in which they are written. */
const FLAG_WORDS: readonly (readonly [word: string, flag: number])[] = [
  ['myself', NodeFlag.myself],
  ['master', NodeFlag.primary],
  ['slave', NodeFlag.replica],
  ['fail?', NodeFlag.pfail],
  ['fail', NodeFlag.fail],
  ['handshake', NodeFlag.handshake],
  ['noaddr', NodeFlag.noAddr],
  ['nofailover', NodeFlag.noFailover],
];
const FLAGS: ReadonlyMap<string, number> = new Map([
  ...FLAG_WORDS,
  ['primary', NodeFlag.primary],
  ['replica', NodeFlag.replica],
  ['noaddr', NodeFlag.noAddr | NodeFlag.fail],
  ['noflags', 0],
]);

/** Migrating and importing slots. */
type OpenSlots = Pick<SavedState, 'migrating' | 'importing'>;

/** The text of nodes.conf. Nodes that are still being met are left out. */
export function writeNodesConf(conf: SavedState): string {
  const { nodes, currentEpoch, hasNeverRun, lastVoteEpoch } = conf;
  const lines = nodes
    .filter(({ flags }) => (flags & NodeFlag.handshake) === 0)
    .map((node) => nodeLine(node, conf, `${node.ip}:${node.ports.tcp}`, values(node)));
  const epochs = `currentEpoch ${currentEpoch} lastVoteEpoch ${lastVoteEpoch}`;
  return `${lines.join('')}vars ${epochs}${hasNeverRun ? ' hasNeverRun 1' : ''}\n`;
}

/**
 * A node's line in the reply of CLUSTER NODES.
 *
 * @param open - The open slots of the node that replies. They stand in its own line.
 * @param address - The node's `ip:port` for the client that asks.
 */
export function describeNode(node: SavedNode, open: OpenSlots, address: string): string {
  const { hostname } = node.extensions;
  return nodeLine(node, open, address, hostname === '' ? '' : `,${hostname}`);
}

function nodeLine(node: SavedNode, open: OpenSlots, address: string, values: string): string {
  const { flags, pingSentAtMs, pongReceivedAtMs, configEpoch } = node;
  const words = FLAG_WORDS.filter(([, flag]) => (flags & flag) !== 0).map(([word]) => word);
  const ranges = slotRanges(node.slots).map(([first, last]) =>
    first === last ? ` ${first}` : ` ${first}-${last}`,
  );
  return (
    `${node.id} ${address}@${node.ports.bus}${values} ${words.join() || 'noflags'} ` +
    `${node.primaryId || '-'} ${pingSentAtMs} ${pongReceivedAtMs} ${configEpoch} ` +
    `${node.isConnected ? 'connected' : 'disconnected'}${ranges.join('')}` +
    `${flags & NodeFlag.myself ? openSlots(open) : ''}\n`
  );
}

function openSlots({ migrating, importing }: OpenSlots): string {
  return [
    ...[...migrating].map(([slot, id]) => [slot, `[${slot}->-${id}]`] as const),
    ...[...importing].map(([slot, id]) => [slot, `[${slot}-<-${id}]`] as const),
  ]
    .sort(([a], [b]) => a - b)
    .map(([, text]) => ` ${text}`)
    .join('');
}

/** The hostname, which may be empty, and the values with their names, each after a comma. Leaves out what the format cannot hold. */
function values({ extensions, ports }: SavedNode): string {
  const named = [
    ['replica-priority', extensions.replicaPriority || ''],
    ['availability-zone', extensions.availabilityZone],
    ['client-tls-port', extensions.clientTlsPort || ''],
    ['client-tcp-port', extensions.clientPort || ''],
    ['client-ipv6', extensions.clientIpv6],
    ['client-ipv4', extensions.clientIpv4],
    ['tls-port', ports.tls],
    ['nodename', extensions.nodename],
    ['shard-id', extensions.shardId],
  ] as const;
  const present = named.filter(([, value]) => value !== '' && isPlainText(`${value}`));
  return `,${extensions.hostname}${present.map(([name, value]) => `,${name}=${value}`).join('')}`;
}

/**
 * Reads nodes.conf.
 *
 * @param usesTls - `tls-cluster`: in files without values the port is then the TLS port.
 * @param warn - Is told of claims to slots that are left out.
 * @throws {SyntaxError} When a line is damaged; it names the line.
 */
export function readNodesConf(
  text: string,
  usesTls: boolean,
  warn?: (text: string) => void,
): SavedState {
  const found = new Found(usesTls);
  for (const { number, text: line } of contentLines(withoutBrokenZones(text))) {
    // Only the address, with its host name and values, is case-sensitive.
    const words = plainWords(line).map((word) => (word.includes(':') ? word : word.toLowerCase()));
    try {
      if (words[0] === 'vars') found.addVars(words);
      else found.addNode(words);
    } catch (error) {
      const { message } = error as Error;
      const cause = suspicionIn(line) ?? message;
      throw new SyntaxError(`Line ${number} is damaged, ${cause}: ${line.slice(0, 200)}`);
    }
  }
  const selves = found.nodes.filter(({ flags }) => flags & NodeFlag.myself);
  if (selves.length !== 1) throw new SyntaxError(`${selves.length} lines have the flag myself`);
  for (const id of found.dropWeakClaims()) {
    warn?.(`Node ${id} cannot serve slots. Ignoring those in its line that another node has.`);
  }
  return found;
}

/** From the name of the zone to the next value that is always there, but never into another node's line. */
const ZONE =
  /,availability-zone=((?:(?!\n[0-9a-z]{40} ).)*?)(?=(?:,client-[\w-]+=[^,\s]*)*,(?:tls|tcp)-port=\d)/gs;

/** Valkey, and versions up to 0.8.0, write a zone even if it has spaces or commas. The settings and the bus bring it back. */
function withoutBrokenZones(text: string): string {
  return text.replace(ZONE, (field, zone: string) =>
    isPlainText(zone) || zone.includes(',shard-id=') ? field : '',
  );
}

/** A primary that has an address, or the node itself, which may have keys in its slots. */
const canServe = (flags: number): boolean =>
  (flags & NodeFlag.myself) !== 0 ||
  (flags & (NodeFlag.primary | NodeFlag.noAddr)) === NodeFlag.primary;

/** The state that the lines read so far describe. */
class Found implements SavedState {
  readonly nodes: SavedNode[] = [];
  readonly migrating = new Map<number, string>();
  readonly importing = new Map<number, string>();
  currentEpoch = 0;
  lastVoteEpoch = 0;
  hasNeverRun = false;
  private readonly usesTls: boolean;
  /** The slots that have an owner. */
  private readonly owned = noSlots();

  constructor(usesTls: boolean) {
    this.usesTls = usesTls;
  }

  addVars(words: readonly string[]): void {
    for (let i = 1; i < words.length; i += 2) {
      const value = wholeNumber(words[i + 1]);
      if (words[i] === 'currentepoch') this.currentEpoch = value;
      if (words[i] === 'lastvoteepoch') this.lastVoteEpoch = value;
      if (words[i] === 'hasneverrun') this.hasNeverRun = value === 1;
    }
  }

  addNode(words: readonly string[]): void {
    const [id, address = '', flags = '', primary, ping, pong, epoch, link, ...slots] = words;
    if (link === undefined) throw new SyntaxError('it is too short');
    if (this.nodes.some((node) => node.id === id)) {
      throw new SyntaxError('the node has a line already');
    }
    const node: SavedNode = {
      id: nodeId(id),
      ...readAddress(address, this.usesTls),
      flags: flags.split(',').reduce((bits, word) => bits | flagOf(word), 0),
      primaryId: primary === '-' ? '' : nodeId(primary),
      pingSentAtMs: wholeNumber(ping),
      pongReceivedAtMs: wholeNumber(pong),
      configEpoch: wholeNumber(epoch),
      isConnected: link === 'connected',
      slots: this.readSlots(slots),
    };
    this.nodes.push(node);
    if (canServe(node.flags)) this.own(node);
  }

  /** Leaves a node that cannot serve only the slots that have no other owner. Returns the IDs of those that lose some. */
  dropWeakClaims(): string[] {
    const losers: string[] = [];
    for (const node of this.nodes.filter(({ flags }) => !canServe(flags))) {
      const free = without(node.slots, this.owned);
      if (!isSameSet(free, node.slots)) losers.push(node.id);
      node.slots.set(free);
      this.own(node);
    }
    return losers;
  }

  /** Reads ranges, and migrating slots as `[slot->-id]` and `[slot-<-id]`. */
  private readSlots(words: readonly string[]): Uint8Array {
    const slots = noSlots();
    for (const word of words) {
      if (word.startsWith('[')) {
        const [, slot, sign, id] = /^\[(\d+)-([<>])-(\w+)\]$/.exec(word) ?? [];
        (sign === '>' ? this.migrating : this.importing).set(slotNumber(slot), nodeId(id));
      } else addRange(slots, slotRange(word));
    }
    return slots;
  }

  private own({ slots }: SavedNode): void {
    for (const range of slotRanges(slots)) addRange(this.owned, range);
  }
}

/** @throws {SyntaxError} When the set already has one of the slots. */
function addRange(slots: Uint8Array, [first, last]: readonly [number, number]): void {
  const taken = endOfRun(slots, first, false, last + 1);
  if (taken <= last) throw new SyntaxError(`slot ${taken} has another owner`);
  markSlots(slots, first, last, true);
}

function slotRange(word: string): [first: number, last: number] {
  const [from, to = from, ...rest] = word.split('-');
  const [first, last] = [slotNumber(from), slotNumber(to)];
  if (rest.length > 0 || first > last) throw new SyntaxError(`${word} is no range`);
  return [first, last];
}

function wholeNumber(word: string | undefined, most = Number.MAX_SAFE_INTEGER): number {
  const value = word !== undefined && /^\d+$/.test(word) ? Number(word) : Number.NaN;
  if (!(value <= most)) throw new SyntaxError(`${word} is no number up to ${most}`);
  return value;
}

const portNumber = (word: string | undefined) => wholeNumber(word, 65_535);
const slotNumber = (word: string | undefined) => wholeNumber(word, SLOT_COUNT - 1);

function nodeId(word: string | undefined): string {
  if (word === undefined || !isNodeIdText(word)) throw new SyntaxError(`${word} is no id`);
  // A copy: a part of a text keeps all of it in memory, and is slower to read and to compare.
  return Buffer.from(word, 'latin1').toString('latin1');
}

function flagOf(word: string): number {
  const flag = FLAGS.get(word.toLowerCase());
  if (flag === undefined) throw new SyntaxError(`${word} is no flag`);
  return flag;
}

/** Reads `ip:port@bus,hostname,name=value…`. */
function readAddress(
  word: string,
  usesTls: boolean,
): Pick<SavedNode, 'ip' | 'ports' | 'extensions'> {
  const [address = '', hostname = '', ...pairs] = word.split(',');
  const [, ip = '', port, bus] = /^(.*):(\d+)(?:@(\d+))?$/.exec(address) ?? [];
  const named = new Map<string, string>();
  for (const pair of pairs) {
    const [name = '', value, ...rest] = pair.split('=');
    if (value === undefined || rest.length > 0 || !VALUES.get(name)?.(value)) {
      throw new SyntaxError(`${pair} is no value`);
    }
    named.set(name, value);
  }
  if (!(isPlainText(ip) || isIPv6(ip)) || !isPlainText(hostname))
    throw new SyntaxError('it has a wrong address');
  const first = portNumber(port);
  const value = (name: string) => named.get(name) ?? '';
  const portOf = (name: string, otherwise = 0) => Number(named.get(name) ?? otherwise);
  // The port after the address is the one that is not among the values.
  const isTls = named.has('tcp-port') || (usesTls && !named.has('tls-port'));
  return {
    ip,
    ports: {
      tcp: portOf('tcp-port', isTls ? 0 : first),
      tls: portOf('tls-port', isTls ? first : 0),
      bus: bus === undefined ? portNumber(`${first + BUS_PORT_OFFSET}`) : portNumber(bus),
    },
    extensions: {
      hostname,
      nodename: value('nodename'),
      shardId: value('shard-id'),
      availabilityZone: value('availability-zone'),
      clientIpv4: value('client-ipv4'),
      clientIpv6: value('client-ipv6'),
      clientPort: portOf('client-tcp-port'),
      clientTlsPort: portOf('client-tls-port'),
      replicaPriority: Number(value('replica-priority')),
      forgotten: [],
    },
  };
}

const isPort = (value: string) => /^\d{1,5}$/.test(value) && Number(value) <= 65_535;

/** The names of the values, with what a value must be. */
const VALUES: ReadonlyMap<string, (value: string) => boolean> = new Map([
  ['replica-priority', (value) => /^\d{1,10}$/.test(value) && Number(value) < 2 ** 32],
  ['availability-zone', isPlainText],
  ['client-tls-port', isPort],
  ['client-tcp-port', isPort],
  ['client-ipv6', (value) => value === '' || isIPv6(value)],
  ['client-ipv4', (value) => value === '' || isIPv4(value)],
  ['tls-port', isPort],
  ['tcp-port', isPort],
  ['nodename', isPlainText],
  ['shard-id', isNodeIdText],
]);
