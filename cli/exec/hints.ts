/** Tells the user of `valkey-ts exec` when clients miss its servers. */

import type { ValkeyServer } from '../../in-process/index.js';
import { MemorySocket } from '../../in-process/network/memory-socket.js';
import { REPEATED_FAILURES } from '../../redirect/failed-connections.js';
import type { Routes } from '../../redirect/routes.js';
import { type RunEvent, readEvents } from '../../redirect/run-directory.js';
import { SystemClock } from '../../runtime/clock.js';
import type { Client } from '../../server/clients/state/client.js';
import type { SocketTransport } from '../../server/network/socket-transport.js';

type Tell = (text: string) => void;

/** A client may retry forever, so failures are also reported while the command runs. */
const CHECK_INTERVAL_MS = 5000;
const MAX_WARNINGS = 3;
const MAX_NAMED_ADDRESSES = 10;
/** The exit code of a shell that cannot find a program. */
const NOT_FOUND = 127;
const SHARED_HINT =
  'a process used the shared server while workers ran, so it did not see their data. If it is the application under test, start it from each test file instead of globalSetup, or remove --isolate';

/** Prints each hint once. */
export class Hints {
  private readonly servers = new Set<ValkeyServer>();
  private readonly tell: Tell;
  private readonly toldAddresses = new Set<string>();
  private readonly toldWarnings = new Set<string>();
  private hadClient = false;

  constructor(run: string, tell: Tell) {
    this.tell = tell;
    let earlier: string[] = [];
    const check = () => {
      const events = readEvents(run);
      this.tellWarnings(events);
      const failing = unreachableIn(events);
      this.tellUnreachable(failing.filter((address) => earlier.includes(address)));
      earlier = failing;
    };
    new SystemClock({ keepsAlive: false }).every(() => CHECK_INTERVAL_MS, check);
  }

  watch(server: ValkeyServer): void {
    const { engine } = server;
    this.servers.add(server);
    void server.stopped.then(() => this.servers.delete(server));
    engine.clients.whenGone((client) => {
      this.hadClient ||= isOfCommand(client);
    });
  }

  /** Whether a client other than the console is connected. */
  get hasClients(): boolean {
    return this.clients.some(({ transport }) => !transport?.isWebSocket);
  }

  private get clients(): Client[] {
    return [...this.servers].flatMap(({ engine }) =>
      [...engine.clients.values()].filter(isOfCommand),
    );
  }

  /** Call it when the command has exited with `code`. */
  finish(events: readonly RunEvent[], { listening, run }: Routes, code: number): void {
    this.tellUnreachable(unreachableIn(events));
    this.tellWarnings(events);
    const wasUsed =
      this.hadClient ||
      this.clients.length > 0 ||
      events.some(({ kind }) => kind === 'server-started');
    if (code === NOT_FOUND && !run?.hasPrograms)
      this.tell('a program was not found. If it is redis-cli or redis-server, add --programs');
    // A command that fails has its own message, and may not have come as far as connecting.
    if (wasUsed || code !== 0 || this.toldWarnings.size > 0 || this.toldAddresses.size > 0) return;
    this.tell(
      listening === undefined
        ? 'no client connected. If the command ignores REDIS_URL, use --listen, and list addresses other than localhost:6379 in valkey-ts.config.json'
        : `no client connected to ${listOf(listening) || 'the servers, which have no local address'}. List the addresses that the command uses in valkey-ts.config.json`,
    );
  }

  private tellWarnings(events: readonly RunEvent[]): void {
    const told = this.toldWarnings;
    for (const event of events) {
      if (event.kind !== 'warning' || told.has(event.text) || told.size === MAX_WARNINGS) continue;
      told.add(event.text);
      this.tell(event.text);
    }
  }

  private tellUnreachable(addresses: readonly string[]): void {
    const fresh = addresses.filter((address) => !this.toldAddresses.has(address));
    if (fresh.length === 0) return;
    for (const address of fresh) this.toldAddresses.add(address);
    this.tell(
      `a client kept failing to connect to ${listOf(fresh)}. If it expects Valkey or Redis, serve that in valkey-ts.config.json: {"servers": [{}, {"addresses": [${JSON.stringify(fresh[0])}]}]}`,
    );
  }
}

/**
 * Prints a hint, once, if a client sends a request to a shared server while workers run. vitest runs its global teardown
 * before they have ended, so its own clients count only if it also listens, as an application does.
 *
 * @returns A function to call regularly, and whenever the number of workers changes.
 */
export function watchSharedUse(
  servers: readonly ValkeyServer[],
  run: string,
  tell: Tell,
): (workers: number) => void {
  const earlier = new WeakMap<Client, number>();
  let running = 0;
  let hasTold = false;
  const check = (client: Client) => {
    const { stats, transport } = client;
    const isActive = stats.commandsProcessed > (earlier.get(client) ?? 0);
    earlier.set(client, stats.commandsProcessed);
    if (hasTold || running === 0 || !isActive || !isOfCommand(client) || transport?.isWebSocket)
      return;
    const events = readEvents(run);
    const isOfVitest = events.some(
      (event) =>
        event.kind === 'vitest-connected' &&
        transport?.remoteAddress.endsWith(`:${event.localPort}`),
    );
    hasTold = !isOfVitest || events.some(({ kind }) => kind === 'vitest-listens');
    if (hasTold) tell(SHARED_HINT);
  };
  for (const server of servers)
    server.lifetime.forEachEngine(() => server.engine.clients.whenGone(check));
  return (workers) => {
    for (const { engine } of servers) for (const client of engine.clients.values()) check(client);
    running = workers;
  };
}

/** Replicas and Sentinels are clients too. */
export function isOfCommand({ isPrimary, isReplica, transport }: Client): boolean {
  if (transport === null || transport.isInternal || isPrimary || isReplica) return false;
  return !((transport as SocketTransport).socket instanceof MemorySocket);
}

function unreachableIn(events: readonly RunEvent[]): string[] {
  const failures = new Map<string, number>();
  for (const event of events) {
    if (event.kind === 'connect-recovered') failures.set(event.address, Number.NEGATIVE_INFINITY);
    if (event.kind === 'connect-failed')
      failures.set(event.address, (failures.get(event.address) ?? 0) + 1);
  }
  return [...failures].flatMap(([address, count]) => (count < REPEATED_FAILURES ? [] : address));
}

function listOf(addresses: readonly string[]): string {
  const more = addresses.length - MAX_NAMED_ADDRESSES;
  return addresses.slice(0, MAX_NAMED_ADDRESSES).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
