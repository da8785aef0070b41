/** One server for all tests of a file or suite. It is created when it is first used, which may be while the file loads. */
import {
  type Clock,
  type ServerOptions,
  type StartedServer,
  startServer,
  type ValkeyServer,
} from '../index.js';
import { linger, unref } from './linger.js';
import { setServer, unsetServer } from './server-in-use.js';

/** Gives tests access to their server. */
export class ServerForTests<C extends Clock = Clock> {
  private options: ServerOptions;
  private started: StartedServer | null = null;
  private isStopped = false;

  constructor(options: ServerOptions) {
    this.options = { recordCommands: true, ...options };
  }

  /**
   * The server. It can be used in tests and hooks, and while the file is loaded.
   *
   * @throws {Error} After `stop`, until the next `start` or test.
   */
  get server(): ValkeyServer<C> {
    if (this.isStopped) throw new Error('Cannot reach the server: it was stopped');
    return this.create().server as unknown as ValkeyServer<C>;
  }

  /**
   * Creates the server, unless it exists. The result has the server at once, and resolves when it is ready and the
   * clients of this process connect to it.
   */
  start(): StartedServer & Promise<StartedServer>;
  /** Replaces the server by a new one with these options. */
  start(options: ServerOptions): Promise<void>;
  start(options?: ServerOptions): Promise<unknown> {
    if (options !== undefined) {
      return this.stop().then(() => {
        this.options = { recordCommands: true, ...options };
        return this.begin();
      });
    }
    const started = this.create();
    const begun = this.begin().then(() => started);
    // The caller may await `ready` alone, which reports the same error.
    begun.catch(() => {});
    return Object.assign(begun, started);
  }

  /** Closes the server. `start`, or the next test, creates a new one. */
  async stop(): Promise<void> {
    const closed = this.close();
    this.started = null;
    this.isStopped = true;
    await closed;
  }

  /** Resolves when the server is ready, and the clients of this process connect to it. */
  async begin(): Promise<void> {
    const { server, ready } = this.create();
    await ready;
    unref([server]);
    await setServer(server);
  }

  /** Resets the server, and starts it again if a test has closed it. @internal */
  async prepareTest(): Promise<void> {
    if (this.started?.server.isClosed) await this.started.server.restart({ keepData: false });
    // A nested suite may have set its own server.
    await this.begin();
    this.server.reset();
  }

  /** What the report of a failed test is about; null if there is no server. @internal */
  get subject(): ValkeyServer | null {
    return this.started?.server ?? null;
  }

  /** Call it after the tests: stops the server as soon as no client uses it. */
  leave(): void {
    if (this.started !== null) linger([this.started.server], Boolean(this.options.port));
  }

  async close(): Promise<void> {
    if (this.started === null) return;
    const { server } = this.started;
    unsetServer(server);
    await server.close();
  }

  /** Creates the server, unless it exists. @internal */
  create(): StartedServer {
    if (this.started !== null) return this.started;
    const started = startServer(this.options);
    this.started = started;
    this.isStopped = false;
    // `begin` reports the error.
    started.ready.catch(() => {});
    unref([started.server]);
    return started;
  }
}
