/**
 * Machines that replicate from each other or form a cluster, and what must hold whatever happens to them:
 *
 * - A server starts from whatever files it left, and says LOADING until it has them.
 * - After an orderly exit its files hold exactly its data. So does a complete AOF after a kill.
 * - A dump.rdb holds the data of one moment.
 * - Once the trouble is over, every replica and every AOF agrees with the primary, and the primaries with the ledger.
 * - A replica that a Sentinel would promote has the data that it claims.
 * - Nothing unforeseen is logged.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeNodesConf } from '../../cluster/format/nodes-conf.js';
import { newCluster } from '../../cluster/new-cluster.js';
import { LocalNetwork } from '../../in-process/network/local-network.js';
import { keySlot } from '../../protocol/slots.js';
import { Random } from '../../runtime/random.js';
import type { Server } from '../../server/server.js';
import { type Contents, contentsOf, differenceOf, peek } from '../helpers/contents.js';
import { oneOf } from '../helpers/one-of.js';
import { SkewedClock, Timeline } from './clock.js';
import { LEDGER_DATABASE, LEDGER_KEYS, Ledger } from './ledger.js';
import { BUS_PORT, Machine, PORT, type Site } from './machine.js';
import { CLUSTER, DRAWN, DRAWN_WITH_MODULES, drawSettings } from './settings.js';

/** Linux keeps the files of this folder in memory. */
const FOLDER = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
const MAX_SETTLE_MS = 200_000;

export const slotOf = (key: string) => keySlot(Buffer.from(key), 0, key.length);

function fingerprint(contents: Contents): string {
  return createHash('sha1')
    .update([...contents].sort().join('\n'))
    .digest('hex');
}

export class World implements Site {
  readonly random: Random;
  readonly timeline = new Timeline();
  readonly network = new LocalNetwork(new SkewedClock(this.timeline));
  readonly folder = mkdtempSync(join(FOLDER, 'simulation-'));
  readonly isCluster: boolean;
  readonly machines: Machine[];
  /** A server by itself: the target of MIGRATE, and a primary with another history. */
  readonly outsider: Machine;
  /** Without a cluster: the machine whose data counts. */
  leader: Machine;
  readonly ledger = new Ledger();
  /** Whether confirmed writes may be lost until the next `settle`. */
  isLossy = false;
  /** Until then: whether a replica has followed another server than the leader, and may have older or foreign data. */
  hasStrayed = false;
  /** By key, the ledger as all machines had it at the last `settle`. */
  private readonly settledLedger = new Map<string, string[]>();
  /** The processes that had it. One that has restarted since may be back at an older file. */
  private settledServers: Server[] = [];
  readonly faults: string[] = [];
  readonly trace: string[] = [];
  /** Undo injected faults that have not struck yet. */
  readonly disarmers: (() => void)[] = [];
  /** False while many snapshots of the same data begin, to save time. */
  notesSnapshots = true;
  /** Fingerprints of the data at the moments when snapshots began. */
  private readonly snapshots = new Set<string>();
  /** What the files of machines without a process must hold, until that is checked. */
  private readonly expectations: { machine: Machine; kind: 'aof' | 'rdb'; contents: Contents }[] =
    [];

  /** Whether the servers have the modules: every fourth seed. */
  readonly hasModules: boolean;
  /** Whether replicas may lack a command, the modules or databases: every fifth seed. */
  readonly hasHandicaps: boolean;
  /** Whether each server has its own `emulate`, and clients also use Redis' syntax: every eighth seed. */
  readonly mixesModes: boolean;
  /** Whether the heap now and then seems full to a client's write: every third seed. */
  readonly hasFullHeaps: boolean;
  readonly drawn: typeof DRAWN;

