/** The servers that the environment and the `.env` files of a run name. */
import { relative } from 'node:path';
import { type Address, addressKey, isHttpUrl } from '../redirect/address.js';
import { isLocal } from '../redirect/local-servers.js';
import { type Env, isUsualVariable, type NamedAddress } from '../redirect/variables.js';
import type { EnvFiles } from './env-files.js';
import { type ProjectVariables, projectVariables } from './file-variables.js';
import type { PlanVariables } from './plan.js';
import { namedIn, realIn } from './point-variables.js';
import type { ProjectFile } from './project-file.js';

export interface RunVariables {
  readonly files: EnvFiles;
  readonly ofFiles: ProjectVariables;
  /** The environment, with the variables of the files that name a server. They do not lead to the run's servers yet. */
  readonly env: Env;
  readonly named: PlanVariables;
  /** The tokens that the variables have for a REST API. */
  tokensAt(address: Address): string[];
}

/** @param isOwnPort - Whether a server of the run has an address without redirection, as its `tls-port` or `http-port`. */
export function variablesFor(
  file: ProjectFile,
  files: EnvFiles,
  isOwnPort: (address: Address) => boolean,
  given: Env = process.env,
): RunVariables {
  const ofFiles = projectVariables(files, file, given);
  const env = { ...ofFiles.values, ...given };
  const singles = [...files.files().values()];
  const sources = [env, ...files.packages().values(), ...singles];
  const needsServer = ({ address, name, url }: NamedAddress): boolean =>
    !(address && isOwnPort(address) && (isHttpUrl(url) || !isUsualVariable(name)));
  const tokensAt = (address: Address): string[] =>
    namedIn(sources, file)
      .filter((one) => one.address && addressKey(one.address) === addressKey(address))
      .flatMap(({ name }) =>
        ['_TOKEN', '_READ_ONLY_TOKEN'].map((end) => name.replace(/_?URL$/i, '') + end),
      )
      .flatMap((name) => sources.map((source) => source[name] ?? ''))
      .filter((token) => /^\S+$/.test(token));
  return {
    files,
    ofFiles,
    env,
    named: {
      agreed: namedIn([env], file).filter(needsServer),
      disputed: ofFiles.disputes.map(({ named }) => named).filter(needsServer),
      overridden: namedIn(singles, file).filter(needsServer),
      real: sources.flatMap((source) => realIn(source, file)),
    },
    tokensAt,
  };
}

/** @throws {Error} When a program outside Node could load the address of a real server, which no variable hides. */
export function checkDisputes({ files, ofFiles }: RunVariables, subcommand: string): void {
  const remote = ofFiles.disputes.find(({ named }) => named.address && !isLocal(named.address));
  if (remote === undefined) return;
  const { address, name } = remote.named;
  const places = [...files.packages()].flatMap(([path, own]) =>
    name in own ? relative('.', path) || '.' : [],
  );
  throw new Error(
    [
      `packages disagree on ${name} (${places.join(', ')}), so each keeps its own value. The command was not started, because a program outside Node could reach the real ${addressKey(address as Address)}.`,
      `  Run valkey-ts ${subcommand} in each package, or set ${name} for all of them.`,
      '  Or, if all clients run in Node, where they are redirected, put this into valkey-ts.config.json:',
      '    { "listen": false }',
    ].join('\n'),
  );
}
