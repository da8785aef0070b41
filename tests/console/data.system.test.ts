/** The parts of the console that need no browser: text, the tree, rates, and reading and changing values. */

import t from 'tap';
import * as changes from '../../console/data/changes.js';
import { lookUp, readCommandDoc, readCommandNames } from '../../console/data/command-docs.js';
import { addElement, createKey, deleteKey, expireKey, KINDS } from '../../console/data/edits.js';
import { readIndex, runQuery } from '../../console/data/indexes.js';
import { Folder, treeRows } from '../../console/data/key-tree.js';
import { encodeRequest, plainReply } from '../../console/data/replies.js';
import { changesOfDatabase, changesOfKey, RightsReader } from '../../console/data/rights.js';
import { Samples } from '../../console/data/samples.js';
import * as text from '../../console/data/text.js';
import { joinPages, readFacts, readValue } from '../../console/data/values.js';
import { Write } from '../../console/data/write.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import { infoFields } from '../../protocol/info-fields.js';
import { passwordsIn } from '../../protocol/passwords.js';
import { Decoder, ReplyError } from '../../protocol/reply-decoder.js';
import { closing } from '../helpers/closing.js';
import { fc } from '../helpers/properties.js';
import { startServer } from '../helpers/server.js';
import { stockIndex } from '../helpers/shop.js';
import { connect } from '../helpers/wire.js';

const utf8 = text.bytesOfText;
const applyChange = (change) => changes.applyChange(change, new Write(() => new Promise(() => {})));

t.test('any bytes survive being shown, typed and matched', async (t) => {
  const part = fc.oneof(
    fc.uint8Array().map(text.stringOfBytes),
    fc.string({ unit: 'binary' }).map(utf8),
    fc.constantFrom('\\', '\\x41', '"', '\\x0a', '\r\n', '*[', ' ', '\xef\xbb\xbf'),
  );
  const holds = (parts: string[]) => {
    const bytes = parts.join('');
    const glob = text.arrayOfBytes(text.literalGlob(bytes));
    return (
      text.unescaped(text.escaped(bytes, true)) === bytes &&
      text.wordsOf(text.commandText(['SET', bytes]))?.[1] === bytes &&
      (!text.isReadable(bytes, true) || utf8(text.textOf(bytes, true)) === bytes) &&
      globMatch(glob, 0, glob.length, text.arrayOfBytes(bytes), 0, bytes.length, false)
    );
  };
  await t.resolves(fc.assert(fc.property(fc.array(part), holds), { seed: 1, numRuns: 500 }));
});

t.test('what is invalid or invisible is escaped', async (t) => {
  t.equal(text.textOf(utf8('é 👩‍🔬 \u202e')), 'é 👩‍🔬 \\xe2\\x80\\xae');
  t.equal(text.textOf('\x80\xc3\xed\xa0\x80\0\n'), '\\x80\\xc3\\xed\\xa0\\x80\\x00\\x0a');
  const indented = text.indentedJson('{"a":[12345678901234567890,{}],"b, c":"\\"{"}');
  t.equal(indented, '{\n  "a": [\n    12345678901234567890,\n    {}\n  ],\n  "b, c": "\\"{"\n}');
  t.equal(text.indentedJson('{'), null);
});

t.test('the tree counts all keys, keeps the first, and shows a rare prefix', async (t) => {
  const root = new Folder('');
  for (let i = 0; i < 5000; i++) {
    for (const prefix of ['flat', 'user:']) root.add(`${prefix}${(i * 2731) % 5000}`);
  }
  for (const key of ['rare:a:1', 'rare:a:2', 'lone:x:y', '', ':']) root.add(key);
  const shown = (isOpen) =>
    treeRows(root, isOpen).map(({ folder, kind, label }) =>
      kind === 'key' ? label : `${kind} ${label} ${kind === 'more' ? folder.hidden : folder.count}`,
    );
  const closed = shown(() => false);
  t.strictSame(closed.slice(0, 6), [
    'folder rare:a: 2',
    'folder user: 5000',
    '',
    ':',
    'flat0',
    'flat1',
  ]);
  t.strictSame(closed.slice(-3), ['flat498', 'lone:x:y', 'more  4501']);
  const users = shown(({ prefix }) => prefix === 'user:').slice(2, 503);
  t.strictSame(users, [...Array.from({ length: 500 }, (_, i) => `${i}`), 'more  4500']);
  root.remove('rare:a:1');
  t.ok(shown(() => false).includes('rare:a:2'));
  t.equal(root.count, 10_004);
});

