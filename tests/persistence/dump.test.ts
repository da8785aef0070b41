import t from 'tap';
import { NO_OBSERVER } from '../../datatypes/keyspace/observer.js';
import { Listpack } from '../../datatypes/store/encodings/listpack.js';
import { LzfCompressor, lzfDecompress } from '../../datatypes/store/encodings/lzf.js';
import { Crc64 } from '../../persistence/rdb/crc64.js';
import { checkDumpPayload } from '../../persistence/rdb/dump-payload.js';
import { RdbReader } from '../../persistence/rdb/reader.js';
import {
  rdbLengthSize,
  rdbStringSizeMax,
  writeRdbLength,
  writeRdbString,
} from '../../persistence/rdb/strings.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { viewOf } from '../../protocol/bytes/byte-views.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { Random } from '../../runtime/random.js';
import { closing } from '../helpers/closing.js';
import { dumpPayload } from '../helpers/dump-payload.js';
import { fc } from '../helpers/properties.js';
import { needVersion } from '../helpers/reference.js';
import { startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';
import { connect } from '../helpers/wire.js';

const compressor = new LzfCompressor();

/** Words of 1 to 5 letters among random bytes, which are `noise` of 256 parts: some of it is worth compressing. */
function mixedBytes(length: number, noise: number): Buffer<ArrayBuffer> {
  const random = new Random(length + noise);
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length;) {
    const word = random.uint32();
    if ((word & 255) < noise) bytes[at++] = word >>> 8;
    else at += bytes.write('lorem'.slice(word % 5), at, 'latin1');
  }
  return bytes;
}

function stored(bytes: Uint8Array): Uint8Array {
  const into = new Uint8Array(rdbStringSizeMax(bytes.length) + 2);
  return into.subarray(2, writeRdbString(bytes, 0, bytes.length, into, 2, compressor));
}

/** Byte strings with repetitions, which can be compressed. */
const repetitive = fc
  .array(
    fc.oneof(
      fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 5 }), fc.integer({ min: 1, max: 400 })),
      fc.tuple(fc.uint8Array({ maxLength: 60, max: 3 }), fc.constant(1)),
      fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.constant(1)),
    ),
    { maxLength: 8 },
  )
  .map((parts) => Buffer.concat(parts.flatMap(([bytes, times]) => Array(times).fill(bytes))));

t.test('Crc64 gives the published check value, in any pieces', async (t) => {
  t.equal(new Crc64().update(latin1('123456789')).toString(), 'e9c6d914c4b8d9ca');
  const bytes = Uint8Array.from({ length: 100 }, (_, i) => (i * 37) & 255);
  const whole = new Crc64().update(bytes).toString();
  for (let cut = 0; cut <= 100; cut++) {
    t.equal(new Crc64().update(bytes, 0, cut).update(bytes, cut).toString(), whole);
  }
});

t.test('Crc64 gives the same for a long range as for its pieces', async (t) => {
  const bytes = mixedBytes(300_011, 200);
  const pieces = new Crc64().update(bytes, 0, 3);
  for (let at = 3; at < bytes.length; at += 1000) {
    pieces.update(bytes, at, Math.min(at + 1000, bytes.length));
  }
  t.equal(new Crc64().update(bytes, 0, 3).update(bytes, 3).toString(), pieces.toString());
});

t.test('A Crc64 that has had a long range gives the same as a new one', async (t) => {
  const bytes = mixedBytes(100_003, 200);
  const used = new Crc64().update(bytes);
  for (const end of [0, 9, 511, 512, 519, 4001]) {
    t.equal(`${used.reset().update(bytes, 0, end)}`, `${new Crc64().update(bytes, 0, end)}`);
  }
});

