/** The hooks for jest. Its hooks learn nothing about their test, so this reads the state of jest-circus. */
import { queueMicrotask } from '../../datatypes/event-loop.js';
import type { Hooks } from './hooks.js';
import type { Suite, TestRun } from './suite.js';

/** A test or `describe` block. @internal */
export interface CircusEntry {
  readonly name: string;
  readonly parent?: CircusEntry;
  readonly children?: readonly CircusEntry[];
  readonly hooks?: { readonly fn: unknown }[];
  readonly concurrent?: boolean;
  fn?: () => unknown;
  /** Each is an error, or a pair of what was thrown and an error with the stack of the test's definition. */
  readonly errors?: readonly unknown[];
}

interface CircusState {
  readonly currentDescribeBlock: CircusEntry;
  readonly currentlyRunningTest: CircusEntry | null;
}

/** jest has kept its state under this symbol since version 27. Undefined in other runners. @internal */
export function circusState(): CircusState | undefined {
  const key = Object.getOwnPropertySymbols(globalThis).find(
    ({ description }) => description === 'JEST_STATE_SYMBOL',
  );
  return key && Reflect.get(globalThis, key);
}

/** @internal */
export function addJestHooks(suite: Suite, hooks: Hooks, state: CircusState): void {
  const block = state.currentDescribeBlock;
  const wrapped = new WeakSet<CircusEntry>();
  let current: TestRun | null = null;
  const endTest = async () => {
    if (current !== null) await suite.endTest(current);
    current = null;
  };
  const end = () => suite.end();
  const arrange = () => {
    const isLast = ({ fn }: { fn: unknown }) => Number(fn === endTest || fn === end);
    block.hooks?.sort((a, b) => isLast(a) - isLast(b));
    for (const test of concurrentTestsIn(block)) {
      if (!wrapped.has(test)) wrap(test, suite);
      wrapped.add(test);
    }
  };
  // The block is complete when its function has returned. After a setup file, it is complete only at the first hook.
  queueMicrotask(arrange);
  hooks.beforeAll(() => {
    arrange();
    return suite.enter();
  });
  hooks.beforeEach(() => {
    current = { group: state.currentlyRunningTest?.parent, isOver: () => true };
    return suite.startTest(current);
  });
  hooks.afterEach?.(endTest);
  hooks.afterAll(() => suite.leave());
  // The suite of a whole file has no successor. In a setup file, this hook would come before those of the test file.
  if (block.parent !== undefined) hooks.afterAll(end);
}

function concurrentTestsIn(entry: CircusEntry): CircusEntry[] {
  return entry.children?.flatMap(concurrentTestsIn) ?? (entry.concurrent ? [entry] : []);
}

/** jest runs no `beforeEach` for a concurrent test, and jest 29 runs it alongside the other tests of the file. */
function wrap(entry: CircusEntry, suite: Suite): void {
  const { fn, parent } = entry;
  // Such a test takes a callback, which jest would not pass to the wrapper.
  if (fn === undefined || fn.length > 0) return;
  entry.fn = async () => {
    const test = { id: entry, group: parent, hasNoHooks: true, isOver: () => false };
    try {
      await suite.startTest(test);
      await fn();
    } finally {
      await suite.endTest(test);
    }
  };
}
