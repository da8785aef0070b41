/** A replica keeps its data, and drops the link, when its primary sends an error or invalid data during a sync. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import t from 'tap';
import { fileOf } from '../../helpers/rdb.js';
import { recordLog } from '../../helpers/replicas.js';
import { startServer } from '../../helpers/server.js';
import { until } from '../../helpers/until.js';

const MARK = 'a'.repeat(40);
const FULL_SYNC = `+FULLRESYNC ${MARK} 0\r\n`;
const transfer = (rdb: Buffer, endMark = MARK) =>
  `${FULL_SYNC}$EOF:${MARK}\r\n${rdb.toString('latin1')}${endMark}`;

/** The primary's replies, by the message that the replica must log. */
const CASES: Record<string, { PING?: string; AUTH?: string; PSYNC?: string; load?: string }> = {
  'Error reply to PING': { PING: '-BUSY\r\n' },
  'Unable to AUTH to PRIMARY: -WRONGPASS': { AUTH: '-WRONGPASS\r\n' },
  'currently unable to PSYNC': { PSYNC: '-LOADING\r\n' },
  'wrong +FULLRESYNC syntax': { PSYNC: `+FULLRESYNC ${MARK} x\r\n` },
  'aborted replication with an error: ERR': { PSYNC: `${FULL_SYNC}-ERR\r\n` },
  'Bad protocol from PRIMARY': { PSYNC: `${FULL_SYNC}:1\r\n` },
  'EOF marker is broken': { PSYNC: transfer(fileOf('REDIS0011', []), 'b'.repeat(40)) },
  'Failed loading library': { PSYNC: transfer(fileOf('REDIS0011', [], '#!lua name=l\n(')) },
  'old data preserved': { PSYNC: transfer(fileOf('VALKEY999', [])), load: 'flush-before-load' },
};

for (const [message, { load = 'swapdb', ...replies }] of Object.entries(CASES)) {
  t.test(`the replica keeps its data: ${message}`, async (t) => {
    const { call, server } = await startServer(t, {
      config: { 'repl-diskless-load': load, primaryauth: 'secret' },
      data: { k: 'v' },
    });
    const logged = recordLog({ server });
    const primary = createServer().listen(0, '127.0.0.1');
    t.teardown(() => primary.close());
    await once(primary, 'listening');
    const connected = once(primary, 'connection');
    await call('REPLICAOF', '127.0.0.1', (primary.address() as AddressInfo).port);
    const [socket] = await connected;
    socket.on('error', () => {});
    socket.on('data', (requests) => {
      for (const [name] of `${requests}`.matchAll(/PING|AUTH|REPLCONF|PSYNC/g)) {
        socket.write(replies[name] ?? '+OK\r\n', 'latin1');
      }
    });
    await until(() => socket.destroyed);
    t.matchStrict(logged(), message);
    t.equal(await call('GET', 'k'), 'v');
  });
}
