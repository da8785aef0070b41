/** Each version of Valkey, and Redis, is our primary and our replica, while clients write. */

import { once } from 'node:events';
import t, { type Test } from 'tap';
import { createServer } from '../../../in-process/index.js';
import { Random } from '../../../runtime/random.js';
import { closing } from '../../helpers/closing.js';
import { runSize } from '../../helpers/long-run.js';
import {
  FIRST_REPLICA_VERSION,
  findRealVersions,
  type RealVersion,
  startReference,
} from '../../helpers/reference.js';
import { folder } from '../../helpers/replicas.js';
import { until } from '../../helpers/until.js';
import { makeVariedData } from '../../helpers/varied-data.js';
import { connect, type WireConnection } from '../../helpers/wire.js';

type Settings = Readonly<Record<string, string>>;

/** A server of any kind, reached over a connection. */
interface Member {
  readonly port: number;
  readonly wire: WireConnection;
  /** Saves and ends, and starts again from its file at another port. */
  restart(settings?: Settings): Promise<Member>;
}

type Starter = (t: Test, settings: Settings) => Promise<Member>;

const USUAL: Settings = {
  'enable-debug-command': 'yes',
  'repl-diskless-sync-delay': '0',
  // A PING that a replica has not read when it is promoted would force a full sync.
  'repl-ping-replica-period': '3600',
  'repl-timeout': '7200',
};
/** The ways of a full sync, and the first version that has each. */
const WAYS: readonly (readonly [name: string, since: number, settings: Settings])[] = [
  ['from disk', 0, { 'repl-diskless-sync': 'no' }],
  ['diskless', 0, { 'repl-diskless-load': 'swapdb' }],
  ['over two channels', 8, { 'dual-channel-replication-enabled': 'yes' }],
];

const ask = async ({ wire }: Member, ...words: string[]) => `${await wire.send(words)}`;
const fieldOf = async (member: Member, name: string) =>
  (await ask(member, 'INFO')).split(`\n${name}:`)[1]?.split('\r')[0];

const startOurs: Starter = async (t, settings) => {
  const config = { save: '', ...USUAL, dir: folder(t), ...settings };
  const server = closing(t, await createServer({ config }));
  const wire = closing(t, await connect(server.port));
  const restart = async (more = {}) => {
    await server.call('SAVE');
    await server.close();
    return startOurs(t, { ...config, ...more });
  };
  return { port: server.port, wire, restart };
};

function starterOf(real: RealVersion): Starter {
  return async (t, settings) => {
    const all = Object.entries({ ...USUAL, ...settings });
    const words = all.flatMap(([name, value]) => [`--${name}`, ...value.split(' ')]);
    const { directory, port, process, wire } = await startReference(t, words, real.program);
    const restart = async (more = {}) => {
      wire.send(['SHUTDOWN', 'SAVE']).catch(() => {});
      await once(process, 'exit');
      return starterOf(real)(t, { dir: directory, ...settings, ...more });
    };
    return { port, wire, restart };
  };
}

/**
 * Hash fields that expire are left out, as before Valkey 9.0 there are none. Scores are whole: DEBUG DIGEST of Redis 7.0
 * has fractions in another form.
 */
async function fill({ port }: Member): Promise<void> {
  const wire = await connect(port);
  const run = async (...words: (string | number | Uint8Array)[]) => {
    if (words[0] === 'HPEXPIRE') return;
    await wire.send(words.map((word) => (typeof word === 'number' ? `${Math.round(word)}` : word)));
  };
  await makeVariedData(run, new Random(1), 60);
  wire.close();
}

const WRITES = [
  ['INCR', 'n'],
  ['RPUSH', 'list', 'a', 'b'],
  ['LPOP', 'list'],
  ['SADD', 'set', '1', '2', 'x'],
  ['SPOP', 'set'],
  ['HINCRBYFLOAT', 'hash', 'f', '0.1'],
  ['ZADD', 'zset', '1', 'a', '2', 'b'],
  ['ZPOPMIN', 'zset'],
  ['XADD', 'stream', 'MAXLEN', '~', '100', '*', 'f', 'v'],
  ['SET', 'soon', 'v', 'PX', '20'],
  ['EVAL', "redis.call('INCR', KEYS[1]) redis.call('APPEND', KEYS[2], 'x')", '2', 'n', 'text'],
] as const;

/** Writes without a pause. Returns a function that ends it. */
async function keepWriting({ port }: Member): Promise<() => Promise<void>> {
  const wire = await connect(port);
  let isOver = false;
  const work = (async () => {
    while (!isOver) await wire.pipeline(WRITES);
  })();
  return async () => {
    isOver = true;
    await work;
    wire.close();
  };
}

async function follow(replica: Member, primary: Member): Promise<void> {
  await ask(replica, 'REPLICAOF', '127.0.0.1', `${primary.port}`);
  await until(async () => (await fieldOf(replica, 'master_link_status')) === 'up');
}

async function haveSameData(primary: Member, replica: Member): Promise<boolean> {
  // The last key to expire goes too.
  await until(async () => (await ask(primary, 'EXISTS', 'soon')) === ':0\r\n');
  await until(
    async () =>
      (await fieldOf(primary, 'master_repl_offset')) ===
      (await fieldOf(replica, 'slave_repl_offset')),
  );
  return (await ask(primary, 'DEBUG', 'DIGEST')) === (await ask(replica, 'DEBUG', 'DIGEST'));
}

