/** Adds the command line to the plan of a project: the settings of each server, and its sockets. Nothing is opened. */
import { tell } from '../../in-process/report/failures.js';
import type { EnvFiles } from '../../project/env-files.js';
import { planServers } from '../../project/plan.js';
import { findProjectFile, type ProjectFile } from '../../project/project-file.js';
import { type RunVariables, variablesFor } from '../../project/run-variables.js';
import { type Address, addressKey } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import {
  addressesIn,
  type Env,
  invalidVariable,
  isUsualVariable,
} from '../../redirect/variables.js';
import { DATA_NAMES } from '../../server/config/file-path.js';
import type { ExecArguments } from './arguments.js';
import { listenPlanFor } from './listen-plan.js';
import { hasDataAtDefault } from './servers-record.js';
import {
  checkIsolation,
  type ExecSetup,
  hasNodes,
  isPortOf,
  type ServerSettings,
  settingsOf,
  withTokens,
} from './setup.js';

export interface RunPlan {
  /** With the settings of the command line. */
  readonly file: ProjectFile;
  /** In the order of `planServers`. */
  readonly servers: readonly ExecSetup[];
  /** Those of the command, which starts in the working directory. */
  readonly variables: RunVariables;
  /** Those from which the servers were planned. */
  readonly planned: RunVariables;
}

/** @param ofFiles - The variables of `.env` files that the project file may name. */
export function projectFileFor({ config, programs }: ExecArguments, ofFiles: Env): ProjectFile {
  const dataNames = DATA_NAMES.map((name) => config.path(name));
  const file = findProjectFile(process.cwd(), { ...ofFiles, ...process.env }, dataNames);
  return { ...file, ...(programs !== undefined && { programs }) };
}

/**
 * @param files - Those of the working directory.
 * @param ofProject - Those that decide on the servers, if they are others.
 * @throws {Error} When a setting is invalid.
 */
export function planRun(
  args: ExecArguments,
  file: ProjectFile,
  files: EnvFiles,
  ofProject = files,
): RunPlan {
  for (const named of addressesIn(process.env))
    if (!named.address && isUsualVariable(named.name)) tell(invalidVariable(named).message);
  const listed = file.servers.map((described, i) => settingsOf(described, i, args));
  const first = listed[0] as ServerSettings;
  const isOwnPort = (address: Address): boolean => listed.some((one) => isPortOf(one, address));
  const variables = variablesFor(file, files, isOwnPort);
  const planned = ofProject === files ? variables : variablesFor(file, ofProject, isOwnPort);
  // The working directory may be one that the search from the project's root skips.
  const { agreed, disputed: ofPackages, overridden } = variables.named;
  const own = planned === variables ? [] : [...agreed, ...ofPackages, ...overridden];
  const named = { ...planned.named, overridden: [...planned.named.overridden, ...own] };
  const isKept = first.keepsData && hasDataAtDefault(first.plan.config.path('dir'));
  const disputed = named.disputed.flatMap(({ address }) => (address ? addressKey(address) : []));
  // A program outside Node loads the address of its own package, and needs a socket there.
  const needsSocket = (one: Address): boolean =>
    file.listen !== false && isLocal(one) && disputed.includes(addressKey(one));
  const servers = planServers(file, named, {
    hasNodes: hasNodes(first),
    port: first.options.port,
    atDefault: isKept ? 'main' : args.mode === 'test' ? 'separate' : 'none',
  }).map((described, i): ExecSetup => {
    const tokens = described.rows
      .filter(({ isRest }) => isRest)
      .map((one) => [...planned.tokensAt(one), ...variables.tokensAt(one)]);
    const settings = withTokens(listed[i] ?? settingsOf(described, i, args), tokens);
    const setup = { ...settings, described };
    if (args.isolates) checkIsolation(setup);
    const needed = described.addresses.filter(needsSocket);
    return { ...setup, ...listenPlanFor(setup, Boolean(file.listen), needed) };
  });
  return { file, planned, servers, variables };
}
