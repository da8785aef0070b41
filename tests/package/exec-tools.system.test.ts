/** `valkey-ts exec` around real tools that change the environment of their children. */
import { once } from 'node:events';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { get } from '../helpers/http.js';
import { FULL_RUN_ONLY, LONG_RUN_ONLY } from '../helpers/long-run.js';
import { lockedProject, offline, pack } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { project } from '../helpers/project.js';
import { untilReply } from '../helpers/until.js';

const EXEC = ['node_modules/.bin/valkey-ts', 'exec', '--'];

t.test(
  'no task of Turborepo reaches a real server',
  { skip: LONG_RUN_ONLY.skip || offline() },
  async (t) => {
    const served = await startDecoy(t);
    const other = await startDecoy(t);
    const test = `node ../../requests.cjs '${served.port} FLUSHALL' 'REDIS_PORT PING' '${other.port} FLUSHALL'`;
    const files = {
      'package.json': { name: 'root', packageManager: 'npm@10.8.2', workspaces: ['packages/*'] },
      'turbo.json': { tasks: { test: {} } },
      'packages/a/package.json': { name: 'a', scripts: { test } },
      'packages/b/package.json': {
        name: 'b',
        scripts: { test: `NODE_OPTIONS=--no-warnings ${test}` },
      },
    };
    const { run } = project(t, files, lockedProject(t, 'recipes', pack(t)));
    const env = { DO_NOT_TRACK: '1', REDIS_URL: served.address, TURBO_NO_UPDATE_NOTIFIER: '1' };
    const { stdout } = await run(
      [...EXEC.toSpliced(2, 0, '--no-listen'), 'node_modules/.bin/turbo', 'run', 'test'],
      env,
    );
    t.strictSame(stdout.match(/\[".*"\]$/gm), Array(2).fill('["+OK","+PONG","ECONNREFUSED"]'));
    t.strictSame([served.connections(), other.bytes()], [0, 0]);
  },
);

t.test(
  'Next 15 starts with a second preload',
  { skip: FULL_RUN_ONLY.skip || offline() },
  async (t) => {
    const files = {
      'own.cjs': "process.own = 'loaded';",
      'app/route.js': `import Redis from 'ioredis';
      export const GET = async () => new Response(process.own + ' ' + (await new Redis('cache.invalid').ping()));`,
    };
    const { start } = project(t, files, lockedProject(t, 'next-15', pack(t)));
    const ways = [
      ['--require ./own.cjs', ''],
      ['--require=./own.cjs', ''],
      ['', 'NODE_OPTIONS="--require ./own.cjs $NODE_OPTIONS"'],
      ['', 'NODE_OPTIONS="--require ./own.cjs"'],
    ];
    for (const [NODE_OPTIONS, inScript] of ways) {
      const port = await freePort();
      const script = `exec env ${inScript} node_modules/.bin/next dev -H 127.0.0.1 -p ${port}`;
      const env = { NEXT_TELEMETRY_DISABLED: '1', NODE_OPTIONS, REDIS_HOST: 'cache.invalid' };
      const child = start([...EXEC, 'sh', '-c', script], env);
      const exited = once(child, 'exit');
      await t.resolves(
        untilReply(() => get(port, '/').then(({ body }) => body, String), /^loaded PONG$/),
      );
      child.kill();
      await exited;
    }
  },
);
