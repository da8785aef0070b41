import t from 'tap';
import { Defragmentation } from '../../../server/keyspace/defragmentation.js';
import { startServer } from '../../helpers/server.js';

/** Every look at the clock takes this long, so a slice ends after a certain number of steps. */
const LOOK_MS = 0.01;

type Call = Awaited<ReturnType<typeof startServer>>['call'];

/** Starts a pass over what `fill` has stored, whose slices the test runs itself. */
async function startPass(
  t: Parameters<typeof startServer>[0],
  fill: (call: Call) => Promise<void>,
  config = {},
) {
  const { call, server } = await startServer(t, { config });
  await fill(call);
  const { context } = server.engine;
  const { relocations } = context.arena;
  let nowMs = 0;
  let movedBefore = 0;
  /** The most blocks that were moved between two looks at the clock. */
  let mostMoved = 0;
  const elapsedMs = () => {
    mostMoved = Math.max(mostMoved, relocations.moved - movedBefore);
    movedBefore = relocations.moved;
    nowMs += LOOK_MS;
    return nowMs;
  };
  let slice: (() => void) | null = null;
  const schedule = (_delayMs: number, task: () => void) => {
    slice = task;
    return { cancel() {} };
  };
  const keyspace = Object.create(context.keyspace, {
    clock: { value: { elapsedMs } },
    schedule: { value: schedule },
  });
  let spentMs = 0;
  const sliceRan = (ms) => {
    spentMs = ms;
  };
  const host = { need: () => 'none', sliceRan, pagesEmptied() {} };
  const defragmentation = new Defragmentation(keyspace, context.config.values, host);
  defragmentation.start();
  return {
    host,
    /** Runs the next slice after a pause, and returns its duration; 0 when the pass is over. */
    sliceAfter(pauseMs: number): number {
      const next = slice;
      slice = null;
      nowMs += pauseMs;
      spentMs = 0;
      next?.();
      return spentMs;
    },
    defragmentation,
    nowMs: () => nowMs,
    mostMoved: () => mostMoved,
    relocations,
  };
}

/** Stores 20,000 values, and deletes half of them. */
async function fillSparsely(call: Call): Promise<void> {
  await call('EVAL', "for i = 1, 20000 do server.call('SET', i, ('v'):rep(100)) end", 0);
  await call('EVAL', "for i = 1, 20000, 2 do server.call('DEL', i) end", 0);
}

t.test('a slice of defragmentation that begins late is longer, but below 2 ms', async (t) => {
  const { sliceAfter } = await startPass(t, fillSparsely);
  const near = (ms: number, expected: number) => t.ok(Math.abs(ms - expected) < 0.1, `${ms} ms`);
  near(sliceAfter(1), 0.5);
  near(sliceAfter(3), 1);
  near(sliceAfter(100), 1.5);
});

t.test('defragmentation looks at the clock while it moves a long list', async (t) => {
  const fill = async (call: Call) => {
    for (let i = 0; i < 2000; i++) {
      for (const list of ['a', 'b', 'c', 'd']) await call('RPUSH', list, 'v'.repeat(100));
    }
    await call('DEL', 'a', 'b', 'c');
  };
  const pass = await startPass(t, fill, {
    'list-max-listpack-size': 4,
    'lazyfree-lazy-user-del': 'no',
  });
  while (pass.sliceAfter(1) > 0);
  t.ok(pass.relocations.moved > 200, `${pass.relocations.moved} blocks moved`);
  t.ok(pass.mostMoved() <= 64, `${pass.mostMoved()} at once`);
});

t.test('defragmentation takes more CPU time when memory is short and much is unused', async (t) => {
  const { defragmentation, host } = await startPass(t, fillSparsely);
  t.equal(defragmentation.effortPercent, 25);
  host.need = () => 'urgent';
  defragmentation.check();
  t.equal(defragmentation.effortPercent, 90);
});

t.test('a write that waits for defragmentation waits the longer the more it brings', async (t) => {
  const { defragmentation, nowMs } = await startPass(t, fillSparsely);
  const waitedMs = (bytes: number) => {
    const beforeMs = nowMs();
    defragmentation.work(bytes);
    return Math.round((nowMs() - beforeMs) * 10) / 10;
  };
  t.strictSame([waitedMs(50), waitedMs(20 * 1024)], [0.1, 2]);
});

t.test('a path hash is moved in steps while it is copied and changed', async (t) => {
  const FILL = `for i = 1, 12000 do
    server.call('PHSET', KEYS[1], i, 'FIELDS', 1, 'f', ('v'):rep(50))
    server.call('PHSET', KEYS[1], 'large', 'FIELDS', 1, i, ('v'):rep(50))
  end
  for i = 1, 12000 do
    if i % 4 > 0 then server.call('PHDEL', KEYS[1], i) server.call('PHDEL', KEYS[1], 'large', i) end
  end`;
  let call: Call;
  const { relocations, sliceAfter } = await startPass(t, async (given) => {
    call = given;
    await call('EVAL', FILL, 1, 'tree');
  });
  // The replay at the end compares the data.
  for (let i = 1; sliceAfter(1) > 0; i++) {
    if (i % 10 < 2) await call(...(i % 10 === 0 ? ['COPY', 'tree', 'copy'] : ['DEL', 'copy']));
    await call('PHSET', 'tree', 'large', 'FIELDS', 1, `new ${i}`, 'v');
    await call('PHPATHDEL', 'tree', i * 4);
  }
  t.ok(relocations.moved > 500, `${relocations.moved} blocks were moved`);
});
