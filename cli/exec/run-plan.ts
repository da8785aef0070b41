/** Plans one run: its servers, the addresses of each, and their sockets. Nothing is opened. */
import { dirname } from 'node:path';
import { besideUp } from '../../project/beside-up.js';
import { developmentDirectory } from '../../project/development.js';
import { EnvFiles } from '../../project/env-files.js';
import { optionsOfOther, planAddresses } from '../../project/plan.js';
import {
  type DescribedServer,
  findProjectFile,
  NO_FILE,
  type ProjectFile,
} from '../../project/project-file.js';
import { type RunVariables, variablesFor } from '../../project/run-variables.js';
import { type Address, addressKey, isLocalhost } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import type { ServedAddress, ServerId } from '../../redirect/routes.js';
import { DATA_NAMES } from '../../server/config/file-path.js';
import type { ExecArguments } from './arguments.js';
import { type ListenPlan, listenPlanFor } from './listen-plan.js';
import {
  checkIsolation,
  type ExecSetup,
  hasNodes,
  isPortOf,
  setupOf,
  withLogins,
} from './setup.js';

export interface PlannedServer {
  readonly id: ServerId;
  readonly setup: ExecSetup;
  readonly listening: ListenPlan;
}

export interface RunPlan {
  /** With the settings of the command line. */
  readonly file: ProjectFile;
  /** Whether the user has said that all clients run in Node. */
  readonly isNodeOnly: boolean;
  /** Those of the file, and then those that only variables name. */
  readonly servers: readonly PlannedServer[];
  readonly table: readonly ServedAddress[];
  readonly variables: RunVariables;
}

/** @throws {Error} When a setting is invalid. */
export function planRun(args: ExecArguments): RunPlan {
  const { config, isUp, listen, programs } = args;
  const files = new EnvFiles(process.cwd(), isUp ? 'development' : 'test');
  // The servers of `up` are the same from each package.
  const ofHome =
    isUp && new EnvFiles(dirname(developmentDirectory(process.cwd())), 'development').preferred;
  const dataNames = DATA_NAMES.map((name) => config.path(name));
  const read =
    findProjectFile(process.cwd(), { ...files.preferred, ...ofHome, ...process.env }, dataNames) ??
    NO_FILE;
  const file = {
    ...(isUp ? read : besideUp(read, listen ?? read.listen)),
    ...(listen !== undefined && { listen }),
    ...(programs !== undefined && { programs }),
  };
  const listed = file.servers.map((described, i) => setupOf(described, i, args));
  const first = listed[0] as ExecSetup;
  const variables = variablesFor(file, files, (address) =>
    listed.some((one) => isPortOf(one, address)),
  );
  const table = planAddresses(file, variables.named, {
    hasNodes: hasNodes(first),
    port: first.options.port,
  });
  const disputed = variables.named.disputed.flatMap(({ address }) =>
    address ? addressKey(address) : [],
  );
  const ids = new Set([...listed.keys(), ...table.map(({ server }) => server)]);
  const servers = [...ids].map((id, index): PlannedServer => {
    const rows = table.filter(({ server }) => server === id);
    const addresses = rows.filter(({ isRest, source }) => !isRest && source !== 'overridden');
    const given = listed[index] ?? setupOf(otherThan(first), index, args);
    const { described } = given;
    const setup = withLogins(
      described.hasUsualAddresses ? { ...given, described: { ...described, addresses } } : given,
      variables,
      rows.filter(({ isRest }) => isRest),
    );
    if (args.isolates) checkIsolation(setup);
    // A program outside Node loads the address of its own package, and needs a socket there.
    const isNeeded = (one: Address): boolean =>
      file.listen !== false && isLocal(one) && disputed.includes(addressKey(one));
    const own = isUp && id === 0 ? withOwnPortOnly(setup, args, addresses) : setup;
    return {
      id,
      setup,
      listening: listenPlanFor(own, Boolean(file.listen), isUp ? [] : addresses.filter(isNeeded)),
    };
  });
  return { file, isNodeOnly: (isUp ? read : file).listen === false, servers, table, variables };
}

/** Lets checkouts run side by side: `--port` replaces the first server's ports, and a variable replaces the default one. */
function withOwnPortOnly(
  setup: ExecSetup,
  { parameters }: ExecArguments,
  rows: readonly ServedAddress[],
): ExecSetup {
  const { described, options } = setup;
  const isMoved = parameters.includes('port') && options.port !== undefined;
  const isNamed = rows.some((one) => isLocalhost(one) && one.source !== 'default');
  const isOpened = (one: Address): boolean =>
    !isLocalhost(one) ||
    !(isMoved || (isNamed && rows.some((row) => row === one && row.source === 'default')));
  return { ...setup, described: { ...described, addresses: described.addresses.filter(isOpened) } };
}

function otherThan(first: ExecSetup): DescribedServer {
  const { hasUsualAddresses, options, origin } = first.described;
  const own = optionsOfOther(options, Boolean(hasUsualAddresses));
  return { origin, addresses: [], hasUsualAddresses: true, options: own, isCluster: false };
}
