/** XDEL, and XDELEX and XACKDEL, which take the consumer groups into account. */

import { TextMap } from '../../protocol/bytes/text-map.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { ID_COUNT_NOT_POSITIVE } from '../../protocol/refusals/streams.js';
import { block, integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { type Word, wordsAfter } from '../../protocol/words.js';
import { ArgumentList } from '../command/argument-list.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { readPositive } from '../command/options.js';
import type { StreamId } from '../store/encodings/stream-id.js';
import type { ConsumerGroup } from './group.js';
import { readId, scratchOf, writeStream } from './shared.js';
import type { Stream } from './value.js';

/** Returns false if there is no such entry. */
export function deleteEntry(stream: Stream, id: StreamId): boolean {
  if (!stream.remove(id)) return false;
  if (id.compare(stream.maxDeletedId) > 0) stream.maxDeletedId = id;
  if (id.equals(stream.firstId)) stream.updateFirstId();
  return true;
}

export const xdel = command(
  {
    name: 'xdel',
    group: 'stream',
    since: '5.0.0',
    arity: -3,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'delete'])],
    args: [keyArg(), text('id', { multiple: true })],
    complexity: 'O(M log N) to delete M of N entries.',
    summary: 'Deletes stream entries by ID.',
  },
  (call) => {
    const stream = writeStream(call, 1);
    if (stream === null) return call.reply.integer(0);
    const { id } = scratchOf(call);
    for (let i = 2; i < call.argc; i++) readId(call, i, id);
    let removed = 0;
    for (let i = 2; i < call.argc; i++) if (deleteEntry(stream, readId(call, i, id))) removed++;
    if (removed > 0) call.changed(1, EventClass.stream, 'xdel', removed);
    call.reply.integer(removed);
  },
  FAST_PATH,
);

/** The ways to delete an entry that groups refer to: they keep its ID, lose it, or prevent the deletion. */
export const MODES = ['keepref', 'delref', 'acked'] as const;
export type Mode = (typeof MODES)[number];

/** The reply for one ID. */
const Outcome = { done: 1, notFound: -1, kept: 2 } as const;

interface DeleteRequest {
  readonly mode: Mode;
  /** The IDs are the arguments from here up to `endAt`. */
  readonly firstIdAt: number;
  readonly endAt: number;
  /** Whether ACKED reports an ID without an entry as kept, if a group has yet to come to it. Redis does. */
  readonly awaitsMissing: boolean;
}

/** Reads `[mode] IDS count id ...` from argument `from` on. */
function readRequest(call: Call, from: number): DeleteRequest {
  const mode = MODES.find((one) => call.is(from, one));
  const at = mode === undefined ? from : from + 1;
  if (!call.is(at, 'ids')) throw SYNTAX_ERROR;
  const count = readPositive(call, at + 1, ID_COUNT_NOT_POSITIVE);
  if (count !== call.argc - at - 2) throw SYNTAX_ERROR;
  return { mode: mode ?? 'keepref', firstIdAt: at + 2, endAt: call.argc, awaitsMissing: false };
}

/** The changes of one XDELEX or XACKDEL. They are propagated as XACK and XDEL, which every version has. */
class Deletion {
  private readonly call: Call;
  private readonly stream: Stream;
  private readonly deleted = new ArgumentList();
  /** The arguments whose IDs are pending no longer, by the name of their group. */
  private readonly acknowledged = new TextMap<string, ArgumentList>();
  private changes = 0;
  /** The index of the argument with the current ID. */
  private idAt = 0;

  constructor(call: Call, stream: Stream) {
    this.call = call;
    this.stream = stream;
  }

  /** Turns to the ID in argument `i`. */
  read(i: number): StreamId {
    this.idAt = i;
    return readId(this.call, i, scratchOf(this.call).id);
  }

  /** Returns whether the entry was pending in the group. */
  acknowledge(group: ConsumerGroup, id: StreamId): boolean {
    const { pendingPlace } = scratchOf(this.call);
    if (!group.pending.seek(id, pendingPlace)) return false;
    group.drop(pendingPlace, id);
    const name = Buffer.from(group.name).toString('latin1');
    this.acknowledged.getOrInsertComputed(name, newArgumentList).push(this.idAt);
    this.changes++;
    return true;
  }