t.test('rates and percentiles are those of the last interval', async (t) => {
  const samples = new Samples();
  const add = (atMs, calls, buckets) => {
    const stats = (n) => `calls=${n},usec=${n * 2},rejected_calls=0,failed_calls=1`;
    const lines = ['used_memory:1', `total_commands_processed:${calls}`];
    lines.push(`cmdstat_get:${stats(calls)}`, `cmdstat_info:${stats(atMs)}`);
    samples.add(atMs, infoFields(lines.join('\r\n')), ['get', ['histogram_usec', buckets]]);
  };
  add(0, 1000, [1, 1000]);
  add(2000, 1100, [1, 1000, 4, 1090, 66, 1100]);
  t.matchStrict(samples.points, [{ requests: 50, p50: 4, p99: 66 }]);
  t.strictSame(samples.commands, [
    { name: 'get', rate: 50, share: 1, p99: 66, calls: 1100, errors: 1 },
  ]);
  add(3000, 5, [1, 5]);
  add(4000, 15, [1, 15]);
  samples.miss(5000);
  for (const atMs of [6000, 7000, 60_000]) add(atMs, 15, [1, 15]);
  t.strictSame(
    samples.points.map(({ requests }) => `${requests}`).join(' '),
    '50 NaN 10 NaN NaN 0 NaN',
    'a reset of the statistics, an outage and a long pause are gaps',
  );
});

/** A server, and a function that runs a reader or an edit against it as the page does. */
async function withRunner(t, options = {}) {
  const started = await startServer(t, { listen: true, modules: ['json', 'bloom'], ...options });
  const wire = closing(t, await connect(started.port));
  const ask = async (request) => {
    const decoder = new Decoder({ buffers: true });
    decoder.add(await wire.send(request.map((word) => text.arrayOfBytes(`${word}`))));
    return plainReply(decoder.next());
  };
  await ask(['HELLO', 3]);
  const run = async (reading, beforeStep = (_) => {}) => {
    // The page has a new connection after a change has failed.
    await ask(['UNWATCH']);
    let step = reading.next();
    while (!step.done) {
      await beforeStep(step.value);
      const replies = [];
      for (const request of step.value) replies.push(await ask(request));
      step = reading.next(replies);
    }
    return step.value;
  };
  const readAll = async (key, type) => {
    let value = await run(readValue(key, type, ''));
    while (value.next !== null)
      value = joinPages(value, await run(readValue(key, type, value.next)));
    return value;
  };
  return { ...started, ask, run, readAll };
}

t.test('a page of large elements has fewer, so that its reply is not refused', async (t) => {
  const { call, run } = await withRunner(t);
  for (let i = 0; i < 11; i++) {
    const large = `${i}`.padEnd(400_000);
    await call('RPUSH', 'list', large);
    await call('ZADD', 'zset', i, large);
    await call('XADD', 'stream', '*', 'f', large);
  }
  for (const type of ['list', 'zset', 'stream']) {
    const first = await run(readValue(type, type, ''));
    const second = await run(readValue(type, type, first.next));
    t.strictSame([first.rows.length + second.rows.length, second.next], [11, null], type);
    t.ok(first.rows.length <= 10, type);
  }
});

t.test('pages have each element once', async (t) => {
  const { call, readAll } = await withRunner(t);
  for (let i = 0; i < 650; i++) {
    await call('HSET', 'hash', i, 'v');
    await call('RPUSH', 'list', i);
    await call('SADD', 'set', `m${i}`);
    await call('ZADD', 'zset', i, i);
    await call('XADD', 'stream', '*', 'n', i);
    await call('PHSET', 'pathhash', i < 600 ? 'big' : `/${i}`, 'FIELDS', 1, i, 'v');
  }
  for (const type of ['hash', 'list', 'set', 'zset', 'stream', 'pathhash']) {
    const { length, rows } = await readAll(type, type);
    const distinct = new Set(rows.map(({ cells }) => cells.join())).size;
    t.strictSame([length, rows.length, distinct], [type === 'pathhash' ? 51 : 650, 650, 650], type);
  }
  const long = 'abc'.repeat(50_000);
  await call('SET', 'string', long);
  t.equal((await readAll('string', 'string')).text, long);
  await call('HSET', 'wide', 'f', long);
  t.matchStrict((await readAll('wide', 'hash')).rows, [
    { cells: ['f', /^$/], hiddenBytes: 150_000 },
  ]);
});

