import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ROOT } from '../helpers/packed.js';
import { read } from './pages.js';

const variablesIn = (text) => [...new Set(text.match(/\bVALKEY_TS_\w+/g))].sort();

t.test('docs/running.md lists the environment variables that the server reads', async (t) => {
  const files = readdirSync(join(ROOT, 'server'), { recursive: true }).filter((file) =>
    file.endsWith('.ts'),
  );
  const table = read('docs/running.md')
    .match(/^\| `VALKEY_TS_.*/gm)
    .join();
  t.strictSame(variablesIn(table), variablesIn(files.map((file) => read(`server/${file}`)).join()));
});
