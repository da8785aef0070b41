/**
 * Work that must be done before a signal ends a program that is not ours, which Node does without an exit event.
 *
 * A listener must not change how the program ends. So ours hides from all others, follows them when they raise the signal again,
 * and stays until a signal that has arrived is delivered. The package signal-exit does none of this.
 */
import { constants } from 'node:os';
import { loopIterations, nextIteration, queueMicrotask } from './event-loop.js';

/** nodemon restarts a program with `SIGUSR2`. */
const FATAL_SIGNALS: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGUSR2'];
/** Each copy of this package finds the same watcher there. */
const WATCHER = Symbol.for('valkey-ts.fatal-signals');

/** Runs `task` before a signal ends the process. Call the result to remove the task. */
export function onFatalSignal(task: () => void): () => void {
  const shared = process as { [WATCHER]?: Watcher };
  shared[WATCHER] ??= new Watcher();
  return shared[WATCHER].add(task);
}

class Watcher {
  private readonly tasks = new Set<() => void>();
  private isListening = false;
  private followsKill = false;
  private hasPolled = false;
  private removals = 0;

  add(task: () => void): () => void {
    this.tasks.add(task);
    if (!this.isListening) {
      this.isListening = true;
      FATAL_SIGNALS.forEach(this.goFirst);
      process.on('newListener', this.onNewListener).on('beforeExit', this.poll);
    }
    return () => {
      this.tasks.delete(task);
      const removal = ++this.removals;
      // Node drops a signal that it has caught if the last listener is removed before the event loop has polled.
      void loopIterations(2).then(() => {
        if (removal === this.removals && this.tasks.size === 0) this.stop();
      });
    };
  }

  private stop(): void {
    this.isListening = false;
    for (const signal of FATAL_SIGNALS) process.off(signal, this.onSignal);
    process.off('newListener', this.onNewListener).off('beforeExit', this.poll);
  }

  /** Behind a listener that is called only once, ours would seem to be alone. */
  private readonly goFirst = (signal: NodeJS.Signals): void => {
    const position = process.listeners(signal).indexOf(this.onSignal);
    if (!this.isListening || position === 0) return;
    process.prependListener(signal, this.onSignal);
    if (position > 0) process.off(signal, this.onSignal);
  };

  private readonly onNewListener = (event: NodeJS.Signals): void => {
    if (FATAL_SIGNALS.includes(event)) queueMicrotask(() => this.goFirst(event));
  };

  /** Delivers a signal that has arrived during the program's last step. Other listeners would get this event twice. */
  private readonly poll = (): void => {
    this.hasPolled = !this.hasPolled;
    if (this.hasPolled && process.listenerCount('beforeExit') === 1) nextIteration(() => {});
  };

  private readonly onSignal = (signal?: NodeJS.Signals): void => {
    // The program has only emitted the event.
    if (signal === undefined) return;
    if (this.isAlone(signal)) return this.end(signal);
    // Libraries end the process only if theirs is the only listener.
    process.off(signal, this.onSignal);
    queueMicrotask(() => this.goFirst(signal));
    this.followKill();
  };

  private isAlone(signal: NodeJS.Signals): boolean {
    return process.listeners(signal).every((one) => one === this.onSignal);
  }

  /** A listener that has done its work removes itself, and sends a signal that must end the process immediately. */
  private followKill(): void {
    if (this.followsKill) return;
    this.followsKill = true;
    // `process.kill` calls this, also through a reference that the program has taken earlier.
    const internal = process as unknown as { _kill(pid: number, sent: number): unknown };
    const { _kill: kill } = internal;
    internal._kill = (pid, sent) => {
      const signal = FATAL_SIGNALS.find((one) => constants.signals[one] === sent);
      if (Number(pid) === process.pid && signal && this.isListening && this.isAlone(signal))
        this.end(signal);
      return kill.call(process, pid, sent);
    };
  }

  private end(signal: NodeJS.Signals): never {
    // The listener protects the tasks from a second signal.
    this.goFirst(signal);
    try {
      for (const task of this.tasks) task();
    } finally {
      this.stop();
      process.kill(process.pid, signal);
      // Process 1 of a container survives that.
      process.exit(128 + constants.signals[signal]);
    }
  }
}
