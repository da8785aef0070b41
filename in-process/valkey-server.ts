/** The package's main class: a server inside this process. */

import type * as Api from '../api/index.js';
import type {
  ClientOptions,
  CloseOptions,
  CommandDefinition,
  CommandFunction,
  DataOptions,
  OpenConsole,
  PlainData,
  ReportOptions,
  ResetOptions,
  RestAccess,
  RestartOptions,
  ServerEvents,
  Stopped,
  SyncOptions,
} from '../api/index.js';
import type { Database } from '../datatypes/keyspace/database.js';
import { byteString } from '../protocol/bytes/bytes.js';
import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import type { ReplyValue } from '../protocol/reply-decoder.js';
import type { RequestArgument } from '../protocol/request-writer.js';
import {
  type Address,
  addressKey,
  DEFAULT_PORT,
  isHttpUrl,
  readAddress,
} from '../redirect/address.js';
import { connectError } from '../redirect/connect-error.js';
import {
  A_DURATION,
  A_FUNCTION,
  A_STRING,
  check,
  checkOptions,
  oneOf,
  type Requirement,
  TRUE_OR_FALSE,
  wholeNumber,
} from '../runtime/checks.js';
import type { Clock } from '../runtime/clock.js';
import { ownError, withOwnErrors } from '../runtime/own-error.js';
import { DEFAULT_USER } from '../server/acl/user.js';
import type { ParameterName } from '../server/config/parameters/table.js';
import type { Server } from '../server/server.js';
import type { StartupPlan } from '../server/startup/plan.js';
import type { Checkpoint } from './checkpoint.js';
import { CommandHistory } from './command-history.js';
import { addRow, leaveAddress } from './connection/claimed-addresses.js';
import { EngineStream } from './connection/engine-stream.js';
import { defineCommand } from './define-command.js';
import { withData } from './direct-access.js';
import { dump } from './dump.js';
import type { EngineRun } from './engine-run.js';
import type { Faults } from './faults.js';
import { hasStoredData, InitialData } from './initial-data.js';
import { Interception } from './interception.js';
import { Lifetime, type LifetimeSetup } from './lifetime.js';
import { load } from './load.js';
import { connectAs, LocalConnection } from './local-connection.js';
import type { LocalNetwork } from './network/local-network.js';
import { Ports } from './ports.js';
import { followFromStart, inSync, resync } from './replica.js';
import type { Recorder } from './report/recorder.js';
import type { Reported } from './report/recording.js';
import { writeReport } from './report/report.js';
import { type InitialState, RESET_OPTIONS } from './reset.js';
import { restore } from './restore.js';
import { Snapshot } from './snapshot.js';
import { TestConsole } from './test-console.js';
import type { Warnings } from './warnings.js';
import { WebPorts } from './web-ports.js';

/** What a server is made from. */
export interface ServerSetup<C extends Clock = Clock> extends LifetimeSetup {
  readonly clock: C;
  readonly addresses?: string | readonly string[] | undefined;
  readonly data?: PlainData | undefined;
  readonly recordCommands?: boolean | undefined;
  readonly replicaOf?: ValkeyServer | undefined;
}

export class ValkeyServer<C extends Clock = Clock> implements Api.ValkeyServer<C> {
  readonly clock: C;
  readonly network: LocalNetwork;
  readonly setup: ServerSetup<C>;
  readonly ports = new Ports(this);
  readonly web: WebPorts = new WebPorts(this);
  readonly lifetime: Lifetime;
  /** Null until it is first used. */
  installed: Interception | null = null;
  /** Whether its first startup has found data, in place of the `data` option. */
  hadStoredData = false;
  private readonly initialData = new InitialData();
  private readonly customCommands: [CommandDefinition, CommandFunction][] = [];

  constructor(setup: ServerSetup<C>) {
    this.clock = setup.clock;
    this.network = setup.network;
    this.setup = setup;
    this.lifetime = new Lifetime(this, setup);
  }

  get run(): EngineRun {
    return this.lifetime.run;
  }

