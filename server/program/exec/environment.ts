/** The environment of the command of `valkey-ts exec`: the variables, the routes, the preload and the `node` wrapper. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import { IS_EXECUTABLE, ownPath, readOwnFile } from '../../context/own-files.js';
import { addressesOf, type ProjectFile } from '../../project/project-file.js';
import { RESTRICTIONS } from '../../project/resolve-options.js';
import { type Address, addressKey, distinct, isHttpUrl } from '../../redirect/address.js';
import { isInArchive, preloadFlag, withPreload } from '../../redirect/node-options.js';
import {
  NO_SERVER_PORT,
  type PortRoute,
  ROUTES_VARIABLE,
  type Routes,
  routedPort,
  WORKER_VARIABLES,
} from '../../redirect/routes.js';
import { preferWrapper, writeVariables } from '../../redirect/run-directory.js';
import { addressesIn, isAddressVariable, pointerFor } from '../../redirect/variables.js';
import type { ExecArguments } from './arguments.js';
import { writeNodeWrapper } from './node-wrapper.js';
import { addPrograms } from './programs.js';
import type { ExecSetup } from './setup.js';
import { socketPaths } from './sockets.js';

/** Where one entry of `valkey-ts.config.json` is served. */
export interface ServedPorts {
  readonly setup: ExecSetup;
  /** Where it listens because of `--listen`. */
  readonly sockets: readonly Address[];
  /** Its first node, and then the others and its Sentinels. */
  readonly servers: readonly { readonly port: number; readonly tlsPort: number }[];
  /** The port of the server that one of the described addresses leads to. */
  portAt(address: Address): number;
}

const PRELOAD = 'preload.js';

const local = (port: number): Address => ({ host: LOOPBACK_ADDRESS, port });

/** The variables name the first server. @param run - The run directory, in which this stores the files that they refer to. */
export function environmentFor(
  { servers, setup }: ServedPorts,
  routes: Routes,
  run: string,
  tell: (text: string) => void,
): NodeJS.ProcessEnv {
  const served = (address: Address) => {
    if (routes.listening?.includes(addressKey(address))) return address;
    const port = routedPort(routes.ports, address);
    return port === undefined || port === NO_SERVER_PORT ? undefined : local(port);
  };
  const env: NodeJS.ProcessEnv = { ...process.env, [ROUTES_VARIABLE]: JSON.stringify(routes) };
  const { described, plan } = setup;
  const point = pointerFor(routes.listening !== undefined, described.implied !== undefined);
  point(env, local(servers[0]?.port ?? 0), served, plan.config.path('requirepass'));
  const isOurs = ([name]: [string, unknown]) => name === ROUTES_VARIABLE || isAddressVariable(name);
  writeVariables(run, Object.fromEntries(Object.entries(env).filter(isOurs)));
  const flag = preloadFlag(preloadPath(run), run);
  env.NODE_OPTIONS = withPreload(env.NODE_OPTIONS, flag);
  writeNodeWrapper(run, flag);
  preferWrapper(env, run);
  const warning = routes.hasPrograms && addPrograms(env, run, flag);
  if (warning) tell(warning);
  // The command is not a worker, even if a test has started `exec`.
  if (routes.isolation) for (const name of WORKER_VARIABLES) delete env[name];
  return env;
}

export function routesOf(
  served: readonly ServedPorts[],
  file: ProjectFile,
  args: ExecArguments,
  run: string,
): Routes {
  const servers = served.flatMap((one) => one.servers);
  const sockets = served.flatMap((one) => one.sockets);
  const tls = servers.flatMap(({ tlsPort }) => (tlsPort === 0 ? [] : addressKey(local(tlsPort))));
  const paths = socketPaths(sockets);
  const restrictions = RESTRICTIONS.filter((name) => args.parameters.includes(name));
  const isDirect = (address: Address) => [...tls, ...paths].includes(addressKey(address));
  const ports: PortRoute[] = [
    // Clients with a TLS option connect to these too.
    ...servers.map(({ port }) => ({ ...local(port), to: port })),
    ...served.flatMap(({ portAt, setup: { described }, sockets }) =>
      [...addressesOf(described), ...(described.implied ?? []), ...sockets]
        .filter((one) => !(file.listen && isDirect(one)))
        .map((one) => ({ ...one, to: portAt(one) })),
    ),
    // The guard would not recognize the requests of a REST client.
    ...addressesIn(process.env).flatMap(({ address, url }) =>
      address && isHttpUrl(url) ? { ...address, to: NO_SERVER_PORT } : [],
    ),
  ];
  return {
    ports: distinct(ports),
    allow: [...file.allow, ...tls, ...paths],
    isStrict: true,
    run,
    hasPrograms: file.programs,
    isolation: args.isolates ? 'possible' : undefined,
    restrictions: Object.fromEntries(restrictions.map((name) => [name, args.config.text(name)])),
    listening: file.listen ? sockets.map(addressKey) : undefined,
  };
}

/** Other programs cannot read the files inside the executable or an archive. */
function preloadPath(run: string): string {
  if (!IS_EXECUTABLE && !isInArchive(ownPath(PRELOAD))) return ownPath(PRELOAD);
  const path = join(run, 'preload.cjs');
  writeFileSync(path, readOwnFile(PRELOAD));
  return path;
}
