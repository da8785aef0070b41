/** Primaries with replicas of the same kind. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../tests/helpers/wire.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

/** A primary, and servers of the same kind that can follow it. */
export interface Replicated {
  readonly primary: MeasuredServer;
  readonly replicas: readonly MeasuredServer[];
}

const SETTINGS = ['--repl-diskless-sync-delay', '0', '--enable-debug-command', 'yes'];

/** Starts a primary and `count` servers of each kind, runs `work` with them, and stops them, also after an error. */
export async function withReplicas(
  count: number,
  work: (pairs: { readonly ours: Replicated; readonly real: Replicated }) => Promise<void>,
): Promise<void> {
  const kinds = contestants();
  const started: MeasuredServer[] = [];
  // A full sync from disk leaves a file, which the next server would load.
  const folder = mkdtempSync(join(tmpdir(), 'bench-'));
  const start = async (kind: Contestant) => {
    const dir = mkdtempSync(join(folder, 'server-'));
    const server = await MeasuredServer.start(kind, () => [...SETTINGS, '--dir', dir]);
    started.push(server);
    return server;
  };
  const startAll = async (kind: Contestant): Promise<Replicated> => {
    const primary = await start(kind);
    const replicas: MeasuredServer[] = [];
    for (let i = 0; i < count; i++) replicas.push(await start(kind));
    return { primary, replicas };
  };
  try {
    await work({ ours: await startAll(kinds[0]), real: await startAll(kinds[1]) });
  } finally {
    for (const server of started) await server.stop();
    rmSync(folder, { recursive: true });
  }
}

export async function send({ port }: MeasuredServer, request: readonly string[]): Promise<string> {
  const wire = await connect(port);
  const reply = `${await wire.send(request)}`;
  wire.close();
  return reply;
}

/** Makes a server a replica. Resolves when it has all data. */
export async function follow(primary: MeasuredServer, replica: MeasuredServer): Promise<void> {
  await send(replica, ['REPLICAOF', '127.0.0.1', `${primary.port}`]);
  while (!(await send(replica, ['INFO', 'replication'])).includes('master_link_status:up')) {
    await pause();
  }
}

/** Resolves when the replica has applied all that its primary has sent. */
export async function inStep(primary: MeasuredServer, replica: MeasuredServer): Promise<void> {
  const offset = await primary.info('replication', 'master_repl_offset');
  while (((await replica.info('replication', 'slave_repl_offset')) ?? 0) < (offset ?? 0)) {
    await pause();
  }
}

export const pause = () => new Promise((resolve) => setTimeout(resolve, 10));
