/**
 * The accepting side of TLS: does the handshake on connections that clients have opened.
 *
 * It is a server of Node that never listens. Node's sockets tell whether a certificate is valid only when they belong
 * to a server, and that lets a connection be handed to it.
 */
import type net from 'node:net';
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls';
import type { ConfigValues } from '../config/parameters/table.js';
import { tlsErrorText } from './error-text.js';
import { SessionCache } from './session-cache.js';

/** The outcomes of a handshake: one of these is called, once. */
export interface Handshake {
  /** Whether the peer must show a certificate, whatever `tls-auth-clients` says: the cluster bus has no password. */
  readonly needsCertificate?: boolean;
  /** Called when the peer has shown what it has to. */
  done(socket: TLSSocket): void;
  /** Called when the connection is closed, or about to be. @param reason - For the log. */
  failed(reason: string): void;
}

/** A peer that has not finished its handshake by then is cut off. */
const HANDSHAKE_TIMEOUT_MS = 60_000;

/** Errors of OpenSSL that Node leaves to its user. */
const BAD_CERTIFICATE = 'error:0A000086:SSL routines::certificate verify failed';
const NO_CERTIFICATE = 'error:0A0000C7:SSL routines::peer did not return a certificate';
const ENDED_EARLY = 'error:0A000126:SSL routines::unexpected eof while reading';

export type AcceptorSettings = Pick<
  ConfigValues,
  'tlsAuthClients' | 'tlsSessionCaching' | 'tlsSessionCacheSize'
>;

export class Acceptor {
  private readonly server: Server;
  private readonly needsCertificate: boolean;
  /** Handshakes under way, by the two ends of their connection: Node does not say which one an event is about. */
  private readonly handshakes = new Map<string, Handshake>();

  constructor(
    options: SecureContextOptions,
    settings: AcceptorSettings,
    handshakeTimeout = HANDSHAKE_TIMEOUT_MS,
  ) {
    this.needsCertificate = settings.tlsAuthClients === 'yes';
    this.server = createServer({
      ...options,
      requestCert: settings.tlsAuthClients !== 'no',
      // `judge` does it, and tells why.
      rejectUnauthorized: false,
      handshakeTimeout,
    });
    this.server.on('secureConnection', (socket) => this.judge(socket));
    this.server.on('tlsClientError', (error, socket) => {
      const handshake = this.take(socket);
      // After a timeout, Node leaves the connection open.
      socket.destroy();
      handshake?.failed(tlsErrorText(error));
    });
    if (settings.tlsSessionCaching) this.keepSessions(settings.tlsSessionCacheSize);
  }

  begin(accepted: net.Socket, handshake: Handshake): void {
    // A connection that was reset has no address any more, and would be mistaken for others like it.
    if (accepted.remotePort === undefined) {
      accepted.destroy();
      return handshake.failed(ENDED_EARLY);
    }
    const ends = endsOf(accepted);
    // An earlier connection with the same ends is gone, even if Node has not said so yet.
    this.handshakes.get(ends)?.failed(ENDED_EARLY);
    this.handshakes.set(ends, handshake);
    accepted.once('close', () => {
      if (this.handshakes.get(ends) !== handshake) return;
      this.handshakes.delete(ends);
      handshake.failed(ENDED_EARLY);
    });
    this.server.emit('connection', accepted);
  }

  /** Passes a connection on, unless the peer's certificate is invalid, or missing where it needs one. */
  private judge(socket: TLSSocket): void {
    const handshake = this.take(socket);
    const hasCertificate = socket.getPeerX509Certificate() !== undefined;
    const isRefused = hasCertificate ? !socket.authorized : this.needsCertificate;
    if (handshake !== undefined && !isRefused) return handshake.done(socket);
    socket.destroy();
    handshake?.failed(hasCertificate ? BAD_CERTIFICATE : NO_CERTIFICATE);
  }

  private take(socket: net.Socket): Handshake | undefined {
    const ends = endsOf(socket);
    const handshake = this.handshakes.get(ends);
    this.handshakes.delete(ends);
    return handshake;
  }

  private keepSessions(size: number): void {
    const cache = new SessionCache(size);
    this.server.on('newSession', (id, session, done) => {
      cache.keep(id, session);
      done();
    });
    this.server.on('resumeSession', (id, done) => done(null, cache.find(id)));
  }
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: net.Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
