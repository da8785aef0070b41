/**
 * What becomes of the servers of a test file after its last test.
 *
 * The file's own hooks may still use clients after ours, so the servers are not closed: they stop when no client has
 * used them for 250 ms, and they do not keep the process alive. Connections stay open even then, because most client
 * libraries emit an error when they lose one, and after the tests nothing handles errors.
 *
 * Their addresses stay too, until another suite begins. So does the REST API, until another server opens one.
 */

import { Loopback } from '../in-process/connection/loopback.js';
import { testFile } from '../in-process/connection/test-file.js';
import type { ValkeyServer } from '../in-process/index.js';
import { addressGuard } from '../redirect/address-guard.js';
import { SystemClock } from '../runtime/clock.js';

const UNUSED_MS = 250;

/** Keeps the ports of the servers from keeping the process alive, also after a restart. Once the tests have ended, their clients too. */
export function unref(servers: readonly ValkeyServer[]): void {
  for (const { engine, ports, web } of servers) {
    if (addressGuard.haveTestsEnded) Loopback.of(engine).release();
    web.unref();
    ports.unref();
  }
}

/** Stops the servers as soon as no client uses them. @param hasFixedPorts - Whether the options name the ports. */
export function linger(servers: readonly ValkeyServer[], hasFixedPorts: boolean): void {
  unref(servers);
  // The next test file may need the same port.
  for (const server of servers) {
    const { listener } = server.engine;
    Loopback.of(server.engine).release();
    server.web.leave();
    if (hasFixedPorts) for (const one of [...listener.tcpSockets]) listener.unbind(one);
  }
  let uses = usesOf(servers);
  const stopIfUnused = () => {
    const usesBefore = uses;
    uses = usesOf(servers);
    if (uses !== usesBefore || servers.some(hasSockets)) return;
    timer.cancel();
    for (const server of servers) void server.engine.stop();
  };
  const timer = new SystemClock({ keepsAlive: false }).every(() => UNUSED_MS, stopIfUnused);
  testFile.atEnd(() => timer.cancel());
}

/** A number that changes whenever a client connects or sends data. */
function usesOf(servers: readonly ValkeyServer[]): number {
  const all = servers.map(({ engine }) => engine.context.stats);
  return all.reduce((sum, stats) => sum + stats.connectionsReceived + stats.readsProcessed, 0);
}

/** Whether a client is connected through a socket. Clients inside the process can still use a stopped server. */
function hasSockets({ engine }: ValkeyServer): boolean {
  return [...engine.clients.values()].some(
    ({ isPrimary, isReplica, transport }) => transport?.isSocket && !isPrimary && !isReplica,
  );
}
