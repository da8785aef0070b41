/** Errors, limits and propagation of JSON commands, where they go beyond valkey-json's recorded replies. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { blocksOf } from '../../modules/json/tree/blocks.js';
import { TextMeter } from '../../modules/json/tree/meter.js';
import { workspaceOf } from '../../modules/json/workspace.js';
import { randomJson } from '../helpers/module-requests.js';
import { ExactClient, propagatedBy, requestText, startWithModules } from '../helpers/modules.js';
import { folder } from '../helpers/replicas.js';
import { seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';

const members = (count: number, value: (i: number) => unknown = (i) => i) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, value(i)]));

t.test('JSON.MSET applies all triples or none', async (t) => {
  const { call } = await startWithModules(t, { config: { 'json.max-document-size': 1000 } });
  const long = JSON.stringify('x'.repeat(600));
  await call('JSON.SET', 'k', '$', '{"a":{}}');
  await t.rejects(call('JSON.MSET', 'new', '$', '1', 'k', '$.b', long, 'k', '$.c', long), /^LIMIT/);
  await t.rejects(call('JSON.MSET', 'k', '$.a', '1', 'k', '$.a.b', '2'), /^ERROR Cannot insert/);
  t.strictSame(await call('JSON.MGET', 'k', 'new', '.'), ['{"a":{}}', null]);
  t.match(await call('INFO', 'json'), /json_num_documents:1\r/);
});

t.test('each triple of JSON.MSET sees those before it', async (t) => {
  const { call } = await startWithModules(t);
  await call('JSON.SET', 'k', '$', '{"a":{"x":0},"b":[{},{}]}');
  await call('EXPIRE', 'k', 1000);
  const pairs = { '$.n': 1, '$.a.x': 2, '$.b[0].n': 3, '$.b[1].n': 4, '.n': 5, '$.a': { y: 6 } };
  const triples = Object.entries({ ...pairs, '$.a.z': 7, '$.b[*].n': 8, '.b[0].n': 9 });
  await call(
    'JSON.MSET',
    ...triples.flatMap(([path, value]) => ['k', path, JSON.stringify(value)]),
  );
  t.equal(await call('JSON.GET', 'k'), '{"a":{"y":6,"z":7},"b":[{"n":9},{"n":8}],"n":5}');
  t.ok((await call('TTL', 'k')) > 0);
});

t.test('a path that cannot be parsed is an error in every command', async (t) => {
  const { call } = await startWithModules(t);
  await call('JSON.SET', 'k', '$', '[{"home":{"city":"Oslo"}}]');
  const names = 'DEL FORGET GET MGET TYPE RESP OBJKEYS OBJLEN ARRLEN STRLEN'.split(' ');
  for (const path of [
    '$[?(@.home.city=="Oslo")]',
    '$[0].none[',
    '$...a',
    '$[0][?(@.a==$.b[1:])]',
  ]) {
    for (const name of names) {
      for (const key of ['k', 'missing'])
        await t.rejects(call(`JSON.${name}`, key, path), /^SYNTAXERR/);
    }
    for (const name of ['CLEAR', 'TOGGLE', 'ARRPOP']) {
      await t.rejects(call(`JSON.${name}`, 'k', path), /^SYNTAXERR/);
    }
  }
});

slowTest(
  '`!= null` selects what is not null, and such a write is propagated as its effects',
  async (t) => {
    const { call, server } = await startWithModules(t);
    await call('JSON.SET', 'k', '$', '[{"m":null},{"m":"a"},{},{"m":[]},{"m":0}]');
    t.equal(await call('JSON.GET', 'k', '$[?(@.m!=null)].m'), '["a",[],0]');
    const propagated = propagatedBy(server);
    t.equal(await call('JSON.DEL', 'k', '$[?(@.m!=null && @.m)]'), 3);
    const deletions = ['$[4:5]', '$[3:4]', '$[1:2]'].map((path) => `JSON.DEL k ${path}`);
    t.strictSame(propagated(), ['MULTI', ...deletions, 'EXEC']);
    // The replay at the end of the test compares the results of these.
    await call('JSON.SET', 'k', '$', JSON.stringify(Array(500).fill({ m: { 'a"\\': [1, 2] } })));
    await call('EXPIRE', 'k', 1000);
    for (const some of ['$[0:3][?(@.m!=null)].m', '$[?(@.m!=null)].m']) {
      await call('JSON.MSET', 'k', `${some}.n`, '1', 'other', '$', '2');
      await call('JSON.ARRINSERT', 'k', `${some}.*`, 0, '7', '8');
      await call('JSON.ARRTRIM', 'k', `${some}.*`, 1, 2);
      await call('JSON.MERGE', 'k', some, '{"n":null,"b":[1],"c":2}');
      await call('JSON.CLEAR', 'k', `${some}.b`);
    }
  },
);

slowTest('a result over a limit is refused before it is built', async (t) => {
  const { call, server } = await startWithModules(t);
  const { blocks, writer } = workspaceOf(server.engine.context.keyspace);
  const megabyte = 'x'.repeat(2 ** 20);
  await call('JSON.SET', 'k', '$', JSON.stringify({ a: Array(3000).fill(''), b: [megabyte] }));
  let [blockCount, longest] = [0, 0];
  const [allocate, empty] = [blocks.allocate.bind(blocks), writer.empty.bind(writer)];
  blocks.allocate = (bytes) => {
    blockCount++;
    return allocate(bytes);
  };
  writer.empty = () => {
    longest = Math.max(longest, writer.used);
    empty();
  };
  for (const name of ['SET', 'MERGE', 'STRAPPEND']) {
    await t.rejects(call(`JSON.${name}`, 'k', '$.a[*]', `"${megabyte}"`), /^LIMIT Document size/);
  }
  const repeated = `$.b[${Array(3000).fill(0)}]`;
  await t.rejects(call('JSON.GET', 'k', repeated), /^LIMIT Reply size/);
  await t.rejects(call('JSON.RESP', 'k', repeated), /^LIMIT Reply size/);
  await t.rejects(call('JSON.GET', 'k', 'INDENT', megabyte), /^LIMIT Reply size/);
  await t.rejects(call('JSON.MGET', ...Array(3000).fill('k'), '.b'), /^LIMIT Reply size/);
  t.strictSame([blockCount, longest <= 16 * 2 ** 20], [0, true]);
});

slowTest('the meter counts what the writer writes', async (t) => {
  const random = seeded(t);
  const { keyspace } = (await startWithModules(t)).server.engine.context;
  const workspace = workspaceOf(keyspace);
  for (let i = 0; i < 30; i++) {
    const text = Buffer.from(JSON.stringify(randomJson(random, 100 * i)));
    const node = workspace.reader.read(text, 0, text.length, 1000);
    const layout = i % 3 === 0 ? null : { indent: '123', newline: '12345', space: '1234567' };
    const meter = new TextMeter(blocksOf(keyspace), layout);
    workspace.writer.layout = layout;
    for (const out of [meter, workspace.writer]) out.value(node, 2);
    t.equal(meter.length, workspace.writer.used);
    workspace.reset();
  }
});

slowTest('a large object that one command searches often gives the same answers', async (t) => {
  const { call } = await startWithModules(t);
  const object = members(5000);
  const text = JSON.stringify(object);
  await call('JSON.SET', 'k', '$', `[${text.slice(0, -1)},"k7":"again"}]`);
  const reversed = Object.entries({ ...object, k7: 'again' }).reverse();
  t.strictSame(
    await call('JSON.ARRINDEX', 'k', '$', JSON.stringify(Object.fromEntries(reversed))),
    [0],
  );
  const patch = members(6000, (i) => (i % 2 === 0 ? null : -i));
  await call('JSON.MERGE', 'k', '$[0]', JSON.stringify(patch));
  const expected = Object.entries(patch).filter(([, value]) => value !== null);
  t.ok((await call('JSON.GET', 'k', '[0]')) === JSON.stringify(Object.fromEntries(expected)));
});

for (const padding of [0, 20_000]) {
  t.test(`a whole double stays a double beside ${padding} other elements`, async (t) => {
    const { call } = await startWithModules(t, { config: { 'enable-debug-command': 'yes' } });
    const padded = `{"n":[1.5,-1.5,3,123456789012345678901],"rest":[${Array(padding).fill(0.5)}]}`;
    await call('JSON.SET', 'k', '$', padded);
    await call('JSON.NUMINCRBY', 'k', '$.n[0:2]', '0.5');
    await call('JSON.NUMINCRBY', 'k', '$.rest[*]', '0.5');
    t.equal(await call('JSON.GET', 'k', '.n'), '[2,-1,3,123456789012345678901]');
    const digest = await call('DEBUG', 'DIGEST-VALUE', 'k');
    await call('COPY', 'k', 'copy');
    await call('EVAL', "redis.call('RESTORE', 'restored', 0, redis.call('DUMP', 'k'))", 0);
    const check = async (key: string) => {
      const types = ['number', 'number', 'integer', 'number'];
      t.strictSame(await call('JSON.TYPE', key, '$.n[*]'), types, key);
      t.strictSame(await call('DEBUG', 'DIGEST-VALUE', key), digest, key);
    };
    for (const key of ['copy', 'restored']) await check(key);
    await call('DEBUG', 'RELOAD');
    await check('k');
    t.equal(await call('JSON.GET', 'k', '.n'), '[2.0,-1.0,3,123456789012345678901]');
  });
}

t.test('a whole double stays a double for replicas and the AOF', async (t) => {
  const { call, server } = await startWithModules(t);
  await call('JSON.SET', 'n', '$', '{"a":1.5}');
  await call('JSON.NUMINCRBY', 'n', '$.a', '1.5');
  const propagated = propagatedBy(server);
  await call('JSON.SET', 'n', '$["b/c"]', '1');
  t.strictSame(propagated(), ['JSON.SET n  {"a":3.0,"b/c":1}']);
  // The replay at the end of the test compares the types.
  await call('JSON.SET', 'm', '$', '[0.5,0.5]');
  for (const step of ['0.5', '1']) await call('JSON.NUMINCRBY', 'm', '$[*]', step);
  t.equal(await call('JSON.NUMINCRBY', 'm', '$[0]', '9007199254740993'), '[9007199254740994]');
  t.strictSame(await call('JSON.TYPE', 'm', '$[*]'), ['number', 'number']);
});

const MIXED = '[{"a":1},{"a":"x"},{"a":null},{"a":[]},{}]';

for (const [document, path, selected] of [
  ['[1,2,3,4]', '$[::-1]', '[4,3,2,1]'],
  ['[1,2,3,4]', '$[2::-1]', '[3,2,1]'],
  ['[1,2,3,4]', '$[:1:-1]', '[4,3]'],
  ['[1,2,3,4]', '$[9:-9:-2]', '[4,2]'],
  ['[]', '$[::-1]', '[]'],
  [MIXED, '$[?(@.a!="x")].a', '[1,null,[]]'],
  [MIXED, '$[?(@.a<=1)].a', '[1]'],
  ['{"a":[7],"b":2}', '$[?(@.a[0]==7)].b', '[2]'],
]) {
  t.test(`${path} selects ${selected}, also for a write`, async (t) => {
    const { call } = await startWithModules(t);
    await call('JSON.SET', 'k', '$', document);
    t.equal(await call('JSON.GET', 'k', path), selected);
    t.equal(await call('JSON.DEL', 'k', path), JSON.parse(selected).length);
  });
}

t.test('a zero byte does not end a path', async (t) => {
  const { call } = await startWithModules(t);
  await call('JSON.SET', 'k', '$', '{"a":1}');
  await t.rejects(call('JSON.DEL', 'k', '$.a\0b'), /^SYNTAXERR/);
});

t.test('JSON.ARRINDEX counts negative indexes from the end', async (t) => {
  const { call } = await startWithModules(t);
  await call('JSON.SET', 'k', '$', '[1,2,1,2]');
  t.equal(await call('JSON.ARRINDEX', 'k', '.', 1, -2), 2);
  t.equal(await call('JSON.ARRINDEX', 'k', '.', 2, 0, -2), 1);
});

for (const [document, request, reply, effects] of [
  ['[1,2,3]', 'ARRTRIM k . 1 -1', 2, ['DEL k $[0:1]']],
  ['[1,2,3]', 'ARRTRIM k . -1 -1', 1, ['DEL k $[0:2]']],
  ['[1,2,3]', 'ARRTRIM k . 0 -9', 0, ['SET k  []']],
  ['{"a":1}', 'MERGE k $ {"a":null,"b":2}', 'OK', ['DEL k $["a"]', 'SET k $["b"] 2']],
  ['{"a":1}', 'MERGE new $ {"b":2}', 'OK', ['SET new $ {"b":2}']],
  ['{}', 'SET k $["a/b"] 1', 'OK', ['SET k  {"a/b":1}']],
  ['{}', 'MSET new $ 1 k $["~"] 1', 'OK', ['SET new $ 1', 'SET k  {"~":1}']],
  ['["a\\u0000"]', 'STRAPPEND k [0] "b"', 3, ['SET k $[0] "a\\u0000b"']],
  ['{"a":{"a":1}}', 'SET k $..a 2', 'OK', ['SET k $["a"] 2']],
  ['{"a":{"b":1}}', 'DEL k $..a..b', 1, ['SET k $["a"] {}']],
  ['[-0.0]', 'NUMINCRBY k [0] -0.0', '-0', ['SET k $[0] -0.0']],
  [
    '[3]',
    'NUMMULTBY k [0] 9007199254740993',
    '27021597764222979',
    ['SET k $[0] 27021597764222979'],
  ],
  [
    '[1]',
    'NUMINCRBY k [0] 9007199254740992',
    '9007199254740993',
    ['NUMINCRBY k [0] 9007199254740992'],
  ],
] as const) {
  t.test(`JSON.${request} is propagated in a form that valkey-json follows`, async (t) => {
    const { call, server } = await startWithModules(t);
    await call('JSON.SET', 'k', '$', document);
    const propagated = propagatedBy(server);
    t.equal(await call(...`JSON.${request}`.split(' ')), reply);
    t.strictSame(
      propagated().filter((one) => one.startsWith('JSON')),
      effects.map((one) => `JSON.${one}`),
    );
  });
}

t.test('a name with a slash in a large document makes every Valkey sync again', async (t) => {
  const { call, clock, server } = await startWithModules(t);
  const attach = async (options: string, id = '?', offset = -1) => {
    const replica = new ExactClient(server);
    replica.ask(...`REPLCONF capa eof capa psync2 ${options}`.split(' '));
    const reply = replica.ask('PSYNC', id, `${offset}`);
    await clock.advance(6000);
    return reply + replica.take();
  };
  const kinds = ['version 9.1.2', 'version 9.2.0', 'version 9.2.0 capa any-back-lengths'];
  for (const kind of kinds) await attach(kind);
  await call('JSON.SET', 'k', '$', JSON.stringify(members(5000)));
  const [, id, offset] = /master_replid:(\w+).*master_repl_offset:(\d+)/s.exec(await call('INFO'));
  const propagated = propagatedBy(server);
  await call('JSON.SET', 'k', '$["a/b"]', 1);
  t.strictSame(propagated(), ['JSON.SET k $["a/b"] 1']);
  t.match(await call('INFO'), 'connected_slaves:1\r');
  const answers: string[] = [];
  for (const kind of kinds)
    answers.push(/[A-Z]+/.exec(await attach(kind, id, Number(offset) + 1))[0]);
  t.strictSame(answers, ['FULLRESYNC', 'FULLRESYNC', 'CONTINUE']);
});

t.test('requests in an AOF keep the meaning that they had when they were written', async (t) => {
  const dir = folder(t);
  const lines = [
    'SET k $ {"a":[1,2],"b":[1,2],"c":[1,"x"],"d":3,"e":1}',
    'ARRTRIM k $.a 0 -1',
    'DEL k $.b[::-1]',
    'DEL k $.c[?(@!="x")]',
    'NUMMULTBY k $.d 9007199254740993',
    'DEL k $.e\0f',
  ];
  const text = lines.map((line) => requestText(`JSON.${line}`.split(' '))).join('');
  writeFileSync(join(dir, 'appendonly.aof'), text);
  const { call } = await startWithModules(t, { config: { dir, appendonly: 'yes' } });
  t.equal(await call('JSON.GET', 'k'), '{"a":[],"b":[1,2],"c":[1,"x"],"d":27021597764222976}');
});
