/**
 * From settings to what OpenSSL needs: reads the files that they name, and checks them one by one.
 *
 * So the log can say which of them is wrong, in the words of Valkey.
 */
import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import {
  type CertificateFacts,
  certificatesIn,
  filesIn,
  firstToExpire,
  readPemFile,
} from '../../persistence/certificates.js';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { filePath } from '../config/file-path.js';
import type { ConfigValues } from '../config/parameters/table.js';
import { fileErrorText, tlsErrorText } from './error-text.js';

/** TLS cannot be used with these settings. The message is for the log. */
class TlsRefused extends Error {}

export interface Materials {
  /** For connections that clients open. */
  readonly accepting: SecureContextOptions;
  /** For connections that this server opens. */
  readonly connecting: SecureContextOptions;
  readonly certificates: Certificates;
}

/** The certificates that INFO shows: null where there is none. */
export interface Certificates {
  readonly server: CertificateFacts | null;
  readonly alternate: CertificateFacts | null;
  readonly client: CertificateFacts | null;
  readonly ca: CertificateFacts | null;
}

export const NO_CERTIFICATES: Certificates = {
  server: null,
  alternate: null,
  client: null,
  ca: null,
};

const PROTOCOLS: ReadonlyMap<string, number> = new Map([
  ['tlsv1', constants.SSL_OP_NO_TLSv1],
  ['tlsv1.1', constants.SSL_OP_NO_TLSv1_1],
  ['tlsv1.2', constants.SSL_OP_NO_TLSv1_2],
  ['tlsv1.3', constants.SSL_OP_NO_TLSv1_3],
]);
const DEFAULT_PROTOCOLS = 'TLSv1.2 TLSv1.3';
/** The default of `tls-ciphers`, which is for TLS before 1.3: OpenSSL's choice. */
const DEFAULT_CIPHERS = 'DEFAULT';
/** Sessions are only resumed by the program that made them. */
const SESSION_CONTEXT = 'valkey';
/** In a folder of authorities, OpenSSL finds a certificate by this name: the hash of its subject, and a number. */
const HASHED_NAME = /^[0-9a-f]{8}\.[0-9]+$/;

/** @throws {TlsRefused} When a setting is missing, or a file cannot be used. */
export function readMaterials(values: ConfigValues): Materials {
  const { tlsCertFile, tlsKeyFile, tlsClientCertFile, tlsClientKeyFile } = values;
  refuseMissing(values);
  const secureOptions = refusedProtocols(values.tlsProtocols);
  const server = readKeyPair(values, tlsCertFile, tlsKeyFile, values.tlsKeyFilePass);
  const alternate = readAlternate(values, server);
  const authorities = readAuthorities(values);
  const common: SecureContextOptions = {
    ca: authorities.trusted,
    ciphers: readCiphers(values),
    ...readGroups(values),
    minVersion: 'TLSv1',
    maxVersion: 'TLSv1.3',
    secureOptions,
  };
  const accepting: SecureContextOptions = {
    ...presented(server, alternate),
    ...common,
    dhparam: readKeyExchange(values),
    honorCipherOrder: values.tlsPreferServerCiphers,
    sessionIdContext: SESSION_CONTEXT,
    sessionTimeout: values.tlsSessionCacheTimeout,
    secureOptions: secureOptions | (values.tlsSessionCaching ? 0 : constants.SSL_OP_NO_TICKET),
  };
  const hasClientPair = tlsClientCertFile !== '' && tlsClientKeyFile !== '';
  const client = hasClientPair
    ? readKeyPair(values, tlsClientCertFile, tlsClientKeyFile, values.tlsClientKeyFilePass)
    : null;
  return {
    accepting,
    connecting: { ...(client ?? presented(server, alternate)), ...common },
    certificates: {
      server: firstOf(server),
      alternate: alternate && firstOf(alternate),
      client: client && firstOf(client),
      ca: firstToExpire(authorities.all),
    },
  };
}

