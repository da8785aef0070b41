/** Only its owner may read a new data file, and a replaced one keeps its mode. */
import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from '../../../in-process/index.js';
import { closing } from '../../helpers/closing.js';
import { needsPosix } from '../../helpers/platform.js';
import { temporaryFolder } from '../../helpers/program.js';
import { until, untilReply } from '../../helpers/until.js';

const CHOSEN = { 'dump.rdb': 0o640, 'base.rdb': 0o644, 'incr.aof': 0o660, 'aof.manifest': 0o664 };

t.test('files have their modes after each kind of write', needsPosix('modes'), async (t) => {
  const dir = temporaryFolder(t);
  const paths = () =>
    readdirSync(dir, { recursive: true })
      .filter((name) => /\.(rdb|aof|manifest)$/.test(name))
      .map((name) => join(dir, name));
  const kindOf = (path) => Object.keys(CHOSEN).find((kind) => path.endsWith(kind));
  const modes = () => Object.fromEntries(paths().map((p) => [kindOf(p), statSync(p).mode & 0o777]));
  const config = { dir, appendonly: true, save: '3600 1' };
  const server = closing(t, await createServer({ config, onWarning() {} }));
  const after = async (...lines) => {
    for (const line of lines) await server.call(...line.split(' '));
    await until(
      async () => !/(progress|scheduled):1/.test(await server.call('INFO', 'persistence')),
    );
    return modes();
  };
  t.strictSame(Object.values(await after('SET a 1', 'SAVE')), [0o600, 0o600, 0o600, 0o600]);
  for (const path of paths()) chmodSync(path, CHOSEN[kindOf(path)]);
  for (const line of ['SAVE', 'BGSAVE', 'BGREWRITEAOF'])
    t.strictSame(await after(line), CHOSEN, line);
  t.strictSame(await after('CONFIG SET appendonly no', 'CONFIG SET appendonly yes'), CHOSEN);
  const primary = closing(t, await createServer({ config: { 'repl-diskless-sync-delay': 0 } }));
  await server.call('REPLICAOF', '127.0.0.1', primary.port);
  await untilReply(() => server.call('INFO', 'replication'), /link_status:up/);
  t.strictSame(await after(), CHOSEN, 'the file of a full sync becomes the base');
});
