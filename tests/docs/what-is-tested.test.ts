/** Generates the tables of docs/development/what-is-tested.md from what each run selects. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import t from 'tap';
import { HOSTS } from '../helpers/hosts.js';
import { checkSection, code, table } from './generated.js';

const script = (name: string) =>
  import(new URL(`../../../scripts/${name}.mjs`, import.meta.url).href);
const { FULL_RUN_FILES, isFullRunOnly, QUARTERS } = await script('test-selection');
const { PARTS } = await script('test-parts');

const check = (t, part: string, heading: string[], rows: string[][]) =>
  checkSection(
    t,
    'tests/docs/what-is-tested.test.ts',
    'development/what-is-tested.md',
    table(heading, rows),
    part,
  );
const fileOf = (name: string) => `tests/${name}.system.test.ts`;
const list = (names: string[]) => names.map(code).join(', ');
const when = (name: string) => {
  if (isFullRunOnly(fileOf(name))) return 'before a release';
  return QUARTERS.flat().includes(name) ? 'for one change in four' : 'for each change';
};

t.test('the runs', async (t) => {
  const named = [...FULL_RUN_FILES, ...QUARTERS.flat()];
  t.strictSame(
    named.filter((name) => !existsSync(fileOf(name))),
    [],
  );
  const growing = globSync('tests/**/*.test.ts')
    .filter((file) =>
      /^import .*\b(FULL_RUN_ONLY|IS_FULL_RUN|quarterOf)\b/m.test(readFileSync(file, 'utf8')),
    )
    .map((file) => file.replaceAll('\\', '/').replace(/^tests\/|(\.system)?\.test\.ts$/g, ''))
    .filter((name) => !named.includes(name));
  check(
    t,
    'runs',
    ['tested', 'files in `tests/`'],
    [
      ['for each change', 'all others'],
      ['for each change, with more tests before a release', list(growing.sort())],
      ...Object.entries(Object.groupBy(named.sort(), when))
        .sort()
        .reverse()
        .map(([time, names]) => [time, list(names)]),
    ],
  );
});

t.test('the parts', async (t) => {
  const special = {
    migrations: 'the slot migrations of the fault sweep',
    faults: 'its other runs',
    server: 'all other files',
    portable: 'the quick tier without `/proc` and with a linked `TMPDIR`, as on macOS',
  };
  const rows = Object.entries(PARTS).map(([name, paths]) => [
    code(name),
    special[name] ?? list(paths),
  ]);
  check(t, 'parts', ['part', 'directories in `tests/`'], rows);
});

t.test('the hosts', async (t) => {
  // The scenario as a whole must not be skipped behind the table's back.
  t.match(readFileSync(fileOf('cli/hosts'), 'utf8'), "t.test('one scenario on each host', async");
  const rows = Object.entries(HOSTS).map(([name, [{ isFullRunOnly, withoutWasm }]]) => [
    name,
    withoutWasm ? 'JavaScript' : 'WebAssembly',
    isFullRunOnly ? 'before a release' : when('cli/hosts'),
  ]);
  check(t, 'hosts', ['host', 'routines', 'tested'], rows);
});
