/** `valkey-ts exec --isolate`: gives each test worker a copy of the shared servers. See redirect/worker-servers.ts. */

import { connect } from 'node:net';
import { Checkpoint } from '../../in-process/checkpoint.js';
import type { ValkeyServer } from '../../in-process/index.js';
import { planWith } from '../../in-process/plan-settings.js';
import { startPlanned } from '../../in-process/start.js';
import { waitUntil } from '../../in-process/wait.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { distinct } from '../../redirect/address.js';
import type { PortRoute, Routes } from '../../redirect/routes.js';
import { answerWorker, takeRequests, WORKER_POLL_MS } from '../../redirect/worker-servers.js';
import { type Clock, ManualClock, SystemClock, sleep } from '../../runtime/clock.js';
import { collectGarbage } from '../../runtime/heap.js';
import { watchSharedUse } from './hints.js';
import type { RunReport } from './run-report.js';
import type { RunningServer } from './running-server.js';
import { onTimeline, showTrueSettings } from './servers.js';
import { socketPaths } from './sockets.js';

/** The parameters that a copy does not take from the shared server. */
const OWN_PARAMETERS = /^(bind|dir|http-port|port|unixsocket)$/;
const MAX_GARBAGE_BYTES = 64 * 1024 * 1024;

/**
 * @param watch - Called for each new server.
 * @returns A function that tells how many workers there have been.
 */
export function serveWorkers(
  shared: readonly RunningServer[],
  routes: Routes,
  run: string,
  watch: (server: ValkeyServer) => void,
  tell: (text: string) => void,
  report: RunReport | null,
): () => number {
  let workers = 0;
  let running = 0;
  let garbageBytes = 0;
  const checkShared = watchSharedUse(
    shared.flatMap(({ deployment }) => deployment.servers),
    run,
    tell,
  );
  const serve = async (port: number) => {
    const number = ++workers;
    const lifeline = connect(port, LOOPBACK_ADDRESS).resume();
    // `close` could come after the requests of a teardown.
    const ended = new Promise((resolve) => lifeline.on('end', resolve).on('error', resolve));
    const copies: ValkeyServer[] = [];
    try {
      for (const one of shared) await startCopy(one, copies);
      copies.forEach(watch);
      report?.beginWorker(number, copies);
      answerWorker(run, port, routesTo(copies, shared, routes));
      checkShared(++running);
      await ended;
      checkShared(--running);
    } catch (error) {
      answerWorker(run, port, { error: (error as Error).message });
    }
    report?.endWorker(number);
    garbageBytes += pageBytesOf(copies);
    await Promise.all(copies.map((server) => server.close({ save: false })));
    copies.length = 0;
    // V8 does not count the pages of an arena, so it would keep those of many closed servers.
    if (garbageBytes < MAX_GARBAGE_BYTES) return;
    collectGarbage();
    garbageBytes = 0;
  };
  new SystemClock({ keepsAlive: false }).every(
    () => WORKER_POLL_MS,
    () => {
      checkShared(running);
      takeRequests(run).forEach(serve);
    },
  );
  return () => workers;
}

/** @param copies - The servers of the worker, to which this adds one. */
async function startCopy(
  { deployment, plan: sharedPlan, setup }: RunningServer,
  copies: ValkeyServer[],
): Promise<void> {
  const [shared] = deployment.nodes;
  while (shared.lifetime.pendingRestarts > 0)
    await sleep(shared.lifetime.outageClock, WORKER_POLL_MS);
  const { clock, engine: original } = shared;
  const plan = planWith(onTimeline({ ...sharedPlan, sourceDir: undefined }, copies), [
    ['http-port', 0],
  ]);
  const options = { ...setup.options, clock: copyOfClock(clock), data: {}, port: 0 };
  // A log lasts until the process exits, so copies share one.
  const { server, ready } = startPlanned({ ...plan, openLog: () => original.context.log }, options);
  const { accounts, context, modules } = server.engine;
  copies.push(server);
  await ready;
  await waitUntil('copy the server', () => original.context.busy && 'a script is running', {
    clock,
  });
  const loaded = modules.loaded.map(({ module }) => module.name);
  for (const { args, module, path } of original.modules.loaded)
    if (!loaded.includes(module.name)) modules.load({ args, module, path }, new Map());
  const checkpoint = new Checkpoint(original);
  const { roles, settings, users } = checkpoint.configuration;
  context.config.merge([...settings].filter(([name]) => !OWN_PARAMETERS.test(name)));
  checkpoint.restoreTo(server.engine, { expiry: 'dates' });
  accounts.replaceAll({ roles, users });
  server.lifetime.forEachEngine(() => showTrueSettings(server, []));
  server.engine.resetStats();
}

function pageBytesOf(servers: readonly ValkeyServer[]): number {
  const arenas = servers.map(({ engine }) => engine.context.arena);
  return arenas.reduce(
    (sum, { pool, reservedBytes }) => sum + reservedBytes + pool.idleBytes + pool.droppedBytes,
    0,
  );
}

function copyOfClock(clock: Clock): Clock {
  if (clock instanceof ManualClock) {
    const copy = new ManualClock();
    copy.resetTo(clock.now());
    return copy;
  }
  const copy = new SystemClock({ keepsAlive: false });
  copy.skip(clock.skippedMs ?? 0);
  return copy;
}

/** Whatever leads to a shared server leads to its copy, including the Unix sockets of `--listen`. */
function routesTo(
  copies: readonly ValkeyServer[],
  shared: readonly RunningServer[],
  { ports }: Routes,
): PortRoute[] {
  const own = copies.flatMap(({ port: to, web }, i) => {
    const { deployment, setup } = shared[i] as RunningServer;
    const { restPort } = deployment.primary.web;
    const routes = ports.filter((route) => route.to === deployment.nodes[0].port);
    const { server = i } = routes[0] ?? {};
    const addresses = [
      { host: LOOPBACK_ADDRESS, port: to, server },
      ...routes,
      ...socketPaths(setup.sockets).map((host) => ({ host, port: 0, server })),
    ];
    const rest =
      restPort === 0
        ? []
        : [
            { host: LOOPBACK_ADDRESS, port: web.restPort, server, isRest: true },
            ...ports.filter((route) => route.to === restPort),
          ];
    return [
      ...addresses.map((address) => ({ ...address, to })),
      ...rest.map((address) => ({ ...address, to: web.restPort })),
    ];
  });
  const isOfMain = ({ server }: PortRoute): number => Number(server === ports[0]?.server);
  return distinct([...own.sort((a, b) => isOfMain(b) - isOfMain(a)), ...ports]);
}
