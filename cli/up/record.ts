/** What a running `valkey-ts up` tells others, and how it notices that it must stop. */
import { hash } from 'node:crypto';
import { join, relative, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { tell } from '../../in-process/report/failures.js';
import { lastUp, reasonToStop, recordUp, type UpRecord } from '../../project/development.js';
import { addressesOf } from '../../project/project-file.js';
import { type Address, addressKey, formatAddress, loopbackAt } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import { type Routes, routedPort } from '../../redirect/routes.js';
import type { NamedAddress } from '../../redirect/variables.js';
import { SystemClock } from '../../runtime/clock.js';
import type { ExecArguments } from '../exec/arguments.js';
import type { RunningCommand } from '../exec/command.js';
import type { RunPlan } from '../exec/run-plan.js';
import { openConsole } from '../exec/run-servers.js';
import { consoleUrlOf, type RunningServer } from '../exec/running-server.js';
import { followDumps } from './dumps.js';

/** Has the name of the log in the process that `up -d` has started. */
export const LOG_VARIABLE = 'VALKEY_TS_UP_LOG';
export const POLL_MS = 25;

export const OTHER_SETTINGS = 'they have other settings';

function settingsOf(
  { file, planned: variables }: RunPlan,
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
    variables: Object.fromEntries([...byName].map(([name, all]) => [name, keysOf(all)])),
  };
}

/** Why the running servers are not those that this command line would start; undefined if they are. One without settings takes any. */
export function differenceTo(
  { isPartial, routes, servers, settings }: UpRecord,
  plan: RunPlan,
  args: ExecArguments,
): string | undefined {
  const own = settingsOf(plan, args);
  if (servers === undefined) return 'an older version of valkey-ts has started them';
  if (own.project !== settings.project)
    return 'the project file, or a variable that it names, has changed';
  if ((own.given ?? settings.given) !== settings.given) return OTHER_SETTINGS;
  const sockets = own.given === settings.given ? plan.servers.flatMap((one) => one.sockets) : [];
  const missing =
    plan.servers
      .flatMap(({ described }) => described.rows)
      .find(
        (one) =>
          routedPort(routes.ports, one) === undefined && !routes.own.includes(addressKey(one)),
      ) ?? sockets.find((one) => !routes.listening?.includes(addressKey(one)));
  if (missing !== undefined) return `they do not serve ${formatAddress(missing)}`;
  const isMoved = ([name, key]: [string, string]): boolean =>
    (settings.variables[name] ?? key) !== key &&
    plan.servers.some(({ described }) => described.hasUsualAddresses);
  const [moved] = Object.entries(own.variables).find(isMoved) ?? [];
  if (moved !== undefined) return `${moved} has changed`;
  return isPartial && args.detaches ? 'one has been shut down' : undefined;
}

/**
 * Opens the consoles, prints where the servers are, and records that until the process exits.
 *
 * @returns A function that brings the record up to date.
 */
export async function announce(
  directory: string,
  running: readonly RunningServer[],
  { ips, listening, ports, rules, run }: Routes,
  plan: RunPlan,
  args: ExecArguments,
): Promise<() => void> {
  const dumps = followDumps(directory, running);
  const earlier = lastUp(directory)?.consolePorts ?? {};
  const consolePorts: Record<string, number> = {};
  const consoles = await Array.fromAsync(running, async (one) => {
    const name = one.setup.described.names[0] as string;
    // Another process may have taken the port of the last run.
    const url =
      consoleUrlOf(one) ?? (await openConsole(one, earlier[name]).catch(() => openConsole(one)));
    if (consoleUrlOf(one) === undefined) consolePorts[name] = Number(new URL(url).port);
    return url;
  });
  const own = {
    pid: process.pid,
    hasCommand: args.command !== null,
    log: process.env[LOG_VARIABLE],
    settings: settingsOf(plan, args),
    data: relative(directory, args.config.path('dir')),
    routes: { ips, listening, ports, own: rules.own },
    consolePorts,
  };
  const current = (): UpRecord => ({
    ...own,
    dumps: dumps(),
    addresses: running
      .flatMap((one) => [plainAddressOf(one), ...one.setup.sockets])
      .map(({ host, port }) => ({ host, port })),
    servers: (run?.servers ?? []).map((one, i) => ({
      ...one,
      address: plainAddressOf(running[i] as RunningServer),
    })),
    isPartial: running.some(({ deployment }) => deployment.servers.some(({ isDown }) => isDown)),
    lines: running.flatMap((one, i) => [
      ...describe(one, running.length > 1),
      `the console is at ${consoles[i]}`,
    ]),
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
function describe(server: RunningServer, hasOthers: boolean): string[] {
  const { deployment, setup } = server;
  const { described, sockets } = setup;
  const name = described.name ?? (hasOthers && described.hasUsualAddresses && described.names[0]);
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
