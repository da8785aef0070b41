/** Which variables of a project's `.env` files name a server, and which of those its packages agree on. */
import { sep } from 'node:path';
import { type Address, addressKey } from '../redirect/address.js';
import { isLocal, mayBeTaken } from '../redirect/local-servers.js';
import { repoint } from '../redirect/repoint.js';
import type { FileVariables } from '../redirect/routes.js';
import {
  addressesIn,
  type Env,
  isUsualVariable,
  type NamedAddress,
  namesOf,
} from '../redirect/variables.js';
import type { EnvFiles } from './env-files.js';
import { planServers } from './plan.js';
import { isListedIn, namedIn, realNamesIn } from './point-variables.js';
import type { ProjectFile } from './project-file.js';

/** A variable that packages disagree on, with the value of one of them. */
interface Dispute {
  readonly directory: string;
  readonly named: NamedAddress;
  /** All variables of that package. */
  readonly own: Env;
}

export interface ProjectVariables extends FileVariables {
  /** Without the values that `allow` lists. */
  readonly disputes: readonly Dispute[];
}

const valuesOf = (named: NamedAddress, source: Env): Env =>
  Object.fromEntries(
    namesOf(named).flatMap((name) => (name in source ? [[name, source[name]]] : [])),
  );

/** Makes values, as JSON, equal if they differ only in the addresses of one server. */
function standInsOf(file: ProjectFile): (text: string) => string {
  const servers = planServers(file, { agreed: [], disputed: [], overridden: [], real: [] });
  // The addresses of Sentinels and replicas do not lead to the same node.
  const rows = servers.flatMap(({ rows, sentinel }) => (sentinel ? [] : rows));
  const targetOf = ({ address }: NamedAddress): Address | undefined => {
    const row = address && rows.find((one) => addressKey(one) === addressKey(address));
    return address && { host: hostFor(`${row?.server ?? addressKey(address)}`), port: 1 };
  };
  const hosts = new Map<string, string>();
  const hostFor = (key: string): string => hosts.getOrInsert(key, `server${hosts.size}`);
  return (text) => {
    const values: Env = JSON.parse(text);
    repoint(values, { isServer: () => true, targetOf });
    return JSON.stringify(Object.entries(values).sort());
  };
}

/** @param env - Its variables beat those of all files. */
export function projectVariables(files: EnvFiles, file: ProjectFile, env: Env): ProjectVariables {
  const packages = [...files.packages()];
  // A program may load a file without the one that overrides it.
  const sources = packages.flatMap(([directory, own]) =>
    [own, ...files.files(directory).values()].map((source) => ({ directory, own, source })),
  );
  const standIn = standInsOf(file);
  const differs = (named: NamedAddress): boolean => {
    if (namesOf(named).some((name) => name in env)) return false;
    const texts = new Set(packages.map(([, own]) => JSON.stringify(valuesOf(named, own))));
    texts.delete('{}');
    return texts.size > 1 && new Set(texts.values().map(standIn)).size > 1;
  };
  // Most packages have the same variables.
  const verdicts = new Map<string, boolean>();
  const isDisputed = (named: NamedAddress): boolean =>
    verdicts.getOrInsertComputed(namesOf(named).join('='), () => differs(named));
  const all = sources.flatMap(({ source }) => addressesIn(source, isListedIn(file)));
  const disputed = [...new Set(all.filter(isDisputed).flatMap(namesOf))];
  const served = sources.flatMap(({ directory, own, source }) =>
    namedIn([source], file).map((named) => ({ directory, named, own })),
  );
  const disputes = served.filter(({ named }) => disputed.includes(named.name));
  const real = realNamesIn(
    packages.map(([, own]) => own),
    file,
  );
  const agreed = served
    .filter(({ named }) => ![...disputed, ...real].includes(named.name))
    .toReversed();
  // A host and its port must come from one package.
  const last = new Map(agreed.map(({ named, own }) => [named.name, valuesOf(named, own)]));
  const values = Object.assign({}, ...last.values());
  const hasUsual = packages.some(([, own]) => Object.keys(own).some(isUsualVariable));
  return { values, disputed, disputes, hasUsual };
}

/**
 * For a child of the preset, which cannot reject a whole run. The child gets the values of the package in which it starts.
 * Elsewhere it gets those of the first package, if it could otherwise reach a real server.
 */
export function variablesAt(
  { disputed, disputes, values }: ProjectVariables,
  cwd: string,
): FileVariables {
  const isHarmful = ({ named: { address } }: Dispute): boolean =>
    address !== undefined && (!isLocal(address) || mayBeTaken(address));
  const chosen = [
    ...disputes.filter(isHarmful).toReversed(),
    ...disputes.filter(({ directory }) => (cwd + sep).startsWith(directory + sep)),
  ];
  const last = new Map(chosen.map(({ named, own }) => [named.name, valuesOf(named, own)]));
  return { values: Object.assign({}, values, ...last.values()), disputed };
}

/**
 * The addresses that a loader derives from a variable which the run has changed, as in `redis://cache:${REDIS_PORT}`. Each comes
 * with the address that it has without the run.
 */
export function derivedAddresses(files: EnvFiles, env: Env): (readonly [Address, Address])[] {
  const after = files.withEnvironment(env).packages();
  return [...files.packages()].flatMap(([directory, own]) => {
    const derived = Map.groupBy(addressesIn(after.get(directory) ?? {}), ({ name }) => name);
    return addressesIn(own).flatMap(({ address, name }) => {
      const other = derived.get(name)?.shift()?.address;
      return address && other ? [[other, address] as const] : [];
    });
  });
}
