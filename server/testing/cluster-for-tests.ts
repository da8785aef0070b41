/** One cluster for all tests of a file or suite. It is created when it is first used, which may be while the file loads. */
import {
  type Clock,
  type ClusterOptions,
  type StartedCluster,
  startCluster,
  type ValkeyCluster,
} from '../index.js';
import { linger, unref } from './linger.js';
import { setServer, unsetServer } from './server-in-use.js';

/** Gives tests access to their cluster. */
export class ClusterForTests<C extends Clock = Clock> {
  private readonly options: ClusterOptions;
  private started: StartedCluster | null = null;

  /** @internal */
  constructor(options: ClusterOptions) {
    this.options = { recordCommands: true, ...options };
  }

  /** The cluster. Its `url` can be used while the file is loaded; it serves keys from the first hook on. */
  get cluster(): ValkeyCluster<C> {
    return this.create().cluster as unknown as ValkeyCluster<C>;
  }

  /** Resolves when the cluster is ready, and the clients of this process connect to it. @internal */
  async begin(): Promise<void> {
    const { cluster, ready } = this.create();
    const [first] = cluster.nodes;
    if (first !== undefined) await setServer(first);
    await ready;
    unref(cluster.nodes);
  }

  /** @internal */
  async prepareTest(): Promise<void> {
    await this.cluster.reset();
    await this.begin();
  }

  /** What the report of a failed test is about; null if there is no cluster. @internal */
  get subject(): ValkeyCluster | null {
    return this.started?.cluster ?? null;
  }

  /** @internal */
  leave(): void {
    if (this.started !== null) linger(this.cluster.nodes, Boolean(this.options.port));
  }

  /** @internal */
  async close(): Promise<void> {
    for (const node of this.started?.cluster.nodes ?? []) unsetServer(node);
    await this.started?.cluster.close();
  }

  /** Creates the cluster, unless it exists. @internal */
  create(): StartedCluster {
    if (this.started !== null) return this.started;
    const started = startCluster(this.options);
    this.started = started;
    // `begin` reports the error.
    started.ready.catch(() => {});
    unref(started.cluster.nodes);
    return started;
  }
}