t.test('LZF restores compressed strings, with one table for many inputs', async (t) => {
  await fc.assert(
    fc.property(repetitive, (bytes) => {
      const packed = new Uint8Array(bytes.length);
      const size = compressor.compress(bytes, 0, bytes.length, packed, 0, bytes.length);
      if (size === 0) return;
      const back = new Uint8Array(bytes.length);
      t.ok(lzfDecompress(viewOf(packed), 0, size, viewOf(back), 0, back.length));
      t.equal(Buffer.compare(bytes, back), 0);
    }),
    { numRuns: 300 },
  );
});

slowTest('the result of a compressor does not depend on earlier inputs', async (t) => {
  const used = new LzfCompressor();
  const input = mixedBytes(250_000, 60);
  const compress = (by: LzfCompressor) => {
    const packed = new Uint8Array(input.length);
    return packed.subarray(0, by.compress(input, 0, input.length, packed, 0, input.length));
  };
  const expected = compress(new LzfCompressor());
  t.ok(expected.length > 0);
  // 25 MB in all: the positions in the table wrap around.
  for (let i = 0; i < 100; i++) t.equal(Buffer.compare(compress(used), expected), 0);
  const long = Buffer.concat(Array(80).fill(input));
  const packed = new Uint8Array(long.length);
  const size = used.compress(long, 0, long.length, packed, 0, long.length);
  const back = new Uint8Array(long.length);
  t.ok(
    lzfDecompress(viewOf(packed), 0, size, viewOf(back), 0, long.length),
    'so does a single input of 20 MB',
  );
  t.equal(Buffer.compare(back, long), 0);
});

t.test('lzfDecompress refuses broken input and writes nothing outside its range', async (t) => {
  const broken = [[5, 1], [0x20, 0], [0, 97, 0xe0, 1], [0, 97, 0x20, 5], [0, 97, 0x20], [0xe0]];
  for (const bytes of broken) {
    const output = new Uint8Array(64);
    t.notOk(
      lzfDecompress(viewOf(Uint8Array.from(bytes)), 0, bytes.length, viewOf(output), 0, 64),
      `${bytes}`,
    );
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), fc.nat(50), (bytes, length) => {
      const output = new Uint8Array(100).fill(7);
      lzfDecompress(viewOf(bytes), 0, bytes.length, viewOf(output), 20, length);
      t.ok(output.subarray(0, 20).every((byte) => byte === 7));
      t.ok(output.subarray(20 + length).every((byte) => byte === 7));
    }),
  );
});

t.test('lzfDecompress repeats a pattern that is shorter than the reference', async (t) => {
  for (const pattern of ['a', 'ab', 'abc', 'abcd', 'abcde', 'abcdefgh']) {
    // With the literals behind the reference, there is room to copy in steps.
    for (const rest of ['z', 'stuvwxyz']) {
      const literals = (text: string) => [text.length - 1, ...latin1(text)];
      const reference = [0xe0, 21 - 9, pattern.length - 1];
      const packed = Uint8Array.from([...literals(pattern), ...reference, ...literals(rest)]);
      const expected = pattern + ''.padEnd(21, pattern) + rest;
      const output = Buffer.alloc(expected.length);
      t.ok(lzfDecompress(viewOf(packed), 0, packed.length, viewOf(output), 0, output.length));
      t.equal(`${output}`, expected);
    }
  }
});

t.test('the compressor needs some room beyond its result', async (t) => {
  const cases: [text: string, packed: string, least: number][] = [
    ['abcabcabc', '\x03abca \x02\x01bc', 11],
    ['a'.repeat(24), '\x01aa\xe0\x0b\x00\x01aa', 10],
    ['xyzxyzxyz!xyz', '\x03xyzx`\x02\x00! \x06', 15],
  ];
  for (const [text, packed, least] of cases) {
    const output = new Uint8Array(64);
    t.equal(compressor.compress(latin1(text), 0, text.length, output, 0, least - 1), 0, text);
    const size = compressor.compress(latin1(text), 0, text.length, output, 0, least);
    t.equal(Buffer.from(output.subarray(0, size)).toString('latin1'), packed, text);
  }
});

