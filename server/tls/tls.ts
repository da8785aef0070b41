/**
 * TLS of one server: its certificates, and how connections are encrypted with them.
 *
 * CONFIG SET and renewed files take effect for connections that come later. If they cannot be used, all stays as it
 * was.
 */
import { statSync } from 'node:fs';
import type net from 'node:net';
import type { ConnectionOptions, SecureContextOptions } from 'node:tls';
import type { Clock } from '../../runtime/clock.js';
import { isError } from '../../runtime/thrown.js';
import type { Config } from '../config/config.js';
import { filePath } from '../config/file-path.js';
import type { ConfigValues, ParameterName } from '../config/parameters/table.js';
import type { LogWriter } from '../log/log.js';
import { Acceptor, type AcceptorSettings, type Handshake } from './acceptor.js';
import { type Certificates, type Materials, NO_CERTIFICATES, readMaterials } from './materials.js';

/** The error of CONFIG SET for settings that cannot be used. */
export const TLS_REFUSED = 'Unable to update TLS configuration. Check server logs.';

/** Parameters that say how connections are encrypted. */
const PARAMETERS: readonly ParameterName[] = [
  'tls-alt-cert-file',
  'tls-alt-key-file',
  'tls-alt-key-file-pass',
  'tls-auto-reload-interval',
  'tls-ca-cert-dir',
  'tls-ca-cert-file',
  'tls-cert-file',
  'tls-ciphers',
  'tls-ciphersuites',
  'tls-client-cert-file',
  'tls-client-key-file',
  'tls-client-key-file-pass',
  'tls-cluster',
  'tls-dh-params-file',
  'tls-groups',
  'tls-key-file',
  'tls-key-file-pass',
  'tls-prefer-server-ciphers',
  'tls-protocols',
  'tls-replication',
  'tls-session-cache-size',
  'tls-session-cache-timeout',
  'tls-session-caching',
];

/** How connections that clients open are encrypted, for threads that do it themselves. */
export interface AcceptingTls {
  readonly options: SecureContextOptions;
  readonly settings: AcceptorSettings;
}

export class Tls {
  /** Called when later connections are encrypted in another way. */
  onChange: () => void = () => {};

  private readonly config: Config;
  private readonly clock: Clock;
  private readonly log: LogWriter;
  private materials: Materials | null = null;
  private acceptor: Acceptor | null = null;
  /** For peers that must show a certificate. Made when the first one connects. */
  private strictAcceptor: Acceptor | null = null;
  /** Tells apart the files in use from later ones under the same names. */
  private fileMarks = '';
  /** When the files were last looked at, on the scale of `Clock.elapsedMs`. */
  private lookedAtMs = 0;

  constructor(config: Config, clock: Clock, log: LogWriter) {
    this.config = config;
    this.clock = clock;
    this.log = log;
    config.onChange(PARAMETERS, () =>
      this.isWanted && this.configure() !== null ? TLS_REFUSED : undefined,
    );
    config.onChange('tls-auth-clients', () => {
      if (this.materials !== null) this.use(this.materials);
      return undefined;
    });
  }

  /** Whether any connection is to be encrypted. */
  get isWanted(): boolean {
    const { tlsPort, tlsReplication, tlsCluster } = this.config.values;
    return tlsPort !== 0 || tlsReplication || tlsCluster;
  }

  /** The certificates in use. */
  get certificates(): Certificates {
    return this.isWanted && this.materials !== null ? this.materials.certificates : NO_CERTIFICATES;
  }

  private get fileSettings(): ConfigValues {
    return { ...this.config.values, dir: this.config.inputDir };
  }

  /** Reads the settings and their files again. Returns why they cannot be used, as the log says; otherwise null. */
  configure(): string | null {
    const values = this.fileSettings;
    try {
      const fileMarks = marksOf(values);
      this.use(readMaterials(values));
      this.fileMarks = fileMarks;
      this.lookedAtMs = this.clock.elapsedMs();
      return null;
    } catch (error) {
      const reason = isError(error) ? error.message : String(error);
      this.log.warning(reason);
      return reason;
    }
  }

  /** `tls-auto-reload-interval`: reads the files again when that time has passed and they are others than before. */
  reloadIfDue(): void {
    const { tlsAutoReloadInterval } = this.config.values;
    if (tlsAutoReloadInterval === 0 || !this.isWanted || this.materials === null) return;
    const elapsedMs = this.clock.elapsedMs();
    if (elapsedMs - this.lookedAtMs < tlsAutoReloadInterval * 1000) return;
    if (marksOf(this.fileSettings) === this.fileMarks) {
      this.log.debug('TLS reload skipped: materials unchanged');
      this.lookedAtMs = elapsedMs;
      return;
    }
    this.log.notice('TLS materials changed, reloading in background');
    // After a failure it is tried again at the next call: files are often replaced one by one.
    if (this.configure() === null) this.log.notice('TLS materials reloaded successfully');
    else this.log.warning('Background TLS reload failed');
  }

  /** Does the handshake on a connection that a client has opened. */
  accept(accepted: net.Socket, handshake: Handshake): void {
    const { acceptor, materials } = this;
    if (acceptor === null || materials === null) {
      throw new Error('Cannot accept with TLS: it is not configured');
    }
    if (!handshake.needsCertificate) return acceptor.begin(accepted, handshake);
    const settings = { ...this.fileSettings, tlsAuthClients: 'yes' } as const;
    this.strictAcceptor ??= new Acceptor(materials.accepting, settings);
    this.strictAcceptor.begin(accepted, handshake);
  }

  /** Null when TLS is not configured. */
  get accepting(): AcceptingTls | null {
    if (this.materials === null) return null;
    const { tlsAuthClients, tlsSessionCaching, tlsSessionCacheSize } = this.config.values;
    const settings = { tlsAuthClients, tlsSessionCaching, tlsSessionCacheSize };
    return { options: this.materials.accepting, settings };
  }

  /** For `tls.connect`. As with Valkey, the certificate of the peer may name any host. */
  get connectOptions(): ConnectionOptions {
    if (this.materials === null) throw new Error('Cannot connect with TLS: it is not configured');
    return { ...this.materials.connecting, checkServerIdentity: () => undefined };
  }

  /** Encrypts later connections with these materials. */
  private use(materials: Materials): void {
    this.acceptor = new Acceptor(materials.accepting, this.config.values);
    this.strictAcceptor = null;
    this.materials = materials;
    this.onChange();
  }
}

/** A text that changes when a file is written or replaced. */
function marksOf(values: ConfigValues): string {
  const { tlsCertFile, tlsKeyFile, tlsClientCertFile, tlsClientKeyFile } = values;
  const files = [tlsCertFile, tlsKeyFile, tlsClientCertFile, tlsClientKeyFile];
  return [
    ...files,
    values.tlsAltCertFile,
    values.tlsAltKeyFile,
    values.tlsCaCertFile,
    values.tlsCaCertDir,
  ]
    .map((name) => (name === '' ? '' : markOf(filePath(values, name))))
    .join(' ');
}

function markOf(path: string): string {
  const facts = statSync(path, { throwIfNoEntry: false });
  return facts === undefined ? '' : `${facts.ino}:${facts.size}:${facts.mtimeMs}`;
}
