/** The log of the replication stream, compared with one plain array of all bytes. */
import t from 'tap';
import { type Place, StreamLog } from '../../replication/replication-buffer.js';
import { seeded } from '../helpers/seeded.js';

/** Reads all that follows a place, and moves it to the end. */
function read(log: StreamLog, place: Place): Buffer {
  const pieces: Buffer[] = [];
  for (let piece = log.after(place); piece !== null; piece = log.after(place)) {
    pieces.push(Buffer.from(piece.bytes.subarray(piece.start, piece.end)));
    place.offset += piece.end - piece.start;
  }
  return Buffer.concat(pieces);
}

t.test('replicas at any place read the stream as it was written', async (t) => {
  const random = seeded(t);
  const backlogBytes = 300_000;
  const log = new StreamLog(1000, () => backlogBytes);
  let written = Buffer.alloc(0);
  const places: Place[] = [];
  const read1000 = (place: Place) => written.subarray(place.offset - 1000);
  for (let i = 0; i < 2000; i++) {
    const bytes = Buffer.alloc(random.int(i % 50 === 0 ? 60_000 : 500), `${i} `);
    const start = random.int(bytes.length + 1);
    log.append(bytes, start, bytes.length);
    written = Buffer.concat([written, bytes.subarray(start)]);
    // Only whole blocks count.
    const behind = Math.max(0, log.end - backlogBytes - log.first);
    const { surplusBytes } = log;
    if (surplusBytes > behind || surplusBytes < behind - backlogBytes / 16) {
      t.fail(`step ${i}: ${surplusBytes} of ${behind} bytes`);
    }
    if (places.length < 4) places.push(log.hold(log.end - random.int(log.end - log.first + 1)));
    const at = random.int(40);
    const place = places[at];
    if (place === undefined) continue;
    const expected = Buffer.from(read1000(place));
    if (!read(log, place).equals(expected)) t.fail(`step ${i}`);
    if (random.int(3) > 0) continue;
    log.release(place);
    places.splice(at, 1);
  }
  t.equal(log.end, 1000 + written.length);
  for (const place of places) log.release(place);
  log.append(Buffer.alloc(2 * backlogBytes), 0, 2 * backlogBytes);
  const kept = log.end - log.first;
  t.ok(kept >= backlogBytes && kept <= backlogBytes * 1.2, `${kept} bytes are kept`);
});

t.test('a slow replica keeps what it has not read', async (t) => {
  const log = new StreamLog(0, () => 100_000);
  const place = log.hold(0);
  const bytes = Buffer.alloc(1_000_000, 'abc');
  log.append(bytes, 0, bytes.length);
  t.equal(log.first, 0);
  t.ok(log.surplusBytes > 800_000, `${log.surplusBytes} bytes are kept for it alone`);
  t.ok(read(log, place).equals(bytes));
  log.dropOldBlocks();
  t.equal(log.surplusBytes, 0);
  log.release(place);
  log.append(bytes, 0, 50_000);
  t.ok(log.first > 800_000, 'the rest goes when the replica has read it');
  t.ok(log.memoryBytes < 250_000, `${log.memoryBytes} bytes`);
});

t.test('a smaller backlog takes effect with the next writes', async (t) => {
  let backlogBytes = 10_000_000;
  const log = new StreamLog(0, () => backlogBytes);
  log.append(Buffer.alloc(100), 0, 100);
  backlogBytes = 16_384;
  log.resized();
  log.append(Buffer.alloc(60_000), 0, 60_000);
  t.ok(log.first > 20_000, `the log begins at ${log.first}`);
});

t.test('what is not released is kept, however much it is, and can be dropped', async (t) => {
  const log = new StreamLog(0, () => 100_000);
  log.append(Buffer.from('applied'), 0, 7);
  log.prepare(Buffer.alloc(1_000_000), 0, 1_000_000);
  t.equal(log.first, 0);
  t.equal(log.end, 7);
  log.dropHeldBack();
  t.equal(log.written, 7);
});