  get plan(): StartupPlan {
    return this.setup.plan;
  }

  get warnings(): Warnings {
    return this.lifetime.warnings;
  }

  get stopped(): Promise<Stopped> {
    return this.run.stopped;
  }

  /** The engine, for tools and tests that need its internals. A restart replaces it. */
  get engine(): Server {
    return this.run.engine;
  }

  get isClosed(): boolean {
    return this.engine.clients.isClosed;
  }

  /** Whether the server is closed, and not about to restart. */
  get isDown(): boolean {
    return this.isClosed && this.lifetime.pendingRestarts === 0;
  }

  /** The servers of its network, closed ones and itself among them. */
  get neighbours(): readonly ValkeyServer[] {
    return this.network.servers as readonly ValkeyServer[];
  }

  /**
   * Loads data and listens. Unless there are files to load, both are done before this function returns. If it fails,
   * the server is closed.
   */
  async begin(): Promise<void> {
    const { addresses = [], data, recordCommands, replicaOf } = this.setup;
    try {
      this.listenAt(...[addresses].flat());
      await this.lifetime.begin(() => {
        this.hadStoredData = this.lifetime.hasFiles && hasStoredData(this.engine);
        if (!this.hadStoredData) this.loadInitial(data);
        if (recordCommands) this.commands.clear();
      });
      if (replicaOf === undefined) return;
      if (replicaOf.isClosed) throw new Error('Cannot start a replica: the primary is closed');
      followFromStart(this, replicaOf);
      await this.inSync();
      await Promise.all(this.neighbours.map((other) => other.discover()));
    } catch (error) {
      await this.abandon();
      throw ownError(error);
    }
  }

  /** Stores the `data` option. */
  loadInitial(data: PlainData | undefined): void {
    if (data === undefined) return;
    this.initialData.store(this.engine, this.run.internalClient, data, this.lifetime.hasFiles);
  }

  /** Closes a server whose start has failed. No reset brings it back. */
  async abandon(): Promise<void> {
    this.lifetime.member.server = null;
    await this.close({ save: false });
  }

  /** Resolves when the server knows of the others in its network. Only a Sentinel has to. */
  async discover(): Promise<void> {}

  call(...args: readonly RequestArgument[]): Promise<ReplyValue> {
    return this.run.testConnection.call(args);
  }

  client(options: ClientOptions = {}): Api.LocalConnection {
    checkOptions('connect', options, { user: A_STRING });
    const name = byteString(options.user ?? DEFAULT_USER);
    const user = this.engine.acl.users.get(name);
    if (user === undefined)
      throw new RangeError(`Cannot connect: there is no user '${options.user}'`);
    return new LocalConnection(this.engine, (engine, transport) =>
      connectAs(user, engine, transport),
    );
  }

  connect(): EngineStream {
    const address = { host: LOOPBACK_ADDRESS, port: this.port || DEFAULT_PORT };
    return new EngineStream(this.engine, this.refusalAt(address));
  }

  listenAt(...addresses: readonly string[]): void {
    const plain = addresses.filter((one) => !isHttpUrl(one)).map(readAddress);
    const web = addresses.filter(isHttpUrl).map(readAddress);
    const refuse = (why: string) => new TypeError(`Cannot serve REST at ${web[0]?.host}: ${why}`);
    if (web.length > 0 && this.setup.rest === undefined) {
      const isAlone = this.engine.cluster === null && this.engine.sentinel === null;
      throw refuse(isAlone ? 'the option rest is not set' : 'only a server of createServer has it');
    }
    // The `fetch` of Bun and Deno has sockets of its own, and would reach the real host.
    if (web.length > 0 && (process.versions.bun ?? process.versions.deno))
      throw refuse('only Node can redirect fetch. Give the client server.rest');
    this.ports.claim(plain);
    this.web.restAddresses.add(web);
  }

  leaveAddresses(): void {
    const left = [...this.ports.leaveClaims(), ...this.web.restAddresses.leave()];
    for (const address of left) leaveAddress(address);
  }