  constructor(seed: number) {
    this.hasModules = seed % 4 === 3;
    this.mixesModes = seed % 8 === 3;
    this.hasFullHeaps = seed % 3 === 1;
    this.hasHandicaps = seed % 5 === 2;
    this.drawn = this.hasModules ? DRAWN_WITH_MODULES : DRAWN;
    const random = new Random(seed);
    this.random = random;
    this.isCluster = random.int(3) === 0;
    const count = this.isCluster ? 4 : 2 + random.int(2);
    const make = (name: string, more: object) =>
      new Machine(
        this,
        name,
        {
          ...drawSettings(random, this.drawn),
          ...(seed % 8 === 7 && { emulate: 'redis' }),
          ...(this.mixesModes && { emulate: oneOf(random, ['redis', 'redis', 'valkey']) }),
          ...more,
        },
        oneOf(random, [0, 0, -300, 3000]),
      );
    this.machines = Array.from({ length: count }, (_, i) =>
      make(`m${i}`, this.isCluster ? CLUSTER : {}),
    );
    this.outsider = make('outsider', { appendonly: 'no', save: '', maxmemory: '0' });
    [this.leader] = this.machines;
    if (this.isCluster) this.writeNodesFiles();
    else
      for (const one of this.machines.slice(1))
        one.settings.replicaof = `${this.leader.host} ${PORT}`;
  }

  /** Two shards, each with a replica. */
  private writeNodesFiles(): void {
    const id = (i: number) => `${i + 1}`.repeat(40);
    const nodes = this.machines.map(({ host }, i) => ({
      id: id(i),
      shardId: id(i % 2),
      ip: host,
      ports: { tcp: PORT, tls: 0, bus: BUS_PORT },
      primaryId: i < 2 ? '' : id(i % 2),
    }));
    for (const [i, saved] of newCluster(nodes).entries()) {
      writeFileSync(join(this.machines[i].folder, 'nodes.conf'), writeNodesConf(saved));
    }
  }

  note(line: string): void {
    this.trace.push(`${this.timeline.elapsedMs.toFixed(1)} ${line}`);
  }

  fault(text: string): void {
    this.note(`FAULT ${text}`);
    this.faults.push(text);
  }

  /** What follows may lose confirmed writes, by design. */
  mayLose(reason: string): void {
    this.note(`may lose writes: ${reason}`);
    this.isLossy = true;
  }

  /** The machine that serves a key, as far as the machines themselves know. */
  ownerOf(key: string): Machine {
    if (!this.isCluster) return this.leader;
    const owners = this.machines.filter(({ server }) => {
      const { myself, slots } = server?.cluster.state ?? {};
      return myself !== undefined && slots.ownerOf(slotOf(key)) === myself;
    });
    return oneOf(this.random, owners.length > 0 ? owners : this.machines);
  }

  snapshotBegan(server: Server): void {
    if (this.notesSnapshots) this.snapshots.add(fingerprint(contentsOf(server)));
  }

  /** Whether the AOF of a running server claims to hold all of its data. */
  hasCompleteAof({ isReady, server }: Machine): boolean {
    if (!isReady) return false;
    const { aof, context } = server;
    return (
      aof.state === 'on' &&
      !aof.lacksChanges &&
      aof.diskError === null &&
      !context.dataset.isLoading
    );
  }

  kill(machine: Machine, cutsPower: boolean): void {
    const { disk, isReady, server } = machine;
    const { aof, context } = server;
    const isKept = this.hasCompleteAof(machine) && !cutsPower && !disk.hasFailed;
    if (isKept && aof.writer.bufferedBytes === 0 && context.effects.isIdle) {
      this.expectations.push({ machine, kind: 'aof', contents: contentsOf(server) });
    }
    if (isReady && !isKept && !machine.isReplica)
      this.mayLose(`${machine.name} has no complete AOF`);
    machine.hadGapInAof ||= aof.lacksChanges;
    machine.kill(cutsPower);
  }

