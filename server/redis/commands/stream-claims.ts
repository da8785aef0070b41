/** XNACK, which gives pending entries back to their group, and CLAIM of XREADGROUP, which takes idle ones first. */
import type { Call } from '../../../datatypes/command/call.js';
import { type Command, command } from '../../../datatypes/command/command.js';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { StreamId } from '../../../datatypes/store/encodings/stream-id.js';
import { RecordPlace } from '../../../datatypes/store/records/record-list.js';
import { type Delivery, deliverEntries } from '../../../datatypes/stream/deliver.js';
import type { ConsumerGroup } from '../../../datatypes/stream/group.js';
import { propagateClaim } from '../../../datatypes/stream/propagation.js';
import { type GroupReading, read, replyKey, xreadgroup } from '../../../datatypes/stream/read.js';
import { releasedOf } from '../../../datatypes/stream/released.js';
import { readId, replyEntry, writeStream } from '../../../datatypes/stream/shared.js';
import type { Stream } from '../../../datatypes/stream/value.js';
import { copied } from '../../../protocol/bytes/byte-views.js';
import { untilZero } from '../../../protocol/bytes/bytes.js';
import { type Count, countOf, minus, plus } from '../../../protocol/bytes/int64.js';
import { INT64_MAX } from '../../../protocol/bytes/numbers.js';
import { noSuchKeyOrGroup } from '../../../protocol/refusals/streams.js';
import { block, integer, key, keyArg, oneOf, text, word } from '../../../protocol/spec.js';
import type { ClientCall } from '../../clients/call.js';
import type { Client } from '../../clients/state/client.js';
import type { ServerContext } from '../../context/context.js';
import {
  BAD_NACK_MODE,
  IDLE_NEGATIVE,
  IDLE_NOT_INTEGER,
  NACK_COUNT_DIFFERS,
  NACK_COUNT_NOT_POSITIVE,
  NACK_WITHOUT_IDS,
  RETRYCOUNT_NEGATIVE,
  unknownNackOption,
} from './refusals.js';
import { argsWith, usedRedisSyntax, variant } from './variant.js';

/** The delivery count after XNACK, by its mode. */
const COUNTS = new Map<string, (before: Count) => Count>([
  ['silent', (before) => (before > 0 ? minus(before, 1) : 0)],
  ['fail', (before) => before],
  ['fatal', () => INT64_MAX],
]);

function readNack(call: Call) {
  let countAfter = COUNTS.get(call.word(3));
  if (countAfter === undefined) throw BAD_NACK_MODE;
  let [firstIdAt, endAt, forces] = [0, 0, false];
  for (let i = 4; i < call.argc; i++) {
    const hasValue = i + 1 < call.argc;
    if (call.is(i, 'force')) forces = true;
    else if (hasValue && call.is(i, 'retrycount')) {
      const given = countOf(call.bigint(++i));
      if (given < 0) throw RETRYCOUNT_NEGATIVE;
      countAfter = () => given;
    } else if (hasValue && call.is(i, 'ids')) {
      const count = Number(call.bigint(i + 1, NACK_COUNT_NOT_POSITIVE));
      if (count < 1) throw NACK_COUNT_NOT_POSITIVE;
      [firstIdAt, endAt] = [i + 2, i + 2 + count];
      if (endAt > call.argc) throw NACK_COUNT_DIFFERS;
      i = endAt - 1;
    } else throw unknownNackOption(untilZero(call.text(i)));
  }
  if (firstIdAt === 0) throw NACK_WITHOUT_IDS;
  return { countAfter, firstIdAt, endAt, forces };
}

export const xnack = command(
  {
    name: 'xnack',
    group: 'stream',
    since: '8.8.0',
    redisSince: '8.8.0',
    arity: -7,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [
      keyArg(),
      text('group'),
      oneOf('mode', [word('SILENT'), word('FAIL'), word('FATAL')]),
      block('ids', [integer('numids'), text('id', { multiple: true })], { token: 'IDS' }),
      integer('count', { token: 'RETRYCOUNT', optional: true }),
      word('FORCE', { optional: true }),
    ],
    complexity: 'O(M log N) to release M of N pending entries.',
    summary: 'Releases pending entries so that another consumer can claim them immediately.',
  },
  (call) => {
    const stream = writeStream(call, 1);
    const group = stream?.groups.find(call.buffer, call.start(2), call.end(2));
    if (!stream || !group) throw noSuchKeyOrGroup(call.text(1), call.text(2));
    const { countAfter, firstIdAt, endAt, forces } = readNack(call);
    const [id, place] = [new StreamId(), new RecordPlace()];
    for (let i = firstIdAt; i < endAt; i++) readId(call, i, id);
    usedRedisSyntax(call);
    let released = 0;
    for (let i = firstIdAt; i < endAt; i++) {
      const isPending = group.pending.seek(readId(call, i, id), place);
      const exists = stream.find(id);
      if (!isPending && !(forces && exists)) continue;
      released++;
      // No request of Valkey keeps a deleted entry pending while it changes it.
      if (!exists) {
        propagateClaim(call, call.bytes(1), group, place, id);
        group.drop(place, id);
        continue;
      }
      const nobody = releasedOf(group, call.clock.now());
      if (isPending) group.assign(place, id, nobody);
      else group.add(id, nobody, place);
      group.setDeliveredAtMs(place, 0);
      group.setDeliveries(place, countAfter(isPending ? group.deliveries(place) : 0));
      propagateClaim(call, call.bytes(1), group, place, id);
    }
    if (released > 0) {
      call.changedMetadata(1, null, released);
      call.keyspace.observer.streamChanged(call.db, call.buffer, call.start(1), call.end(1));
    }
    call.reply.integer(released);
  },
);

