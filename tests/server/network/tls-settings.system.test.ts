/** Each parameter of TLS does what it says, also while clients are connected. */
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type net from 'node:net';
import type { ConnectionOptions, PeerCertificate } from 'node:tls';
import t from 'tap';
import type { Endpoint } from '../../../runtime/listen.js';
import { userNamesIn } from '../../../server/tls/user-names.js';
import { Authority, identityOf, noOpenssl, openssl } from '../../helpers/certificates.js';
import {
  connectSecure,
  socketOf,
  startTlsServer,
  type TlsServer,
} from '../../helpers/tls-server.js';
import { until } from '../../helpers/until.js';
import type { WireConnection } from '../../helpers/wire.js';

const skip = noOpenssl;
const refusedBy = (name: string) =>
  `-ERR CONFIG SET failed (possibly related to argument '${name}') - Unable to update TLS configuration. Check server logs.`;

/** Whether a client gets in, and is served. */
async function isServed(connecting: Promise<WireConnection>): Promise<boolean> {
  try {
    const wire = await connecting;
    return `${await wire.send(['PING'])}` === '+PONG\r\n';
  } catch {
    return false;
  }
}

/** The common name on the certificate that the server shows. */
async function nameOfServer({ connect }: TlsServer): Promise<unknown> {
  return socketOf(await connect()).getPeerCertificate().subject.CN;
}

t.test('tls-auth-clients says whether clients need a certificate', { skip }, async (t) => {
  const { authority, connect, set, tlsPort } = await startTlsServer(t);
  const stranger = identityOf(authority, new Authority(t).issue('stranger'));
  const nameless = () => connectSecure(tlsPort, { ca: authority.trusted });
  const served = async () => [
    await isServed(connect()),
    await isServed(nameless()),
    await isServed(connect(stranger)),
  ];
  t.strictSame(await served(), [true, false, false]);
  await set('tls-auth-clients', 'optional');
  t.strictSame(await served(), [true, true, false]);
  await set('tls-auth-clients', 'no');
  t.strictSame(await served(), [true, true, true]);
  await set('tls-auth-clients', 'yes');
  t.strictSame(await served(), [true, false, false]);
});

t.test('a session without a certificate ends with tls-auth-clients yes', { skip }, async (t) => {
  const { authority, set, tlsPort } = await startTlsServer(t, { 'tls-auth-clients': 'no' });
  const options = { ca: authority.trusted, maxVersion: 'TLSv1.2' } as const;
  const first = await connectSecure(tlsPort, options);
  await first.send(['PING']);
  const session = socketOf(first).getSession();
  await set('tls-auth-clients', 'yes');
  t.notOk(await isServed(connectSecure(tlsPort, { ...options, session })));
});

t.test('tls-auth-clients-user logs a client in by its certificate', { skip }, async (t) => {
  const settings = { requirepass: 'secret', 'tls-auth-clients-user': 'CN' };
  const { authority, connect, plain, set } = await startTlsServer(t, settings);
  const named = identityOf(
    authority,
    authority.issue('named', {
      subject: '/CN=default',
      extensions: 'subjectAltName = DNS:x, URI:urn:nobody, URI:default',
    }),
  );
  const domain = identityOf(
    authority,
    authority.issue('domain', { extensions: 'subjectAltName = DNS:default' }),
  );
  await plain.send(['AUTH', 'secret']);
  t.equal(await isServed(connect(named)), true, 'the common name is a user');
  t.equal(await isServed(connect()), false, 'there is no such user');
  t.match(`${await plain.send(['INFO', 'stats'])}`, 'acl_access_denied_tls_cert:1\r\n');
  await set('tls-auth-clients-user', 'URI');
  t.equal(await isServed(connect(named)), true, 'the second URI is a user');
  t.equal(await isServed(connect(domain)), false, 'there is no URI');
  await set('tls-auth-clients-user', 'off');
  t.equal(await isServed(connect(named)), false);
  await set('tls-auth-clients-user', 'CN');
  const ada = identityOf(authority, authority.issue('ada', { subject: '/CN=ada' }));
  await plain.send(['ACL', 'SETUSER', 'ada', '+@all']);
  t.equal(await isServed(connect(ada)), false, 'the user is off');
  t.match(
    `${await plain.send(['ACL', 'LOG', '1'])}`,
    /reason\r\n\$8\r\ntls-cert\r\n.*\r\nada\r\n/s,
  );
  await plain.send(['ACL', 'SETUSER', 'ada', 'on']);
  t.match(`${await (await connect(ada)).send(['ACL', 'WHOAMI'])}`, /ada/);
});

