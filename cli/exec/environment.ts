/** The environment of the command of `valkey-ts exec`: the variables, the routes, the preload and the `node` wrapper. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reportFolder } from '../../in-process/report/failures.js';
import { derivedNames } from '../../project/file-variables.js';
import { pointVariables } from '../../project/point-variables.js';
import { RESTRICTIONS } from '../../project/resolve-options.js';
import { additionsTo } from '../../redirect/additions.js';
import { type Address, addressKey, distinct, loopbackAt } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { isInArchive, preloadFlag, withPreload } from '../../redirect/node-options.js';
import {
  type PortRoute,
  ROUTES_VARIABLE,
  type Routes,
  routedPort,
  WORKER_VARIABLES,
} from '../../redirect/routes.js';
import { preferWrapper, startedDirectory, writeVariables } from '../../redirect/run-directory.js';
import { DEFAULT_ADDRESS, isUsualVariable, pickVariables } from '../../redirect/variables.js';
import { IS_EXECUTABLE, ownPath, readOwnFile } from '../../runtime/own-files.js';
import type { ExecArguments } from './arguments.js';
import { writeNodeWrapper } from './node-wrapper.js';
import { addPrograms } from './programs.js';
import type { PlannedServer, RunPlan } from './run-plan.js';
import { type ExecSetup, isPortOf } from './setup.js';
import { socketPaths } from './sockets.js';

/** Where one entry of `valkey-ts.config.json` is served. */
export interface ServedPorts {
  readonly setup: ExecSetup;
  /** Where it listens because of `--listen`. */
  readonly sockets: readonly Address[];
  /** Its first node, and then the others and its Sentinels. */
  readonly servers: readonly { readonly port: number; readonly tlsPort: number }[];
  /** The port of the REST API that stands for those in the variables; 0 without one. */
  readonly restPort: number;
  /** The port of the server that one of the described addresses leads to. */
  portAt(address: Address): number;
}

const PRELOAD = 'preload.js';

/** The variables name the first server. @param run - The run directory, in which this stores the files that they refer to. */
export function environmentFor(
  routes: Routes,
  { file, servers, variables }: RunPlan,
  run: string,
  tell: (text: string) => void,
): NodeJS.ProcessEnv {
  const served = (address: Address) => {
    if (routes.listening?.includes(addressKey(address))) return address;
    const port = routedPort(routes.ports, address);
    return port === undefined ? undefined : loopbackAt(port);
  };
  const env = { ...variables.env };
  // Without its variables, a program would fall back to the default port, which another project may have.
  const isElsewhere =
    routes.run?.isUp &&
    served(DEFAULT_ADDRESS) &&
    !routes.listening?.includes(addressKey(DEFAULT_ADDRESS));
  pointVariables(env, isElsewhere ? { ...file, defaults: true } : file, variables.unset, {
    first: loopbackAt(routes.ports[0]?.to ?? 0),
    served,
    isOwn: (address) => routes.rules.own.includes(addressKey(address)),
    listens: routes.listening !== undefined,
    password(place) {
      const { server } = routes.ports.find((one) => addressKey(one) === addressKey(place)) ?? {};
      return (
        (servers.find(({ id }) => id === server) ?? servers[0])?.setup.plan.config.path(
          'requirepass',
        ) ?? ''
      );
    },
  });
  const { disputed, values } = variables.ofFiles;
  const [additions, derived] = [additionsTo(process.env, env), derivedNames(variables.files, env)];
  const added = pickVariables(
    env,
    (name) => name in additions && (isUsualVariable(name) || !derived.includes(name)),
  );
  const ofFiles = {
    values: pickVariables(
      env,
      (name) => name in values || (name in added && !isUsualVariable(name)),
    ),
    disputed,
  };
  env[ROUTES_VARIABLE] = JSON.stringify({ ...routes, variables: ofFiles, added });
  writeVariables(
    run,
    pickVariables(env, (name) => name === ROUTES_VARIABLE || isUsualVariable(name)),
  );
  const preload = preloadPath(run);
  const flag = preloadFlag(preload, run);
  env.NODE_OPTIONS = withPreload(env.NODE_OPTIONS, flag);
  if (routes.report) env.MOCHA_OPTIONS = `${env.MOCHA_OPTIONS ?? ''} --require "${preload}"`.trim();
  writeNodeWrapper(run, flag);
  preferWrapper(env, run);
  const warning = routes.run?.hasPrograms && addPrograms(env, run, flag);
  if (warning) tell(warning);
  // The command is not a worker, even if a test has started `exec`.
  if (routes.isolation) for (const name of WORKER_VARIABLES) delete env[name];
  return env;
}

export function routesOf(
  served: readonly ServedPorts[],
  { file, servers: planned, table }: RunPlan,
  args: ExecArguments,
  run: string,
): Routes {
  const servers = served.flatMap((one) => one.servers);
  const sockets = served.flatMap((one) => one.sockets);
  const tls = servers.flatMap(({ tlsPort }) =>
    tlsPort === 0 ? [] : addressKey(loopbackAt(tlsPort)),
  );
  const paths = socketPaths(sockets);
  const restrictions = RESTRICTIONS.filter((name) => args.parameters.includes(name));
  const isDirect = (address: Address) => [...tls, ...paths].includes(addressKey(address));
  const http = served.flatMap(({ servers: { length }, setup }) => {
    const { httpPort } = setup.plan.config.values;
    const all = Array.from({ length }, (_, i) => loopbackAt(httpPort + i));
    return all.filter((one) => isPortOf(setup, one)).map(addressKey);
  });
  const ports = served.flatMap(
    ({ portAt, restPort, servers: nodes, sockets: own }, i): PortRoute[] => {
      const server = (planned[i] as PlannedServer).id;
      const rows = table.filter((one) => one.server === server);
      const others = own.map(({ host, port }) => ({ host, port, server }));
      return [
        // Clients with a TLS option connect to these too.
        ...nodes.map(({ port }) => ({ ...loopbackAt(port), server, to: port })),
        ...(restPort === 0
          ? []
          : [{ ...loopbackAt(restPort), server, isRest: true, to: restPort }]),
        ...[...rows, ...others]
          .filter((one) => !(file.listen && isDirect(one)))
          .map((one) => ({ ...one, to: 'isRest' in one ? restPort : portAt(one) })),
      ];
    },
  );
  // A program may combine the host of one variable with the port of a usual one.
  const isOnlyPort = ({ host }: Address): boolean =>
    table.filter((one) => one.host === host).length === 1;
  const combined = ports
    .filter((one) => !file.listen && one.source === 'variable' && !isLocal(one) && isOnlyPort(one))
    .map((one) => ({ ...one, port: servers[0]?.port ?? one.port }));
  return {
    ports: distinct([...ports, ...combined]),
    listening: file.listen ? sockets.map(addressKey) : undefined,
    rules: { allow: file.allow, own: [...tls, ...http, ...paths], started: startedDirectory(run) },
    run: {
      directory: run,
      isUp: args.isUp || undefined,
      hasPrograms: file.programs,
      restrictions: Object.fromEntries(restrictions.map((name) => [name, args.config.text(name)])),
    },
    isolation: args.isolates ? 'possible' : undefined,
    report: reportFolder() === '' ? undefined : {},
    variables: { values: {}, disputed: [] },
  };
}

/** Other programs cannot read the files inside the executable or an archive. */
function preloadPath(run: string): string {
  if (!IS_EXECUTABLE && !isInArchive(ownPath(PRELOAD))) return ownPath(PRELOAD);
  const path = join(run, 'preload.cjs');
  writeFileSync(path, readOwnFile(PRELOAD));
  return path;
}
