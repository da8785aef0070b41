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
      importing: (stage, { source, target }) => setSlot(stage, target, 'IMPORTING', source),
      migrating: (stage, { source, target }) => setSlot(stage, source, 'MIGRATING', target),
      'half moved': (stage, { source, target }) => moveKeys(stage, source, target, 30),
      moved: (stage, { source, target }) => moveKeys(stage, source, target),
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
};
