/** Servers that replicate from each other, what a run does to them, and what must hold whatever happens. */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LocalConnection } from '../../../../api/index.js';
import { NONE } from '../../../../datatypes/store/arena.js';
import { createServer, type ValkeyServer } from '../../../../in-process/index.js';
import type { ManualClock } from '../../../../runtime/clock.js';
import { loopIterations } from '../../../../runtime/event-loop.js';
import type { Endpoint } from '../../../../runtime/listen.js';
import { traceOf } from '../../../../runtime/thrown.js';
import { readEachKey } from '../../../helpers/heavy-reads.js';
import { closeWithoutLeaks } from '../../../helpers/server.js';
import type { Step } from './steps.js';
import { differenceOf } from './streams.js';

const REPL_TIMEOUT_SECONDS = 5;
const configFor = (seed: number) => ({
  'dual-channel-replication-enabled': seed % 2 === 0,
  'enable-debug-command': 'yes',
  'repl-timeout': REPL_TIMEOUT_SECONDS,
  'repl-ping-replica-period': 1,
  'repl-diskless-sync-delay': 0,
  'proto-max-bulk-len': 1024 * 1024,
  appendfsync: 'no',
  'repl-diskless-load': 'flush-before-load',
  'repl-backlog-size': 65_536,
});
const CALLERS = 3;
/** Linux keeps its files in memory, where `fsync` takes no time. */
const MEMORY_FOLDER = '/dev/shm';
export const FOLDER = existsSync(MEMORY_FOLDER) ? MEMORY_FOLDER : tmpdir();
/** The database of marks. Requests select lower ones. */
const MARKS_DATABASE = 15;

/** A client that sends one request after the other, as random requests may block it. */
interface Caller {
  readonly connection: LocalConnection;
  isWaiting: boolean;
}

interface Running {
  readonly server: ValkeyServer<ManualClock>;
  readonly callers: Caller[];
}

export class Fleet {
  /** What must hold, and did not; empty while all is well. */
  readonly faults: string[] = [];
  private readonly running: Running[] = [];
  private readonly folder = mkdtempSync(join(FOLDER, 'chaos-'));
  private primary: Running;
  private readonly firstSeed: number;
  private seed: number;
  private readonly marks: string[] = [];
  /** The marks that the primary has. */
  private kept = new Set<string>();
  /** Marks that WAIT has reported, and who had them then, as far as these servers still follow the primary. */
  private readonly safe = new Map<string, Set<Running>>();
  /** Changes whenever a server gets another primary. */
  private topology = 0;

  private constructor(first: ValkeyServer<ManualClock>, seed: number) {
    this.firstSeed = seed;
    this.seed = seed;
    this.primary = this.add(first);
    this.running.push(this.primary);
  }

  static async start(size: number, seed: number): Promise<Fleet> {
    const config = configFor(seed);
    const options = { clock: 'manual', listen: false, config, seed } as const;
    const fleet = new Fleet(await createServer(options), seed);
    while (fleet.running.length < size) fleet.running.push(await fleet.startServer(true));
    return fleet;
  }

  /** @param config - `dir` makes it load the data there. */
  private async startServer(
    isReplica: boolean,
    config: { readonly dir?: string } & Readonly<Record<string, string>> = {},
  ): Promise<Running> {
    const { server: primary } = this.primary;
    const { clock, network } = primary;
    const origin = isReplica ? { replicaOf: primary } : { network };
    const all = { save: '', ...configFor(this.firstSeed), ...config };
    const options = { listen: false, config: all, seed: ++this.seed } as const;
    return this.add(await createServer({ ...options, ...origin, clock }), config.dir);
  }

