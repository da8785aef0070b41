/** Starts a single in-process server from its plan. */

import type * as Api from '../api/index.js';
import type { ServerOptions } from '../api/index.js';
import { type Clock, ManualClock, SystemClock } from '../runtime/clock.js';
import { type BaseClock, TimersClock } from '../runtime/timers-clock.js';
import type { StartupPlan } from '../server/startup/plan.js';
import { LocalNetwork } from './network/local-network.js';
import { withRest } from './plan.js';
import { ValkeyServer } from './valkey-server.js';

export interface StartedServer extends Api.StartedServer {
  readonly server: ValkeyServer;
}

/** Like `startServer`. The plan replaces the options `config`, `emulate`, `modules` and `users`. */
export function startPlanned(plan: StartupPlan, options: ServerOptions): StartedServer {
  const own = options as ServerOptions & { network?: LocalNetwork; replicaOf?: ValkeyServer };
  const clock = clockOf(options.clock ?? own.replicaOf?.clock);
  const network = own.replicaOf?.network ?? own.network ?? new LocalNetwork(clock);
  const server = new ValkeyServer({ ...own, clock, network, ...withRest(plan, options) });
  return { server, ready: server.begin() };
}

/** Set while the clock `skip` moves the time of this realm. A server that names no clock then follows it. */
export const skipping: { newClock: (() => BaseClock) | null } = { newClock: null };

/** @throws {Error} When it is `skip`, and no test has turned that on. */
export function clockOf(given: ServerOptions['clock']): Clock {
  const { newClock } = skipping;
  const clock = given ?? (newClock ? 'skip' : 'system');
  if (clock === 'manual') return new ManualClock();
  if (newClock && (clock === 'skip' || clock === 'timers'))
    return new TimersClock(undefined, newClock());
  if (clock === 'skip')
    throw new Error(
      "Cannot use the clock 'skip' here: pass it to useServer or useCluster, or set VALKEY_TS_CLOCK=skip and load valkey-ts/register",
    );
  if (clock === 'timers') return new TimersClock();
  // Only the server's sockets should keep the process alive, not its timers.
  return clock === 'system' ? new SystemClock({ keepsAlive: false }) : clock;
}
