/** Data that only another primary or a hand-made payload can produce must load again too. */
import t, { type Test } from 'tap';
import { encodeRequest } from '../../protocol/request-writer.js';
import { contentsOf, differenceOf } from '../helpers/contents.js';
import { startWithModules } from '../helpers/modules.js';
import { loadBytes, savedBytes } from '../helpers/rdb.js';
import { Replayer } from '../helpers/replay.js';
import { startWithSearch } from '../helpers/search.js';

/** A replica. `obey` returns the warning that a request causes, and `reload` what its RDB file changes. */
async function startReplica(t: Test) {
  const { engine } = (await startWithSearch(t, { replays: false })).server;
  const replica = new Replayer(engine);
  t.teardown(() => replica.server.close());
  return {
    obey: (line: string) => replica.run([encodeRequest(line.split(' '))]),
    reload() {
      loadBytes(engine, savedBytes(replica.server));
      return differenceOf(contentsOf(replica.server), contentsOf(engine));
    },
  };
}

t.test('a replica can load the deepest document that it accepts from a primary', async (t) => {
  const { obey, reload } = await startReplica(t);
  const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
  t.equal(obey('JSON.SET k $ []'), undefined);
  t.equal(obey(`JSON.ARRAPPEND k $ ${nested(1001)}`), undefined);
  t.match(obey(`JSON.ARRAPPEND k $ ${nested(1002)}`), /sending an error/);
  t.equal(obey(`JSON.SET rewritten . ${nested(1002)}`), undefined);
  t.equal(reload(), null);
});

for (const options of ['HNSW 8 M 1', 'FLAT 8 BLOCK_SIZE 0']) {
  t.test(`a vector field of valkey-search 1.0 loads: ${options}`, async (t) => {
    const request = `FT.CREATE i SCHEMA v VECTOR ${options} TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2`;
    const { obey, reload } = await startReplica(t);
    t.equal(obey(request), undefined);
    t.equal(obey('HSET k v abcd'), undefined);
    t.equal(reload(), null);
    const { call } = await startWithSearch(t);
    await t.rejects(call(...request.split(' ')), /Value below minimum/);
  });
}

t.test('a Bloom filter does not grow beyond a total capacity of 64 bits', async (t) => {
  const { call } = await startWithModules(t);
  // One full filter, in the format of BF.LOAD. With these rates, the next one would need only 200 bytes.
  const data = Buffer.alloc(100);
  const capacity = 2n ** 62n;
  data[0] = 1;
  data.writeUInt32LE(1, 1);
  for (const at of [5, 13]) data.writeDoubleLE(1 - 2 ** -53, at);
  data.writeBigUInt64LE(1n, 22);
  data.writeBigUInt64LE(46n, 30);
  data[38] = 1;
  data.writeBigUInt64LE(1n, 39);
  data.writeUInt32LE(1, 47);
  for (const at of [84, 92]) data.writeBigUInt64LE(capacity, at);
  await call('BF.LOAD', 'k', data);
  await t.rejects(call('BF.ADD', 'k', 'a'), /exceeds bloom object memory limit/);
  t.equal(await call('DEBUG', 'RELOAD'), 'OK');
});