const EDITS = [
  ['string', ['old'], 'new', ['SET', 'k', 'other', 'KEEPTTL']],
  ['hash', ['f', 'old'], 'new', ['HSET', 'k', 'f', 'other']],
  ['list', ['old'], 'new', ['LPUSH', 'k', 'other']],
  ['set', ['old'], 'new', ['SMOVE', 'k', 'elsewhere', 'new']],
  ['zset', ['inf', 'm'], '2.5', ['ZADD', 'k', 7, 'm']],
  ['pathhash', ['/a', 'f', 'old'], 'new', ['PHSET', 'k', '/a', 'FIELDS', 1, 'f', 'other']],
  ['ReJSON-RL', ['{"a":1}'], '{"a":2}', ['JSON.SET', 'k', '$.a', 3]],
];

for (const [type, inputs, edited, interference] of EDITS) {
  t.test(`an edit of a ${type} keeps its time to live, and the changes of others`, async (t) => {
    const { call, readAll, run } = await withRunner(t);
    const kind = KINDS.get(type);
    const row = async () => {
      const value = await readAll('k', type);
      return value.rows[0] ?? { cells: [value.text] };
    };
    await run(applyChange(createKey('k', kind, inputs)));
    await t.rejects(run(applyChange(createKey('k', kind, inputs))), /That key exists/);
    await run(applyChange(expireKey('k', '60', { type, expiresAtMs: -1 })));
    await run(applyChange(kind.edit('k', await row(), edited)));
    const seen = await row();
    t.equal(seen.cells[kind.editedCell ?? 0], edited);
    t.equal(await call('TTL', 'k'), 60);

    // At the last moment: after the check, if there is one.
    const pending = [interference];
    const interfere = ([[name]]) => /MULTI|^SET/.test(name) && pending[0] && call(...pending.pop());
    await t.rejects(
      run(applyChange(kind.edit('k', seen, '5')), interfere),
      /since the page read it/,
    );
  });
}

for (const [type, inputs, edited, interference] of EDITS.slice(1)) {
  t.test(`on a busy ${type}, only a change of the same element is a conflict`, async (t) => {
    const { call, clock, readAll, run } = await withRunner(t);
    const kind = KINDS.get(type);
    const row = async () => {
      const value = await readAll('k', type);
      return value.rows[0] ?? { cells: [value.text] };
    };
    // Aborts every transaction.
    const touch = ([[name]]) => name === 'MULTI' && call('EXPIRE', 'k', 70);
    await run(applyChange(createKey('k', kind, inputs)));
    await run(applyChange(kind.edit('k', await row(), edited)), touch);
    const seen = await row();
    t.strictSame([seen.cells[kind.editedCell ?? 0], await call('TTL', 'k')], [edited, 70]);

    const changes = [kind.edit('k', seen, '5'), type !== 'set' && kind.remove?.('k', seen)];
    const late = (requests) =>
      requests[0][0] === 'EVAL' ? call(...interference) : touch(requests);
    for (const change of changes.filter(Boolean)) {
      await t.rejects(run(applyChange(change), late), /since the page read it/);
    }

    await call('DEL', 'k');
    await run(applyChange(createKey('k', kind, inputs)));
    await call('EXPIRE', 'k', 1);
    const expire = ([[name]]) => name === 'MULTI' && clock.advance(2000);
    await t.rejects(run(applyChange(addElement('k', type, inputs)), expire), /has expired/);
    t.equal(await call('EXISTS', 'k'), 0);
  });
}

t.test('an edit of a document gives the typed text, beside changes of other members', async (t) => {
  const { call, run } = await withRunner(t);
  const edit = async (old, text) =>
    run(applyChange(KINDS.get('ReJSON-RL').edit('k', { cells: [utf8(old)] }, utf8(text))));
  const name = fc.constantFrom('a', 'b', 'é', 'c.d e', '"', '}', '');
  const { object } = fc.letrec((tie) => ({
    object: fc.dictionary(
      name,
      fc.oneof({ maxDepth: 2 }, fc.constantFrom(1, null, ',"}', [{}, 2]), tie('object')),
      { maxKeys: 3 },
    ),
  }));
  const isExact = async (before, after) => {
    await call('JSON.SET', 'k', '$', JSON.stringify(before));
    await edit(await call('JSON.GET', 'k'), JSON.stringify(after, null, 2));
    return (await call('JSON.GET', 'k')) === JSON.stringify(after);
  };
  await t.resolves(fc.assert(fc.property(object, object, isExact), { seed: 1, numRuns: 150 }));

  const old = '{"user":{"name":"Ada","visits":1,"x":0},"id":12345678901234567}';
  await call('JSON.SET', 'k', '$', old);
  await call('JSON.NUMINCRBY', 'k', '$.user.visits', 1);
  await edit(old, old.replace('Ada', 'Eve').replace('"x"', '"y"'));
  t.equal(
    await call('JSON.GET', 'k'),
    '{"user":{"name":"Eve","visits":2,"y":0},"id":12345678901234567}',
  );
  await t.rejects(edit(old, old.replace('"visits":1', '"visits":5')), /since the page read it/);
});

