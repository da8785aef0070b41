/** Where clients of a cluster are sent. The replies are those of Valkey. */
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { NO_EXTENSIONS } from '../../../cluster/node.js';
import { NodeFlag } from '../../../cluster/packet.js';
import { BytesClient } from '../../helpers/bytes-client.js';
import { enterCluster } from '../../helpers/cluster-view.js';
import { startServer } from '../../helpers/server.js';

/** Slots of the keys `b` and `f`, which are served here; `a` and its slot are not. */
const [SLOT_B, SLOT_A] = [3300, 15_495];
const MOVED = `-MOVED ${SLOT_A} 10.0.0.2:7002\r\n`;
const ASK = `-ASK ${SLOT_B} 10.0.0.2:7002\r\n`;
const CROSS_SLOT = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
const TRY_AGAIN = '-TRYAGAIN Multiple keys request during rehashing of slot\r\n';
const ABORTED = '-EXECABORT Transaction discarded because of previous errors.\r\n';

async function start(t: Test) {
  // The replay's server would take this one's settings for a cluster of one database.
  const { clock, server } = await startServer(t, { replays: false });
  const { engine } = server;
  const view = enterCluster(engine);
  const client = new BytesClient(engine);
  /** How much of what each client was sent has been looked at. */
  const heard = new Map<BytesClient, number>();
  const ask = async (client: BytesClient, ...lines: string[]): Promise<string> => {
    client.write(lines.map((line) => `${line}\r\n`).join(''));
    await setImmediate();
    const text = client.text.slice(heard.get(client));
    heard.set(client, client.text.length);
    return text;
  };
  return {
    ...view,
    clock,
    engine,
    ask,
    client,
    say: (...lines: string[]) => ask(client, ...lines),
  };
}

t.test('Requests run where their slot is', async (t) => {
  const { change, say } = await start(t);
  t.equal(await say('set b 1', 'get b', 'get a', 'get b'), `+OK\r\n$1\r\n1\r\n${MOVED}$1\r\n1\r\n`);
  t.equal(await say('mget b {b}2'), '*2\r\n$1\r\n1\r\n$-1\r\n');
  t.equal(await say('mget b a'), CROSS_SLOT);
  t.equal(await say('ping', 'dbsize'), '+PONG\r\n:1\r\n');
  t.equal(await say('spublish a x', 'publish a x'), `${MOVED}:0\r\n`);
  change(({ slots }) => slots.assign(SLOT_B, null));
  t.equal(await say('get b'), '-CLUSTERDOWN Hash slot not served\r\n');
});

t.test('A transaction runs if all its keys are here, in one slot', async (t) => {
  const { say } = await start(t);
  t.equal(await say('multi', 'get a', 'exec'), `+OK\r\n${MOVED}${ABORTED}`);
  t.equal(
    await say('multi', 'set b 1', 'get f', 'exec'),
    `+OK\r\n+QUEUED\r\n+QUEUED\r\n${CROSS_SLOT}`,
  );
  t.equal(await say('exec'), '-ERR EXEC without MULTI\r\n');
  t.equal(await say('multi', 'get b', 'exec'), '+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n');
});

t.test('While the cluster is down, settings can allow reads', async (t) => {
  const { change, say } = await start(t);
  change((state) => {
    state.isOk = false;
  });
  t.equal(await say('get b', 'ping'), '-CLUSTERDOWN The cluster is down\r\n+PONG\r\n');
  t.equal(await say('spublish b x'), ':0\r\n');
  change(({ settings }) => {
    settings.allowReadsWhenDown = true;
    settings.allowPubsubshardWhenDown = false;
  });
  t.equal(await say('get b'), '$-1\r\n');
  t.equal(
    await say('set b 1'),
    '-CLUSTERDOWN The cluster is down and only accepts read commands\r\n',
  );
  t.equal(await say('spublish b x'), '-CLUSTERDOWN The cluster is down\r\n');
});

