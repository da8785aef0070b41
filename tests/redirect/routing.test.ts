import { resolve } from 'node:path';
import t from 'tap';
import { destinationOf, MEMORY_ORDER, SOCKET_ORDER } from '../../redirect/address-table.js';
import { preloadFlag, runNamedIn, withPreload } from '../../redirect/node-options.js';
import { isAllowed, isolationOf } from '../../redirect/routing.js';

t.test('a guarded address goes to the nearest server, and not to the network', async (t) => {
  const kinds = ['guard', 'route', 'vacated', 'claim', 'preset', 'port', 'listener'];
  const decided = (order) => {
    const rows = kinds.map((kind) => ({ kind }));
    const winners = [];
    for (let row = destinationOf(rows, order); row; row = destinationOf(rows, order))
      winners.push(rows.splice(rows.indexOf(row), 1)[0].kind);
    return winners;
  };
  t.strictSame(decided(SOCKET_ORDER), ['claim', 'listener', 'preset', 'route', 'guard']);
  t.strictSame(decided(MEMORY_ORDER), ['claim', 'port', 'preset', 'vacated']);
  const [earlier, later] = [{ kind: 'claim' }, { kind: 'claim', isFinished: true }];
  const listener = { kind: 'listener' };
  t.equal(destinationOf([earlier, later], SOCKET_ORDER), later);
  t.equal(destinationOf([later, listener], SOCKET_ORDER), listener);
  t.equal(destinationOf([earlier, later, listener], SOCKET_ORDER), earlier);
});

t.test(
  'a request may use the network only to an allowed address, or to the run itself',
  async (t) => {
    const cases = {
      'no setting': [{}, false],
      'an allowed address': [{ allow: ['cache:7'] }, true],
      'an allowed host': [{ allow: ['cache:*'] }, true],
      'an allowed alias': [{ allow: ['10.0.0.1:7'] }, true],
      'another port or host': [{ allow: ['cache:8', 'other:*'] }, false],
      'an own listener': [{ own: ['cache:7'] }, true],
    };
    for (const [name, [given, expected]] of Object.entries(cases)) {
      const rules = { allow: [], own: [], ...given };
      t.equal(isAllowed({ host: 'Cache', port: 7 }, ['10.0.0.1'], rules), expected, name);
    }
  },
);

t.test('the preload comes first and once, and names the run directory', async (t) => {
  const preload = resolve('/my app/preload.js');
  const flag = preloadFlag(preload, '/tmp/é "run"');
  const options = withPreload(`--require "a  b" ${flag} --no-warnings`, flag);
  t.equal(options, `${flag} --require "a  b" --no-warnings`);
  t.equal(resolve(JSON.parse(flag.replace('--require=', ''))), preload);
  t.equal(runNamedIn(options), '/tmp/é "run"');
  t.equal(runNamedIn(withPreload(options, preloadFlag(preload, '/inner'))), '/inner');
  t.equal(runNamedIn(preloadFlag(preload, undefined)), undefined);
  t.equal(
    withPreload('"--require=a" "--import=b"', '--require=a'),
    '--require=a "--require=a" "--import=b"',
  );
  t.equal(withPreload('-r .pnp.cjs', '--require=a.zip/b'), '-r .pnp.cjs --require=a.zip/b');
});

t.test('a parent recognizes the workers of vitest, and excludes those of Next.js', async (t) => {
  const env = { VITEST: 'true' };
  t.equal(isolationOf('node C:\\app\\vitest\\dist\\workers\\forks.js', env), 'worker');
  t.equal(isolationOf('file:///app/tinypool/dist/entry/worker.js', env), 'worker');
  t.equal(isolationOf('file:///app/tinypool/dist/entry/worker.js', {}), 'possible');
  t.equal(isolationOf('node server.js', env), 'possible');
  t.equal(isolationOf('node /app/next/dist/compiled/jest-worker/processChild.js', env), undefined);
});
