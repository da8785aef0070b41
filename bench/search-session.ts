/** A server and a client for the search benchmarks. All times are the CPU time of the server's process. */
import { connect, type WireConnection } from '../tests/helpers/wire.js';
import { type Contestant, MeasuredServer } from './servers.js';

export type Request = readonly (string | Buffer)[];

const PIPELINE = 20;
/** The CPU time for which a query runs before it is measured, so that V8 has compiled its code, and while it is. */
const WARM_UP_MICROS = 1_000_000;
const ROW_MICROS = 500_000;

/** One server and one client. */
export class Session {
  readonly server: MeasuredServer;
  private readonly wire: WireConnection;

  constructor(server: MeasuredServer, wire: WireConnection) {
    this.server = server;
    this.wire = wire;
  }

  async call(...request: Request): Promise<string> {
    const reply = (await this.wire.send(request)).toString('latin1');
    if (reply.startsWith('-')) throw new Error(`${request[0]} failed: ${reply}`);
    return reply;
  }

  async usedBytes(): Promise<number> {
    return (await this.server.info('memory', 'used_memory')) ?? Number.NaN;
  }

  /** The µs for each request, sent in pipelines. */
  async pipeline(requests: readonly Request[]): Promise<number> {
    const before = this.server.exactCpuMicros();
    for (let i = 0; i < requests.length; i += PIPELINE) {
      await this.wire.pipeline(requests.slice(i, i + PIPELINE));
    }
    return (this.server.exactCpuMicros() - before) / requests.length;
  }

  /** The µs for each query, one at a time. */
  query(request: (i: number) => Request): Promise<number> {
    return this.repeat(10, async (first) => {
      for (let i = first; i < first + 10; i++) await this.call(...request(i));
    });
  }

  /** The µs for a query, sent in pipelines. */
  pipelinedQuery(request: Request): Promise<number> {
    return this.repeat(PIPELINE, () => this.wire.pipeline(new Array(PIPELINE).fill(request)));
  }

  /** @param send - Sends `batch` requests, numbered from `first`. */
  private async repeat(batch: number, send: (first: number) => Promise<unknown>): Promise<number> {
    const run = async (micros: number) => {
      const before = this.server.exactCpuMicros();
      let count = 0;
      for (; this.server.exactCpuMicros() - before < micros; count += batch) await send(count);
      return (this.server.exactCpuMicros() - before) / count;
    };
    await run(WARM_UP_MICROS);
    return run(ROW_MICROS);
  }

  /** Creates an index on the keys that are there. Returns the µs until it is ready. */
  async backfill(name: string, schema: Request): Promise<number> {
    const before = this.server.exactCpuMicros();
    await this.call('FT.CREATE', name, 'SCHEMA', ...schema);
    await this.untilReady(name);
    return this.server.exactCpuMicros() - before;
  }

  /** Waits until an index has all keys, and its graphs all vectors. Not for the dialect of Redis. */
  async untilReady(name: string): Promise<void> {
    while (!(await this.call('FT.INFO', name)).includes('ready')) {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

export async function withSession<T>(
  contestant: Contestant,
  settings: readonly string[],
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const server = await MeasuredServer.start(contestant, () => settings);
  const wire = await connect(server.port);
  try {
    return await work(new Session(server, wire));
  } finally {
    wire.close();
    await server.stop();
  }
}
