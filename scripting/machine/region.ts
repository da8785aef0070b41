/**
 * Regions: the functions and loops of a script. The interpreter counts how often it comes to the start of each. Those
 * that are hot are translated to JavaScript: see scripting/translator/.
 */
import type { Thread } from './thread.js';

/** How a translation has ended. In each case the whole state of the script is in frames and on the stack again. */
export const Outcome = {
  /** The translated function has returned. */
  returned: 0,
  /** The script goes on in the innermost frame of the running thread, whichever that is now. */
  left: 1,
  /** The instruction at `frame.pc` is not of the plain kind. It has had no effect, and the interpreter must run it. */
  stopped: 2,
} as const;

/**
 * Runs a region, at whose start the thread's innermost frame is.
 *
 * @param nesting - Number of translations below this one on JavaScript's stack.
 * @returns An `Outcome`.
 */
export type Translation = (thread: Thread, nesting: number) => number;

/**
 * Code that a script passes only a few times, like the functions of job queues, spends its time in commands. A
 * translation gains it a few percent, and takes V8 seconds for a library of scripts: so such entries count for little.
 */
const FEW_ENTRIES = 8;
const WORTH_OF_FEW = 1 / 128;

/** The instructions from `start` until before `end`. Only the first is a way in. */
export class Region {
  /** How often the interpreter has come to its start, until it was hot. See `count` for what an entry is worth. */
  entries = -0;
  /** The last run of a script in which it was entered, and how often. */
  private run = 0;
  private entriesInRun = 0;
  /** How often in a row its translation has stopped before the first call or iteration. */
  falseStarts = 0;
  translation: Translation | null = null;
  readonly start: number;
  readonly end: number;

  constructor(start: number, end: number) {
    this.start = start;
    this.end = end;
  }

  /** Counts an entry. @param run - Tells the running script from those before it. */
  count(run: number): void {
    if (run !== this.run) {
      this.run = run;
      this.entriesInRun = 0;
    }
    this.entries += ++this.entriesInRun > FEW_ENTRIES ? 1 : WORTH_OF_FEW;
  }
}

/** The translation of regions that have none. */
export const INTERPRETED: Translation = () => Outcome.stopped;
