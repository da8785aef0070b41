/**
 * KEEPREF, DELREF and ACKED: what becomes of the pending entries of groups when XADD, XTRIM, XDELEX and XACKDEL remove
 * entries. The effects are propagated, as XACK, XTRIM and XDEL.
 */
import { type Call, EventClass } from '../../../datatypes/command/call.js';
import type { Command } from '../../../datatypes/command/command.js';
import { StreamId } from '../../../datatypes/store/encodings/stream-id.js';
import { RecordPlace } from '../../../datatypes/store/records/record-list.js';
import { xadd } from '../../../datatypes/stream/add.js';
import { StreamCursor } from '../../../datatypes/stream/cursor.js';
import {
  deleteEntries,
  deleteEntry,
  MODES,
  type Mode,
  xackdel,
  xdelex,
} from '../../../datatypes/stream/delete.js';
import { writeStream } from '../../../datatypes/stream/shared.js';
import {
  finishTrimOptions,
  noTrimming,
  readTrimOption,
  Strategy,
  type TrimOptions,
  trimStream,
  xtrim,
} from '../../../datatypes/stream/trim.js';
import type { Stream } from '../../../datatypes/stream/value.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import { oneOf, word } from '../../../protocol/spec.js';
import type { Word } from '../../../protocol/words.js';
import {
  ID_COUNT_DIFFERS,
  ID_COUNT_NOT_POSITIVE,
  IDS_MISSING,
  NO_IDEMPOTENCE,
} from './refusals.js';
import { checkEntries } from './unchecked-entries.js';
import { argsWith, runAs, usedRedisSyntax, variant, wordsOf } from './variant.js';

const modeAt = (call: Call, i: number) => MODES.find((one) => call.is(i, one));

interface Options {
  mode: Mode | null;
  isIdempotent: boolean;
  readonly trim: TrimOptions;
  /** The words of the options for trimming, and NOMKSTREAM. */
  readonly trimWords: Word[];
  readonly otherWords: Word[];
  /** The index of the first argument that is no option. */
  end: number;
}

function readOptions(call: Call, isAdd: boolean): Options {
  const options: Options = {
    mode: null,
    isIdempotent: false,
    trim: noTrimming(),
    trimWords: [],
    otherWords: [],
    end: 2,
  };
  for (let i = 2; i < call.argc; options.end = ++i) {
    const mode = options.mode === null ? modeAt(call, i) : undefined;
    if (mode !== undefined) options.mode = mode;
    else if (isAdd && call.is(i, 'nomkstream')) options.otherWords.push(...wordsOf(call, i, i + 1));
    else if (isAdd && (call.is(i, 'idmp') || call.is(i, 'idmpauto'))) {
      if (call.predates({ redisSince: '8.6.0' })) break;
      if (!call.mustObey) throw NO_IDEMPOTENCE;
      options.isIdempotent = true;
      i += call.is(i, 'idmp') ? 2 : 1;
    } else {
      const last = readTrimOption(call, i, options.trim);
      if (last === 0) break;
      options.trimWords.push(...wordsOf(call, i, last + 1));
      i = last;
    }
  }
  return options;
}

/** One trim with DELREF or ACKED. */
class Trim {
  private readonly call: Call;
  private readonly stream: Stream;
  private readonly place = new RecordPlace();
  /** Entries at the beginning that are to go, and are still there. */
  private leading = 0;
  private removed = 0;
  /** The base ID of the last node that was found to be within LIMIT. */
  private admittedNode: StreamId | null = null;

  constructor(call: Call, stream: Stream) {
    this.call = call;
    this.stream = stream;
  }

  /** Returns the number of entries that it has removed. */
  run(mode: Mode, options: TrimOptions): number {
    const { stream } = this;
    const isCandidate = (id: StreamId) => {
      if (mode === 'acked' && isUnread(stream, id)) return false;
      if (options.strategy !== Strategy.maxLength) return id.compare(options.minId) < 0;
      return stream.length - this.leading > options.maxLength;
    };
    const id = new StreamId();
    const cursor = new StreamCursor(stream.node).begin(stream, id, new StreamId().toMax(), false);
    while (cursor.next() && isCandidate(id.copy(cursor.node.id))) {
      if (mode === 'acked' && this.isPending(id)) {
        this.deleteAcknowledgedAfter(id, isCandidate, options.limit);
        break;
      }
      if (!this.countRemoval(options.limit)) break;
      if (mode === 'delref') this.acknowledge(id);
      this.leading++;
    }
    if (this.leading > 0) {
      const maxLength = stream.length - this.leading;
      trimStream(stream, { ...noTrimming(), strategy: Strategy.maxLength, maxLength, limit: 0 });
      this.propagate('XTRIM', 'MAXLEN', String(maxLength));
    }
    return this.removed;
  }

  /** Entries after a pending one cannot be trimmed from the front, so they are deleted individually. */
  private deleteAcknowledgedAfter(
    pending: StreamId,
    isCandidate: (id: StreamId) => boolean,
    limit: number,
  ): void {
    checkEntries(this.stream, pending, (id) => {
      if (!isCandidate(id)) return false;
      if (!this.isPending(id)) {
        if (!this.countRemoval(limit)) return false;
        deleteEntry(this.stream, id);
        this.propagate('XDEL', id.toString());
      }
      return true;
    });
  }

