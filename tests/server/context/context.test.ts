/** The classes of `server/context/`, tested without a server. */
import t from 'tap';
import { BUSY_WITH_SCRIPT } from '../../../protocol/refusals/scripts.js';
import { startContext } from '../../helpers/context.js';

t.test('ServerContext.refreshClock updates the time for keys after a slow script', async (t) => {
  const { context, clock } = startContext(t);
  const startMs = context.steadyMs;
  context.busy = BUSY_WITH_SCRIPT;
  await clock.advance(50);
  t.equal(context.steadyMs, startMs + 50, 'the time for clients advances during the script');
  context.busy = null;
  context.refreshClock();
  t.equal(context.clock.now(), startMs + 50);
});

t.test('ServerContext.attempt logs and counts an error, and returns', async (t) => {
  const { context, logged } = startContext(t);
  context.attempt('in a test', () => {
    throw new Error('oh');
  });
  t.matchStrict(logged, [/^Unexpected error in a test: Error: oh/]);
  t.equal(context.stats.unexpectedErrors, 1);
});

t.test('Background.run tells the lifecycle after the work, also when the work fails', async (t) => {
  const { context } = startContext(t);
  const { background } = context;
  const calls: string[] = [];
  context.lifecycle.afterBackgroundWork = () =>
    calls.push(`done, running: ${background.isRunning}`);
  background.run(() => calls.push(`work, running: ${background.isRunning}`));
  background.run(() => {
    throw new Error('oh');
  });
  t.strictSame(calls, ['work, running: true', 'done, running: false', 'done, running: false']);
});

t.test('Background.later tells the lifecycle before the work', async (t) => {
  const { context, clock } = startContext(t);
  const calls: string[] = [];
  context.lifecycle.beforeBackgroundWork = () => calls.push('due');
  context.background.later(5, () => calls.push('work'));
  await clock.advance(5);
  t.strictSame(calls, ['due', 'work']);
});

t.test('Background.run leaves work to a test that defers it', async (t) => {
  const { context } = startContext(t);
  const deferred: (() => void)[] = [];
  context.background.defers = (work) => deferred.push(work) > 0;
  context.background.run(() => t.fail('the work runs'));
  t.equal(deferred.length, 1);
});

t.test('Cron runs tasks at each tick or with their own period', async (t) => {
  const { context, clock } = startContext(t, { hz: '10' });
  const runs = { each: 0, second: 0 };
  context.cron.every('each', () => runs.each++);
  context.cron.every('second', () => runs.second++, 1000);
  context.cron.start();
  await clock.advance(5000);
  t.equal(runs.each, 50);
  t.equal(runs.second, 5);
});

t.test('Cron continues after a failed task, and stops during a slow script', async (t) => {
  const { context, clock } = startContext(t);
  let runs = 0;
  let runsWhileBusy = 0;
  context.cron.every('broken', () => {
    throw new Error('oh');
  });
  context.cron.every('next', () => runs++);
  context.cron.every('always', () => runsWhileBusy++, 0, true);
  context.cron.start();
  await clock.advance(1000);
  t.equal(runs, 10);
  t.equal(context.stats.unexpectedErrors, 10);
  context.busy = BUSY_WITH_SCRIPT;
  await clock.advance(1000);
  t.equal(runs, 10);
  t.equal(runsWhileBusy, 20);
});

t.test('Shutdown runs its steps in order, and is cancelled when one refuses', async (t) => {
  const { context } = startContext(t);
  const { shutdown } = context;
  const calls: string[] = [];
  let agrees = false;
  context.lifecycle.prepareForShutdown = function* () {
    yield calls.push('first') > 0;
    yield Promise.resolve(agrees);
  };
  shutdown.cleanups.push(() => calls.push('tidy'));
  shutdown.end = (exitCode) => calls.push(`end ${exitCode}`);
  await new Promise<void>((refused) => shutdown.begin(new Set(), '', refused));
  t.strictSame(calls, ['first']);
  agrees = true;
  await new Promise<void>((ended) => {
    shutdown.end = (exitCode) => {
      calls.push(`end ${exitCode}`);
      ended();
    };
    shutdown.begin(new Set(), '', () => t.fail('the shutdown was refused'));
  });
  t.strictSame(calls, ['first', 'first', 'tidy', 'end 0']);
});