function refuseMissing(values: ConfigValues): void {
  if (values.tlsCertFile === '') throw new TlsRefused('No tls-cert-file configured!');
  if (values.tlsKeyFile === '') throw new TlsRefused('No tls-key-file configured!');
  const checksPeers = values.tlsAuthClients !== 'no' || values.tlsCluster || values.tlsReplication;
  if (checksPeers && values.tlsCaCertFile === '' && values.tlsCaCertDir === '') {
    throw new TlsRefused(
      'Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, ' +
        'tls-replication or tls-auth-clients are enabled!',
    );
  }
}

/** The options of OpenSSL that refuse all protocols but those of `tls-protocols`. */
function refusedProtocols(setting: string): number {
  const accepted = (setting || DEFAULT_PROTOCOLS).toLowerCase().split(' ');
  if (accepted.some((name) => !PROTOCOLS.has(name))) {
    throw new TlsRefused(
      'Invalid tls-protocols specified. ' +
        "Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.",
    );
  }
  let options = 0;
  for (const [name, option] of PROTOCOLS) if (!accepted.includes(name)) options |= option;
  return options;
}

interface KeyPair {
  readonly cert: string;
  readonly key: string;
  readonly passphrase?: string;
}

function readKeyPair(
  values: ConfigValues,
  certFile: string,
  keyFile: string,
  password: string,
): KeyPair {
  const certComplaint = `Failed to load certificate: ${fromByteString(certFile)}`;
  const cert = read(values, certFile, certComplaint);
  tryOptions({ cert }, certComplaint);
  const keyComplaint = `Failed to load private key: ${fromByteString(keyFile)}`;
  const key = read(values, keyFile, keyComplaint);
  const pair = { cert, key, ...(password === '' ? {} : { passphrase: fromByteString(password) }) };
  tryOptions(pair, keyComplaint);
  // OpenSSL accepts the key of another certificate if it is of another type, and can then serve nobody.
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(pair))) {
    throw new TlsRefused(
      `${keyComplaint}: error:05800074:x509 certificate routines::key values mismatch`,
    );
  }
  return pair;
}

/** A second certificate, for peers that do not support the algorithm of the first. */
function readAlternate(values: ConfigValues, first: KeyPair): KeyPair | null {
  const { tlsAltCertFile, tlsAltKeyFile, tlsAltKeyFilePass } = values;
  if (tlsAltCertFile === '' && tlsAltKeyFile === '') return null;
  if (tlsAltKeyFile === '') throw new TlsRefused('tls-alt-cert-file provided without a key');
  if (tlsAltCertFile === '')
    throw new TlsRefused('tls-alt-key-file provided without a certificate');
  const second = readKeyPair(values, tlsAltCertFile, tlsAltKeyFile, tlsAltKeyFilePass);
  const [one, other] = [first, second].map((pair) => createPrivateKey(pair).asymmetricKeyType);
  // OpenSSL keeps one certificate for each algorithm.
  if (one === other)
    throw new TlsRefused('Primary and alternate certificates must use different key algorithms');
  return second;
}

function presented(first: KeyPair, second: KeyPair | null): SecureContextOptions {
  if (second === null) return first;
  const pairs = [second, first];
  return {
    cert: pairs.map(({ cert }) => cert),
    key: pairs.map(({ key, passphrase }) => ({ pem: key, passphrase })),
  };
}

function readGroups({ tlsGroups }: ConfigValues): SecureContextOptions {
  if (tlsGroups === '') return {};
  tryOptions({ ecdhCurve: tlsGroups }, `Failed to configure TLS groups: ${tlsGroups}`, () => '');
  return { ecdhCurve: tlsGroups };
}

function firstOf({ cert }: KeyPair): CertificateFacts | null {
  return firstToExpire(certificatesIn(cert).slice(0, 1));
}

interface Authorities {
  /** Texts with the certificates that peers are checked by. */
  readonly trusted: string[];
  readonly all: readonly X509Certificate[];
}

