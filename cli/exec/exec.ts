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
import {
  becomeOwner,
  developmentDirectory,
  rejectOlderUp,
  type UpRecord,
} from '../../project/development.js';
import type { DescribedServer, ProjectFile } from '../../project/project-file.js';
import { checkDisputes } from '../../project/run-variables.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { acceptTestMessages } from '../../redirect/test-messages.js';
import { addressesIn, invalidVariable, isUsualVariable } from '../../redirect/variables.js';
import { acceptRequests } from '../../redirect/worker-servers.js';
import { orElse } from '../../runtime/probes.js';
import { FatalConfigError } from '../../server/config/file.js';
import { settingsFor } from '../../server/config/given-settings.js';
import type { Runner } from '../common/switches.js';
import { detach, down, settledUp, status } from '../up/background.js';
import {
  announce,
  attend,
  checkLastDirectory,
  differenceTo,
  hasTerminal,
  LOG_VARIABLE,
  settingsOf,
  untilStopped,
  withDevelopmentDirectory,
} from '../up/record.js';
import { type ExecArguments, readArguments } from './arguments.js';
import { runCommand } from './command.js';
import { lockPlaces, placeData } from './data-places.js';
import { EarlySockets } from './early-sockets.js';
import { environmentFor, routesOf, type ServedPorts } from './environment.js';
import { explanationOf } from './explain.js';
import { Interrupts } from './interrupts.js';
import { declaresEdit } from './owners.js';
import { type PlannedServer, planRun, type RunPlan } from './run-plan.js';
import { RunServers } from './run-servers.js';
import { needsEngine } from './setup.js';
import { checkAddresses } from './sockets.js';

/** What must be undone if a run fails to start. */
interface Cleanup {
  readonly early: EarlySockets;
  stopCommand(): Promise<unknown>;
}

/**
 * Starts the servers and the command. The process exits when the command does, or with code 1 after an error.
 *
 * @param given - The arguments after the subcommand.
 */
export async function exec(name: Runner, given: readonly string[]): Promise<void> {
  // A reader that is gone must not take the servers away from the command.
  process.stderr.on('error', () => {});
  // The log of each node listens for the exit.
  process.setMaxListeners(0);
  const cleanup: Cleanup = { early: new EarlySockets(), stopCommand: async () => {} };
  try {
    if (name === 'down') return await down(given);
    if (name === 'status') return status(given);
    if (name === 'up' && !hasTerminal()) process.on('SIGHUP', () => {});
    const read = readArguments(name, given);
    const home = read.isUp ? developmentDirectory(process.cwd()) : undefined;
    if (home) rejectOlderUp(home);
    const args = home ? withDevelopmentDirectory(read, home) : read;
    const plan = planRun(args);
    if (args.explains) return await explain(plan, args, given);
    if (home && args.detaches) return await detach(home, plan, args);
    while (home && !becomeOwner(home)) {
      const running = await settledUp(home);
      if (running !== undefined) return join(running, plan, args);
    }
    for (const warning of [...args.warnings, ...warningsFor(plan.file, read)]) tell(warning);
    if (home && !read.hasDir) checkLastDirectory(home);
    await check(plan, args, given);
    lockPlaces(plan, args);
    await serve(plan, args, home, cleanup);
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof FatalConfigError) process.stderr.write(message, 'latin1');
    else
      tell(
        name === 'up'
          ? message.replace('choose another dir', 'pass --removed with its name or address')
          : message,
      );
    cleanup.early.close();
    await cleanup.stopCommand();
    process.exit(1);
  }
}

async function explain(
  plan: RunPlan,
  args: ExecArguments,
  given: readonly string[],
): Promise<void> {
  let { servers } = plan;
  try {
    ({ servers } = placeData(plan, args));
    await check(plan, args, given);
  } catch (error) {
    tell(`a run would be rejected: ${(error as Error).message}`);
  }
  process.stdout.write(explanationOf({ ...plan, servers }));
}

function newRunDirectory(): string {
  const run = mkdtempSync(resolve(tmpdir(), 'valkey-ts-exec-'));
  process.once('exit', () => rmSync(run, { recursive: true, force: true, maxRetries: 3 }));
  return run;
}