  exited(machine: Machine, code: number): void {
    const { disk, isReady, server } = machine;
    const { config } = server.context;
    this.note(`${machine.name} exits with ${code}`);
    if (code !== 0) {
      // As in Valkey, a replica exits at the first write after a failed save, whatever made that fail.
      const isUnsaved =
        machine.hasLackedMemory &&
        machine.isReplica &&
        server.rdbSave.refusesWrites &&
        !config.values.replicaIgnoreDiskWriteErrors;
      if (!disk.hasFailed && !isUnsaved) this.fault(`${machine.name} exits with ${code}`);
      return this.kill(machine, false);
    }
    const kinds = [
      ...(server.aof.state === 'off' ? [] : ['aof']),
      ...(config.values.save.length === 0 ? [] : ['rdb']),
    ];
    if (isReady && !machine.wasLoadingAtStop) {
      const contents = contentsOf(server);
      for (const kind of kinds) this.expectations.push({ machine, kind, contents });
    }
    if (isReady && kinds.length === 0 && !machine.isReplica)
      this.mayLose(`${machine.name} keeps no files`);
    machine.kill();
  }

  /** Looks at the files of servers that have ended since the last call. */
  async checkExits(): Promise<void> {
    for (const { machine, kind, contents } of this.expectations.splice(0)) {
      const found = await machine.readFiles(kind);
      const difference = differenceOf(contents, found ?? new Map());
      if (difference !== null)
        this.fault(`${machine.name} had other data than its ${kind}: ${difference}`);
    }
  }

  async checkDump(machine: Machine): Promise<void> {
    const contents = await machine.readFiles('rdb');
    if (contents === null || this.snapshots.has(fingerprint(contents))) return;
    this.fault(
      `The dump.rdb of ${machine.name} has ${contents.size} keys that never were together`,
    );
  }

  async restart(machine: Machine): Promise<void> {
    await this.checkExits();
    if (machine.server === null) await machine.start();
  }

  /** Checks each replica that offers itself for a failover. */
  audit(): void {
    for (const one of this.machines.filter(({ isReady, isReplica }) => isReady && isReplica)) {
      const { server } = one;
      if (server.missingData.isUnfit || !server.context.dataset.isSettled) continue;
      const primary = this.primaryOf(one)?.server;
      const position = ({ replication }: Server) => `${replication.ids.id} ${replication.offset}`;
      const isLevel = primary?.context.dataset.isSettled && position(primary) === position(server);
      const difference =
        one.handicap && isLevel && differenceOf(contentsOf(primary), contentsOf(server));
      if (difference) this.fault(`${one.name} has its primary's offset, but ${difference}`);
      if (this.isCluster || this.isLossy || this.hasStrayed) continue;
      if (!this.settledServers.includes(server)) continue;
      for (const [key, settled] of this.settledLedger) {
        const list = peek(server, LEDGER_DATABASE, 'lrange', key, '0', '-1');
        if (settled.some((number) => !list.includes(number)))
          this.fault(`${one.name} may be promoted, but has lost writes to ${key}`);
      }
    }
  }

  /** Ends all trouble, waits until the machines agree, and checks that they do. */
  async settle(): Promise<void> {
    this.note('settle');
    const all = [...this.machines, this.outsider];
    for (const disarm of this.disarmers.splice(0)) disarm();
    this.network.heal();
    this.audit();
    for (const one of all.filter(({ handicap }) => handicap !== null)) {
      if (one.server !== null) this.kill(one, false);
      await this.checkExits();
      one.handicap = null;
    }
    let reason = 'the start';
    for (let waitedMs = 0; reason !== null; waitedMs += waitedMs < 2000 ? 100 : 1000) {
      if (this.faults.length > 0) return;
      if (waitedMs > MAX_SETTLE_MS) return this.fault(`The machines never settle: ${reason}`);
      for (const one of all) {
        one.disk?.fail(0, 0);
        await this.restart(one);
        // As in Valkey, a server whose save has failed refuses writes and replicas until one succeeds.
        if (one.server?.rdbSave.refusesWrites) void one.send(['bgsave', 'schedule']);
      }
      if (!this.isCluster) this.followLeader();
      await this.timeline.advance(waitedMs < 2000 ? 100 : 1000);
      reason = this.whyUnsettled();
    }
    await this.compare();
  }

