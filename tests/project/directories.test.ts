import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import t from 'tap';
import { projectAt } from '../../project/directories.js';
import { EnvFiles } from '../../project/env-files.js';
import { projectVariables } from '../../project/file-variables.js';
import { findProjectFile } from '../../project/project-file.js';
import { temporaryFolder } from '../helpers/program.js';

const FILE = 'valkey-ts.config.json';
const WORKTREE = 'gitdir: /repository/.git/worktrees/other\n';

function tree(t, files) {
  const top = realpathSync(temporaryFolder(t));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(top, name)), { recursive: true });
    writeFileSync(join(top, name), text);
  }
  return top;
}

t.test('the root, the checkout and the data of a project, seen from a/b', async (t) => {
  for (const [names, expected] of [
    [[], 'a/b a/b a/b'],
    [['package.json', 'a/package.json'], 'a a a'],
    [['.git/HEAD', 'a/b/package.json'], '. . .'],
    [['.git/HEAD', `a/${FILE}`], 'a . a'],
    [[FILE, 'a/.git'], 'a a a'],
    [[FILE, 'a/package.json'], '. . .'],
    [['.git/HEAD', 'a/.valkey/up.json'], '. . a'],
    [['.valkey/up.json', 'a/.git'], 'a a a'],
  ]) {
    const top = tree(t, Object.fromEntries([...names, 'a/b/x'].map((name) => [name, ''])));
    const { checkout, data, root } = projectAt(join(top, 'a/b'));
    const shown = (path) => relative(top, path).replaceAll(sep, '/') || '.';
    t.equal([root, checkout, dirname(data)].map(shown).join(' '), expected, names.join());
  }
});

t.test('the search for .env files passes any number of directories, but no worktree', async (t) => {
  const many = Array.from({ length: 600 }, (_, i) => [`packages/p${i}/x`, '']);
  const top = tree(t, {
    ...Object.fromEntries(many),
    'services/worker/app/.env': 'JOBS=redis://jobs',
    'other/.git': WORKTREE,
    'other/api/.env': 'OTHER=redis://other',
  });
  t.strictSame([...new EnvFiles(top, 'test', {}).files().values()], [{ JOBS: 'redis://jobs' }]);
});

t.test('packages agree if their values differ only in addresses of one server', async (t) => {
  const servers = [{ addresses: ['redis', 'localhost:6380'] }, { addresses: ['queue'] }];
  for (const [root, api, values] of [
    ['X=redis://redis/1', 'X=rediss://127.0.0.1:6380/1', { X: 'redis://redis/1' }],
    ['REDIS_HOST=redis', 'REDIS_HOST=localhost\nREDIS_PORT=6380', { REDIS_HOST: 'redis' }],
    ['X=redis://localhost:7', 'X=redis://127.0.0.1:7', { X: 'redis://localhost:7' }],
    ['X=redis://redis/1', 'X=redis://localhost:6380/2', {}],
    ['X=redis://redis', 'X=redis://:pw@redis', {}],
    ['X=redis://redis', 'X=redis://queue', {}],
    ['X=redis://a', 'X=redis://b', {}],
  ]) {
    const top = tree(t, { [FILE]: JSON.stringify({ servers }), '.env': root, 'api/.env': api });
    const found = projectVariables(new EnvFiles(top, 'test', {}), findProjectFile(top, {}), {});
    t.strictSame(found.values, values, `${root} and ${api}`);
  }
});
