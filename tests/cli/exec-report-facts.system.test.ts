/** What the report of a test says about its keys, under a real runner, and what it leaves in its directory. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ROOT } from '../helpers/packed.js';
import { exec, project } from '../helpers/project.js';
import { linesOf, recordingIn } from '../helpers/reports.js';

const ENV = { VALKEY_TS_REPORT: 'reports' };

/** The steps of the failing test have no author here. */
const textOf = ({ histories }) =>
  histories
    .flatMap((key) => [...linesOf(key), ...key.similar.map((name) => `like ${name}`)])
    .join('; ')
    .replace(/#\d+|this test: /g, '')
    .replace(/the earlier test "\d+ > earlier"/g, 'earlier');

const GET = "EVAL return~redis.call('GET',KEYS[1]) 1";

/** The steps of an earlier test, of the failing one, and of its cleanup. A number waits; LATER does not. */
const CASES = {
  '| SET visits:2025-01-07 1; SET other 1; GET visits:2025-1-7':
    'GET visits:2025-1-7: none; like visits:2025-01-07',
  '| SET user:7 a; DEL users:7': 'DEL users:7: none; like user:7',
  '| SET cart:7 a; DEL cart:7; GET cart:undefined': 'GET cart:undefined: none; like cart:7',
  'LPUSH mq:mail:wait a | RPOP mq:Mail:wait': 'RPOP mq:Mail:wait: none; like mq:mail:wait',
  '| SET cart a; GET lock:order:4': 'GET lock:order:4: none',
  '| SET k a; SELECT 1; GET k': 'GET k: none but in 0',
  '| SET k a PX 5; 20; GET k; PUBLISH news a':
    'SET k a PX 5: none > a with a TTL; the server: expired; GET k: none',
  '| SET k a; PEXPIREAT k 1700000060; GET k':
    'SET k a: none > a; PEXPIREAT k 1700000060: a > none; GET k: none',
  '| SET k a EX 60; SET k b; TTL k':
    'SET k a EX 60: none > a with a TTL; SET k b: a with a TTL > b; TTL k: b',
  '| SET n 5 PX 5; 20; INCR n':
    'SET n 5 PX 5: none > 5 with a TTL; the server: expired; INCR n: none > 1',
  '| LATER SET k a; GET k': 'GET k: none; this test, late: SET k a: none > a',
  '| GET k | SET k a': 'GET k: none; a hook, late: SET k a: none > a',
  'SET k a; GET k | SET k b NX': 'earlier: SET k a: none > a; SET k b NX: a',
  'SET k a; DEL k; SET k b | GET k':
    'earlier: DEL k: a > none; earlier: SET k b: none > b; GET k: b',
  'SET k a; SET k b; DEL k | GET k':
    'earlier: SET k b: a > b; earlier: DEL k: b > none; GET k: none',
  'SET k a | FLUSHDB; GET k': 'earlier: SET k a: none > a; FLUSHDB: none; GET k: none',
  '| INCR n; SADD n a': 'INCR n: none > 1; SADD n a: 1',
  '| MULTI; SET k a; GET k; EXEC': 'SET k a in a transaction: none > a; GET k in a transaction: a',
  [`| SET job:1 a; ${GET} jobs:1`]: 'GET jobs:1 in a script: none; like job:1',
  '| GET k; GET n; GET q; GET k': 'GET k: none; GET q: none; GET n: none',
  '| RPUSH q a; BLPOP q 1': 'RPUSH q a: none > list; BLPOP q 1: list > none',
  '| SET k a': '',
  'SET k a; GET k |': '',
  '| | SET k a; GET k': '',
  '| WATCH k; MULTI; SET k a; DISCARD': '',
};

t.test('each key that was read has its history', async (t) => {
  const { cwd, run } = project(t, {
    'a.test.cjs': readFileSync(join(ROOT, 'tests/fixtures/facts.cjs'), 'utf8'),
    'tests.json': Object.keys(CASES),
  });
  await run(exec('--', 'node', '--test', 'a.test.cjs'), ENV);
  for (const [i, [steps, expected]] of Object.entries(CASES).entries()) {
    const text = textOf(recordingIn(join(cwd, `reports/${i}-failing-test.html`)));
    t.equal(steps.includes('GET q') ? text.replace(/; like \w/g, '') : text, expected, steps);
  }
});

t.test('a name that a variable holds is found among similar keys, and stays hidden', async (t) => {
  const source = `const { ask } = require('./ask.cjs');
    require('node:test')('reads ' + process.env.ADMIN_PIN, async () => {
      await ask(6379, 'SET', process.env.QUEUE_NAME + ':1', 'a');
      await ask(6379, 'GET', process.env.QUEUE_NAME + ':l');
      if (!process.env.IS_FIXED) throw new Error('wrong');
    });`;
  const { cwd, run } = project(t, { 'a.test.cjs': source });
  const env = { ...ENV, QUEUE_NAME: 'orders-of-the-shop', ADMIN_PIN: 4711 };
  await run(exec('--', 'node', '--test', 'a.test.cjs'), env);
  t.match(textOf(recordingIn(join(cwd, 'reports/reads-_.html'))), /like \(QUEUE_NAME \):1$/);
  await run(exec('--', 'node', '--test', 'a.test.cjs'), { ...env, IS_FIXED: 1 });
  t.strictSame(readdirSync(join(cwd, 'reports')), ['earlier']);
});

t.test('the report of a run goes when the run passes', async (t) => {
  const { cwd, run } = project(t);
  await run(exec('--', 'node', '-e', 'process.exit(1)'), ENV);
  t.strictSame(readdirSync(join(cwd, 'reports')), ['exec-node.html']);
  await run(exec('--', 'node', '-e', '0'), ENV);
  t.strictSame(readdirSync(join(cwd, 'reports')), ['earlier']);
});

t.test('times count from the start of the test, under every clock', async (t) => {
  const source = `const { mock, test } = require('node:test');
    const tests = require('valkey-ts/node-test').useServer(JSON.parse(process.env.OPTIONS));
    const advance = async (ms) => {
      if (process.env.OPTIONS.includes('skip')) await new Promise((done) => setTimeout(done, ms));
      else if (process.env.OPTIONS.includes('timers')) mock.timers.tick(ms);
      else await tests.server.clock.advance(ms);
    };
    for (const name of ['first', 'second']) test(name, async (t) => {
      if (process.env.OPTIONS.includes('timers')) mock.timers.enable({ apis: ['Date'], now: new Date('2020-01-01') });
      t.after(() => mock.timers.reset());
      const { server } = tests;
      await server.call('SET', 'k', 'a', 'EX', 10);
      await advance(3_600_000);
      await server.call('SET', 'k', 'b');
      await advance(20_000);
      server.reset();
      await advance(20_000);
      await server.call('GET', 'k');
      throw new Error('wrong');
    });`;
  for (const clock of ['manual', 'timers', 'skip']) {
    const { cwd, run } = project(t, { 'a.test.cjs': source });
    await run(['node', '--test', 'a.test.cjs'], { ...ENV, OPTIONS: JSON.stringify({ clock }) });
    const { events, failure, histories } = recordingIn(join(cwd, 'reports/second.html'));
    t.match(failure, /^wrong/);
    const seconds = ({ atMs }) => Math.floor(atMs / 1000);
    t.strictSame(
      [
        seconds(events.at(-1)),
        ...histories[0].steps.slice(-5).map((one) => `${one.kind} ${seconds(one)}`),
      ],
      [3640, 'written 0', 'expired 10', 'written 3600', 'emptied 3620', 'read 3640'],
      clock,
    );
  }
});

t.test('an assertion that two values differ gets no diff', async (t) => {
  const source = `require('node:test')('same', () => {
    throw Object.assign(new Error('expected null not to be null'), { actual: null, expected: null, showDiff: true });
  });`;
  const { cwd, run } = project(t, { 'a.test.cjs': source });
  await run(exec('--', 'node', '--test', 'a.test.cjs'), ENV);
  t.match(
    recordingIn(join(cwd, 'reports/same.html')).failure,
    /^expected null not to be null\n +at /,
  );
});

const FAILS = `const { test } = require('node:test');
  for (const error of process.env.ERRORS.split(',')) test('same', () => Promise.reject(new Error(error)));`;

for (const [name, command] of Object.entries({
  exec: exec('--', 'node', '--test', 'a.test.cjs'),
  'the preset': ['node', '--require=valkey-ts/register', '--test', 'a.test.cjs'],
  both: exec('--', 'node', '--require=valkey-ts/register', '--test', 'a.test.cjs'),
})) {
  t.test(`under ${name}, a new run takes the plain name, and loses no file`, async (t) => {
    const { cwd, run } = project(t, { 'a.test.cjs': FAILS });
    const errorsIn = (directory) =>
      readdirSync(join(cwd, directory))
        .filter((file) => file.endsWith('.html'))
        .map(
          (file) =>
            `${file.replace(/\d{8}T\d+Z/, 'TIME')} ${recordingIn(join(cwd, directory, file)).failure[0]}`,
        );
    await run(command, { ...ENV, ERRORS: 'a,b' });
    const startMs = Date.now();
    const { stderr } = await run(command, { ...ENV, ERRORS: 'c' });
    t.strictSame(errorsIn('reports'), ['same.html c']);
    t.strictSame(errorsIn('reports/earlier').sort(), ['same-2-TIME.html b', 'same-TIME.html a']);
    t.ok(Math.abs(recordingIn(join(cwd, 'reports/same.html')).writtenMs - startMs) < 60_000);
    if (name !== 'the preset') t.match(stderr, /failed tests:\n {2}file:\S+\/same.html\n$/);
    writeFileSync(join(cwd, 'reports/same.html'), 'a page of the user');
    await run(command, { ...ENV, ERRORS: 'd' });
    t.equal(readFileSync(join(cwd, 'reports/same.html'), 'utf8'), 'a page of the user');
  });
}

t.test('a report that cannot be written is not listed', async (t) => {
  const { run } = project(t, { 'a.test.cjs': FAILS, reports: '' });
  const { stderr } = await run(exec('--', 'node', '--test', 'a.test.cjs'), { ...ENV, ERRORS: 'a' });
  t.match(stderr, /^valkey-ts: the report of "same" cannot be written: .*\n$/);
});

t.test(
  "of much data, a test's report has the keys that it used, and counts the rest",
  async (t) => {
    const source = `const redis = new (require('ioredis'))(process.env.REDIS_URL);
    const { after, test } = require('node:test');
    after(() => redis.disconnect());
    test('fills', () => redis.eval("for i = 1, 150000 do redis.call('SET', 'user:' .. i, i) end", 0));
    test('fails', () => redis.get('user:77777').then(() => Promise.reject(new Error('wrong'))));`;
    const { cwd, run } = project(t, { 'a.test.cjs': source });
    await run(exec('--', 'node', '--test', 'a.test.cjs'), ENV);
    const report = recordingIn(join(cwd, 'reports/fails.html'));
    t.strictSame(
      [report.keys[0].name, report.keys.length + report.droppedKeys],
      ['user:77777', 150_000],
    );
    t.equal(
      textOf(report),
      'get user:77777: 77777',
      'nothing is said of a write that was forgotten',
    );
  },
);
