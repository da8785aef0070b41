/** The lifecycle simulation is deterministic, covers every write command, and detects known bugs. */
import t from 'tap';
import type { ArgumentSpec } from '../../protocol/spec.js';
import { Random } from '../../runtime/random.js';
import { COMMANDS } from '../../server/commands/index.js';
import { peek } from '../helpers/contents.js';
import { FULL_RUN_ONLY, LONG_RUN_ONLY, quarterOf } from '../helpers/long-run.js';
import { startServer } from '../helpers/server.js';
import { REGRESSIONS } from './regressions.js';
import { Requests, writeSpecs } from './requests.js';
import { runTrial } from './trial.js';

const MAX_SEEDS_TO_FIND = 60;

t.setTimeout(1_800_000);

t.test('a seed always gives the same steps', LONG_RUN_ONLY, async (t) => {
  t.setTimeout(0);
  const stepsOf = async () => (await runTrial(3)).trace.filter((line) => line.includes(' < '));
  t.strictSame(await stepsOf(), await stepsOf());
});

const tokensOf = (args: readonly ArgumentSpec[] = []): string[] =>
  args.flatMap((arg) => [...(arg.token ? [arg.token] : []), ...tokensOf(arg.arguments)]);

t.test('the generator makes each write command succeed with each of its options', async (t) => {
  t.setTimeout(0);
  const { server, clock } = await startServer(t);
  const specs = writeSpecs(COMMANDS);
  const requests = new Requests(new Random(1), specs, {
    now: () => clock.now(),
    payload: (ofFunctions) =>
      peek(server.engine, 0, ...(ofFunctions ? ['function', 'dump'] : ['dump', 'string0'])) ?? '',
  });
  // Within a transaction nothing blocks.
  const succeeds = async (words: readonly string[]) => {
    await server.call('MULTI');
    await server.call(...words.map((word) => Buffer.from(word, 'latin1'))).catch(() => {});
    const replies = await server.call('EXEC').catch((error) => [error]);
    return !(replies[0] instanceof Error);
  };
  const missing: string[] = [];
  for (const spec of specs) {
    const wanted = new Set(['', ...tokensOf(spec.args)]);
    for (let i = 0; i < 1500 && wanted.size > 0; i++) {
      if (i % 100 === 50) await server.call('FLUSHALL');
      if (spec.name === 'pfdebug') await succeeds(['pfadd', 'hyperloglog0']);
      if (i % 3 === 2) for (const words of requests.fill().slice(-6)) await succeeds(words);
      const words = requests.next(spec);
      if (await succeeds(words)) for (const word of ['', ...words]) wanted.delete(word);
    }
    missing.push(...[...wanted].map((token) => `${spec.name} ${token}`));
  }
  t.strictSame(missing, []);
});

for (const [seed, name] of quarterOf([
  [216_759_211, 'a slot import ends after DEBUG RELOAD on its target'],
  [7_200_727, 'FT.DROPINDEX in a cluster succeeds with a full heap'],
  [7_380_743, 'a server that exits while the others settle is restarted'],
  [7_530_762, 'a replica gets RESTORE for a database that it lacks'],
  [18, 'a replica exits after a save has run out of memory'],
] as const)) {
  t.test(name, LONG_RUN_ONLY, async (t) => {
    t.setTimeout(0);
    t.equal((await runTrial(seed)).fault, null);
  });
}

for (const { when, seed: firstSeed, putBack } of REGRESSIONS) {
  t.test(`it finds the fault again when ${when}`, FULL_RUN_ONLY, async (t) => {
    t.setTimeout(0);
    t.teardown(putBack());
    let seed = firstSeed - 1;
    const last = seed + MAX_SEEDS_TO_FIND;
    let fault: string | null = null;
    while (fault === null && seed < last) ({ fault } = await runTrial(++seed));
    t.not(fault, null, `with seed ${seed}`);
  });
}