  private followLeader(): void {
    const { leader } = this;
    if (leader.isReady && leader.isReplica) {
      this.mayLose('the leader has become a replica');
      void leader.send(['replicaof', 'no', 'one']);
    }
    for (const one of this.machines) {
      const primary = one.server?.primaryLink.handshake.address;
      if (one === leader || primary?.host === leader.host) continue;
      void one.send(['replicaof', leader.host, PORT]);
    }
  }

  private primaryOf({ server }: Machine): Machine | undefined {
    return this.machines.find(({ host }) => host === server.primaryLink.handshake.address?.host);
  }

  private whyUnsettled(): string | null {
    const waiting = [...this.machines, this.outsider].find(({ isReady }) => !isReady);
    if (waiting !== undefined) return `${waiting.name} is not ready`;
    for (const one of this.machines) {
      const { aof, cluster, context, pause, primaryLink, replication, slotMigrations } = one.server;
      const primary = this.primaryOf(one)?.server.replication;
      const reasons = {
        'is busy':
          !context.dataset.isSettled || context.shutdown.inProgress || pause.scope !== null,
        'has an incomplete AOF': context.config.values.appendonly && !this.hasCompleteAof(one),
        'has not written its AOF': aof.writer.bufferedBytes > 0,
        'has no link': !primaryLink.isUp,
        lags:
          one.isReplica &&
          (primary?.offset !== replication.offset || primary.ids.id !== replication.ids.id),
        'moves slots': slotMigrations?.isExportingAny || slotMigrations?.isImportingAny,
        'is not in its role':
          cluster === null
            ? one.isReplica === (one === this.leader)
            : cluster.state.myself.isReplica !== one.isReplica,
      };
      const reason = Object.keys(reasons).find((name) => reasons[name]);
      if (reason !== undefined) return `${one.name} ${reason}`;
    }
    if (!this.isCluster) return null;
    const ownerIds = (key: string) =>
      new Set(
        this.machines.map(({ server }) => server.cluster.state.slots.ownerOf(slotOf(key))?.id),
      );
    const disputed = LEDGER_KEYS.find(
      (key) => ownerIds(key).size > 1 || ownerIds(key).has(undefined),
    );
    return disputed === undefined ? null : `the owner of ${disputed} is disputed`;
  }

  private async compare(): Promise<void> {
    const all = new Map(this.machines.map((one) => [one, contentsOf(one.server)]));
    for (const [one, contents] of all) {
      const difference = one.isReplica && differenceOf(all.get(this.primaryOf(one)), contents);
      if (difference) this.fault(`${one.name} differs from its primary: ${difference}`);
    }
    if (this.isLossy) this.ledger.forgive();
    this.isLossy = false;
    this.hasStrayed = false;
    this.settledServers = this.machines.map(({ server }) => server);
    for (const key of LEDGER_KEYS) {
      const list = peek(this.ownerOf(key).server, LEDGER_DATABASE, 'lrange', key, '0', '-1');
      const difference = this.ledger.check(key, list.map(Number));
      if (difference !== null) this.fault(difference);
      this.settledLedger.set(key, list);
    }
    for (const one of this.machines) {
      if (this.hasCompleteAof(one) && one.server.aof.writer.bufferedBytes === 0) {
        this.expectations.push({ machine: one, kind: 'aof', contents: contentsOf(one.server) });
        await this.checkExits();
      }
      await this.checkDump(one);
    }
  }

  /** CONFIG SET of one of the drawn settings. */
  changeSetting(machine: Machine): void {
    const name = oneOf(this.random, Object.keys(this.drawn));
    const value = oneOf(this.random, this.drawn[name]);
    this.note(`${machine.name} config set ${name} ${value}`);
    void machine.send(['config', 'set', name, value]);
  }

  async close(): Promise<void> {
    const servers = [...this.machines, this.outsider].flatMap((one) => {
      const { server } = one;
      one.kill();
      return server ?? [];
    });
    await Promise.all(servers.map((server) => server.close()));
    rmSync(this.folder, { recursive: true, force: true });
  }
}
