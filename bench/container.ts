/** A full cache under churn in a simulated container: the peak of the memory that the kernel cannot reclaim. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '../datatypes/random.js';
import { withGroupsIn, writeLimit } from '../tests/helpers/container.js';
import { connect } from '../tests/helpers/wire.js';
import { printMarkdown } from './report.js';
import { contestants, MeasuredServer } from './servers.js';

const MIB = 2 ** 20;
const LIMITS_MIB = [128, 256, 512, 1024];
const CLIENTS = 4;
const PIPELINE = 16;
const SAMPLE_MS = 2;
/** Values do not compress, so a snapshot is as large as the data. */
const BYTES = randomBytes(MIB);
/** A container's standard output is a pipe. Node gives its children a socket, for which the log needs a thread. */
const WITH_PIPE = ['bash', '-c', 'exec "$@" > >(cat)', 'bash'] as const;

type Sizes = (random: Random) => number;
const ONE_SIZE: Sizes = () => 1000;
const MIXED: Sizes = (random) => Math.floor(2 ** (6 + 10 * random.unit()));

/** Writes new keys until `isDone`, which gets the bytes written so far. Resolves to the peak in MiB. */
async function churn(
  server: MeasuredServer,
  sizes: Sizes,
  random: Random,
  isDone: (bytes: number) => boolean | Promise<boolean>,
): Promise<number> {
  let [written, peak] = [0, 0];
  const sampler = setInterval(() => {
    peak = Math.max(peak, server.anonymousBytes());
  }, SAMPLE_MS);
  const write = async () => {
    const wire = await connect(server.port);
    while (!(await isDone(written))) {
      const values = Array.from({ length: PIPELINE }, () => BYTES.subarray(0, sizes(random)));
      for (const { length } of values) written += length;
      await wire.pipeline(values.map((value) => ['SET', `key:${random.uint32()}`, value]));
    }
    wire.close();
  };
  await Promise.all(Array.from({ length: CLIENTS }, write));
  clearInterval(sampler);
  return Math.ceil(peak / MIB);
}

async function inContainer<T>(
  limitMib: number,
  maxmemory: string,
  use: (server: MeasuredServer) => Promise<T>,
): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), 'container-'));
  writeLimit(dir, limitMib * MIB);
  const [{ name, command }] = contestants();
  const server = await MeasuredServer.start(
    { name, command: [...WITH_PIPE, ...withGroupsIn(dir), ...command] },
    () => ['--dir', dir, '--maxmemory', maxmemory, '--maxmemory-policy', 'allkeys-lru'],
  );
  try {
    return await use(server);
  } finally {
    await server.stop();
    rmSync(dir, { recursive: true });
  }
}

/** Resolves to the peaks before and during a `BGSAVE`. */
function peaks(limitMib: number, maxmemory: string, sizes: Sizes): Promise<string> {
  return inContainer(limitMib, maxmemory, async (server) => {
    const random = new Random(1);
    const before = await churn(server, sizes, random, (bytes) => bytes > 2 * limitMib * MIB);
    const wire = await connect(server.port);
    await wire.send(['BGSAVE']);
    const isSaved = async () =>
      (await wire.send(['INFO', 'persistence'])).includes('rdb_bgsave_in_progress:0');
    const saving = await churn(server, sizes, random, isSaved);
    wire.close();
    return `${before} / ${saving}`;
  });
}

export async function container(): Promise<void> {
  const rows: string[][] = [];
  for (const limit of LIMITS_MIB) {
    const advise = async (server: MeasuredServer) => {
      // A server that answers has written its code cache. Without that, the next one would take more memory.
      await server.info('server', 'process_id');
      return /(\d+mb) or less/.exec(server.startupLog)?.[1] ?? '1mb';
    };
    await inContainer(limit, '100%', advise);
    const advised = await inContainer(limit, '100%', advise);
    rows.push([
      `${limit}`,
      await peaks(limit, '80%', ONE_SIZE),
      await peaks(limit, '80%', MIXED),
      advised,
      await peaks(limit, advised, MIXED),
    ]);
  }
  console.log('\nPeak anonymous memory of a full cache in MiB, without / with BGSAVE\n');
  printMarkdown(['limit', '80%, 1 kB', '80%, mixed', 'advised', 'advised, mixed'], rows);
}
