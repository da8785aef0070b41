/** Client libraries connect with TLS, as docs/security.md shows. */
import type * as Glide from '@valkey/valkey-glide';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import t from 'tap';
import { identityOf, noOpenssl } from '../../helpers/certificates.js';
import { glide } from '../../helpers/glide.js';
import { startTlsServer } from '../../helpers/tls-server.js';

const skip = noOpenssl;
const LOCALHOST = { extensions: 'subjectAltName = DNS:localhost, IP:127.0.0.1' };

/** A server whose certificate names this machine, and the certificate of a client. */
async function start(t: Parameters<typeof startTlsServer>[0]) {
  const started = await startTlsServer(t);
  const { authority, set } = started;
  const own = authority.issue('localhost', LOCALHOST);
  await set('tls-cert-file', own.cert, 'tls-key-file', own.key);
  return { ...started, identity: identityOf(authority, authority.issue('app')) };
}

t.test('ioredis connects with TLS', { skip }, async (t) => {
  const { identity, tlsPort } = await start(t);
  const client = new Redis({ host: 'localhost', port: tlsPort, tls: identity });
  t.teardown(() => client.disconnect());
  t.equal(await client.set('k', 'v'), 'OK');
  t.strictSame(await client.pipeline().get('k').incr('n').exec(), [
    [null, 'v'],
    [null, 1],
  ]);
});

t.test('node-redis connects with TLS', { skip }, async (t) => {
  const { identity, tlsPort } = await start(t);
  const client = createClient({
    socket: { host: 'localhost', port: tlsPort, tls: true, ...identity },
  });
  client.on('error', () => {});
  t.teardown(() => client.destroy());
  await client.connect();
  t.equal(await client.set('k', 'v'), 'OK');
  t.equal(await client.get('k'), 'v');
});

t.test(
  'GLIDE presents a certificate, and logs in as a user',
  { skip: skip || (glide === null && 'GLIDE has no compiled core for this system') },
  async (t) => {
    const { GlideClient } = glide as typeof Glide;
    const { identity, plain, tlsPort } = await start(t);
    await plain.send(['ACL', 'SETUSER', 'app', 'on', '>secret', '~k', '+@all']);
    const client = await GlideClient.createClient({
      addresses: [{ host: 'localhost', port: tlsPort }],
      useTLS: true,
      credentials: { username: 'app', password: 'secret' },
      advancedConfiguration: {
        connectionTimeout: 60_000,
        tlsAdvancedConfiguration: {
          rootCertificates: identity.ca,
          mutualTls: { kind: 'bytes', clientCertificate: identity.cert, clientKey: identity.key },
        },
      },
      requestTimeout: 60_000,
    });
    t.teardown(() => client.close());
    t.equal(await client.set('k', 'v'), 'OK');
    t.equal(await client.get('k'), 'v');
    await t.rejects(client.get('other'), /No permissions to access a key/);
  },
);
