/** What happens to a world. No step waits for the end of what it begins, so all of them also happen during each other. */
import { OutOfMemoryError } from '../../datatypes/store/page-reserve.js';
import { COMMANDS } from '../../server/commands/index.js';
import { peek } from '../helpers/contents.js';
import { oneOf } from '../helpers/one-of.js';
import { LEDGER_DATABASE, LEDGER_KEYS } from './ledger.js';
import { type Machine, PORT } from './machine.js';
import { DATABASES, Requests, TAGS, type Words, writeSpecs } from './requests.js';
import { slotOf, type World } from './world.js';

const SPECS = writeSpecs(COMMANDS);
/** Runs the requests in its arguments, each behind its length. With a first argument above 0 it is slow in between. */
const SCRIPT = `local at = 2
while at <= #ARGV do
  server.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
  for i = 1, ARGV[1] do end
end`;
const SLOW_ITERATIONS = 400_000;

/** Traffic that every run has, and how often. */
export const TRAFFIC = {
  write: 40,
  fill: 6,
  transaction: 5,
  script: 4,
  append: 12,
  probe: 3,
  wait: 22,
  restart: 4,
  heal: 1,
} as const;

/** A run has about half of these. With all at once, each would hide the faults of the others. */
export const TROUBLES = {
  save: 4,
  cancelSaves: 0.5,
  rewrite: 4,
  setting: 3,
  toggleAof: 1,
  flushAll: 0.2,
  reload: 0.5,
  slowScript: 0.5,
  migrate: 1,
  terminate: 1.5,
  kill: 1,
  cutPower: 0.3,
  disconnect: 1.5,
  fullSync: 1.5,
  stopDuringSync: 0.5,
  detour: 0.7,
  chain: 0.5,
  failover: 0.7,
  forceFailover: 0.3,
  moveSlot: 3,
  slowNetwork: 1,
  cutNetwork: 1,
  slowDisk: 1,
  failDisk: 1,
  failAllocation: 1,
  readDump: 1,
} as const;

export class Steps {
  private readonly world: World;
  private readonly requests: Requests;
  private readonly random: World['random'];
  /** The machine and database of the requests being made. */
  private target: Machine;
  private database = 0;

  constructor(world: World) {
    this.world = world;
    this.random = world.random;
    this.target = world.leader;
    // A run dwells on some groups of commands, so that they meet each other often.
    const groups = [...new Set(SPECS.map(({ group }) => group))].filter(() => this.random.int(2));
    const specs = [
      ...SPECS,
      ...[1, 2, 3].flatMap(() => SPECS.filter(({ group }) => groups.includes(group))),
    ];
    this.requests = new Requests(this.random, specs, {
      hasModules: world.hasModules,
      mixesModes: world.mixesModes,
      now: () => this.target.clock.now(),
      payload: (ofFunctions) => {
        const { server } = this.target;
        const words = ofFunctions ? ['function', 'dump'] : ['dump', this.requests.key('generic')];
        // A handicapped replica has fewer databases.
        if (server === null || this.database >= server.context.keyspace.databases.length) return '';
        return peek(server, this.database, ...words) ?? '';
      },
    });
  }

  private pick<T>(values: readonly T[]): T {
    return oneOf(this.random, values);
  }

  private get any(): Machine {
    return this.pick(this.world.machines);
  }

  private get replica(): Machine | undefined {
    const replicas = this.world.machines.filter(
      (one) => one.isReady && one.isReplica && !one.handicap,
    );
    return replicas.length === 0 ? undefined : this.pick(replicas);
  }

  private tell(
    machine: Machine,
    ...requests: readonly (readonly (string | number)[])[]
  ): Promise<unknown> {
    const shown = (word: string | number) =>
      `${word}`.length > 24 ? `${`${word}`.slice(0, 16)}#${`${word}`.length}` : word;
    const lines = requests.slice(0, 9).map((words) => words.slice(0, 24).map(shown).join(' '));
    this.world.note(`${machine.name} < ${lines.join('; ')}`);
    return machine.send(...requests);
  }

