/**
 * `valkey-ts exec`: runs a command with servers that last as long as it does. `valkey-ts up` is the same with `--listen` and
 * a directory, and needs no command.
 *
 * It checks the settings, listens, starts the command, and only then loads the engine, which is behind run-servers.ts. The
 * command waits only if the engine may yet reject the settings, or has to choose the addresses.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { reportFolder, tell } from '../../in-process/report/failures.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { acceptTestMessages } from '../../redirect/test-messages.js';
import { addressesIn, invalidVariable, isUsualVariable } from '../../redirect/variables.js';
import { acceptRequests } from '../../redirect/worker-servers.js';
import { FatalConfigError } from '../../server/config/file.js';
import { settingsFor } from '../../server/config/given-settings.js';
import type { DescribedServer, ProjectFile } from '../../testkit/project/project-file.js';
import { type ExecArguments, readArguments, type Subcommand } from './arguments.js';
import { runCommand } from './command.js';
import { EarlySockets } from './early-sockets.js';
import { environmentFor, routesOf, type ServedPorts } from './environment.js';
import { explanationOf } from './explain.js';
import { Interrupts } from './interrupts.js';
import { type PlannedServer, planRun, type RunPlan } from './run-plan.js';
import { RunServers } from './run-servers.js';
import { checkDisputes } from './run-variables.js';
import { needsEngine } from './setup.js';
import { checkAddresses } from './sockets.js';
import { announce, untilStopped, withDevelopmentDirectory } from './up.js';

/**
 * Starts the servers and the command. The process exits when the command does, or with code 1 after an error.
 *
 * @param given - The arguments after the subcommand.
 */
export async function exec(name: Subcommand, given: readonly string[]): Promise<void> {
  // A reader that is gone must not take the servers away from the command.
  process.stderr.on('error', () => {});
  // The log of each node listens for the exit.
  process.setMaxListeners(0);
  const early = new EarlySockets();
  let stopCommand = async (): Promise<unknown> => undefined;
  try {
    const read = readArguments(name, given);
    const args = read.isUp ? withDevelopmentDirectory(read) : read;
    const plan = planRun(args);
    const { file, servers: planned } = plan;
    for (const warning of [...args.warnings, ...warningsFor(file, read)]) tell(warning);
    if (args.explains) {
      process.stdout.write(explanationOf(plan, args.directory));
      return await check(plan, args, given).catch(({ message }) =>
        tell(`a run would be rejected: ${message}`),
      );
    }
    await check(plan, args, given);
    const run = mkdtempSync(resolve(tmpdir(), 'valkey-ts-exec-'));
    process.once('exit', () => rmSync(run, { recursive: true, force: true, maxRetries: 3 }));
    if (args.isolates) acceptRequests(run);
    if (reportFolder() !== '') acceptTestMessages(run);
    const opened = await openEarly(early, planned, args);
    const startEngines = () => RunServers.start(planned, file, args, run, early, opened);
    const first = opened === undefined ? await startEngines() : undefined;
    const served = opened ?? first?.running ?? [];
    const running = first?.running ?? [];
    if (args.isUp) announce(running, args);
    else if (process.stderr.isTTY) tell(`listening at ${served.map(addressTextOf).join(', ')}`);
    const plainRoutes = routesOf(served, plan, args, run);
    const routes = (await first?.prepare(plainRoutes)) ?? plainRoutes;
    const envOf = () => environmentFor(served[0] as ServedPorts, routes, plan, run, tell);
    const interrupts = new Interrupts();
    const command = args.command
      ? runCommand(args.command, envOf(), interrupts, tell)
      : untilStopped(running);
    stopCommand = command.stop;
    const servers = first ?? (await startEngines());
    servers.serve(routes);
    early.admit();
    void command.result.then(async (result) =>
      process.exit(await servers.finish(result, routes, interrupts)),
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

/** @throws {Error} When the command could reach a real server, or an address is taken. */
async function check(
  plan: RunPlan,
  { command, explains, isUp }: ExecArguments,
  given: readonly string[],
): Promise<void> {
  const { file, isNodeOnly, servers, table, variables } = plan;
  if (!isNodeOnly && (command || (explains && !isUp)))
    checkDisputes(variables, isUp ? 'up' : 'exec');
  const { agreed, overridden } = variables.named;
  const named = [...agreed, ...overridden].flatMap(({ address }) => address ?? []);
  const sockets = servers.flatMap(({ listening }) => listening.sockets);
  if (file.listen === false) return;
  // Without --listen, a fixed port would still be opened.
  const { port } = (servers[0] as PlannedServer).setup.options;
  if (port && !isUp) await checkAddresses([], [{ host: 'localhost', port }], null);

  await checkAddresses([...table, ...named], sockets, isUp ? null : given);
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
        restPort: 0,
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

function warningsFor({ servers }: ProjectFile, args: ExecArguments): string[] {
  const { config, hasDir, isUp, lines, parameters } = args;
  const keepsNothing =
    hasDir &&
    !isUp &&
    /^save /im.test(lines) &&
    config.values.save.length === 0 &&
    !config.values.appendonly;
  const invalid = addressesIn(process.env).filter(
    ({ address, name }) => address === undefined && isUsualVariable(name),
  );
  const setsDir = ({ options }: DescribedServer) =>
    [...settingsFor(['dir'], options.config)].length > 0;
  const stopped = servers.filter(({ options }) => options.clock === 'manual' && !isUp);
  return [
    ...invalid.map((named) => invalidVariable(named).message),
    ...(parameters.includes('dir') || isUp
      ? []
      : servers.flatMap(({ dirWarning }) => dirWarning ?? [])),
    ...(isUp && !hasDir && (parameters.includes('dir') || servers.some(setsDir))
      ? ['up does not use a dir that is set in a file. To choose one, pass --dir']
      : []),
    ...(parameters.includes('dir') && !hasDir && !isUp
      ? [
          'the dir of the configuration file is read, but not changed. To keep the data of this run, pass --dir',
        ]
      : []),
    ...(keepsNothing ? ["with --save '', the data of --dir is read, but not kept"] : []),
    ...stopped.map(
      ({ origin }) =>
        `${origin} has a manual clock. Under exec, its time stands still except for CLOCK ADVANCE`,
    ),
  ];
}
