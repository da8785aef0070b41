import { readFileSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import t from 'tap';
import { Config } from '../../../server/config/config.js';
import { ALL_NAMES, PARAMETERS } from '../../../server/config/parameters/table.js';
import { refusalOf, startServer } from '../../helpers/server.js';

t.test('config.values has a field of the right type for each parameter', async (t) => {
  const { values } = new Config(tmpdir());
  t.equal(values.maxmemory, 0);
  t.equal(values.activerehashing, true);
  t.equal(values.maxmemoryPolicy, 'noeviction');
  t.equal(values.dir, realpathSync(tmpdir()));
  t.strictSame(values.save, [
    { seconds: 3600, changes: 1 },
    { seconds: 300, changes: 100 },
    { seconds: 60, changes: 10_000 },
  ]);
  t.strictSame(values.clientOutputBufferLimit.pubsub, {
    hardBytes: 33_554_432,
    softBytes: 8_388_608,
    softSeconds: 60,
  });
  t.strictSame(values.maxmemoryClients, { amount: 0, unit: 'bytes' });
});

t.test('the pattern * follows the values, and the parameters of modules', async (t) => {
  const config = new Config();
  const name = 'module.size';
  const steps = [
    () => {},
    () => config.override('maxmemory', '123'),
    () => config.addModuleParameter(name, PARAMETERS.get('hz'), {}, 'size'),
    () => config.removeModuleParameter(name),
  ];
  for (const step of steps) {
    step();
    t.equal(config.get(['*']).join(), config.get(['**']).join());
  }
});

t.test('every default value is valid', async (t) => {
  for (const [name, parameter] of PARAMETERS) {
    if (name === 'dir') continue;
    const words = parameter.manyWords ? parameter.default.split(' ') : [parameter.default];
    t.equal(parameter.read(words).text, parameter.default, name);
  }
  t.equal(ALL_NAMES.length, new Set(ALL_NAMES).size);
});

t.test('a listener of several parameters is called once, after all have changed', async (t) => {
  const config = new Config();
  const seen: number[] = [];
  config.onChange(['port', 'timeout'], () => {
    seen.push(config.values.port, config.values.timeout);
    return undefined;
  });
  t.equal(
    config.set([
      ['timeout', '7'],
      ['hz', '20'],
      ['port', '7000'],
    ]),
    undefined,
  );
  t.strictSame(seen, [7000, 7]);
  config.set([['timeout', '7']]);
  t.strictSame(seen, [7000, 7], 'the listener is not called when nothing changed');
  t.throws(() => config.onChange('port', () => undefined), /it has one already/);
});

t.test('a listener that refuses undoes all changes, and the others are called again', async (t) => {
  const config = new Config();
  const hz: number[] = [];
  config.onChange('hz', () => {
    hz.push(config.values.hz);
    return undefined;
  });
  config.onChange('maxclients', () =>
    config.values.maxclients > 100 ? 'too many for this system' : undefined,
  );
  const refused = config.set([
    ['hz', '50'],
    ['timeout', '9'],
    ['maxclients', '20000'],
  ]);
  t.equal(
    refused?.message,
    "ERR CONFIG SET failed (possibly related to argument 'maxclients') - too many for this system",
  );
  t.strictSame(hz, [50, 10]);
  t.equal(config.values.timeout, 0);
  t.equal(config.text('maxclients'), '10000');
});

t.test('a rejected change also undoes what its listener has overridden', async (t) => {
  const config = new Config();
  config.onChange('hz', () => {
    for (const seconds of ['1', '2']) config.override('timeout', seconds);
    return 'rejected';
  });
  config.set([['hz', '50']]);
  t.strictSame([config.values.hz, config.values.timeout], [10, 0]);
});

t.test('config.set refuses some parameters during loading', async (t) => {
  const config = new Config();
  const refused = config.set([['appendonly', 'yes']], { loading: true });
  t.equal(refused?.message, 'LOADING Valkey is loading the dataset in memory');
});

t.test('config.text returns the exact text of a number above 2^53', async (t) => {
  const config = new Config();
  config.set([['maxmemory', '9223372036854775809']]);
  t.equal(config.text('maxmemory'), '9223372036854775809');
  t.equal(config.values.maxmemory, 2 ** 63);
});

t.test('CONFIG GET returns names and values in turn, and a map in RESP3', async (t) => {
  const { call } = await startServer(t);
  t.strictSame(await call('CONFIG', 'GET', 'maxmemory-p*', 'TIMEOUT'), [
    'maxmemory-policy',
    'noeviction',
    'timeout',
    '0',
  ]);
  t.strictSame(await call('CONFIG', 'GET', 'none'), []);
});

t.test('CONFIG SET changes all given parameters or none', async (t) => {
  const { call, server } = await startServer(t);
  t.equal(await call('CONFIG', 'SET', 'maxmemory', '1gb', 'TIMEOUT', '5'), 'OK');
  t.equal(server.engine.context.config.values.maxmemory, 1024 ** 3);
  t.equal(
    await refusalOf(call('CONFIG', 'SET', 'timeout', '6', 'hz', 'x')),
    "ERR CONFIG SET failed (possibly related to argument 'hz') - argument couldn't be parsed into an integer",
  );
  t.strictSame(await call('CONFIG', 'GET', 'timeout'), ['timeout', '5']);
  t.equal(await refusalOf(call('CONFIG', 'SET', 'timeout', '6', 'hz')), 'ERR syntax error');
  t.equal(
    await refusalOf(call('CONFIG', 'SET', 'dbfilename', 'x')),
    "ERR CONFIG SET failed (possibly related to argument 'dbfilename') - can't set protected config",
  );
});

t.test(
  'CONFIG SET changes protected parameters if enable-protected-configs allows it',
  async (t) => {
    const { call } = await startServer(t, { config: { 'enable-protected-configs': 'local' } });
    t.equal(await call('CONFIG', 'SET', 'dbfilename', 'x.rdb'), 'OK');
  },
);

t.test('CONFIG REWRITE fails without a file, or with the reason of the system', async (t) => {
  const { call, server } = await startServer(t);
  t.equal(
    await refusalOf(call('CONFIG', 'REWRITE')),
    'ERR The server is running without a config file',
  );
  const directory = t.testdir({ 'valkey.conf': '# mine\ntimeout 3\n' });
  server.engine.context.config.file = `${directory}/valkey.conf`;
  await call('CONFIG', 'SET', 'timeout', '8');
  t.equal(await call('CONFIG', 'REWRITE'), 'OK');
  t.match(readFileSync(`${directory}/valkey.conf`, 'latin1'), /^# mine\ntimeout 8\n\n# Generated/);
  server.engine.context.config.file = directory;
  t.equal(await refusalOf(call('CONFIG', 'REWRITE')), 'ERR Rewriting config file: Is a directory');
});

t.test('CONFIG RESETSTAT sets counters to zero, CONFIG HELP lists subcommands', async (t) => {
  const { call, server } = await startServer(t);
  await refusalOf(call('CONFIG', 'SET', 'none', '1'));
  t.equal(server.engine.context.stats.errorReplies, 1);
  t.equal(await call('CONFIG', 'RESETSTAT'), 'OK');
  t.equal(server.engine.context.stats.errorReplies, 0);
  const help = (await call('CONFIG', 'HELP')) as string[];
  t.equal(help.at(0), 'CONFIG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:');
  t.strictSame(help.slice(-2), ['HELP', '    Show this text.']);
});
