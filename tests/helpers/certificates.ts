/** Makes certificates for one test, with the program `openssl`. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from './program.js';

/** The methods of a tap test that are used here. */
interface Test {
  teardown(undo: () => unknown): void;
}

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

export interface IssueOptions {
  /** As `openssl` takes it. Default: `/CN=` and the name. */
  readonly subject?: string;
  /** Further lines about the certificate, such as `subjectAltName = URI:urn:x`. */
  readonly extensions?: string;
  /** RSA, which some ciphers need, takes longer to make than the default: an elliptic curve. */
  readonly isRsa?: boolean;
}

/** For tests that need certificates: a reason to skip them, or false. */
export const noOpenssl =
  spawnSync('openssl', ['version']).status !== 0 && 'SKIPPED: openssl is not on this machine';

/** An authority that signs certificates, with its files in a folder that is removed at teardown. */
export class Authority {
  readonly folder: string;
  readonly cert: string;
  private readonly key: string;

  constructor(t: Test) {
    this.folder = temporaryFolder(t);
    const { cert, key } = this.filesOf('ca');
    this.cert = cert;
    this.key = key;
    makeKey(key, false);
    openssl('req', '-x509', '-new', '-key', key, '-subj', '/CN=Authority', '-out', cert);
  }

  /** Signs a certificate. Its files get this name. */
  issue(name: string, options: IssueOptions = {}): CertificateFiles {
    const { subject = `/CN=${name}`, extensions = '', isRsa = false } = options;
    const files = this.filesOf(name);
    const request = this.path(`${name}.csr`);
    const extensionFile = this.path(`${name}.cnf`);
    // Without any extension it would be of version 1, which some programs refuse.
    writeFileSync(extensionFile, `basicConstraints = CA:FALSE\n${extensions}`);
    makeKey(files.key, isRsa);
    openssl('req', '-new', '-key', files.key, '-subj', subject, '-out', request);
    const signer = ['-CA', this.cert, '-CAkey', this.key, '-CAcreateserial'];
    const result = ['-extfile', extensionFile, '-out', files.cert];
    openssl('x509', '-req', '-in', request, '-days', '30', ...signer, ...result);
    return files;
  }

  /** The authority's certificate, for the option `ca` of clients. */
  get trusted(): Buffer {
    return readFileSync(this.cert);
  }

  /** The path of a file in the folder. */
  path(name: string): string {
    return join(this.folder, name);
  }

  private filesOf(name: string): CertificateFiles {
    return { cert: this.path(`${name}.crt`), key: this.path(`${name}.key`) };
  }
}

function makeKey(path: string, isRsa: boolean): void {
  const kind = isRsa
    ? ['-algorithm', 'RSA']
    : ['-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:prime256v1'];
  openssl('genpkey', ...kind, '-out', path);
}

/** Runs `openssl`. Returns what it prints. */
export function openssl(...args: readonly string[]): string {
  return execFileSync('openssl', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

/** What a client of Node shows and trusts. */
export function identityOf(authority: Authority, { cert, key }: CertificateFiles) {
  return { ca: authority.trusted, cert: readFileSync(cert), key: readFileSync(key) };
}
