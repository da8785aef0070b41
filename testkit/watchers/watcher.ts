/**
 * With `VALKEY_TS_REPORT`, finds the test runner of this thread, and has a report written for each test that fails. It needs
 * no change to the project, and only listens: see "Test runners and reports" in docs/development/architecture.md.
 */

import { resolve } from 'node:path';
import vm from 'node:vm';
import { threadId } from 'node:worker_threads';
import type {
  Attempted,
  FollowedTests,
  TestMark,
  TestReporter,
} from '../../redirect/followed-tests.js';
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import { type Routes, workerId } from '../../redirect/routes.js';
import { appendEvent } from '../../redirect/run-directory.js';
import { EarlierReports } from '../../redirect/stale-reports.js';
import { ExecReporter } from '../../redirect/test-messages.js';
import { orElse } from '../../runtime/probes.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import type { TestListener, Verdict } from './boundaries.js';
import { errorText } from './error-text.js';
import { circusState, jestFile, watchJest } from './jest.js';
import { TestMarks } from './marks.js';
import { type MochaContext, watchMocha } from './mocha.js';
import { watchNodeTests, whenNodeTestsBegin } from './node-test.js';
import { VITEST_WORKER, vitestWorker, watchVitest } from './vitest.js';

type Realm = typeof globalThis;

/** A runner makes the realm of a file shortly before it runs it. Tests may make many of their own. */
const MAX_NEW_CONTEXTS = 16;
/** Each capture copies the timeline again. */
const MAX_CAPTURES = 10;
const MAX_ERRORS = 20;
const OWN_ID = `${process.pid}-${threadId}`;

export class TestWatcher implements FollowedTests {
  private readonly routes: () => Routes | null;
  private readonly ofExec: ExecReporter;
  /** For the realms that have loaded an entry point, and so may have servers of their own. */
  private readonly inProcess = new WeakMap<object, () => TestReporter>();
  /** What stands for each runner that was found. */
  private readonly watched = new WeakSet<object>();
  private readonly marks: TestMarks;
  private contexts: WeakRef<vm.Context>[] = [];
  private attemptCount = 0;
  private isRunnerFound = false;
  private hasSeenTest = false;
  private hasGivenUp = false;
  private isConfirming = false;

  constructor(routes: () => Routes | null) {
    this.routes = routes;
    this.ofExec = new ExecReporter(OWN_ID, routes);
    this.marks = new TestMarks(OWN_ID, routes);
    // This may be the process that only starts the workers.
    whenNodeTestsBegin(() => this.safely(() => watchNodeTests(this.listenerFor(globalThis))));
    // vitest has set its state when it evaluates a file, and jest when it begins to catch errors.
    new ReplacedMethod(vm, 'runInThisContext', () => void this.look()).install();
    new ReplacedMethod(vm, 'runInContext', (_, [, context]) => {
      if (Object.hasOwn(Object(context), VITEST_WORKER))
        this.lookInto(globalOf(context as vm.Context));
    }).install();
    process.on('newListener', (event) => event === 'uncaughtException' && this.lookForJest());
    new ReplacedMethod(vm, 'createContext', (self, args, original) => {
      const context = Reflect.apply(original, self, args) as vm.Context;
      this.contexts = [...this.contexts.slice(1 - MAX_NEW_CONTEXTS), new WeakRef(context)];
      return context;
    }).install();
  }

  get worker(): string | undefined {
    if (this.isRunnerFound || this.hasSeenTest) return OWN_ID;
    return this.routes()?.report?.worker ?? (workerId(process.env) === '' ? undefined : OWN_ID);
  }

  addRealm(realm: object, reporter: () => TestReporter): void {
    this.inProcess.set(realm, reporter);
    this.lookInto(realm as Realm);
    // jest runs the files of `setupFiles` before it has a state.
    if (realm !== globalThis) this.contexts.push(new WeakRef(realm));
  }

  sends(bytes: unknown): void {
    this.marks.sends(bytes);
  }

  look(): void {
    this.lookInto(globalThis);
  }

  watchMocha(context: object): void {
    this.watch(watchMocha, globalThis, (tests) => watchMocha(context as MochaContext, tests));
  }

  confirm(): void {
    if (!this.hasSeenTest) this.giveUp('it does not tell which tests fail');
  }

  confirmAtEnd(): void {
    // `bun test` has no event at its end.
    if (process.versions.bun && !this.isRunnerFound) this.confirm();
    if (this.isConfirming || workerId(process.env) === '') return;
    this.isConfirming = true;
    process.once('exit', () => this.confirm());
    // vitest kills its workers.
    vitestWorker()?.onCleanup?.(() => this.confirm());
  }

