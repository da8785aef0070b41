/** /metrics has what redis_exporter makes of Valkey, and Prometheus takes it. */
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { infoFields } from '../../../protocol/info-fields.js';
import { endWithParent } from '../../helpers/end-with-parent.js';
import { callerAt, get, startWithHttp } from '../../helpers/http.js';
import { startServer } from '../../helpers/library.js';
import { LONG_RUN_ONLY } from '../../helpers/long-run.js';
import { ROOT } from '../../helpers/packed.js';
import { freePort, freePorts } from '../../helpers/ports.js';
import { killAtTeardown, startProgram, temporaryFolder } from '../../helpers/program.js';
import { startSentinel } from '../../helpers/sentinels.js';
import { until, untilReply } from '../../helpers/until.js';

const ALERTS = join(ROOT, 'docs/deploy/alerts.yml');
const lacks = (program: string) =>
  spawnSync(program, ['--version']).status !== 0 && `SKIPPED: ${program} is not on this machine`;
const noPromtool = lacks('promtool');

const EXPORTED = readFileSync(join(ROOT, 'tests/fixtures/exporter-metrics.tsv'), 'utf8')
  .trim()
  .split('\n')
  .slice(1)
  .map((line) => line.split('\t'))
  .map(([name, type, labels, roles, field]) => ({ name, type, labels, roles, field }));

/** The families of a scrape: their type, the names of their labels, and their values by series. */
async function scrape(port: number) {
  const { body } = await get(port, '/metrics');
  const families = new Map();
  const values = new Map<string, number>();
  let family = {};
  for (const line of body.split('\n')) {
    const [, name, type] = /^# TYPE (\S+) (\S+)/.exec(line) ?? [];
    if (name !== undefined) family = families.set(name, { type, labels: new Set() }).get(name);
    if (line === '' || line.startsWith('#')) continue;
    for (const [, label] of line.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)) family.labels.add(label);
    family.value = Number(line.slice(line.lastIndexOf(' ')));
    values.set(line.slice(0, line.lastIndexOf(' ')), family.value);
  }
  return { body, families, values };
}

async function hasRole(t: Test, port: number, ...roles: string[]) {
  const scraped = await scrape(port);
  const wanted = EXPORTED.filter((row) => row.roles.split(',').some((one) => roles.includes(one)));
  const served = wanted.map(({ name }) => {
    const { type, labels = [] } = scraped.families.get(name) ?? {};
    return `${name} ${type} ${[...labels].sort().join() || '-'}`;
  });
  t.strictSame(
    served,
    wanted.map(({ name, type, labels }) => `${name} ${type} ${labels}`),
    `it has the ${wanted.length} families of ${roles}`,
  );
  return scraped;
}

