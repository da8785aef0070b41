/** What the report of a test says about its keys, under a real runner, and what it leaves in its directory. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { findingsOf } from '../../console/data/findings.js';
import { ROOT } from '../helpers/packed.js';
import { exec, project } from '../helpers/project.js';
import { recordingIn } from '../helpers/reports.js';

const ENV = { VALKEY_TS_REPORT: 'reports' };

/** Times that a test has not set are left out. */
function textOf(report) {
  const phrase = (one) =>
    typeof one === 'string' ? one : (one.name ?? `\`${one.words.join(' ')}\``);
  const text = findingsOf(report)
    .flatMap(({ sentences }) => sentences.map((phrases) => phrases.map(phrase).join('')))
    .join(' ');
  return text
    .replace(/ [\d.]+ m?s (earlier|(?=after the test))/g, (_, word) => (word ? '' : ' '))
    .replace(/with [^.]*?(\.\d+ s)? to live/g, 'with a TTL')
    .replace(/ \(app\)|#\d+/g, '');
}

const NEVER = 'No recorded command had written it.';
const SIMILAR = 'Similar keys written during this test:';
const missing = (read, key = read.split(' ')[1]) => `At \`${read}\`, ${key} did not exist.`;
const found = (read, type = 'string', ttl = 'no expiry') =>
  `At \`${read}\`, ${read.split(' ')[1]} was a ${type} with ${ttl}.`;
const written = (write, when = '') => `It was last written by \`${write}\`${when}.`;
const BEFORE = ', before this test began';
const GET = "EVAL return~redis.call('GET',KEYS[1]) 1";

/** The steps of an earlier test, of the failing one, and of its cleanup. A number waits; LATER does not. */
const BUGS = {
  '| SET visits:2025-01-07 1; SET other 1; GET visits:2025-1-7': [
    missing('GET visits:2025-1-7'),
    NEVER,
    SIMILAR,
    'visits:2025-01-07.',
  ],
  '| SET user:7 a; DEL users:7': [missing('DEL users:7'), NEVER, SIMILAR, 'user:7.'],
  '| SET app:cart:1 a; GET cart:1': [missing('GET cart:1'), NEVER, SIMILAR, 'app:cart:1.'],
  '| SET cart:7 a; GET cart:undefined': [missing('GET cart:undefined'), NEVER, SIMILAR, 'cart:7.'],
  '| LPUSH q:mail:wait a; RPOP q:Mail:wait': [
    missing('RPOP q:Mail:wait'),
    NEVER,
    SIMILAR,
    'q:mail:wait.',
  ],
  '| SET k a; SELECT 1; GET k': [
    'At `GET k`, k did not exist in database 1. It existed in database 0 at that moment.',
    NEVER,
  ],
  '| SET k a PX 5; 20; GET k': [
    missing('GET k'),
    written('SET k a PX 5'),
    'That set a TTL of 5 ms. It had expired.',
  ],
  '| SET k a EX 60000; GET k': [
    found('GET k', 'string', 'a TTL'),
    written('SET k a EX 60000'),
    'That set a TTL of 16 h 40 min.',
  ],
  '| SET k a; PEXPIREAT k 1700000060; GET k': [
    missing('GET k'),
    written('SET k a'),
    'It was deleted by `PEXPIREAT k 1700000060`.',
  ],
  '| SET k a EX 60; SET k b; TTL k': [found('TTL k'), written('SET k b'), 'That removed its TTL.'],
  '| HSET h a 1; PEXPIRE h 5; 20; HGET h a': [
    missing('HGET h a'),
    written('HSET h a 1'),
    'Its expiry was changed by `PEXPIRE h 5`. That set a TTL of 5 ms. It had expired.',
  ],
  '| SET n 5 PX 5; 20; INCR n; GET n': [
    found('GET n'),
    'An older value had expired.',
    written('INCR n'),
  ],
  '| LATER SET k a; GET k': [
    missing('GET k'),
    NEVER,
    '`SET k a` arrived after the test had failed, when it had already ended.',
  ],
  '| GET k | SET k a': [missing('GET k'), NEVER, '`SET k a` arrived after the test had failed.'],
  'SET k old | GET k': [found('GET k'), written('SET k old', BEFORE)],
  'INCR n | INCR n; GET n': [
    found('GET n'),
    `It was written by \`INCR n\`${BEFORE}.`,
    written('INCR n'),
  ],
  'SET lock a | SET lock b NX': [found('SET lock b NX'), written('SET lock a', BEFORE)],
  'SET k a | FLUSHDB; GET k': [
    missing('GET k'),
    written('SET k a', BEFORE),
    'Its database was emptied by `FLUSHDB`.',
  ],
  '| INCR n; SADD n a': [found('SADD n a'), written('INCR n')],
  '| MULTI; SET k a; DEL k; GET k; EXEC': [
    'At `GET k` in a transaction, k did not exist. It was last written by `SET k a` in a transaction. It was deleted by `DEL k` in a transaction.',
  ],
  [`| SET job:1 a; ${GET} jobs:1`]: [
    'At `GET jobs:1` in a script, jobs:1 did not exist.',
    NEVER,
    SIMILAR,
    'job:1.',
  ],
};

const FILLED = '`SET k a` wrote it after that read.';
/** Correct uses, in tests that fail for another reason. */
const UNRELATED = {
  '|': [],
  '| SET k a': [],
  'SET k a; GET k |': [],
  '| | SET k a; GET k': [],
  '| GET k; SET k a': [missing('GET k'), NEVER, FILLED],
  '| GET k; SET k a | FLUSHALL': [missing('GET k'), NEVER, FILLED],
  '| GET k; SET k a; GET k': [found('GET k'), written('SET k a')],
  '| SET k a; GET k | DEL k': [found('GET k'), written('SET k a')],
  '| SET k a; GET k | FLUSHALL; SET k a': [found('GET k'), written('SET k a')],
  '| SET k a; GET k | SET other a; GET k': [found('GET k'), written('SET k a')],
  '| SET lock:order:1 a NX PX 15000; GET lock:order:1': [
    found('GET lock:order:1', 'string', 'a TTL'),
    written('SET lock:order:1 a NX PX 15000'),
    'That set a TTL of 15 s.',
  ],
  'SET lock:order:2 a | GET lock:order:3': [missing('GET lock:order:3'), NEVER],
  '| SET cart a; GET lock:order:4': [missing('GET lock:order:4'), NEVER],
  '| RPUSH q a; LPOP q; LPOP q': [
    missing('LPOP q'),
    written('RPUSH q a'),
    'It was deleted by `LPOP q`.',
  ],
  '| RPUSH q a; BLPOP q 1': [found('BLPOP q 1', 'list'), written('RPUSH q a')],
  '| HSET h a 1; HGET h b': [found('HGET h b', 'hash'), written('HSET h a 1')],
  'SET k old | SET k new; GET k': [found('GET k'), written('SET k new')],
  '| SET a 1; RENAME a k; GET k': [
    found('GET k'),
    written('RENAME a k'),
    found('RENAME a k'),
    written('SET a 1'),
  ],
  '| SELECT 1; SET k a; MOVE k 0; SELECT 0; GET k': [
    found('GET k'),
    written('MOVE k 0'),
    'At `MOVE k 0`, k was a string in database 1 with no expiry.',
    written('SET k a'),
  ],
  '| WATCH k; MULTI; SET k a; DISCARD; PUBLISH news a': ['`PUBLISH news a` reached no subscriber.'],
};

t.test('planted bugs, and failures that have nothing to do with the data', async (t) => {
  const cases = Object.entries({ ...BUGS, ...UNRELATED });
  const { cwd, run } = project(t, {
    'a.test.cjs': readFileSync(join(ROOT, 'tests/fixtures/facts.cjs'), 'utf8'),
    'tests.json': cases.map(([steps]) => steps),
  });
  await run(exec('--', 'node', '--test', 'a.test.cjs'), ENV);
  for (const [i, [steps, sentences]] of cases.entries()) {
    const text = textOf(recordingIn(join(cwd, `reports/${i}-failing-test.html`)));
    // The next test of the file may write the same key.
    const own = steps.includes('LATER')
      ? text
      : text.replace(/ `[^`]*` arrived[^.]*already ended\./g, '');
    t.equal(own, sentences.join(' '), steps);
  }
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
      found('get user:77777'),
      'nothing is said of a write that was forgotten',
    );
  },
);
