/**
 * Answers a heavy read that repeats with its earlier bytes, for as long as its keys stay the same.
 *
 * Reads that do not repeat must not pay for that. So only a sample of the heavy ones is examined, a reply is stored when its request
 * is sampled twice without a change in between, and it is only stored again after a change if it was of use before.
 */
import { ownBytes, type ViewedBytes, viewOf } from '../../protocol/bytes/byte-views.js';
import { BUFFER_BYTES } from '../../protocol/reply-buffer.js';
import type { Request } from '../../protocol/request.js';
import { invariant } from '../../runtime/invariant.js';
import { Memo, type MemoKey, ReplyMemos } from '../keyspace/reply-memos.js';
import { NONE, type Ref } from '../store/arena.js';
import type { Call } from './call.js';
import type { Command } from './command.js';

type Run = Command['run'];

/** A shorter reply of stored elements is written as fast as its memo is found. */
const HEAVY_REPLY_BYTES = 512;
const MAX_REQUEST_BYTES = 512;
/** One reply may take this share of `reply-memos-max-size`. */
const MAX_REPLY_SHARE = 1 / 4;
/** Of every 128 heavy reads, up to 16 in a row are sampled: a key may change too often for samples that are further apart. */
const SAMPLE_PERIOD = 128;
const SAMPLES = 16;
/** A reply that was used less often has not paid for its copy. */
const MIN_USES = 2;

export interface MemoOptions {
  /** Returns the indexes of the keys of a request that has succeeded; none if its reply depends on more. Default: argument 1. */
  readonly keys?: (call: Call) => readonly number[];
  /** Whether a short reply may have taken much work. */
  readonly isComputed?: boolean;
}

const indexesFrom = (first: number, length: number): number[] =>
  Array.from({ length }, (_, i) => first + i);

export const COMPUTED: MemoOptions = { isComputed: true };
/** For a command whose arguments are all keys. */
export const COMPUTED_FROM_ALL: MemoOptions = {
  isComputed: true,
  keys: (call) => indexesFrom(1, call.argc - 1),
};
/** For a command that begins with `numkeys key [key ...]`. */
export const COMPUTED_FROM_COUNTED: MemoOptions = {
  isComputed: true,
  keys: (call) => indexesFrom(2, call.int(1)),
};

/**
 * Returns a function that does what `run` does.
 *
 * @param run - It must look up each key once with `Call.read`, and have no other effect than its reply. That reply may only depend
 *   on the request, the keys' values, the RESP version and `Call.dialect`. Errors must be thrown.
 */
export function memoized(run: Run, { keys = () => [1], isComputed }: MemoOptions = {}): Run {
  const heavyBytes = isComputed ? 0 : HEAVY_REPLY_BYTES;
  return (call) => {
    const { keyspace, reply } = call;
    const { memos } = keyspace;
    const memo = memos === null || memos.count === 0 ? null : findMemo(memos, call, run);
    if (memo !== null) return runWithMemo(memos as ReplyMemos, memo, call, run);
    const start = reply.pendingBytes;
    run(call);
    const isHeavy = reply.pendingBytes - start >= heavyBytes;
    const isSampled = isHeavy && (++keyspace.heavyReads & (SAMPLE_PERIOD - 1)) < SAMPLES;
    if (isSampled || keyspace.checksMemos) sample(call, run, keys, start);
  };
}

/** An obeyed request has the semantics of its origin. Others need a word for `fingerprintOf`, and must be quick to compare. */
const mayHaveMemo = ({ mustObey, request: { spanBytes } }: Call): boolean =>
  !mustObey && spanBytes >= 4 && spanBytes <= MAX_REQUEST_BYTES;

/** A hash that is quick, and not secret: a collision only costs a miss. */
function fingerprintOf({ argc, bytes, ends, starts }: Request): number {
  const view = (bytes as ViewedBytes).view ?? viewOf(bytes);
  const last = (ends[argc - 1] as number) - 4;
  let hash = view.getInt32(last, true);
  for (let at = starts[0] as number; at < last; at += 4)
    hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at, true), 0x85ebca6b);
  return (hash >> 2) ^ (hash >>> 20);
}

const variantOf = (call: Call): number => 2 * call.dialect + call.reply.resp - 2;

function findMemo(memos: ReplyMemos, call: Call, run: Run): Memo | null {
  const { request } = call;
  if (!mayHaveMemo(call)) return null;
  const memo = memos.get(fingerprintOf(request));
  if (memo === null || memo.source !== run || memo.variant !== variantOf(call)) return null;
  return isSameRequest(memo.request, request) ? memo : null;
}

