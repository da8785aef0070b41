/**
 * A drop-in replacement for `ioredis` in tests, which connects to a server in this process.
 *
 * ```ts
 * vi.mock('ioredis', () => import('valkey-ts/ioredis'));
 * ```
 */
import { Redis as IORedis, type RedisOptions } from 'ioredis';
import { nextTick } from '../../datatypes/event-loop.js';
import type { NamedCommand } from '../in-process/connection/engine-connection.js';
import { Cluster } from './ioredis-cluster.js';
import { type InProcessOptions, withConnector } from './ioredis-connector.js';
import { canRunDirectly, runDirectly } from './ioredis-shortcut.js';

export * from 'ioredis';
export { Cluster } from './ioredis-cluster.js';
export type { InProcessOptions } from './ioredis-connector.js';
export { setServer, unsetServer } from './server-in-use.js';

/**
 * The class of ioredis, connected without a socket. Pipelines, transactions, scripts, subscriptions and reconnecting
 * are those of ioredis. Simple commands run directly: see ioredis-shortcut.ts.
 */
export class Redis extends IORedis {
  private readonly canRunDirectly: boolean;
  /** Direct commands since the event loop was last made to run: see `MAX_RUNS`. */
  private runs = 0;

  constructor(port: number | string, host: string, options: InProcessOptions);
  constructor(port: number | string, options: InProcessOptions);
  constructor(port: number | string, host: string);
  constructor(options: InProcessOptions);
  constructor(port: number | string);
  constructor();
  constructor(...args: readonly unknown[]) {
    super(...(withConnector(args) as [number]));
    this.canRunDirectly = canRunDirectly(this.options);
  }

  /** The same as `new Redis(...)`. */
  static override createClient(...args: readonly unknown[]): Redis {
    return new Redis(...(args as []));
  }

  static {
    // ioredis also creates the methods for its commands from a list of names.
    for (const [index, name] of IORedis.prototype.getBuiltinCommands().entries()) {
      const command = { name, index };
      const original = IORedis.prototype[name as 'get'] as (...args: unknown[]) => unknown;
      setMethod(Redis.prototype, name, function (this: Redis, ...args) {
        return this.runDirectly(command, args) ?? original.apply(this, args);
      });
    }
    setMethod(Redis.prototype, 'duplicate', function (this: Redis, changed?: RedisOptions) {
      return new Redis({ ...this.options, ...changed });
    });
    setMethod(Redis.prototype, 'setStatus', changeStatus);
    // In vitest's vm pools, the enumerable properties of this class are the exports of the module.
    Object.defineProperty(Redis, 'Cluster', { value: Cluster, enumerable: true });
  }

  /** @returns The promise of the reply; undefined, without running the command, if it must be sent as usual. */
  private runDirectly(
    command: NamedCommand,
    args: readonly unknown[],
  ): Promise<unknown> | undefined {
    // A loop that awaits only direct commands would never let the event loop run.
    if (!this.canRunDirectly || ++this.runs > MAX_RUNS) {
      this.runs = 0;
      return undefined;
    }
    return runDirectly(this, command, args);
  }
}

/** After so many direct commands, one is sent as usual, which lets the event loop run. */
const MAX_RUNS = 4096;

export default Redis;

function setMethod(
  prototype: Redis,
  name: string,
  value: (this: Redis, ...args: never[]) => unknown,
): void {
  Object.defineProperty(prototype, name, { value, configurable: true, writable: true });
}

/** Like the method of ioredis, but with the real `nextTick`, so that a test's fake timers do not hold up the event. */
function changeStatus(this: Redis, status: Redis['status'], detail: unknown): void {
  this.status = status;
  nextTick(() => this.emit(status, detail));
}
