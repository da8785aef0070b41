/** A signal that ends the program does not lose the data of an embedded server. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { createCluster, createServer } from 'valkey-ts';
import { closing } from '../helpers/closing.js';
import { ROOT } from '../helpers/packed.js';
import { startCommand, temporaryFolder } from '../helpers/program.js';

const KEYS = ['a', 'b', 'c'];

/** Starts a program with a cluster, whose nodes each listen to the signals. */
async function start(t, more = '') {
  const config = { dir: temporaryFolder(t), save: '3600 1' };
  const code = `require(process.argv[1]).createCluster(${JSON.stringify({ config })}).then(async (cluster) => {
    for (const key of ${JSON.stringify(KEYS)}) await cluster.call('SET', key, 1);
    ${more};
    console.log('written');
  });`;
  const library = join(ROOT, 'dist/package/index.cjs');
  const program = startCommand(t, [process.execPath, '-e', code, library]);
  await program.says('written');
  const stored = async () => Object.keys(closing(t, await createCluster({ config })).dump()).sort();
  return { program, stored };
}

for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGUSR2']) {
  t.test(`${signal} saves, and still ends a program without a listener`, async (t) => {
    const { program, stored } = await start(t);
    program.process.kill(signal);
    await program.ended();
    t.equal(program.process.signalCode, signal);
    t.strictSame(await stored(), KEYS);
  });
}

t.test("the program's listener keeps its server, until a second signal", async (t) => {
  const { program, stored } = await start(
    t,
    `process.once('SIGINT', () => cluster.call('SET', 'late', 1).then(() => console.log('handled')))`,
  );
  program.process.kill('SIGINT');
  await program.says('handled');
  program.process.kill('SIGINT');
  await program.ended();
  t.equal(program.process.signalCode, 'SIGINT');
  t.strictSame(await stored(), [...KEYS, 'late']);
});

t.test('a library that acts only as the sole listener still ends the program', async (t) => {
  const { program } = await start(
    t,
    `process.on('SIGTERM', () => process.listenerCount('SIGTERM') === 1 && process.exit(7))`,
  );
  program.process.kill('SIGTERM');
  t.equal((await program.ended()).code, 7);
});

const SIGNAL_EXIT = `require(${JSON.stringify(createRequire(import.meta.url).resolve('signal-exit'))})`;
const RAISE = `process.kill(process.pid, 'SIGTERM'); process.exit(9)`;
const RAISERS = {
  'signal-exit': `${SIGNAL_EXIT}.onExit(() => {})`,
  'a listener that raises it again': `process.once('SIGTERM', () => { ${RAISE} })`,
  'one that has imported kill': `const { kill } = await import('node:process'); process.once('SIGTERM', () => { kill(process.pid); process.exit(9) })`,
  'one that has kept kill': `const { kill } = process; process.once('SIGTERM', () => { kill(process.pid, 15); process.exit(9) })`,
  'one that does so later': `process.once('SIGTERM', () => setImmediate(() => { ${RAISE} }))`,
};
for (const [name, code] of Object.entries(RAISERS)) {
  t.test(`a signal saves, and ends the program, beside ${name}`, async (t) => {
    const { program, stored } = await start(t, code);
    program.process.kill('SIGTERM');
    t.equal((await program.ended()).signal, 'SIGTERM');
    t.strictSame(await stored(), KEYS);
  });
}

t.test('a listener that is put first and called once gets to finish', async (t) => {
  const { program } = await start(
    t,
    `process.prependOnceListener('SIGTERM', () => setImmediate(() => process.exit(7)))`,
  );
  program.process.kill('SIGTERM');
  t.equal((await program.ended()).code, 7);
});

/** Runs a program that gets SIGTERM during its synchronous work. */
function interrupted(t, config, then) {
  const options = { config: { dir: temporaryFolder(t), ...config }, listen: false };
  const code = `require(process.argv[1]).createServer(${JSON.stringify(options)}).then(async (server) => {
    await server.call('SET', 'a', 1);
    child_process.execSync('kill ' + process.pid);
    ${then};
  });`;
  const library = join(ROOT, 'dist/package/index.cjs');
  const ended = startCommand(t, [process.execPath, '-e', code, library]).ended();
  return ended.then(async ({ signal, stdout }) => {
    const next = closing(t, await createServer(options));
    return { signal, stdout, data: next.dump() };
  });
}

const NEXT_STEPS = {
  'closes the server': [{ save: '3600 1' }, `await server.close(); console.log('continued')`],
  'closes it without a save': [
    { save: '3600 1' },
    `await server.call('SAVE'); await server.close({ save: false }); console.log('continued')`,
  ],
  'has nothing left to do': [{ save: '3600 1' }, ''],
  'has an AOF and never ends': [{ appendonly: true }, 'for (;;);'],
};
for (const [name, [config, then]] of Object.entries(NEXT_STEPS)) {
  t.test(`a signal during synchronous work ends a program that ${name}`, async (t) => {
    const wanted = { signal: 'SIGTERM', stdout: '', data: { a: '1' } };
    t.strictSame(await interrupted(t, config, then), wanted);
  });
}

t.test('outside a test, a client cannot crash a server that has a directory', async (t) => {
  const library = join(ROOT, 'dist/package/index.cjs');
  const outcome = async (config, more = '') => {
    const code = `${more}; require(process.argv[1]).createServer(${JSON.stringify({ config })}).then(async (server) => {
      await server.call('DEBUG', 'CRASH-AND-RECOVER').catch(({ message }) => console.log(message));
      process.exit();
    });`;
    return (await startCommand(t, ['env', '-i', process.execPath, '-e', code, library]).ended())
      .stdout;
  };
  const stored = () => ({ dir: temporaryFolder(t), save: '3600 1' });
  t.match(await outcome(stored()), 'DEBUG command not allowed');
  const dropIn = `require(${JSON.stringify(join(ROOT, 'dist/package/ioredis.cjs'))})`;
  t.match(await outcome(stored(), dropIn), 'DEBUG command not allowed');
  t.match(await outcome({}), 'closed');
  t.match(await outcome({ ...stored(), 'enable-debug-command': 'local' }), 'closed');
  t.match(await outcome(stored(), `process.env.JEST_WORKER_ID = '1'`), 'closed');
});
