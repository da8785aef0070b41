/**
 * Kills the program repeatedly while clients write, and while it appends, rewrites its append-only file or saves. After
 * each restart all acknowledged data must be there, and the data must be a prefix of the history.
 *
 * The history is known from the replies of RPUSH: each is a position in a list that all clients share. The environment
 * variables `SEED` and `ROUNDS` select another run.
 */

import { setTimeout } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { runSize } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { type Program, startProgram, temporaryFolder } from '../../helpers/program.js';
import { seeded } from '../../helpers/seeded.js';
import { until } from '../../helpers/until.js';
import { connect, type WireConnection } from '../../helpers/wire.js';

const ROUNDS = Number(process.env.ROUNDS ?? runSize(2, 10));
const NAMES = ['w0', 'w1', 'w2'] as const;
const PIPELINE = 4;
/** Number of keys that slow down a save, and the time that `rdb-key-save-delay` adds for each. */
const FILLERS = 5000;
const FILLER_USEC = 30;

/** The number of acknowledged elements of a client's list at a point in time. */
interface Acknowledged {
  readonly atMs: number;
  readonly count: number;
}

/** The elements of the shared list, as far as they are known from replies. */
type History = (string | undefined)[];

/** A client that appends 1, 2, 3... to its own list, and to the shared list. */
class Writer {
  readonly acknowledged: Acknowledged[];
  private sent: number;
  private readonly name: string;
  private readonly history: History;

  constructor(name: string, from: number, history: History) {
    this.name = name;
    this.sent = from;
    this.history = history;
    this.acknowledged = [{ atMs: -Infinity, count: from }];
  }

  /** Writes until the connection breaks. */
  async run(wire: WireConnection): Promise<void> {
    try {
      for (;;) await this.append(wire);
    } catch (error) {
      if (!/closed the connection|ECONNRESET|EPIPE/.test(String(error))) throw error;
    }
  }

  private async append(wire: WireConnection): Promise<void> {
    const first = this.sent + 1;
    this.sent += PIPELINE;
    const requests = Array.from({ length: PIPELINE }, (_, i) => [
      ['RPUSH', this.name, `${first + i}`],
      ['RPUSH', 'all', `${this.name}:${first + i}`],
    ]).flat();
    const replies = await wire.pipeline(requests);
    for (const [i, reply] of replies.entries()) {
      if (reply[0] !== 0x3a) throw new Error(`A write was refused: ${reply}`);
      const [, list, value] = requests[i] as string[];
      if (list === 'all') this.history[Number(reply.toString('latin1', 1)) - 1] = value;
    }
    this.acknowledged.push({ atMs: performance.now(), count: this.sent });
  }

  /** The number of elements acknowledged until `atMs`. */
  acknowledgedBy(atMs: number): number {
    return this.acknowledged.findLast((one) => one.atMs <= atMs)?.count ?? 0;
  }
}

async function list(wire: WireConnection, name: string): Promise<string[]> {
  const reply = (await wire.send(['LRANGE', name, '0', '-1'])).toString('latin1');
  return reply.split('\r\n').filter((_, i) => i > 0 && i % 2 === 0);
}

/** Starts and kills servers on the same folder, one after the other, and checks the data of each. */
class Crashes {
  private readonly t: Test;
  private readonly directory: string;
  private readonly port: number;
  private readonly promised = new Map<string, number>();
  private history: History = [];
  private isFilled = false;

  constructor(t: Test, port: number) {
    this.t = t;
    this.port = port;
    this.directory = temporaryFolder(t);
  }

  /**
   * Starts a server, checks what it loaded, and kills it while writers write.
   *
   * @param life - Resolves when the server is to be killed.
   * @param job - Runs at the same time as the writers. Its errors are ignored, since the server is killed.
   * @param promiseOf - Returns the number of elements of a writer that must survive. Called after the kill.
   */
  async round(
    settings: readonly string[],
    life: () => Promise<unknown>,
    job: (control: WireConnection) => Promise<unknown>,
    promiseOf: (writer: Writer) => number,
  ): Promise<void> {
    const program = await this.start(settings);
    const control = await connect(this.port);
    const writers = await this.checkedWriters(control);
    if (!this.isFilled) await control.send(['DEBUG', 'POPULATE', `${FILLERS}`, 'filler', '100']);
    this.isFilled = true;
    const wires = await Promise.all(writers.map(() => connect(this.port)));
    const running = writers.map((writer, i) => writer.run(wires[i] as WireConnection));
    const beside = job(control).catch(() => {});
    await life();
    program.process.kill('SIGKILL');
    await Promise.all([...running, beside, program.ended()]);
    control.close();
    for (const [i, writer] of writers.entries()) {
      this.promised.set(NAMES[i] as string, promiseOf(writer));
    }
  }

