import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { anchorDir } from '../../project/data-directory.js';
import { temporaryFolder } from '../helpers/program.js';

for (const { name, settings = {}, argumentNames = [], isData = true } of [
  { name: 'dump.rdb' },
  { name: 'appendonlydir' },
  { name: 'node-0' },
  { name: 'store', settings: { DBFILENAME: 'store' } },
  { name: 'journal', argumentNames: ['journal'] },
  { name: 'README', isData: false },
]) {
  t.test(`${name} in the working directory is ${isData ? '' : 'not '}data`, async (t) => {
    const [here, project] = [temporaryFolder(t), temporaryFolder(t)];
    writeFileSync(join(here, name), '');
    t.capture(process, 'cwd', () => here);
    const config = { dir: '.', ...settings };
    const warning = anchorDir(config, join(project, 'valkey-ts.config.json'), argumentNames);
    t.equal(config.dir, isData ? here : project);
    t.equal(warning !== undefined, isData);
  });
}
