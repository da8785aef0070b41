/**
 * Shortens a failing trial: removes parts as long as the trial still fails.
 *
 * Source: delta debugging, Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input".
 */
import type { Step, Words } from './step.js';

const MAX_PARTS = 32;

/** Whether a shorter version still fails. */
type Fails<T> = (shorter: T) => Promise<boolean>;

/** Returns the shortest failing list found by removing ever smaller runs of elements, down to `least` elements. */
export async function shrinkList<T>(
  list: readonly T[],
  fails: Fails<readonly T[]>,
  least = 1,
): Promise<readonly T[]> {
  for (let size = Math.ceil(list.length / 2); size >= least; size = Math.floor(size / 2)) {
    // Start at the end: later elements depend on earlier ones, but not the other way round.
    for (let end = list.length; end > 0; end -= size) {
      const shorter = [...list.slice(0, Math.max(0, end - size)), ...list.slice(end)];
      if (await fails(shorter)) list = shorter;
    }
  }
  return list;
}

/** Shortens the list like `shrinkList`, then each of its elements. */
async function shrinkAll<T>(
  list: readonly T[],
  shrinkOne: (element: T, fails: Fails<T>) => Promise<T>,
  fails: Fails<readonly T[]>,
): Promise<readonly T[]> {
  const short = [...(await shrinkList(list, fails))];
  for (const [i, element] of short.entries()) {
    short[i] = await shrinkOne(element, (other) => fails(short.with(i, other)));
  }
  return short;
}

/** Removes only longer parts of a long text, because there are too many short ones to try. */
async function shrinkText(text: string, fails: Fails<string>): Promise<string> {
  const least = Math.ceil(text.length / MAX_PARTS);
  const letters = await shrinkList([...text], (shorter) => fails(shorter.join('')), least);
  return letters.join('');
}

function shrinkWords(words: Words, fails: Fails<Words>): Promise<Words> {
  return shrinkAll(words, shrinkText, fails);
}

/**
 * Returns the shortest failing trial that was found.
 *
 * @param most - The number of shorter trials to try.
 */
export function shrink(
  steps: readonly Step[],
  fails: Fails<readonly Step[]>,
  most: number,
): Promise<readonly Step[]> {
  let tried = 0;
  const shrinkStep = async (step: Step, stepFails: Fails<Step>): Promise<Step> => {
    const texts = await shrinkAll(step.texts, shrinkWords, (shorter) =>
      stepFails({ ...step, texts: shorter }),
    );
    return { ...step, texts };
  };
  return shrinkAll(steps, shrinkStep, async (shorter) => tried++ < most && fails(shorter));
}