  /** Gives a server its clients, and a folder for its files unless it has one. */
  private add(server: ValkeyServer<ManualClock>, dir?: string): Running {
    const { context } = server.engine;
    if (dir === undefined) {
      const folder = join(this.folder, `${this.seed}`);
      mkdirSync(folder);
      context.config.override('dir', folder);
    }
    context.unexpected = (where, error) => {
      this.faults.push(`Unexpected error ${where}: ${traceOf(error)}`);
    };
    return { server, callers: Array.from({ length: CALLERS }, () => newCaller(server)) };
  }

  /** @param index - Any number; -1 for the primary. */
  private at(index: number): Running {
    return index < 0 ? this.primary : (this.running[index % this.running.length] as Running);
  }

  async act(step: Step): Promise<void> {
    const { clock, network } = this.primary.server;
    switch (step.kind) {
      case 'request':
        return this.send(this.at(step.server), step.client, step.words);
      case 'mark':
        return this.mark(step.replicas);
      case 'flush':
        return this.flush();
      case 'advance':
        return clock.advance(step.ms);
      case 'rounds':
        return loopIterations(step.count);
      case 'delay':
        return this.between(step, (one, other) =>
          network.delay(one, other, step.ms, { oneWay: step.oneWay }),
        );
      case 'cut':
        return this.between(step, (one, other) =>
          network.cut(one, other, { afterBytes: step.afterBytes, oneWay: step.oneWay }),
        );
      case 'heal':
        return network.heal();
      case 'promote':
        return this.promote(this.at(step.server), step.isComplete);
      case 'failover':
        return this.failOver(this.at(step.server), step.isForced);
      case 'follow':
        return this.follow(this.at(step.server), this.at(step.primary));
      case 'restart':
        return this.restart(this.at(step.server));
      case 'reboot':
        return this.reboot(this.at(step.server));
      case 'interrupt':
        return this.interrupt(this.at(step.server), step.afterBytes);
      case 'disconnect':
        await ask(this.at(step.server), 'CLIENT', 'KILL', 'TYPE', step.type);
        return;
      case 'save':
        await ask(this.at(step.server), 'BGSAVE');
        return;
      case 'set':
        await ask(this.at(step.server), 'CONFIG', 'SET', step.name, step.value);
    }
  }

  private between(
    { from, to }: { readonly from: number; readonly to: number },
    change: (one: ValkeyServer, other: ValkeyServer) => void,
  ): void {
    const one = this.at(from);
    const other = this.at(to);
    if (one !== other) change(one.server, other.server);
  }

  private send({ server, callers }: Running, index: number, words: readonly string[]): void {
    if (callers[index]?.isWaiting) {
      callers[index]?.connection.close();
      callers[index] = newCaller(server);
    }
    const caller = callers[index] as Caller;
    caller.isWaiting = true;
    const over = () => {
      caller.isWaiting = false;
    };
    const bytes = words.map((word) => Buffer.from(word, 'latin1'));
    caller.connection.call(...bytes).then(over, over);
  }

  /** Writes a key that no random request touches. When WAIT says that replicas have it, so they must. */
  private async mark(replicas: number): Promise<void> {
    const { primary, topology } = this;
    const name = `mark:${this.marks.length}`;
    this.marks.push(name);
    const connection = primary.server.client();
    try {
      await connection.call('SELECT', MARKS_DATABASE);
      await connection.call('SET', name, 1);
    } catch {
      // Without enough replicas or memory.
      return connection.close();
    }
    this.kept.add(name);
    void connection.call('WAIT', replicas, 1000).then(
      (count) => {
        connection.close();
        if (topology !== this.topology || !this.kept.has(name)) return;
        const holders = this.running.filter((one) => one !== primary && hasMark(one, name));
        this.safe.set(name, new Set(holders));
        if (holders.length < Number(count)) {
          this.faults.push(
            `WAIT reports ${count} replicas with ${name}, but ${holders.length} have it`,
          );
        }
      },
      () => {},
    );
  }

  private async flush(): Promise<void> {
    if (!(await ask(this.primary, 'FLUSHALL'))) return;
    this.kept.clear();
    this.safe.clear();
  }

