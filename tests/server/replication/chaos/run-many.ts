/** Runs many seeds, on all processors. */
import { runInThreads } from '../../../helpers/threads.js';

const STEPS = 2000;

/** Runs `count` seeds. @param onEnd - Called after each seed with its fault, or null. */
export function runReplicas(
  seedAt: (index: number) => number,
  count: number,
  onEnd: (fault: string | null) => void,
): Promise<void> {
  const taskAt = (index: number) => ({ seed: seedAt(index), steps: STEPS });
  return runInThreads(new URL('./worker.js', import.meta.url), taskAt, count, onEnd);
}
