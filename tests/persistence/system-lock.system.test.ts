/** The lock of data files, between connections of one process and between processes. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { isLocked, takeLock } from '../../persistence/system-lock.js';
import { startCommand, temporaryFolder } from '../helpers/program.js';

const MODULE = new URL('../../persistence/system-lock.js', import.meta.url).href;
const nodeWith = (directory, code) => [
  '--input-type=module',
  '-e',
  `import { isLocked, takeLock } from '${MODULE}'; const directory = process.argv[1]; ${code}`,
  directory,
];
const isLockedForOthers = (directory) =>
  spawnSync(process.execPath, nodeWith(directory, `process.exit(+isLocked(directory, 'a'))`))
    .status === 1;

for (const name of ['a', 'a name/with * \xff', 'x'.repeat(255)]) {
  t.test(`a lock holds until it is released, and leaves no file: ${name.length}`, async (t) => {
    const directory = temporaryFolder(t);
    const lock = takeLock(directory, name);
    t.equal(takeLock(directory, name), null);
    t.equal(isLocked(directory, name), true);
    t.equal(isLocked(directory, `${name}b`), false);
    lock.release();
    t.equal(isLocked(directory, name), false);
    t.strictSame(readdirSync(directory), []);
  });
}

t.test('a directory may have a path of 400 bytes', async (t) => {
  const parent = join(realpathSync(temporaryFolder(t)), 'x'.repeat(200), 'x');
  const directory = parent.padEnd(400, 'x');
  const deeper = join(directory, 'x'.repeat(100));
  mkdirSync(deeper, { recursive: true });
  takeLock(directory, 'a'.repeat(80)).release();
  t.throws(() => takeLock(deeper, 'a'), /too long for a lock/);
  t.strictSame(readdirSync(deeper), []);
});

t.test('the lock of a process that is killed is free', async (t) => {
  const directory = temporaryFolder(t);
  const code = `globalThis.lock = takeLock(directory, 'a'); console.log('held'); setInterval(() => {}, 1000)`;
  const holder = startCommand(t, [process.execPath, ...nodeWith(directory, code)]);
  await holder.says('held');
  t.equal(takeLock(directory, 'a'), null);
  holder.process.kill('SIGKILL');
  await holder.ended();
  takeLock(directory, 'a').release();
  t.strictSame(readdirSync(directory), []);
});

t.test('a lock survives tests of it, and returns after its file was read', async (t) => {
  const directory = temporaryFolder(t);
  const lock = takeLock(directory, 'a');
  t.teardown(lock.release);
  t.equal(takeLock(directory, 'a'), null);
  t.equal(isLockedForOthers(directory), true);
  const path = join(directory, readdirSync(directory)[0]);
  t.equal(readFileSync(path).length, 0);
  t.equal(lock.renew(), true);
  t.equal(isLockedForOthers(directory), true);
  rmSync(path);
  t.equal(lock.renew(), false);
});

t.test('processes that compete for a lock never hold it together', async (t) => {
  const directory = temporaryFolder(t);
  const code = `import fs from 'node:fs';
    for (let held = 0; held < 100; ) {
      const lock = takeLock(directory, 'a');
      if (lock === null) continue;
      fs.mkdirSync(directory + '/inside');
      if (!lock.renew()) throw new Error('lost');
      fs.rmdirSync(directory + '/inside');
      lock.release();
      held++;
    }`;
  const compete = () => promisify(execFile)(process.execPath, nodeWith(directory, code));
  await Promise.all([compete(), compete(), compete()]);
  t.strictSame(readdirSync(directory), []);
});
