/**
 * Atomic slot migrations from and to this node: CLUSTER MIGRATESLOTS starts them, CLUSTER GETSLOTMIGRATIONS lists them.
 *
 * `SlotExport` and `SlotImport` each run one job. This class has what they share: the list of jobs, the timer, changes
 * of the cluster, and the write pause.
 */

import type { ClusterNode } from '../../../cluster/node.js';
import { countKeysInSlot } from '../../../datatypes/keyspace/slot-keys.js';
import type { ImportedSlots } from '../../../persistence/rdb-encoder.js';
import type { Snapshot } from '../../../persistence/snapshot.js';
import type { Request } from '../../../protocol/request.js';
import type { Clients } from '../../clients/clients.js';
import type { ClientPause } from '../../clients/pause.js';
import type { Client } from '../../clients/state/client.js';
import type { CommandEntry, CommandTable } from '../../command-table/table.js';
import type { ServerContext } from '../../context/context.js';
import type { ExpiryPolicy } from '../../keyspace/expiry-policy.js';
import type { RdbSave } from '../../persistence/rdb-save.js';
import type { ServerCluster } from '../cluster.js';
import { RequestedKeys } from '../requested-keys.js';
import { SlotExport } from './export.js';
import { SlotImport } from './import.js';
import { type JobEnd, SlotJob } from './job.js';
import { SlotRanges } from './ranges.js';

const TICK_MS = 100;
const TICKS_PER_SECOND = 10;

export interface SlotMigrationsParts {
  readonly cluster: ServerCluster;
  readonly clients: Clients;
  readonly commands: CommandTable;
  readonly expiryPolicy: ExpiryPolicy;
  readonly pause: ClientPause;
  readonly rdbSave: RdbSave;
}

function memoryOf(all: ReadonlyMap<SlotJob, { readonly memoryBytes: number }>): number {
  let bytes = 0;
  for (const { memoryBytes } of all.values()) bytes += memoryBytes;
  return bytes;
}

/** One group of CLUSTER MIGRATESLOTS. */
export interface Move {
  readonly ranges: SlotRanges;
  readonly target: ClusterNode;
  /** The user and password for the target; null for `primaryuser` and `primaryauth`. */
  readonly login: readonly string[] | null;
}

export class SlotMigrations {
  /** The latest first. */
  jobs: readonly SlotJob[] = [];
  /** DEBUG SLOTMIGRATION: holds jobs before the write pause on the source, or before the takeover on the target. */
  readonly debug = { preventsPause: false, preventsFailover: false };

  private readonly context: ServerContext;
  private readonly parts: SlotMigrationsParts;
  /** The unfinished jobs. */
  private readonly exports = new Map<SlotJob, SlotExport>();
  private readonly imports = new Map<SlotJob, SlotImport>();
  private ticks = 0;

  constructor(context: ServerContext, parts: SlotMigrationsParts) {
    this.context = context;
    this.parts = parts;
    parts.clients.whenGone(({ slotSource }) => {
      if (slotSource instanceof SlotImport) slotSource.lost();
    });
    context.effects.addDatabaseListener({ flushed: () => this.flushed(), swapped() {} });
    context.cron.every('moves of slots', () => this.tick(), TICK_MS, true);
  }

  /** Memory of the connections to sources, and to targets, in bytes. */
  get importBytes(): number {
    return memoryOf(this.imports);
  }

  get exportBytes(): number {
    return memoryOf(this.exports);
  }

  /** The unfinished imports, to be recorded in RDB and AOF files. */
  get importedSlots(): readonly ImportedSlots[] {
    return [...this.imports.keys()].map(({ name, ranges }) => ({ name, ranges: ranges.ranges }));
  }

  /** A loaded file records an unfinished import, of this server or of its primary. */
  importLoaded({ name, ranges }: ImportedSlots): void {
    if (this.jobs.some((job) => job.name === name)) return;
    this.establish(name, new SlotRanges(ranges), null, null);
  }

  /** See `Lifecycle.propagationFailed`. */
  changeLost(): void {
    for (const one of this.exports.values()) one.changeLost();
  }

