/** Generates the tables of docs/development/benchmarks.md and the README's figures from bench/figures.json. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { comparedCells, Figures, rangeCell, rateCells } from '../../bench/figures.js';
import { geometricMean } from '../../bench/report.js';
import { temporaryFolder } from '../helpers/program.js';
import { checkSection, table } from './generated.js';

const GENERATOR = 'tests/docs/benchmarks.test.ts';
/** These tables end with their means. */
const WORKLOADS = ['applications', 'workloads', 'realistic'];

const { tables } = new Figures();

/** The first number in each cell of a column. */
function column(name: string, title: string, isWanted = (_: string[]) => true): number[] {
  const [heading, ...rows] = tables[name];
  return rows
    .filter(isWanted)
    .map((row) => Number.parseFloat(row[heading.indexOf(title)].replaceAll(',', '')));
}

const mean = (name: string, title: string): number => geometricMean(column(name, title));

/** A setup's ratios to ioredis-mock, for each runner and size. */
function suiteRatios(setup: string): number[] {
  const [own, mock] = [setup, 'ioredis-mock'].map((title) => column('suite', title));
  return own.map((ms, i) => mock[i] / ms);
}

t.test('the manual has the published figures', async (t) => {
  for (const [part, [heading, ...rows]] of Object.entries(tables)) {
    const bold = (title: string) => `**${mean(part, title).toFixed(2)}**`;
    if (WORKLOADS.includes(part))
      rows.push(['**geometric mean**', '', '', bold('ratio'), '', bold('first round')]);
    checkSection(t, GENERATOR, 'development/benchmarks.md', table(heading, rows, 1), part);
  }
});

t.test('the README summarizes the published figures', async (t) => {
  const cpu = "Valkey's CPU time";
  const all = WORKLOADS.flatMap((name) => column(name, 'ratio'));
  const [faster, slower] = [all.filter((ratio) => ratio >= 1), all.filter((ratio) => ratio < 1)];
  const memory = (text: string) => column('memory', 'ratio', ([label]) => label.includes(text));
  const waiting = column('waiting-suite', 'ratio');
  const subjects: [string, string, number[]][] = [
    [
      'the suites of seven queue and lock libraries, with the clock `skip`',
      'their time on Valkey',
      column('public-suites', 'ratio'),
    ],
    [
      'the mean of seven heavy reads of a hot key, in pipelines',
      cpu,
      column('repeated-reads', '8 at a time').slice(-1),
    ],
    [`${faster.length} of ${all.length} workloads`, cpu, faster],
    ['small keys, hashes and a large sorted set', "Valkey's memory", memory('bytes per')],
    [`the other ${slower.length} workloads`, cpu, slower],
    [`the mean of all ${all.length}`, cpu, [geometricMean(all)]],
    [
      'the same just after startup',
      cpu,
      [geometricMean(WORKLOADS.flatMap((name) => column(name, 'first round')))],
    ],
    ['tests that do not wait, with the clock `skip`', 'their time on Valkey', waiting.slice(2)],
    [
      'a suite under `exec`, with jest, vitest or `node --test`',
      "ioredis-mock's time",
      suiteRatios('`exec`'),
    ],
    ['a suite with the preset', "ioredis-mock's time", suiteRatios('preset')],
    ['startup', "Valkey's time", memory('startup')],
    ['an empty server', "Valkey's memory", memory('an empty server')],
  ];
  const rows = subjects.map(([subject, peer, ratios]) => {
    const [lowest, highest] = [Math.min(...ratios), Math.max(...ratios)];
    const verdict = lowest >= 1 ? 'ahead' : highest < 1 ? 'behind' : 'mixed';
    const range = new Set([lowest, highest].map((ratio) => ratio.toFixed(ratio < 5 ? 2 : 0)));
    return [verdict, subject, peer, [...range].join(' to ')];
  });
  const heading = ['valkey-ts is', 'for', 'compared with', 'ratio'];
  checkSection(t, GENERATOR, '../README.md', table(heading, rows));
});

t.test('a published ratio is above 1 if valkey-ts is better', async (t) => {
  const rounds = { ours: [1000, 1234, 4000], real: [500, 617, 1000] };
  t.strictSame(rateCells(rounds), ['1,230', '617', '2.00', '2.00 to 4.00']);
  t.strictSame(comparedCells(rounds, 'lower', 1), ['1,234.0', '617.0', '0.50']);
  t.equal(rangeCell(rounds, 'lower'), '0.25 to 0.50');
});

t.test('an update replaces or adds its own rows, and keeps the others', async (t) => {
  const figures = new Figures();
  const cells = ['1.0', '2.0', '2.00'];
  figures.set('pauses', 'BGSAVE', cells);
  figures.set('pauses', 'a new event', cells);
  t.throws(() => figures.set('pauses', 'BGSAVE', ['1.0']), /does not fit/);
  const file = join(temporaryFolder(t), 'figures.json');
  figures.save(file);
  const replaced = tables.pauses.map((row) => (row[0] === '`BGSAVE`' ? [row[0], ...cells] : row));
  t.strictSame(JSON.parse(readFileSync(file, 'utf8')), {
    ...tables,
    pauses: [...replaced, ['a new event', ...cells]],
  });
});
