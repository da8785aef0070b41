/** The environment of the command of `valkey-ts exec`: the variables, the routes, the preload and the `node` wrapper. */

import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Deployment } from '../../in-process/deployment.js';
import { reportFolder } from '../../in-process/report/failures.js';
import { derivedAddresses } from '../../project/file-variables.js';
import { type Places, pointVariables, unsetIn } from '../../project/point-variables.js';
import { listsAddresses } from '../../project/project-file.js';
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
import type { RunPlan } from './run-plan.js';
import { type ExecSetup, isCluster, isPortOf } from './setup.js';
import { socketPaths } from './sockets.js';

const PRELOAD = 'preload.js';

/** @param run - The run directory, in which this stores the files that the variables refer to. */
export function environmentFor(
  routes: Routes,
  plan: RunPlan,
  run: string,
  tell: (text: string) => void,
): NodeJS.ProcessEnv {
  const { file, servers, variables } = plan;
  const env = pointedVariables(plan, {
    main: loopbackAt(routes.ports[0]?.to ?? 0),
    served(address) {
      if (routes.listening?.includes(addressKey(address))) return address;
      const port = routedPort(routes.ports, address);
      return port === undefined ? undefined : loopbackAt(port);
    },
    isOwn: (address) => routes.rules.own.includes(addressKey(address)),
    password(place) {
      const { server } = routes.ports.find((one) => addressKey(one) === addressKey(place)) ?? {};
      const setup = servers.find(({ described }) => described.id === server) ?? servers[0];
      return setup?.plan.config.path('requirepass') ?? '';
    },
  });
  const { disputed, hasUsual, values } = variables.ofFiles;
  const added = additionsTo(process.env, env);
  // A Node process removes these, and gives them to its own children in other languages.
  const isOfFiles = (name: string): boolean =>
    name in values || (name in added && (hasUsual || !isUsualVariable(name)));
  const ofFiles = { values: pickVariables(env, isOfFiles), disputed, hasUsual };
  const seenByNode = pickVariables(env, (name) => !(name in added && isOfFiles(name)));
  const derived = derivedAddresses(variables.files, seenByNode).flatMap(([address, original]) => {
    const route = routes.ports.find((one) => addressKey(one) === addressKey(original));
    return route ? { ...route, ...address } : [];
  });
  const ports = distinct([...routes.ports, ...derived]);
  env[ROUTES_VARIABLE] = JSON.stringify({ ...routes, ports, variables: ofFiles, added });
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
  // An installed client would reach the real server beside which the run has started.
  const hasClients = file.programs ?? file.listen === false;
  const warning = hasClients && addPrograms(env, run, flag, Boolean(file.programs));
  if (warning) tell(warning);
  // The command is not a worker, even if a test has started `exec`.
  if (routes.isolation) for (const name of WORKER_VARIABLES) delete env[name];
  return env;
}

/** The variables of the command, which lead to the servers at these places. */
export function pointedVariables(
  { file, servers, variables }: RunPlan,
  places: Omit<Places, 'addsUsual' | 'listens'>,
): NodeJS.ProcessEnv {
  const env = { ...variables.env };
  const listens = Boolean(file.listen);
  const isDefault = (one: Address): boolean => addressKey(one) === addressKey(DEFAULT_ADDRESS);
  // A program without its variables falls back to the default port, where another project may listen.
  const hasDefault = servers.some(({ sockets }) => sockets.some(isDefault));
  const addsUsual = !listens || listsAddresses(file) || !hasDefault;
  const planned = servers.map(({ described }) => described);
  const sources = [...variables.files.packages().values()];
  const unset = unsetIn(sources, file, variables.ofFiles.disputed, planned);
  pointVariables(env, file, unset, { ...places, addsUsual, listens });
  return env;
}

/** @param started - For each server, its nodes; or its port, if the engine has not started. Empty if they run in another process. */
export function routesOf(
  started: readonly (Deployment | number)[],
  { file, servers: setups }: RunPlan,
  args: ExecArguments,
  run: string,
): Routes {
  const served = started.map((one, i) => {
    const setup = setups[i] as ExecSetup;
    const isEarly = typeof one === 'number';
    const nodes = isEarly ? [{ port: one, tlsPort: 0 }] : one.servers;
    const portAt = (address: Address): number => (isEarly ? one : one.serverAt(address).port);
    return { nodes, portAt, restPort: isEarly ? 0 : one.primary.web.restPort, setup };
  });
  const isMain = ({ setup }: (typeof served)[0]): number => Number(setup.described.isMain);
  const mainFirst = served.toSorted((a, b) => isMain(b) - isMain(a));
  const servers = mainFirst.flatMap(({ nodes }) => nodes);
  const sockets = served.flatMap(({ setup }) => setup.sockets);
  const table = setups.flatMap(({ described }) => described.rows);
  const tls = servers.flatMap(({ tlsPort }) =>
    tlsPort === 0 ? [] : addressKey(loopbackAt(tlsPort)),
  );
  const paths = socketPaths(sockets);
  const restrictions = RESTRICTIONS.filter((name) => args.parameters.includes(name));
  const isDirect = (address: Address) => [...tls, ...paths].includes(addressKey(address));
  const http = served.flatMap(({ nodes: { length }, setup }) => {
    const { httpPort } = setup.plan.config.values;
    const all = Array.from({ length }, (_, i) => loopbackAt(httpPort + i));
    return all.filter((one) => isPortOf(setup, one)).map(addressKey);
  });
  const ports = mainFirst.flatMap(({ nodes, portAt, restPort, setup }): PortRoute[] => {
    const { id: server, rows } = setup.described;
    const others = setup.sockets.map(({ host, port }) => ({ host, port, server }));
    return [
      // Clients with a TLS option connect to these too.
      ...nodes.map(({ port }) => ({ ...loopbackAt(port), server, to: port })),
      ...(restPort === 0 ? [] : [{ ...loopbackAt(restPort), server, isRest: true, to: restPort }]),
      ...[...rows, ...others]
        .filter((one) => !(file.listen && isDirect(one)))
        .map((one) => ({ ...one, to: 'isRest' in one ? restPort : portAt(one) })),
    ];
  });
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
      isUp: args.mode === 'development' || undefined,
      servers: served.map(({ nodes, setup }) => {
        const { id, isMain, names } = setup.described;
        const address = loopbackAt(nodes[0]?.port ?? 0);
        return { id, names, isMain, isCluster: isCluster(setup), address };
      }),
      hasPrograms: file.programs,
      restrictions: Object.fromEntries(restrictions.map((name) => [name, args.config.text(name)])),
    },
    isolation: args.isolates ? 'possible' : undefined,
    report: reportFolder() === '' ? undefined : { directory: resolve(reportFolder()) },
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
