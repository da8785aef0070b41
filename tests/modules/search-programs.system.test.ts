/** Search across a cluster of programs: real sockets, files, passwords, TLS, and Valkey among the nodes. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Authority, identityOf, noOpenssl } from '../helpers/certificates.js';
import { closing } from '../helpers/closing.js';
import { addReplica, formCluster, startClusterNode } from '../helpers/cluster-nodes.js';
import { freePorts } from '../helpers/ports.js';
import { startProgram, startServing, temporaryFolder } from '../helpers/program.js';
import { findReference } from '../helpers/reference.js';
import { connectSecure } from '../helpers/tls-server.js';
import { untilReply } from '../helpers/until.js';
import { connect } from '../helpers/wire.js';

const CREATE = 'FT.CREATE i SCHEMA n NUMERIC';
const COUNT = 'FT.SEARCH i * LIMIT 0 0';
const SEARCH = { loadmodule: 'search' };

t.jobs = 2;

t.test('--shards with TLS and a password, across a restart', { skip: noOpenssl }, async (t) => {
  const authority = new Authority(t);
  const own = authority.issue('node', { extensions: 'subjectAltName = IP:127.0.0.1' });
  const [port, bus, dir] = [await freePorts(2), await freePorts(2), temporaryFolder(t)];
  const args = [
    ['--shards', '2', '--bundle', '--dir', dir, '--requirepass', 'pw', '--appendonly', 'yes'],
    ['--port', '0', '--tls-port', `${port}`, '--cluster-port', `${bus}`],
    ['--tls-cert-file', own.cert, '--tls-key-file', own.key, '--tls-ca-cert-file', authority.cert],
  ].flat();
  const ask = async (node, request) => {
    const wire = await connectSecure(port + node, identityOf(authority, own));
    const [, reply] = await wire.pipeline([['AUTH', 'pw'], request.split(' ')]);
    wire.close();
    return `${reply}`;
  };
  const run = async (work) => {
    const program = startProgram(t, args);
    await program.says('Ready: a cluster');
    try {
      await work();
    } finally {
      program.process.kill('SIGTERM');
      await program.ended();
    }
  };
  await run(async () => {
    for (const request of [CREATE, 'FT.ALIASADD alias i', 'HSET b n 1']) await ask(0, request);
    await ask(1, 'HSET a n 2');
    t.equal(await ask(1, COUNT), '*1\r\n:2\r\n');
  });
  await run(async () => t.equal(await ask(0, 'FT.SEARCH alias * LIMIT 0 0'), '*1\r\n:2\r\n'));
});

t.test('nodes that join later get the indexes, and keep no dropped one', async (t) => {
  const [dir, config] = [temporaryFolder(t), { ...SEARCH, 'repl-diskless-sync-delay': 0 }];
  const start = (more = {}) => startClusterNode(t, 'ours', { ...config, ...more });
  const [first, replica] = await Promise.all([start({ dir }), start()]);
  const late = await startClusterNode(t, 'ours', { 'enable-module-command': 'yes' });
  await formCluster([first]);
  for (const request of [CREATE, 'HSET a n 1']) await first.ask(request);
  await Promise.all([
    addReplica(first, replica),
    late.ask(`CLUSTER MEET 127.0.0.1 ${first.port} ${first.bus}`),
  ]);
  await untilReply(() => late.ask('CLUSTER INFO'), /known_nodes:3/);
  await late.ask('MODULE LOAD search');
  for (const node of [replica, late]) await untilReply(() => node.ask(COUNT), /^\*1\r\n:1\r\n/);

  await first.ask('SAVE');
  const withIndex = readFileSync(join(dir, 'dump.rdb'));
  t.equal(await late.ask('FT.DROPINDEX i'), '+OK\r\n');
  await untilReply(async () => readFileSync(join(dir, 'nodes.conf.search')), /"meaning":null/);
  await Promise.all(
    [first, replica, late].map(
      ({ process }) => new Promise((ended) => process.once('exit', ended).kill('SIGKILL')),
    ),
  );
  writeFileSync(join(dir, 'dump.rdb'), withIndex);
  const again = await start({ dir });
  t.equal(await again.ask('DBSIZE'), ':1\r\n');
  t.equal(await again.ask('FT._LIST'), '*0\r\n', 'although its RDB file has the index');
});

t.test('a query whose result does not fit the JavaScript heap is refused', async (t) => {
  const { port } = await startServing(t, ['--loadmodule', 'search'], ['--max-old-space-size=64']);
  const wire = closing(t, await connect(port));
  const ask = async (request) => `${await wire.send(request.split(' '))}`.slice(0, 100);
  await ask(CREATE);
  await wire.send(['HSET', '0', 'n', '1', 'text', 'x'.repeat(100_000)]);
  await wire.pipeline(Array.from({ length: 999 }, (_, i) => ['COPY', '0', `${i + 1}`]));
  for (const request of ['FT.SEARCH i * LIMIT 0 1000', 'FT.AGGREGATE i * LOAD *']) {
    t.match(await ask(request), /^-OOM .*JavaScript heap/);
  }
  t.match(await ask('FT.SEARCH i * LIMIT 0 50'), /^\*101\r\n:1000\r\n/);
});

t.test('a Valkey node is left in peace', { skip: !findReference() && 'no Valkey' }, async (t) => {
  const nodes = await Promise.all([
    startClusterNode(t, 'ours', SEARCH),
    startClusterNode(t, 'ours', SEARCH),
    startClusterNode(t, 'real'),
  ]);
  const [one, two, real] = nodes;
  let log = '';
  real.process.stdout.on('data', (text) => {
    log += text;
  });
  await formCluster(nodes);
  t.equal(await one.ask(CREATE), '+OK\r\n');
  await one.ask('HSET b n 1');
  await two.ask('HSET c n 2');
  await untilReply(() => two.ask(`${COUNT} SOMESHARDS`), /^\*1\r\n:2\r\n/);
  await untilReply(
    () => two.ask(COUNT),
    new RegExp(`:${real.port} .*lacks this server's search module`),
  );
  const received = async () => /module_received:(\d+)/.exec(await real.ask('CLUSTER INFO'))?.[1];
  const greetings = await received();
  for (const request of [COUNT, 'FT.DROPINDEX i']) await two.ask(request);
  t.ok(greetings >= 2);
  t.equal(await received(), greetings);
  t.match(await real.ask('CLUSTER INFO'), 'cluster_state:ok');
  t.match(log, 'Cluster state changed: ok');
  t.notMatch(log, /invalid|unknown|Closing link/i);
});
