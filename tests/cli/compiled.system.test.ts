/** The packaged program keeps compiled code beside its file. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import { closing } from '../helpers/closing.js';
import { ROOT, USER_ENV } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { killAtTeardown } from '../helpers/program.js';
import { until } from '../helpers/until.js';
import { connect } from '../helpers/wire.js';

const BUILT = join(ROOT, 'dist');

t.test('The first start keeps compiled code, and a damaged copy of it does no harm', async (t) => {
  // Beside the original, where it finds the packages that it needs.
  const folder = mkdtempSync(join(BUILT, 'bundle-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(BUILT, 'bundle'), folder, {
    recursive: true,
    filter: (path) => !/cache$/.test(path),
  });
  const allCaches = () => readdirSync(folder).filter((name) => name.includes('.cache'));
  const caches = () => allCaches().filter((name) => !name.includes('.late.'));
  const main = join(folder, 'main.js');
  let whileServing = async (_wire) => {};
  const start = async (...nodeFlags: string[]) => {
    const port = await freePort();
    const server = spawn(process.execPath, [
      ...nodeFlags,
      main,
      '--port',
      `${port}`,
      '--save',
      '',
      '--dir',
      folder,
    ]);
    killAtTeardown(t, server);
    for await (const text of server.stdout.iterator({ destroyOnReturn: false })) {
      if (`${text}`.includes('Ready to accept')) break;
    }
    // The program keeps the code before it answers.
    const wire = await connect(port);
    t.match(`${await wire.send(['PING'])}`, /PONG/);
    await whileServing(wire);
    wire.close();
    server.kill('SIGKILL');
    await once(server, 'exit');
  };
  const { status, stderr } = spawnSync(process.execPath, [main, '--port', 'x']);
  t.equal(status, 1);
  t.match(`${stderr}`, /FATAL CONFIG FILE ERROR/);
  t.strictSame(caches(), [], 'a start that fails has compiled too little');
  await start();
  const [base = '', name = ''] = caches().sort();
  t.match(`${base} ${name}`, /^base-\w+\.cjs\.cache core-\w+\.cjs\.cache$/);
  const whole = readFileSync(join(folder, name));
  await start();
  t.ok(readFileSync(join(folder, name)).equals(whole), 'the second start leaves it as it is');
  await start(
    '--import',
    'data:text/javascript,Object.defineProperty(process, "arch", { value: "other" })',
  );
  t.notOk(readFileSync(join(folder, name)).equals(whole), 'another build of Node does not use it');
  for (const damaged of [
    whole.subarray(0, 1000),
    Buffer.alloc(0),
    Buffer.from(whole).fill(7, 64),
  ]) {
    writeFileSync(join(folder, name), damaged);
    await start();
    t.ok(readFileSync(join(folder, name)).length > 100_000, 'it is replaced');
  }
  t.strictSame(caches().sort(), [base, name], 'a plain startup needs no other chunk');
  const sizeOfCode = () => readFileSync(join(folder, name)).length;
  const ofStartup = sizeOfCode();
  whileServing = async (wire) => {
    await wire.send(['XADD', 'stream', '*', 'a', '1']);
    await wire.send(['EVAL', 'return 1', '0']);
    await until(() => sizeOfCode() > ofStartup);
    await until(() => allCaches().some((one) => /^lua-\w+\.cjs\.late\.cache$/.test(one)));
  };
  await t.resolves(start(), 'the code of requests is added, and Lua gets a cache too');
  const ofRequests = readFileSync(join(folder, name));
  whileServing = async (wire) => {
    await wire.send(['ZADD', 'zset', '1', 'a']);
    await wire.send(['BLPOP', 'nothing', '1']);
  };
  await start();
  t.ok(
    readFileSync(join(folder, name)).equals(ofRequests),
    'the next startup accepts and leaves it',
  );
  whileServing = async (wire) => {
    await Promise.all(['HGETALL', 'SMEMBERS', 'LLEN'].map((command) => wire.send([command, 'a'])));
    await until(() => sizeOfCode() > ofRequests.length);
  };
  await t.resolves(start(), 'a server that uses other data types adds their code');
});

t.test('exec starts its command without loading the data structures', async (t) => {
  const folder = join(BUILT, 'bundle');
  const maps = readdirSync(folder).filter((name) => /^(base|exec)-\w+\.cjs\.map$/.test(name));
  const sources = maps.flatMap(
    (name) => JSON.parse(readFileSync(join(folder, name), 'utf8')).sources,
  );
  t.equal(maps.length, 2);
  t.strictSame(
    sources.filter((path) => /datatypes\/(hash|stream)\/|persistence\/values\//.test(path)),
    [],
  );
});

/** Starts a copy of the program, whose files the test may change. */
async function startCopy(t) {
  const folder = mkdtempSync(join(BUILT, 'bundle-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(BUILT, 'bundle'), folder, { recursive: true });
  const port = await freePort();
  const args = ['--port', `${port}`, '--save', '', '--enable-module-command', 'yes'];
  const server = spawn(process.execPath, [join(folder, 'main.js'), ...args], { cwd: BUILT });
  killAtTeardown(t, server);
  for await (const text of server.stdout.iterator({ destroyOnReturn: false })) {
    if (`${text}`.includes('Ready to accept')) break;
  }
  const wire = closing(t, await connect(port));
  await wire.send(['PING']);
  return { folder, port, wire };
}

t.test('A running program has all of its chunks after its files are gone', async (t) => {
  const { folder, wire } = await startCopy(t);
  // It may add a code cache at any time.
  renameSync(folder, `${folder}-gone`);
  rmSync(`${folder}-gone`, { recursive: true });
  t.equal(`${await wire.send(['EVAL', 'return 7', '0'])}`, ':7\r\n');
  t.equal(`${await wire.send(['MODULE', 'LOAD', 'search'])}`, '+OK\r\n');
});

t.test('An I/O thread that starts after an upgrade runs the code of its own server', async (t) => {
  const { folder, port, wire } = await startCopy(t);
  writeFileSync(join(folder, 'thread.js'), "throw new Error('This is another version');");
  t.equal(`${await wire.send(['CONFIG', 'SET', 'io-threads', '2'])}`, '+OK\r\n');
  const isReadByThread = async () => {
    const other = await connect(port);
    const stats = `${await other.send(['INFO', 'stats'])}`;
    other.close();
    return /^io_threaded_reads_processed:[1-9]/m.test(stats);
  };
  await until(isReadByThread);
});

t.test("Writing the code cache does not crash V8's compiler threads", async (t) => {
  const flags = JSON.stringify(pathToFileURL(join(BUILT, 'cli/serve/v8-flags.js')).href);
  // Each round makes a hot function whose callees have sizes on both sides of V8's limits for inlining.
  const program = `
    const { setServingFlags, withStartupFlags } = await import(${flags});
    const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.5);
    setServingFlags();
    let writes = 0;
    for (let round = 0; round < 60; round++) {
      const callees = [20, 35, 50, 65].map((steps) =>
        new Function('x', 'x = (x * 31 + ' + round + ') & 1023;' + 'x = (x * 31 + 7) & 1023;'.repeat(steps) + 'return x'));
      const hot = new Function('a', 'b', 'c', 'd', 'return (x) => a(x) + b(x) + c(x) + d(x) + ' + round)(...callees);
      for (let i = 0; i < 20; i++) {
        for (let x = 0; x < 300; x++) hot(x);
        withStartupFlags(() => { writes++; pause(); });
        pause();
      }
    }
    console.log(writes);`;
  const args = ['--no-maglev', '--input-type=module', '--eval', program];
  t.matchStrict(spawnSync(process.execPath, args, { encoding: 'utf8', env: USER_ENV }), {
    status: 0,
    stdout: '1200\n',
  });
});
