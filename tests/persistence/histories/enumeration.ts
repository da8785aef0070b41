/**
 * Enumerates short histories of writes, breadth first, and checks after every write that the data survives each way of
 * storing it. Histories that reach the same stored bytes are extended only once.
 */
import type { Test } from 'tap';
import { InternalClient } from '../../../in-process/internal-client.js';
import { AofEncoder } from '../../../persistence/aof/encoder.js';
import { Snapshot } from '../../../persistence/snapshot.js';
import { ModuleFormats } from '../../../persistence/values/module.js';
import { latin1 } from '../../../protocol/bytes/bytes.js';
import { ReplyError } from '../../../protocol/reply-decoder.js';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { ManualClock } from '../../../runtime/clock.js';
import { Random } from '../../../runtime/random.js';
import type { Server } from '../../../server/server.js';
import { contentsOf, peek } from '../../helpers/contents.js';
import { IS_FULL_RUN } from '../../helpers/long-run.js';
import { loadBytes, MemorySink, savedBytes } from '../../helpers/rdb.js';
import { Recorder, Replayer } from '../../helpers/replay.js';
import { startServer } from '../../helpers/server.js';

/** A tiny domain of writes. Requests are byte strings, in which words are separated by spaces and `""` is the empty word. */
export interface Domain {
  readonly name: string;
  readonly config?: Readonly<Record<string, string>>;
  readonly modules?: readonly string[];
  /** The histories to start from, with `; ` between their requests. Default: no data. */
  readonly starts?: readonly string[];
  readonly writes: readonly string[];
  /** Requests whose replies must not change, in addition to `contentsOf`. */
  readonly reads?: readonly string[];
  /** The number of writes after a start: for a short run, and at full size. */
  readonly depths: readonly [short: number, full: number];
  /** Matches histories with an effect that is not propagated, by design. */
  readonly unpropagated?: RegExp;
}

export interface Step {
  readonly history: readonly string[];
  /** Whether no earlier history has reached this state. */
  readonly isNew: boolean;
  /** Identifies the stored data. */
  readonly state: string;
}

/** The last one stays selected. */
const DATABASES = [1, 0];

/** Of the longest histories of a domain, only the full run tries more than about this many. */
const SAMPLE_SIZE = 1000;

/** The same sample on every run. */
function sampleOf(histories: string[][]): string[][] {
  const random = new Random(1);
  return histories.filter(() => IS_FULL_RUN || random.int(histories.length) < SAMPLE_SIZE);
}

/** Expands alternatives like a shell: `a {b,c}` gives `a b` and `a c`. Braces without a comma stay. */
export function expand(...patterns: readonly string[]): string[] {
  return patterns.flatMap((pattern) => {
    const match = /\{([^{}]*,[^{}]*)\}/.exec(pattern);
    if (match === null) return [pattern.replace(/ +/g, ' ').trim()];
    return expand(...match[1].split(',').map((choice) => pattern.replace(match[0], () => choice)));
  });
}

export const wordsOf = (line: string) => line.split(' ').map((word) => (word === '""' ? '' : word));

/** The requests for a write. A blocking command is wrapped in a transaction, where it never waits. */
export function requestsOf(line: string): string[][] {
  const mayBlock = /^B[LRZ]| BLOCK /.test(line);
  return mayBlock ? [['MULTI'], wordsOf(line), ['EXEC']] : [wordsOf(line)];
}

/** Fields of XINFO that depend on the layout in memory, or that no request can set. */
const INCIDENTAL_FIELDS = ['radix-tree-keys', 'radix-tree-nodes', 'seen-time', 'active-time'];

/** A reply as text, without its incidental fields. */
export function replyText(reply: unknown): string {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (!Array.isArray(reply)) return String(reply);
  const texts = reply.map(replyText);
  return `[${texts.filter((_, i) => !INCIDENTAL_FIELDS.includes(texts[i - 1]))}]`;
}