t.test('a key is deleted only as it was shown', async (t) => {
  const { call, run } = await withRunner(t);
  const again = () => readValue('k', 'list', '');
  const deletion = async () =>
    applyChange(
      deleteKey('k', { facts: await run(readFacts('k')), value: await run(again()), again }),
    );
  await call('RPUSH', 'k', 'a');
  for (const other of ['LSET k 0 b', 'EXPIRE k 50', 'PERSIST k']) {
    const change = await deletion();
    await call(...other.split(' '));
    await t.rejects(run(change), /not deleted/, other);
  }
  await run(await deletion());
  t.equal(await call('EXISTS', 'k'), 0);
});

t.test("a user's permissions are found without a change", async (t) => {
  const { call, run, server } = await withRunner(t);
  await call('HSET', 'k', '0', '0');
  const all = 'add edit remove expire rename delete unlink';
  const types = 'string hash list set zset stream pathhash ReJSON-RL bloomfltr';
  const cases = [
    ['~* +@all', all, `unlink ${types}`],
    ['~* +@all -hdel -unlink', 'add edit expire rename', types],
    ['~* +@all -hget -exists', 'add expire rename delete unlink', 'unlink'],
    ['~* +@all -@scripting', all, `unlink ${types}`],
    ['~* +@all -discard', all, `unlink ${types}`],
    ['~* +@all -exec', 'add edit remove expire rename unlink', `unlink ${types}`],
    ['~* +@all -watch -eval', 'rename unlink', 'unlink'],
    ['~* +@all -@transaction -hdel', 'add edit expire rename unlink', `unlink ${types}`],
    ['~* +@read +@write', 'rename unlink', 'unlink'],
    ['~* +@read +@write -unlink', 'rename', ''],
    ['~other +@all', '', ''],
    ['%R~* +@all', '', ''],
    ['%R~* +@all -@transaction', '', ''],
    ['%R~* +@read +@write', '', ''],
    ['~* +@read +@connection', '', ''],
  ];
  for (const [rules, ...expected] of cases) {
    await call('ACL', 'SETUSER', 'default', 'resetkeys', '-@all', ...rules.split(' '));
    const reader = new RightsReader();
    const found = [];
    for (const probed of [changesOfKey('k', 'hash'), changesOfDatabase('k')]) {
      found.push([...(await run(reader.allowed(probed)))].join(' '));
    }
    t.strictSame(found, expected, rules);
  }
  t.strictSame(server.dump(), { k: { 0: '0' } });
});

t.test('without MULTI and EVAL, the probes run, and change nothing', async (t) => {
  const { call, run, server } = await withRunner(t, { modules: ['timeseries'] });
  const keys = {
    string: 'SET k 0',
    set: 'SADD k 0',
    stream: 'XADD k 0-1 f v',
    'ts-series': 'TS.ADD k 0 0',
  };
  await call('ACL', 'SETUSER', 'default', '-@transaction', '-@scripting');
  for (const [type, line] of Object.entries(keys)) {
    await call('FLUSHALL');
    await call(...line.split(' '));
    const before = server.dump();
    const allowed = await run(new RightsReader().allowed(changesOfKey('k', type)));
    t.strictSame([...allowed], [type === 'string' ? 'edit' : 'remove', 'rename', 'unlink'], type);
    t.strictSame(server.dump(), before, type);
  }
  const other = server.client();
  await other.call('PING');
  const kill = { key: '', requests: [['CLIENT', 'KILL', 'ID', 1]] };
  const set = { key: '', requests: [['CONFIG', 'SET', 'hotkeys-top-k', 5]] };
  t.strictSame([...(await run(new RightsReader().allowed({ kill, set })))], ['kill', 'set']);
  t.equal(await other.call('PING'), 'PONG');
  t.strictSame(await call('CONFIG', 'GET', 'hotkeys-top-k'), ['hotkeys-top-k', '0']);
});

