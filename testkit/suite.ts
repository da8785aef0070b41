/** The lifecycle of one call of `useServer` or `useCluster`: see "Who owns an address" in docs/development/architecture.md. */

import type { ResetOption } from '../api/testkit.js';
import type { Checkpoint } from '../in-process/checkpoint.js';
import {
  addRow,
  claimAt,
  deleteRows,
  finishedOwners,
  guardAddresses,
} from '../in-process/connection/claimed-addresses.js';
import { EngineConnection } from '../in-process/connection/engine-connection.js';
import type { RouteTarget } from '../in-process/connection/route.js';
import { testFile } from '../in-process/connection/test-file.js';
import type { ValkeyServer } from '../in-process/index.js';
import { tell } from '../in-process/report/failures.js';
import type { Reported } from '../in-process/report/recording.js';
import { type Address, addressKey } from '../redirect/address.js';
import { addressGuard } from '../redirect/address-guard.js';
import type { ServerId } from '../redirect/routes.js';
import { check, type Requirement } from '../runtime/checks.js';
import { loopIterations } from '../runtime/event-loop.js';
import { linger } from './linger.js';
import { type Stage, type SuiteInUse, serversInUse } from './server-in-use.js';
import { prepareClock, suiteClock } from './skipping.js';
import type { SuiteSteps, TestRun } from './watchers/boundaries.js';

/** The server or cluster of a suite. */
export interface Subject {
  readonly isCluster: boolean;
  /** Empty before it is created, and after `tests.stop()`. */
  readonly servers: readonly ValkeyServer[];
  readonly isStopped: boolean;
  /** Empty while it has no servers. */
  reported(): readonly Reported[];
  /** See `SuiteInUse`. Without it, its first server stands for all. */
  serverFor?(id: ServerId): ValkeyServer | undefined;
  readonly chosenId?: ServerId | undefined;
  /** Creates it, unless it exists. */
  create(): { readonly ready: Promise<void> };
  /** Restarts what a test has closed. */
  reopen(): Promise<void>;
  checkpoints(): readonly Checkpoint[];
  /** @param checkpoints - Null for the state of the options. */
  resetTo(checkpoints: readonly Checkpoint[] | null): Promise<void>;
  /** Closes it. The next `create` makes a new one. */
  discard(): Promise<void>;
}

/** Iterations of the event loop in which a client of this process connects and sends its first commands. */
const CONNECT_ITERATIONS = 64;
/** Iterations in which a client gets a reply and sends its next command, or notices a closed connection. */
const REPLY_ITERATIONS = 8;

const A_RESET: Requirement = {
  what: "true, false or 'snapshot'",
  fits: (value) => value === true || value === false || value === 'snapshot',
  type: 'string',
};

suiteClock.skips = () => {
  const running = (serversInUse.suites as Suite[]).filter(({ stage }) => stage === 'running');
  const wishes = running.flatMap(({ skips }) => skips ?? []);
  return wishes.length === 0 ? undefined : !wishes.includes(false);
};

export class Suite implements SuiteSteps, SuiteInUse {
  stage: Stage = 'declared';
  isDeclaredEarly = false;
  sharedTopLevel: string | undefined;
  /** Whether time may jump while it runs; undefined if its clock follows any. */
  skips: boolean | undefined;
  private readonly subject: Subject;
  private mode: NonNullable<ResetOption['reset']> = true;
  private hasFixedPorts = false;
  private addresses: readonly Address[] = [];
  private readonly running = new Set<TestRun>();
  /** The last test that began while no other was running; null before the first. */
  private lastTest: TestRun | null = null;
  private checkpoints: readonly Checkpoint[] | null = null;
  private adoption: Promise<void> = Promise.resolve();
  /** The latest step of the lifecycle. Tests that begin meanwhile wait for it. */
  private busy: Promise<void> = Promise.resolve();

  constructor(subject: Subject) {
    this.subject = subject;
  }

  get isCluster(): boolean {
    return this.subject.isCluster;
  }

  get servers(): readonly ValkeyServer[] {
    return this.subject.servers;
  }

  reported(): readonly Reported[] {
    return this.subject.reported();
  }

