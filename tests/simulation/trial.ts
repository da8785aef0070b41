/** One run of the simulation of life cycles: a seed decides everything in it. */
import { traceOf } from '../../runtime/thrown.js';
import { readEachKey } from '../helpers/heavy-reads.js';
import { Steps, TRAFFIC, TROUBLES } from './steps.js';
import { World } from './world.js';

const ROUNDS = 5;
const STEPS_PER_ROUND = 200;
const STEPS_PER_READING = 10;

export interface Outcome {
  /** The first thing that went wrong; null if nothing did. */
  readonly fault: string | null;
  /** Steps and log lines, with their virtual times. */
  readonly trace: readonly string[];
}

export async function runTrial(seed: number): Promise<Outcome> {
  const world = new World(seed);
  try {
    await play(world);
  } catch (error) {
    world.fault(`Unforeseen: ${traceOf(error)}`);
  }
  const outcome = { fault: world.faults[0] ?? null, trace: [...world.trace] };
  await world.close();
  return outcome;
}

async function play(world: World): Promise<void> {
  const { faults, random } = world;
  const steps = new Steps(world);
  const share = 1 + random.int(3);
  const troubles = Object.entries(TROUBLES).filter(() => random.int(4) < share);
  const choices = [...Object.entries(TRAFFIC), ...troubles];
  if (world.hasHandicaps) choices.push(['handicap', 1]);
  const total = choices.reduce((sum, [, weight]) => sum + weight, 0);
  const choose = () => {
    let at = random.unit() * total;
    for (const [name, weight] of choices) {
      at -= weight;
      if (at < 0) return name;
    }
    return 'wait';
  };
  await world.settle();
  for (let round = 0; round < ROUNDS && faults.length === 0; round++) {
    for (let i = 0; i < STEPS_PER_ROUND && faults.length === 0; i++) {
      await steps[choose()]();
      if (i % STEPS_PER_READING !== 0) continue;
      for (const { isReady, server } of world.machines) if (isReady) readEachKey(server);
    }
    await world.settle();
  }
}

/** Runs `count` seeds from `first` on. With the environment variable `TRACE`, a fault comes with all steps before it. */
export async function runLifeCycles(
  first: number,
  count: number,
  onEnd: (fault: string | null) => void,
): Promise<void> {
  for (let seed = first; seed < first + count; seed++) {
    const { fault, trace } = await runTrial(seed);
    onEnd(fault && [...(process.env.TRACE ? trace : []), `Seed ${seed}: ${fault}`].join('\n'));
  }
}
