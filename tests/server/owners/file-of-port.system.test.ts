/** The choice between `dump.rdb` and `dump-PORT.rdb`, on a disk that fails. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ManualClock } from '../../../runtime/clock.js';
import { CommandTable } from '../../../server/command-table/table.js';
import { COMMANDS } from '../../../server/commands/index.js';
import { Config } from '../../../server/config/config.js';
import { Server } from '../../../server/server.js';
import { findFileOfPort } from '../../../server/startup/data-files.js';
import { WatchedFileSystem } from '../../helpers/file-system.js';

t.test('an I/O error does not pass for a missing file of the port', async (t) => {
  const files = new WatchedFileSystem();
  t.teardown(() => files.close());
  writeFileSync(join(files.root, 'dump-6379.rdb'), 'REDIS');
  const config = new Config(files.root);
  const log = { debug() {}, verbose() {}, notice() {}, warning() {} };
  const commands = new CommandTable(COMMANDS);
  const server = new Server({ config, clock: new ManualClock(), log, commands });
  t.teardown(() => server.close());
  files.before = (_call, path) => (path === 'dump-6379.rdb' ? 'EIO' : undefined);
  t.throws(() => findFileOfPort(server, false), /dump-6379\.rdb: Input\/output error/);
  files.before = () => undefined;
  findFileOfPort(server, false);
  t.equal(config.values.dbfilename, 'dump-6379.rdb');
});
