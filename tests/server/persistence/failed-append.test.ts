/** A write that is not in the AOF is not acknowledged. */
import t from 'tap';
import { createServer } from '../../../in-process/index.js';
import { temporaryFolder } from '../../helpers/program.js';
import { until, untilReply } from '../../helpers/until.js';
import { CONNECTION_LOST, connect } from '../../helpers/wire.js';

async function start(t) {
  const config = { dir: temporaryFolder(t), appendonly: true };
  const server = await createServer({ clock: 'manual', config, onWarning() {}, rest: true });
  t.teardown(() => server.close({ save: false }));
  const { file } = server.engine.aof.writer;
  const fill = () => {
    file.write = () => {
      throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    };
  };
  const open = async () => {
    const wire = await connect(server.port);
    t.teardown(() => wire.close());
    return wire;
  };
  return { fill, free: () => delete file.write, open, server };
}

const WRITES = {
  'a command': ['SET a 1'],
  'a write before a long reply': ['SET a 1', 'GET long'],
  'a transaction': ['MULTI', 'SET a 1', 'EXEC'],
  'a script': ["EVAL return(redis.call('SET','a',1)) 0"],
};
for (const [name, lines] of Object.entries(WRITES)) {
  t.test(`${name} gets no reply, while reads continue`, async (t) => {
    const { fill, free, open, server } = await start(t);
    const [writer, reader] = [await open(), await open()];
    await server.call('SET', 'long', 'x'.repeat(200_000));
    await server.call('SET', 'expired', 1, 'PX', 1);
    fill();
    const replies = [];
    writer.socket.on('data', (bytes) => replies.push(`${bytes}`));
    await t.rejects(writer.pipeline(lines.map((line) => line.split(' '))), CONNECTION_LOST);
    t.strictSame(replies, []);
    await server.clock.advance(5);
    t.equal(`${await reader.send(['GET', 'expired'])}`, '$-1\r\n');
    t.match(`${await reader.send(['SET', 'b', '1'])}`, /^-MISCONF/);
    free();
    await server.clock.advance(1000);
    await untilReply(() => reader.send(['SET', 'b', '1']), /^\+OK/);
  });
}

t.test('neither does a blocked client that the write has served', async (t) => {
  const { fill, open, server } = await start(t);
  const popped = t.rejects((await open()).send(['BLPOP', 'list', '0']), CONNECTION_LOST);
  await until(async () => /blocked_clients:1/.test(await server.call('INFO', 'clients')));
  fill();
  await t.rejects((await open()).send(['RPUSH', 'list', 'a']), CONNECTION_LOST);
  await popped;
});

t.test('call rejects, and the next one is served', async (t) => {
  const { fill, server } = await start(t);
  fill();
  await t.rejects(server.call('SET', 'a', 1), { code: 'ERR_VALKEY_CLOSED' });
  t.equal(await server.call('GET', 'a'), '1');
});

t.test('load throws', async (t) => {
  const { fill, server } = await start(t);
  fill();
  t.throws(() => server.load({ a: 1 }), /Cannot append a command to the AOF: No space left/);
});

t.test('a REST request fails', async (t) => {
  const { fill, server } = await start(t);
  fill();
  const headers = { authorization: `Bearer ${server.rest.token}` };
  const status = await fetch(`${server.rest.url}/set/a/1`, { headers }).then(
    (response) => response.status,
    () => 'closed',
  );
  t.match(`${status}`, /^(5\d\d|closed)$/);
});