  /** @param reader - A group that has just acknowledged the entry, and so has read it, whatever its last ID is. */
  delete(
    id: StreamId,
    { awaitsMissing, mode }: DeleteRequest,
    reader: ConsumerGroup | null = null,
  ): number {
    const { stream } = this;
    if (mode === 'acked' && this.isNeeded(id, awaitsMissing, this.call.speaksRedis ? null : reader))
      return Outcome.kept;
    if (mode === 'delref') for (const group of stream.groups) this.acknowledge(group, id);
    if (!deleteEntry(stream, id)) return Outcome.notFound;
    this.deleted.push(this.idAt);
    this.changes++;
    return Outcome.done;
  }

  /** Whether a group has the entry pending, or has yet to read it. */
  private isNeeded(id: StreamId, awaitsMissing: boolean, reader: ConsumerGroup | null): boolean {
    const { pendingPlace } = scratchOf(this.call);
    const exists = awaitsMissing || this.stream.find(id);
    for (const group of this.stream.groups) {
      if (group.block === reader?.block) continue;
      if (group.pending.seek(id, pendingPlace)) return true;
      if (exists && id.compare(group.lastId) > 0) return true;
    }
    return false;
  }

  report(): void {
    const { call, changes, deleted } = this;
    if (changes > 0) call.effects.usedNewerSyntax('translated');
    if (deleted.length > 0) call.changed(1, EventClass.stream, 'xdel', changes);
    else if (changes > 0) call.changedMetadata(1, null, changes);
    for (const [group, ids] of this.acknowledged)
      this.propagate(['XACK', call.bytes(1), group], ids);
    if (deleted.length > 0) this.propagate(['XDEL', call.bytes(1)], deleted);
  }

  private propagate(head: readonly Word[], ids: ArgumentList): void {
    const idAt = (n: number) => this.read(ids.at(n)).toString();
    this.call.effects.propagateAs(wordsAfter(head, ids.length, idAt));
  }
}

/** @param groupAt - The argument with the group of XACKDEL; 0 for XDELEX. */
export function deleteEntries(call: Call, groupAt: number, read = readRequest): void {
  const { reply } = call;
  const stream = writeStream(call, 1);
  const request = read(call, groupAt === 0 ? 2 : 3);
  const { firstIdAt, endAt } = request;
  const group =
    groupAt === 0 ? null : stream?.groups.find(call.buffer, call.start(groupAt), call.end(groupAt));
  if (stream === null || group === undefined) {
    reply.array(endAt - firstIdAt);
    for (let i = firstIdAt; i < endAt; i++) reply.integer(Outcome.notFound);
    return;
  }
  const deletion = new Deletion(call, stream);
  for (let i = firstIdAt; i < endAt; i++) deletion.read(i);
  reply.array(endAt - firstIdAt);
  for (let i = firstIdAt; i < endAt; i++) {
    const id = deletion.read(i);
    if (group === null) reply.integer(deletion.delete(id, request));
    else if (!deletion.acknowledge(group, id)) reply.integer(Outcome.notFound);
    else
      reply.integer(
        deletion.delete(id, request, group) === Outcome.kept ? Outcome.kept : Outcome.done,
      );
  }
  deletion.report();
}

const SHARED = {
  group: 'stream',
  since: '9.2.0',
  redisSince: '8.2.0',
  flags: ['fast', 'write'],
  keys: [key(1, ['RW', 'update'])],
  complexity: 'O(M G log N) for M of N entries and G groups; without G for KEEPREF.',
} as const;
const MODE_AND_IDS = [
  oneOf('mode', [word('KEEPREF'), word('DELREF'), word('ACKED')], { optional: true }),
  block('ids', [integer('numids'), text('id', { multiple: true })], { token: 'IDS' }),
];

export const xdelex = command(
  {
    ...SHARED,
    name: 'xdelex',
    arity: -5,
    args: [keyArg(), ...MODE_AND_IDS],
    summary:
      'Deletes stream entries. Can also remove them from pending lists, or delete only entries that every group has acknowledged.',
  },
  (call) => deleteEntries(call, 0),
);

export const xackdel = command(
  {
    ...SHARED,
    name: 'xackdel',
    arity: -6,
    args: [keyArg(), text('group'), ...MODE_AND_IDS],
    summary: 'Acknowledges entries, and deletes them as XDELEX does.',
  },
  (call) => deleteEntries(call, 2),
);

const newArgumentList = () => new ArgumentList();
