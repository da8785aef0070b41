/** Primaries and replicas in a test's process, in virtual time. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { type StartedServer, startServer } from './server.js';

type Config = Record<string, string | number>;

const CONFIG: Config = {
  'enable-debug-command': 'yes',
  'repl-diskless-sync-delay': 0,
  'repl-diskless-load': 'flush-before-load',
};

export function startPrimary(t: Test, config: Config = {}, options = {}): Promise<StartedServer> {
  return startServer(t, { ...options, config: { ...CONFIG, ...config } });
}

/** Starts a replica that is in sync. */
export async function startReplica(t: Test, primary: StartedServer): Promise<StartedServer> {
  const { clock, server } = primary;
  const replica = await startServer(t, { config: CONFIG, clock, replicaOf: server });
  await replica.server.inSync();
  return replica;
}

/** Starts a primary in the network of another server. */
export function startBeside(t: Test, other: StartedServer, config: Config = {}) {
  const { clock, network } = other.server;
  return startServer(t, { config: { ...CONFIG, ...config }, clock, network });
}

export async function follow(replica: StartedServer, { server }: StartedServer): Promise<void> {
  const { host, port } = server.network.addressOf(server);
  await replica.call('REPLICAOF', host, port);
}

/** A field of INFO. */
export async function fieldOf({ call }: StartedServer, name: string): Promise<string | undefined> {
  return `${await call('INFO')}`.split(`\n${name}:`)[1]?.split('\r')[0];
}

/** Moves the clock in small steps, until INFO matches. The test's own time limit ends a wait in vain. */
export async function advanceUntil({ call, clock }: StartedServer, info: RegExp): Promise<void> {
  while (!info.test(`${await call('INFO')}`)) await clock.advance(10);
}

/** A folder for the files of one server. */
export function folder(t: Test): string {
  const path = mkdtempSync(join(tmpdir(), 'replica-'));
  t.teardown(() => rmSync(path, { recursive: true }));
  return path;
}

/** Returns a function that tells what the server has logged from now on. */
export function recordLog({ server }: StartedServer): () => string {
  const lines: string[] = [];
  const { context } = server.engine;
  const note = (line: string) => void lines.push(line);
  Object.assign(context.log, { notice: note, warning: note });
  return () => lines.join('\n');
}
