/** What `init` knows about the start scripts of images, and what it reports about other scripts. */
import t from 'tap';
import { local, redis, translated } from '../helpers/compose.js';

const SCRIPTS = '/opt/bitnami/scripts/redis';
const FILES = { 'own.conf': 'requirepass file' };
const shell = (script: string) => ({ command: ['sh', '-c', script.replaceAll('$', '$$$$')] });
const mounted = (path: string) => ({ volumes: [`./own.conf:/opt/bitnami/redis/${path}`] });

t.test("an image's variables apply only where its scripts read them", async (t) => {
  const environment = {
    REDIS_PASSWORD: 'redis',
    REDIS_ARGS: '--requirepass "stack"',
    VALKEY_EXTRA_FLAGS: '--requirepass flags',
  };
  const cases = {
    redis: [
      [shell('exec /usr/local/bin/docker-entrypoint.sh --requirepass own'), 'own'],
      [shell('gosu redis docker-entrypoint.sh --requirepass own'), 'own'],
      [{ entrypoint: 'docker-entrypoint.sh', command: '--requirepass own' }, 'own'],
    ],
    'valkey/valkey': [
      [{ command: 'valkey-server --requirepass own' }, 'flags'],
      [shell('valkey-server --requirepass own'), 'own'],
      [{ entrypoint: 'valkey-server' }, undefined],
    ],
    'redis/redis-stack': [
      [{}, '"stack"'],
      [{ command: '/entrypoint.sh --requirepass own' }, '"stack"'],
      [{ command: 'redis-stack-server' }, undefined],
    ],
    'bitnami/redis': [
      [{ command: 'redis-server' }, undefined],
      [{ entrypoint: `${SCRIPTS}/run.sh` }, undefined],
      [{ entrypoint: [], ...shell(`${SCRIPTS}/setup.sh; /run.sh`) }, 'redis'],
      [shell('export REDIS_PASSWORD=late; /run.sh'), 'redis'],
      [shell(`export REDIS_PASSWORD=late; ${SCRIPTS}/entrypoint.sh /run.sh`), 'late'],
      [mounted('mounted-etc/redis.conf'), 'file'],
      [mounted('mounted-etc/overrides.conf'), 'file'],
      [
        {
          command: '/run.sh --requirepass own',
          environment: ['REDIS_EXTRA_FLAGS=--requirepass x'],
        },
        'own',
      ],
    ],
    'bitnami/redis-cluster': [[mounted('mounted-etc/redis.conf'), 'redis']],
    'bitnami/valkey': [[{ environment: { REDIS_PASSWORD: 'redis' } }, undefined]],
  };
  for (const [image, list] of Object.entries(cases)) {
    for (const [more, expected] of list) {
      const { server } = await translated(
        t,
        { db: redis(1, { image, environment, ...more }) },
        FILES,
      );
      t.equal(server.config?.requirepass, expected, `${image} ${JSON.stringify(more)}`);
    }
  }
});

t.test("only an image's scripts load its modules and start its cluster", async (t) => {
  const cases = [
    ['redis/redis-stack', { command: 'redis-stack-server' }, 'modules'],
    ['redis/redis-stack', { command: 'redis-server' }, undefined],
    ['valkey/valkey-bundle', { command: 'valkey-server' }, 'modules'],
    ['valkey/valkey-bundle', shell('valkey-server'), undefined],
    ['grokzen/redis-cluster', { command: 'redis-server' }, undefined],
  ];
  for (const [image, more, expected] of cases) {
    const { server } = await translated(t, { db: redis(1, { image, ...more }) });
    t.equal(
      ['modules', 'shards'].find((key) => key in server),
      expected,
    );
  }
});

t.test('the cluster image also starts standalone servers', async (t) => {
  for (const [STANDALONE, count] of [
    ['true', 2],
    ['1', 1],
  ]) {
    const environment = { STANDALONE, SLAVES_PER_MASTER: '0' };
    const all = {
      image: 'grokzen/redis-cluster',
      environment,
      ports: [`1-${3 + count}:7000-${7002 + count}`],
    };
    const { notes, servers } = await translated(t, { all });
    t.strictSame(
      servers.map((one) => `${one.shards} ${local(one).at(-1)}`),
      ['3 localhost:3', 'undefined localhost:4', 'undefined localhost:5'].slice(0, 1 + count),
    );
    t.strictSame(notes, []);
  }
});

