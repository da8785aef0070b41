/** Runs many seeds, on all processors. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';

const STEPS = 2000;
/** Most of a run's objects are then collected young, which takes no time. */
const HEAP = { maxYoungGenerationSizeMb: 192 };

/** Runs `count` seeds. @param onEnd - Called after each seed with its fault, or null. */
export async function runReplicas(
  seedAt: (index: number) => number,
  count: number,
  onEnd: (fault: string | null) => void,
): Promise<void> {
  let started = 0;
  const work = async () => {
    const worker = new Worker(new URL('./worker.js', import.meta.url), { resourceLimits: HEAP });
    while (started < count) {
      worker.postMessage({ seed: seedAt(started++), steps: STEPS });
      const [fault] = await once(worker, 'message');
      onEnd(fault);
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: Math.min(count, availableParallelism()) }, work));
}
