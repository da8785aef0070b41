/** One server for all tests of a file or suite. It is created when it is first used, which may be while the file loads. */

import type { ServerOptions } from '../api/index.js';
import type * as Api from '../api/testkit.js';
import type { UseServerOptions } from '../api/testkit.js';
import { Checkpoint } from '../in-process/checkpoint.js';
import type { Clock, StartedServer, ValkeyServer } from '../in-process/index.js';
import type { Reported } from '../in-process/report/recording.js';
import { optionsOfOther } from '../project/plan.js';
import { addressKey } from '../redirect/address.js';
import { addressGuard } from '../redirect/address-guard.js';
import type { ServerId } from '../redirect/routes.js';
import { DEFAULT_ADDRESS, isUsualVariable } from '../redirect/variables.js';
import { A_STRING, check } from '../runtime/checks.js';
import {
  defaultId,
  idNamed,
  isGroup,
  presetOptions,
  singleDescription,
  startForTests,
  warnOnce,
} from './described-servers.js';
import { unref } from './linger.js';
import { serversInUse, setServer, unsetServer } from './server-in-use.js';
import { Suite } from './suite.js';

const choice = (name: string): string => `useServer({ server: '${name}' })`;

export class ServerForTests<C extends Clock = Clock> implements Api.ServerForTests<C> {
  readonly suite: Suite = new Suite(this);
  readonly isCluster = false;
  isStopped = false;
  private options: ServerOptions = {};
  private name: string | undefined;
  private namedId: ServerId | undefined;
  private started: StartedServer | null = null;
  /** Those that stand for further servers of the preset. They share the clock and the resets of the first. */
  private readonly others = new Map<ServerId, ValkeyServer>();

  constructor(options: UseServerOptions) {
    this.configure(options);
  }

  private configure({ server: name, ...options }: UseServerOptions): void {
    if (name !== undefined) check('use a server', 'server', A_STRING, name);
    this.options = this.suite.configure(options);
    this.name = name;
    this.namedId = undefined;
  }

  /** It is looked up at its first use, because the file may load its variables after `useServer`. */
  get chosenId(): ServerId | undefined {
    if (this.name !== undefined) this.namedId ??= idNamed(this.name, choice);
    return this.namedId ?? (this.options.addresses === undefined ? undefined : defaultId());
  }

  get server(): ValkeyServer<C> {
    if (this.isStopped) throw new Error('Cannot reach the server: it was stopped');
    if (this.chosenId === undefined) idNamed(undefined, choice);
    return this.create().server as unknown as ValkeyServer<C>;
  }

  start(): StartedServer & Promise<StartedServer>;
  start(options: UseServerOptions): Promise<void>;
  start(options?: UseServerOptions): Promise<unknown> {
    if (options !== undefined) {
      return this.stop().then(() => {
        this.configure(options);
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

  serverFor(id: ServerId): ValkeyServer | undefined {
    if (this.isStopped) return undefined;
    if (id === (this.chosenId ?? defaultId())) return this.started?.server;
    return this.others.getOrInsertComputed(id, () => {
      const main = addressGuard.preset?.servers.find(({ isMain }) => isMain)?.names[0];
      if (
        id === addressKey(DEFAULT_ADDRESS) &&
        this.chosenId === undefined &&
        main &&
        !isUsualVariable(main)
      )
        warnOnce(
          `${id} has a server of its own, and tests.server is that of ${main}. To choose, call ${choice(id)}`,
        );
      const own = {
        ...presetOptions(),
        ...optionsOfOther(this.options, true),
        clock: this.create().server.clock,
        listen: false,
      };
      const { server } = startForTests(own, singleDescription(id));
      unref([server]);
      return server;
    });
  }

  reported(): Reported[] {
    return this.servers.map((server) => server.reported(''));
  }

  create(): StartedServer {
    if (this.started !== null) return this.started;
    const id = this.chosenId ?? defaultId();
    if (this.name !== undefined && isGroup(id))
      throw new Error(
        `Cannot use ${this.name}: it has several nodes. Call getServer('${this.name}')`,
      );
    const started = startForTests({ ...presetOptions(), ...this.options }, singleDescription(id));
    this.started = started;
    this.isStopped = false;
    unref([started.server]);
    // The first hook reports the error.
    started.ready.catch(() => {});
    serversInUse.arrange();
    return started;
  }

  async reopen(keepData = true): Promise<void> {
    const closed = [this.create().server, ...this.others.values()].filter(
      ({ isClosed }) => isClosed,
    );
    for (const server of closed) await server.restart({ keepData });
    if (closed.length > 0) serversInUse.arrange();
  }

  checkpoints(): Checkpoint[] {
    return [this.create().server, ...this.others.values()].map(
      ({ engine }) => new Checkpoint(engine),
    );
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
