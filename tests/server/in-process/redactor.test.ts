/** Which values a report treats as secrets, and in which forms it finds them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import t from 'tap';
import { secretsOfEnvironment } from '../../../server/in-process/report/known-secrets.js';
import { Redactor } from '../../../server/in-process/report/redactor.js';
import { ROOT } from '../../helpers/packed.js';

const redactorOf = (secrets) => new Redactor(secrets.map((secret) => [secret, '']));
const redactorFor = (env) => new Redactor(secretsOfEnvironment(env));

t.test('the variables of applications: secrets are hidden, and settings are not', async (t) => {
  const table = readFileSync(join(ROOT, 'tests/fixtures/variables.txt'), 'utf8');
  const rows = [...table.matchAll(/^(\w+)=(.*)/gm)];
  t.ok(rows.length >= 100);
  const wrong = rows.flatMap(([, name, labelled]) => {
    const value = labelled.replace(/[«»]/g, '');
    const redactor = redactorFor({ [name]: value });
    const [, secret = ''] = /«(.*)»/.exec(labelled) ?? [];
    const mark = `(redacted: ${name})`;
    const shown = redactor.text(`${value} | ${secret}`);
    const expected = `${labelled.replace(/«.*»/, mark)} | ${secret && mark}`;
    return shown === expected ? [] : [`${name}=${shown}`];
  });
  t.strictSame(wrong, []);
});

t.test('the parts of a secret are hidden where they stand alone', async (t) => {
  const redactor = redactorFor({
    A_AUTH: 'operator:letmein',
    B_TOKEN: 'Bearer 8Jd2Kq9Lx4Zw7Vb1',
    C_KEYS: '7hG2kL9pQ4wE6rT1,3mN8bV5cX0zA7sD2',
    D_URL: 'redis://:a%20bc@cache',
  });
  t.equal(
    redactor.text('operator letmein 8Jd2Kq9Lx4Zw7Vb1 3mN8bV5cX0zA7sD2 a bc'),
    'operator (redacted: A_AUTH) (redacted: B_TOKEN) (redacted: C_KEYS) (redacted: D_URL)',
  );
});

t.test('a secret is hidden in each escape', async (t) => {
  const hex = (byte) => byte.toString(16).padStart(2, '0');
  const inBytes = (text, write) =>
    [...Buffer.from(text)].map((byte) => (byte < 128 ? String.fromCharCode(byte) : write(byte)));
  const json = (text) => JSON.stringify(text).slice(1, -1);
  const escapes = {
    url: encodeURIComponent,
    form: (text) => `${new URLSearchParams({ a: text })}`.slice(2),
    'lowercase URL': (text) => [...Buffer.from(text)].map((byte) => `%${hex(byte)}`).join(''),
    'URL in a URL': (text) => encodeURIComponent(encodeURIComponent(text)),
    json,
    'JSON in JSON': (text) => json(json(text)),
    'JSON of PHP, Go and Python': (text) =>
      json(text)
        .replaceAll('/', '\\/')
        .replace(/[<&\x80-\uffff]/g, (one) => `\\u${hex(one.charCodeAt(0)).padStart(4, '0')}`),
    node: (text) => inspect(text).slice(1, -1),
    'set -x': (text) => text.replaceAll("'", "'\\''"),
    'shlex.quote': (text) => text.replaceAll("'", `'"'"'`),
    'printf %q': (text) =>
      inBytes(text.replace(/[ !-/;-?[-^]/g, '\\$&'), (byte) => `\\${byte.toString(8)}`).join(''),
    'bytes of Python': (text) =>
      inBytes(text.replace(/['\\]/g, '\\$&'), (byte) => `\\x${hex(byte)}`).join(''),
    xml: (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll("'", '&#39;'),
  };
  const secrets = ["it's", 'a b+c/d=e', 'q"u\'o$t!e', 'back\\nslash', 'x&y<z%41', 'pässwörd🔑1'];
  for (const [name, write] of Object.entries(escapes)) {
    const shown = secrets.map((one) => redactorFor({ PW: one }).text(`<'${write(one)}'>`));
    t.strictSame(new Set(shown), new Set(["<'(redacted: PW)'>"]), name);
  }
  const redactor = redactorFor({ PW: 'pässword' });
  t.equal(redactor.text('p\\xe4ssword'), '(redacted: PW)', "Python's ascii");
  for (const user of ['a:', 'ab:', 'abc:']) {
    const shown = redactor.text(Buffer.from(`${user}pässword`).toString('base64'));
    t.matchStrict(shown, /^\w{3,6}\(redacted: PW\)[\w=]{0,3}$/, 'base64');
  }
});

t.test('where a secret begins and ends', async (t) => {
  const cases = [
    [[''], 'nothing', 'nothing'],
    [['pw'], 'pw upward x:pw', '# upward x:#'],
    [['a.b "c"'], 'a.b "c" aXb "c"', '# aXb "c"'],
    [['abcdef', 'defghi', 'abcdefg'], 'xabcdefghix', 'x#x'],
    [['abcdef', 'nickel'], '100%abcdef a\\nickel', '100%# a\\#'],
    [['0123456789abcdefghij'], "'0123456789abcd...'", "'#...'"],
    [['the first line\nthe second line'], '> the first line\n> the second line', '> #\n> #'],
  ];
  for (const [secrets, text, expected] of cases)
    t.equal(redactorOf(secrets).text(text).replaceAll('(redacted)', '#'), expected);
});

t.test('URLs and connection strings need no variable', async (t) => {
  const texts = [
    'redis://:«unknown»@host:1/0 http://host:1/a@b http://host:1?to=a@b http://[::1]:1/a@b',
    'https://«tok_8hJd3Lq5vNc1»@git.example ssh://git@git.example',
    'url=https://host/?key=cart&access_token=«abc»&password=«x,1»&a=b',
    'Server=db;Password=«hun ter&»;Timeout=30 host=db password=«hunter» port=1',
    'PWD=/home key=user:1 token=3f9a1c7e5b2d4f60',
  ];
  for (const text of texts) {
    const shown = redactorOf([]).text(text.replace(/[«»]/g, ''));
    t.equal(shown, text.replace(/«.*?»/g, '(redacted)'));
  }
});

t.test('no text makes the patterns backtrack without end', async (t) => {
  for (const unit of [
    '?11111111111111111111111111111111111111111111a=b',
    '\\',
    '://a:',
    'aBc=',
    '%25',
  ]) {
    const text = unit.repeat(2000 / unit.length);
    t.ok(
      redactorFor({ A_KEY: `${text}x`, PW: 'other' })
        .text(`.${text}`)
        .startsWith('.'),
      unit,
    );
  }
});

t.test('a reply stays valid RESP', async (t) => {
  const cases = [
    [
      '*4\r\n$4\r\n$1\r\n\r\n:4\r\n-ERR 4\r\n$9\r\n4 cut',
      '*4\r\n$4\r\n$1\r\n\r\n+#\r\n-ERR #\r\n# cut',
    ],
    ['%1\r\n=5\r\ntxt:4\r\n~2\r\n,1.5\r\n_\r\n', '%1\r\n=14\r\ntxt:#\r\n~2\r\n,1.5\r\n_\r\n'],
    ['+OK\r\n-ERR 4 is cu', '+OK\r\n-ERR # is cu'],
    ['$EOF:4\r\nREDIS 4', '$EOF:#\r\nREDIS #'],
  ];
  for (const [reply, expected] of cases)
    t.equal(redactorOf(['4']).reply(reply).replaceAll('(redacted)', '#'), expected);
});
