/** What `valkey-ts up` adds to `exec`: its directory, its record, and a run without a command. */

import { tell } from '../../in-process/report/failures.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { systemErrorText } from '../../runtime/strerror.js';
import {
  developmentDirectory,
  makeDevelopmentDirectory,
  recordUp,
} from '../../testkit/project/development.js';
import { addressesOf } from '../../testkit/project/project-file.js';
import type { ExecArguments } from './arguments.js';
import type { RunningCommand } from './command.js';
import type { RunningServer } from './servers.js';

const ENDING_SIGNALS = ['SIGHUP', 'SIGINT', 'SIGTERM'] as const;

/** Gives `up` its directory, unless `--dir` names one. That of a file is a real server's, or belongs to the tests. */
export function withDevelopmentDirectory(args: ExecArguments): ExecArguments {
  const directory = developmentDirectory(process.cwd());
  if (args.explains) return { ...args, directory: args.directory ?? directory };
  try {
    makeDevelopmentDirectory(directory);
  } catch (cause) {
    throw new Error(`cannot create ${directory}: ${systemErrorText(cause)}`, { cause });
  }
  if (args.hasDir) return args;
  args.config.override('dir', byteString(directory));
  return { ...args, hasDir: true, parameters: [...args.parameters, 'dir'] };
}

/** Prints the addresses, and records them until the process exits. */
export function announce(running: readonly RunningServer[], { config }: ExecArguments): void {
  const directory = developmentDirectory(process.cwd());
  const [first] = running as [RunningServer];
  const addresses = [plainAddressOf(first), ...running.flatMap(({ sockets }) => sockets)];
  recordUp(directory, { pid: process.pid, addresses });
  running.forEach(describe);
  tell(`the data is kept in ${config.path('dir')}`);
}

const plainAddressOf = ({ servers }: RunningServer): Address => ({
  host: LOOPBACK_ADDRESS,
  port: servers[0]?.port ?? 0,
});

/** Without a password, because it is printed. */
function describe(server: RunningServer): void {
  const { deployment, setup, sockets } = server;
  const urlOf = (address: Address): string => {
    if (address.port === 0) return address.host;
    const { engine, tlsPort } = deployment.serverAt(address);
    const role = engine.sentinel ? ' (Sentinel)' : engine.cluster ? ' (cluster)' : '';
    return `${address.port === tlsPort ? 'rediss' : 'redis'}://${formatAddress(address)}${role}`;
  };
  tell(
    `listening at ${(sockets.length > 0 ? sockets : [plainAddressOf(server)]).map(urlOf).join(', ')}`,
  );
  const remote = addressesOf(setup.described).filter((one) => !isLocal(one));
  if (remote.length === 0) return;
  tell(
    `not on this machine, so served only to the Node processes of a command after '--': ${remote.map(addressKey).join(', ')}`,
  );
}

/** Stands for a command that runs until a signal, or until clients have shut all servers down. */
export function untilStopped(running: readonly RunningServer[]): RunningCommand {
  let stop = (): void => {};
  const stopped = new Promise<void>((resolve) => {
    stop = resolve;
  });
  for (const signal of ENDING_SIGNALS) process.removeAllListeners(signal).on(signal, stop);
  const nodes = running.flatMap(({ deployment }) => deployment.nodes);
  void Promise.allSettled(nodes.map((node) => node.stopped)).then(stop);
  const result = stopped.then(() => ({ code: 0, hasStarted: false }));
  return { result, stop: () => Promise.resolve(stop()).then(() => result) };
}
