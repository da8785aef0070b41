/** Combines the description of a server with the command line of `valkey-ts exec`, which overrides it. */

import { join, resolve } from 'node:path';
import { checkOptions } from '../../../protocol/checks.js';
import type { ParameterName } from '../../config/parameters/table.js';
import { TOPOLOGY_OPTIONS } from '../../in-process/data-options.js';
import type { ClusterOptions } from '../../in-process/options.js';
import { type PlannedSettings, planWith, settingsOf } from '../../in-process/plan-settings.js';
import { type DescribedServer, invalidServer } from '../../project/project-file.js';
import type { ExecArguments } from './arguments.js';

/** Parameters that only the first server gets from the command line. */
const ADDRESS = /^((tls-|http-)?port|unixsocket)$/;
/** Parameters whose relative paths would start at `dir`. */
const PATH = /^(aclfile|logfile|unixsocket|tls-.*-(file|dir))$/;
/** Parameters whose files, ports or commands the engine checks when it starts. */
const CHECKED_LATE = /^(aclfile|disabled-commands|http-port|tls-.*|unixsocket)$/;

export interface ExecSetup {
  readonly described: DescribedServer;
  readonly plan: PlannedSettings;
  /** The directory at which the paths of modules start. */
  readonly moduleDir: string;
  /** The options that are not part of the plan. */
  readonly options: Pick<
    ClusterOptions,
    'clock' | 'data' | 'port' | 'replicas' | 'seed' | 'shards'
  >;
  /** Whether `dir` outlasts the run. */
  readonly keepsData: boolean;
}

/**
 * @param index - The position of the server in the file.
 * @param temporary - The directory for its files, unless `dir` is set.
 */
export function setupOf(
  described: DescribedServer,
  index: number,
  args: ExecArguments,
  temporary: string,
): ExecSetup {
  const options = { ...described.options, ...(index === 0 && topologyOf(described, args)) };
  const names: string[] = args.parameters.filter((name) => index === 0 || !ADDRESS.test(name));
  const overrides = new Map([...args.config.settings()].filter(([name]) => names.includes(name)));
  try {
    const given = settingsOf(options, overrides);
    const { config, parameters } = given;
    for (const setting of args.config.moduleSettings) config.moduleSettings.set(...setting);
    const keepsData = parameters.includes('dir');
    const isShared = index > 0 && (!keepsData || names.includes('dir'));
    const dir = join(
      keepsData ? config.path('dir') : temporary,
      isShared ? `server-${index}` : '.',
    );
    const { clusterEnabled, port } = config.values;
    return {
      described,
      plan: planWith({ ...given, isTemporary: !keepsData }, [...defaultsFor(given), ['dir', dir]]),
      moduleDir: config.path('dir'),
      options: {
        // A lone node would have no slots, and no bus through which to get any.
        ...(clusterEnabled && options.replicas === undefined && { shards: 1 }),
        ...options,
        // This process has no fake timers.
        ...(options.clock === 'timers' && { clock: 'system' }),
        ...(parameters.includes('port') && port > 0 && { port }),
      },
      keepsData,
    };
  } catch (cause) {
    throw failureOf(described, cause);
  }
}

/** Names the entry of the file, if the server has one. */
export function failureOf(described: DescribedServer, cause: unknown): unknown {
  return described.origin === '' ? cause : invalidServer(described, cause);
}

/** The defaults of `exec`, and paths that stay valid when each server gets its own `dir`. */
function defaultsFor({ config, parameters }: PlannedSettings): Map<ParameterName, string> {
  const settings = new Map<ParameterName, string>([['loglevel', 'warning']]);
  if (parameters.includes('dir')) settings.set('save', config.parameterOf('save').default);
  for (const name of parameters) {
    settings.delete(name);
    if (PATH.test(name) && config.text(name) !== '')
      settings.set(name, resolve(config.path('dir'), config.path(name)));
  }
  return settings;
}

/** @throws {Error} When workers cannot have a copy of this server. */
export function checkIsolation({ described, keepsData, options, plan }: ExecSetup): void {
  const { replicaof, restToken, tlsPort } = plan.config.values;
  const [obstacle] = [
    keepsData && '--dir, because the data of workers is discarded',
    described.sentinel && 'a Sentinel',
    (options.shards ?? options.replicas) !== undefined &&
      'a cluster. To check hash slots, use --require-same-slot yes',
    replicaof !== '' && 'replicaof',
    tlsPort !== 0 && 'tls-port, which leads to the shared server',
    restToken.length > 0 && 'the REST API, which leads to the shared server',
  ].filter(Boolean);
  if (obstacle) throw new Error(`Cannot combine --isolate with ${obstacle}`);
}

/** Whether only the engine can tell that the server starts, or at which addresses it listens. */
export function needsEngine(
  { described, keepsData, options, plan }: ExecSetup,
  { directives }: ExecArguments,
): boolean {
  const { data = {}, modules = [], users = {} } = described.options;
  const checkedLate = [data, modules, users, ...Object.values(directives)];
  return (
    keepsData ||
    (options.shards ?? options.replicas ?? described.sentinel) !== undefined ||
    checkedLate.some((given) => Object.keys(given).length > 0) ||
    plan.config.moduleSettings.size > 0 ||
    plan.parameters.some((name) => CHECKED_LATE.test(name) && !plan.config.isDefault(name))
  );
}

function topologyOf({ origin, sentinel }: DescribedServer, { shardLines }: ExecArguments) {
  const counts = Object.entries(shardLines).map(([name, text]) => [name, Number(text)]);
  const topology: Pick<ClusterOptions, 'shards' | 'replicas'> = Object.fromEntries(counts);
  checkOptions(sentinel ? 'start replicas' : 'start a cluster', topology, TOPOLOGY_OPTIONS);
  if (sentinel !== undefined && topology.shards !== undefined)
    throw new Error(`Cannot use --shards: ${origin} has a Sentinel`);
  return topology;
}
