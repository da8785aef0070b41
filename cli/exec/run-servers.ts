/** All servers of one `valkey-ts exec`, from their startup to the exit code of the run. Importing this loads the engine. */

import type { ValkeyServer } from '../../in-process/index.js';
import { holdsNothing } from '../../in-process/initial-data.js';
import { reportFolder, tell } from '../../in-process/report/failures.js';
import { TestConsole } from '../../in-process/test-console.js';
import { asksToSkip, type ProjectFile } from '../../project/project-file.js';
import type { Routes } from '../../redirect/routes.js';
import { readEvents } from '../../redirect/run-directory.js';
import { SystemClock } from '../../runtime/clock.js';
import { loopIterations } from '../../runtime/event-loop.js';
import { bufferStandardStreams } from '../../server/log/standard-output.js';
import type { StartupPlan } from '../../server/startup/plan.js';
import type { ExecArguments } from './arguments.js';
import { withClusterNames } from './cluster-names.js';
import type { CommandResult, RunningCommand } from './command.js';
import type { EarlySockets } from './early-sockets.js';
import { Hints } from './hints.js';
import type { Interrupts } from './interrupts.js';
import { serveWorkers } from './isolation.js';
import { linkGuard, withTestPrimary } from './links.js';
import { RunReport } from './run-report.js';
import type { RunningServer } from './running-server.js';
import { planFor, prepareOutages, saveAll, startServers } from './servers.js';
import type { ExecSetup } from './setup.js';
import { RejectionSummary } from './summary.js';
import { warmUpSoon } from './warm-up.js';

const SKIP_CHECK_MS = 50;
const NO_WORKERS =
  '--isolate had no effect: the command started no worker of jest, vitest, mocha --parallel or node --test';

const NO_PRESET =
  "the clock 'skip' needs the server in the process of the tests, which exec alone cannot give. Load the preset, valkey-ts/register (see docs/testing.md), or remove that clock";

/** For a server without `http-port`. @returns The URL. */
export async function openConsole({ deployment }: RunningServer, port = 0): Promise<string> {
  return (await TestConsole.open([...new Set([deployment.primary, ...deployment.nodes])], port))
    .url;
}

export class RunServers {
  readonly running: readonly RunningServer[];
  private readonly args: ExecArguments;
  private readonly run: string;
  private readonly wantsSkipping: boolean;
  private readonly hints: Hints;
  private readonly summary = new RejectionSummary();
  private readonly report: RunReport | null;
  private workerCount: (() => number) | undefined;
  private stopBuffering = (): void => {};

  /**
   * @param ports - Where each server listens already, if `early` has opened its ports.
   * @throws {Error} When a server cannot start.
   */
  static async start(
    servers: readonly ExecSetup[],
    file: ProjectFile,
    args: ExecArguments,
    run: string,
    early: EarlySockets,
    ports: readonly number[] | undefined,
  ): Promise<RunServers> {
    const plans = await Array.fromAsync(servers, (setup) => planFor(setup, args));
    const running: RunningServer[] = [];
    const timeline: ValkeyServer[] = [];
    for (const [i, setup] of servers.entries()) {
      const own = withTestPrimary(plans[i] as StartupPlan, running);
      const plan = { ...own, opened: early, refusalOfLink: linkGuard(own, file, run) };
      const nodePorts = ports?.slice(i, i + 1) ?? setup.nodePorts;
      running.push(await startServers({ ...setup, nodePorts }, plan, timeline));
    }
    return new RunServers(running, args, run, args.mode === 'test' && asksToSkip(file));
  }

  private constructor(
    running: readonly RunningServer[],
    args: ExecArguments,
    run: string,
    wantsSkipping: boolean,
  ) {
    this.wantsSkipping = wantsSkipping;
    this.running = running;
    this.args = args;
    this.run = run;
    this.hints = new Hints(run, tell);
    running.flatMap(({ deployment }) => deployment.servers).forEach(this.watch);
    this.report = reportFolder() === '' ? null : new RunReport(running, run, tell);
  }

  private readonly watch = (server: ValkeyServer): void => {
    server.lifetime.forEachEngine(() => {
      this.hints.watch(server);
      const { observers } = server.engine.context.rejections;
      observers.push((one) => this.summary.add({ ...one, count: 1 }));
    });
    prepareOutages(server, this.run);
  };

  /** For a command that has waited for the engine: adds the names of clusters to its routes. */
  prepare(routes: Routes): Promise<Routes> {
    return withClusterNames(routes, this.running, this.run);
  }

  /** Call it when the command has been started. */
  serve(routes: Routes, command: RunningCommand): void {
    const { args, report, run, running } = this;
    if (this.wantsSkipping) {
      // A client of these servers would sit through each wait.
      const watch = new SystemClock({ keepsAlive: false }).every(
        () => SKIP_CHECK_MS,
        () => {
          if (!this.hints.hasClients) return;
          watch.cancel();
          if (!readEvents(run).some(({ kind }) => kind === 'skips')) void command.stop();
        },
      );
    }
    if (args.isolates)
      this.workerCount = serveWorkers(running, routes, run, this.watch, tell, report);
    this.stopBuffering = bufferStandardStreams();
    const nodes = running.flatMap(({ deployment }) => deployment.nodes);
    warmUpSoon(() => nodes.map(({ engine }) => engine), tell);
  }

  /** Prints the hints, and stops the servers. @returns The exit code of the run. */
  async finish(
    { code, hasStarted }: CommandResult,
    routes: Routes,
    interrupts: Interrupts,
    recordEmpty: (isEmpty: readonly boolean[]) => void,
  ): Promise<number> {
    const { args, hints } = this;
    // The last client may not have been accepted yet.
    await loopIterations(2);
    await interrupts.waitForClients(() => hints.hasClients, tell);
    // The last messages are worth waiting for, as nobody needs the servers anymore.
    this.stopBuffering();
    const command = hasStarted ? args.command : null;
    this.report?.finishTests(command?.[0]);
    const events = readEvents(this.run);
    if (command !== null) hints.finish(events, routes, code);
    if (this.workerCount?.() === 0) tell(NO_WORKERS);
    const summary = this.summary.finish(events);
    const isRejected = args.failsOnRejections && summary !== '';
    const failure = `The command exited with code ${code}.\n${summary}`;
    if (command !== null && (code !== 0 || isRejected))
      this.report?.write(command[0], failure, isRejected);
    const empty = this.running.map(({ deployment }) =>
      deployment.nodes.every((one) => !one.isClosed && holdsNothing(one.engine)),
    );
    const isSaved = await saveAll(this.running);
    if (isSaved) recordEmpty(empty);
    if (summary !== '') tell(summary);
    this.report?.listTests();
    if (!isSaved) tell('the data could not be saved');
    if (isRejected && code === 0) tell('the run fails because of --strict');
    const isUnskipped =
      command !== null && this.wantsSkipping && !events.some(({ kind }) => kind === 'skips');
    if (isUnskipped) tell(NO_PRESET);
    return code || Number(isRejected || !isSaved || isUnskipped);
  }
}
