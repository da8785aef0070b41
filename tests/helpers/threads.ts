/** Spreads the runs of a simulation over all processors. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';

/** Most of a run's objects are then collected young, which takes no time. */
const HEAP = { maxYoungGenerationSizeMb: 192 };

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
  await Promise.all(Array.from({ length: Math.min(count, availableParallelism()) }, work));
}
