/** `valkey-ts exec` starts its command before its engine, unless the engine may reject the settings. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { needsEngine } from '../../cli/exec/setup.js';
import { createServer } from '../../in-process/index.js';
import { Config } from '../../server/config/config.js';
import { PARAMETERS } from '../../server/config/parameters/table.js';
import { FULL_RUN_ONLY } from '../helpers/long-run.js';
import { ROOT } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { exec, project } from '../helpers/project.js';

const HOOKED = [
  process.execPath,
  '-r',
  './engine-hook.cjs',
  join(ROOT, 'dist/bundle/main.js'),
  'exec',
];
/** Sends its request before the engine may load. */
const askEarly = (target: string, request: string, first = '') => [
  ...['--', process.execPath, '-e'],
  `${first}
  const socket = require('net').connect(${target}).setEncoding('utf8');
  socket.write(${JSON.stringify(request)}, () => require('fs').writeFileSync('asked', ''));
  socket.once('data', (text) => { console.log(text.trim()); socket.destroy(); });`,
];
const OWN_PORT = 'process.env.REDIS_PORT';
const PING = '*1\r\n$4\r\nPING\r\n';

t.test('a client that is quicker than the engine waits, and gets its answer', async (t) => {
  const [port, other] = [await freePort(), await freePort()];
  const servers = [
    { addresses: `localhost:${port}` },
    { addresses: `localhost:${other}`, config: { requirepass: 'secret' } },
  ];
  const cases: [object | null, string[], RegExp][] = [
    [null, askEarly('6379', PING), /^\+PONG\n$/],
    [null, ['--programs', '--emulate', 'redis@7.0', ...askEarly(OWN_PORT, PING)], /^\+PONG\n$/],
    [null, ['--isolate', '--port', `${port}`, ...askEarly(`${port}`, PING)], /^\+PONG\n$/],
    [{ servers }, askEarly(`${other}`, PING), /^-NOAUTH/],
    [{ servers }, ['--listen', ...askEarly(`${other}`, PING)], /^-NOAUTH/],
  ];
  for (const [file, args, stdout] of cases) {
    const { run } = project(t, file === null ? {} : { 'valkey-ts.config.json': file });
    const result = await run([...HOOKED, ...args]);
    t.matchStrict(result, { code: 0, stdout }, args.slice(0, 2).join(' '));
    t.notMatch(result.stderr, /no client connected/);
  }
});

t.test("an early client may use the login in the run's variables", async (t) => {
  const { run } = project(t);
  const args = askEarly(OWN_PORT, 'AUTH app secret\r\n');
  const result = await run([...HOOKED, ...args], { REDIS_URL: 'redis://app:secret@cache.example' });
  t.strictSame(result, { code: 0, stdout: '+OK\n', stderr: '' });
});

t.test('each parameter whose text only the engine rejects makes the command wait', async (t) => {
  const value = 'no/such-thing';
  const rejected = [];
  for (const name of PARAMETERS.keys()) {
    const config = new Config();
    try {
      config.override(name, value);
    } catch {
      continue;
    }
    const server = await createServer({ config: { [name]: value }, onWarning() {} }).catch(
      () => null,
    );
    if (server !== null) await server.close();
    else {
      const setup = {
        described: { options: {} },
        options: {},
        sockets: [],
        plan: { config, parameters: [name] },
      };
      rejected.push([name, needsEngine(setup, { directives: {} })]);
    }
  }
  t.ok(rejected.some(([name]) => name === 'aclfile'));
  t.strictSame(
    rejected.filter(([, waits]) => !waits),
    [],
  );
});

t.test('the command does not run with settings that only the engine rejects', async (t) => {
  const ofFile = [{ users: { app: 'no-such-rule' } }, { data: { key: null } }];
  const ofArguments = [
    ['--emulate', 'redis@0.1'],
    ['--loadmodule', './missing.mjs'],
    ['--json.max-path-limit', '1'],
    ['--user', 'app', '+no-such-command'],
    ['--rename-command', 'no-such-command', 'other'],
    ['--aclfile', 'missing.acl'],
    ['--disabled-commands', 'no-such-command'],
    ['--tls-port', `${await freePort()}`],
    ['--dir', '.', '--dbfilename', 'ask.cjs'],
    ['--listen', '--port', `${await freePort()}`, '--unixsocket', 'missing/socket'],
  ];
  const { cwd, run, write } = project(t);
  const check = async (args: string[], name: string) => {
    const { code, stderr } = await run(exec(...args, '--', 'touch', 'ran'));
    t.strictSame(
      [code, existsSync(join(cwd, 'ran')), /stopping/.test(stderr)],
      [1, false, false],
      name,
    );
  };
  for (const args of ofArguments) await check(args, args.join(' '));
  for (const server of ofFile) {
    write('valkey-ts.config.json', { servers: [server] });
    await check([], JSON.stringify(server));
  }
});

for (const [reaction, handler, stdout, options] of [
  ['exits', "() => { console.log('stopped'); process.exit(0); }", 'stopped\n', {}],
  ['ignores SIGTERM', '() => {}', '', FULL_RUN_ONLY],
] as const) {
  t.test(`if the engine fails, a command that ${reaction} is stopped`, options, async (t) => {
    const { cwd, run } = project(t, { 'tmp/kept': '' });
    const first = `process.on('SIGTERM', ${handler}).on('uncaughtException', () => {}); setInterval(() => {}, 1000);`;
    const env = { ENGINE: 'fails', TMPDIR: join(cwd, 'tmp') };
    t.strictSame(await run([...HOOKED, ...askEarly(OWN_PORT, PING, first)], env), {
      code: 1,
      stdout,
      stderr:
        'valkey-ts: The engine is broken\nvalkey-ts: stopping the command, which has no server\n',
    });
    t.strictSame(readdirSync(env.TMPDIR), ['kept']);
  });
}
