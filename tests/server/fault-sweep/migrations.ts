/** Both kinds of slot migration. See `Operation`. */
import assert from 'node:assert/strict';
import { countKeysInSlot } from '../../../datatypes/keyspace/slot-keys.js';
import { ask, idOf, isPrimary, TIMEOUT_MS } from './stage.js';
import { slotOf, TAGS } from './workload.js';

const SLOT = slotOf(TAGS[0]);
const LAST_SLOT_OF_SOURCE = 5460;

const keysIn = ({ engine }) => countKeysInSlot(engine.context.keyspace.databases[0], SLOT);
const stateOf = ({ engine }) => engine.slotMigrations.jobs[0]?.state;
const reach = (name: string, state: string) => (stage) =>
  stage.until(() => stateOf(stage.named[name]) === state);

const MIGRATION = {
  isCluster: true,
  names: ['source', 'target', 'other', 'source-replica', 'target-replica', 'other-replica'],
  victims: ['source', 'target', 'source-replica', 'target-replica'],
  links: ['source/target', 'source/source-replica', 'target/target-replica'],
  idleLinks: ['source-replica/target', 'source/target-replica', 'target/other'],
};

function handover(first: number, last: number) {
  return {
    async established(stage, { source, target }) {
      await source.call('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', first, last, 'NODE', idOf(target));
      await reach('target', 'waiting-for-ack')(stage);
    },
    async snapshot(stage, { target }) {
      await stage.until(() => keysIn(target) > 0);
      assert.equal(stateOf(target), 'receiving-snapshot');
    },
    streaming: reach('target', 'waiting-for-paused'),
    paused: reach('source', 'failover-paused'),
    granted: reach('source', 'failover-granted'),
    taken: reach('target', 'success'),
  };
}

const { established, snapshot } = handover(SLOT, SLOT);

/** Sends a request of the administrator, which may wait for other nodes. */
async function order(stage, node, ...words) {
  assert.match(`${await stage.awaited(ask(node, ...words))}`, /^(OK|NOKEY)$/, words.join(' '));
}

const setSlot = (stage, node, action: string, other) =>
  order(stage, node, 'CLUSTER', 'SETSLOT', SLOT, action, idOf(other));

async function moveKeys(stage, from, to, count = 1000) {
  const keys = await from.call('CLUSTER', 'GETKEYSINSLOT', SLOT, count);
  if (keys.length === 0) return;
  const { host, port } = stage.network.addressOf(to);
  await order(stage, from, 'MIGRATE', host, port, '', 0, 5000, 'REPLACE', 'KEYS', ...keys);
}

/** Finishes a migration that is still open, as `valkey-cli --cluster fix` does. */
async function finishOpenSlot(stage, named) {
  const [source, target] = ['source', 'target'].map((name) =>
    [named[name], named[`${name}-replica`]].find(isPrimary),
  );
  if (stage.workload.ownersOf(TAGS[0])[0] !== source) return;
  await setSlot(stage, target, 'IMPORTING', source);
  await setSlot(stage, source, 'MIGRATING', target);
  await moveKeys(stage, source, target);
  for (const node of [target, source]) await setSlot(stage, node, 'NODE', target);
}

const BY_KEY = {
  importing: (stage, { source, target }) => setSlot(stage, target, 'IMPORTING', source),
  migrating: (stage, { source, target }) => setSlot(stage, source, 'MIGRATING', target),
  'half moved': (stage, { source, target }) => moveKeys(stage, source, target, 30),
  moved: (stage, { source, target }) => moveKeys(stage, source, target),
};

/** Variants with slow links, in which a slot changes hands between two steps of a failover. */
const RACE = { ...MIGRATION, hasOnlyFailovers: true, links: [], idleLinks: [] };

function delayReplica({ named, network }, name: string, ms: number): void {
  network.delay(named[name], named[`${name}-replica`], ms);
}