  /** A server becomes the primary whatever the old one says. */
  private async promote(next: Running, isComplete: boolean): Promise<void> {
    if (next === this.primary) return;
    const hasData = next.server.engine.primaryLink.position !== null;
    if (!(await ask(next, 'REPLICAOF', 'NO', 'ONE'))) return;
    const expected = [...this.safe].filter(([, holders]) => hasData && holders.has(next));
    this.primaryIs(
      next,
      expected.map(([name]) => name),
    );
    if (isComplete) await this.followPrimary();
  }

  /** The primary hands its role to a replica, if that is in sync within some time, or by force. */
  private async failOver(next: Running, isForced: boolean): Promise<void> {
    const { primary } = this;
    if (next === primary) return;
    const { host, port } = next.server.network.addressOf(next.server);
    const force = isForced ? ['FORCE'] : [];
    if (!(await ask(primary, 'FAILOVER', 'TO', host, port, ...force, 'TIMEOUT', 500))) return;
    await primary.server.clock.advance(2000);
    await ask(primary, 'FAILOVER', 'ABORT');
    if (primary.server.engine.context.isReplica) this.primaryIs(next, isForced ? [] : this.kept);
  }

  /** @param expected - The marks that it must have. */
  private primaryIs(next: Running, expected: Iterable<string>): void {
    const present = this.marksOf(next);
    for (const name of expected) {
      if (!present.has(name)) this.faults.push(`Lost ${name}: the new primary should have it`);
    }
    this.primary = next;
    this.topology++;
    this.kept = present;
    this.safe.clear();
  }

  private marksOf(one: Running): Set<string> {
    return new Set(this.marks.filter((name) => hasMark(one, name)));
  }

  private async followPrimary(): Promise<void> {
    for (const one of this.running) await this.follow(one, this.primary);
  }

  private async follow(replica: Running, primary: Running): Promise<void> {
    if (replica === this.primary || this.isAbove(replica, primary)) return;
    this.topology++;
    for (const holders of this.safe.values()) {
      holders.delete(replica);
      if (primary === this.primary || holders.has(primary)) continue;
      // Data without the mark also reaches the replica's own replicas.
      for (const holder of holders) if (this.isAbove(replica, holder)) holders.delete(holder);
    }
    const { host, port } = primary.server.network.addressOf(primary.server);
    await ask(replica, 'REPLICAOF', host, port);
  }

  /** Whether a server gets its data from another, over however many, or is the same. */
  private isAbove(upper: Running, lower: Running): boolean {
    const { engine, network } = upper.server;
    for (let next: typeof engine | null = lower.server.engine; next !== null;) {
      if (next === engine) return true;
      const address: Endpoint | null = next.primaryLink.handshake.address;
      next = address && network.serverAt(address);
    }
    return false;
  }

  private async restart(old: Running): Promise<void> {
    const index = this.running.indexOf(old);
    if (old === this.primary) await this.promote(this.at(index + 1), true);
    if (old === this.primary) return;
    this.topology++;
    await closeWithoutLeaks(old.server);
    for (const holders of this.safe.values()) holders.delete(old);
    const next = await this.startServer(false);
    this.running[index] = next;
    await this.follow(next, this.primary);
  }

  /** A server ends, and starts again from its files, in the same role but at another address. */
  private async reboot(old: Running): Promise<void> {
    const isPrimary = old === this.primary;
    this.topology++;
    const { aof, context } = old.server.engine;
    const { dir, replicaof } = context.config.values;
    if (replicaof === '' && !isPrimary) return;
    if (this.topology % 2 === 0) {
      await ask(old, 'CONFIG', 'SET', 'appendonly', 'yes');
      await old.server.clock.advance(1000);
    }
    // A file that waits for its first rewrite has not all data.
    const appendonly = aof.state === 'on' ? 'yes' : 'no';
    if (appendonly === 'no' && !(await ask(old, 'SAVE'))) return;
    await closeWithoutLeaks(old.server);
    const config = { appendonly, dir, replicaof: replicaof || 'no one' };
    const next = await this.startServer(false, config);
    this.running[this.running.indexOf(old)] = next;
    for (const holders of this.safe.values()) if (holders.delete(old)) holders.add(next);
    if (!isPrimary) return;
    this.primaryIs(next, this.kept);
    await this.followPrimary();
  }

