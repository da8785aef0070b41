/**
 * What every part of a server is given: its settings, time and log, the data, and what counts and reports changes.
 *
 * Parts that only a few others need are not in here: `server.ts` hands them to those few.
 */

import { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { Arena } from '../../datatypes/store/arena.js';
import { HashFunction } from '../../datatypes/store/hash-function.js';
import type { Disk } from '../../persistence/disk.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { RequestCopies } from '../../protocol/request-copies.js';
import { type Clock, steadyNow } from '../../runtime/clock.js';
import { Random, type RandomSource, SystemRandom } from '../../runtime/random.js';
import { traceOf } from '../../runtime/thrown.js';
import type { Config } from '../config/config.js';
import type { LogWriter } from '../log/log.js';
import { LatencyMonitor } from '../metrics/latency.js';
import { Stats } from '../metrics/stats.js';
import { Tls } from '../tls/tls.js';
import { Background } from './background.js';
import { Cron } from './cron.js';
import { DataLocks } from './data-locks.js';
import { DatasetGate } from './dataset-gate.js';
import { ServerEffects } from './effects.js';
import { Emulation } from './emulation.js';
import type { Lifecycle } from './lifecycle.js';
import { type Network, SystemNetwork } from './network.js';
import { PeerClock } from './peer-clock.js';
import { Rejections } from './rejections.js';
import { Shutdown } from './shutdown.js';

export interface ContextParts {
  readonly config: Config;
  readonly clock: Clock;
  readonly log: LogWriter;
  /** Where data and settings are stored. Default: the system's disk. */
  readonly disk?: Disk;
  /** Where connections come from. Default: the system's network. */
  readonly network?: Network;
  /** Makes everything random repeatable, secrets included; undefined where clients are not to be trusted. */
  readonly seed: number | undefined;
}

export class ServerContext {
  readonly config: Config;
  readonly clock: Clock;
  readonly peerClock: PeerClock;
  readonly log: LogWriter;
  readonly emulation: Emulation;
  readonly rejections: Rejections;
  readonly disk: Disk;
  readonly dataLocks: DataLocks;
  readonly network: Network;
  readonly random: Random;
  /** Random numbers that nobody must guess: IDs, the key of the hash function. With a seed, the same as `random`. */
  readonly secrets: RandomSource;
  readonly arena = new Arena();
  readonly keyspace: Keyspace;
  readonly requestCopies = new RequestCopies();
  readonly stats = new Stats();
  readonly latency: LatencyMonitor;
  readonly lifecycle: Lifecycle;
  readonly effects: ServerEffects;
  readonly dataset = new DatasetGate(this);
  readonly background = new Background(this);
  readonly cron: Cron;
  readonly shutdown = new Shutdown(this);
  /** 40 hexadecimal digits, new at each start. */
  readonly runId: string;
  /** In ms since 1970. */
  readonly startedAtMs: number;
  /** The same moment on the scale of `steadyNow`. */
  readonly upSinceMs: number;
  /**
   * The error for clients that come while a slow script is unfinished; null when there is none. Until such a script
   * ends, time stands still for keys: none of them expires.
   */
  busy: Refusal | null = null;

  /** The exception behind the latest internal error. */
  lastUnexpected: unknown;

  constructor({ config, clock, log, disk, network, seed }: ContextParts, lifecycle: Lifecycle) {
    this.lifecycle = lifecycle;
    this.effects = new ServerEffects(lifecycle, (error) =>
      this.unexpected('in what follows a command', error),
    );
    this.config = config;
    this.clock = clock;
    this.log = log;
    this.rejections = new Rejections(log);
    this.emulation = new Emulation(config.values, log, this.rejections);
    this.disk = disk ?? new SystemDisk();
    this.dataLocks = new DataLocks(this.disk, log);
    this.network = network ?? new SystemNetwork(new Tls(config, clock, log), config.values, log);
    this.random = new Random(seed ?? new SystemRandom().int(2 ** 53));
    this.secrets = seed === undefined ? new SystemRandom() : this.random;
    clock.refresh();
    this.startedAtMs = clock.now();
    this.upSinceMs = steadyNow(clock);
    this.runId = this.secrets.hex(40);
    this.keyspace = new Keyspace({
      arena: this.arena,
      hash: makeHash(config.values.hashSeed, this.secrets),
      clock,
      random: this.random,
      databaseCount: config.values.clusterEnabled
        ? config.values.clusterDatabases
        : config.values.databases,
      activeExpireEffort: () => config.values.activeExpireEffort,
      settings: config.values,
      schedule: (delayMs, task) => this.background.later(delayMs, task),
    });
    this.latency = new LatencyMonitor(config.values, () => clock.now());
    this.cron = new Cron(this);
    this.peerClock = new PeerClock(clock, () => 1000 / this.cron.hz);
    this.cron.every('tls', () => this.network.tls.reloadIfDue(), 1000);
    this.cron.every('reply memos', () => this.keyspace.sweepMemos(), 1000);
    // The limits of small sets decide on the order of a union.
    config.onChange(
      ['reply-memos-max-size', 'set-max-intset-entries', 'set-max-listpack-entries'],
      () => {
        this.keyspace.memos = null;
        return undefined;
      },
    );
    this.cron.every('temporary files', () => this.disk.discardAgain(), 1000);
  }

  /** `steadyNow` for idle times and limits of clients. It continues during a slow script. */
  get steadyMs(): number {
    const { busy, clock } = this;
    const sinceRefreshMs = busy === null ? 0 : Math.floor(clock.nowMicros() / 1000) - clock.now();
    return steadyNow(clock) + sinceRefreshMs;
  }

  /** Updates the cached time by which keys expire, except during a slow script. @returns `Clock.elapsedMs`. */
  refreshClock(): number {
    return this.busy === null ? this.clock.refresh() : this.clock.elapsedMs();
  }

  /** Whether this server is a replica: REPLICAOF, which sets this parameter, is the one place that says so. */
  get isReplica(): boolean {
    return this.config.values.replicaof !== '';
  }

  /** Whether lines of level verbose are written: some are costly to format. */
  get logsVerbose(): boolean {
    const { loglevel } = this.config.values;
    return loglevel === 'verbose' || loglevel === 'debug';
  }

  /**
   * Logs and counts an unexpected exception. The caller goes on: an error in one client's request, or in one timer,
   * must not end what others need.
   *
   * @param where - Where it happened: `in a request`.
   */
  unexpected(where: string, error: unknown): void {
    this.stats.unexpectedErrors++;
    this.lastUnexpected = error;
    this.log.warning(`Unexpected error ${where}: ${traceOf(error)}`);
  }

  /** Runs `work`; an error in it is logged and counted. */
  attempt(where: string, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.unexpected(where, error);
    }
  }
}

/** The hash function of keys. Its key is random, or made of `seed`, the setting `hash-seed`, when that is given. */
function makeHash(seed: string, secrets: RandomSource): HashFunction {
  if (seed === '') return new HashFunction(secrets.uint32(), secrets.uint32(), secrets);
  const bytes = Buffer.from(seed, 'latin1');
  const half = (key: number) => new HashFunction(key, key, secrets).hash(bytes, 0, bytes.length);
  return new HashFunction(half(0), half(1), secrets);
}
