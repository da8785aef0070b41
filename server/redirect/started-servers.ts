/**
 * The standalone servers that the command of `valkey-ts exec` has started. The guard lets requests reach them.
 *
 * Each has a file in the run directory, named after its process ID, that lists its addresses. An address is listed only
 * once it is bound, because it may belong to a real server. Clients can connect a moment earlier, so the file is empty
 * while the server binds, and readers wait for that to end.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { blockThread } from '../../datatypes/event-loop.js';
import type { Address } from './address.js';

const DIRECTORY = 'servers';
const MAX_WAIT_MS = 2000;

export function acceptStartedServers(run: string): void {
  mkdirSync(join(run, DIRECTORY));
}

/** Call it before binding. @returns A function that lists the bound addresses, and may be called again. */
export function announceServer(run: string): (addresses: readonly Address[]) => void {
  const path = join(run, DIRECTORY, `${process.pid}`);
  attempt(() => writeFileSync(path, ''));
  process.once('exit', () => attempt(() => rmSync(path)));
  return (addresses) =>
    attempt(() => writeFileSync(path, JSON.stringify(addresses, ['host', 'port'])));
}

export function startedAddresses(run: string | undefined): Address[] {
  if (run === undefined) return [];
  const names = attempt(() => readdirSync(join(run, DIRECTORY))) ?? [];
  return names.flatMap((pid) => attempt(() => addressesOf(run, Number(pid))) ?? []);
}

/** @throws {Error} When the process has ended. */
function addressesOf(run: string, pid: number): Address[] {
  for (let ms = 0; ms < MAX_WAIT_MS; ms++) {
    process.kill(pid, 0);
    const text = readFileSync(join(run, DIRECTORY, `${pid}`), 'utf8');
    if (text !== '') return JSON.parse(text);
    blockThread(1);
  }
  return [];
}

/** The run may have ended, or its directory may be inaccessible. The guard then rejects the requests, and says so. */
function attempt<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch {
    return undefined;
  }
}
