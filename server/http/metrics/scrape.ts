/** The text of /metrics. */
import type { Metric, Registry } from 'prom-client';
import type { Server } from '../../server.js';
import { loadPackages } from '../files.js';
import { collectMetrics } from './collect.js';

/** Never OpenMetrics, which Prometheus would prefer: there, counters whose names lack `_total` are renamed. */
export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export class Scraper {
  /** The heap, the garbage collector and the event loop. */
  private readonly ofProcess: Registry;

  /** @param ownsProcess - False for a server inside another program, whose process is not ours to measure. */
  constructor(ownsProcess: boolean) {
    const { Registry, collectDefaultMetrics } = loadPackages();
    this.ofProcess = new Registry();
    if (ownsProcess) collectDefaultMetrics({ register: this.ofProcess });
  }

  async scrape(server: Server): Promise<string> {
    const registry = new (loadPackages().Registry)();
    for (const family of collectMetrics(server)) {
      registry.registerMetric(family as unknown as Metric);
    }
    return `${await registry.metrics()}\n${await this.ofProcess.metrics()}`;
  }
}