t.test('Keys of a slot that moves away are asked for at its new owner', async (t) => {
  const { change, other, say } = await start(t);
  await say('set b 1', 'select 1', 'set {b}1 1', 'select 0');
  change(({ slots }) => slots.migrating.set(SLOT_B, other));
  t.equal(await say('get b', 'get {b}2', 'mget {b}2 {b}3'), `$1\r\n1\r\n${ASK}${ASK}`);
  t.equal(await say('mget b {b}2', 'copy b {b}2', 'copy b b db 1'), TRY_AGAIN.repeat(3));
  t.equal(await say('move b 1', 'move b 0'), TRY_AGAIN.repeat(2));
  t.match(await say('copy b b db 0'), /^-ERR source and destination/);
  t.equal(
    await say('multi', 'select 1', 'get {b}1', 'exec', 'select 0'),
    '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n$1\r\n1\r\n+OK\r\n',
  );
  // Which keys are here matters only when the transaction runs.
  t.equal(await say('multi', 'get {b}2', 'exec'), `+OK\r\n+QUEUED\r\n${ASK}`);
  t.equal(
    await say('multi', 'get b', 'get {b}2', 'exec'),
    `+OK\r\n+QUEUED\r\n+QUEUED\r\n${TRY_AGAIN}`,
  );
  t.equal(await say('spublish b x'), ':0\r\n');
});

t.test('ASKING opens a slot that moves here, for one command or one transaction', async (t) => {
  const { change, other, say } = await start(t);
  const moved = ASK.replace('ASK', 'MOVED');
  change(({ slots }) => {
    slots.assign(SLOT_B, other);
    slots.importing.set(SLOT_B, other);
  });
  t.equal(await say('get b', 'asking', 'get b', 'get b'), `${moved}+OK\r\n$-1\r\n${moved}`);
  t.equal((await say('asking', 'get b c', 'get b')).slice(-moved.length), moved);
  t.equal(
    await say('asking', 'mget b {b}2', 'asking', 'mget b b'),
    `+OK\r\n${TRY_AGAIN}+OK\r\n*2\r\n$-1\r\n$-1\r\n`,
  );
  t.equal(
    await say('asking', 'multi', 'get b', 'get b', 'exec', 'get b'),
    `+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$-1\r\n$-1\r\n${moved}`,
  );
  t.match(await say('restore-asking b 0 x'), /^-ERR DUMP payload/);
});

t.test('A replica answers reads after READONLY', async (t) => {
  const { change, other, say } = await start(t);
  change(({ nodes, myself, slots }) => {
    slots.assignAll(myself, other);
    myself.flags = (myself.flags & ~NodeFlag.primary) | NodeFlag.replica;
    nodes.setPrimary(myself, other);
  });
  t.equal(await say('get a', 'readonly', 'get a', 'set a 1'), `${MOVED}+OK\r\n$-1\r\n${MOVED}`);
  t.equal(await say('readwrite', 'get a', 'spublish a x'), `+OK\r\n${MOVED}:0\r\n`);
});

t.test('Clients are told the address that they can reach', async (t) => {
  const { ask, engine, other, say } = await start(t);
  const { config } = engine.context;
  const v6 = new BytesClient(engine, '::1');
  const secure = Object.assign(new BytesClient(engine), { isSecure: true as boolean });
  t.equal(await ask(secure, 'get a'), MOVED.replace('7002', '8002'));
  other.extensions = { ...NO_EXTENSIONS, clientIpv4: '1.2.3.4', clientIpv6: '::5', clientPort: 77 };
  t.equal(await say('get a'), `-MOVED ${SLOT_A} 1.2.3.4:77\r\n`);
  t.equal(await ask(v6, 'get a'), `-MOVED ${SLOT_A} ::5:77\r\n`);
  config.override('cluster-preferred-endpoint-type', 'hostname');
  t.equal(await say('get a'), `-MOVED ${SLOT_A} ?:77\r\n`);
  other.extensions = { ...NO_EXTENSIONS, hostname: 'second.example' };
  t.equal(await say('get a'), `-MOVED ${SLOT_A} second.example:7002\r\n`);
  config.override('cluster-preferred-endpoint-type', 'unknown-endpoint');
  t.equal(await say('get a'), `-MOVED ${SLOT_A} :7002\r\n`);
});

