/** Combines the description of a server with the command line of `valkey-ts exec`, which overrides it. */

import { join, resolve } from 'node:path';
import { SystemClock } from '../../../datatypes/clock.js';
import { byteString, fromByteString } from '../../../protocol/bytes/bytes.js';
import { checkOptions } from '../../../protocol/checks.js';
import { COMMANDS } from '../../commands/index.js';
import type { Config } from '../../config/config.js';
import type { ParameterName } from '../../config/parameters/table.js';
import { TOPOLOGY_OPTIONS } from '../../in-process/data-options.js';
import type { ClusterOptions } from '../../in-process/options.js';
import { planOf, planWith } from '../../in-process/plan.js';
import type { LogWriter } from '../../log/log.js';
import { builtInNamed } from '../../modules/names.js';
import { importModules } from '../../modules/startup.js';
import { type DescribedServer, invalidServer } from '../../project/project-file.js';
import type { StartupPlan } from '../../startup/plan.js';
import { provideModuleApi } from '../module-api.js';
import { makeLog } from '../program-log.js';
import type { ExecArguments } from './arguments.js';

/** Parameters that only the first server gets from the command line. */
const ADDRESS = /^((tls-|http-)?port|unixsocket)$/;
/** Parameters whose relative paths would start at `dir`. */
const PATH = /^(aclfile|logfile|unixsocket|tls-.*-(file|dir))$/;

export interface ExecSetup {
  readonly described: DescribedServer;
  readonly plan: StartupPlan;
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
export async function setupOf(
  described: DescribedServer,
  index: number,
  args: ExecArguments,
  temporary: string,
): Promise<ExecSetup> {
  const options = { ...described.options, ...(index === 0 && topologyOf(described, args)) };
  const names: string[] = args.parameters.filter((name) => index === 0 || !ADDRESS.test(name));
  const overrides = new Map([...args.config.settings()].filter(([name]) => names.includes(name)));
  try {
    const given = planOf(options, COMMANDS, overrides);
    const { config, parameters } = given;
    for (const setting of args.config.moduleSettings) config.moduleSettings.set(...setting);
    const keepsData = parameters.includes('dir');
    const isShared = index > 0 && (!keepsData || names.includes('dir'));
    const dir = join(
      keepsData ? config.path('dir') : temporary,
      isShared ? `server-${index}` : '.',
    );
    const lines = args.directives.loadmodule.map(([path = '', ...words]) => [
      builtInNamed(path) ? path : byteString(resolve(config.path('dir'), fromByteString(path))),
      ...words,
    ]);
    const imported = await importModules(config, lines, provideModuleApi);
    const plan = {
      ...planWith({ ...given, isTemporary: !keepsData }, [...defaultsFor(given), ['dir', dir]]),
      directives: args.directives,
      modules: [...imported, ...given.modules],
      openLog,
    };
    const { clusterEnabled, port } = config.values;
    return {
      described,
      plan,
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
function defaultsFor({ config, parameters }: StartupPlan): Map<ParameterName, string> {
  const settings = new Map<ParameterName, string>([['loglevel', 'warning']]);
  if (parameters.includes('dir')) settings.set('save', config.parameterOf('save').default);
  for (const name of parameters) {
    settings.delete(name);
    if (PATH.test(name) && config.text(name) !== '')
      settings.set(name, resolve(config.path('dir'), config.path(name)));
  }
  return settings;
}

function openLog(config: Config): LogWriter {
  const log = makeLog(config.values, new SystemClock(), undefined, 'stderr');
  config.onChange('loglevel', () => log.updateLevel());
  return log;
}

function topologyOf({ origin, sentinel }: DescribedServer, { shardLines }: ExecArguments) {
  const counts = Object.entries(shardLines).map(([name, text]) => [name, Number(text)]);
  const topology: Pick<ClusterOptions, 'shards' | 'replicas'> = Object.fromEntries(counts);
  checkOptions(sentinel ? 'start replicas' : 'start a cluster', topology, TOPOLOGY_OPTIONS);
  if (sentinel !== undefined && topology.shards !== undefined)
    throw new Error(`Cannot use --shards: ${origin} has a Sentinel`);
  return topology;
}
