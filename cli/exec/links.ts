/** Keeps MIGRATE, REPLICAOF and the Sentinels of `valkey-ts exec` away from real servers, as the preload does for clients. */

import { type PlannedSettings, planWith } from '../../in-process/plan-settings.js';
import type { ProjectFile } from '../../project/project-file.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';
import { connectError } from '../../redirect/connect-error.js';
import { howToAllow, isAllowed } from '../../redirect/routing.js';
import { appendEvent, startedDirectory } from '../../redirect/run-directory.js';
import type { RunningServer } from './running-server.js';

function primaryOf({ config }: PlannedSettings): Address | undefined {
  const [host = '', port] = config.values.replicaof.split(' ');
  return port === undefined ? undefined : { host, port: Number(port) };
}

/** A replica whose primary the project file lists follows that server of the run, also if that has no socket at the address. */
export function withTestPrimary<T extends PlannedSettings>(
  plan: T,
  earlier: readonly RunningServer[],
): T {
  const address = primaryOf(plan);
  const isIt = (one: Address): boolean => addressKey(one) === addressKey(address as Address);
  const primary =
    address &&
    earlier.find(({ setup }) =>
      setup.described.rows.some((one) => one.source === 'file' && isIt(one)),
    );
  if (!primary || primary.setup.sockets.some(isIt)) return plan;
  const { port } = primary.deployment.serverAt(address);
  return planWith(plan, [['replicaof', `${LOOPBACK_ADDRESS} ${port}`]]);
}

/** @returns `StartupPlan.refusalOfLink`. The primary in the server's own settings needs no entry in `allow`. */
export function linkGuard(
  plan: PlannedSettings,
  { allow }: ProjectFile,
  run: string,
): (address: Address) => Error | undefined {
  const primary = [primaryOf(plan) ?? []].flat().map(addressKey);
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
