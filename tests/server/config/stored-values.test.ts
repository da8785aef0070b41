/** Each value that a parameter accepts survives the formats that store it. Processes are in stored-values.system.test.ts. */
import { join } from 'node:path';
import t from 'tap';
import { readNodesConf, writeNodesConf } from '../../../cluster/format/nodes-conf.js';
import { isPlainText } from '../../../cluster/format/texts.js';
import { AofManifest } from '../../../persistence/aof/manifest.js';
import { Config } from '../../../server/config/config.js';
import { loadConfiguration } from '../../../server/config/file.js';
import { InvalidSetting } from '../../../server/config/parameters/parameter.js';
import { PARAMETERS } from '../../../server/config/parameters/table.js';
import { rewrittenText } from '../../../server/config/rewrite.js';
import { AWKWARD_TEXTS } from '../../helpers/awkward-texts.js';
import { readFixture } from '../../helpers/cluster-fixtures.js';
import { slowTest } from '../../helpers/slow.js';

const TEXTS = [...AWKWARD_TEXTS, '', ' ', 'a\0b', '\xff', '\xa0', 'fe80::1%lo', '4294967295'];
/** The words of a line. Some parameters take several, or only certain ones in some positions. */
const FORMS = [
  (text) => [text],
  (text) => ['::1', text],
  (text) => [text, '1'],
  (text) => ['1', text],
];

slowTest('CONFIG REWRITE writes each accepted value so that it is read back', async (t) => {
  const directory = t.testdir();
  const path = join(directory, 'valkey.conf');
  let accepted = 0;
  for (const words of TEXTS.flatMap((text) => FORMS.map((form) => form(text)))) {
    const [config, again] = [new Config(directory), new Config(directory)];
    for (const [name, { facts, manyWords }] of PARAMETERS) {
      if ((words.length > 1 && !manyWords) || /bool|enum/.test(facts?.type)) continue;
      try {
        config.load(name, words);
        accepted++;
      } catch (error) {
        if (!(error instanceof InvalidSetting)) throw error;
      }
    }
    // Loading would open the log.
    const texts = new Map([[path, `${rewrittenText('', config)}logfile ""\n`]]);
    config.load('logfile', ['']);
    loadConfiguration(again, [path], { version: '', readStdin: () => '', texts });
    const changed = config.names.filter((name) => again.text(name) !== config.text(name));
    t.strictSame(changed, [], JSON.stringify(words));
  }
  t.ok(accepted > 40 * TEXTS.length);
});

t.test(
  'a manifest keeps each file name, and reads the unquoted apostrophes of 0.8.0',
  async (t) => {
    for (const prefix of TEXTS) {
      const manifest = new AofManifest();
      manifest.addBase(prefix, 'rdb');
      t.strictSame(AofManifest.parse(`${manifest}`).files, manifest.files, prefix);
    }
    const nameIn = (word: string) => AofManifest.parse(`file ${word} seq 1 type b\n`).base.name;
    for (const name of ["a'b.1.base.rdb", "a'b'c.1.base.rdb", "'a'.1.base.rdb"])
      t.equal(nameIn(name), name);
    t.equal(nameIn("'a.1.base.rdb'"), 'a.1.base.rdb');
  },
);

t.test(
  'nodes.conf is read even if Valkey or 0.8.0 has written a zone that breaks its line',
  async (t) => {
    const file = readFixture('failed-a.nodes.conf');
    t.matchStrict(file, /,availability-zone=zone-1,/);
    for (const zone of TEXTS.filter((text) => !isPlainText(text))) {
      const state = readNodesConf(
        file.replace('zone-1', () => zone),
        false,
      );
      t.equal(writeNodesConf(state), file.replace(',availability-zone=zone-1', ''), zone);
    }
  },
);

t.test('a file name with a NUL byte, which no startup could open, is rejected', async (t) => {
  for (const name of ['appenddirname', 'appendfilename', 'dbfilename']) {
    t.throws(() => new Config().override(name, 'a\0b'), {
      message: `${name} can't contain a NUL byte`,
    });
  }
});