  /** Takes the options that concern the suite, and reserves the addresses. @returns The options of the server. */
  configure<T extends { readonly port?: number }>(given: T & ResetOption): T {
    this.addresses = guardAddresses(given);
    const { reset = this.mode, ...options } = given;
    check('use a server', 'reset', A_RESET, reset);
    this.mode = reset;
    const { clock } = given as { clock?: unknown };
    this.skips = clock === undefined || clock === 'timers' ? undefined : clock === 'skip';
    // The timers that the file sets from now on must follow too.
    prepareClock(clock);
    this.hasFixedPorts = Boolean(given.port);
    this.checkpoints = null;
    this.lastTest = null;
    this.reserve();
    return { recordCommands: true, ...options } as unknown as T;
  }

  private reserve(): void {
    this.unreserve();
    for (const address of this.addresses) {
      const target = () => this.destinationAt(address);
      addRow({ kind: 'claim', address, owner: this, target, isReservation: true });
      disconnectReal(address);
    }
  }

  private unreserve(): void {
    deleteRows('claim', this);
  }

  /** A reservation leads to the server, which is created now. If it has been closed, connections are refused. */
  private destinationAt(address: Address): RouteTarget | undefined {
    void this.wake();
    const owners = addressGuard.table.at(address).map(({ owner }) => owner);
    return claimAt(
      address,
      owners.filter((owner) => !this.servers.some((one) => one === owner)),
    )?.target();
  }

  wake(): Promise<void> | null {
    return this.subject.isStopped ? null : this.subject.create().ready;
  }

  get chosenId(): ServerId | undefined {
    return this.subject.chosenId;
  }

  serverFor(id: ServerId): ValkeyServer | undefined {
    return this.subject.serverFor ? this.subject.serverFor(id) : this.servers[0];
  }

  private get isDefaultUsed(): boolean {
    return (
      (addressGuard.activePreset !== null && this.addresses.length === 0) ||
      this.servers.some(hasDefaultClient)
    );
  }

  /** @param shared - An address of this suite. Without it, the default server is meant. */
  rejectOtherFiles(shared?: Address): void {
    const isRival = ({ addresses, sharedTopLevel: file }: Suite): boolean =>
      file !== undefined &&
      file !== (this.sharedTopLevel ?? file) &&
      (shared === undefined || addresses.map(addressKey).includes(addressKey(shared)));
    const rival = others(this).find(isRival);
    if (rival === undefined) return;
    throw new Error(
      `Cannot tell which server a client is meant to reach: ${rival.sharedTopLevel} and ${this.sharedTopLevel} both have a server outside describe, and this runner applies that to all files. Call useServer inside describe, or run the files in isolation`,
    );
  }

  /** The file that has the suite is being loaded. */
  declare(): void {
    serversInUse.declare(this);
    testFile.atEnd(() => this.unreserve());
    this.adoption = serversInUse.adoptImplicit(this);
    // `enter` reports the error.
    this.adoption.catch(() => {});
  }

  /** Before the suite's first hook. */
  enter(): Promise<void> {
    return this.step(async () => {
      if (this.stage === 'ending' || this.stage === 'ended') await this.startOver();
      for (const other of others(this)) if (other.stage === 'ending') other.markEnded();
      this.stage = 'running';
      const finished = others(this).filter(({ stage }) => stage === 'ended');
      serversInUse.promote(this);
      try {
        // Their ports and files must be free, but their clients stay connected until they have been handed over.
        for (const { engine } of finished.flatMap(({ servers }) => servers)) await engine.stop();
        await this.adoption;
        await this.subject.create().ready;
        await serversInUse.adoptImplicit(this);
        await takeOver();
      } finally {
        for (const other of finished) await other.retire();
      }
    });
  }

  /** A runner may run a suite again. */
  private async startOver(): Promise<void> {
    await this.subject.discard();
    this.checkpoints = null;
    this.lastTest = null;
    finishedOwners.delete(this);
    this.reserve();
  }

  private async retire(): Promise<void> {
    this.unreserve();
    serversInUse.remove(this);
    await Promise.all(this.servers.map((server) => server.close()));
    deleteRows('vacated');
  }

  /** Before a test and its hooks. Nothing is reset while another test is running, such as its parent. */
  async startTest(test: TestRun): Promise<void> {
    addressGuard.outside?.tests?.confirm();
    for (const one of this.running) {
      const isRetried = one.id !== undefined && one.id === test.id;
      if (isRetried || one.isOver()) this.running.delete(one);
    }
    const isAlone = this.running.size === 0;
    this.running.add(test);
    this.rejectRivals();
    for (const address of this.addresses) this.rejectOtherFiles(address);
    if (this.sharedTopLevel && this.isDefaultUsed) this.rejectOtherFiles();
    await (isAlone ? this.step(() => this.prepare(test)) : this.busy);
  }

