/** Starts the servers that no test has asked for, as `valkey-ts.config.json` and the environment describe them. */

import { runInThisContext } from 'node:vm';
import type { ClusterOptions, ServerOptions } from '../api/index.js';
import { startNodes } from '../in-process/cluster/start.js';
import { Deployment } from '../in-process/deployment.js';
import type { StartedCluster, StartedServer, ValkeyServer } from '../in-process/index.js';
import { CLUSTER_OPTIONS, SERVER_OPTIONS } from '../in-process/options.js';
import type { StartupPlan } from '../in-process/plan.js';
import { planOf } from '../in-process/plan.js';
import type { Reported } from '../in-process/report/recording.js';
import { clockOf, startPlanned } from '../in-process/start.js';
import { SystemDisk } from '../persistence/system-disk.js';
import { A_CLOCK_NAME } from '../project/data-options.js';
import { describedAs, optionsOfOther, serverNamed } from '../project/plan.js';
import { type DescribedServer, invalidServer, type ProjectFile } from '../project/project-file.js';
import { resolveOptions, restrictionsOf } from '../project/resolve-options.js';
import { addressGuard } from '../redirect/address-guard.js';
import { currentRun } from '../redirect/inheritance.js';
import type { ServerId } from '../redirect/routes.js';
import { appendEvent } from '../redirect/run-directory.js';
import { check, checkOptions } from '../runtime/checks.js';
import { nextIteration } from '../runtime/event-loop.js';
import { settingsFor } from '../server/config/given-settings.js';
import { unref } from './linger.js';
import { prepareClock } from './skipping.js';

/** A single server, or a `Deployment`. */
export type Started = Pick<Deployment, 'nodes' | 'ready' | 'reported' | 'serverAt' | 'servers'>;

/** A single server needs no port, and `useServer` can replace it. */
function isSingle({ isCluster, sentinel }: DescribedServer): boolean {
  return !isCluster && sentinel === undefined;
}

/** The description of a server of the preset; undefined without a project file. */
function describedAt(id: ServerId): DescribedServer | undefined {
  const file = addressGuard.preset?.file as ProjectFile | undefined;
  if (!file?.servers[0]?.origin) return undefined;
  const described = describedAs(id, file);
  const { options } = file.servers[0];
  // The settings of a cluster are not those of a single server.
  return typeof id === 'string' && !isSingle(file.servers[0])
    ? { ...described, options: optionsOfOther(options, false) }
    : described;
}

export const defaultId = (): ServerId => addressGuard.preset?.defaultId ?? 0;

/** The description of a server that `useServer` can replace; undefined for a cluster or one with Sentinels. */
export function singleDescription(id: ServerId): DescribedServer | undefined {
  const described = describedAt(id);
  return described && isSingle(described) ? described : undefined;
}

export const isGroup = (id: ServerId): boolean =>
  Boolean(describedAt(id)) && !singleDescription(id);

/** The preset's server with this name, or else its main one. @throws {Error} See `serverNamed`. */
export function idNamed(name: string | undefined, choose: (name: string) => string): ServerId {
  const { preset } = addressGuard;
  if (preset === null && name !== undefined)
    throw new Error(`Cannot find the server ${name}: names need the preset, valkey-ts/register`);
  const { id } = preset?.servers.length ? serverNamed(preset.servers, name, choose) : { id: 0 };
  return name === undefined ? defaultId() : id;
}

/**
 * The options and the plan of an in-process test server. It always has the project's version and rules, and works on a copy
 * of the data in the project's `dir`.
 *
 * @param described - The entry of the file that the server follows in its other options too.
 */
function planFor<T extends ServerOptions | ClusterOptions>(
  given: T,
  described: DescribedServer | undefined,
  isCluster: boolean,
): [StartupPlan, T] {
  const servers = (
    (addressGuard.preset?.file ?? addressGuard.outside?.project?.file) as ProjectFile | undefined
  )?.servers;
  const similar = servers?.find((one) => one.isCluster === isCluster) ?? servers?.[0];
  const { config = {}, ...others } = described?.options ?? restrictionsOf(similar?.options);
  const dirIn = (settings?: object) => [...settingsFor(['dir'], settings)].at(-1) ?? [];
  const [key, dir] = dirIn(config);
  const isMissing = typeof dir === 'string' && new SystemDisk().stat(dir) === null;
  const settings = Object.entries(config).filter(([name]) => !(isMissing && name === key));
  const ofFile = { ...others, config: Object.fromEntries(settings) };
  const ofProject = resolveOptions(ofFile, {
    config: addressGuard.outside?.routes?.run?.restrictions ?? {},
  });
  const resolved = resolveOptions(ofProject, given);
  const clock = prepareClock(resolved.clock);
  const options = { ...resolved, ...(clock && { clock }) };
  const plan = planOf(options);
  if (plan.isTemporary || dirIn(given.config).length > 0) return [plan, options];
  return [{ ...plan, isTemporary: true, sourceDir: plan.config.path('dir') }, options];
}