t.test('the compressor never writes past its limit', async (t) => {
  await fc.assert(
    fc.property(repetitive, fc.nat(80), (bytes, limit) => {
      const output = new Uint8Array(limit + 8).fill(7);
      t.ok(compressor.compress(bytes, 0, bytes.length, output, 0, limit) <= limit);
      t.ok(output.subarray(limit).every((byte) => byte === 7));
    }),
    { numRuns: 300 },
  );
});

t.test('lengths take 1, 2, 5 or 9 bytes and can be read again', async (t) => {
  const into = new Uint8Array(16);
  for (const value of [0, 63, 64, 16383, 16384, 0xffffffff, 0x100000000, 2 ** 53 - 1]) {
    const end = writeRdbLength(value, into, 1);
    t.equal(end - 1, rdbLengthSize(value));
    const reader = new RdbReader().point(into, 1, end);
    t.strictSame([reader.length(), reader.at, reader.failed], [value, end, false]);
    for (let cut = 1; cut < end; cut++) {
      t.strictSame([reader.point(into, 1, cut).length(), reader.missingBytes > 0], [0, true]);
    }
  }
  const beyond = new RdbReader().point(new Uint8Array(9).fill(255).fill(0x81, 0, 1), 0, 9);
  t.strictSame([beyond.length(), beyond.failed, beyond.missingBytes > 0], [0, true, false]);
});

t.test('canonical integers of up to 32 bits have a short encoding', async (t) => {
  t.strictSame([...stored(latin1('-128'))], [0xc0, 0x80]);
  t.strictSame([...stored(latin1('128'))], [0xc1, 0x80, 0x00]);
  t.strictSame([...stored(latin1('-2147483648'))], [0xc2, 0, 0, 0, 0x80]);
  t.strictSame([...stored(latin1('2147483648'))], [10, ...latin1('2147483648')]);
  t.strictSame([...stored(latin1('007'))], [3, ...latin1('007')]);
});

t.test(
  'a reader refuses truncated strings, and sizes that no compressed string can have',
  async (t) => {
    for (const text of ['', '-5', '300', '70000', 'text', 'a'.repeat(90), 'x1'.repeat(400)]) {
      const bytes = stored(latin1(text));
      const reader = new RdbReader().point(bytes, 0, bytes.length);
      t.equal(Buffer.from(reader.string() ?? []).toString(), text);
      for (let cut = 0; cut < bytes.length; cut++) {
        t.strictSame([reader.point(bytes, 0, cut).string(), reader.missingBytes > 0], [null, true]);
      }
    }
    const hostile = Uint8Array.from([0xc3, 1, 0x80, 0xff, 0xff, 0xff, 0xff, 0]);
    t.equal(new RdbReader().point(hostile, 0, hostile.length).string(), null);
    t.equal(new RdbReader().point(Uint8Array.from([0xc4, 1]), 0, 2).string(), null);
  },
);

t.test(
  'checkDumpPayload accepts our payloads, and refuses them when any byte is changed',
  async (t) => {
    const payload = dumpPayload(0, stored(latin1('value')));
    t.equal(checkDumpPayload(payload), payload.length - 10);
    for (let i = 0; i < payload.length; i++) {
      const changed = Uint8Array.from(payload);
      changed[i] = (changed[i] ?? 0) ^ 1;
      t.equal(checkDumpPayload(changed), -1);
    }
    t.equal(checkDumpPayload(payload.subarray(0, 9)), -1);
  },
);

