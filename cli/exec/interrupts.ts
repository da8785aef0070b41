/**
 * Ctrl+C under `valkey-ts exec`. Some package managers exit immediately, while the application that they have started is
 * still closing and needs its server.
 */
import { type Clock, SystemClock, sleep } from '../../runtime/clock.js';

const GRACE_MS = 5000;
/** A shorter wait needs no explanation. */
const SILENT_MS = 1000;
/** A package manager that has started `exec` answers Ctrl+C with a signal of its own, within this time. */
const ECHO_MS = 250;
const POLL_MS = 20;

export class Interrupts {
  /** Whether any signal has asked the run to end. */
  isEnding = false;
  /** Set for `up` without a terminal, as under `nohup`. */
  ignoresHangups = false;
  private readonly clock: Clock;
  private firstAtMs: number | undefined;
  private isRepeated = false;

  constructor(clock: Clock = new SystemClock()) {
    this.clock = clock;
  }

  /** @returns Whether the signal belongs to the first Ctrl+C. */
  note(signal: NodeJS.Signals): boolean {
    const nowMs = this.clock.elapsedMs();
    if (signal === 'SIGINT') this.firstAtMs ??= nowMs;
    if (this.firstAtMs === undefined) return false;
    const isFirst = nowMs - this.firstAtMs < ECHO_MS;
    this.isRepeated ||= !isFirst && signal === 'SIGINT';
    return isFirst;
  }

  /** After exactly one Ctrl+C, waits a few seconds for the clients to disconnect. */
  async waitForClients(hasClients: () => boolean, tell: (text: string) => void): Promise<void> {
    if (this.firstAtMs === undefined) return;
    const { clock } = this;
    const deadlineMs = clock.elapsedMs() + GRACE_MS;
    const notice = clock.after(SILENT_MS, () =>
      tell('waiting a few seconds for clients to disconnect. Press Ctrl+C again to stop now'),
    );
    while (!this.isRepeated && clock.elapsedMs() < deadlineMs && hasClients())
      await sleep(clock, POLL_MS);
    notice.cancel();
  }
}
