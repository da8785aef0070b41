/**
 * How a test under `valkey-ts exec` gets its report. Each message is a file in the run directory, which `exec` deletes when it
 * has acted on it. A test that has failed blocks until then, so that the report has the data before any cleanup.
 */

import fs from 'node:fs';
import { join } from 'node:path';
import { blockThread } from '../runtime/event-loop.js';
import { renameFile } from '../runtime/rename.js';
import { elapsedNow, machineOffsetMs } from '../runtime/true-timers.js';
import type { Attempted, FailedTest, TestReporter } from './followed-tests.js';
import type { Routes } from './routes.js';

/** A test may replace these. */
const { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } = fs;

export const TESTS_POLL_MS = 5;
const MAX_WAIT_MS = 10_000;

/** Times include `machineOffsetMs`. */
export type TestMessage =
  | {
      readonly kind: 'capture';
      readonly id: string;
      readonly startMs: number;
      readonly failedMs: number;
      readonly env: NodeJS.ProcessEnv;
      readonly worker: string;
      /** Of the worker's first server. */
      readonly port: number | undefined;
    }
  | {
      readonly kind: 'finish';
      readonly id: string;
      readonly failure: FailedTest | null;
      readonly endedMs: number;
    };

const directoryIn = (run: string): string => join(run, 'tests');

export class ExecReporter implements TestReporter {
  private readonly worker: string;
  private readonly routes: () => Routes | null;
  private sent = 0;

  constructor(worker: string, routes: () => Routes | null) {
    this.worker = worker;
    this.routes = routes;
  }

  servesTest(): boolean {
    return true;
  }

  capture({ id, startMs }: Attempted, env: NodeJS.ProcessEnv): void {
    const [offsetMs, port] = [machineOffsetMs(), this.routes()?.ports[0]?.to];
    const times = { startMs: startMs + offsetMs, failedMs: elapsedNow() + offsetMs };
    const path = this.send({ kind: 'capture', id, ...times, env, worker: this.worker, port });
    const endMs = elapsedNow() + MAX_WAIT_MS;
    while (existsSync(path)) {
      if (elapsedNow() > endMs) throw new Error('exec does not answer');
      blockThread(1);
    }
  }

  finish(id: string, failure: FailedTest | null): void {
    this.send({ kind: 'finish', id, failure, endedMs: elapsedNow() + machineOffsetMs() });
  }

  private send(message: TestMessage): string {
    const run = this.routes()?.run?.directory as string;
    const name = `${this.worker}-${`${this.sent++}`.padStart(9, '0')}`;
    writeFileSync(join(run, name), JSON.stringify(message));
    renameFile(join(run, name), join(directoryIn(run), name), { renameSync });
    return join(directoryIn(run), name);
  }
}

export function acceptTestMessages(run: string): void {
  mkdirSync(directoryIn(run));
}

/** The names of the messages that wait, each worker's in order. */
export function waitingMessages(run: string): string[] {
  // The command may have emptied the temporary directory.
  return existsSync(directoryIn(run)) ? readdirSync(directoryIn(run)).sort() : [];
}

/** Skips those that have been taken since. */
export function takeMessages(
  run: string,
  names: readonly string[],
  act: (message: TestMessage) => void,
): void {
  for (const path of names.map((name) => join(directoryIn(run), name)).filter(existsSync)) {
    act(JSON.parse(readFileSync(path, 'utf8')));
    rmSync(path);
  }
}
