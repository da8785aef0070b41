/**
 * The order of the IDs in a loaded stream.
 *
 * XSETID can lower the last ID below entries that were deleted but are still stored. Valkey, Redis and releases up to
 * 0.3.0 then append lower IDs after them, so their files can have IDs and nodes out of order. Lookups depend on the order,
 * so such a stream is rebuilt from its live entries.
 */
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE } from '../../datatypes/store/arena.js';
import { StreamId } from '../../datatypes/store/encodings/stream-id.js';
import type { EntryData, StreamNode } from '../../datatypes/store/encodings/stream-node.js';
import { IdIndex } from '../../datatypes/store/records/id-index.js';
import { RecordPlace } from '../../datatypes/store/records/record-list.js';
import type { Stream } from '../../datatypes/stream/value.js';
import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';

/** Where a live entry is stored: the words of its record in the temporary index. */
const Word = { block: 0, position: 1 } as const;

/** Visits all stored entries, deleted ones included, as long as `visit` returns true. Returns whether it always did. */
function everyEntry({ node, nodes }: Stream, visit: (node: StreamNode) => boolean): boolean {
  const place = new RecordPlace();
  for (let more = nodes.toFirst(place); more; more = nodes.next(place)) {
    nodes.readId(place, node.base);
    node.open(nodes.word(place, 0));
    for (let found = node.first(); found; found = node.next()) {
      if (!visit(node)) return false;
    }
  }
  return true;
}

/** Whether the IDs of all stored entries increase, and each lies between the ID of its node and that of the next. */
export function isInOrder(stream: Stream): boolean {
  const previous = new StreamId();
  let previousBlock = NONE;
  return everyEntry(stream, ({ base, id, listpack }) => {
    const next = listpack.block === previousBlock ? id : base;
    if (id.compare(base) < 0 || (previousBlock !== NONE && next.compare(previous) <= 0))
      return false;
    previous.copy(id);
    previousBlock = listpack.block;
    return true;
  });
}

/**
 * Rebuilds the nodes in the order of the live entries. Returns false if the stream is corrupt: two live entries have
 * the same ID, or there is no deleted entry that explains the disorder.
 */
export function sortEntries({ arena, settings }: Keyspace, stream: Stream): boolean {
  if (everyEntry(stream, ({ isDeleted }) => !isDeleted)) return false;
  const old = stream.duplicate();
  const live = new IdIndex(arena, 2).open(new Int32Array(1), 0);
  const place = new RecordPlace();
  try {
    const areDistinct = everyEntry(old, ({ id, isDeleted, listpack, position }) => {
      if (isDeleted) return true;
      if (live.seek(id, place)) return false;
      live.insertSought(id, place);
      live.setWord(place, Word.block, listpack.block);
      live.setWord(place, Word.position, position);
      return true;
    });
    if (!areDistinct) return false;
    while (stream.nodes.toLast(place)) stream.dropNode(place);
    const { streamNodeMaxBytes: maxBytes, streamNodeMaxEntries: maxEntries } = settings;
    const id = new StreamId();
    const buffer = new GrowingBytes(1024);
    for (let more = live.toFirst(place); more; more = live.next(place)) {
      old.node.open(live.word(place, Word.block)).enter(live.word(place, Word.position));
      stream.append(live.readId(place, id), copyEntry(old.node, buffer), { maxBytes, maxEntries });
    }
    return true;
  } finally {
    while (!live.dropLastChunk());
    old.free();
  }
}

/** Copies the fields and values of the current entry into `buffer`. */
function copyEntry(node: StreamNode, buffer: GrowingBytes): EntryData {
  const { listpack } = node;
  const offsets = new Float64Array(2 * node.fieldCount + 1);
  let count = 0;
  const copy = () => {
    buffer.copy(listpack.source, listpack.start, listpack.end);
    offsets[++count] = buffer.used;
  };
  buffer.used = 0;
  node.startFields();
  while (node.nextField()) {
    node.readField();
    copy();
    node.readValue();
    copy();
  }
  return { bytes: buffer.bytes, starts: offsets, ends: offsets.subarray(1), from: 0, to: count };
}
