/** IP addresses of hosts. Asking DNS takes a while, and a Sentinel must not wait: a name is unknown at first. */

import type { Clock } from '../../datatypes/clock.js';
import { addressOf } from '../context/network.js';

/** A name may get another address, so it is asked for again, but not all the time. */
const VALID_MS = 1000;

interface Known {
  ip: string;
  askedAtMs: number;
}

export class Resolver {
  private readonly clock: Clock;
  private readonly known = new Map<string, Known>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The IP address that a name had lately; empty while it is unknown. */
  ipOf(name: string): string {
    const nowMs = this.clock.elapsedMs();
    const known = this.known.get(name);
    if (known === undefined || nowMs - known.askedAtMs > VALID_MS) void this.resolve(name);
    return known?.ip ?? '';
  }

  /** Asks for the address of a name. @returns The address; empty if it has none. */
  async resolve(name: string): Promise<string> {
    const known = this.known.get(name) ?? { ip: '', askedAtMs: 0 };
    known.askedAtMs = this.clock.elapsedMs();
    this.known.set(name, known);
    try {
      known.ip = await addressOf(name);
    } catch {
      // The name keeps its old address: servers must be reached while DNS is down.
    }
    return known.ip;
  }
}
