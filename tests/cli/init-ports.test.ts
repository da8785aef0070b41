/** The names of the servers that `init` writes, and the variables in their ports. */
import t from 'tap';
import { findProjectFile } from '../../project/project-file.js';
import { addressKey } from '../../redirect/address.js';
import { local, redis, translated } from '../helpers/compose.js';

const db = (port: unknown, more = {}) => ({ db: { image: 'redis', ports: [port], ...more } });
const node = (port: string, command: string, target = 6379) => ({
  image: 'redis',
  command,
  ports: [`${port}:${target}`],
});
const fixed = (notes: readonly string[]) => notes.filter((one) => one.includes('each checkout'));
const CLUSTER = '--cluster-enabled yes';
const sentinel = (port: string) =>
  node(port, `sh -c 'echo "sentinel monitor main main 6379 1" > s; redis-sentinel s'`, 26_379);

t.test('a published port keeps its reference, and always has a default', async (t) => {
  const cases = [
    [`\${P:-7000}:6379`, '', `\${P:-7000}`],
    [`\${P:-7000}:6379`, 'P=7001', `\${P:-7000}`],
    [`\${IP:-127.0.0.1}:\${P-7000}:6379/tcp`, 'P=7001', `\${P-7000}`],
    [`[::1]:$P:6379`, 'P=7001', `\${P:-7001}`],
    [`\${P:?set it: $P}:6379`, 'P=7001', `\${P:-7001}`],
    [{ target: 6379, published: `\${P}`, host_ip: '0.0.0.0' }, 'P=7001', `\${P:-7001}`],
    [`\${A:-\${B:-7000}}:6379`, 'B=7001', `\${A:-\${B:-7000}}`],
    [`\${A:-$B}:6379`, 'A=7001', `\${A:-\${B:-7001}}`],
    [`\${A:-$B}:6379`, 'A=7001\nB=secret', `\${A:-\${B:-7001}}`],
    [`\${N:-}6379:6379`, '', `\${N:-}6379`],
    [`70\${N}:6379`, 'N=01', `70\${N:-01}`],
    [`\${CI:+1}6379:6379`, 'CI=true', `\${CI:+1}6379`],
    [`\${BIND:-}\${P:-7000}:6379`, '', `\${P:-7000}`],
    [`\${H:+$H:}7000:6379`, 'H=127.0.0.1', '7000'],
    [`\${P:-0}:6379`, 'P=7001', `\${P:-7001}`],
    [`127.0.0.1:\${P:-}:6379`, '', `\${P:-6379}`],
  ] as const;
  for (const [port, text, expected] of cases) {
    const { notes, written } = await translated(t, db(port), { '.env': text });
    t.strictSame(written[0].addresses, [`localhost:${expected}`, 'db:6379']);
    t.strictSame(fixed(notes), []);
  }
});

t.test('another checkout gets its own port, also in the container', async (t) => {
  const services = db(`\${P}:\${P}`, { command: '--port $P' });
  const { cwd } = await translated(t, services, { '.env': 'P=7001' });
  const addresses = (env) => findProjectFile(cwd, env).servers[0].addresses.map(addressKey);
  t.strictSame(addresses({ P: '7002' }), ['localhost:7002', 'db:7002']);
  t.strictSame(addresses({}), ['localhost:7001', 'db:7001']);
});

t.test('a value that a run would not find becomes the default', async (t) => {
  const services = db(`\${A:-\${B:-7000}}:6379`);
  const cases = [
    [{ 'ports.env': 'A=7001' }, { envFiles: ['ports.env'] }, `\${A:-7001}`],
    [{ '.env.test': 'B=7001' }, { envFiles: ['.env.test'] }, `\${A:-\${B:-7001}}`],
    [{ 'in/c.yml': services, 'in/.env': 'A=7001' }, { given: ['in/c.yml'] }, `\${A:-7001}`],
  ];
  for (const [files, options, expected] of cases) {
    const { server } = await translated(t, services, files, {}, options);
    t.strictSame(local(server), [`localhost:${expected}`]);
  }
});

t.test('a reference is kept through anchors, extends, override files and input', async (t) => {
  const port = `\${P:-7000}:6379`;
  const input = JSON.stringify({ name: 'app', services: db('7000:6379') });
  const cases = [
    [`x-p: &p ["${port}"]\nservices: { db: { image: redis, ports: *p } }`, {}],
    [{ db: { extends: { file: 'base.yml', service: 'db' } } }, { 'base.yml': db(port) }],
    [db('7000:6379'), { 'compose.override.yaml': db(port) }],
    [
      {
        app: { image: 'node', ports: [port] },
        db: { image: 'redis', network_mode: 'service:app' },
      },
      {},
    ],
    [db(port), {}, { given: ['-'], input }],
  ];
  for (const [compose, files, options] of cases) {
    const { server } = await translated(t, compose, files, {}, options);
    t.strictSame(local(server), [`localhost:\${P:-7000}`]);
  }
});

