/** The indexes that XREADGROUP CLAIM and trimming with ACKED keep between requests. */
import assert from 'node:assert/strict';
import t from 'tap';
import { RecordList } from '../../../datatypes/store/records/record-list.js';
import { runSize } from '../../helpers/long-run.js';
import { ExactClient, startWithSeries } from '../../helpers/modules.js';
import { oneOf, seeded } from '../../helpers/seeded.js';
import { slowTest } from '../../helpers/slow.js';

function randomRequest(random, lastId: number): string {
  const group = oneOf(random, ['g', 'g', 'a']);
  const reader = `${group} ${oneOf(random, ['c', 'd'])}`;
  const id = () => Math.max(lastId - random.int(15), 1);
  if (random.int(6) > 0) {
    return oneOf(random, [
      `XREADGROUP GROUP ${reader} ${oneOf(random, ['', '', 'NOACK '])}STREAMS x >`,
      `XREADGROUP GROUP ${reader} COUNT ${random.int(4)} CLAIM ${random.int(20)} STREAMS x >`,
      `XACK x ${group} ${id()} ${id()}`,
      `XTRIM x ACKED ${oneOf(random, [`MAXLEN ${random.int(15)}`, `MINID ${id()}`, `MAXLEN ~ 2 LIMIT ${lastId % 7}`])}`,
    ]);
  }
  return oneOf(random, [
    `XDEL x ${id()}`,
    `XNACK x ${group} FAIL IDS 1 ${id()} FORCE`,
    `XCLAIM x ${reader} 0 ${id()} IDLE ${random.int(30)} FORCE`,
    `XREADGROUP GROUP ${reader} COUNT 2 STREAMS x 0`,
    `XGROUP CREATE x a ${id()}`,
    'XGROUP DESTROY x a',
    `XGROUP SETID x ${group} ${id()}`,
    `XGROUP DELCONSUMER x ${reader}`,
  ]);
}

slowTest(
  'a stream with indexes behaves like one that is reloaded before each request',
  async (t) => {
    const random = seeded(t);
    const options = { emulate: 'redis', config: { 'stream-node-max-entries': 4 } };
    const warm = await startWithSeries(t, options);
    const cold = await startWithSeries(t, { ...options, clock: warm.clock, replays: false });
    const clients = [warm, cold].map(({ server }) => new ExactClient(server));
    const both = (line: string) => {
      const [actual, expected] = clients.map((client) => client.ask(...line.split(' ')));
      assert.equal(actual, expected, line);
    };
    for (let round = 0; round < runSize(8, 40, 200); round++) {
      both('DEL x');
      both('XGROUP CREATE x g 0 MKSTREAM');
      let lastId = 0;
      for (let step = 0; step < 150; step++) {
        if (random.int(10) === 0) await warm.clock.advance(5);
        if (random.int(2) === 0) both(`XADD x ${++lastId} f v`);
        cold.raw('RESTORE', 'x', 0, cold.raw('DUMP', 'x'), 'REPLACE');
        both(randomRequest(random, lastId));
        both('XRANGE x - +');
      }
    }
  },
);

t.test('with DELREF and ACKED, ~ only limits the number of removed entries', async (t) => {
  const config = { 'stream-node-max-entries': 3 };
  const { run } = await startWithSeries(t, { emulate: 'redis', config });
  // The remaining IDs are those of Redis 8.8.
  for (const [acknowledged, trim, remaining] of [
    ['1', 'MINID ~ 2 ACKED', '2345678'],
    ['1', 'MAXLEN ~ 3 DELREF', '678'],
    ['1', 'MAXLEN ~ 3 LIMIT 5 DELREF', '45678'],
    ['1 3 4 5 7', 'MAXLEN ~ 0 LIMIT 5 ACKED', '2678'],
    ['4 5 6 7', 'MAXLEN ~ 0 LIMIT 4 ACKED', '12378'],
  ]) {
    await run('DEL x; XGROUP CREATE x g 0 MKSTREAM');
    for (let id = 1; id <= 8; id++) await run(`XADD x ${id} f v`);
    await run(`XREADGROUP GROUP g c STREAMS x >; XACK x g ${acknowledged}; XTRIM x ${trim}`);
    t.equal((await run('XRANGE x - +')).map(([id]) => id[0]).join(''), remaining, trim);
  }
});

t.test('CLAIM finds a pending ID that was trimmed and then added again', async (t) => {
  const { run } = await startWithSeries(t, { emulate: 'redis' });
  const claim = 'XREADGROUP GROUP g c CLAIM 0 STREAMS x >';
  await run(`XADD x 5 f v; XGROUP CREATE x g 0; ${claim}; XTRIM x MAXLEN 0`);
  t.equal(await run(`${claim}; XSETID x 1; ${claim}`), null);
  t.equal(`${await run(`XADD x 5 f w; ${claim}`)}`, 'x,5-0,f,w,0,1');
});

slowTest('repeated requests do not visit every pending entry', async (t) => {
  const { raw, run } = await startWithSeries(t, { emulate: 'redis' });
  for (let id = 1; id <= 500; id++) raw('XADD', 'x', id, 'f', 'v');
  await run('XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >');
  const { prototype } = RecordList;
  const spies = ['next', 'search'].map((name) => t.capture(prototype, name, prototype[name]));
  const steps = () => spies.flatMap((calls) => calls()).length;
  for (const lines of [
    'XREADGROUP GROUP g c CLAIM 1000 STREAMS x >',
    'XREADGROUP GROUP g c COUNT 1 CLAIM 0 STREAMS x >',
    'XACK x g # 40#; XTRIM x MAXLEN 0 ACKED',
    'XTRIM x MAXLEN 0; XREADGROUP GROUP g c CLAIM 0 STREAMS x >',
  ]) {
    await run(lines.replaceAll('#', '3'));
    steps();
    await run(lines.replaceAll('#', '4'));
    t.ok(steps() < 100, lines);
  }
});
