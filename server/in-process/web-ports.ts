/** The HTTP ports of an in-process server. */
import { LOOPBACK_ADDRESS } from '../clients/process-transport.js';
import { HttpPort } from '../http/http-port.js';
import { bindAddress } from '../network/open-ports.js';
import type { Server } from '../server.js';
import type { Address } from './connection/address.js';
import type { TestConsole } from './test-console.js';

/** What `new Redis()` of `@upstash/redis` takes. */
export interface RestAccess {
  readonly url: string;
  readonly token: string;
}

/** @internal */
export class WebPorts {
  /** Those that a test has opened. They outlast a restart. */
  readonly consoles = new Set<TestConsole>();
  private readonly owner: { readonly engine: Server; refusalAt(address: Address): Error | null };
  /** That of the parameter `http-port`, which is open while the engine runs. */
  private configured: HttpPort | null = null;

  /** That of the option `rest`, which outlasts a restart. Its number outlasts `close` too. */
  private rest: HttpPort | null = null;
  restPort = 0;

  constructor(owner: WebPorts['owner']) {
    this.owner = owner;
  }

  get isConfigured(): boolean {
    return this.owner.engine.context.config.values.httpPort !== 0;
  }

  /** @throws {Error} When the port is not available, or TLS is not configured. */
  async openConfigured(): Promise<void> {
    const { engine } = this.owner;
    const { httpBind, httpPort, tlsPort } = engine.context.config.values;
    // With `listen: false`, nothing has read the certificates yet.
    const { tls } = engine.context.network;
    const refused = tlsPort !== 0 && tls.accepting === null ? tls.configure() : null;
    if (refused !== null) throw new Error(`Cannot listen with TLS: ${refused}`);
    const port = new HttpPort({ server: () => engine, ownsProcess: false });
    await port.listener.listen(bindAddress(httpBind).host, httpPort);
    this.configured = port;
    if (engine.clients.isClosed) this.closeConfigured();
  }

  /** Sets `restPort`, in Node before it returns. @throws {Error} When the port is not available. */
  async openRest(port: number): Promise<void> {
    if (this.rest !== null) return;
    const { owner } = this;
    const isUnreachable = () =>
      owner.refusalAt({ host: LOOPBACK_ADDRESS, port: this.restPort }) !== null;
    const test = { origins: owner.engine.context.config.values.httpOrigins };
    const rest = new HttpPort({
      server: () => owner.engine,
      ownsProcess: false,
      test,
      isUnreachable,
    });
    this.rest = rest;
    const listening = rest.listener.listenAtOnce(LOOPBACK_ADDRESS, this.restPort || port);
    this.restPort ||= rest.listener.port;
    await listening;
    this.restPort ||= rest.listener.port;
  }

  closeRest(): void {
    this.rest?.close();
    this.rest = null;
  }

  closeConfigured(): void {
    this.configured?.close();
    this.configured = null;
  }

  /** Closes all ports but that of `rest`, after the last test. */
  close(): void {
    this.closeConfigured();
    for (const one of this.consoles) one.close();
  }

  /** Lets the process end although ports are open. */
  unref(): void {
    this.rest?.listener.unref();
    this.configured?.listener.unref();
  }
}
