/**
 * Valkey is the primary, gets random writes of every kind, and is killed at a random moment. Our replica must have what a Valkey
 * replica beside it has. The environment variables `SEED` and `COUNT` select another run.
 */
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { closing } from '../helpers/closing.js';
import { runSize } from '../helpers/long-run.js';
import { needReference, startReference } from '../helpers/reference.js';
import type { Words } from '../helpers/request-generator.js';
import {
  between,
  GEO_POOLS,
  GEO_TEMPLATES,
  keepInBounds,
  oneOf,
  waitsLong,
} from '../helpers/request-pools.js';
import { seeded } from '../helpers/seeded.js';
import { until } from '../helpers/until.js';
import { connect, type WireConnection } from '../helpers/wire.js';
import { writeGenerator } from '../helpers/write-requests.js';

const COUNT = Number(process.env.COUNT ?? runSize(2500, 10_000));
/** With this limit, a few members make a large sorted set. */
const LIMITS = { 'zset-max-listpack-entries': '4', 'proto-max-bulk-len': '1mb' };
const RESTORE = "return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[2]), 'REPLACE')";

/** Writes with ties, and with zeros that have a sign. Each stores into the key `result`. */
const MORE = {
  pools: {
    ...GEO_POOLS,
    item: between(0, 70),
    weight: between(0, 3),
    direction: oneOf('asc', 'desc'),
    zero: oneOf('-0', '0', '-0', '1', '-1'),
    sortable: oneOf('items', 'item-set', 'zeros'),
    'restore-script': oneOf(RESTORE),
    'weight-key': (random) => `w${random.int(70)}`,
  },
  templates: [
    ...GEO_TEMPLATES,
    [30, 'rpush items {item} {item} {item} {item} {item} {item}'],
    [10, 'sadd item-set {item} {item} {item} {item}'],
    [15, 'mset {weight-key} {weight} {weight-key} {weight} {weight-key} {weight}'],
    [25, 'sort {sortable} by w* alpha {direction} limit {few} {item} store result'],
    [30, 'geoadd places {weight} 1 {item} {weight} 1 {item} {weight} 1 {item}'],
    [25, 'geosearchstore result places fromlonlat 0 0 byradius 900 km {direction} count {item}'],
    [20, 'zadd zeros {zero} {few} {zero} {item}'],
    [6, 'zremrangebyrank zeros {few} -1'],
    [10, 'zrangestore result zeros -inf +inf byscore'],
    [6, 'zrangestore result zeros +inf -inf byscore rev limit {list-count} {few}'],
    [6, 'zrangestore result zeros [1 [5 bylex'],
    [10, 'eval {restore-script} 2 result zeros'],
    [4, 'spop {key} {few}'],
  ] as const,
};

/** The requests that `inexact_replayed_writes` may count. */
const MAY_VARY = /^(geo|sort|copy|zrangestore .*bylex|zremrangebylex)/is;

async function ask(wire: WireConnection, words: Words | string): Promise<string> {
  const request = typeof words === 'string' ? words.split(' ') : words;
  return (await wire.send(request.map((word) => Buffer.from(word, 'latin1')))).toString(
    'latin1',
    0,
    9999,
  );
}

const fieldOf = async (wire: WireConnection, section: string, name: string) =>
  new RegExp(`^${name}:(\\w+)`, 'm').exec(await ask(wire, `INFO ${section}`))?.[1];

t.test('our replica has what a Valkey replica has', async (t) => {
  const random = seeded(t);
  const limits = Object.entries(LIMITS).flatMap(([name, value]) => [`--${name}`, value]);
  const primary = await needReference(t, [...limits, '--repl-diskless-sync-delay', '0']);
  if (primary === null) return;
  const replicaof = `127.0.0.1 ${primary.port}`;
  const real = (await startReference(t, [...limits, '--replicaof', replicaof])).wire;
  const config = { ...LIMITS, replicaof, 'enable-debug-command': 'yes' };
  const server = closing(t, await createServer({ clock: 'system', config }));
  const ours = await connect(server.port);
  t.teardown(() => ours.close());
  const areLinks = async (status: string) =>
    (
      await Promise.all(
        [ours, real].map((one) => fieldOf(one, 'replication', 'master_link_status')),
      )
    ).every((one) => one === status);
  await until(() => areLinks('up'));
  // From here on, a replica that asks for a full sync does not get one in time.
  await ask(primary.wire, 'CONFIG SET repl-diskless-sync-delay 1000');

  const generator = writeGenerator(random, MORE);
  const next = (): Words => {
    const words = keepInBounds(generator.next(), random);
    // Ties need values that have had time to grow.
    const isSkipped = /^(flush|swapdb|select)/i.test(words[0]) && random.int(20) > 0;
    return isSkipped || waitsLong(words) ? next() : words;
  };
  const areEqual = async () =>
    (await ask(ours, 'DEBUG DIGEST')) === (await ask(real, 'DEBUG DIGEST'));
  const differences: string[] = [];
  let counted = '0';
  for (let i = 0; i < COUNT && differences.length === 0; i++) {
    const words = next();
    await ask(primary.wire, words);
    if ((await ask(primary.wire, 'WAIT 2 20000')) !== ':2\r\n')
      differences.push(`no link after ${words}`);
    const before = counted;
    counted = await fieldOf(ours, 'stats', 'inexact_replayed_writes');
    if (counted !== before && !MAY_VARY.test(words.join(' ')))
      differences.push(`counted: ${words}`);
    // What may differ is deleted, so that it does not spread.
    if (counted !== before)
      await ask(primary.wire, ['DEL', ...words.filter((word) => !/^(items|places)$/.test(word))]);
    if (counted !== before) await ask(primary.wire, 'WAIT 2 20000');
    if (!(await areEqual())) differences.push(`step ${i}: ${words.join(' ').slice(0, 300)}`);
  }
  t.strictSame(differences, []);
  t.not(counted, '0');

  await ask(primary.wire, 'GEOADD shops 13.36 38.11 a 15.08 37.5 b');
  t.equal(
    await ask(primary.wire, 'GEOSEARCHSTORE near shops FROMLONLAT 15 37 BYRADIUS 500 km STOREDIST'),
    ':2\r\n',
  );
  await ask(primary.wire, 'DEL near');
  for (let left = 50 + random.int(500); left > 0; left--) {
    const words = next();
    if (!MAY_VARY.test(words.join(' '))) await ask(primary.wire, words);
  }
  // Valkey replies and feeds its replicas in one step, which has ended when this is answered.
  await ask(primary.wire, 'PING');
  primary.process.kill('SIGKILL');
  await until(() => areLinks('down'));
  t.ok(await areEqual(), 'after the end of the primary');
});
