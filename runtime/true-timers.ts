/**
 * Timers in real time, even if a test runner installed fakes before this module was loaded.
 *
 * jest and vitest replace the global functions only, `node:test` and sinon also those of the module `node:timers`.
 */

import { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import { MessageChannel } from 'node:worker_threads';
import { BUN_FAKES } from './bun-fakes.js';
import { nextIteration } from './event-loop.js';
import { isTestDouble } from './test-doubles.js';

const { setTimeout, clearTimeout } = timers;
/** The fakes of `node:test` have another `name`. */
const IS_REAL = setTimeout.name === 'setTimeout' && ![setTimeout, clearTimeout].some(isTestDouble);
/** A spy hides the method of the prototype. */
const { now = performance.now } = Object.getPrototypeOf(performance) as Partial<typeof performance>;

/** The real `performance.now`. */
export const elapsedNow = BUN_FAKES?.elapsedMs.bind(BUN_FAKES) ?? now.bind(performance);
const { hrtime } = process;

/** What to add to a time of `elapsedNow` to get one that is the same in all processes. */
export function machineOffsetMs(): number {
  const read = (): number => {
    const [seconds, nanoseconds] = hrtime();
    return seconds * 1000 + nanoseconds / 1e6 - elapsedNow();
  };
  // A pause of the thread between the two readings makes a result too small.
  return Math.max(read(), read(), read(), read());
}

/** By these arguments the clock `skip` recognizes our timers. It skips those that keep the process alive. */
export const AWAITED_TIMER = 'valkey-ts: awaited';
export const BACKGROUND_TIMER = 'valkey-ts: background';

/** A timer that is later than this was held up by work on this thread. */
const LATE_MS = 5;

/** Long enough to matter to a timeout, and rare enough that a busy server's timers do not always wait twice. */
const STALL_MS = 500;

/** In one iteration a waiting connection is accepted, in the next it is read. */
function afterInput(task: () => void): void {
  nextIteration(() => nextIteration(task));
}

/**
 * Runs `task` after `delayMs`. If this thread was busy at that time, what has arrived meanwhile is read first: Node runs
 * timers before I/O, and a timeout would blame a peer whose answer is waiting in the socket.
 *
 * @param task - Is told whether the thread was busy.
 * @param keepsAlive - Whether the timer keeps the process alive.
 * @returns A function that cancels the timer.
 */
export function startTimer(
  task: (wasBusy: boolean) => void,
  delayMs: number,
  keepsAlive: boolean,
): () => void {
  const lateFromMs = elapsedNow() + delayMs + LATE_MS;
  let isWanted = true;
  const due = () => {
    if (elapsedNow() < lateFromMs) return task(false);
    const stalledFromMs = elapsedNow() + STALL_MS;
    const run = () => isWanted && task(true);
    // One of the requests that are read first may stall the thread again.
    afterInput(() => (elapsedNow() < stalledFromMs ? run() : afterInput(run)));
  };
  const cancel = startNodeTimer(due, delayMs, keepsAlive);
  return () => {
    isWanted = false;
    cancel();
  };
}

function startNodeTimer(
  task: (mark?: string) => void,
  delayMs: number,
  keepsAlive: boolean,
): () => void {
  if (BUN_FAKES?.hasTimers) return BUN_FAKES.startTimer(task, delayMs);
  if (!IS_REAL) return startSocketTimer(task, delayMs, keepsAlive);
  const timer = setTimeout(task, delayMs, keepsAlive ? AWAITED_TIMER : BACKGROUND_TIMER);
  if (!keepsAlive) timer.unref();
  return () => clearTimeout(timer);
}

/** Uses the idle timeout of a socket, which no test runner can replace. An open MessagePort keeps the process alive. */
function startSocketTimer(task: () => void, delayMs: number, keepsAlive: boolean): () => void {
  const socket = new Socket();
  const port = keepsAlive ? new MessageChannel().port1 : null;
  port?.ref();
  const stop = () => {
    socket.destroy();
    port?.close();
  };
  socket.setTimeout(Math.max(1, Math.ceil(delayMs)), () => {
    stop();
    task();
  });
  return stop;
}
