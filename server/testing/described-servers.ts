/** Starts the servers that no test has asked for, as `valkey-ts.config.json` and the environment describe them. */

import { runInThisContext } from 'node:vm';
import { nextIteration } from '../../datatypes/event-loop.js';
import { check } from '../../protocol/checks.js';
import { Loopback } from '../in-process/connection/loopback.js';
import { A_CLOCK_NAME } from '../in-process/data-options.js';
import {
  type ClusterOptions,
  type ServerOptions,
  startServer,
  type ValkeyServer,
} from '../index.js';
import { Deployment } from '../project/deployment.js';
import {
  type DescribedServer,
  findProjectFile,
  invalidServer,
  type ProjectFile,
} from '../project/project-file.js';
import { resolveOptions } from '../project/resolve-options.js';
import type { Address } from '../redirect/address.js';
import { addressGuard } from '../redirect/address-guard.js';
import { currentRun } from '../redirect/inheritance.js';
import { appendEvent } from '../redirect/run-directory.js';
import { usualAddresses } from '../redirect/variables.js';
import { unref } from './linger.js';

/** A single server, or a `Deployment`. @internal */
export type Started = Pick<Deployment, 'nodes' | 'ready' | 'serverAt' | 'servers'>;

/** A single server needs no port, and `useServer` can replace it. */
function isSingle({ isCluster, sentinel }: DescribedServer): boolean {
  return !isCluster && sentinel === undefined;
}

function describedAt(index: number): DescribedServer | undefined {
  return (addressGuard.preset?.file as ProjectFile | null | undefined)?.servers[index];
}

/** The description of the preset's default server: the first one of the file, if that is a single server. @internal */
export function defaultDescription(): DescribedServer | undefined {
  const first = describedAt(0);
  return first && isSingle(first) ? first : undefined;
}

/**
 * Resolves the options of an in-process test server, and warns if they ignore the project's version or rules.
 *
 * @param described - The entry of the file that the server follows.
 * @internal
 */
export function optionsFor<T extends ServerOptions | ClusterOptions>(
  given: T,
  described: DescribedServer | undefined,
  isCluster = false,
): T {
  const applied = (described ?? similarEntry(isCluster))?.options;
  const { options: wanted } = resolveOptions(
    { applied },
    { config: addressGuard.outside?.routes?.restrictions ?? {} },
  );
  const { ignored, options } = resolveOptions({ applied: described?.options, wanted }, given);
  if (ignored.length > 0) {
    warnOnce(
      `an in-process test server ignores ${ignored.join(', ')} from valkey-ts.config.json or the command line of exec. Repeat the setting in the options of useServer or useCluster, or put it into that file and load valkey-ts/register`,
    );
  }
  return options;
}

function similarEntry(isCluster: boolean): DescribedServer | undefined {
  try {
    const servers = findProjectFile(process.cwd(), usualAddresses(process.env))?.servers ?? [];
    return servers.find((one) => one.isCluster === isCluster) ?? servers[0];
  } catch (error) {
    return void warnOnce((error as Error).message);
  }
}

/** Once for a run of `exec`, or else for the thread, whose test files may each have a realm. @internal */
export function warnOnce(text: string): void {
  const printed: Set<string> = runInThisContext(
    "globalThis[Symbol.for('valkey-ts warnings')] ??= new Set()",
  );
  if (printed.has(text)) return;
  printed.add(text);
  if (currentRun() === undefined) process.stderr.write(`valkey-ts: ${text}\n`);
  else appendEvent(currentRun(), { kind: 'warning', text });
}

/** @throws {Error} When the description or `VALKEY_TS_CLOCK` is invalid. @internal */
export function startImplicit(described?: DescribedServer, usual: ServerOptions = {}): Started {
  const clock = process.env.VALKEY_TS_CLOCK || 'timers';
  check('start server', 'VALKEY_TS_CLOCK', A_CLOCK_NAME, clock);
  const options = { clock: clock as 'timers', ...optionsFor({}, described) };
  if (described === undefined) return alone({ ...usual, ...options });
  try {
    const started = isSingle(described) ? alone(options) : deployed(described, options);
    // A client would hide the error by reconnecting.
    started.ready.catch((cause) =>
      nextIteration(() => {
        throw invalidServer(described, cause);
      }),
    );
    return started;
  } catch (cause) {
    throw invalidServer(described, cause);
  }
}

function alone(options: ServerOptions): Started {
  const { server, ready } = startServer({ ...options, listen: false });
  if (addressGuard.preset?.haveTestsEnded) Loopback.of(server.engine).release();
  return { nodes: [server], servers: [server], serverAt: () => server, ready };
}

function deployed(described: DescribedServer, options: DescribedServer['options']): Started {
  const deployment = new Deployment(described, options);
  const release = () => unref(deployment.servers);
  release();
  deployment.ready.then(release, release);
  return deployment;
}

/** The servers of the file other than the default one. */
class DescribedServers {
  private readonly started = new Map<DescribedServer, Started>();

  get all(): ValkeyServer[] {
    return [...this.started.values()].flatMap(({ servers }) => servers);
  }

  /** As `at`, for an address that the preset serves. */
  serving(address: Address): Started | undefined {
    const index = addressGuard.presetServiceAt(address)?.index;
    return index === undefined ? undefined : this.at(index);
  }

  hasSentinelAt(address: Address): boolean {
    const started = this.serving(address);
    return started instanceof Deployment && started.hasSentinelAt(address);
  }

  /** Starts the server at this position in the file, unless it has been started. Undefined for the default server. */
  at(index: number): Started | undefined {
    const described = describedAt(index);
    if (described === undefined || described === defaultDescription()) return undefined;
    const started = this.started.get(described) ?? startImplicit(described);
    this.started.set(described, started);
    return started;
  }
}

/** One object for the realm, because code under test connects without knowing of a server. @internal */
export const describedServers = new DescribedServers();