function readAuthorities(values: ConfigValues): Authorities {
  const { tlsCaCertFile, tlsCaCertDir } = values;
  const complaint = 'Failed to configure CA certificate(s) file/directory';
  const trusted: string[] = [];
  const all: X509Certificate[] = [];
  if (tlsCaCertFile !== '') {
    const text = read(values, tlsCaCertFile, complaint);
    all.push(...certificatesIn(text));
    if (all.length === 0) {
      throw new TlsRefused(
        `${complaint}: error:05800088:x509 certificate routines::no certificate or crl found`,
      );
    }
    trusted.push(text);
  }
  if (tlsCaCertDir !== '') {
    for (const [name, text] of filesIn(filePath(values, tlsCaCertDir))) {
      all.push(...certificatesIn(text));
      if (HASHED_NAME.test(name)) trusted.push(text);
    }
  }
  return { trusted, all };
}

/**
 * The ciphers of all protocols in one list, as Node takes them: it splits at colons, and gives the parts that begin with
 * `TLS_` to TLS 1.3. OpenSSL also splits at commas, so `tls-ciphers` passes through as one part.
 */
function readCiphers({ tlsCiphers, tlsCiphersuites }: ConfigValues): string {
  const older = (tlsCiphers || DEFAULT_CIPHERS)
    .replace(/TLS_\w+_WITH_\w+/g, openSslName)
    .replaceAll(':', ',')
    .replace(/^(?=!?TLS_)/, ',');
  tryOptions({ ciphers: older }, `Failed to configure ciphers: ${tlsCiphers}`, () => '');
  if (tlsCiphersuites === '') return older;
  // OpenSSL skips names that it does not know, as long as one remains.
  const names = tlsCiphersuites.split(':').map((name) => name.trim());
  const suites = names.filter((name) => name.startsWith('TLS_')).join(':');
  const suitesComplaint = `Failed to configure ciphersuites: ${tlsCiphersuites}`;
  if (suites === '') throw new TlsRefused(suitesComplaint);
  tryOptions({ ciphers: suites }, suitesComplaint, () => '');
  return `${suites}:${older}`;
}

/** OpenSSL's name of an AES or ChaCha20 cipher with this IANA name, which only OpenSSL 3.2 and later know. */
function openSslName(standard: string): string {
  return standard
    .replace(/^TLS_(RSA_WITH_)?|WITH_|CBC_|(?<=POLY1305)_SHA256/g, '')
    .replace(/(?<=AES|CCM)_(?=\d)/g, '')
    .replaceAll('_', '-');
}

/** The parameters of the Diffie-Hellman key exchange. Where no file gives them, OpenSSL has some. */
function readKeyExchange(values: ConfigValues): string | undefined {
  const { tlsDhParamsFile } = values;
  // Bun has none, nor such a key exchange.
  if (tlsDhParamsFile === '') return 'bun' in process.versions ? undefined : 'auto';
  const file = fromByteString(tlsDhParamsFile);
  const text = read(values, tlsDhParamsFile, `Failed to load ${file}`, systemErrorText);
  // Node ignores what it cannot read, and then offers no such key exchange.
  if (!/-----BEGIN (?:X9\.42 )?DH PARAMETERS-----\s*MI[^-]+-----END/.test(text)) {
    throw new TlsRefused(`${file}: failed to read DH params.`);
  }
  tryOptions({ dhparam: text }, `Failed to load DH params file: ${file}`);
  return text;
}

function read(
  values: ConfigValues,
  name: string,
  complaint: string,
  reasonOf = fileErrorText,
): string {
  try {
    return readPemFile(filePath(values, name));
  } catch (error) {
    throw new TlsRefused(`${complaint}: ${reasonOf(error)}`);
  }
}

/** Has OpenSSL look at a part of the options. */
function tryOptions(
  options: SecureContextOptions,
  complaint: string,
  reasonOf = tlsErrorText,
): void {
  try {
    // Without a list of authorities, Node would read in its own.
    createSecureContext({ ca: [], ...options });
  } catch (error) {
    const reason = reasonOf(error);
    throw new TlsRefused(reason === '' ? complaint : `${complaint}: ${reason}`);
  }
}