  get isExportingAny(): boolean {
    return this.exports.size > 0;
  }

  get isImportingAny(): boolean {
    return this.imports.size > 0;
  }

  isExporting(slot: number): boolean {
    return [...this.exports.keys()].some(({ ranges }) => ranges.has(slot));
  }

  isImporting(slot: number): boolean {
    return [...this.imports.keys()].some(({ ranges }) => ranges.has(slot));
  }

  /** The snapshot of slots that is being sent to another node; null without one. */
  get snapshot(): Snapshot | null {
    return [...this.exports.values()].find(({ snapshot }) => snapshot !== null)?.snapshot ?? null;
  }

  /** The `SlotExport.fullness` of the export whose snapshot is running; 0 without one. */
  get snapshotFullness(): number {
    for (const one of this.exports.values()) if (one.inProgress) return one.fullness;
    return 0;
  }

  /** The greatest `SlotExport.streamUrgency`. */
  get streamUrgency(): number {
    let most = 0;
    for (const { streamUrgency } of this.exports.values()) most = Math.max(most, streamUrgency);
    return most;
  }

  /** The bytes that the other node has not been sent. */
  unsentBytesOf(job: SlotJob): number {
    return this.exports.get(job)?.unsentBytes ?? 0;
  }

  /**
   * Starts an export for each target. The caller has validated them.
   *
   * @param askedBy - For the log.
   */
  begin(moves: readonly Move[], askedBy: string): void {
    const { context, debug, parts } = this;
    const source = parts.cluster.state.myself.id;
    const jobs = moves.map(({ ranges, target }) => {
      const nodes = { source, target: target.id };
      const name = context.secrets.hex(40);
      const otherName = target.extensions.nodename;
      return new SlotJob(
        context,
        { name, operation: 'EXPORT', ranges, nodes, otherName },
        'connecting',
      );
    });
    this.jobs = [...jobs, ...this.jobs];
    for (const [i, job] of jobs.entries()) {
      context.log.notice(
        `Slot migration initiated through CLUSTER MIGRATESLOTS command: ${job} (user ${askedBy})`,
      );
      const ended = () => {
        this.exports.delete(job);
        this.endPause();
      };
      const one = new SlotExport(
        context,
        { ...parts, debug, ended, login: moves[i]?.login ?? null },
        job,
      );
      this.exports.set(job, one);
      one.connect();
    }
  }

  /** CLUSTER CANCELSLOTMIGRATIONS: cancels all exports. Returns whether there were any. */
  cancel(): boolean {
    const all = [...this.exports.values()];
    for (const one of all) one.end('cancelled', '');
    return all.length > 0;
  }

  /**
   * CLUSTER SYNCSLOTS ESTABLISH: starts an import.
   *
   * @param source - The node that they come from; null on a replica, and when the append-only file is loaded.
   * @param client - That node's connection, or null likewise.
   */
  establish(
    name: string,
    ranges: SlotRanges,
    source: ClusterNode | null,
    client: Client | null,
  ): void {
    const { context, debug, parts } = this;
    const { cleaner, state } = parts.cluster;
    const nodes = source && { source: source.id, target: state.myself.id };
    const first = client === null ? 'occurring-on-primary' : 'waiting-for-ack';
    const otherName = source?.extensions.nodename ?? '';
    const job = new SlotJob(
      context,
      { name, operation: 'IMPORT', ranges, nodes, otherName },
      first,
    );
    context.log.notice(`New slot import job created: ${job}.`);
    this.jobs = [job, ...this.jobs];
    cleaner.cleanNow((slot) => ranges.has(slot));
    context.keyspace.hiddenSlots?.hide(ranges);
    const ended = () => this.importEnded(job);
    const deleteKeys = (_: SlotJob, done: () => void) => {
      const { myself, slots } = state;
      const foreign = [...ranges].filter((slot) => slots.ownerOf(slot) !== myself);
      const hasKeys = (slot: number): boolean =>
        context.keyspace.databases.some((database) => countKeysInSlot(database, slot) > 0);
      // The cleaner waits for the end of a pause. Only a failover needs the stream to stand still.
      if (state.manualFailover === null && !foreign.some(hasKeys)) done();
      else cleaner.clean(foreign, done);
    };
    const one = new SlotImport(context, { ...parts, debug, ended, deleteKeys }, job, client);
    this.imports.set(job, one);
  }