/** @param home - The directory of `up`. */
async function serve(
  plan: RunPlan,
  args: ExecArguments,
  home: string | undefined,
  cleanup: Cleanup,
): Promise<void> {
  const { early } = cleanup;
  const { notes, record, servers: planned } = placeData(plan, args);
  notes.forEach(tell);
  record();
  const run = newRunDirectory();
  if (args.isolates) acceptRequests(run);
  if (reportFolder() !== '') acceptTestMessages(run);
  const opened = await openEarly(early, planned, args);
  const startEngines = () => RunServers.start(planned, plan.file, args, run, early, opened);
  const first = opened === undefined ? await startEngines() : undefined;
  const served = opened ?? first?.running ?? [];
  const running = first?.running ?? [];
  const plainRoutes = routesOf(served, plan, args, run);
  const routes = (await first?.prepare(plainRoutes)) ?? plainRoutes;
  const consoles = (await first?.openConsoles()) ?? [];
  let update = (): void => {};
  if (home) {
    const own = {
      hasCommand: args.command !== null,
      directory: home,
      data: args.config.path('dir'),
      log: process.env[LOG_VARIABLE],
      settings: settingsOf(plan, args),
    };
    update = announce(running, consoles, routes, own);
  } else {
    if (process.stderr.isTTY) tell(`listening at ${served.map(addressTextOf).join(', ')}`);
    for (const url of consoles) tell(`the console is at ${url}`);
  }
  const interrupts = new Interrupts();
  interrupts.ignoresHangups = args.isUp && !hasTerminal();
  const command = args.command
    ? runCommand(args.command, environmentFor(routes, plan, run, tell), interrupts, tell)
    : untilStopped(running);
  cleanup.stopCommand = command.stop;
  if (home) attend(home, update, command);
  const servers = first ?? (await startEngines());
  servers.serve(routes, command);
  early.admit();
  // The servers have saved. Without this note, the next run only asks more after an edit.
  const recordEmpty = (isEmpty: readonly boolean[]): void =>
    orElse(undefined, () => record(isEmpty));
  void command.result.then(async (result) =>
    process.exit(await servers.finish(result, routes, interrupts, recordEmpty)),
  );
}

/** Runs the command with the servers of the project's running `up`. @throws {Error} When they are not the wanted ones. */
function join(running: UpRecord, plan: RunPlan, args: ExecArguments): void {
  const { command, declared, failsOnRejections } = args;
  const isForStartup = failsOnRejections || declaresEdit(declared);
  const difference =
    differenceTo(running, plan, args) ??
    (isForStartup ? 'an option applies only at their startup' : undefined);
  if (command === null || difference !== undefined)
    throw new Error(
      `this project's servers already run${difference ? `, but ${difference}` : ''}. See valkey-ts status, or stop them with valkey-ts down, which keeps their data`,
    );
  if (!plan.isNodeOnly) checkDisputes(plan.variables, 'up');
  if (running.hasCommand)
    tell(
      'using the servers of another command, which end with it. To keep them, start them with up -d',
    );
  const run = newRunDirectory();
  const plain = routesOf([], plan, args, run);
  const { own, ...theirs } = running.routes;
  const routes = { ...plain, ...theirs, rules: { ...plain.rules, own }, report: undefined };
  const interrupts = new Interrupts();
  interrupts.ignoresHangups = !hasTerminal();
  const { result } = runCommand(command, environmentFor(routes, plan, run, tell), interrupts, tell);
  void result.then(({ code }) => process.exit(code));
}

/** @throws {Error} When the command could reach a real server, or an address is taken. */
async function check(
  plan: RunPlan,
  { command, isUp }: ExecArguments,
  given: readonly string[],
): Promise<void> {
  const { file, isNodeOnly, servers, table, variables } = plan;
  if (!isNodeOnly && (command || !isUp)) checkDisputes(variables, isUp ? 'up' : 'exec');
  const sockets = servers.flatMap(({ listening }) => listening.sockets);
  if (isUp) return checkAddresses([], sockets, null);
  if (file.listen === false) return;
  // Without --listen, a fixed port would still be opened.
  const { port } = (servers[0] as PlannedServer).setup.options;
  if (port) await checkAddresses([], [{ host: 'localhost', port }], null);
  const { agreed, overridden } = variables.named;
  const named = [...agreed, ...overridden].flatMap(({ address }) => address ?? []);
  await checkAddresses([...table, ...named], sockets, given);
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
