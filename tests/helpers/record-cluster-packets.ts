/**
 * Records what Valkey nodes of several versions tell each other over the cluster bus, and their nodes.conf.
 *
 * Usage: `node <this file> <folder> <Valkey 9.1's valkey-server> <Valkey 8.1's> <Redis 7.0's redis-server>`. Each node
 * announces the bus port of a proxy, which forwards and records. Of packets that are alike only the first are kept.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { deflateRawSync } from 'node:zlib';
import { endWithParent } from './end-with-parent.js';
import { connect, type WireConnection } from './wire.js';

const [folder = '', valkey91 = '', valkey81 = '', redis70 = ''] = process.argv.slice(2);
const FIRST_PORT = 45_300;
const [BUS, PROXY] = [100, 200];
const DIRECTORY = mkdtempSync(join(tmpdir(), 'cluster-packets-'));

interface Node {
  readonly name: string;
  readonly program: string;
  readonly port: number;
  readonly settings: readonly string[];
  process: ChildProcess | null;
  wire: WireConnection | null;
  id: string;
}

const node = (name: string, program: string, place: number, settings = ''): Node => ({
  name,
  program,
  port: FIRST_PORT + place,
  settings: settings === '' ? [] : settings.split(' '),
  process: null,
  wire: null,
  id: '',
});

const A_SETTINGS =
  '--cluster-announce-hostname a.example.com --cluster-announce-human-nodename first --availability-zone zone-1 ' +
  '--cluster-announce-client-ipv4 10.1.2.3 --cluster-announce-client-ipv6 fd00::1 --cluster-announce-client-port 7001';
const nodes = {
  a: node('a', valkey91, 0, A_SETTINGS),
  b: node('b', valkey91, 1),
  c: node('c', valkey81, 2, '--cluster-announce-hostname c.example.com'),
  d: node('d', redis70, 3),
  e: node('e', valkey91, 4, '--cluster-replica-no-failover yes'),
  f: node('f', valkey81, 5),
  g: node('g', valkey91, 6),
};
const all = Object.values(nodes);

interface Recorded {
  readonly type: number;
  readonly from: string;
  readonly to: string;
  readonly bytes: Buffer;
}
const recorded: Recorded[] = [];

/** Records the packets of one direction of a connection. */
function recorder(to: () => string, learn: (id: string) => void, sender: () => string) {
  let rest = Buffer.alloc(0);
  return (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 16 && rest.length >= rest.readUInt32BE(4)) {
      const packet = Buffer.from(rest.subarray(0, rest.readUInt32BE(4)));
      rest = rest.subarray(packet.length);
      const type = packet.readUInt16BE(12);
      if (type < 0x8000) learn(packet.toString('latin1', 40, 80));
      recorded.push({ type, from: sender(), to: to(), bytes: packet });
    }
  };
}

function startProxy(own: Node): net.Server {
  return net
    .createServer((incoming) => {
      const outgoing = net.connect(own.port + BUS, '127.0.0.1');
      let caller = '';
      const learn = (id: string) => {
        caller = id;
      };
      const toNode = recorder(
        () => own.id,
        learn,
        () => caller,
      );
      const toCaller = recorder(
        () => caller,
        () => {},
        () => own.id,
      );
      incoming.on('data', toNode).pipe(outgoing);
      outgoing.on('data', toCaller).pipe(incoming);
      for (const socket of [incoming, outgoing]) {
        socket
          .on('error', () => {})
          .on('close', () => {
            incoming.destroy();
            outgoing.destroy();
          });
      }
    })
    .listen(own.port + PROXY, '127.0.0.1');
}

async function start(own: Node): Promise<void> {
  const { port } = own;
  const dir = join(DIRECTORY, own.name);
  mkdirSync(dir, { recursive: true });
  const base = `--port ${port} --bind 127.0.0.1 --dir ${dir} --cluster-enabled yes --cluster-port ${port + BUS}`;
  const more = `--cluster-announce-bus-port ${port + PROXY} --cluster-node-timeout 2000 --appendonly no`;
  own.process = spawn(
    own.program,
    [...base.split(' '), ...more.split(' '), '--save', '', ...own.settings],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  );
  endWithParent(own.process);
  for (let i = 0; i < 50 && !own.wire; i++) {
    await sleep(100);
    own.wire = await connect(port).catch(() => null);
  }
  own.id = await call(own, 'CLUSTER MYID');
}

async function stop(own: Node): Promise<void> {
  own.wire?.close();
  own.wire = null;
  const ended = new Promise((resolve) => own.process?.once('exit', resolve));
  own.process?.kill('SIGKILL');
  await ended;
}

/** The text of a bulk or simple reply. */
async function call(own: Node, request: string): Promise<string> {
  const reply = (await own.wire?.send(request.split(' ')))?.toString('latin1') ?? '';
  if (reply.startsWith('-')) process.stderr.write(`${own.name}: ${request}: ${reply}`);
  return reply.startsWith('$') ? reply.slice(reply.indexOf('\n') + 1, -2) : reply.slice(1, -2);
}

async function until(what: string, own: Node, request: string, found: RegExp): Promise<void> {
  for (let i = 0; i < 200; i++) {
    if (found.test(await call(own, request))) return;
    await sleep(100);
  }
  process.stderr.write(`Never: ${what}\n${await call(own, request)}`);
}

