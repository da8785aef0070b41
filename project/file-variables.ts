/** Which variables of a project's `.env` files name a server, and which of those its packages agree on. */
import { sep } from 'node:path';
import { isLocal, mayBeTaken } from '../redirect/local-servers.js';
import type { FileVariables } from '../redirect/routes.js';
import { addressesIn, type Env, type NamedAddress, namesOf } from '../redirect/variables.js';
import type { EnvFiles } from './env-files.js';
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

/** @param env - Its variables beat those of all files. */
export function projectVariables(files: EnvFiles, file: ProjectFile, env: Env): ProjectVariables {
  const packages = [...files.packages()];
  // A program may load a file without the one that overrides it.
  const sources = packages.flatMap(([directory, own]) =>
    [own, ...files.files(directory).values()].map((source) => ({ directory, own, source })),
  );
  const differs = (named: NamedAddress): boolean => {
    const texts = packages.map(([, own]) => JSON.stringify(valuesOf(named, own)));
    return !namesOf(named).some((name) => name in env) && new Set(['{}', ...texts]).size > 2;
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
  const values = Object.assign({}, ...agreed.map(({ named, own }) => valuesOf(named, own)));
  return { values, disputed, disputes };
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
 * The variables of the files that refer to one which the run has changed, as in `redis://cache:${REDIS_PORT}`. A loader would
 * derive an address from that which nothing serves, so even a Node process gets them from the run.
 */
export function derivedNames(files: EnvFiles, env: Env): string[] {
  const [before, after] = [files.packages(), files.withEnvironment(env).packages()];
  return [...before].flatMap(([directory, own]) =>
    addressesIn(own)
      .map(namesOf)
      .filter((names) => names.some((name) => own[name] !== after.get(directory)?.[name]))
      .flat(),
  );
}
