/** Leads the variables of a run to the servers of its project. */
import { type Address, addressKey, isHttpUrl } from '../redirect/address.js';
import { addUsualVariables, isPathOnly, repoint } from '../redirect/repoint.js';
import {
  addressesIn,
  type Env,
  isAllowedVariable,
  isUsualVariable,
  type NamedAddress,
  namesOf,
  validAddress,
} from '../redirect/variables.js';
import type { PlannedServer } from './plan.js';
import { addressesOf, type ProjectFile } from './project-file.js';

export interface Places {
  /** Where the main server is; without one, the first. */
  readonly main: Address;
  /** Where the server, or its REST API, is that has this address; undefined if none does. */
  served(address: Address): Address | undefined;
  /** Whether a test server has the address without redirection, as its `tls-port` or `http-port`. */
  isOwn(address: Address): boolean;
  /** Whether the run has `--listen`. Variables then change only if they have to. */
  readonly listens: boolean;
  /** Whether the usual variables are added. */
  readonly addsUsual: boolean;
  /** That of the server at one of these places. */
  password(place: Address): string;
}

/** Whether a server of the file lists an address. */
export function isListedIn({ servers }: ProjectFile): (address: Address) => boolean {
  const keys = new Set(servers.flatMap(addressesOf).map(addressKey));
  return (address) => keys.has(addressKey(address));
}

/** Whether a variable is to reach a real server. An address of the file keeps its own server. */
export function isRealIn(file: ProjectFile): (named: NamedAddress) => boolean {
  const isListed = isListedIn(file);
  return (named) =>
    isAllowedVariable(
      named,
      named.address && isListed(named.address)
        ? file.allow.filter((one) => !one.endsWith(':*'))
        : file.allow,
    );
}

/** The servers that these variables name, except for those that are to stay real. */
export function namedIn(sources: readonly Env[], file: ProjectFile): NamedAddress[] {
  const [isListed, isReal] = [isListedIn(file), isRealIn(file)];
  return sources.flatMap((source) => addressesIn(source, isListed)).filter((one) => !isReal(one));
}

/** The addresses that are to stay real, because `allow` lists them or their variables. */
export function realIn(env: Env, file: ProjectFile): Address[] {
  const named = addressesIn(env).filter(isRealIn(file));
  const listed = file.allow.map(validAddress);
  return [...named.map(({ address }) => address), ...listed].filter((one) => one !== undefined);
}

/** The variables that are to stay real. */
export function realNamesIn(sources: readonly Env[], file: ProjectFile): string[] {
  return sources
    .flatMap((source) => addressesIn(source))
    .filter(isRealIn(file))
    .flatMap(namesOf);
}

/** The usual variables that a run must not add: packages disagree on them, they are to stay real, or another server names them. */
export function unsetIn(
  sources: readonly Env[],
  file: ProjectFile,
  disputed: readonly string[],
  servers: readonly Pick<PlannedServer, 'isMain' | 'templates'>[],
): string[] {
  // The main server's value would move another one for a process that reads the file again.
  const ofOthers = servers
    .filter(({ isMain }) => !isMain)
    .flatMap(({ templates = [] }) => templates.join().match(/\w+/g) ?? []);
  return [...disputed, ...realNamesIn(sources, file), ...ofOthers];
}

/** @param unset - See `unsetIn`. */
export function pointVariables(
  env: Env,
  file: ProjectFile,
  unset: readonly string[],
  places: Places,
): void {
  const { addsUsual, main, isOwn, listens, password, served } = places;
  const isReal = isRealIn(file);
  repoint(env, {
    isServer: isListedIn(file),
    password,
    targetOf(named) {
      if (isReal(named) || isPathOnly(named)) return undefined;
      const { address, name, url } = named;
      if (address && isOwn(address) && (isHttpUrl(url) || !isUsualVariable(name))) return undefined;
      const to = (address && served(address)) ?? main;
      return to === address && (listens || !isUsualVariable(name) || isHttpUrl(url))
        ? undefined
        : to;
    },
  });
  if (addsUsual) addUsualVariables(env, main, { isReal, password, unset });
}
