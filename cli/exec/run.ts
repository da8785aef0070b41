/**
 * The steps of one run, which `exec` and `up` share.
 *
 * A run listens, starts its command, and only then loads the engine, which is behind run-servers.ts. The command waits only if the
 * engine may yet reject the settings, or has to choose the addresses.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { reportFolder, tell } from '../../in-process/report/failures.js';
import type { Routes } from '../../redirect/routes.js';
import { acceptTestMessages } from '../../redirect/test-messages.js';
import { acceptRequests } from '../../redirect/worker-servers.js';
import { orElse } from '../../runtime/probes.js';
import { FatalConfigError } from '../../server/config/file.js';
import type { ExecArguments } from './arguments.js';
import { type RunningCommand, runCommand } from './command.js';
import { lockPlaces, placeData } from './data-places.js';
import { EarlySockets } from './early-sockets.js';
import { environmentFor, routesOf } from './environment.js';
import { Interrupts } from './interrupts.js';
import type { RunPlan } from './run-plan.js';
import { RunServers } from './run-servers.js';
import type { RunningServer } from './running-server.js';
import { needsEngine } from './setup.js';

export class Run {
  readonly interrupts = new Interrupts();
  private readonly early = new EarlySockets();
  private ownDirectory: string | undefined;
  private command: RunningCommand | undefined;
  /** Set by `open`. */
  serve = async (_command: RunningCommand): Promise<void> => {};

  /** Runs the steps. After an error, it prints the message, stops the command, and exits with code 1. */
  static async guard(steps: (run: Run) => Promise<void> | void): Promise<void> {
    // A reader that is gone must not take the servers away from the command.
    process.stderr.on('error', () => {});
    // The log of each node listens for the exit.
    process.setMaxListeners(0);
    const run = new Run();
    try {
      await steps(run);
    } catch (error) {
      if (error instanceof FatalConfigError) process.stderr.write(error.message, 'latin1');
      else tell((error as Error).message);
      run.early.close();
      await run.command?.stop();
      process.exit(1);
    }
  }

  /** See run-directory.ts. It is created at its first use. */
  get directory(): string {
    if (this.ownDirectory !== undefined) return this.ownDirectory;
    const path = mkdtempSync(resolve(tmpdir(), 'valkey-ts-exec-'));
    process.once('exit', () => rmSync(path, { recursive: true, force: true, maxRetries: 3 }));
    this.ownDirectory = path;
    return path;
  }

  /**
   * Opens the ports. Call `serve` next, with the command: the process exits when that does.
   *
   * @returns `running` is empty if the engine can start after the command.
   */
  async open(
    plan: RunPlan,
    args: ExecArguments,
  ): Promise<{ routes: Routes; running: readonly RunningServer[] }> {
    lockPlaces(plan, args);
    const { notes, record, servers } = placeData(plan, args);
    notes.forEach(tell);
    record();
    const { directory, early, interrupts } = this;
    if (args.isolates) acceptRequests(directory);
    if (reportFolder() !== '') acceptTestMessages(directory);
    const isEarly = !servers.some((one) => needsEngine(one, args));
    const ports = isEarly ? await early.openAll(servers) : undefined;
    const startEngines = () => RunServers.start(servers, plan.file, args, directory, early, ports);
    const first = ports === undefined ? await startEngines() : undefined;
    const running = first?.running ?? [];
    const deployments = running.map(({ deployment }) => deployment);
    const plain = routesOf(ports ?? deployments, plan, args, directory);
    const routes = (await first?.prepare(plain)) ?? plain;
    // The servers have saved. Without this note, the next run only asks more after an edit.
    const recordEmpty = (isEmpty: readonly boolean[]): void =>
      orElse(undefined, () => record(isEmpty));
    this.serve = async (command) => {
      this.command = command;
      const engines = first ?? (await startEngines());
      engines.serve(routes, command);
      early.admit();
      void command.result.then(async (result) =>
        process.exit(await engines.finish(result, routes, interrupts, recordEmpty)),
      );
    };
    return { routes, running };
  }

  startCommand(plan: RunPlan, { command }: ExecArguments, routes: Routes): RunningCommand {
    const env = environmentFor(routes, plan, this.directory, tell);
    return runCommand(command as NonNullable<typeof command>, env, this.interrupts, tell);
  }
}