t.test('payloads of strings are identical to those of Valkey', async (t) => {
  const reference = await needVersion(t, 'valkey@9.1');
  if (!reference) return;
  const { wire } = reference;
  const integers = fc
    .integer({ min: -70_000, max: 70_000 })
    .map((value) => Buffer.from(`${value}`));
  const runs = Array.from({ length: 300 }, (_, length) => Buffer.alloc(length, 'a'));
  const values = [
    ...(await fc.sample(fc.oneof(repetitive, repetitive, integers), { numRuns: 1500 })),
    ...runs,
  ];
  for (const size of [30_000, 200_000]) values.push(Buffer.alloc(size, 'lorem ipsum 0123 '));
  for (const size of [1000, 60_000, 66_000, 200_000]) {
    for (const noise of [20, 60, 150, 220, 256]) values.push(mixedBytes(size, noise));
  }
  const replies = await wire.pipeline(
    values.flatMap((value) => [
      ['SET', 'k', value],
      ['DUMP', 'k'],
    ]),
  );
  for (const [i, value] of values.entries()) {
    const reply = replies[2 * i + 1] ?? Buffer.alloc(0);
    const real = reply.subarray(reply.indexOf('\r\n') + 2, -2);
    if (Buffer.compare(dumpPayload(0, stored(value)), real) !== 0) t.fail(value.toString('hex'));
    if (checkDumpPayload(real) !== real.length - 10) t.fail('footer');
  }
  t.equal(replies.length, 2 * values.length);
});

t.test('checkDumpPayload accepts the versions that Valkey does, and those of Redis', async (t) => {
  const reference = await needVersion(t, 'valkey@9.1');
  if (!reference) return;
  const { wire } = reference;
  for (const mode of ['strict', 'relaxed']) {
    await wire.send(['CONFIG', 'SET', 'rdb-version-check', mode]);
    for (const version of [0, 1, 6, 11, 12, 79, 80, 82, 500, 65535]) {
      const payload = dumpPayload(0, latin1('\x01v'));
      const footer = payload.length - 10;
      payload[footer] = version & 255;
      payload[footer + 1] = version >> 8;
      new Crc64().update(payload, 0, footer + 2).writeTo(payload, footer + 2);
      const reply = `${await wire.send(['RESTORE', 'k', '0', payload, 'REPLACE'])}`;
      const taken = checkDumpPayload(payload, { relaxed: mode === 'relaxed' }) !== -1;
      const refusal = '-ERR DUMP payload version or checksum are wrong\r\n';
      const isOfRedis = mode === 'strict' && version >= 12 && version <= 14;
      t.equal(reply, taken !== isOfRedis ? '+OK\r\n' : refusal, `${mode} ${version}`);
    }
  }
});

t.test('A count marked as an encoded string is its low six bits, as on Valkey', async (t) => {
  const reference = await needVersion(t, 'valkey@9.1');
  if (!reference) return;
  const { port } = await startServer(t, { listen: true });
  const ours = closing(t, await connect(port));
  const bodies: readonly (readonly [type: number, body: string])[] = [
    [1, '\xc2\x01a\x01b'],
    [2, '\xc2\x01a\x01b'],
    [2, '\xf4\x01a\x01b'],
    [4, '\xc1\x01a\x01b'],
    [5, '\xc1\x01a\x00\x00\x00\x00\x00\x00\xf0\x3f'],
    [18, '\xc1\x01\x01a'],
    [18, '\x01\xc1\x01a'],
  ];
  for (const [type, body] of bodies) {
    const payload = dumpPayload(type, latin1(body));
    const about = `${type} ${JSON.stringify(body)}`;
    const replies: string[] = [];
    for (const wire of [ours, reference.wire]) {
      const restored = await wire.send(['RESTORE', 'k', '0', payload, 'REPLACE']);
      replies.push(`${restored}${(await wire.send(['DUMP', 'k'])).toString('latin1')}`);
    }
    t.equal(replies[0], replies[1], about);
  }
});

