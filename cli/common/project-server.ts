/** Where `valkey-ts cli` connects without an address: to a server of the project, with its login. */
import { dirname } from 'node:path';
import { lastUp, runningUp, upAt } from '../../project/development.js';
import { projectAt } from '../../project/directories.js';
import { EnvFiles } from '../../project/env-files.js';
import { describedAs, type PlannedServer, planServers, serverNamed } from '../../project/plan.js';
import { type DescribedServer, findProjectFile, NO_FILE } from '../../project/project-file.js';
import { variablesFor } from '../../project/run-variables.js';
import { byteString, fromByteString } from '../../protocol/bytes/bytes.js';
import { type CliOptions, passwordOf } from '../../protocol/client-arguments.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { type Address, DEFAULT_PORT, isLocalhost } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { inheritedRoutes, type NamedServer } from '../../redirect/routes.js';
import { orElse } from '../../runtime/probes.js';

type Flags = CliOptions['flags'];

/** @throws {Error} When the file is invalid, or the server is not chosen, not on this machine, or does not run. */
export function withProjectServer(options: CliOptions): CliOptions {
  // A health check may run in a directory that has been deleted.
  const cwd = orElse(undefined, () => process.cwd());
  if (cwd === undefined) return options;
  const { ports, run } = inheritedRoutes();
  const { data } = projectAt(cwd);
  // A test must not find `up`.
  const running = ports ? run?.servers : runningUp(data)?.servers;
  const isTest = ports !== undefined && !run?.isUp;
  const readFiles = () => (isTest ? new EnvFiles(cwd) : new EnvFiles(dirname(data), 'development'));
  const read = () => findProjectFile(cwd, { ...readFiles().preferred, ...process.env });
  // Running servers need the file only for the login, and ask for that if it is missing.
  const file = running ? orElse(NO_FILE, read) : read();
  const given = options.flags['--server'];
  const choose = <T extends Omit<NamedServer, 'address'>>(all: readonly T[]): T =>
    serverNamed(all, given && fromByteString(given), (name) => `--server ${name}`);
  // Without a project file, a server that happens to have the address of a variable is not known to be the project's.
  if (!running && file === NO_FILE && given === undefined) {
    if (!ports) rejectStranger(cwd, data, DEFAULT_PORT);
    return options;
  }
  const planned = (): NamedServer => {
    const { named } = variablesFor(file, readFiles(), () => false);
    const server = choose(planServers(file, named, { atDefault: isTest ? 'separate' : 'none' }));
    return { ...server, address: addressOf(server, ports !== undefined) };
  };
  const { address, id, isCluster } = running ? choose(running) : planned();
  const { host, port } = address;
  if (!ports && !running) rejectStranger(cwd, data, port);
  const flags: Flags = {
    ...(port === 0 ? { '-s': byteString(host) } : { '-h': host, '-p': `${port}` }),
    ...(isCluster && port !== 0 && { '-c': '-c' }),
    ...(passwordOf(options) === undefined &&
      loginOf(describedAs(id, file), options.flags['--user'])),
  };
  return { ...options, flags: { ...options.flags, ...flags } };
}

/** A remote host only if this process is redirected: the file may list that of production, so that tests stand in for it. */
function addressOf(server: PlannedServer, isRedirected: boolean): Address {
  const tlsPort = Number(settingOf(server, 'tls-port'));
  const address = server.rows.find(
    (one) =>
      !one.isRest &&
      one.port !== tlsPort &&
      (isRedirected || (isLocal(one) && (server.hasUsualAddresses || one.source === 'file'))),
  );
  if (address !== undefined)
    return isLocalhost(address) ? { ...address, host: LOOPBACK_ADDRESS } : address;
  throw new Error(
    `${server.origin || server.names[0]} has no plain address on this machine. Start it with valkey-ts up, or pass -h and -p.`,
  );
}

/** For a project whose `up` does not run. @throws {Error} When the port is another project's, or not the one that it had. */
function rejectStranger(cwd: string, data: string, port: number): void {
  const other = upAt(port, cwd);
  const hadPort = lastUp(data)?.addresses.some((one) => one.port === port) ?? true;
  if (other === data || (other === undefined && hadPort)) return;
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
