import t from 'tap';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { CollectionPrefetch } from '../../../datatypes/store/encodings/collection-prefetch.js';
import { MemberTable } from '../../../datatypes/store/encodings/member-table.js';
import { closing } from '../../helpers/closing.js';
import { startServer } from '../../helpers/server.js';
import { connect } from '../../helpers/wire.js';

const member = (i: number) => `${i}`.padEnd(100, 'x');

for (const size of [5, 3000]) {
  t.test(`CollectionPrefetch finds the members of a set of ${size}, and no others`, async (t) => {
    const { call, server } = await startServer(t);
    const { keyspace } = server.engine.context;
    await call('SADD', 's', ...Array.from({ length: size }, (_, i) => member(i)));
    const entry = (keyspace.databases[0] as Database).peek(Buffer.from('s'), 0, 1);
    const table = new MemberTable(keyspace).open(keyspace.entries.value(entry));
    const textOf = (block: Ref) => {
      let text = null;
      if (block === NONE) return text;
      table.visitBlock(block, (bytes, start, end) => {
        text = Buffer.from(bytes.subarray(start, end)).toString();
      });
      return text;
    };
    const prefetch = new CollectionPrefetch(keyspace.entries, 4);
    const { hashes, refs } = prefetch.lookups;
    for (const i of [4, -1, 0, 2]) {
      keyspace.hash.hashInto(hashes, prefetch.add(entry), Buffer.from(member(i)), 0, 100);
    }
    prefetch.read();
    t.strictSame([...refs].map(textOf), [member(4), null, member(0), member(2)]);
  });
}

t.test('requests of a pipeline find their elements, whatever those before them did', async (t) => {
  const { server } = await startServer(t, { listen: true });
  const wire = closing(t, await connect(server.port));
  const [a, b] = [member(1), member(2)];
  await wire.send(['SADD', 's', a]);
  await wire.send(['ZADD', 'z', '1', a]);
  const replies = await wire.pipeline([
    ['SMISMEMBER', 's', b, a],
    ['ZADD', 'z', 'NX', '2', b],
    ['DEL', 's'],
    ['SISMEMBER', 's', a],
    ['RENAME', 'z', 's'],
    ['ZRANK', 's', b],
  ]);
  t.equal(replies.join('').replaceAll('\r\n', ' '), '*2 :0 :1 :1 :1 :0 +OK :1 ');
  // The member has the same place in the read buffer as that of the request before.
  await wire.pipeline([['ZRANK', 's', a], ['PING']]);
  t.equal(`${await wire.send(['ZRANK', 's', b])}`, ':1\r\n');
});
