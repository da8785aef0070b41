/** Recognizes the timers of a test runner, which stay in real time so that a test that hangs still fails. */
import { getCallSites } from 'node:util';

const MAX_FRAMES = 12;
/** A stack takes 50 µs, which the many short timers of a polling loop are spared. */
const MIN_LIMIT_MS = 20;
const NODE_TIMERS = /^node:(internal\/(async_hooks|timers)|timers)/;
const RUNNER =
  /^node:internal\/test_runner\/|[\\/]node_modules[\\/](jest-(circus|jasmine2|runner|worker)|@jest[\\/](core|reporters)|@vitest[\\/]runner|vitest|birpc|tinypool|mocha|ava|@tapjs)[\\/]/;
const VITEST = /[\\/]@?vitest[\\/]/;
/** These wait on behalf of a test. */
const HELPER = /waitFor|waitUntil|poll|spy|mock/i;
/** vitest's shorter timers poll for a test, or delay its own messages. */
const MAX_HELPER_MS = 1000;

/**
 * Call it while Node creates a timer.
 *
 * @returns `limit` for the time limit of a test or hook, `other` for any other timer of a runner, and else undefined.
 */
export function runnerTimerKind(delayMs: number): 'limit' | 'other' | undefined {
  if (delayMs < MIN_LIMIT_MS) return undefined;
  const frames = getCallSites(MAX_FRAMES, { sourceMap: false });
  const start = frames.findIndex(({ scriptName }) => NODE_TIMERS.test(scriptName));
  const callers = frames
    .slice(start)
    .filter(({ scriptName }) => scriptName !== '' && !NODE_TIMERS.test(scriptName));
  const file = callers[0]?.scriptName ?? '';
  if (!RUNNER.test(file)) return undefined;
  const names = callers
    .slice(0, 3)
    .filter(({ scriptName }) => scriptName === file)
    .map(({ functionName }) => functionName);
  if (names.includes('runWithTimeout')) return 'limit';
  if (names.some((name) => HELPER.test(name))) return undefined;
  return VITEST.test(file) ? (delayMs > MAX_HELPER_MS ? 'other' : undefined) : 'limit';
}

/** Whether a runner reads the date, as mocha does for the duration of a run. */
export function isRunnerReading(): boolean {
  return getCallSites(MAX_FRAMES, { sourceMap: false }).some(({ scriptName }) =>
    /[\\/]mocha[\\/].*stats-collector/.test(scriptName),
  );
}

interface VitestModule {
  readonly promise?: unknown;
  readonly evaluated?: boolean;
  readonly resolving?: boolean;
}

interface VitestWorker {
  readonly current?: { readonly type?: string; readonly result?: { readonly state: string } };
  readonly resolvingModules?: ReadonlySet<unknown>;
  readonly evaluatedModules?: { readonly idToModuleMap: ReadonlyMap<string, VitestModule> };
  /** Until version 3. */
  readonly moduleCache?: ReadonlyMap<string, VitestModule>;
}

/**
 * Whether a worker of vitest may be waiting for its main process, as it does for each import and between tests.
 *
 * @param hasLimit - Whether the time limit of a test or hook is running.
 */
export function waitsForVitest(realm: object, hasLimit: boolean): boolean {
  const worker = Reflect.get(realm, '__vitest_worker__') as VitestWorker | undefined;
  if (worker === undefined) return false;
  const { current, evaluatedModules, resolvingModules } = worker;
  if (!hasLimit && !(current?.type === 'test' && current.result?.state === 'run')) return true;
  const modules =
    evaluatedModules?.idToModuleMap ?? worker.moduleCache ?? new Map<string, VitestModule>();
  return (
    Boolean(resolvingModules?.size) ||
    modules.values().some((one) => one.resolving || (one.promise && !one.evaluated))
  );
}
