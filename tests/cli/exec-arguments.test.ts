import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { listenPlanFor } from '../../cli/exec/listen-plan.js';
import { splitArguments } from '../../cli/exec/split-arguments.js';
import { planOf } from '../../in-process/plan.js';
import { addressKey, readAddress } from '../../redirect/address.js';
import { temporaryFolder } from '../helpers/program.js';

t.test('the command is found with and without the separator', async (t) => {
  const file = join(temporaryFolder(t), 'settings');
  writeFileSync(file, '');
  const unambiguous = [
    [],
    [file],
    ['missing.conf', '--bundle'],
    ['--listen', '--strict'],
    ['--emulate', 'redis@7.0', '--shards', '3'],
    ['--requirepass', '--a=b'],
    ['--save'],
    ['--save', ''],
    ['--save', '60', '1'],
  ];
  const lists = [
    ['--bind', '127.0.0.1', '-::1'],
    ['--rename-command', 'keys', 'k'],
    ['--replicaof', 'no one'],
    ['--user', 'app', 'on', '>pw', '~*', '+@all'],
    ['--loadmodule', 'json'],
    ['--maxmemory 1gb'],
  ];
  const check = (options, command) => {
    for (const separator of [[], ['--']])
      t.strictSame(splitArguments([...options, ...separator, ...command]), { options, command });
  };
  for (const options of [...unambiguous, ...lists]) check(options, [process.execPath, '--port=1']);
  for (const options of unambiguous) check(options, ['npm', 'test', '--', '--watch']);
});

t.test('a value may follow an equals sign', async (t) => {
  t.strictSame(
    splitArguments(['--requirepass=a=b', '--save=', '--json.max-path-limit=7', 'jest']),
    {
      options: ['--requirepass', 'a=b', '--save', '', '--json.max-path-limit', '7'],
      command: ['jest'],
    },
  );
  for (const args of [['--listen=no'], ['--listen', 'yes']])
    t.throws(() => splitArguments([...args, '--', 'jest']), /--listen takes no value/);
});

t.test('nodes take the listed ports, and other hosts get no socket', async (t) => {
  const usual = {
    addresses: [{ ...readAddress('localhost'), source: 'default' }, readAddress('localhost:5')],
    hasUsualAddresses: true,
  };
  const listed = {
    addresses: ['cache:1', 'localhost:3', '127.0.0.1:3', '[::1]:2', '/s'].map(readAddress),
  };
  const sentinel = { addresses: [readAddress('localhost:9')] };
  const cases = [
    [usual, {}, [6379], '6379 5'],
    [usual, { port: 7 }, [7], '7 5'],
    [usual, { port: 7, shards: 2 }, [7, 8], '7 8 5'],
    [{ ...usual, sentinel }, { replicas: 1 }, [6379], '6379 5 9'],
    [listed, { config: { unixsocket: '/u' } }, [3], '/u 3 2 /s'],
    [listed, { config: { 'tls-port': 3 } }, [2], '2 3 /s'],
    [listed, { port: 7, shards: 3 }, [3, 2], '3 2 7 /s'],
    [{ ...listed, sentinel }, { replicas: 1 }, [3, 2], '3 2 /s 9'],
  ];
  for (const [described, options, ...expected] of cases) {
    const { nodePorts, sockets } = listenPlanFor(
      { described, options, plan: planOf(options) },
      true,
      [],
    );
    t.strictSame(
      [nodePorts, sockets.map(addressKey).join(' ').replaceAll('localhost:', '')],
      expected,
    );
  }
});
