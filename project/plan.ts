/**
 * Turns the project file and the variables into named servers, for `exec`, `up`, `cli` and the preset. docs/servers.md has the
 * rules. These functions change nothing.
 *
 * - Each address leads to one server.
 * - Server 0 always exists. It has the options of the file's first entry, and the ports of the command line.
 * - Two addresses are two servers, unless the file lists both for one, or one of them stands for the main server.
 */
import type { ClusterOptions } from '../api/index.js';
import { type Address, addressKey, DEFAULT_PORT, hostKey, isHttpUrl } from '../redirect/address.js';
import { isLocal } from '../redirect/local-servers.js';
import type { NamedServer, ServedAddress, ServerId } from '../redirect/routes.js';
import { DEFAULT_ADDRESS, isUsualVariable, type NamedAddress } from '../redirect/variables.js';
import { addressesOf, type DescribedServer, type ProjectFile } from './project-file.js';
import { restrictionsOf } from './resolve-options.js';

/** For a first server whose usual addresses are all real or taken. */
const SPARE_ADDRESS: Address = { host: 'valkey-ts.test', port: DEFAULT_PORT };
/** The parameters that two servers cannot share. */
const OWN_PARAMETER = /^((tls-|http-)?port|unixsocket|replicaof|slaveof|cluster-enabled)$/i;

/** The variables that name a server. */
export interface PlanVariables {
  /** Those that the whole run has. */
  readonly agreed: readonly NamedAddress[];
  /** Those that only one package has. */
  readonly disputed: readonly NamedAddress[];
  /** Those of files that have lost to others, which a program may load all the same. */
  readonly overridden: readonly NamedAddress[];
  /** The addresses that are to stay real. */
  readonly real: readonly Address[];
}

export interface PlanOptions {
  /** Whether the first server is a cluster or has Sentinels. The command line may say so. */
  readonly hasNodes?: boolean;
  /** The first server's own port, if that is fixed. */
  readonly port?: number | undefined;
  /**
   * What is at `localhost:6379` if variables name only other addresses: by default a `separate` server, as tests need, or `none`.
   * A server there that already has data or clients stays the `main` one.
   */
  readonly atDefault?: 'separate' | 'none' | 'main';
}

/** If the file lists no addresses for it, `addresses` has those of the variables. */
export interface PlannedServer extends DescribedServer, Omit<NamedServer, 'address'> {
  readonly rows: readonly ServedAddress[];
}

type Named = NamedAddress & { readonly address: Address };

const hasNodes = ({ isCluster, sentinel }: DescribedServer): boolean =>
  isCluster || sentinel !== undefined;
const isUsual = ({ name }: NamedAddress): boolean => isUsualVariable(name);
const rank = ({ name, portName }: NamedAddress): number =>
  (portName ? 2 : 0) + Number(name.startsWith('V'));
const isSame = (one: Address, other: Address): boolean => addressKey(one) === addressKey(other);
const valid = (all: readonly NamedAddress[], isRest = false): Named[] =>
  all.filter((one): one is Named => one.address !== undefined && isHttpUrl(one.url) === isRest);

/** @returns The servers of the file, and then those that only variables name. */
export function planServers(
  file: ProjectFile,
  variables: PlanVariables,
  options: PlanOptions = {},
): PlannedServer[] {
  const { agreed, disputed, overridden, real } = variables;
  const table = new Table(file, options);
  const main = table.putMain(variables, options);
  table.putOwn(valid([...agreed, ...disputed]), 'variable');
  table.putOwn(
    valid(overridden).filter((one) => !isUsual(one)),
    'overridden',
  );
  if (!real.some((one) => isSame(one, DEFAULT_ADDRESS)) && table.atDefault !== undefined)
    table.put(DEFAULT_ADDRESS, table.atDefault, 'default');
  // A program may combine a host that has no port of its own with `REDIS_PORT`.
  const pairs = valid(agreed).filter(({ portName }) => portName);
  for (const { address } of pairs.filter((one) => one.address.port === DEFAULT_PORT))
    for (const usual of pairs.filter(isUsual)) {
      const combined = { host: address.host, port: usual.address.port };
      if (!isLocal(address) && !real.some((one) => isSame(one, combined)))
        table.put(combined, table.serverAt(address) as ServerId, 'default');
    }
  for (const { address } of valid(overridden)) table.put(address, main ?? 0, 'overridden');
  if (!table.rows.some(({ server }) => server === 0)) table.put(SPARE_ADDRESS, 0, 'default');
  for (const { address } of valid([...agreed, ...disputed, ...overridden], true))
    table.putRest(address, main ?? 0);

  // `REDIS_PORT` alone stands for a `REDIS_HOST` that nobody has written, which makes a poor first name.
  const inOrder = [...agreed, ...disputed].sort(
    (a, b) => Number(a.hasNoHost ?? 0) - Number(b.hasNoHost ?? 0),
  );
  const byName = Map.groupBy(inOrder, ({ name }) => name);
  const ids = new Set([...file.servers.keys(), ...table.rows.map(({ server }) => server)]);
  return [...ids].map((id) => {
    const described = describedAs(id, file);
    const rows = table.rows.filter(({ server }) => server === id);
    const isOwn = ({ address }: NamedAddress): boolean =>
      address !== undefined && table.serverAt(address) === id;
    const ofVariables = [...byName].flatMap(([name, all]) => (all.every(isOwn) ? name : []));
    const addresses = rows.filter(({ isRest, source }) => !isRest && source !== 'overridden');
    return {
      ...described,
      ...(described.hasUsualAddresses && { addresses }),
      id,
      isMain: id === main,
      names: [described.name ?? [], ofVariables, rows.map(addressKey)].flat(),
      rows,
    };
  });
}

