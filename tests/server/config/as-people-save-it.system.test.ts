/** Files as editors save them give the result of the clean file; what is ambiguous is named with file, line and cause. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readNodesConf, writeNodesConf } from '../../../cluster/format/nodes-conf.js';
import { cleanText } from '../../../persistence/text-file.js';
import { Config } from '../../../server/config/config.js';
import { loadConfiguration } from '../../../server/config/file.js';
import { rewriteConfigFile } from '../../../server/config/rewrite.js';
import { readMaterials } from '../../../server/tls/materials.js';
import { Authority, noOpenssl } from '../../helpers/certificates.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { refusalOf, startServer } from '../../helpers/server.js';

const ENCODINGS: Record<string, (text: string) => string | Buffer> = {
  'byte order mark': (text) => `\ufeff${text}`,
  'UTF-16LE': (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'UTF-16 without a mark': (text) => Buffer.from(text, 'utf16le'),
  CR: (text) => text.replaceAll('\n', '\r'),
  'CR, then LF': (text) => text.replace('\n', '\r'),
  'CR CR LF': (text) => text.replaceAll('\n', '\r\r\n'),
  'no last line end': (text) => text.trimEnd(),
  'end-of-file mark': (text) => `${text}\x1a`,
  indented: (text) => text.replace(/^.+$/gm, '  $& \t'),
  'comment line': (text) => `# Ada's file\r${text}`,
};
const FORMS: typeof ENCODINGS = {
  ...ENCODINGS,
  tabs: (text) => text.replaceAll(' ', '\t'),
  'two spaces': (text) => text.replaceAll(' ', '  '),
  capitals: (text) => text.replace(/^\w+/gm, (word) => word.toUpperCase()),
};

function load(t: Test, contents: string | Buffer, args: readonly string[] = []) {
  const path = join(temporaryFolder(t), 'my.conf');
  writeFileSync(path, contents);
  const config = new Config();
  const sources = { version: '', isSentinel: true, readStdin: () => '' };
  return { config, path, ...loadConfiguration(config, [path, ...args], sources) };
}

t.test('valkey.conf, also after CONFIG REWRITE', async (t) => {
  for (const [name, form] of Object.entries(FORMS)) {
    const first = load(t, form('# cache\nmaxmemory 100mb\nrequirepass voilà\n'));
    rewriteConfigFile(first.path, first.config);
    for (const { config, warnings } of [first, load(t, readFileSync(first.path))]) {
      const seen = [config.values.maxmemory, config.path('requirepass'), warnings];
      t.strictSame(seen, [104_857_600, 'voilà', []], name);
    }
  }
  t.equal(load(t, 'requirepass "a\rb"\n').config.values.requirepass, 'a\rb');
});

t.test('the ACL file', async (t) => {
  const clean = 'user default on nopass +@all\nuser app on >secret ~app:* (+get ~b)\n';
  const dir = t.testdir({ 'users.acl': clean });
  const { call } = await startServer(t, { config: { dir, aclfile: 'users.acl' } });
  const wanted = await call('ACL', 'LIST');
  const reload = (contents) => {
    writeFileSync(join(dir, 'users.acl'), contents);
    return call('ACL', 'LOAD');
  };
  for (const [name, form] of Object.entries(FORMS)) {
    await reload(form(clean));
    t.strictSame(await call('ACL', 'LIST'), wanted, name);
  }
  t.match(await refusalOf(reload('\nuser a on # reports')), /users\.acl:2: .* begins no comment/);
  t.match(await refusalOf(reload('user a on\u00a0+get')), /users\.acl:1: a no-break space/);
});

t.test('nodes.conf', async (t) => {
  const node = `${'a'.repeat(40)} 127.0.0.1:7000@17000,Host myself,master - 0 0 1 connected 0-5`;
  const clean = `${node}\nvars currentEpoch 3 lastVoteEpoch 2\n`;
  const read = (text) => writeNodesConf(readNodesConf(cleanText(Buffer.from(text)), false));
  t.match(read(clean), /,Host,.*currentEpoch 3 lastVoteEpoch 2/s);
  for (const [name, form] of Object.entries(FORMS)) t.equal(read(form(clean)), read(clean), name);
  t.throws(() => read(`${node} # first\n`), /Line 1 .* begins no comment/);
});

t.test('PEM files', { skip: noOpenssl }, async (t) => {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('server');
  const files = { 'tls-cert-file': cert, 'tls-key-file': key, 'tls-ca-cert-file': authority.cert };
  const certificatesWith = (form) => {
    const config = new Config();
    for (const [name, path] of Object.entries(files)) {
      writeFileSync(`${path}.saved`, form(readFileSync(path, 'utf8')));
      config.override(name, `${path}.saved`);
    }
    return readMaterials(config.values).certificates;
  };
  const wanted = certificatesWith(String);
  for (const [name, form] of Object.entries(ENCODINGS))
    t.strictSame(certificatesWith(form), wanted, name);
});

t.test('a refused line is named with its file and the likely cause', async (t) => {
  const causes = {
    'maxmemory 100mb # enough': 'begins no comment',
    'maxmemory\u00a0100mb': 'no-break space',
    'save \u201c\u201d': 'typographic quote',
    'maxmemory\u2013policy noeviction': 'typographic dash',
    'maxmemory 1GiB': 'units k, kb',
    'maxmemory 100 mb': 'without a space',
    'timeout 30s': "'30s' has a unit",
  };
  for (const [line, cause] of Object.entries(causes)) {
    t.throws(() => load(t, `\n${line}\n`), new RegExp(`my\\.conf, line 2: .*${cause}`), line);
  }
  const folder = t.testdir({ 'a.conf': 'hz 20', 'b.conf': 'hz 30\nhz x\n' });
  t.throws(() => load(t, `include ${folder}/*.conf`), /b\.conf, line 2\n$/);
});

t.test('an accepted but ambiguous line gets a warning, without the password', async (t) => {
  const warningsOf = (line) => load(t, line).warnings.join();
  t.match(warningsOf('requirepass sesame\u00a0'), /my\.conf, line 1: a no-break space/);
  t.notMatch(warningsOf('requirepass sesame\u00a0'), 'sesame');
  t.match(warningsOf(Buffer.from('requirepass \x93a\x94', 'latin1')), 'typographic quote');
  t.match(warningsOf('bind 127.0.0.1 # local'), 'begins no comment');
  t.match(warningsOf('sentinel down-after-milliseconds m 30s'), 'it is read as 30');
  t.equal(warningsOf('requirepass "a \u201c #b"'), '', 'in straight quotes it is meant');
  t.equal(warningsOf(`user a on #${'0'.repeat(64)}`), '');
});

t.test('one argument with all words is split like a line', async (t) => {
  const values = { '""': '', "''": '', '60 1 ': '60 1', '900 1  300\t10': '900 1 300 10' };
  for (const [value, wanted] of Object.entries(values)) {
    t.equal(load(t, '', ['--save', value]).config.text('save'), wanted, value);
  }
  t.throws(() => load(t, '', ['--save', '"']), /Unbalanced quotes/);
});

t.test('the program warns of a requirepass without effect', async (t) => {
  const aclfile = join(t.testdir({ 'users.acl': 'user app on >"secret"\n' }), 'users.acl');
  const logOf = async (...args) => {
    const own = ['--port', `${await freePort()}`, '--requirepass', 'pw'];
    const program = startProgram(t, [...own, ...args]);
    await program.says('Ready to accept');
    return program.stdout();
  };
  const log = await logOf('--aclfile', aclfile);
  t.match(log, / # .*users\.acl:1: quotes are read as part of the word/);
  t.match(await logOf('--user', 'default', 'on', '>other'), 'that password is not accepted');
  t.notMatch(await logOf('--user', 'default', 'on', '>pw'), 'requirepass');
});
