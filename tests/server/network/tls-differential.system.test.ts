/** TLS is configured, refused, logged and shown in INFO as by Valkey. */

import { readFileSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { Authority, noOpenssl, openssl } from '../../helpers/certificates.js';
import { freePort } from '../../helpers/ports.js';
import { needReference } from '../../helpers/reference.js';
import { startTlsServer } from '../../helpers/tls-server.js';
import type { WireConnection } from '../../helpers/wire.js';

const skip = noOpenssl;

/** Changes that are made one after the other, on both servers. */
function changesWith(authority: Authority): readonly (readonly string[])[] {
  const other = authority.issue('other', { isRsa: true });
  const locked = authority.path('locked.key');
  openssl('pkey', '-in', other.key, '-aes256', '-passout', 'pass:1234', '-out', locked);
  const garbage = authority.path('garbage');
  writeFileSync(garbage, 'garbage\n');
  const alone = [
    ...['tls-cert-file', 'tls-key-file', 'tls-ca-cert-file', 'tls-dh-params-file'].flatMap((name) =>
      ['/nowhere', garbage].map((file) => [name, file]),
    ),
    ...['tls-cert-file', 'tls-key-file', 'tls-ca-cert-file'].map((name) => [name, '']),
    ...['TLSv1', 'tlsv1.2 TLSv1.3', 'TLSv1.2  TLSv1.3', ' ', 'SSLv3', ''].map((value) => [
      'tls-protocols',
      value,
    ]),
    ...['no-such', 'no-such:DEFAULT', 'TLS_AES_128_GCM_SHA256', 'AES128-SHA256', ''].map(
      (value) => ['tls-ciphers', value],
    ),
    ...['no-such', 'TLS_NONE', 'AES128-SHA', 'TLS_NONE:TLS_AES_128_GCM_SHA256', ''].map((value) => [
      'tls-ciphersuites',
      value,
    ]),
  ];
  const both = authority.path('both.pem');
  writeFileSync(both, Buffer.concat([readFileSync(other.key), readFileSync(other.cert)]));
  const unusual = [
    ...[
      'HIGH,!aNULL',
      'HIGH !aNULL',
      'HIGH;!aNULL',
      'DEFAULT:@SECLEVEL=0',
      'HIGH::!MD5:',
      'HIGH:!TLS_AES_128_GCM_SHA256',
      'HIGH:TLS_AES_128_GCM_SHA256',
      '!aNULL',
      '',
    ].map((value) => ['tls-ciphers', value]),
    ...[
      'AES128-SHA:TLS_AES_128_GCM_SHA256',
      'TLS_AES_128_GCM_SHA256:',
      'no-such:TLS_AES_128_GCM_SHA256',
      'TLS_AES_128_GCM_SHA256 : TLS_AES_256_GCM_SHA384',
      'tls_aes_128_gcm_sha256',
      'TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384',
      ':',
      '',
    ].map((value) => ['tls-ciphersuites', value]),
    ['tls-session-cache-timeout', '2147483647'],
    ['tls-session-cache-size', '2147483647'],
    ['tls-ca-cert-file', both],
    ['tls-ca-cert-file', authority.cert],
    ['tls-key-file-pass', 'needless'],
  ];
  return [
    ...alone,
    ...unusual,
    ['tls-key-file', other.key],
    ['tls-cert-file', other.cert, 'tls-key-file', locked, 'tls-key-file-pass', '12'],
    ['tls-cert-file', other.cert, 'tls-key-file', locked, 'tls-key-file-pass', '1234'],
    ['tls-cert-file', both, 'tls-key-file', both],
    ['tls-client-cert-file', '/nowhere'],
    ['tls-client-key-file', '/nowhere'],
    ['tls-client-cert-file', other.cert, 'tls-client-key-file', other.key],
    ['tls-ca-cert-dir', '/nowhere'],
    ['tls-session-cache-size', '0', 'tls-session-cache-timeout', '0', 'tls-session-caching', 'no'],
    ['tls-auth-clients', 'optional', 'tls-prefer-server-ciphers', 'yes'],
    ['tls-replication', 'yes', 'tls-cluster', 'yes'],
    ['tls-port', '0'],
    ['tls-cert-file', '/nowhere'],
  ];
}

/** What the log says of settings, each thing once. Versions of OpenSSL name a wrong password differently. */
function complaints(lines: readonly string[]): string[] {
  const texts = lines
    .flatMap(
      (line) =>
        line.match(/(?:Failed to (?:load|configure)|No tls|Invalid tls).*|\S+: failed to read.*/) ??
        [],
    )
    .map((text) => text.replace(/error:(?:1C800064|07880109):.*/, 'no password'));
  return [...new Set(texts)];
}

/** Gives `info` the times in `other` that are less than 10 s from its own: two servers read their clocks apart. */
function withTimesOf(other: string, info: string): string {
  const seconds = /(?<=seconds:)\d+/g;
  const times = [...(other.match(seconds) ?? [])];
  return info.replace(seconds, (own) => {
    const time = times.shift() ?? '';
    return Math.abs(Number(time) - Number(own)) < 10 ? time : own;
  });
}

t.test('CONFIG SET, the log and INFO agree with Valkey', { skip }, async (t) => {
  const authority = new Authority(t);
  const ours = await startTlsServer(t, {}, authority);
  const reference = await needReference(t, [
    ...['--tls-port', `${await freePort()}`, '--tls-ca-cert-file', authority.cert],
    ...['--tls-cert-file', authority.path('server.crt')],
    ...['--tls-key-file', authority.path('server.key')],
  ]);
  if (reference === null) return;
  let realLog = '';
  reference.process.stdout?.on('data', (text: string) => {
    realLog += text;
  });
  const facts = async (wire: WireConnection) =>
    `${await wire.send(['INFO', 'tls'])}`.replace(/^\$\d+|tls_server_alt_.*\r\n/g, '');
  for (const words of changesWith(authority)) {
    const asked = words.join(' ');
    const request = ['CONFIG', 'SET', ...words];
    t.equal(`${await ours.plain.send(request)}`, `${await reference.wire.send(request)}`, asked);
    const [own, real] = await Promise.all([facts(ours.plain), facts(reference.wire)]);
    t.equal(withTimesOf(real, own), real, `INFO after ${asked}`);
  }
  t.ok(complaints(ours.logged).length > 15);
  t.strictSame(complaints(ours.logged), complaints(realLog.split('\n')));
});