interface Alarm {
  readonly atMs: number;
  readonly database: Database;
  readonly keys: readonly Uint8Array[];
}

/** Runs the requests of blocked clients again when an entry may have become idle for long enough. */
class Alarms {
  private readonly context: ServerContext;
  private readonly alarms = new Map<Client, Alarm>();

  constructor(context: ServerContext) {
    this.context = context;
    context.cron.every('claims', () => this.ring());
  }

  set(client: Client, alarm: Alarm): void {
    this.alarms.set(client, alarm);
  }

  private ring(): void {
    const { clock, effects, keyspace } = this.context;
    if (this.alarms.size === 0) return;
    for (const [client, { atMs, database, keys }] of this.alarms) {
      if (client.waiting !== null && atMs > clock.now()) continue;
      this.alarms.delete(client);
      if (client.waiting === null) continue;
      for (const name of keys) keyspace.observer.streamChanged(database, name, 0, name.length);
    }
    effects.endBackgroundUnit();
  }
}

/** An ID on V8's heap, with its time. */
const CANDIDATE_BYTES = 200;

/** One XREADGROUP, which may have CLAIM. */
class Claiming implements GroupReading {
  /** Null without CLAIM. */
  minIdleMs: number | null = null;
  /** When to look again, if nothing was found. */
  nextAtMs = Infinity;
  readonly keys: Uint8Array[] = [];

  get isActive(): boolean {
    return this.minIdleMs !== null;
  }

  readOption(call: Call, i: number): boolean {
    if (!call.is(i, 'claim')) return false;
    this.minIdleMs = Number(call.bigint(i + 1, IDLE_NOT_INTEGER));
    if (this.minIdleMs < 0) throw IDLE_NEGATIVE;
    return true;
  }

  reserve(call: Call, group: ConsumerGroup, count: number): void {
    const order = group.deliveryOrder();
    const latestMs = call.clock.now() - (this.minIdleMs as number);
    const place = new RecordPlace();
    let idle = 0;
    for (let more = order.toOldest(place); more && idle < count; more = order.next(place)) {
      if (order.deliveredAtMs(place) > latestMs) break;
      idle++;
    }
    call.heap.reserve(idle * CANDIDATE_BYTES);
  }

  /** Each entry of the reply also has its idle time and its delivery count so far. */
  deliver(call: Call, keyAt: number, delivery: Delivery, hasNew: boolean): boolean {
    const { reply } = call;
    const { stream, group, consumer, count } = delivery;
    const idle = this.idleEntries(call, stream, group, count);
    if (idle.length === 0 && !hasNew) {
      this.keys.push(copied(call.bytes(keyAt)));
      return false;
    }
    const [name, place, nowMs] = [call.bytes(keyAt), new RecordPlace(), call.clock.now()];
    replyKey(call, keyAt);
    const deferred = reply.defer();
    for (const { id, atMs } of idle) {
      stream.find(id);
      replyEntry(call, stream.node, 2);
      group.pending.seek(id, place);
      const deliveries = group.deliveries(place);
      reply.integer(Math.max(0, nowMs - atMs));
      reply.integer(deliveries);
      group.assign(place, id, consumer);
      group.setDeliveredAtMs(place, nowMs);
      if (deliveries < INT64_MAX) group.setDeliveries(place, plus(deliveries, 1));
      consumer.activeAtMs = nowMs;
      propagateClaim(call, name, group, place, id);
    }
    call.changedMetadata(keyAt, null, idle.length);
    const rest = { ...delivery, count: count - idle.length };
    const delivered = hasNew && rest.count > 0 ? deliverEntries(call, name, rest, 2) : 0;
    reply.resolveArray(deferred, idle.length + delivered);
    return true;
  }

  /** The `count` entries that have been pending for the longest time, if that is long enough. */
  private idleEntries(call: Call, stream: Stream, group: ConsumerGroup, count: number) {
    const order = group.deliveryOrder();
    const nowMs = call.clock.now();
    const minIdleMs = this.minIdleMs as number;
    const place = new RecordPlace();
    const found: { id: StreamId; atMs: number }[] = [];
    // An entry that another consumer gets from now on is idle no sooner.
    this.nextAtMs = Math.min(this.nextAtMs, nowMs + minIdleMs);
    order.toOldest(place);
    while (order.isAt(place) && found.length < count) {
      const atMs = order.deliveredAtMs(place);
      if (nowMs - atMs < minIdleMs) {
        this.nextAtMs = Math.min(this.nextAtMs, atMs + minIdleMs);
        break;
      }
      const id = order.readId(place, new StreamId());
      const exists = stream.find(id);
      if (exists) found.push({ id, atMs });
      // A deleted entry stays pending but is never claimed, so later requests need not visit it.
      if (!exists && id.compare(stream.lastId) <= 0) order.removeAt(place);
      else order.next(place);
    }
    return found;
  }
}

export function claimingXreadgroup(context: ServerContext): Command {
  let alarms: Alarms | null = null;
  const run = (call: Call) => {
    const claiming = new Claiming();
    read(call, true, claiming);
    const { client, db } = call as ClientCall;
    if (client.waiting === null || !claiming.isActive) return;
    alarms ??= new Alarms(context);
    alarms.set(client, { atMs: claiming.nextAtMs, database: db, keys: claiming.keys });
  };
  const claim = integer('min-idle-time', { token: 'CLAIM', redisSince: '8.4.0', optional: true });
  return variant(xreadgroup, run, argsWith(xreadgroup, 'noack', claim));
}
