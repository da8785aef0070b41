/** MIGRATE's cache of connections, which stay open for ten seconds after use. Valkey: migrateGetSocket. */
import type net from 'node:net';
import type { ServerContext } from '../context/context.js';
import { MigrateLink } from './link.js';

/** The size of the cache, and how long an idle connection stays in it. */
const MAX_LINKS = 64;
const KEPT_MS = 10_000;
const CHECK_MS = 1000;
/** Valkey notices these errors only when it writes, and its reply says so. */
const REFUSALS: ReadonlySet<string | undefined> = new Set(['ECONNREFUSED', 'EHOSTUNREACH']);

export class MigrateLinks {
  private readonly context: ServerContext;
  /** By host and port, as MIGRATE names them. The one that was opened first is the first. */
  private readonly links = new Map<string, MigrateLink>();
  /** The last socket that was opened: it may still be connecting. */
  private newest: net.Socket | null = null;

  constructor(context: ServerContext) {
    this.context = context;
    context.cron.every('connections of MIGRATE', () => this.closeUnused(), CHECK_MS);
  }

  get size(): number {
    return this.links.size;
  }

  /** The connection to a server: an open one, or a new one. Null when there is none within `timeoutMs`. */
  async open(host: string, port: string, timeoutMs: number): Promise<MigrateLink | null> {
    const name = `${host}:${port}`;
    const link = this.links.get(name) ?? (await this.connect(name, host, port, timeoutMs));
    if (link !== null) link.usedAtMs = this.context.peerClock.elapsedMs();
    return link;
  }

  /** Closes a connection that failed. */
  close(link: MigrateLink): void {
    for (const [name, each] of this.links) if (each === link) this.drop(name, link);
  }

  closeAll(): void {
    this.newest?.destroy();
    for (const [name, link] of this.links) this.drop(name, link);
  }

  private async connect(name: string, host: string, port: string, timeoutMs: number) {
    const [oldest] = this.links;
    if (this.links.size >= MAX_LINKS && oldest !== undefined) this.drop(...oldest);
    // `openSocket` rejects for a port out of range, and for TLS without a usable certificate.
    const opening = this.openSocket(host, Number.parseInt(port, 10) || 0, timeoutMs);
    const socket = await opening.catch(() => null);
    if (socket === null) return null;
    const link = new MigrateLink(this.context.peerClock, socket);
    if (socket.destroyed) return link;
    this.links.set(name, link);
    socket.on('close', () => {
      if (this.links.get(name) === link) this.links.delete(name);
    });
    return link;
  }

  /** Null when no server was reached. A socket that was refused is returned: writing to it fails. */
  private openSocket(host: string, port: number, timeoutMs: number): Promise<net.Socket | null> {
    const { config, log, network, peerClock } = this.context;
    const isSecure = config.values.tlsCluster;
    return new Promise((resolve) => {
      // Node would take an empty name for this machine.
      if (host === '') return resolve(null);
      const socket = network.connect({ host, port }, isSecure, () => {
        timer.cancel();
        resolve(socket);
      });
      this.newest = socket;
      const timer = peerClock.after(timeoutMs, () => socket.destroy());
      socket.on('error', (error: NodeJS.ErrnoException) => {
        log.verbose(`Connection of MIGRATE to ${host}:${port}: ${error.message}`);
        if (!isSecure && REFUSALS.has(error.code)) resolve(socket);
      });
      socket.on('close', () => {
        timer.cancel();
        resolve(null);
      });
    });
  }

  private closeUnused(): void {
    const nowMs = this.context.peerClock.elapsedMs();
    for (const [name, link] of this.links) {
      if (nowMs - link.usedAtMs > KEPT_MS) this.drop(name, link);
    }
  }

  private drop(name: string, link: MigrateLink): void {
    link.close();
    this.links.delete(name);
  }
}
