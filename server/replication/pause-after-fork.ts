/**
 * DEBUG PAUSE-AFTER-FORK: stops the whole process in the middle of a full sync, until it gets the signal SIGCONT. So
 * tests bring about rare orders of events.
 *
 * A primary stops when it has sent all data, which in the real server another process does meanwhile. A replica stops
 * before it asks for the stream, while the data comes over a second connection.
 */
import type { LogWriter } from '../log/log.js';

export class PauseAfterFork {
  isWanted = false;
  private readonly log: LogWriter;

  constructor(log: LogWriter) {
    this.log = log;
  }

  /** Stops here, if that is wanted. */
  stopIfWanted(): void {
    if (!this.isWanted) return;
    this.log.notice('Process is about to stop.');
    process.kill(process.pid, 'SIGSTOP');
    this.log.notice('Process has been continued.');
  }
}
