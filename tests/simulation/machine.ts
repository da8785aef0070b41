/** A machine with its folder, clock and address, and the server process that runs on it, if one does. */

import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { connectAs, LocalConnection } from '../../in-process/local-connection.js';
import type { LocalNetwork } from '../../in-process/network/local-network.js';
import { ServerNetwork } from '../../in-process/network/server-network.js';
import type { Random } from '../../runtime/random.js';
import { traceOf } from '../../runtime/thrown.js';
import { CommandTable } from '../../server/command-table/table.js';
import { COMMANDS } from '../../server/commands/index.js';
import { Config } from '../../server/config/config.js';
import { BUILT_IN_MODULES } from '../../server/config/module-names.js';
import { SystemNetwork } from '../../server/context/network.js';
import { builtInModule } from '../../server/modules/code.js';
import { Server, type ServerParts } from '../../server/server.js';
import { Tls } from '../../server/tls/tls.js';
import { type Contents, contentsOf } from '../helpers/contents.js';
import { simulateFullHeap } from '../helpers/full-heap.js';
import { SkewedClock, Timeline } from './clock.js';
import { SimulatedDisk } from './disk.js';
import type { DRAWN } from './settings.js';

export const PORT = 6379;
export const BUS_PORT = 16_379;
export const TABLE = new CommandTable(COMMANDS);
const SILENT = { debug() {}, verbose() {}, notice() {}, warning() {} };
const DAY_MS = 86_400_000;
/** Lines of the log that mean a fault, unless it was injected. */
const ALARMING =
  /^(Unexpected error|== CRITICAL|Cannot save the DB|Cannot write the AOF|A step of)/;

const VIOLATION = 'Invariant violated';

/** The old owner takes writes again, although the new one may have taken over. */
const TIMED_OUT = /^(Manual failover timed out|Write loss risk)/;

/** What a machine needs of the world. */
export interface Site {
  readonly random: Random;
  readonly timeline: Timeline;
  readonly network: LocalNetwork;
  readonly folder: string;
  readonly hasModules: boolean;
  readonly hasFullHeaps: boolean;
  /** The settings that are drawn at random. */
  readonly drawn: typeof DRAWN;
  note(line: string): void;
  fault(text: string): void;
  mayLose(reason: string): void;
  /** A snapshot of these contents begins. */
  snapshotBegan(server: Server): void;
  exited(machine: Machine, code: number): void;
}

function configOf(settings: Readonly<Record<string, string>>): Config {
  const config = new Config();
  for (const [name, value] of Object.entries(settings)) {
    if (name.includes('.')) config.moduleSettings.set(name, [value]);
    else config.override(name, value);
  }
  return config;
}

function loadModules({ context, modules }: Server): void {
  for (const path of BUILT_IN_MODULES) {
    modules.load({ module: builtInModule(path), path, args: [] }, context.config.moduleSettings);
  }
}

export class Machine {
  readonly name: string;
  readonly folder: string;
  readonly clock: SkewedClock;
  /** What valkey.conf says. It follows the running server, as by CONFIG REWRITE. */
  settings: Record<string, string>;
  server: Server | null = null;
  disk: SimulatedDisk;
  /** Whether the server has loaded its files. */
  isReady = false;
  /** Whether an allocation was made to fail in this process. */
  hasLackedMemory = false;
  /** Whether it was killed before it had rewritten an AOF that missed a change. Later requests in that file may fail. */
  hadGapInAof = false;
  /** What this replica lacks that its primary has, so that it may fail to follow; null if nothing. */
  handicap: 'command' | 'modules' | 'databases' | null = null;
  /** Whether it had only a part of its data when the last steps of the shutdown began, so that nothing was saved. */
  wasLoadingAtStop = false;
  private readonly site: Site;
  private readonly network: ServerNetwork;
  protected closing: Promise<void> = Promise.resolve();

  constructor(site: Site, name: string, settings: Record<string, string>, skewMs: number) {
    this.site = site;
    this.name = name;
    this.folder = join(site.folder, name);
    mkdirSync(this.folder);
    this.settings = { ...settings, dir: this.folder };
    this.clock = new SkewedClock(site.timeline, skewMs);
    const config = new Config();
    const system = new SystemNetwork(new Tls(config, this.clock, SILENT), config.values);
    this.network = new ServerNetwork(site.network, site.network.join(), system);
    this.network.member.server = this;
  }

  get host(): string {
    return this.network.member.ownHost;
  }

  get isReplica(): boolean {
    return this.server?.context.isReplica ?? (this.settings.replicaof ?? 'no one') !== 'no one';
  }

