/** `used_memory` estimates the size of JavaScript objects by constants. They are compared with the heap here. */
import v8 from 'node:v8';
import vm from 'node:vm';
import t from 'tap';
import { startServer } from '../../helpers/server.js';

type Words = readonly string[];

const LONG = 'x'.repeat(100);
const RESP3 = ['HELLO', '3'];

/**
 * State that the server keeps in JavaScript objects: a request that adds one more object, and requests to run first.
 */
const KEPT: Readonly<Record<string, readonly [request: (i: number) => Words, ...before: Words[]]>> =
  {
    channels: [(i) => ['SUBSCRIBE', `channel:${i}`], RESP3],
    patterns: [(i) => ['PSUBSCRIBE', `channel:${i}`], RESP3],
    'keys in caches of clients': [
      (i) => ['GET', `${LONG}${i}`],
      RESP3,
      ['CLIENT', 'TRACKING', 'ON'],
    ],
    'prefixes of such keys': [
      (i) => ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', `${i}:`],
      RESP3,
    ],
    'watched keys': [(i) => ['WATCH', `k:${i}`]],
    'queued requests': [(i) => ['SET', 'k', `${i}`], ['MULTI']],
    scripts: [(i) => ['SCRIPT', 'LOAD', `return ${i}`]],
    'entries of the command log': [
      (i) => ['SET', 'k', `${i}`],
      ['CONFIG', 'SET', 'slowlog-log-slower-than', '0', 'slowlog-max-len', '100000'],
    ],
  };

/** Bytes that V8 itself may add or free during a test, e.g. for compiled code. */
const OTHERS_BYTES = 800_000;
/** A test adds objects until they outweigh those. */
const ADDED_BYTES = 3 * OTHERS_BYTES;
const MAX_OBJECTS = 200_000;

v8.setFlagsFromString('--expose-gc');
const collectGarbage = vm.runInNewContext('gc') as () => void;

const file = t;
for (const [name, [request, ...before]] of Object.entries(KEPT)) {
  t.test(`used_memory counts ${name} with about the memory that they take`, async (t) => {
    // Each server lives to the end of the file: a closed one would be collected while another is measured.
    const { server } = await startServer(file);
    const { arena } = server.engine.context;
    const { memoryUsage } = server.engine;
    const client = server.client();
    let objects = 0;
    const keep = async (bytes: number) => {
      const aim = memoryUsage.usedBytes + bytes;
      do await client.call(...request(objects++));
      while (objects % 1000 !== 0 || (memoryUsage.usedBytes < aim && objects < MAX_OBJECTS));
      // Objects with finalizers are freed after the first collection, in the next round of the event loop.
      collectGarbage();
      await new Promise((resolve) => setImmediate(resolve));
      collectGarbage();
      const { heapUsed, external } = process.memoryUsage();
      // The unused part of the arena's pages is not part of `used_memory`.
      const unused = arena.reservedBytes + arena.pool.spareBytes - arena.usedBytes;
      return { held: heapUsed + external - unused, counted: memoryUsage.usedBytes };
    };
    for (const words of before) await client.call(...words);
    // Allocate the reserve for out-of-memory situations now, so that it does not appear in the difference.
    arena.ensureMemory();
    const first = await keep(0);
    const last = await keep(ADDED_BYTES);
    const [held, counted] = [last.held - first.held, last.counted - first.counted];
    t.ok(
      counted > (held - OTHERS_BYTES) * 0.7 && counted < held * 1.5,
      `${counted} bytes counted, ${held} held`,
    );
  });
}