t.test('the nodes of a cluster and Sentinels keep their references', async (t) => {
  const { servers } = await translated(t, {
    ...Object.fromEntries([1, 2, 3].map((i) => [`n${i}`, node(`\${N${i}:-700${i}}`, CLUSTER)])),
    main: node(`\${M:-7004}`, ''),
    copy: node(`\${C:-7005}`, '--replicaof main 6379'),
    watch: sentinel(`\${S:-7006}`),
  });
  t.strictSame([...servers, servers[1].sentinel].map(local), [
    [`localhost:\${N1:-7001}`, `localhost:\${N2:-7002}`, `localhost:\${N3:-7003}`],
    [`localhost:\${M:-7004}`, `localhost:\${C:-7005}`],
    [`localhost:\${S:-7006}`],
  ]);
});

t.test('the port of a replica that leads to its primary keeps its reference', async (t) => {
  const copy = node(`\${C:-7005}`, '--replicaof main 6379');
  const { server } = await translated(t, { main: { image: 'redis' }, copy });
  t.strictSame(local(server), ['localhost:6379', `localhost:\${C:-7005}`]);
});

t.test('a port that loses its variable is reported', async (t) => {
  const usual = db(`\${P:-7000}:6379`);
  const proxy = {
    image: 'hiett/serverless-redis-http',
    ports: [`\${REST:-8079}:80`],
    environment: { SRH_MODE: 'env', SRH_TOKEN: 't', SRH_CONNECTION_STRING: 'redis://db' },
  };
  const onHost = { image: 'redis', network_mode: 'host', command: `--port \${P:-7000}` };
  const cases = [
    [db(`\${A:-6999}-\${B:-7000}:6378-6379`), {}, /^db: port 7000 .* range$/],
    [db(`\${P:-7000}-7005:6379`), {}, /^db: port 7000 .* range$/],
    [db(`\${P:-127.0.0.1:7000}:6379`), {}, /more than a port$/],
    [db(`\${P:-7000:6379}`), {}, /more than a port$/],
    [usual, { '.env.test': 'P=7001' }, /would read another value/],
    [usual, { '.env.development': 'P=7001' }, /would read another value/],
    [{ ...usual, copy: node('7001', '--replicaof db 6379') }, {}, /"replicaof"$/],
    [{ ...db('7000:6379'), proxy }, {}, /^proxy: port 8079 .*"http-port"/],
    [{ db: onHost }, {}, /not in "ports"$/],
  ] as const;
  for (const [services, files, note] of cases) {
    const { notes, server } = await translated(t, services, files);
    t.strictSame(local(server), ['localhost:7000']);
    t.matchStrict(fixed(notes).join('\n'), note);
  }
});

t.test('a server has the name of its service, whatever their order', async (t) => {
  const services = Object.entries({
    ...Object.fromEntries([2, 1, 3].map((i) => [`n${i}`, node(`700${i}`, CLUSTER)])),
    copy: node('7005', '--replicaof main 6379'),
    main: redis(7004),
    watch: sentinel('7006'),
    cache: redis(7007),
  });
  for (const order of [services, services.toReversed()]) {
    const { written } = await translated(t, Object.fromEntries(order));
    t.strictSame(written.map(({ name }) => name).sort(), ['cache', 'main', 'n1']);
  }
});

t.test('names are valid and unique', async (t) => {
  const long = 'x'.repeat(64);
  const namesOf = async (...args: Parameters<typeof translated>) =>
    (await translated(...args)).written.map(({ name }) => name);
  const two = {
    image: 'redis',
    command: `sh -c 'redis-server --port 7002 & redis-server --port 7001'`,
  };
  t.strictSame(await namesOf(t, { two, [`${long}b`]: redis(2), [`${long}a`]: redis(3) }), [
    'two-2',
    'two',
    `${long.slice(2)}-2`,
    long,
  ]);
  const jobs = {
    a: { services: { db: redis(2), 'my db': redis(3) } },
    b: { services: { db: redis(2), DB: redis(4) } },
  };
  const workflow = JSON.stringify({ on: 'push', jobs });
  t.strictSame(await namesOf(t, workflow, {}, {}, { isInvalid: true }), ['db-2', 'my_db', 'DB']);
});
