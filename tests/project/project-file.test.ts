import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { EnvFiles } from '../../project/env-files.js';
import { findProjectFile, NO_FILE } from '../../project/project-file.js';
import { temporaryFolder } from '../helpers/program.js';

const ENV = { REDIS_URL: 'redis://cache:1' };
const folder = temporaryFolder(t);
const path = join(folder, 'valkey-ts.config.json');

function read(content, directory = folder) {
  writeFileSync(
    path,
    typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content),
  );
  return findProjectFile(directory, ENV);
}

t.test('the file is found from a subdirectory, however an editor has saved it', async (t) => {
  t.equal(findProjectFile(temporaryFolder(t), ENV), NO_FILE);
  mkdirSync(join(folder, 'a/b'), { recursive: true });
  const file = {
    servers: [{ config: { requirepass: 'é' } }, { addresses: '127.0.0.1', replicas: 1 }],
    allow: ['127.0.0.1:7777', '[::1]:*', '/run/redis.sock'],
  };
  const text = `\ufeff${JSON.stringify(file, null, 2).replaceAll('\n', '\r\n')}`;
  for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le')]) {
    t.strictSame(read(bytes, join(folder, 'a/b')), {
      servers: [
        {
          origin: `${path}: servers[0]`,
          addresses: [],
          hasUsualAddresses: true,
          options: file.servers[0],
          isCluster: false,
        },
        {
          origin: `${path}: servers[1]`,
          addresses: [{ host: '127.0.0.1', port: 6379 }],
          options: { replicas: 1 },
          isCluster: true,
        },
      ],
      allow: ['localhost:7777', 'localhost:*', '/run/redis.sock'],
    });
  }
});

t.test('allow takes REST URLs and variables', async (t) => {
  const { allow } = read({ allow: ['https://db.upstash.io', 'REDIS_URL', 'localhost'] });
  t.strictSame(allow, ['db.upstash.io:443', 'REDIS_URL', 'localhost:6379']);
});

t.test('a mistake is reported with the file and the key, and without a password', async (t) => {
  const one = (server) => ({ servers: [server] });
  const mistakes = [
    ['{"servers": [{"config": {"requirepass": secret}}]}', /it is not valid JSON/],
    ['{"servers": [],}', /it is not valid JSON.* 15/],
    ['', /it is not valid JSON/],
    [[], /the file must be a plain object/],
    [{ server: [] }, /a key must be one of .*'server'/],
    [{ servers: {} }, /servers must be an array/],
    [one(null), /servers\[0\] must be a plain object/],
    [one({ adresses: [] }), /a key of servers\[0\] must be one of .*'adresses'/],
    [one({ toString: 1 }), /a key of servers\[0\] must be one of/],
    [one({ addresses: [] }), /servers\[0\].addresses must be/],
    [one({ addresses: ['a', 'redis://:secret@a b'] }), /servers\[0\].addresses\[1\] must be/],
    [one({ addresses: [6379] }), /servers\[0\].addresses\[0\] must be/],
    [one({ addresses: 'https://a' }), /servers\[0\].addresses\[0\] must be/],
    [one({ emulate: 'redis@5' }), /servers\[0\].emulate must be one of/],
    [one({ modules: [{}] }), /servers\[0\].modules must be an array of 'json'/],
    [one({ shards: '3' }), /servers\[0\].shards must be a whole number/],
    [one({ clock: 'real' }), /servers\[0\].clock must be one of/],
    [one({ users: { app: ['>secret'] } }), /servers\[0\].users must be/],
    [{ servers: [{}, {}] }, /servers\[1\].addresses must be/],
    [
      { servers: [{ addresses: 'a' }, { addresses: 'A:6379' }] },
      /servers\[1\].addresses\[0\] repeats a:6379 from servers\[0\]/,
    ],
    [{ ...one({ addresses: 'a' }), allow: ['a'] }, /allow\[0\] repeats a:6379/],
    [{ listen: 'yes' }, /listen must be true or false/],
    [one({ sentinel: true }), /servers\[0\].sentinel must be a plain object/],
    [one({ sentinel: {} }), /servers\[0\].sentinel.name must be/],
    [one({ sentinel: { name: 'a b' } }), /servers\[0\].sentinel.name must be/],
    [one({ sentinel: { name: 'a', port: 1 } }), /a key of servers\[0\].sentinel must be/],
    [one({ sentinel: { name: 'a', quorum: 2 } }), /sentinel.quorum must be a whole number, 1 to 1/],
    [one({ sentinel: { name: 'a' }, shards: 3 }), /cannot have both shards and sentinel/],
    [
      one({ addresses: 'a', sentinel: { name: 'a', addresses: 'a' } }),
      /sentinel.addresses\[0\] repeats a:6379/,
    ],
    [{ allow: [7777] }, /allow\[0\] must be/],
  ] as const;
  for (const [content, reason] of mistakes) {
    const { message } = t.throws(() => read(content), reason) as Error;
    t.ok(message.startsWith(`Cannot use ${path}: `) && !message.includes('secret'), message);
  }
});