t.test('Scripts use only keys that are here, and with flags only one slot', async (t) => {
  const { change, say } = await start(t);
  const run = (code: string, keys = '0') => say(`eval "${code}" ${keys}`);
  const elsewhere = '-ERR Attempted to access a non local key in a cluster node';
  const mixed = '-ERR Script attempted to access keys that do not hash to the same slot';
  const position = (line: number) => ` script: on @user_script:${line}.\r\n`;
  const bothIn = (flags: string) =>
    `#!lua${flags}\\nserver.call('get','b') return server.call('get','f')`;
  t.equal(await run("return server.call('ping')"), '+PONG\r\n');
  t.equal(await run("return server.call('get','a')"), `${elsewhere}${position(1)}`);
  t.equal(await run("return server.pcall('mget','b','f')"), `${elsewhere}\r\n`);
  t.equal(await run("server.call('get','b') return server.call('get','f')"), '$-1\r\n');
  t.equal(await run(bothIn('')), `${mixed}${position(2)}`);
  t.equal(await run("#!lua\\nreturn server.call('get','f')", '1 b'), `${mixed}${position(2)}`);
  t.equal(await run(bothIn(' flags=allow-cross-slot-keys')), '$-1\r\n');
  t.equal(
    await run('#!lua flags=no-cluster\\nreturn 1'),
    "-ERR Can not run script on cluster, 'no-cluster' flag is set.\r\n",
  );
  t.equal(await run('return 1', '1 a'), MOVED);
  change((state) => {
    state.isOk = false;
  });
  const down = "-ERR Can not execute a command 'get' while the cluster is down";
  t.equal(await run("return server.call('get','b')"), `${down}${position(1)}`);
  change(({ settings }) => {
    settings.allowReadsWhenDown = true;
  });
  const readsOnly =
    "-ERR Can not execute a write command 'set' while the cluster is down and readonly";
  t.equal(await run("return server.call('get','b')"), '$-1\r\n');
  t.equal(await run("return server.call('set','b',1)"), `${readsOnly}${position(1)}`);
});

t.test('Some commands are refused in a cluster', async (t) => {
  const { say } = await start(t);
  t.equal(await say('swapdb 0 1'), '-ERR SWAPDB is not allowed in cluster mode\r\n');
  await say('rpush b 2 1', 'mset {b}1 2 {b}2 1');
  const denied = (option: string) =>
    `-ERR ${option} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.\r\n`;
  t.equal(await say('sort b by w_*'), denied('BY'));
  t.equal(await say('sort b get {}{b}*'), denied('GET'));
  t.equal(await say('sort b get f'), denied('GET'));
  t.equal(
    await say('sort b by {b}* get #', 'sort b by a get b'),
    '*2\r\n$1\r\n2\r\n$1\r\n1\r\n*2\r\n$-1\r\n$-1\r\n',
  );
});

t.test('Clients that wait for keys are sent after them', async (t) => {
  const { change, clock, other, say } = await start(t);
  t.equal(await say('blpop b 0'), '');
  change(({ slots }) => slots.migrating.set(SLOT_B, other));
  await clock.advance(1000);
  t.equal(await say(), '', 'the key may still come here');
  change(({ slots }) => {
    slots.migrating.clear();
    slots.assign(SLOT_B, other);
  });
  await clock.advance(1000);
  t.equal(await say(), ASK.replace('ASK', 'MOVED'));
  t.equal(await say('blpop f 0'), '');
  change((state) => {
    state.isOk = false;
  });
  await clock.advance(1000);
  t.equal(await say(), '-CLUSTERDOWN The cluster is down\r\n');
});

t.test('The keys in the conditions of EXEC count for its slot', async (t) => {
  const { say } = await start(t);
  t.equal(await say('multi', 'get b', 'exec nx {b}x'), '+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n');
  t.equal(await say('multi', 'get b', 'exec nx f'), `+OK\r\n+QUEUED\r\n${CROSS_SLOT}`);
  t.equal(await say('multi', 'exec nx a'), `+OK\r\n${MOVED}`);
});
