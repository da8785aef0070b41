/** Which values a report treats as secrets, and in which forms it finds them. */
import t from 'tap';
import { secretsOfEnvironment } from '../../../server/in-process/report/known-secrets.js';
import { Redactor } from '../../../server/in-process/report/redactor.js';

t.test('the names of variables', async (t) => {
  const isSecret = (name) => secretsOfEnvironment({ [name]: 'some value' }).length > 0;
  const secret =
    'GITHUB_TOKEN AWS_SECRET_ACCESS_KEY STRIPE_KEY apiKey PGPASSWORD DB_PASS MYSQL_PWD REDISCLI_AUTH VALKEY_PASSWORD SENTRY_DSN GH_PAT npm_config__authToken';
  const harmless =
    'PATH PWD OLDPWD GIT_AUTHOR_NAME SSH_AUTH_SOCK VALKEY_URL VALKEY_TS_REPORT REDIS_KEY_PREFIX TOKEN_FILE';
  t.equal(`${secret} ${harmless}`.split(' ').filter(isSecret).join(' '), secret);
  const env = { USE_AUTH: 'true', TOKEN: '1', DATABASE_URL: 'postgres://ada:a%20bc@db/shop' };
  t.strictSame(secretsOfEnvironment(env), ['a%20bc', 'a bc']);
});

t.test('the forms of a secret', async (t) => {
  const cases = [
    [[''], 'nothing', 'nothing'],
    [['pw'], 'pw upward x:pw', '# upward x:#'],
    [['a.b "c"'], 'a.b "c" a.b%20%22c%22 a.b \\"c\\" aXb "c"', '# # # aXb "c"'],
    [['abcdef', 'defghi', 'abcdefg'], 'xabcdefghix', 'x#x'],
    [['0123456789abcdefghij'], "'0123456789abcd...'", "'#...'"],
    [['the first line\nthe second line'], '> the first line\n> the second line', '> #\n> #'],
    [[], 'redis://:unknown@host:1/0 http://host:1/a@b', 'redis://:#@host:1/0 http://host:1/a@b'],
  ];
  for (const [secrets, text, expected] of cases)
    t.equal(new Redactor(secrets).text(text).replaceAll('(redacted)', '#'), expected);
});

t.test('a reply stays valid RESP', async (t) => {
  t.equal(
    new Redactor(['4']).reply('*4\r\n$4\r\n$1\r\n\r\n:4\r\n-ERR 4\r\n$9\r\n4 cut'),
    '*4\r\n$4\r\n$1\r\n\r\n+(redacted)\r\n-ERR (redacted)\r\n$18\r\n(redacted) cut',
  );
});
