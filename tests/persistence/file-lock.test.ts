import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import t from 'tap';
import { FileLock } from '../../persistence/file-lock.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { notUnderWine } from '../helpers/platform.js';
import { temporaryFolder } from '../helpers/program.js';

t.test(
  'a lock holds although /proc does not show its holder',
  notUnderWine('exclusive named pipes'),
  async (t) => {
    const [directory, first, second] = [
      temporaryFolder(t),
      new FileLock(new SystemDisk()),
      new FileLock(new SystemDisk()),
    ];
    t.equal(first.take(directory, 'files'), null);
    const { restore } = t.capture(fs, 'readFileSync', () => '');
    syncBuiltinESMExports();
    const holder = second.take(directory, 'files');
    restore();
    syncBuiltinESMExports();
    t.equal(holder, 'another process');
    first.release();
    t.equal(second.take(directory, 'files'), null);
    second.release();
  },
);
