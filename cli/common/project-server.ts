/** Where `valkey-ts cli` connects without an address: to the first server of the project file, with its login. */
import { byteString } from '../../protocol/bytes/bytes.js';
import { type CliOptions, passwordOf } from '../../protocol/client-arguments.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { type Address, isLocalhost } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { runNamedIn } from '../../redirect/node-options.js';
import { inheritedRoutes, ROUTES_VARIABLE } from '../../redirect/routes.js';
import { orElse } from '../../runtime/probes.js';
import { planAddresses } from '../../testkit/project/address-plan.js';
import { projectDirectory, runningUp } from '../../testkit/project/development.js';
import { EnvFiles } from '../../testkit/project/env-files.js';
import { namedIn, realIn } from '../../testkit/project/point-variables.js';
import { type DescribedServer, findProjectFile } from '../../testkit/project/project-file.js';

type Flags = CliOptions['flags'];

/** @throws {Error} When the file is invalid, or its server is not on this machine. */
export function withProjectServer(options: CliOptions): CliOptions {
  // A health check may run in a directory that has been deleted.
  const cwd = orElse(undefined, () => projectDirectory(process.cwd()) && process.cwd());
  if (cwd === undefined) return options;
  const isInTest = Boolean(process.env[ROUTES_VARIABLE]) && !inheritedRoutes().run?.isUp;
  const env = { ...new EnvFiles(cwd, isInTest ? 'test' : 'development').preferred, ...process.env };
  const file = findProjectFile(cwd, env);
  const first = file?.servers[0];
  if (!file || !first) return options;
  const table = planAddresses(file, { agreed: namedIn([env], file), real: realIn(env, file) });
  const { host, port } = addressOf(
    first,
    table.filter(({ isRest, server }) => server === 0 && !isRest),
  );
  const hasLogin = passwordOf(options) !== undefined;
  const flags: Flags = {
    ...(port === 0 ? { '-s': byteString(host) } : { '-h': host, '-p': `${port}` }),
    ...(first.isCluster && port !== 0 && { '-c': '-c' }),
    ...(!hasLogin && loginOf(first, options.flags['--user'])),
  };
  return { ...options, flags: { ...options.flags, ...flags } };
}

/** A remote host only under `exec`, which redirects it: the file may list that of production, so that tests stand in for it. */
function addressOf(server: DescribedServer, addresses: readonly Address[]): Address {
  const { origin } = server;
  const tlsPort = Number(settingOf(server, 'tls-port'));
  const isUnderExec = runNamedIn(process.env.NODE_OPTIONS) !== undefined;
  const isUsable = (one: Address): boolean => one.port !== tlsPort && (isUnderExec || isLocal(one));
  // A test must not find `up`.
  const up = isUnderExec || process.env[ROUTES_VARIABLE] ? undefined : runningUp(process.cwd());
  const address = up?.addresses[0] ?? addresses.find(isUsable);
  if (address !== undefined)
    return isLocalhost(address) ? { ...address, host: LOOPBACK_ADDRESS } : address;
  throw new Error(
    `${origin} has no plain address on this machine. Start it with valkey-ts up, or pass -h and -p.`,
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
