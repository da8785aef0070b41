/** Runs the same load on both servers, and compares throughput and CPU time per request. */
import { type Load, runLoad } from './load.js';
import { type Rounds, report, title } from './report.js';
import { type MeasuredServer, withBoth } from './servers.js';
import type { Summary } from './summary.js';

export interface Comparison extends Load {
  readonly rounds: number;
  /** Gets the result. */
  readonly summary?: Summary;
  /** Creates the data before each round. Without it, each round starts with the data of the one before. */
  readonly prepare?: (port: number) => Promise<unknown>;
  /** Returns further arguments for a server, which clients reach on `port`. Called once for each server. */
  readonly settings?: (port: number) => readonly string[];
  /** Whether to print the CPU time of the thread that runs commands, too. */
  readonly showsMainThread?: boolean;
}

interface Round {
  readonly requestsPerSecond: number;
  readonly cpuMicrosPerRequest: number;
  /** The CPU time of the thread that runs commands. */
  readonly mainMicrosPerRequest: number;
}

/** The usual number of connections, and of keys from which requests choose. */
export const USUAL = { clients: 50, keys: 1_000_000 } as const;

async function measure(server: MeasuredServer, load: Comparison): Promise<Round> {
  await load.prepare?.(server.port);
  const before = server.cpuMicros();
  const mainBefore = server.mainThreadMicros();
  const requestsPerSecond = await runLoad(server.port, load);
  return {
    requestsPerSecond,
    cpuMicrosPerRequest: (server.cpuMicros() - before) / load.requests,
    mainMicrosPerRequest: (server.mainThreadMicros() - mainBefore) / load.requests,
  };
}

/**
 * Prints requests per second and CPU time per request of both servers, and their ratios. Returns the former.
 *
 * The servers take turns, so that other load on the machine affects both. The first round is not counted, because V8
 * compiles the code in it.
 */
export async function compareWithReference(name: string, comparison: Comparison): Promise<Rounds> {
  const ours: Round[] = [];
  const real: Round[] = [];
  await withBoth(async (oursServer, realServer) => {
    await measure(oursServer, comparison);
    await measure(realServer, comparison);
    for (let round = 0; round < comparison.rounds; round++) {
      ours.push(await measure(oursServer, comparison));
      real.push(await measure(realServer, comparison));
    }
  }, comparison.settings);
  const both = (figure: keyof Round): Rounds => ({
    ours: ours.map((round) => round[figure]),
    real: real.map((round) => round[figure]),
  });
  title(name);
  report({ name: 'requests/s', ...both('requestsPerSecond'), digits: 0 });
  report({ name: 'CPU µs/request', ...both('cpuMicrosPerRequest'), digits: 2 });
  if (comparison.showsMainThread) {
    report({ name: '  of it the main thread', ...both('mainMicrosPerRequest'), digits: 2 });
  }
  comparison.summary?.add(name, both('requestsPerSecond'), both('cpuMicrosPerRequest'));
  return both('requestsPerSecond');
}