t.test('a value may name its source', async (t) => {
  const root = temporaryFolder(t);
  mkdirSync(join(root, 'sub'));
  const files = {
    '.env': 'A=file\nB=b\n;B=former\nSPACE=x +@all',
    'db.env': 'A=db-$B',
    'bad.env': 'A=1\n;hidden',
    word: '\ufeffhidden é\r\n',
    conf: 'requirepass old\r\nRequirePass "a\\x20b"\r\n# requirepass no\r\nuser app on \'>p\'',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
  const serverOf = (server) => {
    writeFileSync(join(root, 'valkey-ts.config.json'), JSON.stringify({ servers: [server] }));
    return findProjectFile(join(root, 'sub'), {
      ...new EnvFiles(root).preferred,
      A: 'shell',
      EMPTY: '',
    }).servers[0];
  };
  const passwordOf = (requirepass) =>
    serverOf({ config: { requirepass } }).options.config.requirepass;
  const rulesOf = (app) => serverOf({ users: { app } }).options.users.app;
  const values = [
    [`\${A}`, `\${A}`],
    [[{ env: 'A' }, '-', { env: 'B' }, { env: 'EMPTY' }], 'shell-b'],
    [{ env: 'A', file: 'db.env' }, 'db-b'],
    [{ file: 'word' }, 'hidden é'],
    [{ file: 'conf', directive: 'requirepass' }, 'a b'],
    [{ env: 'A', match: 's(h.)' }, 'he'],
  ];
  for (const [value, expected] of values) t.equal(passwordOf(value), expected);
  t.equal(rulesOf({ file: 'conf', directive: 'user app' }), 'on >p');
  t.equal(rulesOf({ file: 'conf', aclUser: 'app' }), "on '>p'");
  t.matchStrict(rulesOf(['on >', { env: 'SPACE' }, ' +get']), /^on #\w{64} \+get$/);
  const sentinel = { name: 'a', config: { requirepass: { env: 'B' } } };
  t.strictSame(serverOf({ sentinel }).sentinel.config, { requirepass: 'b' });
  const errors = [
    [{ env: 'toString' }, /requirepass: the variable toString is not set in the environment or in/],
    [{ env: 'B', file: 'db.env' }, /the variable B is not set in db.env$/],
    [{ env: 'A', file: 'bad.env' }, /bad.env: line 2: (?!.*hidden)/],
    [{ file: 'gone' }, /servers\[0\].config.requirepass: .*gone: no such file$/],
    [{ file: 'word', directive: 'requirepass' }, /word has no line 'requirepass'$/],
    [{ file: 'word', match: '(z)' }, /word has no match/],
    [{ file: 'word', match: 'z' }, /match must be a regular expression with a group/],
    [{ file: 'word', match: '(' }, /match must be/],
    [{ file: 'word', match: '(h)', aclUser: 'a' }, /at most one of/],
    [{ variable: 'A' }, /a key of servers\[0\].config.requirepass/],
    [[{ env: 'A' }, 1], /must be text, or an object/],
    [{}, /with env or file/],
  ];
  for (const [value, message] of errors) t.throws(() => passwordOf(value), message);
});
