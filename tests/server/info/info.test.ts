import fs, { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import t from 'tap';
import { createServer } from '../../../in-process/index.js';
import { refusal, scriptError } from '../../../protocol/refusals/refusal.js';
import { ManualClock } from '../../../runtime/clock.js';
import { Rates } from '../../../server/metrics/rates.js';
import { Stats } from '../../../server/metrics/stats.js';
import { refusalOf, startServer } from '../../helpers/server.js';
import { connect } from '../../helpers/wire.js';

/** The value of a field of INFO; null when the field is missing. */
function field(text: unknown, name: string): string | null {
  const line = String(text)
    .split('\r\n')
    .find((one) => one.startsWith(`${name}:`));
  return line === undefined ? null : line.slice(name.length + 1);
}

function titles(text: unknown): string[] {
  return [...String(text).matchAll(/^# (.*)\r$/gm)].map((match) => match[1] ?? '');
}

const DEFAULT =
  'Server Clients Memory Persistence Stats Replication CPU Modules Errorstats Cluster Keyspace';

/** A clock that advances by a quarter of a millisecond with each call of `elapsedMs`, and counts those calls. */
class CountingClock extends ManualClock {
  reads = 0;

  override refresh(): number {
    return super.elapsedMs() + this.reads / 4;
  }

  override elapsedMs(): number {
    this.reads++;
    return this.refresh();
  }
}

t.test('INFO commandstats times each call of a client that does not pipeline', async (t) => {
  const clock = new CountingClock();
  await using server = await createServer({ listen: false, clock });
  for (let i = 0; i < 5; i++) await server.call('SET', 'k', 'v');
  const before = clock.reads;
  for (let i = 0; i < 49; i++) await server.call('GET', 'k');
  t.equal(clock.reads - before, 49, 'one more reading of the clock for each');
  const text = await server.call('INFO', 'commandstats');
  t.equal(field(text, 'cmdstat_get')?.split(',r')[0], 'calls=49,usec=12250,usec_per_call=250.00');
});

t.test('INFO returns each requested section once, in a fixed order', async (t) => {
  const { call } = await startServer(t);
  t.strictSame(titles(await call('INFO')), DEFAULT.split(' '));
  t.strictSame(titles(await call('INFO', 'cpu', 'Default')), DEFAULT.split(' '));
  t.strictSame(titles(await call('INFO', 'keyspace', 'CPU', 'cpu', 'nosuch')), ['CPU', 'Keyspace']);
  t.equal(await call('INFO', 'nosuch'), '');
  t.strictSame(titles(await call('INFO', 'debug')), ['Debug']);
  t.equal(titles(await call('INFO', 'all')).length, 17);
  t.equal(titles(await call('INFO', 'everything', 'debug')).length, 18);
});

/** Counts the calls of functions of Node's modules while `work` runs. */
async function callsOf(
  functions: readonly (readonly [module: object, name: string])[],
  work: () => Promise<unknown>,
): Promise<number> {
  let calls = 0;
  const restore = functions.map(([module, name]) => {
    const original = Reflect.get(module, name);
    const counted = (...args: unknown[]) => {
      calls++;
      return original(...args);
    };
    Reflect.set(module, name, counted);
    return () => Reflect.set(module, name, original);
  });
  syncBuiltinESMExports();
  try {
    await work();
  } finally {
    for (const undo of restore) undo();
    syncBuiltinESMExports();
  }
  return calls;
}

t.test('INFO and MEMORY STATS open no file, except one that stays open', async (t) => {
  const { call } = await startServer(t);
  const opening = [
    [fs, 'openSync'],
    [fs, 'readFileSync'],
    [os, 'totalmem'],
  ] as const;
  const info = () => call('INFO', 'everything', 'debug');
  t.ok((await callsOf(opening, info)) <= 1);
  t.equal(await callsOf(opening, info), 0);
  t.equal(await callsOf(opening, () => call('MEMORY', 'STATS')), 0);
  t.equal(await callsOf(opening, async () => fs.openSync(os.devNull, 'r')), 1, 'calls are counted');
});

t.test('INFO cpu shows the CPU time of the thread that runs commands', async (t) => {
  const { call } = await startServer(t);
  const used = async () => Number(field(await call('INFO', 'cpu'), 'used_cpu_user_main_thread'));
  const before = await used();
  const spent = process.cpuUsage();
  // The process's time includes that of V8's threads, so it only bounds the wait.
  while ((await used()) === before && process.cpuUsage(spent).user < 5_000_000);
  t.ok((await used()) > before);
});

t.test('INFO and MEMORY STATS do not visit every client', async (t) => {
  const { call, clock, port, server } = await startServer(t, { listen: true });
  const wire = await connect(port);
  await wire.sendRaw('PING\r\n*2\r\n$3\r\nGET\r\n$90000\r\n', 1);
  await clock.advance(1000);
  const text = await call('INFO');
  t.equal(field(text, 'connected_clients'), '1');
  t.ok(Number(field(text, 'client_recent_max_input_buffer')) > 0);
  t.ok(Number(field(text, 'mem_clients_normal')) > 1000);
  for (const client of server.engine.clients.values()) {
    const look = () => t.fail('a client was visited');
    for (const name of ['memoryBytes', 'unsentBytes'])
      Object.defineProperty(client, name, { get: look });
  }
  await call('INFO', 'everything');
  await call('MEMORY', 'STATS');
  wire.close();
});

t.test('INFO server shows the versions of Valkey, of this server and of Node', async (t) => {
  const { call, clock } = await startServer(t);
  await clock.advance(90_000_000);
  const text = await call('INFO', 'server');
  t.equal(field(text, 'redis_version'), '7.2.4');
  t.equal(field(text, 'valkey_version'), '9.2.2');
  t.equal(field(text, 'server_name'), 'valkey');
  const description = readFileSync(new URL('../../../../package.json', import.meta.url), 'utf8');
  t.equal(field(text, 'valkey_ts_version'), JSON.parse(description).version);
  t.equal(field(text, 'node_version'), process.versions.node);
  t.equal(field(text, 'uptime_in_seconds'), '90000');
  t.equal(field(text, 'uptime_in_days'), '1');
  t.match(field(text, 'run_id'), /^[0-9a-f]{40}$/);
});

t.test('durations in INFO and CLIENT LIST follow the clock of the server', async (t) => {
  const { call, clock, server } = await startServer(t, {
    config: { dir: t.testdir(), 'rdb-key-save-delay': '2000000' },
  });
  const info = async (name: string) => field(await call('INFO', 'everything'), name);
  const idle = server.client();
  await idle.call('SET', 'k', 'v');
  t.equal(await info('rdb_last_bgsave_time_sec'), '-1');
  await call('BGSAVE');
  await clock.advance(1500);
  t.equal(await info('rdb_current_bgsave_time_sec'), '1');
  await clock.advance(1500);
  t.equal(await info('rdb_last_bgsave_time_sec'), '2');
  await call('BGREWRITEAOF');
  await clock.advance(1000);
  t.equal(await info('aof_current_rewrite_time_sec'), '1');
  await clock.advance(1500);
  t.equal(await info('aof_last_rewrite_time_sec'), '2');
  await clock.advance(4500);
  t.equal(await info('uptime_in_seconds'), '10');
  t.match(await call('CLIENT', 'LIST', 'ID', 3), / age=10 idle=10 /);
  t.equal(await call('OBJECT', 'IDLETIME', 'k'), 10);
  await call('CLIENT', 'PAUSE', 3000, 'WRITE');
  await clock.advance(1000);
  t.equal(await info('paused_timeout_milliseconds'), '2000');
});

t.test('INFO keyspace counts all keys and those with an expiry', async (t) => {
  const { call, clock } = await startServer(t);
  t.equal(await call('INFO', 'keyspace'), '# Keyspace\r\n');
  await call('SET', 'a', '1');
  await call('SET', 'b', '1', 'PX', '5000');
  await clock.advance(1000);
  const shown = 'keys=2,expires=1,avg_ttl=4000,keys_with_volatile_items=0';
  t.equal(field(await call('INFO', 'keyspace'), 'db0'), shown);
});

t.test('INFO memory shows the size of the data and the peak', async (t) => {
  const { call } = await startServer(t);
  await call('SET', 'a', 'x'.repeat(100_000));
  const full = await call('INFO', 'memory');
  await call('SET', 'a', '1');
  const empty = await call('INFO', 'memory');
  const difference =
    Number(field(full, 'used_memory_dataset')) - Number(field(empty, 'used_memory_dataset'));
  t.ok(difference >= 99_999 && difference < 140_000, `${difference}`);
  t.equal(field(empty, 'used_memory_peak'), field(full, 'used_memory'));
  t.equal(field(full, 'maxmemory_policy'), 'noeviction');
});

t.test('INFO stats counts hits, misses and commands, until CONFIG RESETSTAT', async (t) => {
  const { call } = await startServer(t);
  await call('SET', 'a', '1');
  await call('GET', 'a');
  await call('GET', 'b');
  const before = await call('INFO', 'stats');
  t.equal(field(before, 'keyspace_hits'), '1');
  t.equal(field(before, 'keyspace_misses'), '1');
  t.equal(field(before, 'total_commands_processed'), '3');
  await call('CONFIG', 'RESETSTAT');
  const after = await call('INFO', 'stats', 'commandstats');
  t.equal(field(after, 'keyspace_hits'), '0');
  t.equal(field(after, 'total_commands_processed'), '1');
  t.equal(field(after, 'cmdstat_get'), null);
});

t.test('INFO commandstats counts rejected and failed calls separately', async (t) => {
  const { call } = await startServer(t);
  await call('SET', 'a', 'x');
  await refusalOf(call('SET', 'a'));
  await refusalOf(call('SET', 'a', 'x', 'EX', '0'));
  await refusalOf(call('NOSUCH'));
  const text = await call('INFO', 'commandstats', 'errorstats', 'stats');
  t.equal(
    field(text, 'cmdstat_set'),
    'calls=2,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=1',
  );
  t.equal(field(text, 'errorstat_ERR'), 'count=3');
  t.equal(field(text, 'total_error_replies'), '3');
});

t.test('INFO returns the bytes of settings and error codes unchanged', async (t) => {
  const { port } = await startServer(t, { listen: true });
  const wire = await connect(port);
  await wire.send(['CONFIG', 'SET', 'availability-zone', Buffer.from('\xff\xc3\xa9', 'latin1')]);
  const script = Buffer.from("return redis.error_reply('\xfe no')", 'latin1');
  t.matchStrict(await wire.send(['EVAL', script, '0']), Buffer.from('-\xfe no\r\n', 'latin1'));
  const text = (await wire.send(['INFO', 'everything'])).toString('latin1');
  t.equal(field(text, 'availability_zone'), '\xff\xc3\xa9');
  t.equal(field(text, 'errorstat_\xfe'), 'count=1');
  wire.close();
});

t.test('INFO shows whole microseconds', async (t) => {
  const { call, server } = await startServer(t);
  await call('GET', 'a');
  for (const entry of server.engine.commands.all) entry.usec += 0.75;
  server.engine.context.stats.commandsUsec += 0.75;
  const text = await call('INFO', 'commandstats', 'stats');
  t.match(field(text, 'cmdstat_get'), /^calls=1,usec=\d+,/);
  t.match(field(text, 'eventloop_duration_cmd_sum'), /^\d+$/);
});

t.test('INFO latencystats shows the configured percentiles', async (t) => {
  const { call } = await startServer(t);
  await call('CONFIG', 'SET', 'latency-tracking-info-percentiles', '0 50 99.9');
  await call('CONFIG', 'SET', 'latency-tracking', 'no');
  await call('PING');
  await call('CONFIG', 'SET', 'latency-tracking', 'yes');
  await call('GET', 'a');
  const text = await call('INFO', 'latencystats');
  t.equal(field(text, 'latency_percentiles_usec_ping'), null);
  t.equal(field(text, 'latency_percentiles_usec_get'), 'p0=0.500,p50=0.501,p99.9=0.501');
});

t.test('Stats counts error codes of scripts together once there are 128 codes', async (t) => {
  const stats = new Stats();
  for (let i = 0; i < 130; i++) stats.countError(scriptError(`${i} text`));
  stats.countError(refusal('ERR', 'no'));
  stats.countError(scriptError('0 text'));
  t.equal(stats.errorsByCode.get('ERRORSTATS_OVERFLOW'), 2);
  t.equal(stats.errorsByCode.get('ERR'), 1);
  t.equal(stats.errorsByCode.get('0'), 2);
  t.equal(stats.errorReplies, 132);
});

t.test('Rates returns the mean of the last 16 samples', async (t) => {
  const [stats, rates] = [new Stats(), new Rates()];
  for (let i = 0; i <= 20; i++) {
    stats.commandsProcessed = i * 10;
    stats.netInputBytes = i * 1024;
    rates.sample(stats, i * 100);
  }
  t.equal(rates.commandsPerSecond, 100);
  t.equal(rates.inputKilobytesPerSecond, 10);
  rates.reset();
  t.equal(rates.commandsPerSecond, 0);
});

t.test('ROLE, LASTSAVE and LOLWUT reply like a new server without replicas', async (t) => {
  const { call } = await startServer(t);
  t.strictSame(await call('ROLE'), ['master', 0, []]);
  t.equal(await call('LASTSAVE'), 1_700_000_000);
  t.match(await call('LOLWUT', '10', '2'), /^(?:.{10}\n){2}.*Valkey ver\. 9\.2\.2\n$/);
  t.match(await call('LOLWUT', 'VERSION', '5', '6', '7', '8'), /^(?:.{6}\n){7}.*9\.2\.2\n$/);
  t.match(await call('LOLWUT', 'VERSION', '6', '3', '2', 'x'), /^(?:.{3}\n){2}.*9\.2\.2\n$/);
  t.equal(
    await refusalOf(call('LOLWUT', 'VERSION', '5', '1', '2', 'x')),
    'ERR value is not an integer or out of range',
  );
  t.equal(await call('LOLWUT', 'VERSION', '8'), 'Valkey ver.9.2.2\n');
  t.equal(
    await refusalOf(call('LOLWUT', '10')),
    'ERR Syntax error. Use: LOLWUT [columns rows] [real imaginary]',
  );
});

t.test('INFO, LOLWUT and HELLO name Redis with extended-redis-compatibility yes', async (t) => {
  const { call } = await startServer(t);
  await call('CONFIG', 'SET', 'extended-redis-compatibility', 'yes');
  const text = await call('INFO', 'server');
  t.equal(field(text, 'redis_mode'), 'standalone');
  t.equal(field(text, 'server_mode'), null);
  t.match(await call('LOLWUT'), /Redis ver\. 7\.2\.4\n$/);
  t.match(await call('LOLWUT', 'VERSION', '4'), /^Redis ver\.7\.2\.4\n$/);
  t.matchStrict(await call('HELLO', '2'), ['server', 'redis', 'version', '7.2.4']);
  await call('CONFIG', 'SET', 'extended-redis-compatibility', 'no');
  t.equal(field(await call('INFO', 'server'), 'server_mode'), 'standalone');
});

t.test('CLIENT INFO counts the commands of a script for the client that called it', async (t) => {
  const { call } = await startServer(t);
  await call('EVAL', "redis.call('ping') redis.call('ping')", '0');
  t.match(await call('CLIENT', 'INFO'), / tot-cmds=3\n/);
});

t.test('MODULE lists Lua, and refuses to load or unload modules', async (t) => {
  const { call } = await startServer(t, { config: { 'enable-module-command': 'yes' } });
  t.strictSame(await call('MODULE', 'LIST'), [
    ['name', 'lua', 'ver', 1, 'path', 'lua', 'args', []],
  ]);
  t.match(field(await call('INFO', 'modules'), 'module'), /^name=lua,ver=1,/);
  t.matchStrict(await call('MODULE', 'HELP'), [
    'MODULE <subcommand> [<arg> [value] [opt] ...]. Subcommands are:',
  ]);
  const refused = (...args: string[]) => refusalOf(call('MODULE', ...args));
  const notLoaded = 'ERR Error loading the extension. Please check the server logs.';
  t.equal(await refused('LOAD', '/usr/lib/module.so', 'arg'), notLoaded);
  t.equal(await refused('LOADEX', '/usr/lib/module.so', 'CONFIG', 'a', 'b'), notLoaded);
  t.match(await refused('UNLOAD', 'none'), /no such module with that name$/);
  t.match(await refused('UNLOAD', 'lua'), /^ERR Error unloading module: /);
  t.equal(await refused('NONE'), "ERR unknown subcommand 'NONE'. Try MODULE HELP.");
});

t.test('MODULE LOAD, LOADEX and UNLOAD are refused without enable-module-command', async (t) => {
  const { call } = await startServer(t);
  for (const request of [
    ['LOAD', 'x'],
    ['LOADEX', 'x'],
    ['UNLOAD', 'lua'],
  ]) {
    t.match(await refusalOf(call('MODULE', ...request)), /^ERR MODULE command not allowed\. /);
  }
});

t.test('INFO works when no descriptor is free to read the resident size', async (t) => {
  const { call } = await startServer(t);
  t.capture(process.memoryUsage, 'rss', () => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  });
  t.ok(Number(field(await call('INFO', 'memory'), 'used_memory_rss')) > 10_000_000);
});
