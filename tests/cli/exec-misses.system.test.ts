/** Clients that lose the environment of `valkey-ts exec`, or miss its servers. */
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { ROOT } from '../helpers/packed.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, project } from '../helpers/project.js';

t.test('a process is redirected and guarded if it keeps NODE_OPTIONS or PATH', async (t) => {
  const served = await startDecoy(t);
  const other = await startDecoy(t);
  const { cwd, run } = project(t, { "it's $tmp/keep": '' });
  const env = { REDIS_URL: served.address, TMPDIR: join(cwd, "it's $tmp") };
  const task = `requests.cjs "${served.port} INCR n" "REDIS_PORT INCR n" "${other.port} FLUSHALL"`;
  const starts = [
    `env -i NODE_OPTIONS="$NODE_OPTIONS" "${process.execPath}"`,
    'env -i PATH="$PATH" node',
    'NODE_OPTIONS=--no-warnings node',
  ];
  for (const start of starts) {
    const { stdout } = await run(exec('--no-listen', 'sh', '-c', `${start} ${task}`), env);
    t.strictSame(JSON.parse(stdout), [':1', ':2', 'ECONNREFUSED'], start);
  }
  const asYarn = `child_process.execSync(process.argv[1], { stdio: 'inherit', env: { PATH: path.dirname(process.execPath) } })`;
  const { stdout } = await run(
    exec(
      '--no-listen',
      'node',
      '-e',
      asYarn,
      `NODE_OPTIONS= node requests.cjs "${served.port} PING"`,
    ),
    env,
  );
  t.strictSame(JSON.parse(stdout), ['+PONG'], 'a package manager puts its own node on PATH');
  t.strictSame([served.connections(), other.bytes()], [0, 0]);
});

t.test('the wrapper runs the node of a version manager, with all variables', async (t) => {
  const { cwd, run } = project(t, {
    'shims/node': '#!/bin/bash\nexport SHIM=used PATH=$REST\nexec node "$@"',
  });
  chmodSync(join(cwd, 'shims/node'), 0o755);
  const env = { PATH: `${cwd}/shims:${process.env.PATH}`, REST: process.env.PATH, 'a-b.c': 'kept' };
  const { stdout } = await run(
    exec('--', 'node', '-p', '[process.env.SHIM, process.env["a-b.c"]].join()'),
    env,
  );
  t.equal(stdout, 'used,kept\n');
});

t.test('a preload without routes rejects all requests', async (t) => {
  const { bytes, port } = await startDecoy(t);
  const { run } = project(t);
  const ofEndedRun = (await run(exec('printenv', 'NODE_OPTIONS'))).stdout.trim();
  for (const NODE_OPTIONS of [ofEndedRun, `--require "${ROOT}dist/package/preload.cjs"`]) {
    t.matchStrict(await run(['node', 'requests.cjs', `${port} FLUSHALL`], { NODE_OPTIONS }), {
      code: 0,
      stdout: /ECONNREFUSED/,
      stderr: /cannot find its test server/,
    });
  }
  t.equal(bytes(), 0);
});

t.test('a run without a client says so', async (t) => {
  const { run } = project(t);
  t.matchStrict(await run(exec('--strict', '--replicas=1', 'true')), {
    code: 0,
    stderr: /^valkey-ts: no client connected.*--listen.*\n$/,
  });
  t.equal((await run(exec('node', 'requests.cjs', '6379 CONFIG RESETSTAT'))).stderr, '');
  t.equal(
    (await run(exec('node', '-e', 'require("valkey-ts").createServer({ listen: false })'))).stderr,
    '',
  );
});

t.test(
  'a command that fails before it connects gets a hint only for a missing program',
  async (t) => {
    const { cwd, run } = project(t);
    for (const [script, hints] of Object.entries({
      'exit 1': null,
      'redis-server': [
        'a program was not found. If it is redis-cli or redis-server, add --programs',
      ],
    })) {
      const { stderr } = await run(exec('--', '/bin/sh', '-c', script), { PATH: cwd });
      t.strictSame(stderr.match(/(?<=valkey-ts: ).*/g), hints, script);
    }
  },
);

t.test('a port that stays unreachable gets one hint', async (t) => {
  const port = await freePorts(4);
  const { stderr } = await project(t).run(
    exec('node', 'retries.mjs', ...[0, 1, 2, 3].map((i) => `${port + i}`)),
  );
  t.matchStrict(
    stderr,
    new RegExp(
      `^valkey-ts: a client kept failing to connect to localhost:${port}\\. .*config.json.*\\n$`,
    ),
  );
});

t.test('a client that retries forever gets the hint while it runs', async (t) => {
  const child = project(t).start(
    exec('node', '-e', `new (require('ioredis'))(${await freePort()}).on('error', () => {})`),
  );
  let stderr = '';
  child.stderr.on('data', (text) => {
    stderr += text;
    if (stderr.includes('kept failing') && !child.killed) child.kill();
  });
  t.strictSame(await once(child, 'close'), [143, null]);
  t.equal(stderr.match(/kept failing/g).length, 1);
});