/** As `startServer`, with the settings of the project. */
export function startForTests(given: ServerOptions, described?: DescribedServer): StartedServer {
  checkOptions('start server', given, SERVER_OPTIONS);
  return startPlanned(...planFor(given, described, false));
}

/** As `startCluster`, with the project's version and rules. */
export function startClusterForTests(given: ClusterOptions): StartedCluster {
  checkOptions('start a cluster', given, CLUSTER_OPTIONS);
  const [plan, options] = planFor(given, undefined, true);
  return startNodes(plan, options, clockOf(options.clock));
}

/** What a server needs to stand in for one of the preset's. */
export function presetOptions(): ServerOptions {
  return addressGuard.activePreset?.servesRest() ? { rest: true } : {};
}

/** Once for a run of `exec`, or else for the thread, whose test files may each have a realm. */
export function warnOnce(text: string): void {
  const printed: Set<string> = runInThisContext(
    "globalThis[Symbol.for('valkey-ts warnings')] ??= new Set()",
  );
  if (printed.has(text)) return;
  printed.add(text);
  if (currentRun() === undefined) process.stderr.write(`valkey-ts: ${text}\n`);
  else appendEvent(currentRun(), { kind: 'warning', text });
}

/** @throws {Error} When the description or `VALKEY_TS_CLOCK` is invalid. */
export function startImplicit(described?: DescribedServer, usual: ServerOptions = {}): Started {
  const clock = process.env.VALKEY_TS_CLOCK || 'timers';
  check('start server', 'VALKEY_TS_CLOCK', A_CLOCK_NAME, clock);
  const options = { ...usual, clock: (described?.options.clock ?? clock) as 'timers' };
  if (described === undefined) return alone(options);
  try {
    const started = isSingle(described) ? alone(options, described) : deployed(described, options);
    // A client would hide the error by reconnecting.
    started.ready.catch((cause) =>
      nextIteration(() => {
        throw invalidServer(described, cause);
      }),
    );
    return started;
  } catch (cause) {
    throw invalidServer(described, cause);
  }
}

function alone(options: ServerOptions, described?: DescribedServer): Started {
  const { server, ready } = startForTests({ ...options, listen: false }, described);
  unref([server]);
  if (server.engine.context.dataset.isLoading) {
    // Whoever has the server from `getServer` cannot await its startup.
    const call = server.call.bind(server);
    const restore = (): boolean => Reflect.deleteProperty(server, 'call');
    server.call = (...args) => ready.then(() => call(...args));
    ready.then(restore, restore);
  }
  const reported = (): Reported[] => [server.reported('')];
  return recorded({ nodes: [server], servers: [server], serverAt: () => server, ready, reported });
}

function deployed(described: DescribedServer, given: ClusterOptions): Started {
  const [plan, options] = planFor(given, described, described.isCluster);
  const deployment = new Deployment(described, options, plan);
  const release = () => unref(deployment.servers);
  release();
  deployment.ready.then(release, release);
  return recorded(deployment);
}

/** Records the commands if failed tests get reports. */
function recorded(started: Started): Started {
  const tests = addressGuard.outside?.tests;
  if (tests === undefined) return started;
  const record = (): void => {
    for (const server of started.servers) server.startRecorder();
  };
  record();
  // Replicas and Sentinels start later.
  started.ready.then(record, () => {});
  tests.confirmAtEnd();
  return started;
}

/** The servers of the file other than the default one. */
class DescribedServers {
  private readonly started = new Map<DescribedServer, Started>();

  get all(): ValkeyServer[] {
    return [...this.started.values()].flatMap(({ servers }) => servers);
  }

  reported(): Reported[][] {
    return [...this.started.values()].map((one) => one.reported());
  }

  /** Starts a server of the file, unless it has been started. Undefined for the default server, and for one of a variable. */
  at(id: ServerId): Started | undefined {
    const described = typeof id === 'number' ? describedAt(id) : undefined;
    if (described === undefined || (id === defaultId() && isSingle(described))) return undefined;
    const started =
      this.started.get(described) ??
      startImplicit(described, isSingle(described) ? presetOptions() : {});
    this.started.set(described, started);
    return started;
  }
}

/** One object for the realm, because code under test connects without knowing of a server. */
export const describedServers = new DescribedServers();
