/** XINFO STREAM and MEMORY USAGE describe a stream without walking it. */
import assert from 'node:assert/strict';
import { RecordList } from '../../datatypes/store/records/record-list.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

const config = { 'stream-node-max-entries': 1, 'enable-debug-command': 'yes' };

/** The nodes of a radix tree with these keys, by its definition. */
function nodesOf(keys: readonly Buffer[], from = 0): number {
  if (keys.length === 0 || from === 16) return 1;
  let depth = from;
  while (depth < 16 && keys.every((key) => key[depth] === keys[0][depth])) depth++;
  if (depth > from) return 1 + nodesOf(keys, depth);
  const subtree = (byte: number) =>
    nodesOf(
      keys.filter((key) => key[from] === byte),
      from + 1,
    );
  return [...new Set(keys.map((key) => key[from]))].reduce((sum, byte) => sum + subtree(byte), 1);
}

slowTest(
  'radix-tree-nodes stays exact as nodes are added, copied, loaded and removed',
  async (t) => {
    const random = seeded(t);
    const { call } = await startServer(t, { config });
    const idOf = (key: Buffer) => `${key.readBigUInt64BE(0)}-${key.readBigUInt64BE(8)}`;
    const reported = async () => (await call('XINFO', 'STREAM', 's'))[5];
    for (const size of [2, 5, 20, 200]) {
      const keys = [Buffer.alloc(16, 1)];
      while (keys.length < size) {
        const key = Buffer.from(oneOf(random, keys));
        key[random.int(16)] = oneOf(random, [0, 2, 255]);
        if (!keys.some((other) => other.equals(key))) keys.push(key);
      }
      for (const key of keys.sort(Buffer.compare)) await call('XADD', 'new', idOf(key), 'f', 1);
      await call('COPY', 'new', 's', 'REPLACE');
      await call('DEL', 'new');
      t.equal(await reported(), nodesOf(keys));
      await call('DEBUG', 'RELOAD');
      while (keys.length > 0) {
        const i = random.int(keys.length);
        const [key] = keys.splice(i, 1);
        await (i === 0 ? call('XTRIM', 's', 'MAXLEN', keys.length) : call('XDEL', 's', idOf(key)));
        assert.equal(await reported(), nodesOf(keys));
      }
    }
  },
);

slowTest('the work barely grows with ten times the entries, groups and consumers', async (t) => {
  const { call } = await startServer(t, { config, replays: false });
  const { countOf } = RecordList.prototype;
  t.teardown(() => void Object.assign(RecordList.prototype, { countOf }));
  let reads = 0;
  RecordList.prototype.countOf = function (chunk) {
    reads++;
    return countOf.call(this, chunk);
  };
  const fill = `for i = 1, KEYS[1] do
    server.call('XADD', KEYS[1], i, 'f', 1)
    server.call('XGROUP', 'CREATE', KEYS[1], i, 0)
    server.call('XREADGROUP', 'GROUP', 1, i, 'STREAMS', KEYS[1], '>')
  end`;
  for (const size of [600, 6000]) await call('EVAL', fill, 1, size);
  for (const command of [
    ['XINFO', 'STREAM'],
    ['MEMORY', 'USAGE'],
  ]) {
    const work = async (size: number) => {
      reads = 0;
      await call(...command, size);
      return reads;
    };
    t.ok((await work(6000)) < 2 * (await work(600)), command.join(' '));
  }
});
