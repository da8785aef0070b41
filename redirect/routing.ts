/** Decides whether a request may leave, and what to advise if not. These functions change nothing. */
import { type Address, addressKey, formatAddress, hostKey, isLocalhost } from './address.js';
import type { GuardRules, Routes } from './routes.js';
import { startedAddresses } from './started-servers.js';

/** Systems choose free ports from here on. */
const FIRST_FREE_PORT = 32_768;

/**
 * Whether a request may use the network.
 *
 * @param aliases - Other names of the host, or other paths of the Unix socket.
 */
export function isAllowed(
  address: Address,
  aliases: readonly string[],
  { allow, own, started }: GuardRules,
): boolean {
  const keys = [address.host, ...aliases].flatMap((host) => [
    addressKey({ ...address, host }),
    `${hostKey(host)}:*`,
  ]);
  const isIt = (key: string) => keys.includes(key);
  return allow.some(isIt) || own.some(isIt) || startedAddresses(started).map(addressKey).some(isIt);
}

/** How to allow an address. A free port is another one in the next run. */
export function howToAllow(address: Address): string {
  const allow = (text: string): string => `{"allow": [${JSON.stringify(text)}]}`;
  const itself = `let tests change its data with ${allow(formatAddress(address))} in valkey-ts.config.json`;
  return isLocalhost(address) && address.port >= FIRST_FREE_PORT
    ? `${itself}. If they start that server at a free port, use ${allow('localhost:*')}`
    : itself;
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
