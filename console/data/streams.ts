/** The consumer groups of a stream. */
import { fieldsOf, listOf, type Reply, withoutErrors } from './replies.js';
import type { Reading } from './values.js';

export interface GroupInfo {
  readonly name: string;
  readonly consumers: number;
  readonly pending: number;
  /** Entries that it has not read; NaN where the server cannot tell. */
  readonly lag: number;
  readonly lastId: string;
}

export interface ConsumerInfo {
  readonly name: string;
  readonly pending: number;
  /** Since its last attempt to read, and since the last that got an entry, which is negative if none did. */
  readonly idleMs: number;
  readonly inactiveMs: number;
}

export interface PendingEntryInfo {
  readonly id: string;
  readonly consumer: string;
  readonly idleMs: number;
  readonly deliveries: number;
}

const mapsOf = (reply: Reply | undefined) => listOf(reply).map(fieldsOf);

function groupsOf(reply: Reply | undefined): GroupInfo[] {
  return mapsOf(reply).map((group) => ({
    name: `${group.name}`,
    consumers: Number(group.consumers),
    pending: Number(group.pending),
    lag: Number(group.lag ?? Number.NaN),
    lastId: `${group['last-delivered-id']}`,
  }));
}

export function* readGroups(key: string): Reading<GroupInfo[]> {
  return groupsOf(withoutErrors(yield [['XINFO', 'GROUPS', key]])[0]);
}

/** The consumers of a group, and its `count` oldest pending entries: those of `chosen` if it exists, otherwise all. */
export function* readGroup(
  key: string,
  group: string,
  count: number,
  chosen: string | null,
): Reading<{ consumer: string | null; consumers: ConsumerInfo[]; pending: PendingEntryInfo[] }> {
  const [consumers] = withoutErrors(yield [['XINFO', 'CONSUMERS', key, group]]);
  const consumer = mapsOf(consumers).some(({ name }) => name === chosen) ? chosen : null;
  const [pending] = withoutErrors(
    yield [['XPENDING', key, group, '-', '+', count, ...(consumer === null ? [] : [consumer])]],
  );
  return {
    consumer,
    consumers: mapsOf(consumers).map((one) => ({
      name: `${one.name}`,
      pending: Number(one.pending),
      idleMs: Number(one.idle),
      inactiveMs: Number(one.inactive),
    })),
    pending: listOf(pending)
      .map(listOf)
      .map(([id, consumer, idleMs, deliveries]) => ({
        id: `${id}`,
        consumer: `${consumer}`,
        idleMs: Number(idleMs),
        deliveries: Number(deliveries),
      })),
  };
}

/** IDs below this, of 1973, are counters and no times. */
const FIRST_TIME_MS = 1e11;

/** The time of an ID in UTC; empty if it has none. */
export function dateOfId(id: string): string {
  const ms = Number(id.split('-')[0]);
  const date = ms >= FIRST_TIME_MS ? new Date(ms).toJSON() : null;
  return date?.replace('T', ' ').replace('Z', ' UTC') ?? '';
}