t.test('only a URI or the first common name can name a user', async (t) => {
  const certificate = {
    subject: { CN: ['one', 'two'] },
    subjectaltname: 'DNS:a, DirName:"CN=x, URI:b", URI:c, URI:"d\\u002c URI:e", URI:"f\\u0000"',
  } as unknown as PeerCertificate;
  t.strictSame(userNamesIn(certificate, 'CN'), ['one']);
  t.strictSame(userNamesIn(certificate, 'URI'), ['c', 'd, URI:e']);
  t.strictSame(userNamesIn({} as PeerCertificate, 'CN'), []);
  t.strictSame(userNamesIn({} as PeerCertificate, 'URI'), []);
});

t.test('tls-protocols, tls-ciphers and tls-ciphersuites limit a client', { skip }, async (t) => {
  const { connect, set } = await startTlsServer(t, { 'tls-protocols': 'TLSv1.2' });
  const agreed = async (options: ConnectionOptions = {}) => {
    const socket = socketOf(await connect(options));
    return `${socket.getProtocol()} ${socket.getCipher().standardName}`;
  };
  t.match(await agreed(), 'TLSv1.2');
  await t.rejects(connect({ minVersion: 'TLSv1.3' }), /alert protocol version/);
  await set('tls-protocols', '');
  t.match(await agreed(), 'TLSv1.3');
  await set('tls-ciphersuites', 'TLS_CHACHA20_POLY1305_SHA256');
  t.equal(await agreed(), 'TLSv1.3 TLS_CHACHA20_POLY1305_SHA256');
  await set('tls-ciphers', 'AES128-SHA256');
  t.equal(await agreed({ maxVersion: 'TLSv1.2' }), 'TLSv1.2 TLS_RSA_WITH_AES_128_CBC_SHA256');
  await t.rejects(
    connect({ maxVersion: 'TLSv1.2', ciphers: 'ECDHE-RSA-AES256-GCM-SHA384' }),
    /alert handshake failure/,
  );
});

t.test('tls-prefer-server-ciphers makes the order of the server count', { skip }, async (t) => {
  const { connect, set } = await startTlsServer(t, {
    'tls-ciphers': 'AES128-SHA256:AES256-SHA256',
  });
  const agreed = async () => {
    const ciphers = 'AES256-SHA256:AES128-SHA256';
    return socketOf(await connect({ maxVersion: 'TLSv1.2', ciphers })).getCipher().name;
  };
  t.equal(await agreed(), 'AES256-SHA256');
  await set('tls-prefer-server-ciphers', 'yes');
  t.equal(await agreed(), 'AES128-SHA256');
});

t.test('tls-dh-params-file gives the parameters of the key exchange', { skip }, async (t) => {
  const { authority, connect, set } = await startTlsServer(t);
  const exchange = async () => {
    const options = { maxVersion: 'TLSv1.2', ciphers: 'DHE-RSA-AES256-GCM-SHA384' } as const;
    return socketOf(await connect(options)).getEphemeralKeyInfo();
  };
  t.matchStrict(await exchange(), { type: 'DH', size: 2048 });
  const file = authority.path('dh.pem');
  // A group of RFC 7919 is there at once; to find a new one takes seconds.
  const group = ['-algorithm', 'DH', '-pkeyopt', 'group:ffdhe3072', '-genparam'];
  openssl('genpkey', ...group, '-out', file);
  t.equal(await set('tls-dh-params-file', file), '+OK');
  t.matchStrict(await exchange(), { type: 'DH', size: 3072 });
});

t.test('clients resume sessions as the settings allow', { skip }, async (t) => {
  const { connect, set } = await startTlsServer(t, { 'tls-session-cache-size': '1' });
  const begin = async (options: ConnectionOptions) => {
    const wire = await connect(options);
    const socket = socketOf(wire);
    const sessions = [socket.getSession()];
    // With TLS 1.3 it comes after the handshake.
    socket.on('session', (session) => sessions.push(session));
    await wire.send(['PING']);
    return { isReused: socket.isSessionReused(), session: sessions.at(-1) };
  };
  const tickets = { minVersion: 'TLSv1.3' } as const;
  const SSL_OP_NO_TICKET = 0x4000;
  const noTickets = { maxVersion: 'TLSv1.2', secureOptions: SSL_OP_NO_TICKET } as const;
  const isResumed = async (options: ConnectionOptions, session: Buffer | undefined) =>
    (await begin({ ...options, ...(session && { session }) })).isReused;

  t.ok(await isResumed(tickets, (await begin(tickets)).session));
  const [one, two] = [await begin(noTickets), await begin(noTickets)];
  t.ok(await isResumed(noTickets, two.session));
  t.notOk(await isResumed(noTickets, one.session), 'the server keeps one session');

  await set('tls-session-cache-timeout', '1');
  const short = await begin(tickets);
  // OpenSSL reads the system's clock. With the timeout before, this would wait in vain.
  await t.resolves(
    until(async () => !(await isResumed(tickets, short.session))),
    'it gets too old',
  );

  await set('tls-session-caching', 'no', 'tls-session-cache-timeout', '300');
  t.notOk(await isResumed(tickets, (await begin(tickets)).session));
  t.notOk(await isResumed(noTickets, (await begin(noTickets)).session));
});

