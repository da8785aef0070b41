/** Decides where a connection goes, and whether a request may leave. These functions have no state or side effects. */
import { type Address, addressKey, hostKey } from './address.js';
import { type PortRoute, type Routes, routedPort } from './routes.js';

/** What a thread knows about an address when a socket connects to it. */
export interface AddressFacts {
  /** Whether an in-process server has claimed it. */
  readonly isClaimed: boolean;
  /** Whether it must not reach the network. */
  readonly isGuarded: boolean;
  /** Whether this thread listens there. */
  readonly hasListener: boolean;
  readonly isServedByPreset: boolean;
  /** Whether an ancestor, such as `valkey-ts exec`, has a route for it. */
  readonly isRouted: boolean;
}

type Destination = 'claim' | 'listener' | 'preset' | 'ancestor' | 'nowhere' | 'network';

export function destinationOf(facts: AddressFacts): Destination {
  if (facts.isClaimed) return 'claim';
  if (!facts.isGuarded) return 'network';
  if (facts.hasListener) return 'listener';
  if (facts.isServedByPreset) return 'preset';
  return facts.isRouted ? 'ancestor' : 'nowhere';
}

/** The rules of a thread for requests that use the network. */
export interface RequestRules {
  readonly routes: Pick<Routes, 'allow' | 'isStrict'> | null;
  /** The active preset, with the contents of `valkey-ts.config.json`. */
  readonly preset: { readonly file: Pick<Routes, 'allow'> | null } | null;
  /** The addresses of this thread's listeners, by `addressKey`. */
  readonly listening: readonly string[];
  /** The addresses in `REDIS_URL` and the other variables, by `addressKey`. */
  readonly inVariables: readonly string[];
  /** Returns the addresses of the standalone servers that were started under `exec`, by `addressKey`. */
  readonly started?: () => readonly string[];
}

export function rejectsUnknownAddresses({ preset, routes }: RequestRules): boolean {
  return Boolean(routes?.isStrict || preset?.file);
}

export function allowedBy({ listening, preset, routes }: RequestRules): string[] {
  return [...new Set([...(routes?.allow ?? []), ...(preset?.file?.allow ?? []), ...listening])];
}

/**
 * What happens to a RESP request that is about to use the network.
 *
 * @param aliases - Other names of the host, or other paths of the Unix socket.
 */
export function verdictOn(
  address: Address,
  aliases: readonly string[],
  rules: RequestRules,
): 'allow' | 'warn' | 'reject' {
  if (rules.routes === null && rules.preset === null) return 'allow';
  const keys = [address.host, ...aliases].flatMap((host) => [
    addressKey({ ...address, host }),
    `${hostKey(host)}:*`,
  ]);
  const isIt = (key: string) => keys.includes(key);
  if (allowedBy(rules).some(isIt) || rules.started?.().some(isIt)) return 'allow';
  // A preset would serve this address, but that of the ancestor does not know it.
  const isMeantForAncestor =
    rules.preset === null && rules.inVariables.includes(addressKey(address));
  return rejectsUnknownAddresses(rules) || isMeantForAncestor ? 'reject' : 'warn';
}

/** The addresses that the routes lead to the same server as this one, by `addressKey`. */
export function keysOfSameServer(ports: readonly PortRoute[], address: Address): string[] {
  const port = routedPort(ports, address);
  return ports.filter(({ to }) => to === port).map(addressKey);
}

/**
 * Whether a new process or thread is a test worker, under `--isolate`. If it is only `possible`, the runner's variables decide.
 *
 * @param entry - Its command line, or the file of the thread.
 */
export function isolationOf(entry: string, env: NodeJS.ProcessEnv): Routes['isolation'] {
  const path = entry.replaceAll('\\', '/');
  // Next.js renders pages in workers that have jest's variable.
  if (path.includes('/next/dist/compiled/jest-worker/')) return undefined;
  // vitest sets its variables only after a worker has started.
  return env.VITEST && /\/(vitest\/dist\/workers|tinypool\/dist)\//.test(path)
    ? 'worker'
    : 'possible';
}
