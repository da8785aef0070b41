/** Our Sentinel and two of Valkey watch Valkey servers together. Each way, one failover happens, and all agree. */

import t, { type Test } from 'tap';
import { closing } from '../../helpers/closing.js';
import { startServing } from '../../helpers/program.js';
import { needReference, startReference } from '../../helpers/reference.js';
import { type SentinelProcess, startSentinel } from '../../helpers/sentinels.js';
import { until } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const NAME = 'mymaster';
const FIND = ['SENTINEL', 'GET-PRIMARY-ADDR-BY-NAME', NAME];

/** Starts a replica of ours. */
async function startOurs(t: Test, follow: readonly string[]): Promise<{ readonly port: number }> {
  const { port } = await startServing(t, follow);
  return { port };
}

/**
 * A Valkey primary with two replicas, Valkey and ours; and our Sentinel with two of Valkey. All know each other.
 *
 * @param priorities - The `replica-priority` of the Valkey replica, and of ours.
 */
async function start(
  t: Test,
  priorities: readonly [real: number, ours: number],
  downAfterMs = 1000,
) {
  const primary = await needReference(t);
  if (primary === null) return null;
  await primary.wire.send(['SET', 'k', 'v']);
  const follow = ['--replicaof', `127.0.0.1 ${primary.port}`, '--repl-diskless-sync-delay', '0'];
  const [first, second] = priorities.map((each) => [...follow, '--replica-priority', `${each}`]);
  const replicas = [await startReference(t, first), await startOurs(t, second ?? [])];
  const lines = [
    `sentinel monitor ${NAME} 127.0.0.1 ${primary.port} 2`,
    `sentinel down-after-milliseconds ${NAME} ${downAfterMs}`,
    `sentinel failover-timeout ${NAME} 10000`,
  ];
  const sentinels = [
    await startSentinel(t, lines),
    await startSentinel(t, lines, true),
    await startSentinel(t, lines, true),
  ];
  for (const { call } of sentinels) await call('SENTINEL', 'DEBUG', 'INFO-PERIOD', '1000');
  const knowsAll = async ({ call }: SentinelProcess) => {
    const info = String(await call('INFO', 'sentinel'));
    return info.includes('slaves=2,sentinels=3');
  };
  await until(async () => (await Promise.all(sentinels.map(knowsAll))).every(Boolean));
  // Before a replica has acknowledged the data, the primary refuses to hand over to it.
  const isSynced = async () => {
    const info = String(await primary.wire.send(['INFO', 'replication']));
    return info.match(/state=online,offset=[1-9]/g)?.length === 2;
  };
  await until(isSynced);
  // Before its first sync our replica has the priority 0, and a Sentinel keeps that until its next INFO.
  for (const { call } of sentinels) {
    await until(
      async () => !/slave-priority,0,/.test(String(await call('SENTINEL', 'REPLICAS', NAME))),
    );
  }
  return { primary, replicas, sentinels, ours: sentinels[0] as SentinelProcess };
}

/** Waits until all Sentinels name the same new primary. @returns Its port. */
async function newPort(sentinels: readonly SentinelProcess[], oldPort: number): Promise<string> {
  let ports: string[] = [];
  await until(async () => {
    const addresses = await Promise.all(sentinels.map(({ call }) => call(...FIND)));
    ports = addresses.map((address) => (Array.isArray(address) ? String(address[1]) : ''));
    return new Set(ports).size === 1 && ports[0] !== String(oldPort);
  });
  return ports[0] ?? '';
}

const promotions = (sentinels: readonly SentinelProcess[]) =>
  sentinels.flatMap(({ log }) => log().match(/\+promoted-slave/g) ?? []).length;

for (const [name, priorities, isOurs] of [
  ['a Valkey replica', [1, 100], false],
  ['a replica of ours', [100, 1], true],
] as const) {
  t.test(`a primary that dies is replaced once, by ${name}`, async (t) => {
    const world = await start(t, priorities);
    if (world === null) return;
    const { primary, replicas, sentinels } = world;
    primary.process.kill('SIGKILL');
    const port = await newPort(sentinels, primary.port);
    t.equal(promotions(sentinels), 1);
    const [promoted, other] = isOurs ? [...replicas].reverse() : replicas;
    t.equal(port, `${promoted?.port}`);
    const wire = closing(t, await connect(other?.port ?? 0));
    await until(async () => String(await wire.send(['INFO', 'replication'])).includes(port));
  });
}

t.test('our Sentinel moves the primary to our server and back, as it is asked', async (t) => {
  // The others must not take a slow machine for a primary that is down, and help.
  const world = await start(t, [100, 1], 30_000);
  if (world === null) return;
  const { ours, primary, replicas, sentinels } = world;
  let { port } = primary;
  for (const options of [['COORDINATED'], ['COORDINATED'], []]) {
    // The replicas must follow the present primary before one can be the next.
    await until(async () => (await ours.call('SENTINEL', 'FAILOVER', NAME, ...options)) === 'OK');
    const next = Number(await newPort(sentinels, port));
    t.equal(next === replicas[1]?.port, port === primary.port || options.length === 0);
    port = next;
    t.match(ours.file, new RegExp(`sentinel monitor ${NAME} 127.0.0.1 ${port} 2`));
  }
  t.equal(promotions([ours]), 3);
  t.equal(promotions(sentinels), 3);
});
