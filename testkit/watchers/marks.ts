/**
 * Notes which test or hook runs at what time, so that a report can name the author of a command. The code of a test may go on
 * while another runs, as after a missing `await`. Its asynchronous context tells whose it is.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { Socket } from 'node:net';
import { isUint8Array } from 'node:util/types';
import { addMark, shifted, type TestMark } from '../../redirect/followed-tests.js';
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import type { Routes } from '../../redirect/routes.js';
import { appendEvent } from '../../redirect/run-directory.js';
import { elapsedNow, machineOffsetMs } from '../../runtime/true-timers.js';

/** Of one test, which may have left a worker running. */
const MAX_STRAY_WRITES = 200;
const MAX_SENT_BYTES = 2000;

interface Attempt {
  readonly id: string;
  readonly startMs: number;
  readonly hasEnded: boolean;
}

export class TestMarks {
  readonly all: TestMark[] = [];
  private readonly worker: string;
  private readonly routes: () => Routes | null;
  private readonly context = new AsyncLocalStorage<
    { attempt: Attempt; title: string; strays: number } | undefined
  >();
  private readonly write = new ReplacedMethod(
    Socket.prototype,
    'write',
    (_, [bytes]) => void this.sends(bytes),
  );
  private running: Attempt | undefined;

  constructor(worker: string, routes: () => Routes | null) {
    this.worker = worker;
    this.routes = routes;
  }

  followSockets(): void {
    this.write.install();
  }

  enter(title: string, attempt: Attempt | undefined, isHook: boolean): void {
    this.running = attempt;
    this.context.enterWith(attempt && { attempt, title, strays: 0 });
    this.add(isHook ? undefined : attempt, { title });
  }

  leave(attempt: Attempt | undefined): void {
    if (this.running !== undefined && this.running !== attempt) return;
    this.running = undefined;
    this.add(undefined, {});
  }

  sends(bytes: unknown): void {
    const own = this.context.getStore();
    if (own === undefined || own.attempt === this.running || own.strays === MAX_STRAY_WRITES)
      return;
    if (typeof bytes !== 'string' && !isUint8Array(bytes)) return;
    const sent = Buffer.from(bytes.slice(0, MAX_SENT_BYTES) as string).toString('latin1');
    if (!/^\*\d+\r\n/.test(sent)) return;
    own.strays++;
    this.add(own.attempt, { title: own.title, sent, isLate: own.attempt.hasEnded });
  }

  private add(attempt: Attempt | undefined, rest: Omit<TestMark, 'atMs'>): void {
    const mark = {
      atMs: elapsedNow(),
      ...(attempt && { test: attempt.id, startMs: attempt.startMs }),
      ...rest,
    };
    const { report, run } = this.routes() ?? {};
    addMark(this.all, mark);
    if (report)
      appendEvent(run?.directory, {
        kind: 'mark',
        worker: this.worker,
        mark: shifted(mark, machineOffsetMs()),
      });
  }
}
