/** Where `valkey-ts cli` connects without an address: to the first server of the project, with its login. */
import { dirname, join } from 'node:path';
import { developmentDirectory, lastUp, runningUp, upAt } from '../../project/development.js';
import { PROJECT_FILE, parentsOf } from '../../project/directories.js';
import { EnvFiles } from '../../project/env-files.js';
import { planAddresses } from '../../project/plan.js';
import { namedIn, realIn } from '../../project/point-variables.js';
import {
  type DescribedServer,
  findProjectFile,
  NO_FILE,
  type ProjectFile,
} from '../../project/project-file.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { type CliOptions, passwordOf } from '../../protocol/client-arguments.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { type Address, isLocalhost } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { runNamedIn } from '../../redirect/node-options.js';
import { inheritedRoutes, ROUTES_VARIABLE } from '../../redirect/routes.js';
import type { Env } from '../../redirect/variables.js';
import { isThere, orElse } from '../../runtime/probes.js';

type Flags = CliOptions['flags'];

/** @throws {Error} When the file is invalid, or the project's server is not on this machine or does not run. */
export function withProjectServer(options: CliOptions): CliOptions {
  // A health check may run in a directory that has been deleted.
  const cwd = orElse(undefined, () => process.cwd());
  if (cwd === undefined) return options;
  const isUnderExec = runNamedIn(process.env.NODE_OPTIONS) !== undefined;
  const isInRun = isUnderExec || Boolean(process.env[ROUTES_VARIABLE]);
  const mode = isInRun && !inheritedRoutes().run?.isUp ? 'test' : 'development';
  const hasFile = parentsOf(cwd).some((one) => isThere(join(one, PROJECT_FILE)));
  const env = hasFile ? { ...new EnvFiles(cwd, mode).preferred, ...process.env } : {};
  // A test must not find `up`.
  const up = isInRun ? undefined : runningUp(developmentDirectory(cwd));
  const read = (): ProjectFile => (hasFile && findProjectFile(cwd, env)) || NO_FILE;
  // Then the file has only the login, for which the server asks if it is missing.
  const file = up === undefined ? read() : orElse(NO_FILE, read);
  const first = file.servers[0] as DescribedServer;
  const { host, port } = up?.addresses[0] ?? addressIn(file, env, isUnderExec);
  if (!isInRun && up === undefined) rejectStranger(cwd, port);
  if (file === NO_FILE && up === undefined) return options;
  const flags: Flags = {
    ...(port === 0 ? { '-s': byteString(host) } : { '-h': host, '-p': `${port}` }),
    ...((up ?? first).isCluster && port !== 0 && { '-c': '-c' }),
    ...(passwordOf(options) === undefined && loginOf(first, options.flags['--user'])),
  };
  return { ...options, flags: { ...options.flags, ...flags } };
}

/** A remote host only under `exec`, which redirects it: the file may list that of production, so that tests stand in for it. */
function addressIn(file: ProjectFile, env: Env, isUnderExec: boolean): Address {
  const first = file.servers[0] as DescribedServer;
  const tlsPort = Number(settingOf(first, 'tls-port'));
  const table = planAddresses(file, { agreed: namedIn([env], file), real: realIn(env, file) });
  const address = table.find(
    (one) =>
      one.server === 0 && !one.isRest && one.port !== tlsPort && (isUnderExec || isLocal(one)),
  );
  if (address !== undefined)
    return isLocalhost(address) ? { ...address, host: LOOPBACK_ADDRESS } : address;
  throw new Error(
    `${first.origin} has no plain address on this machine. Start it with valkey-ts up, or pass -h and -p.`,
  );
}

/** For a project whose `up` does not run. @throws {Error} When the port is another project's, or not the one that it had. */
function rejectStranger(cwd: string, port: number): void {
  const last = lastUp(developmentDirectory(cwd));
  const other = upAt(port, cwd);
  if (other === undefined && (last?.addresses.some((one) => one.port === port) ?? true)) return;
  throw new Error(
    `The servers of this project do not run${other ? `, and port ${port} is that of ${dirname(other)}` : ''}. Start them with valkey-ts up -d, or pass -p.`,
  );
}

function settingOf({ options }: DescribedServer, name: string): unknown {
  return Object.entries(options.config ?? {}).findLast(([key]) => key.toLowerCase() === name)?.[1];
}

/** That of `default`, or, if that user is off, of the first one who can log in. */
function loginOf(server: DescribedServer, wanted: string | undefined): Flags {
  const users = Object.entries(server.options.users ?? {}).map(([name, rules]) => {
    const words = byteString(rules).split(' ');
    const password = words.findLast((word) => word.startsWith('>'))?.slice(1);
    const isOff = words.findLast((word) => /^(on|off)$/i.test(word))?.toLowerCase() !== 'on';
    return { isOff, name: byteString(name), password };
  });
  const own = users.find(({ name }) => name === (wanted ?? 'default'));
  const user =
    wanted === undefined && own?.isOff ? users.find((one) => !one.isOff && one.password) : own;
  const isDefault = (wanted ?? user?.name ?? 'default') === 'default';
  const password =
    user?.password ?? (isDefault ? byteString(`${settingOf(server, 'requirepass') ?? ''}`) : '');
  if (password === '') return {};
  return {
    '-a': password,
    '--no-auth-warning': '--no-auth-warning',
    ...(!isDefault && user && { '--user': user.name }),
  };
}