/** The replies to the reads of a domain. */
function readAll(server: Server, { reads = [] }: Domain): string[] {
  return reads.map((line) => {
    try {
      const reply = replyText(peek(server, 0, ...wordsOf(line)));
      // A whole double gains `.0` when it is saved. JSON.TYPE tells it from an integer.
      return `${line}: ${line.startsWith('JSON.GET') ? reply.replace(/\.0(?![\deE])/g, '') : reply}`;
    } catch (error) {
      if (error.name !== 'Refusal') throw error;
      return `${line}: ${error.message}`;
    }
  });
}

function observe(server: Server, domain: Domain): string {
  return [...[...contentsOf(server)].sort(), ...readAll(server, domain)].join('\n');
}

function rewrittenBytes(server: Server): Buffer {
  const { keyspace } = server.context;
  const sink = new MemorySink();
  const parts = {
    keyspace,
    sink,
    facts: server.rdbSave.facts(true),
    checksum: false,
    keyDelayUsec: () => 0,
    encoder: (of, out) => new AofEncoder(of, out, false),
  };
  new Snapshot(parts, false).finish();
  return sink.bytes;
}

export async function startForDomain(
  t: Test,
  { config, modules }: Domain,
  nowMs?: number,
): Promise<Server> {
  const { server } = await startServer(t, {
    replays: false,
    clock: new ManualClock(nowMs ?? 1_700_000_000_000),
    modules,
    config: { databases: '2', 'enable-debug-command': 'yes', ...config },
  });
  return server.engine;
}

export class Enumeration {
  /** The first failures, each with its history. */
  readonly failures: string[] = [];
  readonly original: Server;
  private readonly domain: Domain;
  private readonly writer: InternalClient;
  private readonly recorder = new Recorder();
  private readonly observations = new Map<string, string>();
  private readonly target: Server;
  private readonly restorer: InternalClient;
  private readonly replayer: Replayer;

  static async start(t: Test, domain: Domain, nowMs?: number): Promise<Enumeration> {
    const original = await startForDomain(t, domain, nowMs);
    const enumeration = new Enumeration(domain, original, await startForDomain(t, domain, nowMs));
    t.teardown(() => enumeration.replayer.server.close());
    return enumeration;
  }

  private constructor(domain: Domain, original: Server, target: Server) {
    this.domain = domain;
    this.original = original;
    this.writer = new InternalClient(original);
    original.context.effects.addSink(this.recorder);
    this.target = target;
    this.restorer = new InternalClient(target);
    // Keys and fields that have expired, but are still stored, must be restored too.
    target.expiryPolicy.hold('loading', true);
    this.replayer = new Replayer(original);
  }

  /** Yields each history after running it. Until the next step, `original` holds its data. */
  *steps(depth: number): Generator<Step> {
    const { starts = [''], writes } = this.domain;
    const states = new Set<string>();
    let histories = starts.map((start) => start.split('; ').filter(Boolean));
    for (let level = 0; level <= depth; level++) {
      const found: string[][] = [];
      for (const history of level === depth && level > 1 ? sampleOf(histories) : histories) {
        if (!this.run(history) && level > 0) continue;
        const state = this.state();
        const isNew = !states.has(state);
        states.add(state);
        if (isNew) found.push(history);
        yield { history, isNew, state };
      }
      if (level < depth) {
        histories = found.flatMap((history) => writes.map((write) => [...history, write]));
      }
    }
  }

  /** Runs a history from no data. Returns false if its last request has got an error, and has propagated nothing. */
  private run(history: readonly string[]): boolean {
    const { recorder, writer } = this;
    recorder.clear();
    let hasEffect = true;
    for (const line of ['FLUSHALL SYNC', ...history]) {
      const { bytes } = recorder;
      try {
        for (const request of requestsOf(line)) writer.runAll(request.map(latin1));
        hasEffect = true;
      } catch (error) {
        if (!(error instanceof ReplyError)) throw error;
        hasEffect = recorder.bytes > bytes;
      }
    }
    return hasEffect;
  }

