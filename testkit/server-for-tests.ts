/** One server for all tests of a file or suite. It is created when it is first used, which may be while the file loads. */

import type { ServerOptions } from '../api/index.js';
import type * as Api from '../api/testkit.js';
import type { UseServerOptions } from '../api/testkit.js';
import { Checkpoint } from '../in-process/checkpoint.js';
import type { Clock, StartedServer, ValkeyServer } from '../in-process/index.js';
import type { Reported } from '../in-process/report/recording.js';
import { optionsOfOther } from '../project/plan.js';
import { addressGuard } from '../redirect/address-guard.js';
import {
  defaultDescription,
  otherDescription,
  presetOptions,
  startForTests,
  warnOnce,
} from './described-servers.js';
import { unref } from './linger.js';
import { serversInUse, setServer, unsetServer } from './server-in-use.js';
import { Suite } from './suite.js';

export class ServerForTests<C extends Clock = Clock> implements Api.ServerForTests<C> {
  readonly suite: Suite = new Suite(this);
  readonly isCluster = false;
  isStopped = false;
  private options: ServerOptions;
  private started: StartedServer | null = null;
  /** Those that stand for further servers of the preset. They share the clock and the resets of the first. */
  private readonly others = new Map<string, ValkeyServer>();

  constructor(options: UseServerOptions) {
    this.options = this.suite.configure(options);
  }

  get server(): ValkeyServer<C> {
    if (this.isStopped) throw new Error('Cannot reach the server: it was stopped');
    return this.create().server as unknown as ValkeyServer<C>;
  }

  start(): StartedServer & Promise<StartedServer>;
  start(options: UseServerOptions): Promise<void>;
  start(options?: UseServerOptions): Promise<unknown> {
    if (options !== undefined) {
      return this.stop().then(() => {
        this.options = this.suite.configure(options);
        return this.begin();
      });
    }
    const started = this.create();
    const begun = this.begin().then(() => started);
    // The caller may await `ready` alone, which reports the same error.
    begun.catch(() => {});
    return Object.assign(begun, started);
  }

  async stop(): Promise<void> {
    const closed = this.discard();
    this.isStopped = true;
    await closed;
  }

  async begin(): Promise<void> {
    const { server, ready } = this.create();
    await ready;
    await setServer(server);
  }

  leave(): void {
    this.suite.leave();
  }

  async close(): Promise<void> {
    if (this.started === null) return;
    const { server } = this.started;
    unsetServer(server);
    await Promise.all(this.servers.map((one) => one.close()));
  }

  get servers(): readonly ValkeyServer[] {
    return this.started === null ? [] : [this.started.server, ...this.others.values()];
  }

  serverFor(id: string): ValkeyServer | undefined {
    if (this.isStopped) return undefined;
    return this.others.getOrInsertComputed(id, () => {
      if (addressGuard.preset?.isUndecided)
        warnOnce(
          `${id} has a server of its own, and tests.server is the one that was used first. To choose, pass its address to useServer({ addresses })`,
        );
      const own = {
        ...presetOptions(),
        ...optionsOfOther(this.options, true),
        clock: this.server.clock,
        listen: false,
      };
      const { server } = startForTests(own, otherDescription());
      unref([server]);
      return server;
    });
  }

  reported(): Reported[] {
    return this.servers.map((server) => server.reported(''));
  }

  create(): StartedServer {
    if (this.started !== null) return this.started;
    const started = startForTests({ ...presetOptions(), ...this.options }, defaultDescription());
    this.started = started;
    this.isStopped = false;
    unref([started.server]);
    // The first hook reports the error.
    started.ready.catch(() => {});
    serversInUse.arrange();
    return started;
  }

  async reopen(keepData = true): Promise<void> {
    const closed = [this.server, ...this.others.values()].filter(({ isClosed }) => isClosed);
    for (const server of closed) await server.restart({ keepData });
    if (closed.length > 0) serversInUse.arrange();
  }

  checkpoints(): Checkpoint[] {
    return [this.server, ...this.others.values()].map(({ engine }) => new Checkpoint(engine));
  }

  async resetTo(checkpoints: readonly Checkpoint[] | null): Promise<void> {
    await this.reopen(false);
    // The first one sets the clock.
    for (const [i, server] of [...this.servers.entries()].reverse())
      server.resetTo(checkpoints?.[i]);
  }

  async discard(): Promise<void> {
    const closed = this.close();
    this.started = null;
    this.others.clear();
    await closed;
  }
}
