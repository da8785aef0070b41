/** Programs become a cluster by commands, as `valkey-cli --cluster create` sends them. */

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { writeNodesConf } from '../../../cluster/format/nodes-conf.js';
import { newCluster } from '../../../cluster/new-cluster.js';
import type { SavedState } from '../../../cluster/saved-state.js';
import { Authority, identityOf, noOpenssl } from '../../helpers/certificates.js';
import { closing } from '../../helpers/closing.js';
import { freePort } from '../../helpers/ports.js';
import { type Program, startProgram, temporaryFolder } from '../../helpers/program.js';
import { connectSecure } from '../../helpers/tls-server.js';
import { untilReply } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

interface Node {
  readonly port: number;
  readonly bus: number;
  readonly program: Program;
  ask(request: string): Promise<string>;
}

async function startNode(t: Test, more: Readonly<Record<string, string>> = {}): Promise<Node> {
  const [port, bus] = [await freePort(), await freePort()];
  const options = {
    port,
    save: '',
    bind: '127.0.0.1',
    'cluster-enabled': 'yes',
    'cluster-port': bus,
    'cluster-node-timeout': 3000,
    ...more,
  };
  const words = Object.entries(options).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const program = startProgram(t, words);
  await program.says('Ready to accept connections');
  const wire = closing(t, await connect(port));
  return { port, bus, program, ask: async (request) => `${await wire.send(request.split(' '))}` };
}

const untilSays = ({ ask }: Node, request: string, reply: RegExp) =>
  untilReply(() => ask(request), reply);

t.test(
  'Programs are a cluster, and a replica takes over when it is told to, or its primary ends',
  async (t) => {
    const nodes = await Promise.all([startNode(t), startNode(t), startNode(t), startNode(t)]);
    const [first, second, third, replica] = nodes;
    t.match(await first.ask('CLUSTER ADDSLOTSRANGE 0 8191'), '+OK');
    t.match(await second.ask('CLUSTER ADDSLOTSRANGE 8192 16382'), '+OK');
    t.match(await second.ask('CLUSTER SET-CONFIG-EPOCH 2'), '+OK');
    t.match(await third.ask('CLUSTER ADDSLOTS 16383'), '+OK');
    t.match(await third.ask('CLUSTER SET-CONFIG-EPOCH 3'), '+OK');
    for (const { bus, port } of [second, third, replica]) {
      t.match(await first.ask(`CLUSTER MEET 127.0.0.1 ${port} ${bus}`), '+OK');
    }
    const id = (await first.ask('CLUSTER MYID')).slice(5, 45);
    await untilSays(replica, 'CLUSTER NODES', new RegExp(`${id}.*connected 0-`));
    await untilSays(replica, 'CLUSTER NODES', /connected 8192-/);
    t.match(await replica.ask(`CLUSTER REPLICATE ${id}`), '+OK');
    await untilSays(replica, 'CLUSTER INFO', /state:ok/);
    await untilSays(first, 'CLUSTER INFO', /state:ok/);
    await untilSays(first, 'CLUSTER SLOTS', new RegExp(`:${replica.port}\r`));
    t.match(await first.ask('SET bar value'), '+OK');
    t.match(await first.ask('WAIT 1 1000'), ':1');

    // Replicas have a SETSLOT first. What they do not acknowledge does not happen.
    const target = (await second.ask('CLUSTER MYID')).slice(5, 45);
    t.match(await first.ask(`CLUSTER SETSLOT 1 MIGRATING ${target}`), '+OK');
    t.match(await replica.ask('CLUSTER NODES'), `[1->-${target}]`);
    replica.program.process.kill('SIGSTOP');
    t.match(await first.ask('CLUSTER SETSLOT 1 STABLE TIMEOUT 200'), /^-NOREPLICAS/);
    t.match(await first.ask('CLUSTER NODES'), `[1->-${target}]`);
    replica.program.process.kill('SIGCONT');
    t.match(await first.ask('CLUSTER SETSLOT 1 STABLE'), '+OK');
    t.notMatch(await replica.ask('CLUSTER NODES'), '[1->-');

    const waiting = closing(t, await connect(first.port));
    const sentAway = waiting.send(['BLPOP', 'list{bar}', '0']);
    t.match(await replica.ask('CLUSTER FAILOVER'), '+OK');
    await untilSays(replica, 'CLUSTER NODES', /myself,master .* 0-8191/);
    await untilSays(first, 'CLUSTER NODES', /myself,slave/);
    t.match(await replica.ask('GET bar'), 'value');
    t.match(`${await sentAway}`, `-MOVED 5061 127.0.0.1:${replica.port}`);

    t.match(await replica.ask('SHUTDOWN SAFE'), /^-ERR Errors trying to SHUTDOWN/);
    await untilSays(replica, 'INFO replication', /state=online/);
    replica.ask('SHUTDOWN FAILOVER').catch(() => {});
    await untilSays(first, 'CLUSTER NODES', /myself,master .* 0-8191/);
    t.match(await first.ask('GET bar'), 'value');
  },
);