/** Who has which address. The first row of an address stays, so the order of the calls is that of precedence. */
class Table {
  /** The server that gets `localhost:6379`, unless another has it. `putMain` decides. */
  atDefault: ServerId | undefined = 0;
  private readonly byKey = new Map<string, ServedAddress>();
  /** For each server of the file, whether it is a cluster or has Sentinels. */
  private readonly kinds: readonly boolean[];
  private readonly file: ProjectFile;
  /** Whether the first server takes its addresses from the variables. */
  private readonly isOpen: boolean;

  constructor(file: ProjectFile, { hasNodes: isFirstGroup, port }: PlanOptions) {
    this.file = file;
    this.kinds = file.servers.map((one, i) => (i === 0 && isFirstGroup) || hasNodes(one));
    this.isOpen = Boolean(file.servers[0]?.hasUsualAddresses);
    for (const [i, server] of file.servers.entries())
      for (const one of addressesOf(server)) this.put(one, i, 'file');
    if (port) this.put({ host: 'localhost', port }, 0, 'file');
  }

  get rows(): ServedAddress[] {
    return [...this.byKey.values()];
  }

  serverAt(address: Address): ServerId | undefined {
    return this.byKey.get(addressKey(address))?.server;
  }

  put(
    { host, port }: Address,
    server: ServerId,
    source: ServedAddress['source'],
    isRest?: true,
  ): void {
    const row = { host, port, server, source, ...(isRest && { isRest }) };
    this.byKey.getOrInsert(addressKey(row), row);
  }

  /** Gives the main server the address of its variable. @returns Undefined if there is no main server. */
  putMain(variables: PlanVariables, options: PlanOptions): ServerId | undefined {
    const inUse = valid([...variables.agreed, ...variables.disputed]);
    const usual = valid(variables.agreed)
      .filter(isUsual)
      .sort((a, b) => rank(a) - rank(b));
    const ofFile = this.serverAt(DEFAULT_ADDRESS) ?? 0;
    if (usual[0] !== undefined) {
      const { address } = usual[0];
      const server = this.isOpen ? 0 : ofFile;
      // If another variable has an address of that server, the program uses two.
      const isTaken = [...inUse, ...valid(variables.overridden)].some(
        (one) => !this.isOpen && !isUsual(one) && this.serverAt(one.address) === server,
      );
      this.put(address, isTaken ? addressKey(address) : server, 'variable');
      this.atDefault = this.serverAt(address) as ServerId;
      const isPortAlone = ({ address, hasNoHost }: Named): boolean =>
        Boolean(hasNoHost) && !inUse.some((one) => !one.hasNoHost && isSame(one.address, address));
      for (const one of usual.filter(isPortAlone))
        this.put(one.address, this.atDefault, 'variable');
      return this.atDefault;
    }
    if (this.isOpen) this.putFirstVariable(inUse);
    const { servers } = this.file;
    if (!this.isOpen || servers.length > 1 || servers[0]?.name || this.kinds[0]) {
      this.atDefault = ofFile;
      return ofFile;
    }
    return this.putOnlyVariable(variables, options);
  }