  /** Starts a last server, and checks its data. */
  async end(settings: readonly string[]): Promise<void> {
    await this.start(settings);
    const control = await connect(this.port);
    await this.checkedWriters(control);
    control.close();
  }

  private async start(settings: readonly string[]): Promise<Program> {
    const program = startProgram(this.t, [
      ...['--port', `${this.port}`, '--dir', this.directory, '--save', ''],
      ...['--enable-debug-command', 'yes', '--rdb-key-save-delay', `${FILLER_USEC}`],
      ...settings,
    ]);
    await program.says('Ready to accept connections');
    return program;
  }

  /** Checks the loaded data. Returns writers that continue from there. */
  private async checkedWriters(control: WireConnection): Promise<Writer[]> {
    const { t, history, promised } = this;
    const all = await list(control, 'all');
    const differs = all.findIndex((value, i) => (history[i] ?? value) !== value);
    t.equal(differs, -1, 'the shared list is a prefix of its history');
    const stored = new Map<string, number>();
    for (const name of NAMES) {
      const own = await list(control, name);
      const least = promised.get(name) ?? 0;
      t.ok(own.length >= least, `${name} has ${own.length} elements, at least ${least} expected`);
      t.ok(
        own.every((value, n) => value === `${n + 1}`),
        `${name} has no gap`,
      );
      // Only the second RPUSH of the last pair may be missing.
      const shared = all.filter((value) => value.startsWith(`${name}:`)).length;
      t.ok(own.length - shared <= 1 && shared <= own.length, `${name} fits the shared list`);
      if (shared < own.length) {
        all.push(`${name}:${own.length}`);
        await control.send(['RPUSH', 'all', `${name}:${own.length}`]);
      }
      stored.set(name, own.length);
    }
    this.history = all;
    return NAMES.map((name) => new Writer(name, stored.get(name) ?? 0, all));
  }
}

t.test('a killed server loses no acknowledged write with appendfsync always', async (t) => {
  const random = seeded(t);
  const crashes = new Crashes(t, await freePort());
  for (let round = 0; round < ROUNDS; round++) {
    const rewrite = async (control: WireConnection) => {
      await setTimeout(random.int(150));
      await control.send(['BGREWRITEAOF']);
    };
    const life = () => setTimeout(random.int(400));
    const everything = (writer: Writer) => writer.acknowledgedBy(Infinity);
    await crashes.round(appending('always', round), life, rewrite, everything);
  }
  await crashes.end(appending('always', 0));
});

t.test('a killed server loses no synced write with appendfsync everysec', async (t) => {
  const random = seeded(t);
  const crashes = new Crashes(t, await freePort());
  for (let round = 0; round < ROUNDS; round++) {
    /** All writes acknowledged until then are on disk. */
    let syncedAtMs = -Infinity;
    const rewriteAndAsk = async (control: WireConnection) => {
      await setTimeout(random.int(150));
      await control.send(['BGREWRITEAOF']);
      for (;;) {
        const askedAtMs = performance.now();
        await control.send(['SET', 'asked', 'yes']);
        if (`${await control.send(['WAITAOF', '1', '0', '0'])}`.startsWith('*2\r\n:1')) {
          syncedAtMs = askedAtMs;
        }
      }
    };
    // Mostly so short that the kill interrupts a rewrite, sometimes long enough for an fsync.
    const life = async () => {
      if (round % 3 === 2) await until(() => syncedAtMs > 0);
      await setTimeout(random.int(400));
    };
    const synced = (writer: Writer) => writer.acknowledgedBy(syncedAtMs);
    await crashes.round(appending('everysec', round), life, rewriteAndAsk, synced);
  }
  await crashes.end(appending('everysec', 0));
});

t.test('a server killed during BGSAVE loads the last complete, consistent save', async (t) => {
  const random = seeded(t);
  const crashes = new Crashes(t, await freePort());
  for (let round = 0; round < ROUNDS; round++) {
    /** The start time of the last successful save. */
    let savedAtMs = -Infinity;
    const save = async (control: WireConnection) => {
      for (;;) {
        const begunAtMs = performance.now();
        await control.send(['BGSAVE']);
        while (/rdb_bgsave_in_progress:1/.test(String(await control.send(['INFO']))));
        savedAtMs = begunAtMs;
      }
    };
    const life = async () => {
      if (round % 3 === 2) await until(() => savedAtMs > 0);
      await setTimeout(random.int(600));
    };
    await crashes.round([], life, save, (writer) => writer.acknowledgedBy(savedAtMs));
  }
  await crashes.end([]);
});

/** Arguments for a server with an append-only file that is rewritten only by BGREWRITEAOF. */
function appending(policy: string, round: number): string[] {
  return [
    ...['--appendonly', 'yes', '--appendfsync', policy, '--auto-aof-rewrite-percentage', '0'],
    ...['--aof-use-rdb-preamble', round % 2 === 0 ? 'yes' : 'no'],
  ];
}