t.test(
  'Two nodes cannot use the same nodes.conf, and one can start again after a crash',
  async (t) => {
    const { program } = await startNode(t);
    const start = async () => {
      const ports = ['--port', `${await freePort()}`, '--cluster-port', `${await freePort()}`];
      return startProgram(t, [...ports, '--cluster-enabled', 'yes', '--dir', program.directory]);
    };
    const { code, stdout } = await (await start()).ended();
    t.equal(code, 1);
    t.match(stdout, 'already used by a different Cluster node');
    program.process.kill('SIGKILL');
    await program.ended();
    await (await start()).says('Ready to accept connections');
  },
);

t.test('A replica that starts again goes on where it was', async (t) => {
  const [primary, replica] = await Promise.all([startNode(t), startNode(t)]);
  t.match(await primary.ask('CONFIG SET repl-diskless-sync-delay 0'), '+OK');
  t.match(await primary.ask('CLUSTER ADDSLOTSRANGE 0 16383'), '+OK');
  t.match(await primary.ask(`CLUSTER MEET 127.0.0.1 ${replica.port} ${replica.bus}`), '+OK');
  await untilSays(replica, 'CLUSTER NODES', /connected 0-16383/);
  const id = (await primary.ask('CLUSTER MYID')).slice(5, 45);
  t.match(await replica.ask(`CLUSTER REPLICATE ${id}`), '+OK');
  await untilSays(replica, 'INFO replication', /master_link_status:up/);
  t.match(await replica.ask('SAVE'), '+OK');
  replica.program.process.kill('SIGKILL');
  await replica.program.ended();
  const ports = ['--port', `${replica.port}`, '--cluster-port', `${replica.bus}`];
  const { directory } = replica.program;
  startProgram(t, [...ports, '--cluster-enabled', 'yes', '--dir', directory]);
  await untilSays(primary, 'INFO stats', /sync_partial_ok:1/);
});

t.test(
  'A primary that starts keeps the keys of free slots unclaimed, and deletes keys of others',
  async (t) => {
    const dir = temporaryFolder(t);
    const alone = await startNode(t, { dir, 'cluster-enabled': 'no' });
    await alone.ask('MSET a free b foreign');
    await alone.ask('SAVE');
    const lines = [
      `${'1'.repeat(40)} 127.0.0.1:1@2 myself,master - 0 0 1 connected`,
      `${'2'.repeat(40)} 127.0.0.1:3@4 master - 0 0 2 connected 3300`,
      'vars currentEpoch 2 lastVoteEpoch 0',
    ];
    writeFileSync(join(dir, 'nodes.conf'), `${lines.join('\n')}\n`);
    const node = await startNode(t, { dir });
    t.equal(await node.ask('KEYS *'), '*1\r\n$1\r\na\r\n');
    t.match(await node.ask('CLUSTER NODES'), /myself,master .* connected\n/);
  },
);

t.test('A node goes on when CLUSTER SAVECONFIG fails, and ends without an error', async (t) => {
  const { ask, program } = await startNode(t);
  t.match(await ask('CLUSTER SAVECONFIG'), '+OK');
  const path = join(program.directory, 'nodes.conf');
  rmSync(path);
  mkdirSync(path);
  t.match(
    await ask('CLUSTER SAVECONFIG'),
    '-ERR error saving the cluster node config: Is a directory',
  );
  program.process.kill();
  t.equal((await program.ended()).code, 0);
});

t.test(
  'A primary serves at once only the first time, even if nobody ever answered it',
  async (t) => {
    const dir = temporaryFolder(t);
    const nodes = [1, 2, 3].map((i) => {
      const id = `${i}`.repeat(40);
      return { id, shardId: id, ip: '127.0.0.1', ports: { tcp: i, tls: 0, bus: i }, primaryId: '' };
    });
    const path = join(dir, 'nodes.conf');
    writeFileSync(path, writeNodesConf(newCluster(nodes)[0] as SavedState));
    const settings = { dir, 'cluster-node-timeout': '600000' };
    const first = await startNode(t, settings);
    t.match(await first.ask('SET b 1'), '+OK');
    t.match(await first.ask('CLUSTER SAVECONFIG'), '+OK');
    first.program.process.kill('SIGKILL');
    await first.program.ended();
    t.match(await (await startNode(t, settings)).ask('SET b 2'), '-CLUSTERDOWN');
  },
);

t.test('the TLS bus wants a certificate, whatever clients need', { skip: noOpenssl }, async (t) => {
  const authority = new Authority(t);
  const own = authority.issue('node');
  const [bus, tlsPort] = [await freePort(), await freePort()];
  const program = startProgram(t, [
    ...['--port', '0', '--tls-port', `${tlsPort}`, '--tls-auth-clients', 'no'],
    ...[
      '--tls-cert-file',
      own.cert,
      '--tls-key-file',
      own.key,
      '--tls-ca-cert-file',
      authority.cert,
    ],
    ...['--cluster-enabled', 'yes', '--tls-cluster', 'yes', '--cluster-port', `${bus}`],
    ...['--loglevel', 'verbose'],
  ]);
  await program.says('Ready to accept connections');
  const client = await connectSecure(tlsPort, { ca: authority.trusted });
  t.equal(`${await client.send(['PING'])}`, '+PONG\r\n');
  client.close();
  await (await connectSecure(bus, { ca: authority.trusted })).closed();
  await program.says('peer did not return a certificate');
  t.notMatch(program.stdout(), 'Accepting cluster node connection');
  const peer = await connectSecure(bus, identityOf(authority, own));
  await program.says('Accepting cluster node connection');
  peer.close();
});