t.test('a primary and its replica', async (t) => {
  const logs = ['--latency-monitor-threshold', '1', '--enable-debug-command', 'yes'];
  const [primary, replica] = await Promise.all([
    startWithHttp(t, '--appendonly', 'yes', '--io-threads', '2', ...logs),
    startWithHttp(t),
  ]);
  await primary.call('CONFIG', 'SET', 'repl-diskless-sync-delay', 0);
  await replica.call('REPLICAOF', '127.0.0.1', primary.port);
  await primary.call('SET', 'secret-key', 'v', 'EX', 1000);
  await primary.call('DEBUG', 'SLEEP', 0.02);
  await primary.call('EVAL', 'return {err="A:\\"\\\\B odd"}', 0);
  await untilReply(() => replica.call('GET', 'secret-key'), /^v$/);
  await untilReply(() => primary.call('INFO'), /state=online/);

  const roles = ['all', 'data', 'primary', 'io-threads'];
  const { body, values } = await hasRole(t, primary.httpPort, ...roles);
  t.notMatch(body, /secret-key|NaN|Nan/);
  t.equal(values.get('redis_db_keys{db="db0"}'), 1);
  t.equal(values.get('redis_db_keys_expiring{db="db15"}'), 0);
  t.ok(Math.abs(values.get('redis_db_avg_ttl_seconds{db="db0"}') - 950) <= 50);
  t.ok(values.get('redis_latency_spike_duration_seconds{event_name="command"}') >= 0.001);
  t.equal(values.get('redis_errors_total{err="SCRIPT"}'), 1, 'the word of a script may be a key');
  t.match(await primary.call('INFO', 'errorstats'), 'errorstat_A_"\\B:count=1');
  t.equal(values.get('redis_commands_latencies_usec_bucket{cmd="debug",le="16"}'), 0);
  t.equal(values.get('redis_commands_latencies_usec_bucket{cmd="set",le="+Inf"}'), 1);
  t.equal(body.match(/_bucket\{cmd="set"/g).length, 22, 'empty buckets are there');
  t.ok(values.get('nodejs_heap_size_used_bytes') > 0);

  const ofReplica = await hasRole(t, replica.httpPort, 'all', 'data', 'replica');
  const link = `redis_master_link_up{master_host="127.0.0.1",master_port="${primary.port}"}`;
  t.equal(ofReplica.values.get(link), 1);

  await t.test('promtool reads them', { skip: noPromtool }, async (t) => {
    const { stderr, status } = spawnSync('promtool', ['check', 'metrics'], { input: body });
    // 3 is for names against its conventions: those are the exporter's.
    t.ok(status === 0 || status === 3, `${stderr}`.slice(0, 200));
    t.notMatch(`${stderr}`, /error while|valkey_ts/);
  });
});

t.test('values are those of INFO, and a scrape is no command', async (t) => {
  const port = await freePort();
  const { call } = await startServer(t, { config: { 'http-port': port, maxmemory: '100mb' } });
  await call('SET', 'k', 'v');
  await call('MGET', 'k', 'k', 'missing');
  const { families } = await scrape(port);
  const info = infoFields(await call('INFO', 'ALL'));
  // These change by themselves, or with the request for INFO.
  const moving = /cpu|rss|frag|allocator|active_time|net_input|reads_processed|eventloop/;
  const rows = EXPORTED.filter(({ field }) => info.has(field) && !moving.test(field));
  t.ok(rows.length > 100);
  t.strictSame(
    rows.map(({ name }) => [name, families.get(name)?.value]),
    rows.map(({ name, field }) => [name, Number(info.get(field).replace('ok', '1'))]),
  );
  t.equal(families.get('redis_keyspace_hits_total').value, 2);
  t.notOk(families.has('nodejs_heap_size_used_bytes'), 'the process is not its own');
});

t.test('scrapes in quick succession report no lag that was not measured', async (t) => {
  const { httpPort } = await startWithHttp(t);
  for (let i = 0; i < 5; i++) {
    for (const { values } of await Promise.all([1, 2, 3, 4].map(() => scrape(httpPort)))) {
      const isFalse = ([name, value]) => /eventloop_lag/.test(name) && !(value < 1000);
      t.strictSame([...values].filter(isFalse), []);
    }
  }
});

t.test('the rate of the hottest key is there, but not its name', async (t) => {
  const port = await freePort();
  const config = { 'http-port': port, 'hotkeys-top-k': 4, 'hotkeys-sampling-percentage': 100 };
  const { call, clock } = await startServer(t, { config });
  for (let i = 0; i < 30; i++) await call('GET', i < 20 ? 'secret-key' : 'other');
  await clock.advance(1000);
  const { body, values } = await scrape(port);
  t.equal(values.get('valkey_ts_hottest_key_qps'), 20);
  t.notMatch(body, 'secret-key');
});

t.test('each node of --shards has its own port', async (t) => {
  const [port, bus, http] = [await freePorts(2), await freePorts(2), await freePorts(2)];
  const ports = ['--port', port, '--cluster-port', bus, '--http-port', http].map(String);
  const program = startProgram(t, ['--shards', '2', '--save', '', ...ports]);
  t.teardown(() => program.process.kill('SIGTERM') && program.ended());
  await program.says('Ready: a cluster');
  const texts = [];
  for (const i of [0, 1]) {
    await (await callerAt(t, port + i))('NO-SUCH-COMMAND');
    await untilReply(
      async () => (await scrape(http + i)).body,
      /^(?=.*ping_sent)(?=.*ping_received)(?=.*pong_sent).*pong_received/s,
    );
    const { body, values } = await scrape(http + i);
    t.match(body, `tcp_port="${port + i}"`);
    t.equal(values.get('redis_cluster_state'), 1);
    t.notOk(values.has('redis_db_keys{db="db1"}'));
    texts.push(body);
  }
  // These nodes know each other from their files, and send no MEET.
  const ofCluster = EXPORTED.filter(
    ({ name, roles }) => /cluster/.test(roles) && !/meet/.test(name),
  );
  t.strictSame(
    ofCluster.filter(({ name, type }) => !texts.join().includes(`# TYPE ${name} ${type}`)),
    [],
  );
});

t.test('a Sentinel', async (t) => {
  const [{ port }, http] = [await startServer(t, { listen: true }), await freePort()];
  await startSentinel(t, [`http-port ${http}`, `sentinel monitor main 127.0.0.1 ${port} 2`]);
  await until(async () => (await get(http, '/readyz').catch(() => ({}))).status === 200);
  const { body, values } = await hasRole(t, http, 'all', 'sentinel');
  const labels = `master_address="127.0.0.1:${port}",master_name="main"`;
  t.equal(values.get(`redis_sentinel_master_status{${labels},master_status="ok"}`), 1);
  t.equal(values.get(`redis_sentinel_master_setting_ckquorum{${labels}}`), 2);
  t.match(body, /ckquorum_status\{master_name="main",message="NOQUORUM 1 usable.*\} 0/);
});

t.test('the alert rules use only metrics that exist', async (t) => {
  const known = [...EXPORTED.map(({ name }) => name), 'valkey_ts_ready'];
  const used = readFileSync(ALERTS, 'utf8').match(/\b(redis|valkey_ts)_\w+/g);
  t.ok(used.length > 15);
  t.strictSame(
    used.filter((name) => !known.includes(name)),
    [],
  );
});

t.test('the alert rules fire when they should', { skip: noPromtool }, async (t) => {
  const series = (name, labels, values) => ({ series: `${name}{job="valkey",${labels}}`, values });
  const node = (name, policy, used, up) => [
    series('up', `instance="${name}"`, `${up}x10`),
    series('redis_instance_info', `instance="${name}",maxmemory_policy="${policy}"`, '1x10'),
    series('redis_memory_used_bytes', `instance="${name}"`, `${used}x10`),
    series('redis_memory_max_bytes', `instance="${name}"`, '100x10'),
  ];
  const firing = (alert, instance) => ({
    labels: `{alertname="${alert}",instance="${instance}"}`,
    value: 1,
  });
  const test = {
    interval: '1m',
    input_series: [
      ...node('full', 'noeviction', 95, 1),
      ...node('cache', 'allkeys-lru', 99, 1),
      ...node('gone', 'noeviction', 5, 0),
      series('redis_errors_total', 'instance="full",err="OOM"', '_x6 7x3'),
    ],
    promql_expr_test: [
      {
        expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})',
        eval_time: '8m',
        exp_samples: [
          firing('ValkeyMemoryNearLimit', 'full'),
          firing('ValkeyOutOfMemory', 'full'),
          firing('ValkeyDown', 'gone'),
        ],
      },
    ],
  };
  const file = join(temporaryFolder(t), 'test.yml');
  writeFileSync(file, JSON.stringify({ rule_files: [ALERTS], tests: [test] }));
  const { status, stderr, stdout } = spawnSync('promtool', ['test', 'rules', file]);
  t.equal(status, 0, `${stdout}${stderr}`);
});

const withPrometheus = { skip: lacks('prometheus') || LONG_RUN_ONLY.skip };
t.test('Prometheus scrapes with a password, and keeps the names', withPrometheus, async (t) => {
  const { call, httpPort } = await startWithHttp(t);
  await call('ACL', 'SETUSER', 'prometheus', 'on', '>secret', '+info');
  await call('CONFIG', 'SET', 'requirepass', 'other');
  const [folder, port] = [temporaryFolder(t), await freePort()];
  const job = {
    job_name: 'valkey',
    scrape_interval: '1s',
    basic_auth: { username: 'prometheus', password: 'secret' },
    static_configs: [{ targets: [`127.0.0.1:${httpPort}`] }],
  };
  const config = join(folder, 'prometheus.yml');
  writeFileSync(config, JSON.stringify({ rule_files: [ALERTS], scrape_configs: [job] }));
  const args = [`--config.file=${config}`, `--web.listen-address=127.0.0.1:${port}`];
  const child = spawn('prometheus', [...args, `--storage.tsdb.path=${folder}`], {
    stdio: 'ignore',
  });
  endWithParent(child);
  killAtTeardown(t, child);
  const query = (expression: string) =>
    get(port, `/api/v1/query?query=${encodeURIComponent(expression)}`).then(
      ({ body }) => body,
      String,
    );
  await untilReply(() => query('redis_total_error_replies'), /"value"/);
  const p99 = 'histogram_quantile(0.99, sum by (le) (redis_commands_latencies_usec_bucket))';
  t.match(await query(p99), /"value":\[[\d.]+,"\d/);
  t.match(await query('up{job="valkey"}'), /"value":\[[\d.]+,"1"\]/);
});

t.test('under an unknown host name the metrics need a password', async (t) => {
  const { call, httpPort } = await startWithHttp(t, '--http-origins', 'http://listed.example');
  await call('ACL', 'SETUSER', 'scraper', 'on', '>secret', '+info');
  const statusOf = async (host: string, auth?: string) =>
    (await get(httpPort, '/metrics', { headers: { host }, auth })).status;
  t.equal(await statusOf('localhost'), 200);
  t.equal(await statusOf('listed.example'), 200);
  t.equal(await statusOf('other.example'), 403);
  t.equal(await statusOf('other.example', 'default:any'), 403);
  t.equal(await statusOf('other.example', 'scraper:secret'), 200);
});

t.test('each index has its figures', async (t) => {
  const port = await freePort();
  const { call, clock } = await startServer(t, { emulate: 'redis', config: { 'http-port': port } });
  await call('SELECT', 2);
  await call('FT.CREATE', 'a"é', 'SCHEMA', 'n', 'NUMERIC', 'm', 'NUMERIC');
  // The backfill ends.
  await clock.advance(1000);
  for (const [key, n] of Object.entries({ a: 1, b: 2, c: 'no number' }))
    await call('HSET', key, 'n', n, 'm', 0);
  const { values } = await scrape(port);
  const names = [
    'num_docs',
    'num_records',
    'hash_indexing_failures',
    'indexing',
    'percent_indexed',
  ];
  const figure = (name) => values.get(`redis_search_index_${name}{db="db2",index_name="a\\"é"}`);
  t.strictSame(names.map(figure), [2, 4, 1, 0, 1]);
  t.ok(figure('total_index_memory_size_bytes') > 0);
});
