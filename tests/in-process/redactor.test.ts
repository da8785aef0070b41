/** Which values a report treats as secrets, and in which forms it finds them. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { gzipSync } from 'node:zlib';
import { encode } from '@msgpack/msgpack';
import t from 'tap';
import { secretsOfVariables } from '../../in-process/report/known-secrets.js';
import { Redactor } from '../../in-process/report/redactor.js';
import { ROOT } from '../helpers/packed.js';

const redactorOf = (secrets) => new Redactor(secrets.map((secret) => [secret, '', true]));
const redactorFor = (env) => new Redactor(secretsOfVariables(Object.entries(env)));
const plainMarks = (text) => text.replace(/\(\w+ #\d+\)/g, '#');
const runsOf = (text) => [...text.slice(11)].map((_, i) => text.slice(i, i + 12));

const TABLE = readFileSync(join(ROOT, 'tests/fixtures/variables.txt'), 'utf8');
const VARIABLES = [...TABLE.matchAll(/^(\w+)=(.*)/gm)].map(([, name, labelled]) => ({
  name,
  value: labelled.replace(/[«»]/g, ''),
  secret: /«(.*)»/.exec(labelled)?.[1],
}));

t.test('the secrets of applications are hidden, whole and apart, except stand-ins', async (t) => {
  t.ok(VARIABLES.length >= 100);
  const shown = VARIABLES.filter(({ name, secret, value }) => {
    const redactor = redactorFor({ [name]: value });
    return (
      secret && (redactor.text(secret) !== `(${name} #1)` || redactor.text(value).includes(secret))
    );
  });
  t.strictSame(
    shown.map(({ secret }) => secret),
    ['root', 'test', 'dev'],
  );
});

t.test('no run of 12 bytes of a generated value is shown, whatever its name', async (t) => {
  const values = ['hex', 'base64', 'base64url'].flatMap((encoding) =>
    Array.from({ length: 300 }, (_, i) => createHash('sha256').update(`${i}`).digest(encoding)),
  );
  const redactor = redactorFor(Object.fromEntries(values.map((value, i) => [`V${i}`, value])));
  const shown = values.flatMap(runsOf).filter((run) => redactor.text(`x${run}y`).includes(run));
  t.ok(shown.length <= 3, 'except the few that happen to be words and numbers');
});

t.test('words, numbers and paths are hidden only as a whole value', async (t) => {
  const project = '/tmp/tmp.Zq81Xk2LmB7w/subscription-service';
  const env = {
    PWD: project,
    npm_package_json: `${project}/package.json`,
    npm_package_name: 'subscription-service',
    QUEUE_NAME: 'notifications',
    MAIL_FROM: 'noreply@example.com',
    REDIS_URL: 'redis://redis-1.cache.internal:6379',
    BUILD: 'nightly-1700000000123',
    PHRASE: 'ripple velvet canyon oyster',
    JWT_SECRET: 'test-application-secret-for-checkout',
    COOKIE_KEYS: 'correcthorsebattery,anotherstaplephrase',
  };
  const redactor = new Redactor(secretsOfVariables(Object.entries(env), project), project);
  const texts = [
    `subscription:42 notification:42 ada@example.com redis-1 1700000000123 ${project}/src`,
    'subscription-service:1 x-application:1 velvet canyon',
    '«notifications»:42 «noreply@example.com» «ripple velvet canyon oyster»',
    "'«ripple velvet ca»...' «secret-for-checkout» «correcthorsebattery»",
  ];
  for (const text of texts)
    t.equal(plainMarks(redactor.text(text.replace(/[«»]/g, ''))), text.replace(/«.*?»/g, '#'));
  t.equal(plainMarks(redactor.title(`notifications > ${env.PHRASE}`, false)), 'notifications > #');
});

t.test('short settings that are words or numbers stay', async (t) => {
  const settings = VARIABLES.filter(
    ({ secret, value }) => !secret && /^([a-z:_.]{1,11}|\d{1,11})$/i.test(value),
  );
  t.ok(settings.length >= 25);
  t.strictSame(
    settings.filter(({ name, value }) => redactorFor({ [name]: value }).text(value) !== value),
    [],
  );
});

t.test('the parts of a value are hidden where they stand alone', async (t) => {
  const key = '\x01\xfe binary \x80\x90 key';
  const redactor = redactorFor({
    A_AUTH: 'operator:letmein',
    B_TOKEN: 'Bearer sesame',
    C: 'one,7hG2kL9p,other',
    D_URL: 'redis://:a%20bc@cache',
    E: btoa(JSON.stringify({ phrase: 'ripple velvet canyon', password: 'tulip' })),
    F: Buffer.from(key, 'latin1').toString('hex'),
  });
  t.equal(
    redactor.bytes(`operator letmein sesame 7hG2kL9p a bc, ripple velvet canyon tulip, ${key}`),
    'operator (A_AUTH #1) (B_TOKEN #2) (C #3) (D_URL #4), (E #5) (E #6), (F #7)',
  );
});

t.test('generated tokens are hidden, and equal ones get equal marks', async (t) => {
  const redactor = redactorOf([]);
  const [lower, digits] = ['abcdefghijklmnopqrstuvwxyz', '0123456789'];
  const alphabets = {
    hex: `${digits}abcdef`,
    base32: `${lower.toUpperCase()}234567`,
    base36: lower + digits,
    base64: `${lower + lower.toUpperCase() + digits}+/`,
    letters: lower + lower.toUpperCase(),
  };
  for (const [name, alphabet] of Object.entries(alphabets)) {
    const tokenOf = (seed, length) =>
      [...createHash('sha512').update(`${name} ${seed}`).digest().subarray(0, length)]
        .map((byte) => alphabet[byte % alphabet.length])
        .join('');
    const shown = (length) =>
      Array.from({ length: 1000 }, (_, i) => tokenOf(i, length)).filter(
        (one) => redactor.text(one) === one,
      );
    t.strictSame(shown(32), [], name);
    t.ok(shown(16).length <= 20, name);
  }
  const [a, b] = ['6a174c20-f6de-453c-94d2-6018fcceff64', 'Xk9#mP2$vL5@nQ8!'];
  t.equal(
    redactorOf([]).text(`session:${a} ${b} lock_${a}-owner`),
    'session:(hidden #1) (hidden #2) lock_(hidden #1)-owner',
  );
});

t.test('names made of words and numbers stay', async (t) => {
  const names = `getUserByIDAndEmail XMLHttpRequestUpload toHaveBeenCalledWith oauth2AccessTokenCache user1ProfileSettings
    rate-limit/api/v2/users/123456 report-2024-01-05T13:30:00.000Z ERR_ASSERTION_FAILED e2e-checkout-flow-17 GEORADIUSBYMEMBER
    bull:email-notifications:stalled-check 1700000000000-1700000000001 thumbnail_1920x1080_webp ${'x'.repeat(100)}
    tests/integration/shoppingCart.test.js:12:5 Benutzereinstellungen maxRetriesPerRequest sha256ChecksumOfFile`;
  t.equal(redactorOf([]).text(names), names);
});

t.test('what the page would decode shows no secret', async (t) => {
  const redactor = redactorFor({ PIN: '4711', CARD: '4111111111111111', DB_PASSWORD: 'tulip' });
  const bytesOf = (array) => Buffer.from(array).toString('latin1');
  t.equal(redactor.bytes(bytesOf(gzipSync('tulip'))), '(gzip #1)');
  for (const value of [4711, 4111111111111111, 'tulip']) {
    const packed = bytesOf(encode([value, 65]));
    t.equal(plainMarks(redactor.bytes(packed)).replace('\xa5', ''), '\x92#A', `${value}`);
  }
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
    t.strictSame(new Set(shown), new Set(["<'(PW #1)'>"]), name);
  }
  const redactor = redactorFor({ PW: 'pässword' });
  t.equal(redactor.text('p\\xe4ssword'), '(PW #1)', "Python's ascii");
  for (const user of ['a:', 'ab:', 'abc:']) {
    const shown = redactor.text(Buffer.from(`${user}pässword`).toString('base64'));
    t.matchStrict(shown, /^\w{0,6}\(PW #\d\)[\w=]{0,3}$/, 'base64');
    for (const secret of ['4711', 'xyz', 's3cr3']) {
      const texts = [secret, user + secret, `${user}7${secret}7`].map((one) => btoa(one));
      const [alone, login, other] = texts.map((one) =>
        redactorFor({ PW: secret }).text(`k:${one}`),
      );
      t.matchStrict([alone, login], [/^k:\(PW #1\)=*$/, /^k:\(PW #1\)=*$/], 'a short one');
      t.equal(other, `k:${texts[2]}`);
    }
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
    [['the first line\nthe second line'], '> the first line\n> the second line', '> #> #'],
  ];
  for (const [secrets, text, expected] of cases)
    t.equal(plainMarks(redactorOf(secrets).text(text)), expected);
});

t.test('URLs and connection strings need no variable', async (t) => {
  const texts = [
    'redis://:«unknown»@host:1/0 http://host:1/a@b http://host:1?to=a@b http://[::1]:1/a@b',
    'https://«tok_8hJd3Lq5vNc1»@git.example ssh://git@git.example',
    'url=https://host/?key=cart&access_token=«abc»&password=«x,1»&a=b',
    'Server=db;Password=«hun ter&»;Timeout=30 host=db password=«hunter» port=1',
    'PWD=/home key=user:1 token=3f9a1c7e',
  ];
  for (const text of texts) {
    const shown = redactorOf([]).text(text.replace(/[«»]/g, ''));
    t.equal(plainMarks(shown), text.replace(/«.*?»/g, '#'));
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
      '*4\r\n$4\r\n$1\r\n\r\n:42\r\n-ERR 42\r\n$42\r\n42 cut',
      '*4\r\n$4\r\n$1\r\n\r\n+#\r\n-ERR #\r\n# cut',
    ],
    ['%1\r\n=6\r\ntxt:42\r\n~2\r\n,1.5\r\n_\r\n', '%1\r\n=15\r\ntxt:#\r\n~2\r\n,1.5\r\n_\r\n'],
    ['+OK\r\n-ERR 42 is cu', '+OK\r\n-ERR # is cu'],
    ['$EOF:42\r\nREDIS 42', '$EOF:#\r\nREDIS #'],
  ];
  for (const [reply, expected] of cases)
    t.equal(plainMarks(redactorOf(['42']).reply(reply, false)), expected);
});
