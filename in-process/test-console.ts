/** The console that a test opens: a port of its own for each server, until its last tab is closed. */

import type { Socket } from 'node:net';
import type { OpenConsole } from '../api/index.js';
import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import { ownError } from '../runtime/own-error.js';
import { startTimer } from '../runtime/true-timers.js';
import { HttpPort } from '../server/http/http-port.js';
import type { Server } from '../server/server.js';

export interface Browsed {
  readonly engine: Server;
  readonly isDown: boolean;
  readonly web: { readonly consoles: Set<TestConsole> };
}

/** A tab that is reloaded is back within this time. */
const RELOAD_MS = 2000;

export class TestConsole implements OpenConsole {
  url = '';
  private readonly closing = Promise.withResolvers<void>();
  readonly closed = this.closing.promise;
  private readonly servers: readonly Browsed[];
  private readonly ports: HttpPort[] = [];
  /** The words of `http-origins`. */
  private readonly origins: string[] = [];
  private readonly tabs = new Set<Socket>();
  private cancelTimer = () => {};

  private constructor(servers: readonly Browsed[]) {
    this.servers = servers;
  }

  /**
   * @param fixedPort - For the first server, or 0 for a free one. With it, the console stays open without tabs.
   * @throws {Error} When all servers are closed, or that port is taken.
   */
  static async open(servers: readonly Browsed[], fixedPort?: number): Promise<OpenConsole> {
    const opened = new TestConsole(servers);
    const tabOpened = (tab: Socket) => opened.addTab(tab);
    const test = { origins: opened.origins, ...(fixedPort === undefined && { tabOpened }) };
    try {
      for (const server of servers) {
        const port = new HttpPort({ server: () => server.engine, ownsProcess: false, test });
        opened.ports.push(port);
        const wanted = server === servers[0] ? (fixedPort ?? 0) : 0;
        const number = await port.listener.listen(LOOPBACK_ADDRESS, wanted);
        opened.origins.push(`:${number}`);
        if (!server.isDown) opened.url ||= `http://${LOOPBACK_ADDRESS}:${number}/`;
        server.web.consoles.add(opened);
      }
      if (servers.every(({ isDown }) => isDown)) {
        throw new Error('Cannot open the console: the server is closed');
      }
    } catch (error) {
      opened.close();
      throw ownError(error);
    }
    return { url: opened.url, closed: opened.closed, close: () => opened.close() };
  }

  private addTab(tab: Socket): void {
    this.cancelTimer();
    this.tabs.add(tab);
    tab.once('close', () => {
      if (!this.tabs.delete(tab) || this.tabs.size > 0) return;
      this.cancelTimer = startTimer(() => this.close(), RELOAD_MS, true);
    });
  }

  closeIfAllDown(): void {
    if (this.servers.every(({ isDown }) => isDown)) this.close();
  }

  close(): void {
    this.cancelTimer();
    this.tabs.clear();
    for (const port of this.ports.splice(0)) port.close();
    for (const { web } of this.servers) web.consoles.delete(this);
    this.closing.resolve();
  }
}
