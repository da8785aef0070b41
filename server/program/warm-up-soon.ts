/** Schedules the warm-up, which is a late chunk. */
import { loopIterations } from '../../datatypes/event-loop.js';
import { startTimer } from '../../datatypes/true-timers.js';
import type { Server } from '../server.js';
import { warmUp } from './warm-up.js';

/** The first clients come before it, and a run that ends sooner never waits for it. */
const DELAY_MS = 25;

export function warmUpSoon(servers: () => readonly Server[], warn: (text: string) => void): void {
  const start = async () => warmUp(servers());
  const fail = ({ message }: Error) =>
    warn(`the warm-up failed, so the first requests may be slow: ${message}`);
  // The delay begins in the next iteration, after a first startup has written its code cache.
  void loopIterations(1).then(() => startTimer(() => void start().catch(fail), DELAY_MS, false));
}