const configurations: Record<string, string> = {};
async function keepConfigurations(moment: string): Promise<void> {
  for (const own of [nodes.a, nodes.c, nodes.d]) {
    const name = `${moment}-${own.name}`;
    copyFileSync(join(DIRECTORY, own.name, 'nodes.conf'), join(folder, `${name}.nodes.conf`));
    configurations[name] = await call(own, 'CLUSTER NODES');
  }
}

const { a, b, c, d, e, f, g } = nodes;
mkdirSync(folder, { recursive: true });
const proxies = all.map(startProxy);
for (const own of all) await start(own);
await call(a, 'CLUSTER ADDSLOTSRANGE 0 5460');
await call(c, 'CLUSTER ADDSLOTSRANGE 5461 10000 10002 10922');
await call(d, 'CLUSTER ADDSLOTSRANGE 10923 15999');
await call(e, 'CLUSTER ADDSLOTSRANGE 10001 10001 16000 16383');
for (const [i, own] of all.entries()) await call(own, `CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
for (const own of all.slice(1)) {
  await call(a, `CLUSTER MEET 127.0.0.1 ${own.port} ${own.port + PROXY}`);
}
for (const own of all) await until('ok', own, 'CLUSTER INFO', /state:ok[\s\S]*known_nodes:7/);
await call(b, `CLUSTER REPLICATE ${a.id}`);
await call(f, `CLUSTER REPLICATE ${e.id}`);
await until('b in sync', b, 'INFO replication', /link_status:up/);
await until('f in sync', f, 'INFO replication', /link_status:up/);
await sleep(2500);
const shards: Record<string, string> = {};
for (const own of [a, b, c, e, f, g]) shards[own.name] = await call(own, 'CLUSTER MYSHARDID');
for (const own of [a, c, d]) {
  await call(own, `PUBLISH news from-${own.name}`);
  await call(own, `PUBLISH news ${'long'.repeat(30)}`);
}
// Each of the three owns the slot of some of these; the others are refused.
for (const own of [a, c, d]) {
  for (const tag of ['x', 'y', 'z', 'v', 'w', 'q'])
    await call(own, `SPUBLISH {${tag}} to-the-shard`);
}
await call(a, `CLUSTER SETSLOT 100 MIGRATING ${c.id}`);
await call(a, `CLUSTER SETSLOT 5461 IMPORTING ${c.id}`);
await call(c, `CLUSTER SETSLOT 100 IMPORTING ${a.id}`);
await call(d, `CLUSTER SETSLOT 11000 MIGRATING ${a.id}`);
await sleep(1000);
await keepConfigurations('open-slots');
await call(a, `CLUSTER FORGET ${g.id}`);
await sleep(2000);
await call(b, 'CLUSTER FAILOVER');
await until('b is primary', b, 'ROLE', /master/);
await sleep(1500);
// The stopped process keeps its links, so it is told of the new owner of its slots when it goes on.
e.process?.kill('SIGSTOP');
await until('f is primary', f, 'INFO replication', /role:master/);
await sleep(1000);
await keepConfigurations('failed');
e.process?.kill('SIGCONT');
await until('e follows f', e, 'INFO replication', /role:slave/);
await sleep(1500);

const version = (id: string) => {
  const program = all.find((own) => own.id === id)?.program;
  if (program === valkey91) return 'Valkey 9.1';
  return program === valkey81 ? 'Valkey 8.1' : 'Redis 7.0';
};
const name = (id: string) => all.find((own) => own.id === id)?.name ?? '?';
const kept = new Map<string, Recorded>();
for (const packet of recorded) {
  const { type, from, to, bytes } = packet;
  if (name(from) === '?' || name(to) === '?') continue;
  // Pings differ by what they carry: gossip, gossip about a suspected node, and the number of extensions.
  const gossip = type < 3 ? bytes.readUInt16BE(14) : 0;
  const suspects = Array.from({ length: gossip }, (_, i) =>
    bytes.readUInt16BE(2256 + 104 * i + 98),
  );
  const about = `${gossip > 0} ${suspects.some((flags) => (flags & 4) > 0)}`;
  const carried = type < 3 ? `${about} ${bytes.readUInt16BE(2214)}` : '';
  const kind = `${type} ${version(from)} ${type < 3 ? carried : version(to)}`;
  if (!kept.has(kind)) kept.set(kind, packet);
}
const lines = [...kept.values()].map(({ type, from, to, bytes }) =>
  JSON.stringify({
    type,
    from: name(from),
    to: name(to),
    deflated: deflateRawSync(bytes).toString('base64'),
  }),
);
writeFileSync(join(folder, 'packets.jsonl'), `${lines.join('\n')}\n`);
const known = all.map((own) => ({
  name: own.name,
  id: own.id,
  version: version(own.id),
  port: own.port,
  busPort: own.port + PROXY,
  shardId: shards[own.name] ?? '',
}));
writeFileSync(
  join(folder, 'nodes.json'),
  `${JSON.stringify({ nodes: known, configurations }, null, 1)}\n`,
);
process.stderr.write(`${recorded.length} packets recorded, ${lines.length} kept\n`);
for (const own of all) await stop(own);
for (const proxy of proxies) proxy.close();
rmSync(DIRECTORY, { recursive: true, force: true });
process.exit();
