/** Spreads the runs of a simulation over the processors. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { IS_LONG_RUN, IS_SEARCH } from './long-run.js';

/** Most of a run's objects are then collected young, which takes no time. */
const HEAP = { maxYoungGenerationSizeMb: 192 };
/** Each thread compiles the engine again, and in the usual long run other files keep the processors busy. */
const THREADS = Math.ceil(availableParallelism() / (IS_LONG_RUN && !IS_SEARCH ? 2 : 1));

/** Sends `count` tasks to threads that run `script`, which answers each with one message. */
export async function runInThreads<Result>(
  script: URL,
  taskAt: (index: number) => unknown,
  count: number,
  onEnd: (result: Result) => void,
): Promise<void> {
  let started = 0;
  const work = async () => {
    const worker = new Worker(script, { resourceLimits: HEAP });
    while (started < count) {
      worker.postMessage(taskAt(started++));
      const [result] = await once(worker, 'message');
      onEnd(result);
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: Math.min(count, THREADS) }, work));
}
