/** `npm run trace` maps stack traces from the packed package to the TypeScript sources. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { pack, projectWith, ROOT, run } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { startCommand } from '../helpers/program.js';
import { ask } from '../helpers/wire.js';

const project = projectWith(t, pack(t));

const trace = (input: string) =>
  spawnSync(process.execPath, ['scripts/trace.mjs'], { cwd: ROOT, encoding: 'utf8', input });

/** Returns the source code at each mapped position of a stack trace, up to the end of its line. */
function codeAt(stack: string): string[] {
  return [...trace(stack).stdout.matchAll(/([^\s(]+\.ts):(\d+):(\d+)/g)].map(
    ([, file, line, column]) => {
      const lines = readFileSync(join(ROOT, file), 'utf8').split('\n');
      return lines[Number(line) - 1].slice(Number(column) - 1);
    },
  );
}

t.test('a crash report of the standalone server is mapped', async (t) => {
  const port = await freePort();
  const main = join(project, 'node_modules/.bin/valkey-ts');
  const args = ['--port', `${port}`, '--enable-debug-command', 'yes'];
  const server = startCommand(t, [process.execPath, main, ...args]);
  await server.says('Ready to accept');
  await t.rejects(ask(port, 'DEBUG', 'PANIC'), /closed|ECONNRESET/);
  const [top] = codeAt((await server.ended()).stdout);
  t.match(top, /^crash\(call, 'SIGABRT', \[`Guru Meditation/);
});

t.test('an error of the library is mapped', async (t) => {
  const script =
    "require('valkey-ts').createServer({ typo: 1 }).catch((e) => console.log(e.stack))";
  const [top] = codeAt(run(project, process.execPath, '-e', script));
  t.match(top, /^new \w+\(/);
});

t.test('a position from another build is reported and left unchanged', async (t) => {
  const input = 'Error\n    at run (C:\\app\\core-AAAAAAAA.cjs:1:2)\n    at /app/main.js:3:4\n';
  const { status, stderr, stdout } = trace(input);
  t.strictSame([status, stdout], [1, input]);
  t.match(stderr, /^core-AAAAAAAA\.cjs is from another build/);
});

t.test('the maps, and thus the chunk names, do not depend on the path of the clone', async (t) => {
  const maps = ['dist/bundle', 'dist/package']
    .flatMap((folder) => readdirSync(join(ROOT, folder)).map((file) => join(ROOT, folder, file)))
    .filter((path) => path.endsWith('.map'));
  t.not(maps.length, 0);
  t.strictSame(
    maps.filter((path) => readFileSync(path, 'utf8').includes(`"${ROOT}`)),
    [],
  );
});
