/** The contents of a report: the events and the data of any number of servers, within fixed limits. */
import type { RecordedKey, Report } from '../../console/data/setup.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { countVisibleKeys } from '../../datatypes/keyspace/slot-keys.js';
import type { Server } from '../../server/server.js';
import type { StartupPlan } from '../../server/startup/plan.js';
import { unobserved, withData } from '../direct-access.js';
import type { Peek } from '../dump.js';
import type { InternalClient } from '../internal-client.js';
import type { TestWindow } from './authors.js';
import { bytesOf, DataReader, MAX_DATA_BYTES, namesIn } from './data.js';
import { ErrorCounts, MAX_COMMAND_BYTES, MAX_TEXT_BYTES } from './error-counts.js';
import { type EventLog, MAX_EVENTS, type Recorded, sizeOf } from './event-log.js';
import {
  exportEvents,
  exportHistory,
  exportKey,
  type Source,
  type SourcedEvent,
} from './export.js';
import { Histories } from './histories.js';
import type { KeyLedger } from './key-ledger.js';
import { secretsOfServer } from './known-secrets.js';
import { MAX_PASSWORDS, TEST_CLIENT } from './recorder.js';
import type { Redactor } from './redactor.js';
import type { Timescale } from './timescale.js';

/** What a `Recorder` has seen, or a part of that. */
export interface Observed {
  /** `count` includes the events that were dropped. Each jump of `index` is shown as a gap. */
  readonly events: Pick<EventLog, 'byImportance' | 'count'>;
  readonly errors: Pick<ErrorCounts, 'groups'>;
  readonly passwords: ReadonlySet<string>;
  readonly startOrder: number;
  readonly timescale: Timescale;
  readonly nowMs: number;
  readonly ledger: KeyLedger;
}

export interface Reported {
  /** Empty for a single server. */
  readonly node: string;
  readonly engine: Server;
  readonly plan: StartupPlan;
  /** Null if commands are not recorded. */
  readonly recorder: Observed | null;
  /** Null for a server whose data is not wanted, such as a replica in a cluster. */
  readonly client: InternalClient | null;
}

/** It keeps no reference to a server, so one that was added can be freed. */
export class Recording {
  /** The passwords of the servers, and those that clients have sent. */
  readonly passwords = new Set<string>();
  readonly histories: Histories;
  private readonly isOfTest: boolean;
  private readonly hasData: boolean;
  private readonly events = new FairShare<SourcedEvent>(MAX_EVENTS, sizeOf);
  private readonly errors = new ErrorCounts();
  private readonly keys: FairShare<RecordedKey>;
  private eventCount = 0;
  private keyCount: number;
  private hasRecorder = false;
  /** Of the server that was added last. */
  private times = { endMs: 0, isClockManual: false };

  /** @param earlier - Of the same test. Its data is kept, because a cleanup may have followed. */
  constructor(test?: TestWindow, earlier?: Recording) {
    this.isOfTest = test !== undefined;
    this.hasData = earlier !== undefined;
    this.histories = new Histories(test);
    this.keys = earlier?.keys ?? new FairShare<RecordedKey>(MAX_DATA_BYTES, bytesOf);
    this.keyCount = earlier?.keyCount ?? 0;
  }

  /**
   * @param server - Its name among servers with separate keyspaces; empty if it is the only one.
   * @param nodes - Those that share its keyspace.
   */
  add(server: string, nodes: readonly Reported[]): void {
    const recorders = nodes.flatMap(({ recorder }) => recorder ?? []);
    const origin = server === '' ? {} : { server };
    for (const { engine, plan } of nodes)
      for (const secret of secretsOfServer(engine.context.config, plan)) this.passwords.add(secret);
    const order = Math.min(...recorders.map(({ startOrder }) => startOrder));
    const startMs = Math.min(...recorders.map((one) => one.timescale.at(one.startOrder)));
    const events = nodes.map(({ node, recorder }) => {
      const source = { ...origin, node: `${server} ${node}`.trim() };
      // The nodes share their clock.
      const isHidden = ({ event }: Recorded) =>
        node !== '' && (isRouting(event) || ('clockMs' in event && recorder !== recorders[0]));
      return recorder === null ? [] : this.addEvents(recorder, { source, startMs }, isHidden);
    });
    this.hasRecorder ||= recorders.length > 0;
    this.times = {
      endMs: recorders[0] ? recorders[0].nowMs - startMs : 0,
      isClockManual: nodes[0]?.engine.context.clock.isMovedByHand === true,
    };
    const ledgers = recorders.map(({ ledger }) => ledger);
    this.histories.add({ server: origin.server, ledgers, start: { order, atMs: startMs } }, (db) =>
      nodes.flatMap(({ client, engine }) => (client ? namesIn(engine, db) : [])),
    );
    if (this.hasData) return;
    const ranked = events.flatMap((list) => [...list.entries()]).sort(([a], [b]) => a - b);
    const { keys, total } = dataOf(
      nodes,
      ranked.flatMap(([, one]) => [one, ...(one.calls?.byImportance ?? [])]),
      this.isOfTest ? DATA_MS.ofTest : DATA_MS.other,
    );
    this.keys.add(keys.map((key) => ({ ...key, ...origin })));
    this.keyCount += total;
  }