for (const emulate of ['valkey', 'redis']) {
  t.test(`an index and its hits are read with emulate ${emulate}`, async (t) => {
    const { call, clock, run } = await withRunner(t, { emulate, modules: ['search'] });
    await stockIndex(call);
    await clock.advance(1000);
    const index = await run(readIndex('catalog', false));
    // Redis leaves out the item whose weight is not a number.
    const documents = emulate === 'redis' ? 29 : 30;
    t.matchStrict(index, { documents, prefixes: ['item:'], keyType: 'HASH', backfill: null });
    t.ok(index.bytes > 0 && index.failures > 0);
    t.matchStrict(
      index.fields.find(({ name }) => name === 'kind'),
      { type: 'TAG', options: ['separator ,'] },
    );
    const options = 'SORTBY price WITHSORTKEYS RETURN 1 kind'.split(' ');
    t.matchStrict(await run(runQuery('catalog', 'kettle', options, 1)), {
      total: 5,
      hits: [
        {
          key: 'item:7',
          fields: [
            ['(sortkey)', '#17'],
            ['kind', 'kitchen'],
          ],
        },
      ],
      explanation: /kettl/,
    });
  });
}

t.test('special edits', async (t) => {
  const { ask, call, clock, readAll, run } = await withRunner(t);
  await call('HSETEX', 'h', 'EX', 50, 'FIELDS', 1, 'f', 'old');
  await run(applyChange(KINDS.get('hash').edit('h', (await readAll('h', 'hash')).rows[0], 'new')));
  t.strictSame(await call('HTTL', 'h', 'FIELDS', 1, 'f'), [50], 'a field keeps its time to live');

  const edit = KINDS.get('hash').edit('h', { cells: ['f', 'new'] }, 'newer');
  await call('HSET', 'h', 'other', 'v');
  const expire = ([[name]]) => name === 'MULTI' && clock.advance(51_000);
  await t.rejects(run(applyChange(edit), expire), /has expired/);
  t.strictSame(await call('HKEYS', 'h'), ['other'], 'and stays expired');

  await call('RPUSH', 'l', 'a', 'b', 'a');
  const remove = () => applyChange(KINDS.get('list').remove('l', { cells: ['2', 'a'] }));
  await call('ACL', 'SETUSER', 'default', '-lrem');
  await t.rejects(run(remove()), /NOPERM/);
  t.strictSame(await call('LRANGE', 'l', 0, -1), ['a', 'b', 'a'], 'half a removal is not done');
  await call('ACL', 'SETUSER', 'default', '+lrem');
  await run(remove());
  t.strictSame(
    await call('LRANGE', 'l', 0, -1),
    ['a', 'b'],
    'the element at that index is removed',
  );
  await call('JSON.SET', 'j', '$', '{"a":1,"b":1}');
  const requests = ['2', '{'].map((json) => ['JSON.SET', 'j', '$.a', json]);
  for (const rule of ['-watch', '+watch']) {
    await call('ACL', 'SETUSER', 'default', rule);
    for (const [some, state] of [
      [requests, 'unknown'],
      [requests.slice(1), 'not done'],
    ]) {
      const change = { ...addElement('j', 'ReJSON-RL', ['1']), requests: some };
      const write = new Write((write) => run(changes.applyChange(change, write)));
      await write.ended;
      t.equal(write.state, state, `a write that fails after ${some.length - 1} requests, ${rule}`);
    }
  }
  t.throws(() => expireKey('l', '0', { type: 'string', expiresAtMs: -1 }), /above 0/);

  const names = readCommandNames(await ask(['COMMAND', 'LIST']));
  t.equal(lookUp(names, ' client  kill id').named, 'CLIENT KILL');
  t.strictSame(lookUp(names, 'client no-t'), { named: undefined, begun: ['CLIENT NO-TOUCH'] });
  t.equal(readCommandDoc(await ask(['COMMAND', 'DOCS', 'HSET'])).syntax, 'key field value …');
  const lines = ['auth u p', 'hello 3 auth u p', 'config set requirepass p', 'get pass'];
  t.strictSame(lines.map(text.wordsOf).map(passwordsIn), [[1, 2], [3, 4], [3], []]);
  t.equal(encodeRequest(['GET', '\xff']), '*2\r\n$3\r\nGET\r\n$1\r\n\xff\r\n');
  t.type(await ask(['NOPE']), ReplyError);
});
