/** `valkey-ts exec`: runs a command with servers that last as long as it does. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { loopIterations } from '../../../datatypes/event-loop.js';
import { FatalConfigError } from '../../config/file.js';
import { reportFolder, tell } from '../../in-process/report/failures.js';
import type { ValkeyServer } from '../../index.js';
import { bufferStandardStreams } from '../../log/standard-output.js';
import { NAMING_PARAMETERS } from '../../project/data-directory.js';
import { addressesOf, findProjectFile, type ProjectFile } from '../../project/project-file.js';
import { addressKey } from '../../redirect/address.js';
import { readEvents } from '../../redirect/run-directory.js';
import { acceptStartedServers } from '../../redirect/started-servers.js';
import { addressesIn, invalidVariable, usualAddresses } from '../../redirect/variables.js';
import { type ExecArguments, readArguments } from './arguments.js';
import { withClusterNames } from './cluster-names.js';
import { runCommand } from './command.js';
import { environmentFor, routesOf } from './environment.js';
import { checkAddresses, Hints } from './hints.js';
import { Interrupts } from './interrupts.js';
import { checkIsolation, serveWorkers } from './isolation.js';
import { type ListenPlan, listenPlanFor, WITHOUT_LISTEN } from './listen-plan.js';
import { RunReport } from './run-report.js';
import {
  addressTextOf,
  consoleUrlOf,
  prepareOutages,
  type RunningServer,
  saveAll,
  startServers,
} from './servers.js';
import { type ExecSetup, setupOf } from './setup.js';
import { RejectionSummary } from './summary.js';
import { warmUp } from './warm-up.js';

const NO_WORKERS =
  '--isolate had no effect: the command started no worker of jest, vitest, mocha --parallel or node --test';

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
  try {
    const args = readArguments(given);
    const file = projectFor(args);
    for (const warning of [...args.warnings, ...warningsFor(file, args)]) tell(warning);
    const run = mkdtempSync(resolve(tmpdir(), 'valkey-ts-exec-'));
    process.once('exit', () => rmSync(run, { recursive: true, force: true, maxRetries: 3 }));
    const running = await startAll(file, args, join(run, 'data'));
    const routes = await withClusterNames(routesOf(running, file, args, run), running, run);
    const hints = new Hints(run, tell);
    const summary = new RejectionSummary();
    const watch = (server: ValkeyServer) => {
      server.lifetime.forEachEngine(() => {
        hints.watch(server);
        server.engine.context.rejections.observers.push((one) => summary.add({ ...one, count: 1 }));
      });
      prepareOutages(server, run);
    };
    acceptStartedServers(run);
    running.flatMap(({ deployment }) => deployment.servers).forEach(watch);
    const report = reportFolder() === '' ? null : new RunReport(running, tell);
    const workerCount = args.isolates
      ? serveWorkers(running, routes, run, watch, tell, report)
      : null;
    const interrupts = new Interrupts();
    const env = environmentFor(running, routes, run, tell);
    const stopBuffering = bufferStandardStreams();
    void runCommand(args.command, env, interrupts, tell).then(async ({ code, hasStarted }) => {
      // The last client may not have been accepted yet.
      await loopIterations(2);
      await interrupts.waitForClients(() => hints.hasClients, tell);
      // The last messages are worth waiting for, as nobody needs the servers anymore.
      stopBuffering();
      const events = readEvents(run);
      if (hasStarted) hints.finish(events, routes, code);
      if (workerCount?.() === 0) tell(NO_WORKERS);
      process.exit(
        await finish(running, args, code, summary.finish(events), hasStarted ? report : null),
      );
    });
    warmUp(running.flatMap(({ deployment }) => deployment.nodes)).catch((error: Error) =>
      tell(`the warm-up failed, so the first requests may be slow: ${error.message}`),
    );
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof FatalConfigError) process.stderr.write(message, 'latin1');
    else tell(message);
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

async function startAll(
  file: ProjectFile,
  args: ExecArguments,
  temporary: string,
): Promise<RunningServer[]> {
  const planned: { setup: ExecSetup; listening: ListenPlan; isOptional: boolean }[] = [];
  for (const [i, described] of file.servers.entries()) {
    const setup = await setupOf(described, i, args, temporary);
    if (args.isolates) checkIsolation(setup);
    const isOptional = described.listenIfFree === true && args.listen === undefined;
    planned.push({
      setup,
      listening: file.listen ? listenPlanFor(setup) : WITHOUT_LISTEN,
      isOptional,
    });
  }
  const taken = await checkAddresses(
    file.servers.flatMap(addressesOf),
    planned.flatMap(({ isOptional, listening }) => (isOptional ? [] : listening.sockets)),
    tell,
  );
  const running: RunningServer[] = [];
  const timeline: ValkeyServer[] = [];
  for (const { isOptional, listening, setup } of planned) {
    const isFree = !listening.sockets.some((one) => taken.includes(addressKey(one)));
    // A run that started at the same time may have taken an address since the check.
    const withoutSockets = (error: Error) => {
      if (!isOptional || !/listen|in use/.test(error.message)) throw error;
      tell(`${error.message}. That server uses a free port instead`);
      return startServers(setup, WITHOUT_LISTEN, timeline);
    };
    const started = startServers(setup, isFree ? listening : WITHOUT_LISTEN, timeline);
    running.push(await started.catch(withoutSockets));
  }
  if (process.stderr.isTTY) tell(`listening at ${running.map(addressTextOf).join(', ')}`);
  for (const url of running.flatMap((one) => consoleUrlOf(one) ?? []))
    tell(`the console is at ${url}`);
  return running;
}

/** Stops the servers. @returns The exit code of the run. */
async function finish(
  running: readonly RunningServer[],
  args: ExecArguments,
  code: number,
  summary: string,
  report: RunReport | null,
): Promise<number> {
  const isRejected = args.failsOnRejections && summary !== '';
  if (code !== 0 || isRejected)
    report?.write(args.command[0], `The command exited with code ${code}.\n${summary}`);
  const isSaved = await saveAll(running, tell);
  if (summary !== '') tell(summary);
  if (!isSaved) tell('the data could not be saved');
  if (isRejected && code === 0) tell('the run fails because of --strict');
  return code || Number(isRejected || !isSaved);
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
