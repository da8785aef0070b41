/** A server of a run that has started. This file must not import the engine. */
import type { Deployment } from '../../in-process/deployment.js';
import { formatAddress, hostKey } from '../../redirect/address.js';
import { bindAddress } from '../../server/network/bind-addresses.js';
import type { StartupPlan } from '../../server/startup/plan.js';
import type { ExecSetup } from './setup.js';

export interface RunningServer {
  readonly setup: ExecSetup;
  readonly plan: StartupPlan;
  readonly deployment: Deployment;
}

export function consoleUrlOf({ deployment }: RunningServer): string | undefined {
  const { httpBind, httpPort, tlsPort } = deployment.primary.engine.context.config.values;
  const address = formatAddress({ host: hostKey(bindAddress(httpBind).host), port: httpPort });
  return httpPort === 0 ? undefined : `${tlsPort === 0 ? 'http' : 'https'}://${address}`;
}
