/** An application that embeds the server, deployed with Next's `output: 'standalone'`. */
import { spawn } from 'node:child_process';
import { cpSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { get } from '../helpers/http.js';
import { IS_FULL_RUN, LONG_RUN_ONLY } from '../helpers/long-run.js';
import {
  emptyProject,
  lockedProject,
  offline,
  pack,
  ROOT,
  run,
  USER_ENV,
} from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { killAtTeardown } from '../helpers/program.js';
import { untilReply } from '../helpers/until.js';

const ROUTE = `import { use } from '../use.mjs';
  export const dynamic = 'force-dynamic';
  export const GET = async () => new Response(await use());`;
const VARIANTS = ['--turbopack', '--webpack'].flatMap((bundler) => [
  [bundler, ''],
  [bundler, "serverExternalPackages: ['valkey-ts']"],
]);

t.test(
  'the standalone output has every file that the server needs',
  { skip: LONG_RUN_ONLY.skip || offline() },
  async (t) => {
    const project = lockedProject(t, 'next', pack(t));
    mkdirSync(join(project, 'app'));
    cpSync(join(ROOT, 'tests/fixtures/bundled/use.mjs'), join(project, 'use.mjs'));
    writeFileSync(join(project, 'app/route.js'), ROUTE);
    for (const [bundler, setting] of VARIANTS.slice(0, IS_FULL_RUN ? undefined : 1)) {
      await t.test(`${bundler} ${setting}`, async (t) => {
        writeFileSync(
          join(project, 'next.config.mjs'),
          `export default { output: 'standalone', ${setting} };`,
        );
        run(project, 'env', 'NEXT_TELEMETRY_DISABLED=1', 'npx', 'next', 'build', bundler);
        // Inside the project, Node would find the complete package in a parent directory.
        const [cwd, port] = [join(emptyProject(t), 'deployed'), await freePort()];
        renameSync(join(project, '.next/standalone'), cwd);
        const env = { ...USER_ENV, HOSTNAME: '127.0.0.1', PORT: `${port}` };
        killAtTeardown(t, spawn(process.execPath, ['server.js'], { cwd, env, stdio: 'ignore' }));
        await untilReply(() => get(port, '/missing').then(({ status }) => status, String), /^404$/);
        for (const count of [1, 2])
          t.equal((await get(port, '/')).body, `${count} ${count} true true`);
      });
    }
  },
);
