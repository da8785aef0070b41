/** Describes groups of nodes as the servers of `valkey-ts.config.json`. */
import { isDeepStrictEqual } from 'node:util';
import { UNKNOWN } from '../../project/env-syntax.js';
import { sentinelCount } from '../../project/project-file.js';
import { addressKey, hostKey, readAddress } from '../../redirect/address.js';
import { DEFAULT_ADDRESS } from '../../redirect/variables.js';
import { valuesOf } from './directives.js';
import type { ComposeNode } from './nodes.js';
import { type NodeSettings, settingsOf } from './settings.js';
import { monitorOf, type NodeGroup } from './topology.js';

export interface ServerEntry extends NodeSettings {
  readonly addresses: string[];
  readonly emulate: string;
  readonly shards?: number;
  replicas?: number;
  sentinel?: SentinelEntry;
}

interface SentinelEntry {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly quorum: number | undefined;
  readonly downAfterMs: number | undefined;
  readonly failoverTimeoutMs: number | undefined;
  readonly config: NodeSettings['config'];
}

/** The node that has each address. */
type Owners = Map<string, ComposeNode>;

/** The Sentinel options that are translated, or that `exec` derives from the primary. */
const SENTINEL_OPTIONS = /^(monitor|down-after-milliseconds|failover-timeout|auth-(pass|user))$/i;
const MAX_REPLICAS = 100;
const MAX_NAME = 64;

/** @param published - The addresses on the host that any service has. */
export async function entriesOf(
  groups: readonly NodeGroup[],
  published: ReadonlySet<string>,
): Promise<Map<NodeGroup, ServerEntry>> {
  const entries = new Map<NodeGroup, ServerEntry>();
  const owners: Owners = new Map();
  const all = groups.flatMap(({ nodes, sentinels }) => [...nodes, ...sentinels]);
  const publishers = new Set(
    all.flatMap(({ local, service }) => (local.length > 0 ? service : [])),
  );
  for (const group of groups) {
    const [{ image, service }, ...others] = group.nodes;
    // Clients expect a writable server at the default address.
    const mayTake = (node: ComposeNode, address: string) =>
      !publishers.has(node.service) &&
      !published.has(address) &&
      !owners.has(address) &&
      !(
        address === addressKey(DEFAULT_ADDRESS) &&
        (group.primary || (!group.cluster && others.includes(node)))
      );
    const addresses = claimAddresses(group.nodes, owners, mayTake);
    const entry: ServerEntry = {
      addresses,
      emulate: image.emulate,
      ...group.cluster,
      ...(await sharedSettings(group.nodes)),
    };
    if (group.sentinels.length > 0) {
      entry.replicas = Math.min(
        others.reduce((sum, node) => sum + scaleOf(node), 0),
        MAX_REPLICAS,
      );
      entry.sentinel = await sentinelEntry(
        group.sentinels,
        claimAddresses(group.sentinels, owners, mayTake),
      );
      const first = addresses.find(isLocal);
      if (first && owners.get(first) !== group.nodes[0])
        service.notes.add('as the primary, it takes the first port of its replicas');
    }
    for (const node of entry.sentinel ? [group.nodes[0], ...group.sentinels] : group.nodes)
      if (scaleOf(node) > 1) node.service.notes.add('its scale, so it runs once');
    const primary = group.primary && entries.get(group.primary);
    const isPublished =
      group.primary &&
      [...group.primary.nodes, ...group.primary.sentinels].some(({ local }) => local.length > 0);
    const target = isPublished ? primary?.addresses.find(isLocal) : undefined;
    if (target) entry.config.replicaof = replicaTarget(target);
    if (primary && !target) {
      service.notes.add('its primary publishes no port, so its addresses lead to the primary');
      primary.addresses.push(...addresses);
    } else if (addresses.length === 0) service.notes.add('it has no address of its own');
    else entries.set(group, entry);
  }
  return entries;
}

export function replicaTarget(address: string): string {
  return address.replace('localhost', '127.0.0.1').replace(':', ' ');
}

/** Each server has the name of its primary's service, or of the first one of a cluster in alphabetical order. */
export function serverNames(groups: readonly NodeGroup[]): Map<NodeGroup, string> {
  const keyOf = ({ port, service }: ComposeNode): string => `${service.name} ${port}`;
  const firstKey = ({ cluster, nodes }: NodeGroup): string =>
    cluster ? (nodes.map(keyOf).sort()[0] as string) : keyOf(nodes[0]);
  const names = new Map<NodeGroup, string>();
  const taken = new Set<string>();
  for (const group of groups.toSorted((a, b) => (firstKey(a) < firstKey(b) ? -1 : 1))) {
    const base = firstKey(group)
      .replace(/ \d+$/, '')
      .replace(/^\.|^$|[^\w.-]/g, '_');
    let name = base.slice(0, MAX_NAME);
    // Some file systems ignore the case of a directory's name.
    for (let i = 2; taken.has(name.toLowerCase()); i++)
      name = `${base.slice(0, MAX_NAME - `-${i}`.length)}-${i}`;
    taken.add(name.toLowerCase());
    names.set(group, name);
  }
  return names;
}