  /** The `DUMP` payload of each key. */
  dump(database: number): Map<string, Uint8Array> {
    const keys = peek(this.original, database, 'keys', '*').sort();
    const payloadOf = (key) => Buffer.from(peek(this.original, database, 'dump', key), 'latin1');
    return new Map(keys.map((key) => [key, payloadOf(key)]));
  }

  /** Everything that decides how the data is stored, and how it reacts to further writes. */
  private state(): string {
    const { original } = this;
    const keys = DATABASES.flatMap((database) =>
      [...this.dump(database)].map(([key, payload]) => [
        database,
        key,
        payload,
        peek(original, database, 'object', 'encoding', key),
        peek(original, database, 'pexpiretime', key),
      ]),
    );
    return replyText([keys, this.auxiliaryRequests.map(Object.values)]);
  }

  /** Checks the current step, and adds to `failures`. */
  check({ history, isNew, state }: Step): void {
    const { domain, observations, original, recorder, replayer, restorer, target } = this;
    if (isNew) observations.set(state, observe(original, domain));
    const expected = observations.get(state);
    const compare = (way: string, server: Server, load: () => void) => {
      let found: string;
      try {
        load();
        found = observe(server, domain);
      } catch (error) {
        found = error.message;
      }
      if (found === expected || this.failures.length >= 5) return;
      const lines = found.split('\n');
      const at = expected.split('\n').findIndex((line, i) => line !== lines[i]);
      const difference = `${expected.split('\n')[at]} / ${lines[at] ?? found}`;
      this.failures.push(`${way} after ${history.join('; ')}: ${difference}`);
    };
    const replay = (chunks: readonly Uint8Array[]) => {
      const warning = replayer.run(chunks);
      if (warning !== undefined) throw new Error(warning);
    };
    if (!domain.unpropagated?.test(history.join('; '))) {
      compare('propagation', replayer.server, () => replay(recorder.chunks));
    }
    if (!isNew) return;
    compare('AOF rewrite', replayer.server, () => {
      replay([encodeRequest(['FLUSHALL', 'SYNC']), rewrittenBytes(original)]);
    });
    compare('RDB', target, () => {
      restorer.run('FLUSHALL', 'SYNC');
      loadBytes(target, savedBytes(original));
    });
    compare('RESTORE', target, () => this.restore());
  }

  private get auxiliaryRequests() {
    return this.original.context.keyspace.singleton(ModuleFormats).auxiliaryRequests();
  }

  private restore(): void {
    const { original, restorer } = this;
    restorer.run('FLUSHALL', 'SYNC');
    for (const { database, words } of this.auxiliaryRequests) {
      restorer.select(database);
      // As from a primary, because the definitions may exceed this server's limits.
      restorer.client.mustObey = true;
      restorer.runAll(words);
      restorer.client.mustObey = false;
    }
    for (const database of DATABASES) {
      restorer.select(database);
      for (const [key, payload] of this.dump(database)) {
        const expireAtMs = peek(original, database, 'pexpiretime', key);
        restorer.run('RESTORE', key, expireAtMs === -1 ? 0 : expireAtMs, payload, 'ABSTTL');
      }
    }
  }
}

/** Adds a test for each domain. `DOMAIN=streams` selects those whose name contains that text. */
export function testDomains(t: Test, domains: readonly Domain[], size: 0 | 1): void {
  for (const domain of domains.filter(({ name }) => name.includes(process.env.DOMAIN ?? ''))) {
    t.test(`the data survives after every write: ${domain.name}`, async (t) => {
      const enumeration = await Enumeration.start(t, domain);
      let histories = 0;
      let states = 0;
      for (const step of enumeration.steps(domain.depths[size])) {
        enumeration.check(step);
        histories++;
        if (step.isNew) states++;
      }
      t.ok(states > 1, `${histories} histories reach ${states} states`);
      t.equal(enumeration.failures.length, 0, 'no failures');
      for (const failure of enumeration.failures) t.comment(failure);
    });
  }
}
