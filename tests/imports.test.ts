/** What each directory may import. The linter enforces it with scripts/biome-imports.json, which this file checks. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { checkSection, code, table } from './docs/generated.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const FORMATS = ['datatypes', 'persistence'];
const ENGINE = [...FORMATS, 'replication', 'cluster', 'scripting', 'modules'];

/** Each directory, what belongs in it, and what it may import besides the first three. */
const DIRECTORIES = [
  ['api', 'the public types', []],
  ['runtime', 'time, chance, errors and the process', []],
  ['protocol', 'RESP, and other syntax of bytes', []],
  ['datatypes', 'data, and the commands on it', []],
  ['scripting', 'Lua', []],
  ['redirect', 'intercepting connections', []],
  ['console', 'the web page', []],
  ['persistence', 'file formats', ['datatypes']],
  ['replication', 'protocol logic, without I/O', FORMATS],
  ['cluster', 'protocol logic, without I/O', FORMATS],
  ['modules', 'the module API and built-in modules', [...FORMATS, 'cluster']],
  ['server', 'one running server', [...ENGINE, 'console/data']],
  ['project', "a project's files, and its plan", ['persistence', 'server/config', 'redirect']],
  ['in-process', '`createServer`', [...ENGINE, 'console/data', 'server', 'redirect', 'project']],
  [
    'testkit',
    'the preset, runners and drop-ins',
    ['persistence', 'server/config', 'redirect', 'project', 'in-process'],
  ],
  ['cli', 'the programs', [...ENGINE, 'server', 'redirect', 'project', 'in-process']],
  [
    'cli/client',
    '`valkey-ts cli`',
    ['persistence', 'replication', 'cluster', 'console/data', 'redirect', 'cli/common'],
  ],
  [
    'cli/init',
    '`valkey-ts init`',
    ['persistence', 'server/config', 'redirect', 'project', 'in-process'],
  ],
];
const SHARED = DIRECTORIES.slice(0, 3).map(([name]) => name);
const TARGETS = [...new Set(DIRECTORIES.flatMap(([name, , others]) => [name, ...others]))];

t.test('the linter rejects each import that the table does not allow', async (t) => {
  const project = t.testdir();
  cpSync(join(ROOT, 'scripts/biome-imports.json'), join(project, 'biome.json'));
  const expected = DIRECTORIES.flatMap(([name, , others], index) => {
    const allowed = [name, ...SHARED.slice(0, index), ...others];
    const pathTo = (target) =>
      `./${posix.relative(name, target)}/file.js`.replace(/^\.\/(?=\.)/, '');
    mkdirSync(join(project, name), { recursive: true });
    const lines = TARGETS.map((target) => `import type { A } from '${pathTo(target)}';\n`);
    writeFileSync(join(project, name, 'file.ts'), lines.join(''));
    const isAllowed = (target) => allowed.some((one) => `${target}/`.startsWith(`${one}/`));
    return TARGETS.filter((target) => !isAllowed(target)).map((target) => `${name} -> ${target}`);
  });
  const biome = join(ROOT, 'node_modules/@biomejs/biome/bin/biome');
  const options = ['--reporter=github', '--max-diagnostics=none'];
  const { stdout } = spawnSync(process.execPath, [biome, 'lint', ...options], {
    cwd: project,
    encoding: 'utf8',
  });
  const found = stdout.matchAll(/noRestrictedImports,file=(.*?).file\.ts,line=(\d+)/g);
  const rejected = [...found].map(
    ([, directory, line]) =>
      `${posix.relative(project, posix.resolve(project, directory))} -> ${TARGETS[line - 1]}`,
  );
  t.strictSame(rejected.sort(), expected.sort());
});

t.test('the architecture has the table', async (t) => {
  const rows = DIRECTORIES.map(([name, holds, others]) => [
    code(`${name}/`),
    holds,
    others.map(code).join(', '),
  ]);
  const text = table(['directory', 'holds', 'may also import'], rows);
  checkSection(t, 'tests/imports.test.ts', 'development/architecture.md', text);
});