function isLocal(address: string): boolean {
  return /^(localhost:|127\.)/.test(address);
}

function scaleOf({ service }: ComposeNode): number {
  return positive(service.scale()) ?? 1;
}

function positive(text = ''): number | undefined {
  return /^[1-9]\d{0,8}$/.test(text) ? Number(text) : undefined;
}

/**
 * Each node's first port comes before any second one, and likewise for names, because the nodes take both in order.
 *
 * @param mayTake - Whether a node that publishes no port gets its own port on localhost.
 */
function claimAddresses(
  nodes: readonly ComposeNode[],
  owners: Owners,
  mayTake: (node: ComposeNode, address: string) => boolean,
): string[] {
  const claim = (node: ComposeNode, address: string) => {
    const owner = owners.get(address);
    if (owner === undefined) owners.set(address, node);
    else if (!nodes.includes(owner))
      node.service.notes.add(`${address} already belongs to ${owner.service.name}`);
    return owner === undefined;
  };
  const firstLocal = (node: ComposeNode) => {
    const { local, port, service } = node;
    if (local.length > 0) return local.slice(0, 1);
    const isServed = mayTake(node, `localhost:${port}`);
    service.notes.add(
      `port ${port} is not published at a fixed port of the host, ${isServed ? 'so it is served on localhost' : 'and is not served on localhost'}`,
    );
    return isServed ? [`localhost:${port}`] : [];
  };
  const names = new Map(nodes.map((node) => [node, namedAddresses(node)]));
  const ranks = Math.max(...[...names.values()].map(({ length }) => length));
  const kinds = [
    firstLocal,
    (node: ComposeNode) => node.local.slice(1),
    ...Array.from(
      { length: ranks },
      (_, i) => (node: ComposeNode) => names.get(node)?.slice(i, i + 1) ?? [],
    ),
  ];
  return kinds.flatMap((addressesOf) =>
    nodes.flatMap((node) => addressesOf(node).filter((address) => claim(node, address))),
  );
}

function namedAddresses({ network, port, service }: ComposeNode): string[] {
  return [...new Set([...service.hosts(), ...network.hosts()])].flatMap((host) => {
    if (/^\w[\w.-]*$/.test(host) && hostKey(host) !== 'localhost')
      return addressKey({ host, port });
    service.notes.add(`the host name ${host}`);
    return [];
  });
}

/** The settings of the first node, which apply to all. */
async function sharedSettings(nodes: readonly ComposeNode[]): Promise<NodeSettings> {
  const [first, ...others] = nodes as NodeGroup['nodes'];
  const shared = await settingsOf(first);
  const comparable = ({ image }: ComposeNode, { config, modules, users }: NodeSettings) => {
    const { primaryauth, primaryuser, ...rest } = config;
    return { ...rest, version: image.emulate, modules, users } as Record<string, unknown>;
  };
  const expected = comparable(first, shared);
  for (const node of others) {
    const own = comparable(node, await settingsOf(node));
    const names = Object.keys({ ...expected, ...own }).filter(
      (name) => !isDeepStrictEqual(own[name], expected[name]),
    );
    if (names.length > 0)
      node.service.notes.add(
        `settings that are taken from ${first.service.name}: ${names.join(', ')}`,
      );
  }
  return shared;
}

async function sentinelEntry(
  sentinels: readonly ComposeNode[],
  addresses: readonly string[],
): Promise<SentinelEntry> {
  const [first] = sentinels as NodeGroup['nodes'];
  const { notes } = first.service;
  const [given = '', , , quorumText] = monitorOf(first);
  const name = /^[\w.:-]+$/.test(given) && !given.includes(UNKNOWN) ? given : 'mymaster';
  if (name !== given) notes.add(`the name of its primary is unknown, so ${name} is assumed`);
  const number = (option: string, text = valuesOf(first.lines, 'sentinel', option, given)?.[0]) => {
    if (text !== undefined && !positive(text)) notes.add(`its ${option} is not a number`);
    return positive(text);
  };
  const count = sentinelCount(addresses.map(readAddress));
  const quorum = number('quorum', quorumText);
  if (quorum && quorum > count)
    notes.add(`its quorum is lowered to ${count}, the number of Sentinels that run`);
  const { config, users } = await sharedSettings(sentinels);
  const { requirepass, ...otherSettings } = config;
  const omitted = new Set([...Object.keys(otherSettings), ...Object.keys(users).map(() => 'user')]);
  for (const [directive, option, primary] of sentinels.flatMap(({ lines }) => lines)) {
    if (directive !== 'sentinel' || option === undefined) continue;
    if (!SENTINEL_OPTIONS.test(option)) omitted.add(option.replace(/\s.*/s, ''));
    else if (option === 'monitor' && primary !== given) omitted.add(`monitor ${primary}`);
  }
  if (omitted.size > 0) notes.add(`Sentinel settings: ${[...omitted].join(', ')}`);
  return {
    name,
    addresses,
    quorum: quorum && Math.min(quorum, count),
    downAfterMs: number('down-after-milliseconds'),
    failoverTimeoutMs: number('failover-timeout'),
    config: requirepass ? { requirepass } : {},
  };
}