t.test('The log explains what is wrong with a payload, as for a file', async (t) => {
  const { call, server } = await startServer(t);
  const { keyspace } = server.engine.context;
  const payloads: readonly (readonly [type: number, body: string, words: string | null])[] = [
    [2, '\x02\x01a\x01a', 'Duplicate set members detected'],
    [0, '\xc3\x03\x05\x40aa', 'Invalid LZF compressed string'],
    [2, '\x02\x01a', null],
    [2, '\x82', 'Unknown length encoding 2 in rdbLoadLen()'],
    [0, '\xc4', 'Unknown RDB string encoding type 4'],
    [22, '\x01\x01a\x01b\xfe\xff\xff\xff\xff\xff\xff\xff', null],
    [4, '\x02\x01a\x01b\x01a\x01c', 'Hash with dup elements'],
    [5, '\x01\x01a\x00\x00\x00\x00\x00\x00\xf8\x7f', 'Zset with NAN score detected'],
    [9, '\x05abcde', 'Zipmap integrity check failed.'],
    [11, '\x05abcde', 'Intset integrity check failed.'],
    [13, '\x05abcde', 'Hash ziplist integrity check failed.'],
    [14, '\x01\x05abcde', 'Ziplist integrity check failed.'],
    [18, '\x01\x03\x01a', 'Quicklist integrity check failed.'],
    [18, '\x01\x01\x00', null],
    [20, '\x05abcde', 'Set listpack integrity check failed.'],
  ];
  for (const [type, body, words] of payloads) {
    let logged: string | null = null;
    keyspace.observer = {
      ...NO_OBSERVER,
      payloadRefused: (message) => {
        logged = message;
      },
    };
    const payload = dumpPayload(type, latin1(body));
    await t.rejects(call('RESTORE', 'k', 0, payload), /Bad data format/);
    const expected = words === null ? null : `Internal error in RDB reading offset 0 -> ${words}`;
    t.equal(logged, expected, `type ${type}`);
  }
});

t.test('RESTORE of a large hash keeps fields and values apart that are both decoded', async (t) => {
  const { call } = await startServer(t);
  // Integers have an encoding of their own, and repeated letters are compressed.
  const texts = (i: number) => [`${i}`, `${'x'.repeat(40)}${i}`];
  const pairs = Array.from({ length: 400 }, (_, i) =>
    texts(i).map((field, n) => [field, texts(-i)[(i + n) % 2] ?? '']),
  ).flat();
  await call('HSET', 'h', ...pairs.flat());
  await call('EVAL', "server.call('RESTORE', 'copy', 0, server.call('DUMP', 'h'))", 0);
  const fields = pairs.map(([field = '']) => field);
  t.strictSame(
    await call('HMGET', 'copy', ...fields),
    pairs.map(([, value]) => value),
  );
});

t.test('RESTORE makes no room for more elements than a payload can hold', async (t) => {
  const { call, server } = await startServer(t);
  const billion = [0x80, 0x40, 0, 0, 0];
  for (const type of [2, 4, 5]) {
    const payload = dumpPayload(type, Uint8Array.of(...billion, 1, 97));
    await t.rejects(call('RESTORE', 'k', 0, payload), /Bad data format/);
  }
  const { arena } = server.engine.context;
  t.ok(arena.reservedBytes + arena.pool.idleBytes < 2 ** 20);
});

t.test('RESTORE rejects a listpack in which a field or member occurs twice', async (t) => {
  const limits = ['hash', 'set', 'zset'].map((type) => [`${type}-max-listpack-entries`, '2000']);
  const { call, server } = await startServer(t, { config: Object.fromEntries(limits) });
  const types = { hash: 16, zset: 17, set: 20 };
  for (const [type, byte] of Object.entries(types)) {
    for (const size of [1, 2, 13, 512, 513, 1500]) {
      const names = Array.from({ length: size }, (_, i) => (i % 2 ? `${i}` : `name:${i}`));
      const payloadOf = (all) => {
        const listpack = new Listpack(server.engine.context.arena).create();
        for (const name of all) {
          listpack.append(latin1(name), 0, name.length);
          if (type !== 'set') listpack.appendInteger(1);
        }
        const out = new RdbWriter(null);
        out.string(Uint8Array.from(listpack.contents));
        listpack.free();
        return dumpPayload(byte, out.finish());
      };
      t.equal(await call('RESTORE', 'k', 0, payloadOf(names), 'REPLACE'), 'OK');
      for (const twice of [names[0], names.at(-1)])
        await t.rejects(call('RESTORE', 'bad', 0, payloadOf([...names, twice])), /Bad data format/);
    }
  }
});
