/** A server inside the test's process, with a manual clock and a check for memory leaks at the end. */
import assert from 'node:assert/strict';
import type { Test } from 'tap';
import { ManualClock } from '../../datatypes/clock.js';
import {
  createServer,
  type ReplyValue,
  type ServerOptions,
  type ValkeyServer,
} from '../../server/index.js';
import { closeWithoutLeaks } from './leaks.js';
import { recordPropagation } from './replay.js';

export { closeWithoutLeaks };

interface StartOptions extends Omit<ServerOptions, 'clock'> {
  readonly clock?: ManualClock;
  readonly replays?: boolean;
}

export interface StartedServer {
  readonly server: ValkeyServer<ManualClock>;
  readonly clock: ManualClock;
  /** 0 without the option `listen: true`. */
  readonly port: number;
  /** Runs one command; rejects with a ReplyError. */
  call(...args: (string | number | Uint8Array)[]): Promise<ReplyValue>;
}

/**
 * Starts a server. When the test ends, the server is closed and checked for memory leaks, and what it has
 * propagated is replayed: see `recordPropagation`. `replays: false` is for tests that change the server by other means
 * than propagated commands. It listens on a port only with `listen: true`.
 */
export async function startServer(
  t: Test,
  { replays = true, ...options }: StartOptions = {},
): Promise<StartedServer> {
  const clock = options.clock ?? new ManualClock();
  const server = await createServer({ listen: false, seed: 1, ...options, clock });
  const replay = replays ? recordPropagation(server.engine) : () => null;
  t.teardown(async () => {
    const difference = await replay();
    await closeWithoutLeaks(server);
    assert.equal(difference, null, `what was propagated gives other data: ${difference}`);
  });
  return {
    server,
    clock: server.clock,
    port: server.port,
    call: (...args) => server.call(...args),
  };
}

/** The message of an error reply; throws when the reply is not an error. */
export async function refusalOf(reply: Promise<unknown>): Promise<string> {
  try {
    await reply;
  } catch (error) {
    if (error instanceof Error) return error.message;
  }
  throw new Error('The call was not refused');
}