  /** Sends requests to the primary of their keys, and now and then to another machine. */
  private request(make: () => Words[]): void {
    const { requests, world } = this;
    requests.tag = world.isCluster
      ? this.pick(TAGS.slice(0, this.random.int(3) === 0 ? 6 : 2))
      : '';
    this.target = this.random.int(20) === 0 ? this.any : world.ownerOf(requests.tag);
    this.database = this.random.int(2) * this.random.int(DATABASES);
    const made = make();
    // As in Valkey, PFCOUNT caches its result in the value, also on a replica.
    if (this.target.isReplica && made.some((words) => words.includes('pfcount'))) return;
    void this.tell(this.target, ['select', this.database], ...made);
  }

  private some(): Words[] {
    return Array.from({ length: 1 + this.random.int(4) }, () => this.requests.next());
  }

  private asScript(requests: readonly Words[], iterations = 0): Words {
    const flat = requests.flatMap((words) => [`${words.length}`, ...words]);
    return ['eval', SCRIPT, '1', this.requests.key(), `${iterations}`, ...flat];
  }

  write(): void {
    this.request(() => [this.requests.next()]);
  }

  fill(): void {
    this.request(() => this.requests.fill());
  }

  transaction(): void {
    const extras = [
      ['bgsave'],
      ['bgrewriteaof'],
      ['select', '1'],
      ['config', 'set', 'appendonly', 'yes'],
    ];
    const extra = this.random.int(4) === 0 ? [this.pick(extras)] : [];
    this.request(() => [['multi'], ...this.some(), ...extra, ...this.some(), ['exec']]);
  }

  script(): void {
    this.request(() => [this.asScript(this.some())]);
  }

  slowScript(): void {
    this.request(() => [this.asScript(this.some(), SLOW_ITERATIONS)]);
  }

  /** MIGRATE stays unfinished while the target is slow, alone or within a transaction. */
  migrate(): void {
    const { network, outsider } = this.world;
    this.request(() => {
      network.delay(outsider, this.target, this.pick([0, 100, 700]), { oneWay: true });
      const key = this.requests.key('string');
      const set = ['set', key, 'moves'];
      const migrate = ['migrate', outsider.host, `${PORT}`, key, '0', '2000', 'replace'];
      return this.random.int(2)
        ? [set, migrate]
        : [['multi'], set, migrate, ...this.some(), ['exec']];
    });
    if (this.world.isCluster && this.random.int(3) === 0) void this.failover();
  }

  append(): void {
    const { world } = this;
    const key = this.pick(LEDGER_KEYS);
    const machine = world.ownerOf(key);
    void world.ledger.append(key, (number) =>
      this.tell(machine, ['select', LEDGER_DATABASE], ['rpush', key, number]),
    );
  }

  /** A server that has not loaded its files must not answer, and a replica must not claim data that it lacks. */
  probe(): void {
    this.world.audit();
    for (const machine of this.world.machines.filter(({ isReady, server }) => server && !isReady)) {
      const { server } = machine;
      void machine.send(['dbsize']).then((reply) => {
        // `isReady` is set a microtask after the load ends, and the request may fall in between.
        if (typeof reply === 'number' && machine.server === server && !machine.isReady)
          this.world.fault(`${machine.name} serves before it has loaded`);
      });
    }
  }

  wait(): Promise<void> {
    return this.world.timeline.advance(
      this.pick([0, 0, 0.3, 1, 1, 3, 10, 30, 100, 100, 400, 1100]),
    );
  }

  async restart(): Promise<void> {
    for (const machine of this.world.machines) await this.world.restart(machine);
    this.probe();
  }

  heal(): void {
    this.world.network.heal();
  }

  save(): void {
    void this.tell(
      this.any,
      this.pick([['bgsave'], ['bgsave', 'schedule'], ['save'], ['bgsave', 'cancel']]),
    );
  }

