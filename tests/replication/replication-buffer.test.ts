/** The buffer of the replication stream, compared with one plain array of all bytes. */
import t from 'tap';
import { type Cursor, ReplicationBuffer } from '../../replication/replication-buffer.js';
import { seeded } from '../helpers/seeded.js';

/** Reads all that follows a cursor, and moves it to the end. */
function read(buffer: ReplicationBuffer, cursor: Cursor): Buffer {
  const pieces: Buffer[] = [];
  for (let piece = buffer.after(cursor); piece !== null; piece = buffer.after(cursor)) {
    pieces.push(Buffer.from(piece.bytes.subarray(piece.start, piece.end)));
    cursor.offset += piece.end - piece.start;
  }
  return Buffer.concat(pieces);
}

t.test('replicas at any cursor read the stream as it was written', async (t) => {
  const random = seeded(t);
  const backlogBytes = 300_000;
  const buffer = new ReplicationBuffer(1000, () => backlogBytes);
  let written = Buffer.alloc(0);
  const cursors: Cursor[] = [];
  const read1000 = (cursor: Cursor) => written.subarray(cursor.offset - 1000);
  for (let i = 0; i < 2000; i++) {
    const bytes = Buffer.alloc(random.int(i % 50 === 0 ? 60_000 : 500), `${i} `);
    const start = random.int(bytes.length + 1);
    buffer.append(bytes, start, bytes.length);
    written = Buffer.concat([written, bytes.subarray(start)]);
    // Only whole blocks count.
    const behind = Math.max(0, buffer.end - backlogBytes - buffer.first);
    const { surplusBytes } = buffer;
    if (surplusBytes > behind || surplusBytes < behind - backlogBytes / 16) {
      t.fail(`step ${i}: ${surplusBytes} of ${behind} bytes`);
    }
    if (cursors.length < 4)
      cursors.push(buffer.hold(buffer.end - random.int(buffer.end - buffer.first + 1)));
    const at = random.int(40);
    const cursor = cursors[at];
    if (cursor === undefined) continue;
    const expected = Buffer.from(read1000(cursor));
    if (!read(buffer, cursor).equals(expected)) t.fail(`step ${i}`);
    if (random.int(3) > 0) continue;
    buffer.release(cursor);
    cursors.splice(at, 1);
  }
  t.equal(buffer.end, 1000 + written.length);
  for (const cursor of cursors) buffer.release(cursor);
  buffer.append(Buffer.alloc(2 * backlogBytes), 0, 2 * backlogBytes);
  const kept = buffer.end - buffer.first;
  t.ok(kept >= backlogBytes && kept <= backlogBytes * 1.2, `${kept} bytes are kept`);
});

t.test('a slow replica keeps what it has not read', async (t) => {
  const buffer = new ReplicationBuffer(0, () => 100_000);
  const cursor = buffer.hold(0);
  const bytes = Buffer.alloc(1_000_000, 'abc');
  buffer.append(bytes, 0, bytes.length);
  t.equal(buffer.first, 0);
  t.ok(buffer.surplusBytes > 800_000, `${buffer.surplusBytes} bytes are kept for it alone`);
  t.ok(read(buffer, cursor).equals(bytes));
  buffer.dropOldBlocks();
  t.equal(buffer.surplusBytes, 0);
  buffer.release(cursor);
  buffer.append(bytes, 0, 50_000);
  t.ok(buffer.first > 800_000, 'the rest goes when the replica has read it');
  t.ok(buffer.memoryBytes < 250_000, `${buffer.memoryBytes} bytes`);
});

t.test('a smaller backlog takes effect with the next writes', async (t) => {
  let backlogBytes = 10_000_000;
  const buffer = new ReplicationBuffer(0, () => backlogBytes);
  buffer.append(Buffer.alloc(100), 0, 100);
  backlogBytes = 16_384;
  buffer.resized();
  buffer.append(Buffer.alloc(60_000), 0, 60_000);
  t.ok(buffer.first > 20_000, `the buffer begins at ${buffer.first}`);
});

t.test('what is not released is kept, however much it is, and can be dropped', async (t) => {
  const buffer = new ReplicationBuffer(0, () => 100_000);
  buffer.append(Buffer.from('applied'), 0, 7);
  buffer.appendUnapplied(Buffer.alloc(1_000_000), 0, 1_000_000);
  t.equal(buffer.first, 0);
  t.equal(buffer.end, 7);
  buffer.dropUnapplied();
  t.equal(buffer.written, 7);
});