t.test('what a script may change is reported, without its words', async (t) => {
  const server = 'exec redis-server --requirepass "$WORD"';
  const scripts = [
    `[ -z "$WORD" ] && exec redis-server || ${server}`,
    `test -z "$WORD" && exec redis-server; ${server}`,
    `sleep 1 && exec redis-server; ${server}`,
    `mkdir /a || WORD=secret; ${server}`,
    `grep -q a /b && WORD=secret; ${server}`,
    `while true; do WORD=secret; done; ${server}`,
    `. /vars; ${server}`,
    `read WORD < /word; ${server}`,
    `: \${WORD:=secret}; ${server}`,
    'set -- --requirepass secret; redis-server "$@"',
    'redis-server --requirepass a;secret',
    'echo a > a; echo b > b; sort a b > c; echo "hz 5" >> c; redis-server c',
    '/unknown.sh redis-server',
    'redis-server & redis-cli config set requirepass secret',
  ];
  for (const script of scripts) {
    const { report } = await translated(t, { db: redis(1, shell(script)) });
    t.matchStrict(report, /script.*, so check requirepass, port/, script);
    t.notOk(report.includes('secret'));
  }
  const cases = [
    [`set -eu; mkdir -p /a && chown a /a; sysctl a=1 || true; echo ok; ${server}`, []],
    ['redis-server --port $(cat /gone)', [/its setting port cannot be read/]],
    ['redis-server --requirepass $HOSTNAME', [/only in the container: requirepass/]],
  ];
  for (const [script, expected] of cases) {
    const { notes } = await translated(t, { db: redis(1, shell(script)) });
    t.matchStrict([notes.length, ...notes], [expected.length, ...expected]);
  }
});

t.test('each data file that is left out is named', async (t) => {
  const files = {
    'seed/dump.rdb': 'x'.repeat(1_000_001),
    'seed/appendonlydir/appendonly.aof.manifest': '',
    'other/keys.bin': '',
    'other/own.conf': 'hz 20',
  };
  const volumes = (...all: unknown[]) => ({ volumes: all });
  const built = (line: string) => ({
    build: { context: '.', dockerfile_inline: `FROM redis\n${line}\n` },
  });
  const custom = { command: '--dir /var/db --dbfilename keys.bin --appenddirname log' };
  const dump = 'seed/dump.rdb:/data/dump.rdb';
  for (const [service, ...expected] of [
    [volumes('./seed:/data'), 'seed:/data'],
    [volumes('named:/data'), '/data'],
    [volumes('./seed/dump.rdb:/data/dump.rdb:ro'), dump],
    [volumes({ type: 'bind', source: './seed/dump.rdb', target: '/data/dump.rdb' }), dump],
    [volumes('./missing:/data/appendonly.aof'), 'missing:/data/appendonly.aof'],
    [volumes('named:/data/appendonlydir'), '/data/appendonlydir'],
    [{ ...custom, ...volumes('./other:/var/db') }, 'other:/var/db'],
    [{ ...custom, ...volumes('named:/var') }, '/var'],
    [
      { ...custom, ...volumes('./other/keys.bin:/var/db/keys.bin') },
      'other/keys.bin:/var/db/keys.bin',
    ],
    [{ ...custom, ...volumes('./other:/var/db/log') }, 'other:/var/db/log'],
    [{ working_dir: '/srv', ...volumes('./other:/srv') }, 'other:/srv'],
    [{ image: 'bitnami/redis', ...volumes('named:/bitnami') }, '/bitnami'],
    [{ configs: [{ source: 'keys', target: '/data/dump.rdb' }] }, 'other/keys.bin:/data/dump.rdb'],
    [
      { command: '--dir /run/secrets --dbfilename keys', secrets: ['keys'] },
      'other/keys.bin:/run/secrets/keys',
    ],
    [built('COPY seed/dump.rdb /data/dump.rdb'), dump],
    [built('COPY --chown=redis ["seed/dump.rdb", "./"]'), dump],
    [built('ADD seed/*.rdb /data'), dump],
    [built('COPY seed/dump.rdb /data/missing.rdb'), 'seed/dump.rdb:/data/missing.rdb'],
    [built('COPY generated/dump.rdb /data/'), 'generated/dump.rdb:/data/dump.rdb'],
    [built('COPY seed /data'), dump, 'seed/appendonlydir:/data/appendonlydir'],
    [{ ...custom, ...built('COPY other/* /var/db/') }, 'other/keys.bin:/var/db/keys.bin'],
    [{ ...custom, ...built('COPY other /var/db') }, 'other/keys.bin:/var/db/keys.bin'],
    [built('COPY --from=seeder /out/dump.rdb /data/'), '/data/dump.rdb'],
    [built('COPY --from=seeder /out /data'), '/data'],
    [built('ADD seed.tar.gz /data'), '/data'],
    [built('ADD https://user:hidden@example.invalid/dump.rdb?hidden /data/'), '/data/dump.rdb'],
    [
      { ...shell('cp /seed/dump.rdb dump.rdb; redis-server'), ...volumes('./seed:/seed') },
      'seed/appendonlydir:/seed/appendonlydir',
      'seed/dump.rdb:/seed/dump.rdb',
      '/data/dump.rdb',
    ],
    [{ ...shell('cp /other/own.conf /data; redis-server'), ...volumes('./other:/other') }],
    [volumes('./other/own.conf:/data/own.conf', './other:/etc/redis')],
    [built('COPY other/own.conf /data/\nCOPY other /data\nCOPY --from=tools /bin/tini /')],
  ] as const) {
    const declared = { keys: { file: 'other/keys.bin' } };
    const services = { db: redis(1, service) };
    const project = { services, volumes: { named: {} }, configs: declared, secrets: declared };
    const { notes } = await translated(t, JSON.stringify(project), files);
    const named = notes.flatMap((note) => /the data in (.*); up keeps/.exec(note)?.[1] ?? []);
    t.strictSame(named, expected, JSON.stringify(service));
  }
});
