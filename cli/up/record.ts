/** What `valkey-ts up` adds to `exec`: its directory, its record, its console, and a run without a command. */
import { hash } from 'node:crypto';
import { dirname, join, relative, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { tell } from '../../in-process/report/failures.js';
import { hasData } from '../../project/data-directory.js';
import {
  lastUp,
  makeDevelopmentDirectory,
  projectChain,
  reasonToStop,
  recordUp,
  requireLocks,
  UP_DIRECTORY,
  type UpRecord,
} from '../../project/development.js';
import { PROJECT_FILE, subdirectoriesOf } from '../../project/directories.js';
import { addressesOf } from '../../project/project-file.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { type Address, addressKey, formatAddress, loopbackAt } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { type Routes, routedPort } from '../../redirect/routes.js';
import type { NamedAddress } from '../../redirect/variables.js';
import { SystemClock } from '../../runtime/clock.js';
import { isThere } from '../../runtime/probes.js';
import { systemErrorText } from '../../runtime/strerror.js';
import type { ExecArguments } from '../exec/arguments.js';
import type { RunningCommand } from '../exec/command.js';
import { shellQuoted } from '../exec/node-wrapper.js';
import type { RunPlan } from '../exec/run-plan.js';
import type { RunningServer } from '../exec/servers.js';

/** Has the name of the log in the process that `up -d` has started. */
export const LOG_VARIABLE = 'VALKEY_TS_UP_LOG';
export const POLL_MS = 25;

const shown = (path: string): string => shellQuoted(relative('.', path) || '.');
/** Only a server in a subdirectory may have data, after others were removed. */
export const keepsData = (directory: string): boolean => hasData(directory, [], /^server-/);

/**
 * Gives `up` its directory, unless `--dir` names one. That of a file is a real server's, or belongs to the tests.
 *
 * @throws {Error} When it would start empty beside the data of an earlier run.
 */
export function withDevelopmentDirectory(args: ExecArguments, directory: string): ExecArguments {
  if (!args.hasDir && !isThere(directory)) checkNeighbours(directory);
  try {
    if (!args.explains) makeDevelopmentDirectory(directory);
  } catch (cause) {
    throw new Error(`cannot create ${directory}: ${systemErrorText(cause)}`, { cause });
  }
  if (!args.explains) requireLocks(directory);
  if (args.hasDir) return args;
  if (args.explains) args.config.moveData(directory);
  else args.config.override('dir', byteString(directory));
  return { ...args, hasDir: true, parameters: [...args.parameters, 'dir'] };
}

/** A project file that was added or moved changes the directory, and so does a run elsewhere in a workspace. */
function checkNeighbours(directory: string): void {
  const home = dirname(directory);
  const chain = projectChain(home);
  const hasFile = isThere(join(home, PROJECT_FILE));
  const isRoot = ['.git', 'package.json'].some((name) => isThere(join(home, name)));
  const root = hasFile ? (chain.at(-1) as string) : home;
  const isLeft = (one: string): boolean =>
    one !== home &&
    keepsData(join(one, UP_DIRECTORY)) &&
    !isThere(join(one, PROJECT_FILE)) &&
    projectChain(one).includes(root);
  const left = hasFile || isRoot ? [root, ...subdirectoriesOf(root)].filter(isLeft) : [];
  if (left.length === 0) return;
  const earlier = left.map((one) => join(one, UP_DIRECTORY));
  throw new Error(
    [
      `an earlier run has kept data in ${earlier.join(' and ')}, but the project's directory is now ${directory}.`,
      '  To use that data, stop its servers and move one directory:',
      ...earlier.map((one) => `    mv ${shown(one)} ${shown(directory)}`),
      '  To start empty, and leave it where it is:',
      `    mkdir ${shown(directory)}`,
    ].join('\n'),
  );
}

/** For a run without `--dir`. @throws {Error} When the last one has kept its data elsewhere. */
export function checkLastDirectory(directory: string): void {
  const last = resolve(directory, lastUp(directory)?.data ?? '');
  if (last === directory || !keepsData(last)) return;
  throw new Error(
    `the last run has kept its data in ${last}. To use it, pass --dir ${shown(last)}. To leave it there, pass --dir ${shown(directory)} once`,
  );
}

export function settingsOf(
  { file, variables }: RunPlan,
  { given }: ExecArguments,
): UpRecord['settings'] {
  const servers = file.servers.map(({ addresses, name, options, sentinel }) => [
    addresses,
    name,
    options,
    sentinel,
  ]);
  const hashOf = (value: unknown): string => hash('sha256', JSON.stringify(value));
  const byName = Map.groupBy(variables.named.agreed, ({ name }) => name);
  const keysOf = (all: readonly NamedAddress[]): string =>
    all.map(({ address }) => address && addressKey(address)).join();
  return {
    project: hashOf(servers),
    given: given.length > 0 ? hashOf(given) : undefined,
    logins: variables.logins.map(hashOf),
    variables: Object.fromEntries([...byName].map(([name, all]) => [name, keysOf(all)])),
  };
}

/** Why the running servers are not those that this command line would start; undefined if they are. One without settings takes any. */
export function differenceTo(
  { isPartial, routes, settings }: UpRecord,
  plan: RunPlan,
  args: ExecArguments,
): string | undefined {
  const own = settingsOf(plan, args);
  if (own.project !== settings.project)
    return 'the project file, or a variable that it names, has changed';
  if ((own.given ?? settings.given) !== settings.given) return 'they have other settings';
  const sockets =
    own.given === settings.given ? plan.servers.flatMap(({ listening }) => listening.sockets) : [];
  const missing =
    plan.table.find(
      (one) => routedPort(routes.ports, one) === undefined && !routes.own.includes(addressKey(one)),
    ) ?? sockets.find((one) => !routes.listening?.includes(addressKey(one)));
  if (missing !== undefined) return `they do not serve ${formatAddress(missing)}`;
  const isMoved = ([name, key]: [string, string]): boolean =>
    (settings.variables[name] ?? key) !== key &&
    plan.servers.some(({ setup }) => setup.described.hasUsualAddresses);
  const [moved] = Object.entries(own.variables).find(isMoved) ?? [];
  if (moved !== undefined) return `${moved} has changed`;
  if (own.logins.some((one) => !settings.logins.includes(one))) return 'a variable has a new login';
  return isPartial && args.detaches ? 'one has been shut down' : undefined;
}

/**
 * Prints where the servers are, and records that until the process exits.
 *
 * @param consoles - A URL for each.
 * @returns A function that brings the record up to date.
 */
export function announce(
  running: readonly RunningServer[],
  consoles: readonly string[],
  { ips, listening, ports, rules }: Routes,
  own: Pick<UpRecord, 'hasCommand' | 'log' | 'settings'> & {
    readonly directory: string;
    readonly data: string;
  },
): () => void {
  const [first] = running as [RunningServer];
  const { data, directory, ...others } = own;
  const current = (): UpRecord => ({
    ...others,
    pid: process.pid,
    addresses: [plainAddressOf(first), ...running.flatMap(({ sockets }) => sockets)].map(
      ({ host, port }) => ({ host, port }),
    ),
    isCluster: first.deployment.primary.engine.cluster !== null,
    isPartial: running.some(({ deployment }) => deployment.servers.some(({ isDown }) => isDown)),
    lines: running.flatMap((one, i) => [...describe(one), `the console is at ${consoles[i]}`]),
    data: relative(directory, data),
    routes: { ips, listening, ports, own: rules.own },
  });
  // Whoever waits for the record or for the last line must find the other.
  const update = own.log === undefined ? recordUp(directory, current) : undefined;
  for (const line of linesOf(directory, current())) tell(line);
  return update ?? recordUp(directory, current);
}

export function linesOf(directory: string, { data, lines, log }: UpRecord): string[] {
  return [
    ...lines,
    ...(log ? [`the log is ${join(directory, log)}`] : []),
    `the data is kept in ${resolve(directory, data)}`,
  ];
}

const plainAddressOf = ({ deployment }: RunningServer): Address =>
  loopbackAt(deployment.currentPrimary.port);

/** Without a password, because it is printed. */
function describe(server: RunningServer): string[] {
  const { deployment, setup, sockets } = server;
  const { name } = setup.described;
  const urlOf = (address: Address): string => {
    if (address.port === 0) return address.host;
    const { engine, isDown, tlsPort } = deployment.serverAt(address);
    const role = engine.sentinel
      ? ' (Sentinel)'
      : engine.cluster
        ? ' (cluster)'
        : engine.context.isReplica
          ? ' (replica)'
          : '';
    return `${address.port === tlsPort ? 'rediss' : 'redis'}://${formatAddress(address)}${isDown ? ' (shut down)' : role}`;
  };
  const urls = (sockets.length > 0 ? sockets : [plainAddressOf(server)]).map(urlOf);
  const remote = addressesOf(setup.described)
    .filter((one) => !isLocal(one))
    .map(addressKey);
  return [
    `${name ? `${name} is ` : ''}listening at ${urls.join(', ')}`,
    ...(remote.length > 0
      ? [
          `not on this machine, so served only to the Node processes of a command after '--': ${remote.join(', ')}`,
        ]
      : []),
  ];
}

/** Whether a hangup means that its terminal has gone. Under `nohup`, it has none. */
export const hasTerminal = (): boolean => [0, 1, 2].some(isatty);

/** Stands for a command that runs until a signal, or until clients have shut all servers down. */
export function untilStopped(running: readonly RunningServer[]): RunningCommand {
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.removeAllListeners(signal).on(signal, () => stop());
  process.removeAllListeners('SIGHUP').on('SIGHUP', hasTerminal() ? () => stop() : () => {});
  const nodes = running.flatMap(({ deployment }) => deployment.nodes);
  new SystemClock().every(
    () => 4 * POLL_MS,
    () => nodes.every(({ isDown }) => isDown) && stop(),
  );
  const result = stopped.then(() => ({ code: 0, hasStarted: false }));
  return { result, stop: () => Promise.resolve(stop()).then(() => result) };
}

/** Keeps the record current, and ends the run when `down` asks for that. */
export function attend(directory: string, update: () => void, command: RunningCommand): void {
  const timer = new SystemClock({ keepsAlive: false }).every(
    () => 4 * POLL_MS,
    () => {
      const reason = reasonToStop(directory);
      if (reason === undefined) return update();
      timer.cancel();
      tell(
        reason === 'request'
          ? 'stopping, because of valkey-ts down'
          : `stopping, because ${directory} was deleted`,
      );
      void command.stop();
    },
  );
}
