/** JSON and Bloom under `emulate redis`. At the end of each test, a server in the default mode replays the effects. */

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createServer } from 'valkey-ts';
import { longRunSize } from '../helpers/long-run.js';
import { jsonText } from '../helpers/module-requests.js';
import { ExactClient, requestText } from '../helpers/modules.js';
import { temporaryFolder } from '../helpers/program.js';
import { redisCoreRequest, redisJsonRequest } from '../helpers/redis-requests.js';
import { seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';
import { untilReply } from '../helpers/until.js';

async function start(t: Test, document: unknown) {
  const started = await startServer(t, { emulate: 'redis' });
  await started.call('JSON.SET', 'k', '$', JSON.stringify(document));
  return started;
}

const SHOP = {
  limit: 10,
  'in-stock': true,
  items: [
    { name: 'Éclair', price: 4, maker: { city: 'Oslo' }, tags: ['a', 'b'] },
    { name: 'pie\ncake', price: 10.0, maker: null, tags: [] },
    { name: 'tart', price: '12' },
  ],
};

t.test('paths follow RFC 9535', async (t) => {
  const { call } = await start(t, SHOP);
  const [first, second, third] = SHOP.items.map(({ name }) => name);
  for (const [filter, expected] of Object.entries({
    '::-1': [third, second, first],
    '2,0:1,-1': [third, first, third],
    '?@.maker.city == "Oslo"': [first],
    '?(!@.maker)': [third],
    '?@.maker != null': [first, third],
    '?@.price >= $.limit || @.price < "2"': [second, third],
    '?@.tags == $.items[1].tags': [second],
    '?@.none == @.neither && length(@.name) == 6': [first],
    '?count(@..*) > 4': [first],
    "?value(@..city) == 'Osl\\u006f'": [first],
    '?@.tags[?@ == "b"]': [first],
    '?match(@.name, "\\\\p{Lu}.*|pie.cake|t")': [first],
    '?search(@.name, "a[rk]")': [second, third],
    '?match(@.name, "(")': [],
    '?(@.name =~ "(?i)^é")': [first],
  })) {
    t.strictSame(
      JSON.parse(await call('JSON.GET', 'k', `$.items[${filter}].name`)),
      expected,
      filter,
    );
  }
  t.equal(
    await call('JSON.GET', 'k', '$[?@ == 10]'),
    '[10]',
    'a filter tests the values of an object',
  );
  t.equal(
    await call('JSON.GET', 'k', 'in-stock', '.items.[0].price'),
    '{"in-stock":true,".items.[0].price":4}',
  );
  for (const path of [
    '$.',
    '$[01]',
    '$[?@.* == 1]',
    '$[?length(@)]',
    '$[?count(1) == 1]',
    "$['\\x']",
  ]) {
    await t.rejects(call('JSON.DEL', 'k', path), /^ERR JSONPath syntax error/, path);
  }
});

t.test('no path or pattern takes long', async (t) => {
  const deep = JSON.parse('['.repeat(100) + ']'.repeat(100));
  const patterns = Array.from({ length: 200 }, (_, i) => `(?i)[\\x{100}-\\x{ffff}]${i}`);
  const { call } = await start(t, {
    deep,
    patterns,
    short: `${'a'.repeat(60)}!`,
    long: 'ab'.repeat(1e5),
  });
  t.equal(await call('JSON.GET', 'k', '$[?match(@, "(a+)+")]'), '[]');
  for (const path of [
    `$.deep${'[0,0]'.repeat(60)}.a`,
    `$.deep${'..*'.repeat(9)}.a`,
    `$.deep${'..[?@'.repeat(9)}.a${']'.repeat(9)}`,
    `$[?${'('.repeat(100)}@${')'.repeat(100)}]`,
    '$[?@ =~ "a.{1000}c"]',
    '$[?@ =~ "(a{1000}){1000}"]',
    '$.patterns[?@ =~ @]',
  ]) {
    await t.rejects(call('JSON.GET', 'k', path), /^LIMIT/, path.slice(0, 30));
  }
});

t.test("commands act as RedisJSON's", async (t) => {
  const { call } = await start(t, {});
  const document = { a: [0, 1, 2.5, 3], b: { a: [7] }, n: 3, s: 'x' };
  await call('EXPIRE', 'k', 1000);
  for (const [line, reply, after] of [
    ['ARRTRIM $.a 1 -2', [2], { a: [1, 2.5] }],
    ['ARRINDEX $.a 3 0 -1', [-1]],
    ['ARRINDEX $.a 3.0', [-1]],
    ['ARRAPPEND ..a 9', 2],
    ['NUMPOWBY $.n 3', '[27]', { n: 27 }],
    ['NUMINCRBY $.a[2,3] 0.5', '[3.0,3.5]'],
    ['CLEAR $.*', 3, { a: [], n: 0, s: 'x' }],
    ['DEL $..*', 4],
    ['SET $.no.where 1', null],
    ['OBJKEYS $.*', [null, ['a'], null, null]],
    ['RESP .b', ['{', 'a', ['[', 7]]],
  ]) {
    await call('JSON.SET', 'k', '$', JSON.stringify(document));
    const [name, ...words] = line.split(' ');
    t.strictSame(await call(`JSON.${name}`, 'k', ...words), reply, line);
    for (const [member, value] of Object.entries(after ?? {})) {
      t.strictSame(JSON.parse(await call('JSON.GET', 'k', member)), value);
    }
  }
  t.equal(await call('TTL', 'k'), 1000, 'a write to the root keeps the TTL');
  await t.rejects(call('JSON.GET', 'k', '.none'), { message: "ERR Path '$.none' does not exist" });
  await t.rejects(call('JSON.SET', 'new', '$.a', 1), /new objects must be created at the root/);
  await t.rejects(call('JSON.STRLEN', 'new', '$'), /a key that doesn't exist/);
  await t.rejects(call('JSON.SET', 'k', '$..none', 1), /wrong static path/);
  await t.rejects(call('JSON.NUMPOWBY', 'k', '$.n', '99999999999'), /numeric overflow/);
  await t.rejects(call('JSON.SET', 'k', '$', '[1.5]', 'FPHA', 'FP16'), /does not support FPHA/);
});

t.test('replies have the shapes of Redis in RESP2 and RESP3', async (t) => {
  const client = new ExactClient((await start(t, { n: 1 })).server);
  client.ask('BF.RESERVE', 'f', '0.01', '50', 'EXPANSION', '0', 'NONSCALING');
  for (const [line, ...replies] of [
    ['JSON.TYPE k', '$6 object', '*1 $6 object'],
    ['JSON.TYPE k $.n', '*1 $7 integer', '*1 *1 $7 integer'],
    ['JSON.TYPE none', '$-1', '*1 _'],
    ['JSON.NUMINCRBY k .n 0', '$1 1', '*1 :1'],
    ['BF.MEXISTS f a', '*1 :0', '*1 #f'],
    ['BF.INFO f CAPACITY', '*1 :50', '%1 +Capacity :50'],
    ['BF.INFO f EXPANSION', '*1 $-1', '%1 +Expansion rate _'],
  ]) {
    for (const [i, reply] of replies.entries()) {
      client.ask('HELLO', `${2 + i}`);
      t.equal(
        client
          .ask(...line.split(' '))
          .replaceAll('\r\n', ' ')
          .trim(),
        reply,
        line,
      );
    }
  }
});

t.test(
  'a replica of Redis runs its JSON requests as RedisJSON does, in the default mode too',
  async (t) => {
    const writes = [
      'JSON.SET k $ [0,1,2,3]',
      'JSON.ARRTRIM k $ 1 -1',
      'JSON.DEL k $[?@>2]',
      'JSON.NUMPOWBY k $[*] 2',
    ];
    const emptyRdb = `REDIS0012\xff${'\0'.repeat(8)}`;
    const stream = writes.map((line) => requestText(line.split(' '))).join('');
    const primary = net.createServer((socket) => {
      socket
        .on('error', () => {})
        .on('data', (bytes) => {
          for (const [, name, option] of String(bytes).matchAll(
            /\n(PING|REPLCONF|PSYNC)\r\n(?:\$\d+\r\n(ACK))?/g,
          )) {
            if (name === 'PSYNC')
              socket.write(
                `+FULLRESYNC ${'a'.repeat(40)} 0\r\n$${emptyRdb.length}\r\n${emptyRdb}${stream}`,
                'latin1',
              );
            else if (option === undefined) socket.write(name === 'PING' ? '+PONG\r\n' : '+OK\r\n');
          }
        });
    });
    await once(primary.listen(0, '127.0.0.1'), 'listening');
    const config = {
      replicaof: `127.0.0.1 ${primary.address().port}`,
      dir: temporaryFolder(t),
      save: '',
    };
    const replica = await createServer({ modules: ['json'], config });
    await t.resolves(untilReply(() => replica.call('JSON.GET', 'k').catch(String), /^\[1,4\]$/));
    await replica.close();
    primary.close();
  },
);

t.test('random writes give a server in the default mode the same data', async (t) => {
  const random = seeded(t);
  const client = new ExactClient((await start(t, {})).server);
  const key = () => `j${random.int(3)}`;
  let accepted = 0;
  for (let i = 0; i < longRunSize(1500, 4000); i++) {
    if (i % 10 === 0) client.ask('JSON.SET', key(), '$', jsonText(random));
    if (i % 50 === 0) client.ask('EXPIRE', key(), '1000');
    for (const words of [
      redisJsonRequest(random, key),
      redisCoreRequest(random, (group) => group + random.int(2)),
    ]) {
      const reply = client.ask(...words);
      if (reply.startsWith('-ERR internal')) t.fail(words.join(' '));
      if (!reply.startsWith('-')) accepted++;
    }
  }
  t.ok(accepted > 1000, `${accepted} requests were accepted`);
});

t.test(
  "in an AOF, Redis' JSON requests keep their meaning, and so do ours after them",
  async (t) => {
    const config = { appendonly: true, dir: temporaryFolder(t) };
    const files = {
      'appendonly.aof.1.base.rdb': `REDIS0012\xff${'\0'.repeat(8)}`,
      'appendonly.aof.1.incr.aof': [
        'SELECT 0',
        'JSON.SET k $ [0,1,2,3]',
        'JSON.ARRTRIM k $ 1 -1',
        'JSON.DEL k $[?@>2]',
        'JSON.NUMPOWBY k $[*] 2',
      ]
        .map((line) => requestText(line.split(' ')))
        .join(''),
      'appendonly.aof.manifest':
        'file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n',
    };
    mkdirSync(join(config.dir, 'appendonlydir'));
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(config.dir, 'appendonlydir', name), text, 'latin1');
    const warnings = [];
    const open = () =>
      createServer({ config, modules: ['json'], onWarning: (text) => warnings.push(text) });
    const first = await open();
    t.equal(await first.call('JSON.GET', 'k'), '[1,4]');
    // RedisJSON would leave these values as they are.
    await first.call('JSON.SET', 'text', '$', '["a",true]');
    await first.call('JSON.CLEAR', 'text', '$[*]');
    const data = first.dump();
    await first.close();
    const second = await open();
    t.strictSame(second.dump(), data);
    await second.close();
    t.strictSame(warnings, []);
  },
);
