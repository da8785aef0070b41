/** Large documents and results on a small heap get an answer or OOM, and the server goes on. */
import { Redis } from 'ioredis';
import t from 'tap';
import { kept } from '../helpers/library.js';
import { freePort } from '../helpers/ports.js';
import { startProgram, temporaryFolder } from '../helpers/program.js';

t.test('Search keeps within a heap of 96 MB', async (t) => {
  const port = await freePort();
  const args = [
    '--port',
    `${port}`,
    '--emulate',
    'redis',
    '--save',
    '',
    '--dir',
    temporaryFolder(t),
  ];
  await startProgram(t, args, '', ['--max-old-space-size=96']).says('Ready to accept');
  const redis = kept(t, new Redis(port, '127.0.0.1', { protocol: 2 }));
  const run = (line: string, ...more) => redis.call(...line.split(' '), ...more);
  const isFull = (reply) => t.rejects(reply, /^OOM/);
  await run('FT.CREATE i SCHEMA a TEXT t TAG');
  await run('FT.CREATE tags SCHEMA t TAG');

  await run('HSET k t x a', 'run '.repeat(1_500_000));
  t.strictSame(await run('FT.SEARCH i @a:run NOCONTENT SORTBY t'), [1, 'k']);
  t.strictSame(await run('FT.SEARCH i @a:run NOCONTENT'), [1, 'k'], 'ranked');
  t.strictSame(await run('FT.SEARCH i', '"run run"', 'NOCONTENT'), [1, 'k'], 'a phrase');
  await isFull(run('FT.SEARCH i', 'run run', 'SLOP', 1));
  await isFull(run('FT.SEARCH i run HIGHLIGHT'));

  await run('HSET other a hello');
  const failures = async () => {
    const info = await run('FT.INFO i');
    return Number(info[info.indexOf('hash_indexing_failures') + 1]);
  };
  for (const word of [
    'Äı'.repeat(2_500_000),
    'ay\\-'.repeat(2_500_000),
    '0123456789ABCDEF'.repeat(100_000),
  ]) {
    await run('HSET k t y a', `${word} beside`);
    t.strictSame(
      await run('FT.SEARCH i beside NOCONTENT SORTBY t'),
      [1, 'k'],
      'one long word is indexed',
    );
  }
  await run('HSET k t z a', 'x'.repeat(40_000_000));
  t.strictSame(
    await run('FT.SEARCH i * NOCONTENT'),
    [1, 'other'],
    'a document that does not fit is left out',
  );
  t.equal(await failures(), 1);
  t.strictSame(
    await run('FT.SEARCH tags @t:{z} NOCONTENT'),
    [1, 'k'],
    'the next index has the write',
  );
  await run('HSET k a short');
  t.strictSame(await run('FT.SEARCH i short NOCONTENT'), [1, 'k']);
  await run('DEL other');
  await run('DEL k');

  for (let i = 0; i < 200; i++) await run(`HSET ${i} t`, 'x'.repeat(20_000));
  await isFull(
    run(`FT.AGGREGATE i * APPLY upper(format("${'%s'.repeat(45)}",${Array(45).fill('@t')})) AS u`),
  );
  t.strictSame(await run('FT.SEARCH i * LIMIT 0 0'), [200]);
});
