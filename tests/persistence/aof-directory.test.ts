/** Servers with different values of `appendfilename` may share an AOF directory. */
import { readdirSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { AofDirectory } from '../../persistence/aof/directory.js';
import { AofDraft } from '../../persistence/aof/draft.js';
import { AofManifest } from '../../persistence/aof/manifest.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { temporaryFolder } from '../helpers/program.js';

function setUp(t) {
  const directory = temporaryFolder(t);
  const [one, two] = ['one.aof', 'two.aof'].map(
    (prefix) => new AofDirectory(new SystemDisk(), { directory, folder: 'aof', prefix }),
  );
  one.make(false);
  return [one, two];
}

const manifestOf = ({ names }) => `file ${names.prefix}.1.incr.aof seq 1 type i\n`;

t.test('each server adopts the manifest that it has staged', async (t) => {
  const directories = setUp(t);
  const drafts = directories.map((directory) => new AofDraft(directory, 1));
  for (const draft of drafts) draft.stageNow(AofManifest.parse(manifestOf(draft.directory)));
  for (const draft of drafts) {
    draft.adopt();
    t.equal(draft.directory.readManifest().toString(), manifestOf(draft.directory));
  }
});

t.test('a cleanup deletes its own staged manifests and those of 0.8.0 only', async (t) => {
  const [one, two] = setUp(t);
  for (const name of [one.stagedName(1), two.stagedName(1), 'temp-next-3.manifest'])
    writeFileSync(one.pathOf(name), '');
  t.equal(one.removeUnfinished(), true);
  t.strictSame(readdirSync(one.path), [two.stagedName(1)]);
});
