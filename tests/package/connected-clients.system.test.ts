/** In each runtime, the library's servers stop and restart while clients are connected. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { Authority, noOpenssl } from '../helpers/certificates.js';
import { ROOT } from '../helpers/packed.js';
import { temporaryFolder } from '../helpers/program.js';

const OPTIONS = {
  cwd: join(ROOT, 'tests/fixtures/connected'),
  env: { ...process.env, DO_NOT_TRACK: '1' },
  encoding: 'utf8',
  timeout: 120_000,
} as const;
const RUNTIMES = {
  node: [process.execPath],
  bun: ['bun'],
  // Deno's cache does not notice that a rebuild has changed a CommonJS file, if its length stays the same.
  deno: ['deno', 'run', '--allow-all', '--no-code-cache'],
};
const needs = (program: string) => ({
  skip: spawnSync(program, ['--version']).status !== 0 && `${program} is not on PATH`,
});

for (const [name, [program, ...args]] of Object.entries(RUNTIMES)) {
  t.test(`servers close their clients' connections in ${name}`, needs(program), async (t) => {
    const files = noOpenssl ? [] : Object.values(new Authority(t).issue('server'));
    const words = [...args, 'scenarios.mjs', temporaryFolder(t), ...files];
    const { status, stderr, stdout } = spawnSync(program, words, OPTIONS);
    const passed = `server restart crash shutdown reset http cluster sentinel${noOpenssl ? '' : ' tls'}`;
    t.strictSame([stdout.trim().split('\n').join(' '), status], [passed, 0], stderr);
  });
}

t.test("`bun test` can restart and close the server of Bun's client", needs('bun'), async (t) => {
  const { stderr } = spawnSync('bun', ['test', '--timeout=60000'], OPTIONS);
  t.match(stderr, /^ 4 pass\n 0 fail$/m);
});
