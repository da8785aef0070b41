/** Keeps MIGRATE, REPLICAOF and the Sentinels of `valkey-ts exec` away from real servers, as the preload does for clients. */

import type { ProjectFile } from '../../project/project-file.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';
import { connectError } from '../../redirect/connect-error.js';
import { howToAllow, isAllowed } from '../../redirect/routing.js';
import { appendEvent, startedDirectory } from '../../redirect/run-directory.js';
import type { ExecSetup } from './setup.js';

/** @returns `StartupPlan.refusalOfLink`. The primary in the server's own settings needs no entry in `allow`. */
export function linkGuard(
  { plan }: ExecSetup,
  { allow }: ProjectFile,
  run: string,
): (address: Address) => Error | undefined {
  const [host = '', port] = plan.config.values.replicaof.split(' ');
  const primary = port === undefined ? [] : [addressKey({ host, port: Number(port) })];
  return (address) => {
    const own = [...primary, ...addressGuard.listeningKeys()];
    if (isAllowed(address, [], { allow, own, started: startedDirectory(run) })) return undefined;
    appendEvent(run, {
      kind: 'warning',
      text: `refused a server's link to ${formatAddress(address)}, which is not a test server. Use the address of a test server, or ${howToAllow(address)}`,
    });
    return connectError('ECONNREFUSED', address);
  };
}
