/**
 * Writes large values as requests, in parts, while commands change them: see frozen-value.ts.
 *
 * The elements of hash tables come in no particular order, which does not matter for the values written this way.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { listsOf } from '../../datatypes/list/value.js';
import { LargeSortedSet } from '../../datatypes/sorted-set/large.js';
import type { Ref } from '../../datatypes/store/arena.js';
import { FieldTable } from '../../datatypes/store/encodings/field-table.js';
import { ListCursor } from '../../datatypes/store/encodings/list-cursor.js';
import { MemberTable } from '../../datatypes/store/encodings/member-table.js';
import type { Quicklist } from '../../datatypes/store/encodings/quicklist.js';
import { NEVER, Type, ValueView } from '../../datatypes/store/entry.js';
import type { FrozenDict } from '../../datatypes/store/frozen-dict.js';
import { Stream } from '../../datatypes/stream/value.js';
import { copied } from '../../protocol/bytes/bytes.js';
import { formatShortest } from '../../protocol/bytes/doubles.js';
import {
  FROZEN_FROM_BYTES,
  FROZEN_FROM_ELEMENTS,
  type FrozenValue,
  isCollectionFrom,
} from '../values/frozen-value.js';
import { FROZEN_FROM_NODES } from '../values/list.js';
import { FROZEN_FROM_SIZE } from '../values/stream.js';
import { type AofRequests, Batch } from './requests.js';
import { type RequestParts, streamRequests } from './streams.js';

/** A frozen value as requests. */
interface Frozen {
  readonly parts: RequestParts;
  release(): void;
}

const BYTES_AT_ONCE = 256 * 1024;
const ELEMENTS_PER_PART = 512;

/**
 * Freezes a value that is too large to be written at once; null for others.
 *
 * @param expiry - The key's expire time in ms since 1970; null for none.
 */
export function freezeAsRequests(
  keyspace: Keyspace,
  writer: AofRequests,
  ref: Ref,
  expiry: string | null,
): FrozenValue | null {
  if (!isLarge(keyspace, ref)) return null;
  // A Buffer's own `slice` would not copy.
  const key = copied(keyspace.entries.key(ref));
  const { parts, release } = freeze(keyspace, writer, key, ref);
  return {
    writeSome() {
      if (!parts.next().done) return false;
      if (expiry !== null) writer.request('PEXPIREAT', key, expiry);
      return true;
    },
    release,
  };
}

function isLarge(keyspace: Keyspace, ref: Ref): boolean {
  switch (keyspace.entries.type(ref)) {
    case Type.string:
      return keyspace.entries.view(ref, keyspace.singleton(ValueView)).length >= FROZEN_FROM_BYTES;
    case Type.list:
      return (listsOf(keyspace).large(ref)?.size ?? 0) >= FROZEN_FROM_NODES;
    case Type.stream:
      return isCollectionFrom(keyspace, ref, FROZEN_FROM_SIZE);
    default:
      return isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS);
  }
}

function freeze(keyspace: Keyspace, writer: AofRequests, key: Uint8Array, ref: Ref): Frozen {
  switch (keyspace.entries.type(ref)) {
    case Type.string:
      return freezeString(keyspace, writer, key, ref);
    case Type.list:
      return freezeList(keyspace, writer, key, ref);
    case Type.set:
      return freezeSet(writer, key, keyspace.collection(ref, MemberTable));
    case Type.zset:
      return freezeSortedSet(writer, key, keyspace.collection(ref, LargeSortedSet));
    case Type.hash:
      return freezeHash(writer, key, keyspace.collection(ref, FieldTable));
    default:
      return freezeStream(writer, key, keyspace.peek(ref, Stream));
  }
}

