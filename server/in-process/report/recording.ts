/** The contents of a report: the events and the data of any number of servers, within fixed limits. */
import type { RecordedKey, Report, ReportEvent } from '../../../console/data/setup.js';
import { countVisibleKeys } from '../../../datatypes/keyspace/slot-keys.js';
import type { Server } from '../../server.js';
import { bytesOf, DataReader, MAX_DATA_BYTES, type RunCommand } from './data.js';
import { MAX_EVENTS, type Recorded, type Recorder, TEST_CLIENT } from './recorder.js';
import { withoutSecrets } from './secrets.js';

/** @internal */
export interface Reported {
  /** Empty for a single server. */
  readonly node: string;
  readonly engine: Server;
  /** Null if commands are not recorded. */
  readonly recorder: Recorder | null;
  /** Null for a server whose data is not wanted, such as a replica in a cluster. */
  readonly run: RunCommand | null;
}

/** It keeps no reference to a server, so one that was added can be freed. @internal */
export class Recording {
  private readonly events = new FairShare<{ order: number; event: ReportEvent }>(
    MAX_EVENTS,
    () => 1,
  );
  private readonly keys = new FairShare<RecordedKey>(MAX_DATA_BYTES, bytesOf);
  private eventCount = 0;
  private keyCount = 0;
  private hasRecorder = false;
  /** Of the server that was added last. */
  private times = { startMs: 0, endMs: 0, isClockManual: false };

  /**
   * @param server - Its name among servers with separate keyspaces; empty if it is the only one.
   * @param nodes - Those that share its keyspace.
   */
  add(server: string, nodes: readonly Reported[]): void {
    const recorders = nodes.flatMap(({ recorder }) => recorder ?? []);
    const origin = server === '' ? {} : { server };
    const all = nodes
      .flatMap(({ node, recorder }) =>
        (recorder?.events.toArray() ?? []).map((one) => ({ ...one, node })),
      )
      .filter(({ event, node }) => node === '' || !isRouting(event))
      .sort((a, b) => a.order - b.order);
    const latest = all.slice(-MAX_EVENTS).map(({ event, node, order }) => ({
      order,
      event: {
        ...(event.kind === 'command' ? withoutSecrets(event) : event),
        ...origin,
        node: `${server} ${node}`.trim(),
      },
    }));
    this.events.add(latest.toReversed());
    this.eventCount += recorders.reduce((sum, one) => sum + one.dropped, all.length);
    this.hasRecorder ||= recorders.length > 0;
    this.times = {
      startMs: recorders[0]?.startMs ?? 0,
      endMs: recorders[0]?.nowMs ?? 0,
      isClockManual: nodes[0]?.engine.context.clock.isMovedByHand === true,
    };
    const { keys, total } = dataOf(
      nodes,
      latest.map(({ event }) => event),
    );
    this.keys.add(keys.map((key) => ({ ...key, ...origin })));
    this.keyCount += total;
  }

  get droppedEvents(): number {
    return this.eventCount - this.events.items.length;
  }

  get contents(): Omit<Report, 'title' | 'failure'> {
    const events = this.events.items.reverse().sort((a, b) => a.order - b.order);
    const keys = this.keys.items;
    return {
      ...this.times,
      events: this.hasRecorder ? events.map(({ event }) => event) : null,
      droppedEvents: this.droppedEvents,
      keys,
      droppedKeys: this.keyCount - keys.length,
    };
  }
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

/** The keys of the latest events come first, so that they are there if the room is not enough for all. */
function dataOf(
  servers: readonly Reported[],
  events: readonly ReportEvent[],
): { keys: RecordedKey[]; total: number } {
  const reader = new DataReader();
  const readable = servers.flatMap(({ run, ...server }) =>
    run === null ? [] : [{ ...server, run }],
  );
  const pause = (isPaused: boolean) => {
    for (const { recorder } of servers) if (recorder !== null) recorder.isPaused = isPaused;
  };
  let total = 0;
  pause(true);
  try {
    for (const { db, keys } of events.toReversed()) {
      for (const key of keys) for (const { run } of readable) reader.add(run, db, key);
    }
    for (const { engine, run } of readable) {
      for (const database of engine.context.keyspace.databases) {
        if (countVisibleKeys(database) > 0) reader.addAll(run, database.id);
        total += countVisibleKeys(database);
      }
    }
  } finally {
    pause(false);
  }
  return { keys: reader.keys, total: Math.max(total, reader.keys.length) };
}
