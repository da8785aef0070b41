/** An application that embeds the server, deployed with Next's `output: 'standalone'`. */
import { spawn } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { get } from '../helpers/http.js';
import { IS_FULL_RUN, LONG_RUN_ONLY } from '../helpers/long-run.js';
import { emptyProject, lockedProject, offline, pack, run, USER_ENV } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { killAtTeardown } from '../helpers/program.js';
import { untilReply } from '../helpers/until.js';

const CONFIG = "export default { output: 'standalone', serverExternalPackages: ['valkey-ts'] };";
/** Lua, JSON and the console are files of their own. */
const ROUTE = `import { createServer } from 'valkey-ts';
  export const dynamic = 'force-dynamic';
  export async function GET() {
    globalThis.valkey ??= createServer({ listen: false, modules: ['json'], config: { dir: 'data', appendonly: true } });
    const server = await globalThis.valkey;
    const { status } = await fetch((await server.console()).url);
    return new Response(status + ' ' + (await server.call('EVAL', "return redis.call('JSON.SET', 'k', '.', '1')", 0)));
  }`;

t.test(
  'the standalone output has every file that the server needs',
  { skip: LONG_RUN_ONLY.skip || offline() },
  async (t) => {
    const project = lockedProject(t, 'next', pack(t));
    mkdirSync(join(project, 'app'));
    writeFileSync(join(project, 'next.config.mjs'), CONFIG);
    writeFileSync(join(project, 'app/route.js'), ROUTE);
    for (const bundler of IS_FULL_RUN ? ['--turbopack', '--webpack'] : ['--turbopack']) {
      await t.test(bundler, async (t) => {
        run(project, 'env', 'NEXT_TELEMETRY_DISABLED=1', 'npx', 'next', 'build', bundler);
        // Inside the project, Node would find the complete package in a parent directory.
        const [cwd, port] = [join(emptyProject(t), 'deployed'), await freePort()];
        renameSync(join(project, '.next/standalone'), cwd);
        const env = { ...USER_ENV, HOSTNAME: '127.0.0.1', PORT: `${port}` };
        killAtTeardown(t, spawn(process.execPath, ['server.js'], { cwd, env, stdio: 'ignore' }));
        await t.resolves(
          untilReply(() => get(port, '/').then(({ body }) => body, String), /^200 OK$/),
        );
      });
    }
  },
);
