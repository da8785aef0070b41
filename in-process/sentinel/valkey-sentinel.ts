/** A Sentinel inside a test's process, and the servers that it watches. */

import type * as Api from '../../api/index.js';
import type { DataOptions, PlainData, ResetOptions } from '../../api/index.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import {
  configurationLines,
  type Directive,
  readingOrder,
} from '../../replication/sentinel/configuration.js';
import type { Primary } from '../../replication/sentinel/instances.js';
import { check, checkOptions, oneOf } from '../../runtime/checks.js';
import type { Clock } from '../../runtime/clock.js';
import { SentinelService } from '../../server/sentinel/service.js';
import { RESET_OPTIONS } from '../reset.js';
import { type ServerSetup, ValkeyServer } from '../valkey-server.js';
import { DEFAULT_LIMIT_MS, waitUntil } from '../wait.js';
import { directivesFor, type WatchOptions } from './directives.js';
import { failoverObstacle, unknownInstance } from './knowledge.js';

/** A Sentinel turns a former primary into a replica within this time, by its periods for INFO and hellos. */
const RECONFIGURATION_MS = 30_000;

export class ValkeySentinel<C extends Clock = Clock>
  extends ValkeyServer<C>
  implements Api.ValkeySentinel<C>
{
  private readonly watched: WatchOptions;

  constructor(setup: ServerSetup<C>, watched: WatchOptions) {
    super(setup);
    this.watched = watched;
  }

  /** Begins to watch, and resolves when a failover could follow at once. */
  async watch(isReset = false): Promise<void> {
    this.startService(directivesFor(this, this.watched));
    const { data } = this.watched;
    if (data !== undefined && (isReset || !this.primaryOf().hadStoredData))
      this.primaryOf().loadInitial(data);
    await Promise.all(this.peers.map((sentinel) => sentinel.discover()));
  }

  private startService(directives: readonly Directive[]): void {
    const { engine } = this;
    // The Sentinel's hellos announce the ports that these settings name.
    engine.context.config.override('port', `${engine.listener.portFor(false)}`);
    engine.context.config.override('tls-port', `${engine.listener.portFor(true)}`);
    const service = new SentinelService(engine.context, engine);
    const lines = directives.toSorted((a, b) => readingOrder(a) - readingOrder(b));
    const fault = service.read(lines.map((words) => ({ place: '', words })));
    if (fault !== undefined) throw new RangeError(`Cannot start a Sentinel: ${fault}`);
    engine.sentinel?.stop();
    engine.sentinel = service;
    service.start();
  }

  /** The Sentinels that were started for any of the same primaries, this one among them. */
  private get peers(): readonly ValkeySentinel[] {
    const primaries = Object.values(this.watched.primaries);
    return this.neighbours.filter(
      (other): other is ValkeySentinel =>
        other instanceof ValkeySentinel &&
        Object.values(other.watched.primaries).some((primary) => primaries.includes(primary)),
    );
  }

  private get primaries(): readonly Primary[] {
    return [...(this.engine.sentinel?.sentinel.state.primaries.values() ?? [])];
  }

  override discover(): Promise<void> {
    const obstacle = () => (this.isClosed ? null : unknownInstance(this, this.primaries));
    return waitUntil('start the Sentinel', obstacle, { clock: this.clock });
  }

  override saveRole(): () => void {
    const state = this.engine.sentinel?.sentinel.state;
    const lines = state === undefined ? [] : configurationLines(state);
    return () => this.startService(lines.map(({ option, values }) => [option, ...values]));
  }

  override rejoin(): Promise<void> {
    return this.discover();
  }

  primaryOf(name?: string): ValkeyServer<C> {
    const { ip, port } = this.primaryNamed(name).currentAddress;
    const found = this.neighbours.find((server) => server.isAt({ host: ip, port }));
    if (found === undefined) throw new Error(`No server of the network is at ${ip}:${port}`);
    return found as ValkeyServer<C>;
  }

  /** Whether this Sentinel considers the server one of its primaries, or has just promoted it. */
  isPrimary(server: ValkeyServer): boolean {
    return this.primaries.some(({ currentAddress, failover }) => {
      const promoted = server.engine.context.isReplica ? null : failover.promoted;
      const { ip, port } = promoted?.address ?? currentAddress;
      return server.isAt({ host: ip, port });
    });
  }

  private primaryNamed(name: string | undefined): Primary {
    const { primaries } = this;
    const [only] = primaries;
    if (name === undefined && only !== undefined && primaries.length === 1) return only;
    const found = primaries.find((primary) => primary.name === byteString(String(name)));
    if (found === undefined) {
      const names = oneOf(...primaries.map((primary) => primary.name));
      check('choose a primary', 'the name in primaryOf(name)', names, name);
    }
    return found as Primary;
  }

  async failover(name?: string): Promise<ValkeyServer<C>> {
    const before = this.primaryOf(name);
    const bytes = Buffer.from(this.primaryNamed(name).name, 'latin1');
    // A coordinated failover needs the FAILOVER command on the primary.
    const isForced = before.isClosed || !before.engine.context.emulation.has({ since: '6.2.0' });
    const request = ['SENTINEL', 'FAILOVER', bytes, ...(isForced ? [] : ['COORDINATED'])];
    this.run.internalClient.runAll(request);
    await this.settled();
    const after = this.primaryOf(name);
    if (after === before)
      throw new Error('Cannot fail over: the Sentinel has aborted the failover');
    return after;
  }

  async settled(): Promise<void> {
    if (this.isClosed) throw new Error('Cannot wait for the Sentinel: it is closed');
    const downAfterMs = Math.max(0, ...this.primaries.map(({ settings }) => settings.downAfterMs));
    await waitUntil('wait for the Sentinel', () => failoverObstacle(this, this.primaries), {
      clock: this.clock,
      movesClock: true,
      limitMs: downAfterMs + RECONFIGURATION_MS + DEFAULT_LIMIT_MS,
    });
    await Promise.all(this.peers.map((sentinel) => sentinel.discover()));
  }

  override load(data: PlainData, options: DataOptions = {}): void {
    this.primaryOf().load(data, options);
  }

  override dump(options: Api.DumpOptions = {}): PlainData {
    return this.primaryOf().dump(options);
  }

  override async reset(options: ResetOptions = {}): Promise<void> {
    checkOptions('reset the Sentinel', options, RESET_OPTIONS);
    const { peers } = this;
    const servers = new Set(peers.flatMap(({ watched }) => Object.values(watched.primaries)));
    for (const primary of servers) {
      for (const other of this.neighbours)
        if (other.setup.replicaOf === primary) servers.add(other);
    }
    for (const sentinel of peers) sentinel.engine.sentinel?.stop();
    for (const server of [...servers, ...peers]) {
      if (server.isClosed) await server.lifetime.endOutage();
      if (server.isClosed) await server.lifetime.startAnew();
    }
    for (const server of servers) server.reset(options);
    for (const sentinel of peers) sentinel.resetState(options);
    const replicas = [...servers].filter(({ setup }) => setup.replicaOf !== undefined);
    await Promise.all(replicas.map((replica) => replica.inSync()));
    await Promise.all(peers.map((sentinel) => sentinel.watch(true)));
  }
}