function slowHandover(replicaMs: number, seed: number) {
  const later = (stage) => stage.clock.advance(10);
  return {
    ...RACE,
    seed,
    from: 'streaming',
    moments: {
      async established(stage, named) {
        stage.network.delay(named.source, named.target, 20);
        for (const name of ['source', 'target']) delayReplica(stage, name, replicaMs);
        assert.equal(idOf(named.target) < idOf(named['target-replica']), seed === 1);
        await established(stage, named);
      },
      streaming: reach('target', 'waiting-for-paused'),
      paused: reach('source', 'failover-paused'),
      requested: reach('target', 'failover-requested'),
      granted: reach('source', 'failover-granted'),
      'nearly taken': later,
      // The target has not heard of it, so an election now gets a higher epoch than its claim will.
      async 'epoch raised'(stage, { source }) {
        void ask(source, 'CLUSTER', 'BUMPEPOCH');
        await stage.clock.advance(3);
      },
      taken: reach('target', 'success'),
      'nearly released': later,
    },
    // A write that waits on the target would hold back the messages behind it.
    sequel: (stage) => stage.clock.advance(4 * replicaMs),
  };
}

/** SETSLOT NODE follows the request for a failover. If the source gets it first, the target takes the slot by itself. */
const lateAssignment = (first: string, afterMs: number, seed: number) => ({
  ...RACE,
  seed,
  from: 'delayed',
  moments: {
    ...BY_KEY,
    async delayed(stage, { target }) {
      // As after an earlier import: the slot then arrives without a new epoch, which would stop the election.
      if (first === 'source') await stage.awaited(target.call('CLUSTER', 'BUMPEPOCH'));
      await stage.clock.advance(10);
      delayReplica(stage, 'target', 300);
    },
  },
  async sequel(stage, named) {
    await stage.clock.advance(afterMs);
    void ask(named[first], 'CLUSTER', 'SETSLOT', SLOT, 'NODE', idOf(named.target));
  },
  repair: finishOpenSlot,
});

/** The target has a lower ID than its replica with the first seed, and a higher one with the second. */
const RACES = [1, 3].flatMap((seed) => [
  ...[5, 30].map((ms) => [
    `atomic migration, replicas ${ms} ms away, seed ${seed}`,
    slowHandover(ms, seed),
  ]),
  ...['source', 'target'].flatMap((first) =>
    [1, 400].map((ms) => [
      `assignment on the ${first} ${ms} ms later, seed ${seed}`,
      lateAssignment(first, ms, seed),
    ]),
  ),
]);

export const MIGRATIONS = {
  'atomic migration': {
    ...MIGRATION,
    links: ['source/target'],
    idleLinks: [...MIGRATION.idleLinks, 'source/source-replica', 'target/target-replica'],
    moments: {
      ...handover(SLOT, SLOT),
      released: reach('source', 'success'),
      async cleanup(stage, { source }) {
        source.engine.context.background.run(() => source.engine.cluster.cleaner.cleanSome(SLOT));
        await stage.work(TIMEOUT_MS);
        assert.ok(keysIn(source) > 0);
      },
    },
  },
  'atomic migration of all slots': {
    ...MIGRATION,
    from: 'granted',
    idleLinks: ['source-replica/target'],
    moments: {
      ...handover(0, LAST_SLOT_OF_SOURCE),
      demoted: (stage, { source }) => stage.until(() => !isPrimary(source)),
    },
  },
  'cancelled migration': {
    ...MIGRATION,
    from: 'cleanup',
    moments: {
      established,
      snapshot,
      async cleanup(stage, { source }) {
        await source.call('CLUSTER', 'CANCELSLOTMIGRATIONS');
        await reach('target', 'cleaning-up')(stage);
      },
    },
  },
  'migration by key': {
    ...MIGRATION,
    moments: {
      ...BY_KEY,
      async 'replica told'(stage, { target, 'target-replica': replica }) {
        void ask(target, 'CLUSTER', 'SETSLOT', SLOT, 'NODE', idOf(target));
        await stage.until(() => !replica.engine.cluster.state.slots.importing.has(SLOT));
      },
      taken: (stage, { target }) =>
        stage.until(() => stage.workload.ownersOf(TAGS[0]).includes(target)),
      released: (stage, { source, target }) => setSlot(stage, source, 'NODE', target),
    },
    repair: finishOpenSlot,
  },
  ...Object.fromEntries(RACES),
};