t.test('CONFIG SET changes the certificate for later clients alone', { skip }, async (t) => {
  const started = await startTlsServer(t);
  const { authority, connect, plain, set } = started;
  const early = await connect();
  const { cert, key } = authority.issue('renewed');
  t.equal(await set('tls-cert-file', cert, 'tls-key-file', key), '+OK');
  t.equal(await nameOfServer(started), 'renewed');
  t.equal(`${await early.send(['PING'])}`, '+PONG\r\n');
  const serial = openssl('x509', '-in', cert, '-noout', '-serial').trim().replace('serial=', '');
  t.match(`${await plain.send(['INFO', 'tls'])}`, `tls_server_cert_serial:${serial}\r\n`);
});

t.test('a file that cannot be used is refused, and all stays as it was', { skip }, async (t) => {
  const started = await startTlsServer(t);
  const { authority, connect, logs, set } = started;
  const early = await connect();
  t.equal(await set('tls-cert-file', '/nowhere'), refusedBy('tls-cert-file'));
  await logs('Failed to load certificate: /nowhere: error:80000002:system library::');
  for (const isRsa of [true, false]) {
    const { key } = authority.issue(`other ${isRsa}`, { isRsa });
    t.equal(await set('tls-key-file', key), refusedBy('tls-key-file'));
    await logs(`Failed to load private key: ${key}: error:05800074:`);
  }
  t.equal(await nameOfServer(started), 'server');
  t.equal(`${await early.send(['PING'])}`, '+PONG\r\n');
});

t.test('tls-key-file-pass opens a key with a password', { skip }, async (t) => {
  const { authority, connect, set, server } = await startTlsServer(t);
  const { cert, key } = authority.issue('locked');
  const locked = authority.path('locked.pem');
  openssl('pkey', '-in', key, '-aes256', '-passout', 'pass:größer', '-out', locked);
  const files = ['tls-cert-file', cert, 'tls-key-file', locked] as const;
  t.equal(await set(...files), refusedBy('tls-cert-file'));
  t.equal(await set(...files, 'tls-key-file-pass', 'größer'), '+OK');
  t.ok(await isServed(connect()));
  t.equal(server.context.config.path('tls-key-file-pass'), 'größer');
});

t.test('tls-ca-cert-dir trusts the files that are named by their hash', { skip }, async (t) => {
  const { authority, connect, plain, set } = await startTlsServer(t);
  const folder = authority.path('authorities');
  mkdirSync(folder);
  copyFileSync(authority.cert, `${folder}/authority.crt`);
  t.equal(await set('tls-ca-cert-dir', folder, 'tls-ca-cert-file', ''), '+OK');
  t.notOk(await isServed(connect()));
  const hash = openssl('x509', '-in', authority.cert, '-noout', '-hash').trim();
  copyFileSync(authority.cert, `${folder}/${hash}.0`);
  await set('tls-ca-cert-dir', `${folder}/`);
  t.ok(await isServed(connect()));
  t.notMatch(`${await plain.send(['INFO', 'tls'])}`, 'tls_ca_cert_serial:none');
});

t.test('tls-auto-reload-interval finds renewed files', { skip }, async (t) => {
  const started = await startTlsServer(t, { 'tls-auto-reload-interval': '1' });
  const { authority, logged, logs } = started;
  await logs('TLS reload skipped: materials unchanged');
  const renewed = authority.issue('renewed');
  const own = { cert: authority.path('server.crt'), key: authority.path('server.key') };
  // The certificate comes first: for a moment it does not fit its key.
  copyFileSync(renewed.cert, own.cert);
  await logs('Background TLS reload failed');
  t.equal(await nameOfServer(started), 'server');
  copyFileSync(renewed.key, own.key);
  await logs('TLS materials reloaded successfully');
  t.equal(await nameOfServer(started), 'renewed');
  t.equal(logged.filter((line) => line.includes('successfully')).length, 1);
});