  /**
   * Counts the entry at `stream.node`, or returns false if removing its whole node could exceed the limit. In these
   * modes, that limit is the only effect of `~`.
   */
  private countRemoval(limit: number): boolean {
    const { base, count } = this.stream.node;
    if (limit > 0 && this.admittedNode?.compare(base) !== 0) {
      if (this.removed + count > limit) return false;
      this.admittedNode = new StreamId().copy(base);
    }
    this.removed++;
    return true;
  }

  private isPending(id: StreamId): boolean {
    for (const { pending } of this.stream.groups) if (pending.seek(id, this.place)) return true;
    return false;
  }

  private acknowledge(id: StreamId): void {
    for (const group of this.stream.groups) {
      if (!group.pending.seek(id, this.place)) continue;
      group.drop(this.place, id);
      this.propagate('XACK', group.name, id.toString());
    }
  }

  private propagate(name: string, ...rest: Word[]): void {
    this.call.effects.propagateAs([name, this.call.bytes(1), ...rest]);
  }
}

/** Whether a group has yet to come to an ID. */
function isUnread(stream: Stream, id: StreamId): boolean {
  for (const { lastId } of stream.groups) if (id.compare(lastId) > 0) return true;
  return false;
}

/** Whether Valkey's command can trim: the groups stay as they are, and have no say. */
function isPlain({ mode, trim }: Options): boolean {
  return mode === null || mode === 'keepref' || trim.strategy === Strategy.none;
}

function trim(call: Call, { mode, trim: options }: Options): number {
  const stream = writeStream(call, 1);
  call.effects.propagateNothing();
  return stream === null ? 0 : new Trim(call, stream).run(mode as Mode, options);
}

function trimOfRedis(call: Call): void {
  const options = readOptions(call, false);
  if (options.mode === null) return xtrim.run(call);
  if (options.end < call.argc) throw SYNTAX_ERROR;
  usedRedisSyntax(call);
  if (isPlain(options)) return runAs(call, xtrim, [...wordsOf(call, 0, 2), ...options.trimWords]);
  finishTrimOptions(call, options.trim);
  const removed = trim(call, options);
  if (removed > 0) call.changed(1, EventClass.stream, 'xtrim', removed);
  call.reply.integer(removed);
}

/** Redis passes an idempotent XADD on with the ID that it chose. Only a repetition, which added nothing, keeps its `*`. */
function skipRepetition(call: Call): void {
  if (writeStream(call, 1) === null) throw NO_IDEMPOTENCE;
  usedRedisSyntax(call);
  call.reply.nil();
}

/** @param idempotenceLost - Called when a primary has sent IDMP, whose IDs are not kept. */
function addOfRedis(call: Call, idempotenceLost: () => void): void {
  // Most requests have their ID here.
  if (!/^[A-Za-z]/.test(call.word(2))) return xadd.run(call);
  const options = readOptions(call, true);
  if (options.mode === null && !options.isIdempotent) return xadd.run(call);
  if (options.isIdempotent) idempotenceLost();
  if (options.isIdempotent && options.end < call.argc && call.is(options.end, '*'))
    return skipRepetition(call);
  const trims = !isPlain(options);
  if (trims) finishTrimOptions(call, options.trim);
  usedRedisSyntax(call);
  const head = [...wordsOf(call, 0, 2), ...options.otherWords, ...(trims ? [] : options.trimWords)];
  runAs(call, xadd, call.wordsAfter(head, Math.min(options.end, call.argc)));
  if (trims && trim(call, options) > 0) call.countAndNotify(1, EventClass.stream, 'xtrim');
}

/** Reads the mode and the IDs of XDELEX and XACKDEL, in either order. */
function readDeletion(call: Call, from: number) {
  let [mode, firstIdAt, endAt] = [null as Mode | null, 0, 0];
  for (let i = from; i < call.argc; i++) {
    const found: Mode | undefined = mode === null ? modeAt(call, i) : undefined;
    if (found !== undefined) mode = found;
    else if (call.is(i, 'ids') && i + 1 < call.argc) {
      const count = Number(call.bigint(i + 1, ID_COUNT_NOT_POSITIVE));
      if (count < 1) throw ID_COUNT_NOT_POSITIVE;
      [firstIdAt, endAt] = [i + 2, i + 2 + count];
      if (endAt > call.argc) throw ID_COUNT_DIFFERS;
      i = endAt - 1;
    } else throw SYNTAX_ERROR;
  }
  if (firstIdAt === 0) throw IDS_MISSING;
  return { mode: mode ?? 'keepref', firstIdAt, endAt, awaitsMissing: true };
}

export function trimmingCommands(idempotenceLost: () => void): Command[] {
  const mode = oneOf(
    'mode',
    MODES.map((one) => word(one.toUpperCase())),
    { redisSince: '8.2.0', optional: true },
  );
  return [
    variant(xadd, (call) => addOfRedis(call, idempotenceLost), argsWith(xadd, 'trim', mode)),
    variant(xtrim, trimOfRedis, { args: [...(xtrim.spec.args ?? []), mode] }),
    variant(xdelex, (call) => deleteEntries(call, 0, readDeletion)),
    variant(xackdel, (call) => deleteEntries(call, 2, readDeletion)),
  ].map((one) => ({ ...one, hasBoundedTime: false }));
}
