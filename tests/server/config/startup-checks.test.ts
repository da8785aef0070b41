import t from 'tap';
import { Config } from '../../../server/config/config.js';
import {
  openFileLimit,
  reduceMaxClients,
  refuseTooManyClients,
  warnOfUnusedSettings,
} from '../../../server/config/startup-checks.js';
import { startServer } from '../../helpers/server.js';

function startLog() {
  const warnings: string[] = [];
  return { warnings, warning: (message: string) => void warnings.push(message) };
}

t.test('maxclients is lowered to fit the limit of open files', async (t) => {
  const [config, log] = [new Config(), startLog()];
  t.equal(reduceMaxClients(config, 1000, log), undefined);
  t.equal(config.values.maxclients, 968);
  t.strictSame(log.warnings, [
    'You requested maxclients of 10000 requiring at least 10032 max file descriptors.',
    'Current maximum open files is 1000. maxclients has been reduced to 968 to compensate for low ' +
      "ulimit. If you need higher maxclients increase 'ulimit -n'.",
  ]);
});

t.test('CONFIG SET maxclients is refused above the limit of open files', async (t) => {
  const config = new Config();
  refuseTooManyClients(config, () => 20_000);
  t.equal(
    config.set([['maxclients', '19969']])?.message,
    "ERR CONFIG SET failed (possibly related to argument 'maxclients') - The operating system is " +
      'not able to handle the specified number of clients, try with 19968',
  );
  t.equal(config.set([['maxclients', '19968']]), undefined);
  t.equal(config.set([['maxclients', '4294967295']]), undefined);
});

t.test('the server does not start if the limit allows no client', async (t) => {
  t.equal(
    reduceMaxClients(new Config(), 20, startLog()),
    "Your current 'ulimit -n' of 20 is not enough for the server to start. " +
      'Please increase your open file limit to at least 10032. Exiting.',
  );
});

t.test('the limit of open files is a number', async (t) => {
  t.ok(openFileLimit() > 32);
});

t.test('parameters without effect are logged as a warning when they are set', async (t) => {
  const [config, log] = [new Config(), startLog()];
  config.load('use-exit-on-panic', ['yes']);
  config.load('timeout', ['5']);
  config.load('save', ['']);
  warnOfUnusedSettings(config, log);
  t.strictSame(log.warnings, [
    "The parameter 'use-exit-on-panic' is set, but nothing in this server depends on it yet.",
  ]);
});

t.test('so are those of a module', async (t) => {
  const { server } = await startServer(t, {
    modules: ['search'],
    config: { 'search.reader-threads': 8, 'search.max-indexes': 5 },
  });
  const log = startLog();
  warnOfUnusedSettings(server.engine.context.config, log);
  t.strictSame(log.warnings, [
    "The parameter 'search.reader-threads' is set, but nothing in this server depends on it yet.",
  ]);
});

t.test('I/O threads get their descriptors before the clients do', async (t) => {
  const config = new Config();
  config.load('io-threads', ['5']);
  reduceMaxClients(config, 1000, startLog());
  t.equal(config.values.maxclients, 1000 - 32 - 4 * 10);
  refuseTooManyClients(config, () => 1000);
  t.match(config.set([['maxclients', '929']])?.message, /try with 928$/);
});
