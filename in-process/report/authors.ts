/** Names the test or hook that has sent a command, from the marks that the watcher of the runner has left. */
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { LATE_MS, type TestMark } from '../../redirect/followed-tests.js';
import type { Step } from './key-ledger.js';

/** Times are those of the `order` of events. */
export interface TestWindow {
  /** The `test` of its marks. */
  readonly id: string;
  readonly worker: string;
  readonly startMs: number;
  /** When its first error was seen. */
  readonly failedMs: number;
  /** Undefined for a connection that no worker of the runner is known to have opened. */
  workerOf?(peer: string): string | undefined;
  /** Those of a worker so far, the oldest first. */
  marksOf(worker: string): readonly TestMark[];
  /** Reads what other processes have added to both. */
  refresh?(): void;
}

export interface Author {
  readonly text: string;
  /** Whether it is another test, or anything in another worker. */
  readonly isOther: boolean;
  /** Whether it is the code of a test that has ended. That may be a server which the first test has started for all. */
  readonly isLeftOver?: boolean | undefined;
  /** Whether it is a hook, a reset or the seed. */
  readonly isSetup: boolean;
}

/** @returns A function for the steps of one key, which must come in order. */
export function authorsOf(key: string, test: TestWindow | undefined): (step: Step) => Author {
  /** Each accounts for one step. */
  const used = new Set<TestMark>();
  return ({ act, kind, order }) => {
    if (act === null || test === undefined) {
      const server = /seeded|written/.test(kind) ? 'the seed' : 'the server';
      const text = act ? fromByteString(act.client) : kind === 'emptied' ? 'a reset' : server;
      return { text, isOther: false, isSetup: true };
    }
    const worker = (act.peer && test.workerOf?.(act.peer)) || test.worker;
    const marks = test.marksOf(worker);
    const words = act.within === 'script' ? [key] : [key, ...act.words];
    let [running, stray]: (TestMark | undefined)[] = [];
    for (let i = marks.length - 1; i >= 0; i--) {
      const mark = marks[i] as TestMark;
      const { atMs, sent } = mark;
      if (running !== undefined && atMs < order - LATE_MS) break;
      if (atMs > order) continue;
      if (sent === undefined) running ??= mark;
      else if (!used.has(mark) && words.every((word) => sent.includes(word))) stray = mark;
    }
    if (stray !== undefined) used.add(stray);
    const nameOf = (mark: TestMark | undefined): string => {
      if (!mark?.test) return mark?.title === undefined ? 'no test' : 'a hook';
      if (mark.test === test.id) return 'this test';
      const when = (mark.startMs ?? 0) < test.startMs ? 'earlier' : 'later';
      return `the ${worker === test.worker ? `${when} ` : ''}test "${mark.title}"`;
    };
    const { test: id, title } = stray ?? running ?? {};
    const during = stray?.isLate && running?.test ? `, during ${nameOf(running)}` : '';
    const isHere = worker === test.worker;
    return {
      text: `${nameOf(stray ?? running)}${during}${isHere ? '' : ' in another worker'}`,
      isOther: !isHere || (id ?? test.id) !== test.id,
      isLeftOver: isHere && stray?.isLate,
      isSetup: id === undefined && title !== undefined,
    };
  };
}