  refusalAt(address: Address): Error | null {
    if (this.isClosed || this.lifetime.isRestarting) return connectError('ECONNREFUSED', address);
    return this.installed?.faults.refusalAt(address) ?? null;
  }

  get port(): number {
    return this.ports.portFor(false);
  }

  get tlsPort(): number {
    return this.ports.portFor(true);
  }

  /** Whether the other servers of its network find it at this address, or did before it closed. */
  isAt(address: Address): boolean {
    return this.ports.bound.some((one) => addressKey(one) === addressKey(address));
  }

  listen(port = 0): void {
    const wanted = this.ports.wanted({ port, tls: this.setup.tls }, this.lifetime.member.ownHost);
    withOwnErrors(() => this.ports.openNow(wanted));
  }

  async inSync(options: SyncOptions = {}): Promise<void> {
    checkOptions('wait for the replica', options, { timeoutMs: A_DURATION });
    await inSync(this, options.timeoutMs);
  }

  get url(): string {
    if (this.port === 0) {
      throw new Error('Cannot give a URL: the server was made with listen: false');
    }
    return this.urlOf('redis', this.port);
  }

  get tlsUrl(): string {
    if (this.tlsPort === 0) throw new Error('Cannot give a URL: the server has no TLS port');
    return this.urlOf('rediss', this.tlsPort);
  }

  get rest(): RestAccess {
    const { rest } = this.setup;
    if (rest === undefined) throw new Error('Cannot give a REST URL: the option rest is not set');
    if (this.web.restPort === 0)
      throw new Error('Cannot give a REST URL: the server does not listen yet');
    return { url: `http://${LOOPBACK_ADDRESS}:${this.web.restPort}`, token: rest.token };
  }

  private urlOf(scheme: string, port: number): string {
    const password = this.engine.context.config.path('requirepass');
    const login = password === '' ? '' : `:${encodeURIComponent(password)}@`;
    return `${scheme}://${login}${LOOPBACK_ADDRESS}:${port}`;
  }

  reset(options: ResetOptions = {}): void {
    checkOptions('reset the server', options, RESET_OPTIONS);
    this.resetTo(undefined, options);
  }

  /** As `reset`, but to a checkpoint if there is one. */
  resetTo(checkpoint: Checkpoint | undefined, options: ResetOptions = {}): void {
    const { data, replicaOf } = this.setup;
    this.network.heal();
    if (this.engine.context.isReplica) this.engine.primaryLink.promote();
    this.resetState(options, { checkpoint, fill: () => this.loadInitial(data) });
    if (replicaOf !== undefined) followFromStart(this, replicaOf);
  }

  /** Resets all but the server's role. */
  resetState(options: ResetOptions, state: Partial<InitialState> = {}): void {
    const restoreReplication = this.saveSettings(['replicaof', ...LOGIN]);
    this.installed?.faults.clear();
    this.run.reset(state, options);
    if (this.engine.cluster !== null || state.checkpoint !== undefined) restoreReplication();
    this.installed?.history?.clear();
    this.installed?.recorder?.clear();
  }

  async restart(options: RestartOptions = {}): Promise<void> {
    checkOptions('restart the server', options, { keepData: TRUE_OR_FALSE });
    await this.lifetime.restart(options.keepData === false ? 'none' : 'all');
  }

  equip(engine: Server): void {
    for (const command of this.customCommands) defineCommand(engine, ...command);
    this.installed?.attach(engine);
  }

  /** Called when the engine has stopped. Returns what gives the next engine the same role. */
  saveRole(): () => void {
    const restore = this.saveSettings(['replicaof', ...LOGIN]);
    return () => {
      restore();
      this.engine.primaryLink.start();
    };
  }

  /** Returns what gives the next engine the credentials for its primary. */
  protected saveLogin(): () => void {
    return this.saveSettings(LOGIN);
  }

