/** Recognizes the timers of a test runner, by the code that sets them. */
import { getCallSites } from 'node:util';
import type { NodeTimer } from './timer-queue.js';

/** Enough to reach the code that has called `setTimeout`, and that which has called it. */
const FRAMES = { toCaller: 11, toPurpose: 24 };
/** A stack takes 20 µs, which the many short timers of a polling loop are spared. */
const MIN_LIMIT_MS = 20;
const NODE_TIMERS = /^node:(internal\/(async_hooks|timers)|timers)/;
/** In these environments, a runner's `setTimeout` is that of the window. */
const WINDOW = /[\\/]node_modules[\\/](jsdom|happy-dom)[\\/]/;
const RUNNER =
  /^node:internal\/test_runner\/|[\\/]node_modules[\\/](jest-(circus|jasmine2)|@vitest[\\/]runner|vitest|mocha|ava|@tapjs)[\\/]/;
/** These packages, and these functions of vitest, talk to other processes of the runner. */
const PLUMBING_FILE =
  /[\\/]node_modules[\\/](jest-(runner|worker)|@jest[\\/](core|reporters)|birpc|tinypool)[\\/]/;
const PLUMBING_FUNCTION = /^((safeS|s)endCall|call|updateTask)$/;
/** These pause between two attempts of a poll. */
const PAUSE_FUNCTION = /^(poller|check)$/;

/** The sources of callbacks that no runner has set. A client may set a timer for each command. */
const usersCallbacks = new Set<string>();
const MAX_CALLBACKS = 1000;
/** Shorter sources, such as that of a promise's `resolve`, say nothing about their place. */
const MIN_SOURCE_LENGTH = 40;

/**
 * Call it while Node creates a timer.
 *
 * @returns `limit` for the time limit of a test, hook or poll, `plumbing` for what must keep real time, and else `wait`.
 */
export function timerKind({
  _idleTimeout,
  _onTimeout,
  _repeat,
  _timerArgs,
}: NodeTimer): 'limit' | 'plumbing' | 'wait' {
  // No runner passes arguments, as Node does for its promises and sockets.
  if (_idleTimeout < MIN_LIMIT_MS || _timerArgs !== undefined) return 'wait';
  const source = Function.prototype.toString.call(_onTimeout);
  if (usersCallbacks.has(source)) return 'wait';
  const nearest = callers(FRAMES.toCaller)[0]?.scriptName ?? '';
  const isOfWindow = WINDOW.test(nearest);
  const frames =
    isOfWindow || RUNNER.test(nearest)
      ? callers(FRAMES.toPurpose).filter(({ scriptName }) => !WINDOW.test(scriptName))
      : [];
  const file = frames[0]?.scriptName ?? nearest;
  if (PLUMBING_FILE.test(file)) return 'plumbing';
  if (!RUNNER.test(file)) {
    if (!isOfWindow && source.length >= MIN_SOURCE_LENGTH && usersCallbacks.size < MAX_CALLBACKS)
      usersCallbacks.add(source);
    return 'wait';
  }
  const end = frames.findIndex(({ scriptName }) => !RUNNER.test(scriptName));
  const names = frames.slice(0, end < 0 ? undefined : end).map(({ functionName }) => functionName);
  if (file.includes('vitest') && names.slice(0, 4).some((name) => PLUMBING_FUNCTION.test(name)))
    return 'plumbing';
  // Only `node:test` ends a limit by resolving a promise directly.
  if (source.includes('[native code]') && !file.startsWith('node:')) return 'wait';
  const isPause = _repeat !== null || PAUSE_FUNCTION.test(names.find((name) => name !== '') ?? '');
  return isPause ? 'wait' : 'limit';
}

function callers(count: number): ReturnType<typeof getCallSites> {
  const frames = getCallSites(count, { sourceMap: false });
  return frames
    .slice(frames.findIndex(({ scriptName }) => NODE_TIMERS.test(scriptName)))
    .filter(({ scriptName }) => scriptName !== '' && !NODE_TIMERS.test(scriptName));
}

/** Whether the running code was called from such a file. */
export function isCalledFrom(file: RegExp): boolean {
  return getCallSites(FRAMES.toCaller, { sourceMap: false }).some(({ scriptName }) =>
    file.test(scriptName),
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