  /** Many snapshots that visit no key, and then one that must visit all. */
  async cancelSaves(): Promise<void> {
    const machine = this.any;
    const [start, cancel] = [['bgsave'], ['bgsave', 'cancel']];
    const rounds = Array.from({ length: 29 + this.random.int(4) }, () => [start, cancel]);
    rounds.splice(this.random.int(rounds.length), 0, [['save']]);
    if (machine.server === null) return;
    this.world.snapshotBegan(machine.server);
    this.world.notesSnapshots = false;
    void this.tell(machine, ...rounds.flat());
    this.world.notesSnapshots = true;
    void this.tell(machine, start);
    await this.world.timeline.advance(300);
    await this.world.checkDump(machine);
  }

  rewrite(): void {
    void this.tell(this.any, ['bgrewriteaof']);
  }

  setting(): void {
    this.world.changeSetting(this.any);
  }

  toggleAof(): void {
    void this.tell(this.any, ['config', 'set', 'appendonly', this.pick(['yes', 'yes', 'no'])]);
  }

  flushAll(): void {
    this.world.mayLose('FLUSHALL');
    const machine = this.any;
    void this.tell(machine, ['flushall', this.pick(['sync', 'async'])]);
  }

  reload(): void {
    void this.tell(this.any, ['debug', 'reload']);
  }

  terminate(machine = this.any): void {
    const { server } = machine;
    if (server === null) return;
    this.world.note(`${machine.name} gets SIGTERM`);
    if (this.random.int(2)) server.context.shutdown.schedule(new Set());
    else void this.tell(machine, ['shutdown']);
    if (this.random.int(6) > 0) return;
    this.world.timeline.after(
      this.random.int(100),
      () => void this.tell(machine, ['shutdown', 'abort']),
    );
  }

  kill(cutsPower = false): void {
    const machine = this.any;
    if (machine.server === null) return;
    this.world.note(`${machine.name} ${cutsPower ? 'loses power' : 'is killed'}`);
    this.world.kill(machine, cutsPower);
  }

  cutPower(): void {
    this.kill(true);
  }

  disconnect(): void {
    void this.tell(this.any, ['client', 'kill', 'type', this.pick(['replica', 'primary'])]);
  }

  fullSync(replica = this.replica): void {
    if (replica)
      void this.tell(replica, ['debug', 'change-repl-id'], ['client', 'kill', 'type', 'primary']);
  }

  async stopDuringSync(): Promise<void> {
    const { replica } = this;
    if (replica === undefined) return;
    this.fullSync(replica);
    await this.wait();
    this.terminate(replica);
  }

  /** A replica turns to a server with another history, and back, perhaps before it has got anything. */
  async detour(): Promise<void> {
    const { replica, world } = this;
    if (replica === undefined || world.isCluster) return;
    world.hasStrayed = true;
    void this.tell(replica, ['replicaof', world.outsider.host, PORT]);
    await this.wait();
    await this.wait();
    void this.tell(replica, ['replicaof', world.leader.host, PORT]);
  }

  chain(): void {
    const [one, other] = [this.replica, this.replica];
    if (one === other || this.world.isCluster) return;
    this.world.hasStrayed = true;
    void this.tell(one, ['replicaof', other.host, PORT]);
  }

  /** A replica loses a command, or is replaced by one without modules or with fewer databases. */
  async handicap(): Promise<void> {
    const { replica, world } = this;
    if (replica === undefined) return;
    const handicap = this.pick(['command', world.hasModules ? 'modules' : 'databases'] as const);
    if (world.isCluster || handicap === 'command') {
      replica.handicap = 'command';
      replica.server.commands.rename(this.pick(['rpush', 'hset', 'sadd', 'zadd']), '');
    } else {
      await replica.wipe();
      replica.handicap = handicap;
    }
    world.note(`${replica.name} lacks: ${replica.handicap}`);
  }

