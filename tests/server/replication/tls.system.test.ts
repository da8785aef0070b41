/** Replication over TLS. */
import t from 'tap';
import { Authority } from '../../helpers/certificates.js';
import { folder } from '../../helpers/replicas.js';
import { startTlsServer } from '../../helpers/tls-server.js';
import { until } from '../../helpers/until.js';

for (const [way, skips] of [
  ['swapdb', true],
  ['disabled', false],
] as const) {
  t.test(`only data that never is a file comes without a checksum: ${way}`, async (t) => {
    const authority = new Authority(t);
    const ofPrimary = { 'repl-diskless-sync-delay': '0', 'tls-auth-clients': 'no' };
    const primary = await startTlsServer(t, ofPrimary, authority);
    const ofReplica = { 'tls-replication': 'yes', 'repl-diskless-load': way, dir: folder(t) };
    const replica = await startTlsServer(t, ofReplica, authority);
    await primary.plain.send(['SET', 'a', '1']);
    await replica.plain.send(['REPLICAOF', '127.0.0.1', `${primary.tlsPort}`]);
    await replica.logs('Finished with success');
    t.equal(`${await replica.plain.send(['GET', 'a'])}`, '$1\r\n1\r\n');
    t.equal(primary.logged.join().includes('while skipping RDB checksum'), skips);
    t.equal(replica.logged.join().includes('skipped checksum for this transfer'), skips);
  });
}

for (const threads of ['1', '3']) {
  t.test(
    `PSYNC is accepted while earlier replies are not confirmed: io-threads ${threads}`,
    async (t) => {
      const primary = await startTlsServer(t, {
        'io-threads': threads,
        'repl-diskless-sync-delay': '0',
      });
      const { socket } = await primary.connect();
      let text = '';
      socket.removeAllListeners('data').on('data', (bytes) => (text += bytes));
      socket.write('CLIENT SETNAME replica\r\n');
      await until(() => text !== '');
      const { transport } = [...primary.server.clients.values()].at(-1);
      Object.defineProperty(transport, 'unsentBytes', { value: '+OK\r\n'.length });
      socket.write('PSYNC ? -1\r\n');
      await until(() => /FULLRESYNC|ERR/.test(text));
      t.match(text, /^\+OK\r\n\+FULLRESYNC/);
    },
  );
}
