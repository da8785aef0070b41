/**
 * Decides which server has which address, for `exec`, `up` and the preset. Two addresses are two servers, unless the project
 * file lists both for one. The exception is `localhost:6379`, which stands for the usual variables, as it does in a program
 * that falls back to it.
 */
import type { ClusterOptions } from '../api/index.js';
import { type Address, addressKey, DEFAULT_PORT, hostKey, isHttpUrl } from '../redirect/address.js';
import { isLocal } from '../redirect/local-servers.js';
import type { ServedAddress, ServerId } from '../redirect/routes.js';
import { DEFAULT_ADDRESS, isUsualVariable, type NamedAddress } from '../redirect/variables.js';
import { addressesOf, type DescribedServer, type ProjectFile } from './project-file.js';
import { restrictionsOf } from './resolve-options.js';

/** For a first server whose usual addresses are all real or taken. */
const SPARE_ADDRESS: Address = { host: 'valkey-ts.test', port: DEFAULT_PORT };
/** The parameters that two servers cannot share. */
const OWN_PARAMETER = /^((tls-|http-)?port|unixsocket|replicaof|slaveof|cluster-enabled)$/i;

/** The variables that name a server. */
export interface NamedServers {
  /** Those that the whole run has. */
  readonly agreed: readonly NamedAddress[];
  /** Those that only one package has. */
  readonly disputed?: readonly NamedAddress[];
  /** Those of files that have lost to others, which a program may load all the same. */
  readonly overridden?: readonly NamedAddress[];
  /** The addresses that are to stay real. */
  readonly real: readonly Address[];
}

/** What the command line may change about the first server. */
export interface FirstServer {
  readonly hasNodes: boolean;
  /** Its own port, if that is fixed. */
  readonly port?: number | undefined;
}

type Named = NamedAddress & { readonly address: Address };

const hasNodes = ({ isCluster, sentinel }: DescribedServer): boolean =>
  isCluster || sentinel !== undefined;
const isUsual = ({ name }: NamedAddress): boolean => isUsualVariable(name);
const rank = ({ name, portName }: NamedAddress): number =>
  (portName ? 2 : 0) + Number(name.startsWith('V'));

const isSame = (one: Address, other: Address): boolean => addressKey(one) === addressKey(other);
const valid = (all: readonly NamedAddress[] = [], isRest = false): Named[] =>
  all.filter((one): one is Named => one.address !== undefined && isHttpUrl(one.url) === isRest);

/** @returns Each address once. Those of the file come first. */
export function planAddresses(
  file: ProjectFile,
  given: NamedServers,
  first: FirstServer = { hasNodes: hasNodes(file.servers[0] as DescribedServer) },
): ServedAddress[] {
  const plan = new Plan(file.servers.map((one, i) => (i === 0 ? first.hasNodes : hasNodes(one))));
  const [agreed, overridden] = [valid(given.agreed), valid(given.overridden)];
  const inUse = [...agreed, ...valid(given.disputed)];
  const others = [...inUse, ...overridden].filter((one) => !isUsual(one));
  const isOpen = Boolean(file.servers[0]?.hasUsualAddresses);
  const takesUsual = isOpen || Boolean(file.defaults);
  const hasDefault = takesUsual && !given.real.some((one) => isSame(one, DEFAULT_ADDRESS));
  for (const [i, server] of file.servers.entries())
    for (const one of addressesOf(server)) plan.put(one, i, 'file');
  if (first.port) plan.put({ host: 'localhost', port: first.port }, 0, 'file');

  // The first server stands in for that of the main usual variable, unless another variable names it already.
  const isTaken = !takesUsual && others.some(({ address }) => plan.serverAt(address) === 0);
  const usual = isTaken ? [] : agreed.filter(isUsual).sort((a, b) => rank(a) - rank(b));
  const ofFirst = usual.filter((one, i) => i === 0 || one.hasNoHost);
  const main = ofFirst[0]?.address;
  if (main && (takesUsual || others.some(({ address }) => isSame(address, main))))
    plan.put(main, 0, 'variable');
  const isDefaultNamed = inUse.some(({ address }) => isSame(address, DEFAULT_ADDRESS));
  const putDefault = (): void => {
    if (hasDefault) plan.put(DEFAULT_ADDRESS, 0, isDefaultNamed ? 'variable' : 'default');
  };
  if (file.defaults || !main || plan.serverAt(main) !== 0) putDefault();

  const own = inUse.filter((one) => !ofFirst.includes(one));
  // A cluster without addresses takes those of each list, or else of the first variable.
  const isOfCluster = ({ name }: Named, isList: boolean): boolean =>
    isOpen && first.hasNodes && (isList || (!main && name === own[0]?.name));
  plan.putOwn(own, 'variable', isOfCluster);
  plan.putOwn(
    overridden.filter((one) => !isUsual(one)),
    'overridden',
    isOfCluster,
  );
  putDefault();
  for (const { address } of takesUsual ? ofFirst : []) plan.put(address, 0, 'variable');
  for (const { address } of takesUsual ? overridden : []) plan.put(address, 0, 'overridden');
  if (!plan.rows.some(({ server }) => server === 0)) plan.put(SPARE_ADDRESS, 0, 'default');
  const all = [given.agreed, given.disputed ?? [], given.overridden ?? []].flat();
  for (const { address } of valid(all, true)) plan.putRest(address);
  return plan.rows;
}