/** @param copy - It begins at offset 0. */
function isSameRequest(copy: Request, { argc, bytes, ends, starts }: Request): boolean {
  if (copy.argc !== argc) return false;
  const start = starts[0] as number;
  for (let i = 0; i < argc; i++) {
    if (copy.starts[i] !== (starts[i] as number) - start) return false;
    if (copy.ends[i] !== (ends[i] as number) - start) return false;
  }
  const known = copy.bytes;
  for (let i = 0; i < known.length; i++) if (known[i] !== bytes[start + i]) return false;
  return true;
}

/** The entry of the key in argument `i`; NONE if it is missing, or if the time decides what a read finds in it. */
function steadyEntry(call: Call, i: number): Ref {
  const { db } = call;
  const ref = db.entryOf(call.buffer, call.start(i), call.end(i));
  const isSteady = ref !== NONE && !db.keyspace.entries.hasVolatileFields(ref);
  return isSteady && !db.hasExpired(ref) ? ref : NONE;
}

function runWithMemo(memos: ReplyMemos, memo: Memo, call: Call, run: Run): void {
  const { db, keyspace, reply } = call;
  for (const { at, ref, version } of memo.keys) {
    if (memos.versionOf(ref) !== version || steadyEntry(call, at) !== ref)
      return renew(memos, memo, call, run);
  }
  memo.uses++;
  memo.isIdle = false;
  keyspace.stats.memoHits++;
  if (keyspace.checksMemos) return check(memo, call, run);
  for (const { ref } of memo.keys) db.countHit(ref, call.touchesKeys);
  if (memo.reply.length > BUFFER_BYTES) reply.shared(memo.reply);
  else reply.raw(memo.reply);
}

function renew(memos: ReplyMemos, memo: Memo, call: Call, run: Run): void {
  const start = call.reply.pendingBytes;
  memos.remove(memo.fingerprint);
  run(call);
  if (memo.uses >= MIN_USES || call.keyspace.checksMemos) store(memos, memo, call, start);
}

/** Examines a request that has run. @param start - The bytes that were pending before its reply. */
function sample(
  call: Call,
  run: Run,
  keysOf: (call: Call) => readonly number[],
  start: number,
): void {
  const { keyspace, request } = call;
  if (keyspace.heavyReads < 0 && !keyspace.checksMemos) return;
  if (keyspace.settings.replyMemosMaxSize === 0 || !mayHaveMemo(call)) return;
  const indexes = keysOf(call);
  if (indexes.length === 0) return;
  keyspace.memos ??= new ReplyMemos();
  const { memos } = keyspace;
  let versions = 0;
  for (const at of indexes) versions += memos.versionOf(steadyEntry(call, at));
  const fingerprint = fingerprintOf(request);
  if (!memos.repeats(fingerprint, versions) && !keyspace.checksMemos) return;
  // A new memo may never be used, so there is at most one in a period.
  keyspace.heavyReads += SAMPLES;
  const keys = indexes.map((at): MemoKey => ({ at, ref: NONE, version: 0 }));
  store(memos, new Memo(fingerprint, run, variantOf(call), request.copy(), keys), call, start);
}

/** Gives a memo the reply that has just been written, and adds it, unless that reply cannot be used again. */
function store(memos: ReplyMemos, memo: Memo, call: Call, start: number): void {
  const { keyspace, reply } = call;
  const length = reply.pendingBytes - start;
  const maxBytes = keyspace.settings.replyMemosMaxSize;
  // Long values are sent without a copy, which a memo cannot beat.
  if (reply.isDiscarding || reply.referencedBytes > 0 || length > maxBytes * MAX_REPLY_SHARE)
    return;
  for (const key of memo.keys) {
    key.ref = steadyEntry(call, key.at);
    key.version = memos.versionOf(key.ref);
    if (key.ref === NONE) return;
  }
  // A socket may still be reading a reply that was sent without a copy.
  const fits = length <= memo.room.length && memo.room.length <= BUFFER_BYTES;
  const roomBytes = fits ? memo.room.length : length + (length >>> 4);
  if (memos.bytes + memo.bytes - memo.room.length + roomBytes > maxBytes) return;
  if (keyspace.arena.isOutOfMemory) return;
  if (!fits) memo.room = ownBytes(roomBytes);
  memo.reply = memo.room.subarray(0, length);
  reply.copyLast(memo.reply);
  memo.uses = 0;
  memo.isIdle = false;
  memos.add(memo);
}

/** Runs the command in place of its memo, and compares the two. */
function check(memo: Memo, call: Call, run: Run): void {
  const { keyspace, reply } = call;
  const { hits, misses } = keyspace.stats;
  const start = reply.pendingBytes;
  run(call);
  if (reply.isDiscarding) return;
  const actual = ownBytes(reply.pendingBytes - start);
  reply.copyLast(actual);
  invariant(actual.equals(memo.reply), 'a memo has the reply of its command');
  invariant(
    keyspace.stats.hits - hits === memo.keys.length && keyspace.stats.misses === misses,
    'a memo has the lookups of its command',
  );
}