  /** @returns The events, the most useful first. */
  private addEvents(
    recorder: Observed,
    place: { source: Source; startMs: number },
    isHidden: (one: Recorded) => boolean,
  ): SourcedEvent[] {
    for (const [key, group] of recorder.errors.groups) this.errors.add(key, group);
    for (const password of recorder.passwords)
      if (this.passwords.size < MAX_PASSWORDS) this.passwords.add(password);
    const all = recorder.events.byImportance.map((one) => ({ ...one, ...place }));
    let hidden = 0;
    for (const one of all.toSorted((a, b) => a.index - b.index)) {
      one.index -= hidden;
      if (isHidden(one)) hidden++;
    }
    const shown = all.filter((one) => !isHidden(one));
    this.events.add(shown);
    this.eventCount += recorder.events.count - hidden;
    return shown;
  }

  get droppedEvents(): number {
    return this.eventCount - this.events.items.length;
  }

  /** Yields after each small part of the work. */
  *contents(redactor: Redactor): Generator<void, Omit<Report, 'title' | 'failure' | 'writtenMs'>> {
    const { groups } = this.errors;
    const keys = yield* stepwise(this.keys.items.values().map((key) => exportKey(key, redactor)));
    const events = yield* stepwise(exportEvents(this.events.items, [...groups.keys()], redactor));
    return {
      ...this.times,
      isOfTest: this.isOfTest,
      events: this.hasRecorder ? events : null,
      histories: yield* stepwise(this.histories.all().map((one) => exportHistory(one, redactor))),
      errors: [...groups.values()].map((group) => ({
        ...group,
        command: redactor.part(group.command, group.command.length === MAX_COMMAND_BYTES),
        text: redactor.part(group.text, group.text.length === MAX_TEXT_BYTES),
      })),
      droppedEvents: this.droppedEvents,
      keys,
      droppedKeys: this.keyCount - keys.length,
    };
  }
}

function* stepwise<Item>(items: Iterable<Item>): Generator<void, Item[]> {
  const all: Item[] = [];
  for (const item of items) {
    all.push(item);
    yield;
  }
  return all;
}

/** Keeps the start of each of several lists. The longest are truncated first, so a busy server cannot displace the others. */
class FairShare<Item> {
  /** Sorted by `offset`, the size of the earlier items of the same list. Only the last one may exceed the capacity. */
  private kept: { item: Item; offset: number; size: number }[] = [];
  private readonly capacity: number;
  private readonly sizeOf: (item: Item) => number;

  constructor(capacity: number, sizeOf: (item: Item) => number) {
    this.capacity = capacity;
    this.sizeOf = sizeOf;
  }

  get items(): Item[] {
    return this.kept.map(({ item }) => item);
  }

  add(list: readonly Item[]): void {
    let offset = 0;
    for (const item of list) {
      const size = this.sizeOf(item);
      this.kept.push({ item, offset, size });
      offset += size;
    }
    let used = 0;
    this.kept = this.kept
      .sort((a, b) => a.offset - b.offset)
      .filter(({ size }) => {
        used += size;
        return used - size < this.capacity;
      });
  }
}

/** `cluster.call` finds the node of a key by trying one. */
function isRouting(event: Recorded['event']): boolean {
  return (
    event.kind === 'command' && event.client === TEST_CLIENT && event.reply.startsWith('-MOVED')
  );
}

/** For how long the keys of the events are read, and then the others. Other tests wait for the report of a test. */
const DATA_MS = { ofTest: { used: 100, rest: 10 }, other: { used: 2000, rest: 2000 } };

/** The keys of these events come first, so that they are there if the room or the time is not enough for all. */
function dataOf(
  servers: readonly Reported[],
  events: readonly Recorded[],
  limitMs: typeof DATA_MS.other,
): { keys: RecordedKey[]; total: number } {
  const reader = new DataReader();
  const forEachDatabase = (ms: number, visit: (peek: Peek, database: Database) => void): void => {
    const readable = servers.filter(({ client }) => client !== null);
    for (const { client, engine } of readable) {
      const { keyspace } = engine.context;
      const used = keyspace.databases.filter(({ keys }) => keys.size > 0);
      for (const database of used) {
        const peek: Peek = (...args) => (client as InternalClient).peek(database.id, args);
        reader.allow(ms / readable.length / used.length);
        withData(engine, () => unobserved(keyspace, () => visit(peek, database)));
      }
    }
  };
  forEachDatabase(limitMs.used, (peek, database) => {
    for (const { event } of events)
      for (const key of event.db === database.id ? event.keys : []) {
        if (reader.isFull) return;
        reader.add(peek, database, key);
      }
  });
  let total = 0;
  forEachDatabase(limitMs.rest, (peek, database) => {
    reader.addAll(peek, database);
    total += countVisibleKeys(database);
  });
  return { keys: reader.keys, total: Math.max(total, reader.keys.length) };
}
