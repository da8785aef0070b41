/** INFO tls: the certificates in use. */
import type { CertificateFacts } from '../../persistence/certificates.js';
import type { InfoSection } from './section.js';

export const TLS: InfoSection = {
  name: 'tls',
  title: 'TLS',
  shown: 'all',
  lines({ context: { clock, network } }) {
    const { server, alternate, client, ca } = network.tls.certificates;
    const nowMs = clock.now();
    return (
      certificateLines('server', server, nowMs) +
      certificateLines('server_alt', alternate, nowMs) +
      certificateLines('client', client, nowMs) +
      certificateLines('ca', ca, nowMs)
    );
  },
};

function certificateLines(name: string, facts: CertificateFacts | null, nowMs: number): string {
  // Valkey counts with whole seconds.
  const left = facts === null ? 0 : facts.expiresAtMs / 1000 - Math.floor(nowMs / 1000);
  return `tls_${name}_cert_serial:${facts?.serial ?? 'none'}\r
tls_${name}_cert_expires_in_seconds:${Math.max(left, 0)}\r
`;
}
