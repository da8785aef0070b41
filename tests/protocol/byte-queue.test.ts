import assert from 'node:assert/strict';
import t from 'tap';
import { ByteQueue } from '../../protocol/bytes/byte-queue.js';
import { oneOf, seeded } from '../helpers/seeded.js';

t.test('ByteQueue returns all bytes in order, and splits no write', async (t) => {
  const random = seeded(t);
  const queue = new ByteQueue();
  const writes: Buffer[] = [];
  const check = (bytes: Uint8Array = Buffer.alloc(0)) => {
    for (let at = 0; at < bytes.length; at += writes.shift().length)
      assert.ok(writes[0].equals(bytes.subarray(at, at + writes[0].length)));
  };
  for (let step = 0; step < 1000; step++) {
    const bytes = Buffer.alloc(1 + random.int(oneOf(random, [3, 3, 300, 90_000])), step);
    writes.push(Buffer.from(bytes));
    if (random.int(2) === 0) queue.push({ bytes });
    else {
      queue.copy(bytes);
      bytes.fill(0);
    }
    if (random.int(4) === 0) check(random.int(3) === 0 ? queue.takeAll() : queue.shift()?.bytes);
    assert.equal(
      queue.byteLength,
      writes.reduce((sum, { length }) => sum + length, 0),
    );
  }
  check(queue.takeAll());
  t.strictSame([writes, queue.chunkCount], [[], 0]);
});
