import t from 'tap';
import { Arena } from '../../datatypes/store/arena.js';
import { ReplyWriter } from '../../protocol/reply.js';
import { oneOf, seeded } from '../helpers/seeded.js';

t.test(
  'replies stay intact until they are written, and their pages return to the pool',
  async (t) => {
    const random = seeded(t);
    const arena = new Arena();
    const { pool } = arena;
    const made = t.capture(pool, 'makePage', pool.makePage);
    const reply = new ReplyWriter(arena);
    const unsent = [];
    const wrong = [];
    const bulks = (count) => {
      let text = '';
      for (let i = 0; i < count; i++) {
        const value = random.hex(2).repeat(oneOf(random, [1, 200, 30_000, 60_000]));
        reply.bulk(Buffer.from(value));
        text += `$${value.length}\r\n${value}\r\n`;
      }
      return text;
    };
    const writeOldest = () => {
      const { parts, wanted, step } = unsent.shift();
      if (Buffer.concat(parts.map(({ bytes }) => bytes)).toString('latin1') !== wanted)
        wrong.push(step);
      for (const { done } of parts) done?.();
    };
    const flush = (wanted, step) =>
      reply.flush({
        send(bytes, start, end) {
          unsent.push({ parts: [{ bytes: bytes.subarray(start, end) }], wanted, step });
          return false;
        },
        sendAll: (parts) => unsent.push({ parts, wanted, step }),
      });
    for (let step = 0; step < 150; step++) {
      let wanted = '';
      for (let replies = random.int(4); replies > 0; replies--) {
        const mark = reply.defer();
        const count = random.int(8);
        const text = bulks(count);
        if (random.int(4) === 0) reply.rewind(mark);
        else {
          reply.resolveArray(mark, count);
          wanted += `*${count}\r\n${text}`;
        }
      }
      flush(wanted, step);
      while (unsent.length > random.int(4)) writeOldest();
    }
    flush(bulks(1), 'last');
    while (unsent.length > 0) writeOldest();
    t.strictSame(wrong, []);
    t.ok(pool.spareBytes > 0);
    t.equal(
      pool.idleBytes,
      made.args().reduce((sum, [bytes]) => sum + bytes, 0),
    );
  },
);

t.test(
  'a buffer with replies that were handed over is reused only if they were written',
  async (t) => {
    const long = Buffer.alloc(20_000, 'x');
    const sink = {
      send: () => true,
      sendAll: (parts) => parts.forEach(({ done }) => void done?.()),
    };
    for (const kept of [false, true]) {
      const reply = new ReplyWriter(new Arena());
      const handed = [];
      for (let i = 0; i < 20; i++) {
        reply.integer(i);
        reply.handOver({ keep: (bytes, start, end) => handed.push(bytes.subarray(start, end)) });
        reply.array(1);
        reply.shared(long);
        reply.ok();
        reply.markWritten(kept);
        reply.flush(sink);
      }
      const buffers = new Set(handed.map(({ buffer }) => buffer));
      if (kept)
        t.strictSame(
          handed.map(String),
          handed.map((_, i) => `:${i}\r\n`),
        );
      else t.ok(buffers.size <= 3, `${buffers.size} buffers`);
    }
  },
);
