/** The HTTP ports of an in-process server. */
import { HttpPort } from '../http/http-port.js';
import { bindAddress } from '../network/open-ports.js';
import type { Server } from '../server.js';
import type { TestConsole } from './test-console.js';

/** @internal */
export class WebPorts {
  /** Those that a test has opened. They outlast a restart. */
  readonly consoles = new Set<TestConsole>();
  private readonly owner: { readonly engine: Server };
  /** That of the parameter `http-port`, which is open while the engine runs. */
  private configured: HttpPort | null = null;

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

  closeConfigured(): void {
    this.configured?.close();
    this.configured = null;
  }

  /** Closes all ports, after the last test. */
  close(): void {
    this.closeConfigured();
    for (const one of this.consoles) one.close();
  }

  /** Lets the process end although `http-port` is open. */
  unref(): void {
    this.configured?.listener.unref();
  }
}