/** Whether all have the data of the first, after it has taken writes for a while. */
async function agreeAfterWrites(primary: Member, ...replicas: Member[]): Promise<boolean> {
  const offset = async () => Number(await fieldOf(primary, 'master_repl_offset'));
  const wanted = (await offset()) + 10_000;
  const stop = await keepWriting(primary);
  await until(async () => (await offset()) > wanted);
  await stop();
  for (const replica of replicas) if (!(await haveSameData(primary, replica))) return false;
  return true;
}

async function fullSyncsOf(...members: Member[]): Promise<number[]> {
  return Promise.all(members.map(async (member) => Number(await fieldOf(member, 'sync_full'))));
}

async function syncAndCut(t: Test, primary: Member, replica: Member): Promise<void> {
  await fill(primary);
  const stop = await keepWriting(primary);
  await follow(replica, primary);
  const before = await fieldOf(primary, 'sync_partial_ok');
  await ask(primary, 'CLIENT', 'KILL', 'TYPE', 'replica');
  await until(async () => (await fieldOf(primary, 'sync_partial_ok')) !== before);
  await stop();
  t.ok(await haveSameData(primary, replica));
  t.strictSame(await fullSyncsOf(primary), [1]);
}

async function changeRoles(t: Test, one: Member, other: Member): Promise<void> {
  await fill(one);
  await follow(other, one);
  t.ok(await agreeAfterWrites(one, other));

  await ask(other, 'REPLICAOF', 'NO', 'ONE');
  await follow(one, other);
  t.ok(await agreeAfterWrites(other, one), 'after a promotion');

  await failOver(other, one);
  t.ok(await agreeAfterWrites(one, other), 'after FAILOVER');
  t.strictSame(await fullSyncsOf(one, other), [1, 0]);
}

/** Hands over the role of the primary while a client writes to it. */
async function failOver(primary: Member, replica: Member): Promise<void> {
  await until(async () => (await ask(primary, 'INFO')).includes('state=online'));
  const stop = await keepWriting(primary);
  await ask(primary, 'FAILOVER', 'TO', '127.0.0.1', `${replica.port}`);
  await until(async () => (await fieldOf(primary, 'master_link_status')) === 'up');
  await stop();
}

async function restartBoth(t: Test, primary: Member, replica: Member): Promise<void> {
  await fill(primary);
  await follow(replica, primary);
  t.ok(await agreeAfterWrites(primary, replica));

  const newReplica = await replica.restart({ replicaof: `127.0.0.1 ${primary.port}` });
  t.ok(await agreeAfterWrites(primary, newReplica), 'after a restart of the replica');
  t.strictSame(await fullSyncsOf(primary), [1]);

  const newPrimary = await primary.restart();
  await follow(newReplica, newPrimary);
  t.ok(await agreeAfterWrites(newPrimary, newReplica), 'after a restart of the primary');
  t.strictSame(await fullSyncsOf(newPrimary), [0]);
}

async function formChain(t: Test, starters: readonly Starter[]): Promise<void> {
  const members = await Promise.all(starters.map((start) => start(t, {})));
  const [first, second, third] = members as [Member, Member, Member];
  await fill(first);
  const stop = await keepWriting(first);
  await follow(second, first);
  await follow(third, second);
  await stop();
  t.ok(await agreeAfterWrites(first, second, third));

  await ask(second, 'REPLICAOF', 'NO', 'ONE');
  t.ok(await agreeAfterWrites(second, third), 'after a promotion of the second');
  t.strictSame(await fullSyncsOf(first, second, third), [1, 1, 0]);
}

const versions = findRealVersions();
if (versions.length < 2) {
  t.test('older servers', async (t) => {
    t.plan(0, 'SKIPPED: set OLDER_SERVERS to the paths of their programs');
  });
}

// Servers look after their links once a second, so most of the time is spent waiting.
t.jobs = 4;

for (const [turn, real] of versions.entries()) {
  const { name, version } = real;
  const startReal = starterOf(real);
  const canFollow = version >= FIRST_REPLICA_VERSION;
  const pairs: (readonly [role: string, primary: Starter, replica: Starter])[] = [
    [`${name} is our primary`, startReal, startOurs],
  ];
  if (canFollow) pairs.push([`${name} is our replica`, startOurs, startReal]);

  for (const [role, startPrimary, startReplica] of pairs) {
    const test = (title: string, run: typeof syncAndCut, settings: Settings = {}) =>
      t.test(`${role}: ${title}`, async (t) =>
        run(t, await startPrimary(t, settings), await startReplica(t, settings)),
      );
    for (const [way, since, settings] of WAYS) {
      if (version >= since) test(`a full sync ${way}, and a cut`, syncAndCut, settings);
    }
    test('they change roles, and back', changeRoles);
    test('both restart', restartBoth);
  }

  const chains = ['real ours ours', 'real real ours'];
  if (canFollow)
    chains.push('real ours real', 'ours real ours', 'ours real real', 'ours ours real');
  // Outside a search, the versions take turns with the chains.
  for (const chain of chains.filter((_, i) => (i + turn) % runSize(3, 1) === 0)) {
    const starters = chain.split(' ').map((kind) => (kind === 'real' ? startReal : startOurs));
    t.test(`a chain with ${name}: ${chain}`, (t) => formChain(t, starters));
  }
}