  /** A connection does not tell which of two concurrent suites it belongs to. */
  private rejectRivals(): void {
    const keys = this.addresses.map(addressKey);
    const ids = [...this.running].map(({ id }) => id);
    for (const other of others(this)) {
      const tests = [...other.running].filter((test) => test.id !== undefined && !test.isOver());
      if (tests.length === 0 || tests.some(({ id }) => ids.includes(id))) continue;
      const isDefaultUsed = [...this.servers, ...other.servers].some(hasDefaultClient);
      const shared =
        other.addresses.map(addressKey).find((key) => keys.includes(key)) ??
        (isDefaultUsed ? 'the preset or the drop-in' : undefined);
      if (shared === undefined) continue;
      throw new Error(
        `Cannot use ${shared} in two suites that run concurrently: call useServer once around both, or turn concurrency off`,
      );
    }
  }

  private async prepare(test: TestRun): Promise<void> {
    const { lastTest, mode, subject } = this;
    if (test.hasNoHooks && mode !== 'snapshot') return;
    for (const other of others(this)) if (other.stage === 'ending') await other.end();
    serversInUse.chosen = null;
    deleteRows('vacated');
    await subject.create().ready;
    if (mode !== true) await subject.reopen();
    if (mode === false) return;
    // The `beforeAll` hooks of another `describe` block may have run since the last test.
    if (lastTest === null || (mode === 'snapshot' && lastTest.group !== test.group)) {
      await loopIterations(CONNECT_ITERATIONS);
      for (const server of this.servers) server.run.survivors.findWorkers();
      if (mode === 'snapshot') this.checkpoints = subject.checkpoints();
    }
    this.lastTest = test;
    await this.reset();
  }

  private async reset(): Promise<void> {
    const hasBlocked = this.servers.some(({ engine }) => engine.blockedClients.count > 0);
    await this.subject.resetTo(this.checkpoints);
    // A reader of `$` would miss the entries that the test adds before the reader has blocked again.
    if (hasBlocked) await loopIterations(REPLY_ITERATIONS);
  }

  /** After a test and its hooks. What the next `beforeAll` hooks add to a snapshot must not include this test's data. */
  async endTest(test: TestRun): Promise<void> {
    if (!this.running.delete(test) || this.running.size > 0) return;
    if (this.mode !== 'snapshot' || test.group === undefined) return;
    await this.step(() => this.subject.create().ready.then(() => this.reset()));
  }

  /** After the last test. The suite keeps its addresses for its own hooks. */
  leave(): void {
    if (this.stage === 'running') this.stage = 'ending';
    linger(this.servers, this.hasFixedPorts);
  }

  /** After the suite's last hook. An enclosing suite, or else the preset, gets its addresses back. */
  async end(): Promise<void> {
    if (this.stage !== 'ending') return;
    this.markEnded();
    await takeOver();
  }

  private markEnded(): void {
    this.stage = 'ended';
    for (const owner of [this, ...this.servers]) finishedOwners.add(owner);
    serversInUse.promote(this);
  }

  private step(work: () => Promise<void>): Promise<void> {
    this.busy = this.busy.catch(() => {}).then(work);
    return this.busy;
  }
}

/** Code that was imported before the suite was declared may be connected to the real server. It has to reconnect. */
function disconnectReal(address: Address): void {
  const advice = 'Call it in a setup file, or add valkey-ts/register';
  addressGuard.disconnect(address, () =>
    tell(
      `closed a connection to the real ${addressKey(address)}, which was opened before useServer or useCluster. ${advice}`,
    ),
  );
}

/** Whether a client has reached the server only because it is the default one. */
function hasDefaultClient({ engine }: ValkeyServer): boolean {
  return [...engine.clients.values()].some(
    ({ transport }) => transport instanceof EngineConnection && transport.route?.()?.isDefault,
  );
}

function others(suite: Suite): Suite[] {
  return serversInUse.suites.filter((one) => one !== suite) as Suite[];
}

/** Gives the clients to the suite that has precedence now. */
async function takeOver(): Promise<void> {
  serversInUse.chosen = null;
  deleteRows('vacated');
  serversInUse.handOver();
  await loopIterations(REPLY_ITERATIONS);
}
