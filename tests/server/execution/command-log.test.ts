/** The command log and INFO commandstats at default settings, on every path that a call can take. */

import t from 'tap';
import { ManualClock } from '../../../runtime/clock.js';
import { closing } from '../../helpers/closing.js';
import { startServer } from '../../helpers/server.js';
import { connect } from '../../helpers/wire.js';

const SLOW_MS = 50;

/** A server on which a call takes `SLOW_MS` if it is of `slowCommand`, and names `slowWord`. Others take no time. */
async function start(t, slowCommand: string, slowWord: string) {
  const clock = new ManualClock();
  const { call, port, server } = await startServer(t, { clock, listen: true });
  let spentMs = 0;
  const elapsedMs = clock.elapsedMs.bind(clock);
  const refresh = clock.refresh.bind(clock);
  clock.elapsedMs = () => elapsedMs() + spentMs;
  clock.refresh = () => {
    refresh();
    return clock.elapsedMs();
  };
  const entry = server.engine.commands.named(slowCommand);
  const { run } = entry;
  entry.run = (call) => {
    run(call);
    if (call.is(1, slowWord)) spentMs += SLOW_MS;
  };
  const wire = closing(t, await connect(port));
  const logged = async (kind: string) =>
    (await call('COMMANDLOG', 'GET', -1, kind)).map(([, , , words]) => words[0].toLowerCase());
  const usecOf = async (name: string) =>
    Number(
      new RegExp(`cmdstat_${name}:calls=\\d+,usec=(\\d+)`).exec(
        await call('INFO', 'commandstats'),
      )[1],
    );
  return { call, wire, logged, usecOf };
}

const FILLER = Array.from({ length: 20 }, () => ['EXISTS', 'other']);
const IN_SCRIPT = `for i = 1, 20 do redis.call('EXISTS', 'other') end
  redis.call(unpack(ARGV))
  return redis.call('EXISTS', 'other')`;

const PATHS: Record<string, (request: string[]) => string[][]> = {
  alone: (request) => [request],
  'in a pipeline': (request) => [...FILLER, request, ...FILLER],
  'in a transaction': (request) => [['MULTI'], ...FILLER, request, ...FILLER, ['EXEC']],
  'in a script': (request) => [['EVAL', IN_SCRIPT, '0', ...request]],
};

const SLOW_CALLS = [
  ['SCAN', '0'],
  ['GET', 'large'],
  ['SETRANGE', 'new', '3000000', 'x'],
];

for (const [path, requestsFor] of Object.entries(PATHS)) {
  for (const request of SLOW_CALLS) {
    const name = request[0].toLowerCase();
    t.test(`a slow ${request[0]} ${path} is logged, and has its time`, async (t) => {
      const { call, logged, usecOf, wire } = await start(t, name, request[1]);
      await call('SET', 'large', 'x'.repeat(2_000_000));
      await wire.pipeline([
        ['EXISTS', 'other'],
        ['GET', 'other'],
        ['SETRANGE', 'other', '0', 'x'],
      ]);
      await wire.pipeline(requestsFor(request));
      t.strictSame(
        (await logged('slow')).filter((one) => one !== 'eval' && one !== 'exec'),
        [name],
      );
      t.equal(await usecOf(name), SLOW_MS * 1000);
      t.equal(await usecOf('exists'), 0);
      t.equal((await logged('large-reply')).includes('get'), name === 'get');
    });
  }
}

t.test('a short call that is slow for no visible cause is logged', async (t) => {
  const { logged, wire } = await start(t, 'get', 'slow');
  for (let i = 0; i < 20; i++) await wire.send(['GET', i % 10 === 9 ? 'slow' : 'quick']);
  t.strictSame(await logged('slow'), ['get', 'get'], 'each time without a pipeline');
  for (let i = 0; i < 3; i++) await wire.pipeline([...FILLER, ['GET', 'slow'], ...FILLER]);
  t.equal((await logged('slow')).length, 4, 'in a pipeline from the second time on');
});

t.test('only commands that never block or run others take the fast path', async (t) => {
  const { server } = await startServer(t);
  const fast = server.engine.commands.allWithSubcommands.filter((entry) => entry.takesFastPath);
  t.ok(fast.some(({ fullName }) => fullName === 'get'));
  const repliesImmediately = ({ command, isNoScript, runsScript }) =>
    !command.spec.flags.includes('blocking') && !command.subcommands && !isNoScript && !runsScript;
  const unfit = fast.filter(
    (entry) => !entry.touchesKeys || !repliesImmediately(entry) || entry.isNoMulti || entry.guard,
  );
  t.strictSame(
    unfit.map(({ fullName }) => fullName),
    ['ping', 'echo', 'multi'],
  );
});

t.test('the commands of a script take no more time than the script', async (t) => {
  const { call, server } = await startServer(t);
  const { clock } = server.engine.context;
  const entry = server.engine.commands.named('incr');
  const { run } = entry;
  let [elapsedMs, calls] = [clock.elapsedMs(), 0];
  clock.elapsedMs = () => elapsedMs;
  // As with cold code, the first call is slow.
  entry.run = (one) => {
    elapsedMs += calls++ === 0 ? 0.5 : 2 ** -9;
    run(one);
  };
  await call('EVAL', 'for i = 1, 129 do server.call("incr", "n") end', 0);
  const stats = await call('INFO', 'commandstats');
  t.match(stats, /cmdstat_incr:calls=129,usec=750,/);
  t.match(stats, /cmdstat_eval:calls=1,usec=750,/);
});
