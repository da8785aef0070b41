/**
 * DEBUG PAUSE-AFTER-FORK: stops the process in the middle of a full sync until SIGCONT, so that tests can force races.
 *
 * A primary stops after it has sent the RDB, because in Valkey the child would go on sending. A replica stops in a
 * dual-channel sync, before it sends PSYNC on the main channel.
 */
import type { LogWriter } from '../log/log.js';

export class PauseAfterFork {
  isWanted = false;
  private readonly log: LogWriter;

  constructor(log: LogWriter) {
    this.log = log;
  }

  /** Sends SIGSTOP to this process, if the DEBUG command has asked for it. */
  stopIfWanted(): void {
    if (!this.isWanted) return;
    this.log.notice('Process is about to stop.');
    process.kill(process.pid, 'SIGSTOP');
    this.log.notice('Process has been continued.');
  }
}
