/** `init` neither writes nor prints a secret from outside the Compose file. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { redis, translated } from '../helpers/compose.js';

const SECRET = 'zq81xk4w';
const HASH = createHash('sha256').update(SECRET).digest('hex');
const shell = (script: string) => ({ command: ['sh', '-c', script] });
const mounted = (command: string) => ({ command: `redis-server ${command}`, volumes: ['./f:/f'] });
const bitnami = (more) => ({ image: 'bitnami/redis', ...more });
const BY_VARIABLE = { command: '--requirepass $PW' };
const PW = { env: 'PW' };

async function withoutSecret(t, service, files = {}, env = {}, options = {}) {
  const compose = {
    services: { db: redis(1, service) },
    secrets: { inFile: { file: 'f' }, inVariable: { environment: 'PW' } },
  };
  const result = await translated(t, JSON.stringify(compose), files, env, options);
  const all = [result.json, result.report, ...result.sources, ...result.invented].join();
  t.notMatch(all, new RegExp(`zq81|xk4w|${HASH}`), JSON.stringify([service, files]));
  return result;
}

t.test('a password is named by its source, whichever way it takes', async (t) => {
  const dotEnv = { '.env': `PW=${SECRET}` };
  const inSecret = (name: string) =>
    bitnami({ secrets: [name], environment: { REDIS_PASSWORD_FILE: `/run/secrets/${name}` } });
  const cases = [
    [BY_VARIABLE, dotEnv, PW],
    [BY_VARIABLE, {}, PW, { PW: SECRET }],
    [BY_VARIABLE, { ...dotEnv, '.env.test': 'PW=other' }, { ...PW, file: '.env' }],
    [BY_VARIABLE, { f: `PW=${SECRET}` }, { ...PW, file: 'f' }, { COMPOSE_ENV_FILES: 'f' }],
    [
      { command: `--requirepass $A\${B}` },
      { '.env': 'A=zq81\nB=xk4w' },
      [{ env: 'A' }, { env: 'B' }],
    ],
    [bitnami({ environment: ['REDIS_PASSWORD=$PW'] }), dotEnv, PW],
    [
      bitnami({ env_file: 'f' }),
      { f: `POSTGRES_PASSWORD=${SECRET}\nREDIS_PASSWORD=${SECRET}` },
      { env: 'REDIS_PASSWORD', file: 'f' },
    ],
    [inSecret('inFile'), { f: `\ufeff${SECRET}\r\n` }, { file: 'f' }],
    [inSecret('inVariable'), dotEnv, PW],
    [mounted('/f'), { f: 'requirepass "zq81\\x78k4w"' }, { file: 'f', directive: 'requirepass' }],
    [
      { command: '--include /d/*.conf', volumes: ['./d:/d'] },
      { 'd/a.conf': 'requirepass old', 'd/b.conf': `REQUIREPASS ${SECRET}` },
      { file: 'd/b.conf', directive: 'requirepass' },
    ],
    [
      { ...mounted(''), ...shell('echo -n "requirepass " > c; cat /f >> c; redis-server c') },
      { f: `${SECRET}\n` },
      { file: 'f' },
    ],
    [
      { image: 'redis/redis-stack', env_file: '.env' },
      { '.env': `REDIS_ARGS=--requirepass ${SECRET} --hz 5` },
      { env: 'REDIS_ARGS', match: 'requirepass[ =]+(\\S+)' },
    ],
    [
      { command: '/s.sh', volumes: ['./f:/s.sh'] },
      { f: `WORD='${SECRET}'\nredis-server --requirepass "$WORD"` },
      { file: 'f', match: "\\bWORD[ =]+'(.*?)'" },
    ],
    [
      { build: '.' },
      { Dockerfile: `FROM redis\nCMD ["--requirepass", "${SECRET}"]` },
      { file: 'Dockerfile', match: 'requirepass", *"(.*?)"' },
    ],
  ];
  for (const [service, files, source, env] of cases) {
    const { server, written } = await withoutSecret(t, service, files, env);
    t.strictSame([written[0].config.requirepass, server.config.requirepass], [source, SECRET]);
  }
});

t.test('the text of the Compose file stays in place', async (t) => {
  const cases = [
    [{ command: '--requirepass pw1-$PW.$PW --hz $N' }, ['pw1-', PW, '.', PW]],
    [{ command: '--requirepass pw1 --hz $N' }, 'pw1'],
    [{ command: '--requirepass same', env_file: '.env' }, 'same'],
    [{ ...shell('A=a1; B=b2; redis-server --requirepass $$A-$$B'), env_file: '.env' }, 'a1-b2'],
  ];
  for (const [service, expected] of cases) {
    const { written } = await withoutSecret(t, service, { '.env': `PW=${SECRET}\nN=1\nPG=same` });
    t.strictSame(written[0].config.requirepass, expected);
  }
});

t.test('the passwords of users, replicas and Sentinels are named too', async (t) => {
  const cases = [
    [mounted('--aclfile /f'), `user app on >${SECRET} +get`, { file: 'f', aclUser: 'app' }],
    [mounted('--aclfile /f'), `user app on #${HASH} +get`, { file: 'f', aclUser: 'app' }],
    [mounted('/f'), `user app on ">${SECRET}" +get`, { file: 'f', directive: 'user app' }],
    [{ command: '--user app on ">$PW" +get' }, '', ['on >', PW, ' +get']],
  ];
  for (const [service, f, expected] of cases) {
    const { server, written } = await withoutSecret(t, service, { f }, { PW: SECRET });
    t.strictSame(written[0].users.app, expected);
    t.matchStrict(server.users.app, new RegExp(`^on (>${SECRET}|#${HASH}) \\+get$`));
  }
  const { written } = await translated(
    t,
    {
      main: redis(1, mounted('/f')),
      watch: redis(2, { command: '--requirepass $PW --sentinel monitor a main 6379 1' }),
    },
    { f: `masterauth ${SECRET}` },
    { PW: 'other' },
  );
  t.strictSame(
    [written[0].config, written[0].sentinel.config],
    [{ primaryauth: { file: 'f', directive: 'masterauth' } }, { requirepass: PW }],
  );
});

t.test('a password that no source gives gets a new variable', async (t) => {
  const files = { '.env': "PW='zq81\\xk4w'" };
  const { invented, written } = await withoutSecret(t, BY_VARIABLE, files);
  t.strictSame(written[0].config, { requirepass: { env: 'DB_REQUIREPASS' } });
  t.strictSame([...invented], [['DB_REQUIREPASS', 'the requirepass in db']]);
});

t.test('a password on standard input is traced to the files of the project', async (t) => {
  const cases = [
    [{ env_file: 'f' }, SECRET, { env: 'REDIS_PASSWORD', file: 'f' }],
    [{ environment: ['REDIS_PASSWORD=plain'] }, 'plain', 'plain'],
    [{}, SECRET, { env: 'DB_REQUIREPASS' }],
  ];
  for (const [service, REDIS_PASSWORD, expected] of cases) {
    const db = bitnami({ environment: { REDIS_PASSWORD } });
    const options = { given: ['-'], input: JSON.stringify({ name: 'a', services: { db } }) };
    const files = { f: `REDIS_PASSWORD=${SECRET}` };
    const { written } = await withoutSecret(t, bitnami(service), files, {}, options);
    t.strictSame(written[0].config.requirepass, expected);
  }
});

t.test('a password that ends up as the name of a setting is not printed', async (t) => {
  const cases = [
    [mounted('/f'), `requirepass\n${SECRET}`, /settings: requirepass, an unknown name/],
    [mounted('/f'), 'zq81-xk4w more', /settings: an unknown name/],
    [mounted('--aclfile /f'), `user app on\n${SECRET}`, /line 2 of its ACL file is invalid/],
  ];
  for (const [service, f, note] of cases)
    t.matchStrict((await withoutSecret(t, service, { f })).report, note);
});

t.test('a password keeps its variable and its default, whether or not that is set', async (t) => {
  const services = { db: redis(1, { command: `--requirepass \${REDIS_PASSWORD:-devpass}` }) };
  for (const [files, expected] of [
    [{}, 'devpass'],
    [{ '.env': 'REDIS_PASSWORD=devpass' }, 'devpass'],
    [{ '.env': 'REDIS_PASSWORD=mine' }, 'mine'],
  ]) {
    const { servers, written } = await translated(t, services, files);
    t.strictSame(written[0].config.requirepass, { env: 'REDIS_PASSWORD', default: 'devpass' });
    t.equal(servers[0].config.requirepass, expected);
  }
});

t.test('a password or a port in a condition or a loop is not guessed', async (t) => {
  const start = 'exec redis-server --requirepass pear --port 7001';
  for (const [script, isKnown] of [
    [`if [ -f x ]; then ${start}; else exec redis-server; fi`, false],
    [`if [ -f x ]; then exec redis-server; fi; ${start}`, false],
    ['P=a; if [ -f x ]; then P=pear; fi; exec redis-server --requirepass $$P', false],
    ['[ -f x ] && A="--requirepass pear --port 7001"; exec redis-server $$A', false],
    ['for i in 1 2; do echo "requirepass pear" > c.conf; done; redis-server c.conf', false],
    [`until [ -f x ]; do sleep 1; done; ${start}`, true],
  ]) {
    const command = ['sh', '-c', script];
    const { json, report } = await translated(t, { db: { image: 'redis', command } });
    t.strictSame([/requirepass/.test(json), /7001/.test(json)], [isKnown, isKnown], script);
    t.match(report, 'init cannot know');
  }
});