  private importEnded(job: SlotJob): void {
    const { context } = this;
    const { effects, keyspace } = context;
    this.imports.delete(job);
    keyspace.hiddenSlots?.reveal(job.ranges);
    const [database] = keyspace.databases;
    if (context.isReplica || database === undefined) return;
    const state = job.state === 'success' ? 'success' : 'failed';
    const message = job.message === '' ? [] : ['MESSAGE', job.message];
    const words = ['CLUSTER', 'SYNCSLOTS', 'FINISH', 'STATE', state, 'NAME', job.name];
    effects.propagateBefore(database, [...words, ...message]);
  }

  /** CLUSTER SYNCSLOTS FINISH, from the primary, the AOF or an administrator: ends an import. */
  finish(name: string, state: JobEnd, message: string): void {
    const one = [...this.imports.values()].find(({ job }) => job.name === name);
    // A replica, or an AOF being loaded, has already got the deletions of the keys.
    if (state === 'failed' && one?.job.nodes) one.fail(message);
    else one?.end(state, message);
  }

  /** An RDB is about to replace the dataset. It records its own imports. */
  dropImports(): void {
    for (const one of this.imports.values()) one.end('failed', 'A new RDB is being loaded');
    this.jobs = this.jobs.filter(({ isOver }) => !isOver);
  }

  /** FLUSHALL or FLUSHDB fails all jobs: the flush is not forwarded to the other node. */
  private flushed(): void {
    for (const one of this.exports.values()) one.fail('Data was flushed');
    // The primary, or the rest of the file, says how an import ends.
    if (this.context.isReplica || this.context.dataset.isLoading) return;
    for (const one of this.imports.values()) one.fail('Data was flushed');
  }

  ownersChanged(): void {
    for (const one of this.exports.values()) one.ownersChanged();
    for (const one of this.imports.values()) one.ownersChanged();
  }

  private tick(): void {
    const isSecond = ++this.ticks % TICKS_PER_SECOND === 0;
    for (const one of this.exports.values()) one.tick(isSecond);
    for (const one of this.imports.values()) one.tick(isSecond);
    const most = this.context.config.values.clusterSlotMigrationLogMaxLen;
    if (this.jobs.length > most) this.shortenLog(this.jobs.length - most);
  }

  /** Drops the oldest finished jobs: `cluster-slot-migration-log-max-len`. */
  private shortenLog(count: number): void {
    const old = this.jobs.filter(({ isOver }) => isOver).slice(-count);
    this.jobs = this.jobs.filter((job) => !old.includes(job));
  }

  /** Ends the write pause, unless another export still needs it. */
  private endPause(): void {
    const { clients, pause } = this.parts;
    // The target may own the slots already, so a server that closes must not run the held writes.
    if (clients.isClosed) return;
    if ([...this.exports.values()].some(({ isPausing }) => isPausing)) pause.held.release();
    else pause.end('slots');
  }

  /**
   * Whether a request that writes must wait for the end of a migration. Scripts may write to keys that they do not
   * name.
   */
  mustWait(client: Client, entry: CommandEntry, request: Request): boolean {
    // Two nodes that send each other slots would wait for each other.
    if (entry.fullName === 'cluster|syncslots') return false;
    const queue = entry.isExec ? (client.transaction?.queue ?? []) : [{ entry, request }];
    const { commands, slot } = new RequestedKeys(queue, client.db, this.context.keyspace.databases);
    if (commands.some(({ runsScript }) => runsScript)) return true;
    if (slot === undefined || slot === null) return true;
    return [...this.exports.values()].some((one) => one.holds(slot));
  }

  /** The server closes. */
  stop(): void {
    for (const one of this.exports.values()) one.end('cancelled', '');
  }
}