  /** A failover that loses nothing. */
  async failover(): Promise<void> {
    const { replica, world } = this;
    if (replica === undefined) return;
    if (world.isCluster) return void this.tell(replica, ['cluster', 'failover']);
    const { leader } = world;
    void this.tell(leader, ['failover', 'to', replica.host, PORT, 'timeout', 500]);
    for (let i = 0; i < 20 && leader.server?.failover.state !== 'no-failover'; i++) {
      this.append();
      await world.timeline.advance(100);
    }
    if (leader.server?.failover.state !== 'no-failover') {
      world.mayLose('a failover is aborted halfway');
      void this.tell(leader, ['failover', 'abort']);
    }
    if (leader.isReplica && !replica.isReplica) world.leader = replica;
  }

  forceFailover(): void {
    const { replica, world } = this;
    if (replica === undefined) return;
    world.mayLose('a forced failover');
    if (world.isCluster)
      return void this.tell(replica, ['cluster', 'failover', this.pick(['force', 'takeover'])]);
    void this.tell(replica, ['replicaof', 'no', 'one']);
    const demotion = ['replicaof', replica.host, `${PORT}`];
    if (this.random.int(2)) this.request(() => [['multi'], ...this.some(), demotion, ['exec']]);
    world.leader = replica;
  }

  moveSlot(): void {
    const { world } = this;
    if (!world.isCluster) return;
    const tag = this.pick(TAGS);
    const source = world.ownerOf(tag);
    const target = world.machines.find((one) => one !== source && one.isReady && !one.isReplica);
    if (target === undefined) return;
    const { id } = target.server.cluster.state.myself;
    const move = ['cluster', 'migrateslots', 'slotsrange', slotOf(tag), slotOf(tag), 'node', id];
    void this.tell(source, this.random.int(8) === 0 ? ['cluster', 'cancelslotmigrations'] : move);
  }

  slowNetwork(): void {
    const [from, to] = [this.any, this.any];
    const ms = this.pick([1, 20, 200]);
    this.world.note(`${from.name} to ${to.name} takes ${ms} ms`);
    if (from !== to) this.world.network.delay(from, to, ms, { oneWay: true });
  }

  cutNetwork(): void {
    const [from, to] = [this.any, this.any];
    if (from === to) return;
    const afterBytes = this.random.int(this.pick([1, 400, 20_000]));
    this.world.note(`${from.name} to ${to.name} is cut after ${afterBytes} bytes`);
    // A node that does not hear that its slots are gone accepts writes that will be dropped.
    if (this.world.isCluster) this.world.mayLose('a partition');
    this.world.network.cut(from, to, { afterBytes, oneWay: this.random.int(2) === 0 });
  }

  slowDisk(): void {
    const { disk } = this.any;
    disk.latencyMs = this.pick([0, 20, 300]);
  }

  failDisk(): void {
    const machine = this.any;
    const [calls, count] = [this.random.int(12), this.pick([1, 1, 3, 30])];
    this.world.note(`${machine.name}: after ${calls} calls the disk fails ${count} times`);
    machine.disk.fail(calls, count);
  }

  /** One of the next allocations fails: in a command, its propagation, the AOF buffer, the backlog or a snapshot. */
  failAllocation(): void {
    const machine = this.any;
    if (!machine.isReady) return;
    const { aof, context, replication } = machine.server;
    const [object, method] = this.pick([
      [context.keyspace.entries, 'create'],
      [context.effects.propagation, 'endRequest'],
      [aof.writer.buffer, 'beginPiece'],
      [replication.buffer, 'newBlock'],
      [context.keyspace.snapshot?.encoder, 'entry'],
    ]);
    if (!object || Object.hasOwn(object, method)) return;
    const original = object[method];
    let calls = this.random.int(3);
    const disarm = () => void delete object[method];
    object[method] = (...args) => {
      if (calls-- > 0 || context.dataset.isLoading) return original.apply(object, args);
      disarm();
      machine.hasLackedMemory = true;
      this.world.note(`${machine.name}: no memory in ${method}`);
      throw new OutOfMemoryError('injected');
    };
    this.world.disarmers.push(disarm);
  }

  readDump(): Promise<void> {
    return this.world.checkDump(this.any);
  }
}
