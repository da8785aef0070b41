import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ROOT } from '../helpers/packed.js';
import { read } from './pages.js';

/** The server sets these for its own child processes and scripts, so the manual omits them. */
const INTERNAL = [
  'VALKEY_TS_CHARACTER_',
  'VALKEY_TS_CHILD',
  'VALKEY_TS_CONFIG_OPTIONS',
  'VALKEY_TS_NODES',
  'VALKEY_TS_SHARD',
  'VALKEY_TS_TRIED_NODES',
  'VALKEY_TS_UP_LOG',
];

const variablesIn = (text) => [...new Set(text.match(/\bVALKEY_TS_\w+/g))].sort();

t.test('docs/running.md lists the environment variables that the server reads', async (t) => {
  const files = ['cli', 'in-process', 'project', 'redirect', 'runtime', 'server', 'testkit']
    .flatMap((top) =>
      readdirSync(join(ROOT, top), { recursive: true }).map((one) => join(top, one)),
    )
    .filter((file) => file.endsWith('.ts'));
  const table = read('docs/running.md')
    .match(/^\| `VALKEY_TS_.*/gm)
    .join();
  t.strictSame(
    [...variablesIn(table), ...INTERNAL].sort(),
    variablesIn(files.map((file) => read(file)).join()),
  );
});