t.test('tls-port is opened, moved and closed while clients are connected', { skip }, async (t) => {
  const started = await startTlsServer(t);
  const { authority, connect, plain, port, set, tlsPort } = started;
  const early = await connect();
  t.equal(await set('tls-port', '0'), '+OK');
  await t.rejects(connect(), /ECONNREFUSED/);
  t.match(`${await plain.send(['INFO', 'tls'])}`, 'tls_server_cert_serial:none\r\n');
  t.match(
    await set('tls-port', `${port}`),
    "(possibly related to argument 'tls-port') - Unable to listen on this port.",
  );
  t.equal(await set('tls-port', `${tlsPort}`), '+OK');
  t.equal(`${await early.send(['PING'])}`, '+PONG\r\n');
  t.ok(await isServed(connect()));
  // Both kinds of port change places.
  t.equal(await set('port', '0'), '+OK');
  t.equal(await set('tls-port', `${port}`), '+OK');
  t.ok(await isServed(connectSecure(port, identityOf(authority, authority.issue('one')))));
});

t.test('network.connect shows the client certificate and checks the peer', { skip }, async (t) => {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('outgoing');
  const settings = { 'tls-client-cert-file': cert, 'tls-client-key-file': key };
  const { server, port, plain, tlsPort } = await startTlsServer(t, settings, authority);
  const { network } = server.context;
  const open = (address: Endpoint, isSecure: boolean) =>
    new Promise<net.Socket>((resolve, reject) => {
      const socket = network.connect(address, isSecure, () => resolve(socket)).on('error', reject);
    });
  for (const isSecure of [true, false]) {
    const socket = await open({ host: 'localhost', port: isSecure ? tlsPort : port }, isSecure);
    socket.write('PING\r\n');
    t.equal(`${(await once(socket, 'data'))[0]}`, '+PONG\r\n');
    socket.destroy();
  }
  const serial = openssl('x509', '-in', cert, '-noout', '-serial').trim().replace('serial=', '');
  t.match(`${await plain.send(['INFO', 'tls'])}`, `tls_client_cert_serial:${serial}\r\n`);

  const elsewhere = await startTlsServer(t, { 'tls-auth-clients': 'no' });
  await t.rejects(open({ host: '127.0.0.1', port: elsewhere.tlsPort }, true), {
    message: /certificate/,
  });
  await t.rejects(open({ host: '127.0.0.1', port: 1 }, false), { code: 'ECONNREFUSED' });
});

t.test('a garbled authority or key exchange is refused', { skip }, async (t) => {
  const { authority, logs, set } = await startTlsServer(t);
  const garbled = authority.path('garbled');
  writeFileSync(garbled, readFileSync(authority.cert, 'latin1').slice(0, 200));
  t.equal(await set('tls-ca-cert-file', garbled), refusedBy('tls-ca-cert-file'));
  await logs('no certificate or crl found');
  t.equal(await set('tls-dh-params-file', garbled), refusedBy('tls-dh-params-file'));
  await logs(`${garbled}: failed to read DH params.`);
});

t.test('tls-groups limits the key exchange', { skip }, async (t) => {
  const { connect, set } = await startTlsServer(t, { 'tls-groups': 'prime256v1' });
  const served = async () => [
    await isServed(connect({ ecdhCurve: 'prime256v1' })),
    await isServed(connect({ ecdhCurve: 'X25519' })),
  ];
  t.strictSame(await served(), [true, false]);
  t.equal(await set('tls-groups', 'nothing'), refusedBy('tls-groups'));
  t.equal(await set('tls-groups', 'X25519'), '+OK');
  t.strictSame(await served(), [false, true]);
});

t.test('a client gets the certificate whose algorithm it supports', { skip }, async (t) => {
  const { authority, connect, plain, set } = await startTlsServer(t);
  const withFiles = ({ cert, key }) => set('tls-alt-cert-file', cert, 'tls-alt-key-file', key);
  t.match(await withFiles(authority.issue('twin', { isRsa: true })), /^-ERR/);
  const second = authority.issue('second');
  t.match(await set('tls-alt-cert-file', second.cert), /^-ERR/);
  t.equal(await withFiles(second), '+OK');
  const nameFor = async (sigalgs: string) => {
    const options = { sigalgs: `${sigalgs}:ed25519`, cert: undefined, key: undefined };
    return socketOf(await connect(options)).getPeerCertificate().subject.CN;
  };
  await set('tls-auth-clients', 'no');
  t.equal(await nameFor('ecdsa_secp256r1_sha256'), 'second');
  t.equal(await nameFor('rsa_pss_rsae_sha256'), 'server');
  t.match(`${await plain.send(['INFO', 'tls'])}`, /tls_server_alt_cert_serial:(?!none)\w+/);
});
