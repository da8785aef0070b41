/** Requests propagated in place of those whose outcome depends on the time, e.g. XCLAIM in place of XREADGROUP. */
import type { Call } from '../command/call.js';
import type { StreamId } from '../store/encodings/stream-id.js';
import type { RecordPlace } from '../store/records/record-list.js';
import type { ConsumerGroup } from './group.js';

/** Propagates the state of the pending entry at `place`: its consumer, delivery time and delivery count. */
export function propagateClaim(
  call: Call,
  key: Uint8Array,
  group: ConsumerGroup,
  place: RecordPlace,
  id: StreamId,
): void {
  if (!call.effects.propagates) return;
  call.effects.propagateAs([
    ...['XCLAIM', key, group.name, group.consumerAt(place).name, '0', id.toString()],
    ...['TIME', String(group.deliveredAtMs(place))],
    ...['RETRYCOUNT', String(group.deliveries(place)), 'FORCE', 'JUSTID'],
    ...['LASTID', group.lastId.toString()],
  ]);
}

/** Propagates how far the group has read. */
export function propagateGroupId(call: Call, key: Uint8Array, group: ConsumerGroup): void {
  if (!call.effects.propagates) return;
  const { name, lastId, entriesRead } = group;
  call.effects.propagateAs([
    ...['XGROUP', 'SETID', key, name, lastId.toString()],
    ...['ENTRIESREAD', String(entriesRead)],
  ]);
}

/** Propagates that a consumer was created in the group. */
export function propagateConsumer(
  call: Call,
  key: Uint8Array,
  group: ConsumerGroup,
  name: Uint8Array,
): void {
  if (!call.effects.propagates) return;
  call.effects.propagateAs(['XGROUP', 'CREATECONSUMER', key, group.name, name]);
}