  /** A first server without addresses takes `localhost:6379` from any variable. A cluster also takes those of the first variable. */
  private putFirstVariable(inUse: readonly Named[]): void {
    for (const { address, name } of inUse)
      if (isSame(address, DEFAULT_ADDRESS) || (this.kinds[0] && name === inUse[0]?.name))
        this.put(address, 0, 'variable');
  }

  /** For a project in which neither the file nor a usual variable names the main server. */
  private putOnlyVariable(
    { agreed, disputed }: PlanVariables,
    { atDefault = 'separate', port }: PlanOptions,
  ): 0 | undefined {
    const inUse = valid([...agreed, ...disputed]);
    const count = new Set(inUse.map(({ address }) => addressKey(address))).size;
    const [first] = inUse;
    // For tests, a fixed port is a server of its own. Under `up`, it moves the only one.
    const hasOwnPort = port && (count > 1 || atDefault === 'separate');
    if (!first || atDefault === 'main' || hasOwnPort || this.serverAt(DEFAULT_ADDRESS) === 0)
      return 0;
    const hasOwnApi = valid([...agreed, ...disputed], true).some(
      ({ address }) => !inUse.some((one) => isTwin(address, one.address)),
    );
    if (hasOwnApi || (count > 1 && atDefault === 'separate')) return undefined;
    this.put(first.address, 0, 'variable');
    this.atDefault = atDefault === 'separate' ? addressKey(DEFAULT_ADDRESS) : undefined;
    return count === 1 ? 0 : undefined;
  }

  /** Gives each address a server of its own. A list belongs to the cluster that has one of its nodes, or that has no addresses. */
  putOwn(all: readonly Named[], source: ServedAddress['source']): void {
    const byName = Map.groupBy(all, ({ name }) => name);
    const open = this.isOpen && this.kinds[0] ? 0 : undefined;
    const lists = new Set(
      [...byName.values()].filter((same) => same.some(({ at }) => at !== same[0]?.at)),
    );
    for (const { address, name } of all) {
      const same = byName.get(name) as Named[];
      const cluster = lists.has(same)
        ? (same.map((one) => this.serverAt(one.address)).find((id) => this.hasNodes(id)) ?? open)
        : undefined;
      this.put(address, cluster ?? addressKey(address), source);
    }
  }

  /** A local REST API is a proxy in front of the main server. A hosted one is a database of its own, if the main one has a name. */
  putRest(address: Address, main: ServerId): void {
    const { rows } = this;
    const isOther = ({ isRest, server, source }: ServedAddress): boolean =>
      server === main && (isRest || (!isLocal(address) && source !== 'default'));
    const twin = rows.find((one) => isTwin(address, one));
    const server = twin?.server ?? (rows.some(isOther) ? undefined : main);
    const isOwn = server === undefined || this.hasNodes(server);
    this.put(address, isOwn ? addressKey(address) : server, 'variable', true);
  }

  private hasNodes(server: ServerId | undefined): boolean {
    return typeof server === 'number' && Boolean(this.kinds[server]);
  }
}

/** A hosted database has one name for both protocols. */
const isTwin = (rest: Address, other: Address): boolean =>
  !isLocal(rest) && hostKey(rest.host) === hostKey(other.host);

/** The entry of the file, or the description of a server that only variables name. */
export function describedAs(id: ServerId, { servers }: ProjectFile): DescribedServer {
  const { hasUsualAddresses, options, origin } = servers[0] as DescribedServer;
  return (
    servers[id as number] ?? {
      origin,
      addresses: [],
      hasUsualAddresses: true,
      options: optionsOfOther(options, Boolean(hasUsualAddresses)),
      isCluster: false,
    }
  );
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

/**
 * The server with this name, or else the main one.
 *
 * @param choose - Shows how the user selects a server.
 * @throws {Error} When there is none. The message names the choices.
 */
export function serverNamed<T extends Pick<NamedServer, 'isMain' | 'names'>>(
  servers: readonly T[],
  name: string | undefined,
  choose: (name: string) => string,
): T {
  const found = servers.find((one) => (name === undefined ? one.isMain : one.names.includes(name)));
  if (found !== undefined) return found;
  const problem =
    name === undefined
      ? 'Cannot tell which server is meant, because no variable such as REDIS_URL names the main one'
      : `No server has the name ${name}`;
  const choices = servers.map(({ names }) => choose(names[0] as string));
  throw new Error(`${problem}. Choose one: ${choices.join(', or ')}`);
}
