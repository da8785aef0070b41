/** How the program loads modules: `loadmodule`, `--bundle` and MODULE LOAD. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { closing } from '../helpers/closing.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { startProgram, temporaryFolder } from '../helpers/program.js';
import { connect } from '../helpers/wire.js';

const GREETER = `
import { command, refusal } from 'valkey-ts/module';
export default {
  name: 'greeter',
  version: 3,
  parameters: { word: { type: 'string', default: 'Hello' } },
  commands: [command({ name: 'greet', arity: -1, flags: [] }, (call, { args, settings }) => {
    if (call.argc > 1) throw refusal('RUDE', 'no arguments');
    call.reply.text([settings.word, ...args].join(' '));
  })],
};`;

async function start(t: Test, ...args: string[]) {
  const port = await freePort();
  const program = startProgram(t, [...args, '--port', String(port), '--save', '']);
  await program.says('Ready to accept connections');
  const connection = closing(t, await connect(port));
  const ask = async (...words: string[]) => String(await connection.send(words));
  return { program, ask };
}

function fileWith(t: Test, name: string, text: string): string {
  const path = join(temporaryFolder(t), name);
  writeFileSync(path, text);
  return path;
}

t.test('without modules, the log says once how to turn them on', async (t) => {
  const { ask, program } = await start(t);
  for (const name of ['JSON.GET', 'JSON.SET', 'bf.add', 'FT.SEARCH']) {
    t.match(await ask(name, 'k'), /^-ERR unknown command/);
  }
  await program.says('loadmodule search');
  t.equal(program.stdout().match(/"loadmodule (json|bloom|search)"/g)?.length, 3);
  t.match(await ask('MODULE', 'LOAD', 'json'), /^-ERR MODULE command not allowed/);
});

t.test('--bundle, and the script debugger has the modules too', async (t) => {
  const { ask } = await start(t, '--bundle', '--bf.bloom-capacity', '7');
  t.equal(await ask('BF.ADD', 'seen', 'x'), ':1\r\n');
  t.equal(await ask('BF.INFO', 'seen', 'CAPACITY'), ':7\r\n');
  await ask('JSON.SET', 'k', '$', '[1]');
  await ask('SCRIPT', 'DEBUG', 'YES');
  await ask('EVAL', 'return 1', '0');
  t.match(await ask('redis', 'JSON.ARRAPPEND', 'k', '.', '2'), '<reply> 2');
});

t.test(
  "valkey-bundle's paths and a file of one's own are loaded, and CONFIG REWRITE keeps them",
  async (t) => {
    const greeter = fileWith(t, 'greeter.mjs', GREETER);
    const lines = `greeter.word Hi\nloadmodule /usr/lib/valkey/libjson.so\nloadmodule ${greeter} you\n`;
    const file = fileWith(t, 'valkey.conf', `${lines}enable-module-command local\n`);
    const { ask } = await start(t, file);
    t.equal(await ask('GREET'), '$6\r\nHi you\r\n');
    t.equal(await ask('GREET', 'x'), '-RUDE no arguments\r\n');
    t.equal(await ask('MODULE', 'LOADEX', 'bloom', 'CONFIG', 'bf.bloom-capacity', '5'), '+OK\r\n');
    t.equal(await ask('CONFIG', 'REWRITE'), '+OK\r\n');
    t.equal(readFileSync(file, 'utf8').match(/^loadmodule /gm)?.length, 3);
    const next = await start(t, file);
    t.equal(await next.ask('MODULE', 'LIST'), await ask('MODULE', 'LIST'));
    t.equal(await next.ask('GREET'), '$6\r\nHi you\r\n');
    t.match(await next.ask('CONFIG', 'GET', 'bf.bloom-capacity'), '\r\n5\r\n');
  },
);

t.test('MODULE LOAD and UNLOAD of a file', async (t) => {
  const greeter = fileWith(t, 'greeter.mjs', GREETER);
  const { ask, program } = await start(t, '--enable-module-command', 'yes');
  t.match(await ask('MODULE', 'LOAD', `${greeter}.missing`), /^-ERR Error loading the extension/);
  await program.says('failed to load');
  const [loaded, greeting] = await Promise.all([
    ask('MODULE', 'LOAD', greeter, 'all'),
    ask('GREET'),
  ]);
  t.strictSame([loaded, greeting], ['+OK\r\n', '$9\r\nHello all\r\n']);
  t.match(await ask('MODULE', 'LOAD', greeter), /^-ERR Error loading/);
  t.equal(await ask('MODULE', 'UNLOAD', 'greeter'), '+OK\r\n');
  t.match(await ask('GREET'), /^-ERR unknown command/);
  t.equal(await ask('CONFIG', 'GET', 'greeter.*'), '*0\r\n');
});

t.test(
  'with --shards, each node loads the modules, and paths start at the common dir',
  async (t) => {
    const dir = dirname(fileWith(t, 'greeter.mjs', GREETER));
    const [port, bus] = [await freePorts(2), await freePorts(2)];
    const place = ['--shards', '2', '--port', `${port}`, '--cluster-port', `${bus}`, '--dir', dir];
    const program = startProgram(t, [...place, '--bundle', '--loadmodule', './greeter.mjs']);
    try {
      await program.says('Ready: a cluster');
      const connection = await connect(port + 1);
      const replies = await connection.pipeline([['GREET'], ['BF.ADD', 'a', 'x']]);
      connection.close();
      t.strictSame(replies.map(String), ['$5\r\nHello\r\n', ':1\r\n']);
    } finally {
      program.process.kill('SIGTERM');
      await program.ended();
    }
  },
);

t.test('a CommonJS module needs no node_modules either', async (t) => {
  const source = GREETER.replace(/import (.*) from (.*);/, 'const $1 = require($2);');
  const file = fileWith(t, 'greeter.cjs', source.replace('export default', 'module.exports ='));
  const { ask } = await start(t, '--loadmodule', file);
  t.equal(await ask('GREET', 'x'), '-RUDE no arguments\r\n');
});

for (const node of [process.execPath, process.env.NEWEST_NODE]) {
  const skip = !existsSync(node ?? '') && 'NEWEST_NODE names no program';
  t.test('TypeScript loads, or the log says what to do', { skip }, async (t) => {
    const file = fileWith(t, 'greeter.mts', `${GREETER}\nexport type Word = string;`);
    const stripsTypes = execFileSync(node, ['-p', '!!process.features.typescript']).includes(
      'true',
    );
    const args = ['--port', `${await freePort()}`, '--save', '', '--loadmodule', file];
    const program = startProgram(t, args, '', [], node);
    await program.says(
      stripsTypes ? "Module 'greeter' loaded" : 'Use Node 22.18 or later, or compile',
    );
    t.equal(program.stdout().includes('failed to load'), !stripsTypes);
  });
}

t.test('the program outlives a call that is used in a callback', async (t) => {
  const source = GREETER.replace(/call.reply.text.*/, 'setImmediate(() => call.reply.nil());');
  const { ask, program } = await start(t, '--loadmodule', fileWith(t, 'late.mjs', source));
  t.equal(await ask('GREET'), '+OK\r\n');
  await program.says('greet used its argument after it had returned');
  t.equal(await ask('PING'), '+PONG\r\n');
});

t.test('a module that cannot be loaded stops the start', async (t) => {
  const cases: [string[], RegExp][] = [
    [['--loadmodule', '/usr/lib/valkey/libvalkey_ldap.so'], /loads no C libraries/],
    [['--loadmodule', fileWith(t, 'empty.mjs', 'export {}')], /no default export/],
    [['--json.max-path-limit', '5'], /Unused Module Configuration: json.max-path-limit/],
  ];
  for (const [args, reason] of cases) {
    const { code, stdout } = await startProgram(t, [
      '--port',
      `${await freePort()}`,
      ...args,
    ]).ended();
    t.equal(code, 1);
    t.matchStrict(stdout, reason);
  }
});
