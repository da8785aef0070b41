/** What the report of one test has of a server that many share. tests/helpers/runners.ts covers the runners. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { freePort } from '../helpers/ports.js';
import { exec, project } from '../helpers/project.js';
import { recordingIn } from '../helpers/reports.js';

const HEAD = `const { after, test } = require('node:test');
  const redis = new (require('ioredis'))(process.env.REDIS_URL);
  after(() => redis.disconnect());`;
const NODE_TEST = ['node', '--test', '--test-concurrency=2'];
const PRESET = '--require=valkey-ts/register';

async function failing(t, command, files, env = {}) {
  const { cwd, run } = project(t, files);
  const { code, stderr, stdout } = await run(command, { VALKEY_TS_REPORT: 'reports', ...env });
  const names = readdirSync(cwd).includes('reports') ? readdirSync(join(cwd, 'reports')) : [];
  const reports = names.map((name) => recordingIn(join(cwd, 'reports', name)));
  return { code, names, output: stdout + stderr, reports };
}

const commandsOf = ({ events }) =>
  events
    .filter(({ words }) => /^(set|get|del|flushall|incr|lpush)$/i.test(words?.[0]))
    .map(({ client, words }) => `${client.replace(/client \d+/, 'own')}: ${words.join(' ')}`);

t.test('another worker appears only where it touches the keys of the test', async (t) => {
  const files = {
    'a.test.cjs': `${HEAD} test('victim', async () => {
      await redis.set('cart', 'full');
      await redis.lpush('first', 1);
      await redis.blpop('second', 0);
      throw new Error(await redis.get('cart'));
    });`,
    'b.test.cjs': `${HEAD} test('culprit', async () => {
      await redis.blpop('first', 0);
      await redis.set('unrelated', 1);
      await redis.del('cart');
      await redis.flushall();
      await redis.lpush('second', 1);
    });`,
  };
  const { names, output, reports } = await failing(
    t,
    exec('--', ...NODE_TEST, ...Object.keys(files)),
    files,
  );
  t.strictSame(names, ['victim.html']);
  t.match(output, /the reports of the failed tests:\n {2}file:\S+\/reports\/victim.html\n$/);
  t.strictSame(commandsOf(reports[0]), [
    'own: set cart full',
    'own: lpush first 1',
    'another worker: del cart',
    'another worker: flushall',
    'another worker: lpush second 1',
    'own: get cart',
  ]);
});

t.test('a late test has only its own events and errors, with those of its child', async (t) => {
  const files = {
    'child.cjs': `require('./ask.cjs').ask(6379, 'INCR', 'list')`,
    'a.test.cjs': `${HEAD} test('busy', async () => {
      const name = (i) => 'unknown' + i.toString(26).replace(/\\d/g, (digit) => 'qrstuvwxyz'[digit]);
      await Promise.allSettled(Array.from({ length: 300 }, (_, i) => redis.call(name(i))));
      await Promise.all(Array.from({ length: 12_000 }, (_, i) => redis.set('key', i)));
    });
    test('late', async () => {
      await redis.lpush('list', 1);
      require('node:child_process').execFileSync(process.execPath, ['child.cjs']);
      redis.get('not awaited');
      throw new Error('wrong');
    });`,
  };
  const { reports } = await failing(t, exec('--', ...NODE_TEST, 'a.test.cjs'), files);
  t.strictSame(commandsOf(reports[0]), [
    'own: lpush list 1',
    'own: INCR list',
    'own: get not awaited',
  ]);
  t.matchStrict(reports[0], { droppedEvents: 0, errors: [{ command: 'INCR', count: 1 }] });
  t.strictSame([reports[0].errors.length, reports[0].events[1].error], [1, 0]);
});

t.test("a test's own variables are hidden, also in the name of the file", async (t) => {
  const files = {
    'a.test.cjs': `${HEAD} const phrase = 'maple quartz violin';
      test('logs in with ' + phrase, async (t) => {
        process.env = { ...process.env, ANYTHING: phrase };
        t.after(() => delete process.env.ANYTHING);
        await redis.set('login', phrase);
        throw new Error(phrase);
      });`,
  };
  const { names, reports } = await failing(t, exec('--', ...NODE_TEST, 'a.test.cjs'), files);
  t.matchStrict(commandsOf(reports[0]), [/set login .*ANYTHING/]);
  t.notMatch(JSON.stringify([names, reports]), /quartz/);
});

t.test(
  'the report has the servers that the test has used, under exec and the preset',
  async (t) => {
    const files = {
      'valkey-ts.config.json': {
        servers: [{ addresses: ['first'] }, { addresses: ['second'], shards: 2 }],
      },
      'a.test.cjs': `const { test } = require('node:test');
      const { Cluster, Redis } = require('ioredis');
      for (const [name, connect] of [['single', () => new Redis('first')], ['cluster', () => new Cluster(['second'])]])
        test(name, async (t) => {
          const client = connect();
          t.after(() => client.disconnect());
          await client.set(name, 1);
          throw new Error('wrong');
        });`,
    };
    const command = ['node', '--test', 'a.test.cjs'];
    for (const words of [
      exec('--', ...command),
      command.toSpliced(1, 0, PRESET),
      exec('--', ...command.toSpliced(1, 0, PRESET)),
    ]) {
      const { reports } = await failing(t, words, files);
      t.strictSame(
        reports.map((report) => [
          report.title,
          commandsOf(report),
          report.keys.map(({ name }) => name),
        ]),
        ['cluster', 'single'].map((name) => [name, [`own: set ${name} 1`], [name]]),
      );
    }
  },
);

t.test("watching does not meet a test's spies or fake timers", async (t) => {
  const files = {
    'a.test.cjs': `const { mock, test } = require('node:test');
      const fs = require('node:fs');
      const { ask } = require('./ask.cjs');
      const spies = ['appendFileSync', 'existsSync', 'renameSync', 'writeFileSync'].map((name) => mock.method(fs, name, () => true));
      mock.method(process, 'hrtime', () => [0, 0]);
      mock.timers.enable();
      test('first', () => ask(6379, 'SET', 'first', '1'));
      test('fails', () => ask(6379, 'SET', 'second', '1').then(() => Promise.reject(new Error('wrong'))));
      test('spies', () => require('node:assert').equal(spies.flatMap((spy) => spy.mock.calls).length, 0));`,
  };
  const { names, reports } = await failing(t, exec('--', ...NODE_TEST, 'a.test.cjs'), files);
  t.strictSame([names, commandsOf(reports[0])], [['fails.html'], ['own: SET second 1']]);
});

t.test('under the preset, a test that never connects has an empty timeline', async (t) => {
  const files = {
    'a.test.cjs': `require('node:test')('idle', () => Promise.reject(new Error('wrong')));`,
  };
  const { reports } = await failing(t, ['node', PRESET, '--test', 'a.test.cjs'], files);
  t.strictSame(
    reports.map(({ events, title }) => [title, events]),
    [['idle', []]],
  );
});

t.test('a runner that differs keeps its result, and the fallback is named', async (t) => {
  const files = {
    'runner.cjs': `globalThis.__vitest_worker__ = process.argv[2] ? Object.freeze({}) : {};
      require('./ask.cjs').ask(Number(new URL(process.env.REDIS_URL).port), 'INCR', 'a').then((reply) => (process.exitCode = 6 + Number(reply.slice(1))));`,
  };
  const env = { VITEST_WORKER_ID: '1', REDIS_URL: `redis://127.0.0.1:${await freePort()}` };
  for (const args of [[], ['frozen']]) {
    const run = await failing(t, exec('--', 'node', 'runner.cjs', ...args), files, env);
    t.strictSame(
      [run.code, run.names, commandsOf(run.reports[0])],
      [7, ['exec-node.html'], ['own: INCR a']],
    );
    t.match(run.output, 'no failed test was seen, so this is the report of the whole run');
    const alone = await failing(t, ['node', PRESET, 'runner.cjs', ...args], files, env);
    t.strictSame([alone.code, alone.names], [7, []]);
    t.match(
      alone.output,
      /^valkey-ts: cannot follow this test runner .*server.report\(\) yourself\n$/,
    );
  }
});
