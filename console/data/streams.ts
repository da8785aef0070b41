/** The consumer groups of a stream. */
import { fieldsOf, listOf, type Reply, stringsOf, withoutErrors } from './replies.js';
import type { Reading } from './values.js';

export interface GroupInfo {
  readonly name: string;
  readonly consumers: number;
  readonly pending: number;
  /** Entries that it has not read; NaN where the server cannot tell. */
  readonly lag: number;
  readonly lastId: string;
  /** The ID of its oldest pending entry; empty without one. */
  readonly oldest: string;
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

/** The group with the oldest pending entry comes first. Of those without one, the group with the most lag. */
export function* readGroups(key: string): Reading<GroupInfo[]> {
  const groups = mapsOf(withoutErrors(yield [['XINFO', 'GROUPS', key]])[0]);
  const summaries = yield groups.map(({ name }) => ['XPENDING', key, `${name}`]);
  const infos = groups.map((group, i) => ({
    name: `${group.name}`,
    consumers: Number(group.consumers),
    pending: Number(group.pending),
    lag: Number(group.lag ?? Number.NaN),
    lastId: `${group['last-delivered-id']}`,
    oldest: `${listOf(summaries[i])[1] ?? ''}`,
  }));
  const { compare } = new Intl.Collator('en', { numeric: true });
  return infos.sort((a, b) => compare(a.oldest || 'none', b.oldest || 'none') || b.lag - a.lag);
}

/** Null if it has been deleted. */
export function* readEntry(key: string, id: string): Reading<string[] | null> {
  const [entry] = listOf(withoutErrors(yield [['XRANGE', key, id, id]])[0]);
  return entry ? stringsOf(listOf(entry)[1]) : null;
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

/** Reads a number as Unix time in seconds, milliseconds, microseconds or nanoseconds, whichever has that many digits. */
export function dateOfValue(value: string): string {
  const isTime = /^\d{10}(\d{3}){0,3}(\.\d+)?$/.test(value);
  return isTime ? dateOfId(value.replace('.', '').padEnd(13, '0').slice(0, 13)) : '';
}
