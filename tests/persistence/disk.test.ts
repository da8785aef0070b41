/** The system's disk, with the answers that the manual pages allow and a local Linux file system never gives. */
import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readWholeFile, writeWhole } from '../../persistence/disk.js';
import { SystemDisk } from '../../persistence/system-disk.js';

const failure = (code: string) => Object.assign(new Error(code), { code });

/** Replaces a function of `fs` while `work` runs. The replacement gets the original as its first argument. */
async function patched(name, replacement, work) {
  const original = fs[name];
  fs[name] = (...args) => replacement(original, ...args);
  try {
    return await work();
  } finally {
    fs[name] = original;
  }
}

const failing = (code: string) => () => {
  throw failure(code);
};

function fileWith(t: Test, text: string): string {
  return join(t.testdir({ file: text }), 'file');
}

t.test('a folder that cannot be synced is no error; a failing disk is', async (t) => {
  const folder = t.testdir();
  const disk = new SystemDisk('linux');
  const outcomes = (code: string) =>
    Promise.allSettled([
      patched('fsyncSync', failing(code), () => disk.syncFolder(folder)),
      patched(
        'fsync',
        (_, _folder, done) => done(failure(code)),
        () => disk.syncFolderAsync(folder),
      ),
    ]).then((results) => results.map(({ status }) => status));
  for (const code of ['EINVAL', 'EBADF', 'ENOTSUP', 'ENOSYS']) {
    t.strictSame(await outcomes(code), ['fulfilled', 'fulfilled'], code);
  }
  for (const code of ['EIO', 'ENOSPC'])
    t.strictSame(await outcomes(code), ['rejected', 'rejected'], code);
  await t.resolves(patched('openSync', failing('EACCES'), () => disk.syncFolder(folder)));
  t.throws(() => disk.syncFolder(join(folder, 'missing')), { code: 'ENOENT' });
  const windows = new SystemDisk('win32');
  await t.resolves(patched('fsyncSync', failing('EPERM'), () => windows.syncFolder(folder)));
});

t.test('appending goes on at the end after a truncation, also without O_APPEND', async (t) => {
  for (const platform of ['linux', 'win32'] as const) {
    const path = fileWith(t, 'one ');
    const file = new SystemDisk(platform).open(path, 'a');
    writeWhole(file, Buffer.from('two torn'));
    file.truncate(8);
    await file.writeAsync(Buffer.from('three'), 0, 5);
    file.close();
    t.equal(fs.readFileSync(path, 'latin1'), 'one two three', platform);
  }
});

t.test('a write that takes no byte fails instead of being retried forever', async (t) => {
  const file = new SystemDisk().open(fileWith(t, ''), 'w');
  const write = () => writeWhole(file, Buffer.from('x'));
  await t.rejects(
    patched('writeSync', () => 0, write),
    { code: 'ENOSPC' },
  );
  file.close();
});

t.test('a file is removed even when no descriptor is free', async (t) => {
  const path = fileWith(t, 'old');
  await patched('openSync', failing('EMFILE'), () => new SystemDisk().remove(path));
  t.notOk(fs.existsSync(path));
});

t.test('reads go on after a short read and after EINTR', async (t) => {
  const text = 'abcdefghij'.repeat(7000);
  const path = fileWith(t, text);
  const disk = new SystemDisk();
  let calls = 0;
  const grudging = (read, descriptor, bytes, start, length, position) => {
    if (calls++ % 2 === 0) throw failure('EINTR');
    return read(descriptor, bytes, start, Math.min(length, 999), position);
  };
  t.equal(String(await patched('readSync', grudging, () => readWholeFile(disk, path))), text);
  const file = disk.open(path, 'r');
  const bytes = Buffer.alloc(5000);
  const read = () => file.read(bytes, 1, 4999, text.length - 3000);
  t.equal(await patched('readSync', grudging, read), 3000);
  t.equal(bytes.toString('latin1', 1, 3001), text.slice(-3000));
  file.close();
});

t.test('on Windows, a rename waits for a program that has the file open', async (t) => {
  const outcomes = [];
  for (const [platform, code] of [
    ['win32', 'EPERM'],
    ['win32', 'ENOSPC'],
    ['linux', 'EPERM'],
  ] as const) {
    const [disk, path] = [new SystemDisk(platform), fileWith(t, 'x')];
    let failures = 2;
    const held = (original, ...args) => (failures-- > 0 ? failing(code)() : original(...args));
    const attempt = (name, work) =>
      patched(name, held, work).then(
        () => 'done',
        ({ code }) => code,
      );
    outcomes.push(await attempt('renameSync', () => disk.rename(path, `${path}2`)));
    failures = 2;
    outcomes.push(await attempt('rename', () => disk.renameAsync(`${path}2`, path)));
  }
  t.strictSame(outcomes, ['done', 'done', 'ENOSPC', 'ENOSPC', 'EPERM', 'EPERM']);
});
