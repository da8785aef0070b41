/**
 * How a test worker gets its own servers under `valkey-ts exec --isolate`.
 *
 * The worker needs their ports synchronously, for its variables and its children. It therefore creates a request file,
 * and blocks until the answer appears. The file is named after a port at which the worker listens. `exec` connects
 * there, and frees the servers when that connection closes, however the process or thread ends.
 */

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import { blockThread } from '../runtime/event-loop.js';
import { listenAtOnce } from '../runtime/listen.js';
import { renameFile } from '../runtime/rename.js';
import type { PortRoute } from './routes.js';

export const WORKER_POLL_MS = 4;
const MAX_WAIT_MS = 60_000;

type WorkerAnswer = readonly PortRoute[] | { readonly error: string };

const requestPath = (run: string, port: number | '') => join(run, 'workers', `${port}`);
const answerPath = (run: string, port: number) => join(run, `worker-${port}.json`);

/** @throws {Error} When `exec` fails or does not answer. The worker must not fall back to the shared server. */
export function requestServers(run: string): readonly PortRoute[] {
  const lifeline = createServer((socket) => socket.on('error', () => {}).unref());
  listenAtOnce(lifeline, { host: LOOPBACK_ADDRESS, port: 0 }, 1);
  const { port } = lifeline.unref().address() as AddressInfo;
  const path = answerPath(run, port);
  const failure = (reason: string) =>
    new Error(`valkey-ts cannot isolate this test worker: ${reason}`);
  // A worker that was killed may have had the same port.
  if (existsSync(path)) unlinkSync(path);
  if (existsSync(run)) writeFileSync(requestPath(run, port), '');
  for (let ms = 0; !existsSync(path); ms += WORKER_POLL_MS) {
    if (ms >= MAX_WAIT_MS || !existsSync(run)) throw failure('exec does not answer');
    blockThread(WORKER_POLL_MS);
  }
  const answer: WorkerAnswer = JSON.parse(readFileSync(path, 'utf8'));
  unlinkSync(path);
  if ('error' in answer) throw failure(answer.error);
  return answer;
}

export function acceptRequests(run: string): void {
  mkdirSync(requestPath(run, ''));
}

/** Removes the waiting requests. @returns The ports of their workers. */
export function takeRequests(run: string): number[] {
  // The command may have emptied the temporary directory.
  const ports = existsSync(requestPath(run, ''))
    ? readdirSync(requestPath(run, '')).map(Number)
    : [];
  for (const port of ports) unlinkSync(requestPath(run, port));
  return ports;
}

export function answerWorker(run: string, port: number, answer: WorkerAnswer): void {
  writeFileSync(`${answerPath(run, port)}.part`, JSON.stringify(answer));
  renameFile(`${answerPath(run, port)}.part`, answerPath(run, port));
}
