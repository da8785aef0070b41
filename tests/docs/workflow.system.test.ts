/** The GitHub workflow of docs/recipes.md, before and after its change. */
import { spawnSync } from 'node:child_process';
import t from 'tap';
import { exec, needsOwnNetwork, OWN_NETWORK, project, VALKEY_TS } from '../helpers/project.js';
import { blocksOf } from './pages.js';

const { code } = blocksOf('docs/recipes.md').find(({ language }) => language === 'diff');
const [before, after] = [/^\+.*\n/gm, /^-.*\n/gm].map((lines) =>
  code.replace(lines, '').replace(/^./gm, ''),
);
const skip = spawnSync('actionlint', ['--version']).status !== 0 && 'there is no actionlint';

t.test('both versions pass actionlint', { skip }, async (t) => {
  for (const input of [before, after]) {
    const { status, stdout } = spawnSync('actionlint', ['-'], { input, encoding: 'utf8' });
    t.strictSame({ status, stdout }, { status: 0, stdout: '' });
  }
});

t.test(
  'init and exec replace the service, and provide its client',
  needsOwnNetwork(),
  async (t) => {
    const path = '.github/workflows/test.yml';
    const { run } = project(t, { [path]: before });
    t.equal((await run([...VALKEY_TS, 'init', path])).code, 0);
    const { stdout } = await run([...OWN_NETWORK, ...exec('--', 'redis-cli', 'info', 'server')]);
    t.match(stdout, /redis_version:7\.2\..*tcp_port:6379/s);
  },
);