class Plan {
  readonly rows: ServedAddress[] = [];
  /** For each server of the file, whether it is a cluster or has Sentinels. */
  private readonly kinds: readonly boolean[];

  constructor(kinds: readonly boolean[]) {
    this.kinds = kinds;
  }

  serverAt(address: Address): ServerId | undefined {
    return this.rows.find((one) => isSame(one, address))?.server;
  }

  /** The first row of an address stays. */
  put(
    { host, port }: Address,
    server: ServerId,
    source: ServedAddress['source'],
    isRest?: true,
  ): void {
    if (this.serverAt({ host, port }) === undefined)
      this.rows.push({ host, port, server, source, ...(isRest && { isRest }) });
  }

  /** Gives each address a server of its own, except in a list that has a node of a cluster. */
  putOwn(
    all: readonly Named[],
    source: ServedAddress['source'],
    isOfFirst: (one: Named, isList: boolean) => boolean,
  ): void {
    for (const one of all) {
      const same = all.filter(({ name }) => name === one.name);
      const list = new Set(same.map(({ at }) => at)).size > 1 ? same : [];
      const cluster = list
        .map(({ address }) => this.serverAt(address))
        .find((id) => this.hasNodes(id));
      const own = isOfFirst(one, list.length > 0) ? 0 : addressKey(one.address);
      this.put(one.address, cluster ?? own, source);
    }
  }

  /** A hosted database has one name for both protocols, and a local REST API is a proxy in front of the first server. */
  putRest(address: Address): void {
    const isRemote = !isLocal(address);
    const twin = this.rows.find(({ host }) => isRemote && hostKey(host) === hostKey(address.host));
    const isOther = ({ isRest, server, source }: ServedAddress): boolean =>
      server === 0 && (isRest || (isRemote && source !== 'default'));
    const server = twin?.server ?? (this.rows.some(isOther) ? undefined : 0);
    this.put(
      address,
      server === undefined || this.hasNodes(server) ? addressKey(address) : server,
      'variable',
      true,
    );
  }

  private hasNodes(server: ServerId | undefined): boolean {
    return typeof server === 'number' && Boolean(this.kinds[server]);
  }
}

/** The options of a server that only variables name. An entry without addresses describes all such servers. */
export function optionsOfOther<
  T extends Pick<ClusterOptions, 'config' | 'emulate' | 'modules'> & { readonly clock?: unknown },
>(first: T, isOpen: boolean): T {
  const { clock, config, modules } = first;
  if (!isOpen)
    return {
      ...restrictionsOf(first),
      ...(clock !== undefined && { clock }),
      ...(modules && { modules }),
    } as T;
  const shared = Object.entries(config ?? {}).filter(([name]) => !OWN_PARAMETER.test(name));
  const options = Object.entries(first).filter(
    ([name]) => !/^(addresses|port|replicaOf|replicas|rest|shards)$/.test(name),
  );
  return { ...Object.fromEntries(options), config: Object.fromEntries(shared) } as T;
}