  private lookForJest(): void {
    if (!process.env.JEST_WORKER_ID) return;
    this.safely(() => {
      for (const context of this.contexts.flatMap((one) => one.deref() ?? []).reverse()) {
        const realm = vm.isContext(context) ? globalOf(context) : (context as Realm);
        if (circusState(realm) !== undefined) return this.lookInto(realm);
      }
    });
  }

  private lookInto(realm: Realm): void {
    const worker = vitestWorker(realm);
    if (worker !== undefined) this.watch(worker, realm, (tests) => watchVitest(worker, tests));
    const state = circusState(realm);
    if (state !== undefined) this.watch(state, realm, (tests) => watchJest(state, realm, tests));
  }

  private watch(state: object, realm: Realm, start: (tests: TestListener) => void): void {
    if (this.watched.has(state)) return;
    this.watched.add(state);
    this.isRunnerFound = true;
    this.safely(() => start(this.listenerFor(realm)));
  }

  private listenerFor(realm: Realm): TestListener {
    const { marks } = this;
    const attempts = new WeakMap<object, Attempt>();
    const directories = [this.routes()?.report?.directory, realm.process.env.VALKEY_TS_REPORT];
    const earlier = directories.flatMap((one) => (one ? new EarlierReports(resolve(one)) : []));
    const source = () => vitestWorker(realm)?.current?.file?.id ?? jestFile(realm);
    marks.followSockets();
    const reporters = (): TestReporter[] => {
      const own = this.inProcess.get(realm)?.();
      return [...(own ? [own] : []), ...(this.routes()?.report ? [this.ofExec] : [])];
    };
    const attemptOf = (test: object, startMs = listener.idleSinceMs): Attempt => {
      if (!attempts.has(test))
        attempts.set(test, new Attempt(`${OWN_ID}-${++this.attemptCount}`, startMs, marks.all));
      return attempts.get(test) as Attempt;
    };
    const listener = {
      idleSinceMs: elapsedNow(),
      begin: (test: object, startMs = elapsedNow()) => {
        this.hasSeenTest = true;
        attempts.get(test)?.finish(undefined);
        attempts.delete(test);
        attemptOf(test, startMs);
      },
      enter: (title: string, test?: object, isHook = false) => {
        marks.enter(title, test && attemptOf(test), isHook);
        for (const reports of earlier) orElse(undefined, () => reports.retire(title, source()));
      },
      fail: (test: object) => attemptOf(test).capture(reporters(), realm.process.env),
      end: (test: object, verdict?: Verdict) => {
        if (verdict !== undefined && !attemptOf(test).isCaptured) listener.fail(test);
        attempts.get(test)?.finish(verdict, source());
        marks.leave(attempts.get(test));
        if (verdict !== undefined)
          appendEvent(this.routes()?.run?.directory, { kind: 'test-failed' });
        listener.idleSinceMs = elapsedNow();
      },
      safely: (work: () => void) => this.safely(work),
    };
    return listener;
  }

  private safely(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.giveUp(String(error));
    }
  }

  private giveUp(reason: string): void {
    if (this.hasGivenUp) return;
    this.hasGivenUp = true;
    const instead = this.routes()?.report
      ? 'exec reports the whole run, but not its in-process servers'
      : 'call server.report() yourself';
    process.stderr.write(`valkey-ts: cannot follow this test runner (${reason}): ${instead}\n`);
  }
}

const globalOf = (context: vm.Context): Realm => new vm.Script('this').runInContext(context);

/** One run of a test, or of the hooks of a block. */
class Attempt implements Attempted {
  readonly id: string;
  readonly startMs: number;
  readonly marks: readonly TestMark[];
  hasEnded = false;
  private reporter: TestReporter | undefined;
  private captures = 0;

  constructor(id: string, startMs: number, marks: readonly TestMark[]) {
    this.id = id;
    this.startMs = startMs;
    this.marks = marks;
  }

  get isCaptured(): boolean {
    return this.captures > 0;
  }

  /** @param reporters - The first one that serves the test gets it. */
  capture(reporters: readonly TestReporter[], env: NodeJS.ProcessEnv): void {
    this.reporter ??= reporters.find((one) => one.servesTest(this.startMs)) ?? reporters[0];
    if (this.captures++ < MAX_CAPTURES) this.reporter?.capture(this, { ...env });
  }

  finish(verdict: Verdict | undefined, source?: string): void {
    this.hasEnded = true;
    if (!this.isCaptured) return;
    this.captures = 0;
    const texts = verdict?.errors.slice(0, MAX_ERRORS).map((one) => errorText(one, verdict.place));
    this.reporter?.finish(
      this.id,
      verdict ? { title: verdict.title, error: texts?.join('\n\n') ?? '', source } : null,
    );
  }
}
