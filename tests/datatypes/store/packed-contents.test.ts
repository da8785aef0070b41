import t, { type Test } from 'tap';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { Intset } from '../../../datatypes/store/encodings/intset.js';
import { Listpack } from '../../../datatypes/store/encodings/listpack.js';
import { Encoding, Type } from '../../../datatypes/store/entry.js';
import { MAX_PACKED_ENTRY } from '../../../datatypes/store/packed-contents.js';
import { startKeyspace } from '../../helpers/keyspace.js';
import { startServer } from '../../helpers/server.js';

const KEY = Buffer.from('key');

/** A database with the list `key`, which is empty and has room for `room` bytes. */
function startList(t: Test, room = 0) {
  const { database, keyspace } = startKeyspace(t);
  const listpack = new Listpack(keyspace.arena);
  const ref = database.addPacked(KEY, 0, KEY.length, Type.list, listpack, room);
  return { database, entries: keyspace.entries, keyspace, listpack, ref };
}

function append(database: Database, ref: Ref, listpack: Listpack, text: string): Ref {
  const bytes = Buffer.from(text);
  listpack.append(bytes, 0, bytes.length);
  return database.storePacked(ref, listpack);
}

const find = (database: Database) => database.findForWrite(KEY, 0, KEY.length);

t.test('a short listpack grows in the block of its entry, then gets one of its own', async (t) => {
  const { database, entries, keyspace, listpack, ref: first } = startList(t);
  let ref = first;
  for (let count = 1; count <= 20; count++) {
    ref = append(database, ref, listpack, 'ten bytes.');
    t.equal(find(database), ref);
    t.equal(entries.openPacked(ref, new Listpack(keyspace.arena)).count, count);
    const isLong = entries.hasExternalValue(ref);
    t.equal(isLong, 20 + 7 + 12 * count > MAX_PACKED_ENTRY, `${count} elements`);
    t.equal(keyspace.arena.liveBlocks, isLong ? 3 : 2, 'the entry, the table and the value');
    if (isLong) t.equal(keyspace.arena.capacity(ref), 32, 'the entry has no room left');
  }
});

t.test('an entry that moves keeps what was changed since its contents moved', async (t) => {
  const { database, entries, listpack, ref } = startList(t);
  const text = Buffer.from('x'.repeat(50));
  listpack.append(text, 0, text.length);
  entries.setAccess(ref, 77);
  entries.setEncoding(ref, Encoding.packedTable);
  const next = database.storePacked(ref, listpack);
  t.not(next, ref);
  t.equal(entries.access(next), 77);
  t.equal(entries.encoding(next), Encoding.packedTable);
  t.equal(Buffer.from(entries.key(next)).toString(), 'key');
});

t.test('contents that are not stored after a change leave the entry as it was', async (t) => {
  const { database, entries, keyspace, listpack, ref } = startList(t);
  const stored = append(database, ref, listpack, 'kept');
  const text = Buffer.from('x'.repeat(50));
  listpack.append(text, 0, text.length);
  listpack.free();
  t.equal(find(database), stored);
  t.equal(entries.openPacked(stored, new Listpack(keyspace.arena)).count, 1);
});

t.test('an entry that a reply refers to is copied before its listpack changes', async (t) => {
  const { database, entries, keyspace, listpack, ref } = startList(t, 40);
  const { arena } = keyspace;
  t.equal(append(database, ref, listpack, 'one'), ref, 'there is room');
  arena.retain(ref);
  const next = append(database, ref, listpack, 'two');
  t.not(next, ref);
  t.equal(entries.openPacked(ref, new Listpack(arena)).count, 1);
  t.equal(entries.openPacked(next, new Listpack(arena)).count, 2);
  arena.release(ref);
});

t.test('an entry becomes shorter when its listpack is converted', async (t) => {
  const { database, entries, keyspace, listpack, ref } = startList(t, 100);
  const { arena } = keyspace;
  listpack.leaveEntry();
  entries.setValue(ref, listpack.block);
  const next = database.trimEntry(ref);
  t.equal(arena.capacity(next), 32);
  t.equal(entries.value(next), listpack.block);
  t.equal(find(database), next);
  t.equal(database.trimEntry(next), next);
});

t.test('an intset in an entry is widened in place when there is room', async (t) => {
  const { database, keyspace } = startKeyspace(t);
  const intset = new Intset(keyspace.arena);
  const set = { type: Type.set, encoding: Encoding.intset, expireAtMs: -1, access: 0 };
  const ref = keyspace.entries.createPacked(KEY, 0, KEY.length, set, intset, 60);
  database.putEntry(database.hashOf(ref), NONE, ref);
  for (const text of ['5', '-3', '70000', '-5000000000', '1']) {
    t.ok(intset.parse(Buffer.from(text), 0, text.length) && intset.add());
  }
  t.equal(database.storePacked(ref, intset), ref);
  const found = Array.from({ length: intset.count }, (_, i) => {
    intset.readText(i);
    return Buffer.from(intset.source.subarray(0, intset.end)).toString();
  });
  t.strictSame(found, ['-5000000000', '-3', '1', '5', '70000']);
});

t.test('a small collection takes no more memory than in Valkey', async (t) => {
  const { call } = await startServer(t);
  const bytesOf = async (...request: string[]) => {
    await call(...request);
    return call('MEMORY', 'USAGE', 'key:0000007');
  };
  // The numbers are Valkey's.
  const limits = [
    [['RPUSH', 'key:0000007', 'v'.repeat(100)], 144],
    [['RPUSH', 'key:0000007', ...Array(9).fill('v'.repeat(100))], 1312],
    [['HSET', 'key:0000007', 'f0', 'm00'], 48],
    [['SADD', 'key:0000007', '100', '101'], 48],
    [['ZADD', 'key:0000007', '0', 'm00'], 48],
  ] as const;
  for (const [request, most] of limits) {
    if (request[0] !== 'RPUSH') await call('DEL', 'key:0000007');
    t.equal(await bytesOf(...request), most, request.slice(0, 3).join(' ').slice(0, 40));
  }
});