  /** Starts the process as the program does: it listens, and some time later begins to load. */
  async start(): Promise<void> {
    await this.closing;
    const { site } = this;
    const log = (line: string) => {
      if (this.server !== server) return;
      site.note(`${this.name}: ${line.slice(0, 600)}`);
      if (TIMED_OUT.test(line)) site.mayLose('a handover has timed out');
      const isInjected = this.hasLackedMemory && /injected|OOM|internal error|EXECABORT/.test(line);
      const mayFail = this.handicap !== null || (this.hadGapInAof && line.includes('AOF-loading'));
      const isExpected = mayFail && line.startsWith('== CRITICAL');
      if ((ALARMING.test(line) && !isInjected && !isExpected) || line.includes(VIOLATION))
        site.fault(`${this.name} logs: ${line}`);
    };
    this.disk = new SimulatedDisk(site.timeline, site.random);
    const server = new Server({
      ...this.setup(),
      clock: this.clock,
      network: this.network,
      log: { ...SILENT, notice: log, warning: log },
      seed: site.random.uint32(),
      process: {
        exit: (code) => this.server === server && site.exited(this, code),
        roleChanged() {},
      },
    });
    this.server = server;
    server.context.keyspace.checksMemos = true;
    if (site.hasModules && this.handicap !== 'modules') loadModules(server);
    if (site.hasFullHeaps) {
      const { random } = site;
      const strikes = ({ isWrite }) => isWrite && random.int(4) === 0;
      simulateFullHeap(server, { random, strikes, fault: (text) => site.fault(text) });
    }
    this.hasLackedMemory = false;
    this.network.member.engine = server;
    const { facts } = server.rdbSave;
    server.rdbSave.facts = (isAofBase, ...rest) => {
      if (!isAofBase) site.snapshotBegan(server);
      return facts.call(server.rdbSave, isAofBase, ...rest);
    };
    const { beforeShutdown } = server.aof;
    server.aof.beforeShutdown = (options) => {
      const { isAsyncLoading, isDropped, isLoading } = server.context.dataset;
      this.wasLoadingAtStop = isLoading || isAsyncLoading || isDropped;
      return beforeShutdown.call(server.aof, options);
    };
    server.listener.bind({ host: this.host, port: PORT, isSecure: false });
    site.timeline.after(site.random.int(4) === 0 ? site.random.int(100) : 0, () => {
      if (this.server !== server) return;
      this.load(server).catch((error) => {
        if (this.server !== server) return;
        if (this.disk.hasFailed) site.exited(this, 1);
        else site.fault(`${this.name} does not start: ${traceOf(error)}`);
      });
    });
  }

  protected setup(): Pick<ServerParts, 'commands' | 'config' | 'disk'> {
    const config = configOf({
      ...this.settings,
      ...(this.handicap === 'databases' && { databases: '2' }),
    });
    return { commands: TABLE.copy(), config, disk: this.disk };
  }

  protected async load(server: Server): Promise<void> {
    const { cluster, lifecycle, primaryLink } = server;
    cluster?.load();
    await lifecycle.startFromDisk();
    if (this.server !== server) return;
    this.isReady = true;
    if (cluster === null) return primaryLink.start();
    cluster.start(() => ({ tcp: PORT, tls: 0 }));
    cluster.bus.listen({ host: this.host, port: BUS_PORT });
  }

  /** The process ends here and now. */
  kill(cutsPower = false): void {
    const { server } = this;
    if (server === null) return;
    const { config } = server.context;
    for (const name of Object.keys(this.site.drawn)) {
      if (this.handicap !== 'modules' || !name.includes('.'))
        this.settings[name] = config.text(name);
    }
    if (server.cluster === null) this.settings.replicaof = config.values.replicaof || 'no one';
    this.server = null;
    this.isReady = false;
    this.disk.end(cutsPower);
    server.context.disk.unlockAll();
    // Nothing more leaves it. It may be in the middle of a command.
    server.lifecycle.beforeReply = () => false;
    this.closing = Promise.resolve().then(() => server.close());
  }

  /** The machine is replaced by one with an empty disk. */
  async wipe(): Promise<void> {
    this.kill();
    await this.closing;
    rmSync(this.folder, { recursive: true });
    mkdirSync(this.folder);
  }

  connect(): LocalConnection {
    const user = this.server.acl.users.get('default');
    return new LocalConnection(this.server, (server, transport) =>
      connectAs(user, server, transport),
    );
  }

  /** Sends requests over a new connection. Resolves to the last reply, or to its error. */
  async send(...requests: readonly (readonly (string | number)[])[]): Promise<unknown> {
    if (this.server === null) return new Error('Connection refused');
    const connection = this.connect();
    const replies = requests.map((words) =>
      connection
        .call(...words.map((word) => Buffer.from(`${word}`, 'latin1')))
        .catch((error) => error),
    );
    const reply = (await Promise.all(replies)).at(-1);
    connection.close();
    return reply;
  }

  /** What another server finds in a copy of the files, a day later and with other limits; null without such files. */
  async readFiles(kind: 'aof' | 'rdb'): Promise<Contents | null> {
    const name = kind === 'aof' ? 'appendonlydir' : 'dump.rdb';
    if (!existsSync(join(this.folder, name))) return null;
    const dir = join(this.site.folder, 'copy');
    rmSync(dir, { recursive: true, force: true });
    cpSync(join(this.folder, name), join(dir, name), { recursive: true });
    const timeline = new Timeline();
    const warnings: string[] = [];
    const server = new Server({
      // As a replica it keeps what has expired.
      config: configOf({
        dir,
        databases: '4',
        save: '',
        appendonly: kind === 'aof' ? 'yes' : 'no',
        replicaof: '127.1.255.255 1',
        maxmemory: '1',
        ...(this.settings['cluster-enabled'] && {
          'cluster-enabled': 'yes',
          'cluster-databases': '4',
        }),
      }),
      clock: new SkewedClock(timeline, DAY_MS),
      disk: new SimulatedDisk(timeline, this.site.random),
      log: { ...SILENT, warning: (line) => warnings.push(line) },
      seed: 1,
      commands: TABLE.copy(),
    });
    if (this.site.hasModules) loadModules(server);
    try {
      await server.lifecycle.startFromDisk();
      if (warnings.some((line) => ALARMING.test(line))) throw new Error('a request failed');
      return contentsOf(server);
    } catch (error) {
      this.site.fault(`The ${kind} of ${this.name} cannot be loaded: ${error} ${warnings}`);
      return null;
    } finally {
      await server.close();
    }
  }
}