  private async interrupt(replica: Running, afterBytes: number): Promise<void> {
    const { primary } = this;
    if (!replica.server.engine.context.isReplica) return;
    const { clock, network } = primary.server;
    network.cut(primary.server, replica.server, { afterBytes, oneWay: true });
    await ask(replica, 'DEBUG', 'CHANGE-REPL-ID');
    await ask(replica, 'CLIENT', 'KILL', 'TYPE', 'primary');
    await clock.advance(50);
    await ask(primary, 'CLIENT', 'KILL', 'TYPE', 'replica');
    network.heal();
  }

  /** What must hold at any time. */
  check(): void {
    for (const [i, { server }] of this.running.entries()) {
      readEachKey(server.engine);
      for (const other of this.running.slice(i + 1)) {
        const difference = differenceOf(server.engine.replication, other.server.engine.replication);
        if (difference !== null) this.faults.push(difference);
      }
    }
  }

  /** Once the network is whole again, all servers agree. */
  async settle(): Promise<void> {
    const { primary } = this;
    const { clock, network } = primary.server;
    network.heal();
    for (const { callers } of this.running)
      for (const { connection } of callers) connection.close();
    // A server that loads data takes no settings, and no other primary.
    for (let i = 0; i < 2; i++) {
      for (const one of this.running) {
        await ask(one, 'CONFIG', 'SET', 'maxmemory', 0, 'min-replicas-to-write', 0);
      }
      await this.followPrimary();
      await clock.advance(2 * REPL_TIMEOUT_SECONDS * 1000);
    }
    this.check();
    const wanted = await stateOf(primary);
    for (const [i, one] of this.running.entries()) {
      const state = await stateOf(one);
      if (state !== wanted) this.faults.push(`Server ${i} has ${state}, the primary ${wanted}`);
    }
    for (const [i, one] of this.running.entries()) {
      if (!one.server.engine.context.config.values.appendonly) continue;
      await ask(one, 'DEBUG', 'LOADAOF');
      const state = await stateOf(one);
      if (state !== wanted)
        this.faults.push(`The files of server ${i} have ${state}, not ${wanted}`);
    }
    const marks = [...this.marksOf(primary)].sort().join();
    if (marks !== [...this.kept].sort().join()) {
      this.faults.push(`The primary has the marks ${marks}, not ${[...this.kept].sort().join()}`);
    }
  }

  async close(): Promise<void> {
    for (const { server } of this.running) await closeWithoutLeaks(server);
    rmSync(this.folder, { recursive: true });
  }
}

function newCaller(server: ValkeyServer): Caller {
  return { connection: server.client(), isWaiting: false };
}

function hasMark({ server }: Running, name: string): boolean {
  const { context } = server.engine;
  if (context.dataset.isLoading) return false;
  const bytes = Buffer.from(name);
  return context.keyspace.databases[MARKS_DATABASE]?.peek(bytes, 0, bytes.length) !== NONE;
}

async function stateOf({ server }: Running): Promise<string> {
  const { ids, offset } = server.engine.replication;
  const digest = await server.call('DEBUG', 'DIGEST').catch(String);
  return `${digest} at ${ids.id}:${offset}`;
}

/** Runs a command that may be refused: while data is loaded, or without enough replicas. @returns Whether it ran. */
async function ask({ server }: Running, ...words: readonly (string | number)[]): Promise<boolean> {
  return server.call(...words).then(
    () => true,
    () => false,
  );
}
