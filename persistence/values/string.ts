/** The format of strings. */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { stringEncoding } from '../../datatypes/store/encodings/string-encoding.js';
import { Encoding, NEVER, Type, ValueView } from '../../datatypes/store/entry.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading } from '../rdb/reading.js';
import { StringStream } from '../rdb/string-stream.js';
import type { Digest } from './digest.js';
import type { KeyMetadata, ValueFormat, ValueRewriter, ValueWriter } from './format.js';
import { FROZEN_FROM_BYTES, frozenString, PART_BYTES } from './frozen-value.js';

const RDB_STRING = 0;

const RDB_WRITER: ValueWriter = {
  typeOf: () => RDB_STRING,
  write(keyspace, ref, out) {
    const { bytes, start, end } = viewOf(keyspace, ref);
    out.stringOf(bytes, start, end);
  },
  freeze(keyspace, ref) {
    const { bytes, start, length, block } = viewOf(keyspace, ref);
    if (length < FROZEN_FROM_BYTES) return null;
    return frozenString(keyspace.arena, block, bytes, start, length);
  },
};

function readStringValue(
  keyspace: Keyspace,
  reader: RdbReader,
  metadata: KeyMetadata,
): Ref | Reading<Ref> {
  const { entries } = keyspace;
  const long = reader.longString();
  if (long !== null) return readLongString(keyspace, new StringStream(reader, long), metadata);
  if (!reader.text()) return NONE;
  const { textBytes, textStart, textEnd } = reader;
  const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
  const expires = expireAtMs !== NEVER;
  const encoding = stringEncoding(textBytes, textStart, textEnd, keyEnd - keyStart, expires);
  const length = textEnd - textStart;
  const { string } = Type;
  const ref = entries.create(key, keyStart, keyEnd, string, encoding, expireAtMs, access, length);
  const view = viewOf(keyspace, ref);
  entries.write(view.block, view.start, textBytes, textStart, length);
  return ref;
}

function* readLongString(
  keyspace: Keyspace,
  text: StringStream,
  metadata: KeyMetadata,
): Reading<Ref> {
  const { entries } = keyspace;
  const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
  const { raw } = Encoding;
  const { length } = text;
  const ref = entries.create(key, keyStart, keyEnd, Type.string, raw, expireAtMs, access, length);
  const { bytes, start } = viewOf(keyspace, ref);
  const entry = { free: () => keyspace.releaseEntry(ref) };
  yield* filling(entry, text.readInto(bytes.subarray(start, start + length)));
  return ref;
}

const AOF_WRITER: ValueRewriter = {
  write(keyspace, ref, key, out) {
    const { bytes, start, end } = viewOf(keyspace, ref);
    out.begin(3);
    out.word('SET');
    out.word(key);
    out.wordOf(bytes, start, end);
  },
  freeze(keyspace, ref) {
    const { bytes, start, end, length, block } = viewOf(keyspace, ref);
    if (length < FROZEN_FROM_BYTES) return null;
    keyspace.arena.retain(block);
    return {
      *parts(key, out) {
        out.begin(3);
        out.word('SET');
        out.word(key);
        out.beginWord(length);
        for (let at = start; at < end; at += PART_BYTES) {
          out.append(bytes.subarray(at, Math.min(end, at + PART_BYTES)));
          yield;
        }
        out.endWord();
      },
      release: () => keyspace.arena.release(block),
    };
  },
};

function digest(keyspace: Keyspace, ref: Ref, into: Digest): void {
  const { bytes, start, end } = viewOf(keyspace, ref);
  into.mix(bytes.subarray(start, end));
}

function viewOf(keyspace: Keyspace, ref: Ref): ValueView {
  return keyspace.entries.view(ref, keyspace.singleton(ValueView));
}

export const STRING_FORMAT: ValueFormat = {
  type: Type.string,
  valkeyType: 0,
  rdb: RDB_WRITER,
  readers: [[RDB_STRING, readStringValue]],
  aof: AOF_WRITER,
  digest,
};
