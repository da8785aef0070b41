import t from 'tap';
import { BulkReader } from '../../replication/bulk-reader.js';

t.test('a transfer may arrive in chunks of any size', async (t) => {
  const eofMark = 'ab'.repeat(20);
  const file = `${eofMark.slice(0, -1)} and the rest`;
  for (const header of [
    { size: -1, eofMark },
    { size: file.length, eofMark: '' },
  ]) {
    const bytes = Buffer.from(file + (header.eofMark || 'stream'));
    for (let step = 1; step <= bytes.length; step++) {
      const parts = [];
      const reader = new BulkReader(header, (part) => parts.push(part));
      let [at, rest] = [0, null];
      for (; rest === null && at < bytes.length; at += step)
        rest = reader.take(bytes.subarray(at, at + step));
      t.strictSame(
        [parts.join(''), `${rest}${bytes.subarray(at)}`],
        [file, header.eofMark ? '' : 'stream'],
      );
    }
  }
});
