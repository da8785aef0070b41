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

/** The range of a setup's ratios to ioredis-mock over all runners. */
function suiteRatios(setup: string, files: number): string {
  const [own, mock] = [setup, 'ioredis-mock'].map((title) =>
    column('suite', title, (row) => row[1] === `${files}`),
  );
  const ratios = own.map((ms, i) => mock[i] / ms);
  return `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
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
  const suite = (setup: string) => [
    "ioredis-mock's time",
    `${suiteRatios(setup, 20)} with 20 files; ${suiteRatios(setup, 5)} with 5`,
  ];
  const cpu = "Valkey's CPU time";
  const meanOf = (name: string, title = 'ratio') => mean(name, title).toFixed(2);
  const [applications, varied, realistic] = WORKLOADS.map((name) => column(name, 'ratio'));
  const all = [...applications, ...varied, ...realistic];
  const [perKey] = column('memory', 'ratio', ([label]) => label.includes('16-byte keys'));
  const waiting = column('waiting-suite', 'ratio');
  const rows = [
    ['a test suite under `exec`, with jest, vitest or `node --test`', ...suite('`exec`')],
    ['the same with the preset', ...suite('preset')],
    [
      'tests that wait for locks or BullMQ, with the clock `skip`',
      'their time on Valkey',
      `${waiting
        .slice(0, 2)
        .map((ratio) => ratio.toFixed(0))
        .join(' and ')}; ${waiting[2].toFixed(2)} without waits`,
    ],
    [
      `application workloads, mean of ${applications.length}`,
      cpu,
      `${meanOf('applications')}; ${meanOf('applications', 'first round')} just after startup`,
    ],
    [
      `varied workloads, mean of ${varied.length}`,
      cpu,
      `${meanOf('workloads')}; at worst ${Math.min(...varied).toFixed(2)}`,
    ],
    [
      `all ${all.length} measured workloads`,
      cpu,
      `below 1 in ${all.filter((ratio) => ratio < 1).length}`,
    ],
    ['a 16-byte key with a 32-byte value', "Valkey's memory", perKey.toFixed(2)],
  ];
  checkSection(t, GENERATOR, '../README.md', table(['workload', 'compared with', 'ratio'], rows));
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
