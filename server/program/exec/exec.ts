/**
 * `valkey-ts exec`: runs a command with servers that last as long as it does.
 *
 * It checks the settings, listens, starts the command, and only then loads the engine, which is behind run-servers.ts. The
 * command waits only if the engine may yet reject the settings, or has to choose the addresses.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import { FatalConfigError } from '../../config/file.js';
import { reportFolder, tell } from '../../in-process/report/failures.js';
import { NAMING_PARAMETERS } from '../../project/data-directory.js';
import { addressesOf, findProjectFile, type ProjectFile } from '../../project/project-file.js';
import { addressKey } from '../../redirect/address.js';
import { acceptStartedServers } from '../../redirect/started-servers.js';
import { addressesIn, invalidVariable, usualAddresses } from '../../redirect/variables.js';
import { acceptRequests } from '../../redirect/worker-servers.js';
import { type ExecArguments, readArguments } from './arguments.js';
import { runCommand } from './command.js';
import { EarlySockets } from './early-sockets.js';
import { environmentFor, routesOf, type ServedPorts } from './environment.js';
import { Interrupts } from './interrupts.js';
import { listenPlanFor, type PlannedServer, WITHOUT_LISTEN } from './listen-plan.js';
import { flushOutput, openOutput } from './output-relay.js';
import { RunServers } from './run-servers.js';
import { checkIsolation, needsEngine, setupOf } from './setup.js';
import { checkAddresses } from './sockets.js';

/**
 * Starts the servers and the command. The process exits when the command does, or with code 1 after an error.
 *
 * @param given - The arguments after `exec`.
 */
export async function exec(given: readonly string[]): Promise<void> {
  // A reader that is gone must not take the servers away from the command.
  process.stderr.on('error', () => {});
  // The log of each node listens for the exit.
  process.setMaxListeners(0);
  const early = new EarlySockets();
  let stopCommand = async (): Promise<unknown> => undefined;
  try {
    const args = readArguments(given);
    const file = projectFor(args);
    for (const warning of [...args.warnings, ...warningsFor(file, args)]) tell(warning);
    const opening = reportFolder() === '' ? [] : openOutput();
    const run = mkdtempSync(resolve(tmpdir(), 'valkey-ts-exec-'));
    process.once('exit', () => rmSync(run, { recursive: true, force: true, maxRetries: 3 }));
    acceptStartedServers(run);
    if (args.isolates) acceptRequests(run);
    const planned = await planAll(file, args, join(run, 'data'));
    const opened = await openEarly(early, planned, args);
    const startEngines = () => RunServers.start(planned, args, run, early, opened);
    const first = opened === undefined ? await startEngines() : undefined;
    const served = opened ?? first?.running ?? [];
    if (process.stderr.isTTY) tell(`listening at ${served.map(addressTextOf).join(', ')}`);
    const plainRoutes = routesOf(served, file, args, run);
    const routes = (await first?.prepare(plainRoutes)) ?? plainRoutes;
    const env = environmentFor(served[0] as ServedPorts, routes, run, tell);
    const interrupts = new Interrupts();
    const output = await opening;
    const command = runCommand(args.command, env, interrupts, output, tell);
    stopCommand = () => command.stop().then(() => flushOutput(output, interrupts));
    const servers = first ?? (await startEngines());
    servers.serve(routes);
    early.admit();
    void command.result.then(async (result) =>
      process.exit(await servers.finish(result, routes, interrupts, output)),
    );
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof FatalConfigError) process.stderr.write(message, 'latin1');
    else tell(message);
    early.close();
    await stopCommand();
    process.exit(1);
  }
}

function projectFor({ config, listen, programs }: ExecArguments): ProjectFile {
  const addresses = usualAddresses(process.env);
  const dataNames = NAMING_PARAMETERS.map((name) => config.path(name));
  const file = findProjectFile(process.cwd(), addresses, dataNames) ?? {
    servers: [{ origin: '', addresses, hasUsualAddresses: true, options: {}, isCluster: false }],
    allow: [],
  };
  return {
    ...file,
    ...(listen !== undefined && { listen }),
    ...(programs !== undefined && { programs }),
  };
}

/** @throws {Error} When a setting is invalid, or an address is taken. */
async function planAll(
  file: ProjectFile,
  args: ExecArguments,
  temporary: string,
): Promise<PlannedServer[]> {
  const planned = file.servers.map((described, i) => {
    const setup = setupOf(described, i, args, temporary);
    if (args.isolates) checkIsolation(setup);
    const isOptional = described.listenIfFree === true && args.listen === undefined;
    return { setup, listening: file.listen ? listenPlanFor(setup) : WITHOUT_LISTEN, isOptional };
  });
  const taken = await checkAddresses(
    file.servers.flatMap(addressesOf),
    planned.flatMap(({ isOptional, listening }) => (isOptional ? [] : listening.sockets)),
    tell,
  );
  return planned.map((one) => {
    const isTaken = one.listening.sockets.some((address) => taken.includes(addressKey(address)));
    return isTaken ? { ...one, listening: WITHOUT_LISTEN } : one;
  });
}

/** Opens the ports of all servers, or of none if the engine must come first. */
async function openEarly(
  early: EarlySockets,
  planned: readonly PlannedServer[],
  args: ExecArguments,
): Promise<ServedPorts[] | undefined> {
  const hasUnixSocket = planned.some(({ listening }) =>
    listening.sockets.some(({ port }) => port === 0),
  );
  if (hasUnixSocket || planned.some(({ setup }) => needsEngine(setup, args))) return undefined;
  const served: ServedPorts[] = [];
  try {
    for (const one of planned) {
      const port = await early.open(one);
      const servers = [{ port, tlsPort: 0 }];
      served.push({
        portAt: () => port,
        servers,
        setup: one.setup,
        sockets: one.listening.sockets,
      });
    }
    return served;
  } catch {
    // The engine tries again, and then reports the failure or chooses another port.
    early.close();
    return undefined;
  }
}

/** Where a client outside the run can connect. It has no password, because it is printed. */
function addressTextOf({ servers, setup: { described, options } }: ServedPorts): string {
  const isCluster = !described.sentinel && (options.shards ?? options.replicas) !== undefined;
  return `redis://${LOOPBACK_ADDRESS}:${servers[0]?.port}${isCluster ? ' (cluster)' : ''}`;
}

function warningsFor({ servers }: ProjectFile, { parameters }: ExecArguments): string[] {
  const invalid = addressesIn(process.env).filter(({ address }) => address === undefined);
  const stopped = servers.filter(({ options }) => options.clock === 'manual');
  return [
    ...invalid.map((named) => invalidVariable(named).message),
    ...(parameters.includes('dir') ? [] : servers.flatMap(({ dirWarning }) => dirWarning ?? [])),
    ...stopped.map(
      ({ origin }) =>
        `${origin} has a manual clock. Under exec, its time stands still except for CLOCK ADVANCE`,
    ),
  ];
}