  private saveSettings(names: readonly ParameterName[]): () => void {
    const { config } = this.engine.context;
    const texts = names.map((name) => config.text(name) || (name === 'replicaof' ? 'no one' : ''));
    return () => {
      for (const [i, name] of names.entries()) {
        this.engine.context.config.override(name, texts[i] ?? '');
      }
    };
  }

  /** Resolves when a server that has restarted is back in its topology. */
  rejoin(): Promise<void> {
    return resync(this, this.neighbours);
  }

  snapshot(): Snapshot {
    return Snapshot.take(this.engine);
  }

  restore(snapshot: Snapshot): void {
    check('restore data', 'it', A_SNAPSHOT, snapshot);
    restore(this.engine, snapshot, { expiry: 'dates', client: this.run.internalClient });
  }

  load(data: PlainData, options: DataOptions = {}): void {
    checkOptions('load data', options, { db: this.databaseNumber });
    const client = this.run.internalClient;
    client.select(options.db ?? 0);
    try {
      load(client, data);
    } finally {
      client.select(0);
    }
  }

  dump(options: Api.DumpOptions = {}): PlainData {
    checkOptions('dump data', options, { db: this.databaseNumber, match: A_STRING });
    const { engine, internalClient } = this.run;
    const database = engine.context.keyspace.databases[options.db ?? 0] as Database;
    return withData(engine, () => dump(internalClient, database, options.match ?? '*'));
  }

  get commands(): CommandHistory {
    const { interception } = this;
    interception.history ??= new CommandHistory();
    interception.startRecorder();
    return interception.history;
  }

  console(): Promise<OpenConsole> {
    return TestConsole.open([this]);
  }

  report(path: string, options: ReportOptions = {}): string {
    return writeReport(path, [this.reported('')], options);
  }

  /** Records for a report, without the history of `commands`. */
  startRecorder(): Recorder {
    return this.interception.startRecorder();
  }

  /** @param node - Its name among several servers. */
  reported(node: string): Reported {
    const { engine } = this;
    return {
      node,
      engine,
      plan: this.plan,
      recorder: this.installed?.recorder ?? null,
      client: engine.sentinel ? null : this.run.internalClient,
    };
  }

  get faults(): Faults {
    return this.interception.faults;
  }

  on<E extends keyof ServerEvents>(event: E, listener: (fact: ServerEvents[E][0]) => void): this {
    checkListenerArguments(event, listener);
    this.interception.events.on<keyof ServerEvents>(event, listener as Listener);
    return this;
  }

  off<E extends keyof ServerEvents>(event: E, listener: (fact: ServerEvents[E][0]) => void): this {
    checkListenerArguments(event, listener);
    this.interception.events.off<keyof ServerEvents>(event, listener as Listener);
    return this;
  }

  defineCommand(definition: CommandDefinition, answer: CommandFunction): void {
    defineCommand(this.engine, definition, answer);
    this.customCommands.push([definition, answer]);
  }

  /** Installs the interception of requests when it is first used; until then, requests are not slowed down. */
  private get interception(): Interception {
    if (this.installed === null) {
      this.installed = new Interception(this.engine, this.network, (address) =>
        addRow({ kind: 'claim', address, owner: this, target: () => ({ server: this }) }),
      );
    }
    return this.installed;
  }

  private get databaseNumber(): Requirement {
    return wholeNumber(0, this.engine.context.keyspace.databases.length - 1);
  }

  close(options: CloseOptions = {}): Promise<void> {
    return this.lifetime.close(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** The parameters with which a replica logs in. */
const LOGIN = ['primaryuser', 'primaryauth'] as const;

const A_SNAPSHOT: Requirement = {
  what: 'what snapshot() gave',
  fits: (value) => value instanceof Snapshot,
};
const AN_EVENT = oneOf('command', 'client', 'disconnect');

function checkListenerArguments(event: unknown, listener: unknown): void {
  check('listen', 'the event', AN_EVENT, event);
  check('listen', 'the listener', A_FUNCTION, listener);
}

type Listener = (fact: ServerEvents[keyof ServerEvents][0]) => void;