function freezeString(
  { arena, entries }: Keyspace,
  writer: AofRequests,
  key: Uint8Array,
  ref: Ref,
): Frozen {
  const { bytes, start, length, block } = entries.view(ref, new ValueView());
  arena.retain(block);
  function* parts(): RequestParts {
    writer.begin(3);
    writer.word('SET');
    writer.word(key);
    writer.beginWord(length);
    for (let at = 0; at < length; at += BYTES_AT_ONCE) {
      writer.out.raw(bytes.subarray(start + at, start + Math.min(length, at + BYTES_AT_ONCE)));
      yield;
    }
    writer.endWord();
  }
  return { parts: parts(), release: () => arena.release(block) };
}

function freezeList(keyspace: Keyspace, writer: AofRequests, key: Uint8Array, ref: Ref): Frozen {
  const lists = listsOf(keyspace);
  const copy = (lists.large(ref) as Quicklist).duplicate();
  function* parts(): RequestParts {
    const { head, length } = copy;
    const batch = new Batch(writer, 'RPUSH', key, length, 1);
    for (let from = 0; from < length; from += ELEMENTS_PER_PART) {
      // Opened anew each time, as defragmentation may have moved blocks.
      const cursor = new ListCursor(lists.nodes).openQuicklist(copy.open(head));
      let more = cursor.moveTo(from);
      for (let i = 0; more && i < ELEMENTS_PER_PART; i++, more = cursor.next()) {
        cursor.read();
        batch.next();
        writer.wordOf(cursor.source, cursor.start, cursor.end);
      }
      cursor.close();
      yield;
    }
  }
  return { parts: parts(), release: () => copy.free() };
}

/** A frozen hash table. `write` writes one element. */
function freezeTable(table: FrozenDict, write: (element: Ref) => void): Frozen {
  function* parts(): RequestParts {
    while (!table.takeSome(write)) yield;
  }
  return { parts: parts(), release: () => table.release() };
}

function freezeSet(writer: AofRequests, key: Uint8Array, set: MemberTable): Frozen {
  const batch = new Batch(writer, 'SADD', key, set.size, 1);
  return freezeTable(set.freeze(), (member) =>
    set.visitBlock(member, (bytes, start, end) => {
      batch.next();
      writer.wordOf(bytes, start, end);
    }),
  );
}

function freezeSortedSet(writer: AofRequests, key: Uint8Array, set: LargeSortedSet): Frozen {
  const batch = new Batch(writer, 'ZADD', key, set.size, 2);
  return freezeTable(set.freeze(), (element) =>
    set.show(element, (bytes, start, end, score) => {
      batch.next();
      writer.word(formatShortest(score));
      writer.wordOf(bytes, start, end);
    }),
  );
}

/**
 * If some fields expire, each field gets a request of its own: the number of fields per request must be known first,
 * and it is not known how many expire.
 */
function freezeHash(writer: AofRequests, key: Uint8Array, table: FieldTable): Frozen {
  const [field, value] = [new ValueView(), new ValueView()];
  const bytesOf = ({ bytes, start, end }: ValueView) => bytes.subarray(start, end);
  const batch = table.hasVolatileFields ? null : new Batch(writer, 'HMSET', key, table.size, 2);
  return freezeTable(table.freeze(), (element) => {
    if (batch === null && table.hasExpired(element)) return;
    table.viewField(element, field);
    table.viewValue(element, value);
    const words = [bytesOf(field), bytesOf(value)] as const;
    const expireAt = batch === null ? table.expireTimeOf(element) : NEVER;
    if (expireAt !== NEVER) {
      writer.request('HSETEX', key, 'PXAT', String(expireAt), 'FIELDS', '1', ...words);
    } else if (batch === null) {
      writer.request('HMSET', key, ...words);
    } else {
      batch.next();
      for (const word of words) writer.word(word);
    }
  });
}

function freezeStream(writer: AofRequests, key: Uint8Array, stream: Stream): Frozen {
  const copy = stream.duplicate();
  return { parts: streamRequests(writer, key, copy), release: () => copy.free() };
}
