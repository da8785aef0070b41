/** The one file of the quick tier that packs the package and starts the program. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { pack, projectWith, ROOT, run } from '../helpers/packed.js';
import { needsPosix } from '../helpers/platform.js';
import { freePort } from '../helpers/ports.js';

t.test(
  'The package has a library, modules, a cluster, and a program that replicates and restarts',
  needsPosix('unprivileged symbolic links'),
  async (t) => {
    const project = projectWith(t, pack(t));
    copyFileSync(join(ROOT, 'tests/fixtures/smoke.mjs'), join(project, 'smoke.mjs'));
    const ports = [`${await freePort()}`, `${await freePort()}`];
    const output = run(project, process.execPath, 'smoke.mjs', ...ports);
    const line = output.split('\n').find((one) => one.startsWith('{"platform"'));
    if (line === undefined) throw new Error(`The smoke test did not finish:\n${output}`);
    const list = ['first', 'second'];
    t.strictSame(JSON.parse(line), {
      platform: process.platform,
      scripts: [42, 42],
      json: '["road"]',
      bloom: 1,
      search: [1, 'bike'],
      cluster: [1, 1],
      exitCodes: [0, 0],
      aof: ['appendonly.aof.2.base.rdb', 'appendonly.aof.2.incr.aof', 'appendonly.aof.manifest'],
      restarts: [list, list],
    });
  },
);
