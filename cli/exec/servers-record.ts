/** Reads `valkey-ts-servers.json`, which says whose each directory within `--dir` or `.valkey` is. */
import { join } from 'node:path';
import { SystemDisk } from '../../persistence/system-disk.js';
import { readTextFile } from '../../persistence/text-file.js';
import { hasData } from '../../project/data-directory.js';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { addressKey } from '../../redirect/address.js';
import { DEFAULT_ADDRESS } from '../../redirect/variables.js';
import { orElse } from '../../runtime/probes.js';
import type { Holding } from './owners.js';

export const SERVERS_RECORD = 'valkey-ts-servers.json';
export const ROOT = '.';
export const DIRECTORY = /^(\.|server-[\w.-]+)$/;

/** @throws {Error} When it is damaged. */
export function readRecord(root: string): Holding[] | undefined {
  const path = join(root, SERVERS_RECORD);
  if (new SystemDisk().stat(path) === null) return undefined;
  const text = fromByteString(readTextFile(path));
  const servers: unknown = orElse(undefined, () => JSON.parse(text).servers);
  const isValid = (one: Holding | null): boolean =>
    DIRECTORY.test(one?.directory ?? '') &&
    Array.isArray(one?.marks) &&
    Array.isArray(one.addresses);
  if (Array.isArray(servers) && servers.every(isValid)) return servers;
  throw new Error(
    `${path} is damaged. Restore it. Or delete it, and say with --moved whose each directory is`,
  );
}

/** Whether the first server has data that a program has written at `localhost:6379`, although no variable names that address. */
export function hasDataAtDefault(root: string): boolean {
  const first = orElse(undefined, () => readRecord(root))?.[0];
  return (
    first !== undefined &&
    !first.isEmpty &&
    first.marks.length === 0 &&
    first.addresses.includes(addressKey(DEFAULT_ADDRESS)) &&
    hasData(join(root, first.directory), first.files ?? [])
  );
}
