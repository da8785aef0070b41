/** What a primary decides about its replicas, without any connection. */
import t from 'tap';
import { newReplconf, Replicas, type ReplicasSettings } from '../../replication/replicas.js';

const SETTINGS: ReplicasSettings = {
  replTimeout: 60,
  replDisklessSync: true,
  replDisklessSyncDelay: 5,
  replDisklessSyncMaxReplicas: 0,
  minReplicasToWrite: 0,
  minReplicasMaxLag: 10,
};

/** Replicas with a host that notes what it is asked for. */
function start(settings: Partial<ReplicasSettings> = {}) {
  const asked: string[] = [];
  const paddings: boolean[] = [];
  const host = {
    settings: { ...SETTINGS, ...settings },
    isReplica: false,
    claimRdbFile: () => true,
    startBgsave(who, way, { padsBackLengths, parts, version }) {
      paddings.push(padsBackLengths);
      const what = parts === 'all' && version === 80 ? '' : ` with ${parts} in version ${version}`;
      asked.push(`sync ${who.map(({ clientId }) => clientId)} by ${way}${what}`);
      replicas.syncBegan(who, way, 100);
    },
    joinBgsave(replica, offset) {
      asked.push(`${replica.clientId} joins at ${offset}`);
      replicas.syncBegan([replica], 'disk', offset);
    },
    keepAlive: ({ clientId }) => asked.push(`alive ${clientId}`),
    feed: ({ clientId }, offset) => asked.push(`feed ${clientId} from ${offset}`),
    loaded() {},
    drop({ clientId }, reason) {
      asked.push(`drop ${clientId}: ${reason}`);
      replicas.closed(clientId);
    },
    dropTimedOut({ clientId }) {
      asked.push(`drop ${clientId}: timeout`);
      replicas.closed(clientId);
    },
  };
  const replicas: Replicas = new Replicas(host);
  return { host, paddings, replicas, taken: () => asked.splice(0) };
}

const able = () => ({ ...newReplconf(), capaEof: true, version: 0x090102 });

t.test('replicas that come within the delay share a snapshot', async (t) => {
  const { replicas, taken } = start();
  replicas.addForFullSync(1, able(), false, 0);
  replicas.tick(1000);
  replicas.addForFullSync(2, able(), false, 2000);
  t.strictSame(taken(), ['alive 1']);
  replicas.tick(5000);
  t.strictSame(taken(), ['alive 1', 'alive 2', 'sync 1,2 by socket']);
  for (const replica of replicas.all) replicas.rdbSent(replica, 6000);
  t.strictSame(
    taken(),
    [],
    'a mark ends the data: nothing may follow before the first acknowledgement',
  );
  t.equal(replicas.get(1)?.hasLoaded, false, 'it has the data only once it is loaded');
  replicas.acknowledged(1, 100, -1, 6000);
  t.equal(replicas.get(1)?.hasLoaded, true);
  replicas.acknowledged(1, 120, -1, 7000);
  t.strictSame(taken(), ['feed 1 from 100']);
});

t.test('a replica that cannot read a mark gets the file, and the stream at once', async (t) => {
  const { replicas, taken } = start();
  replicas.addForFullSync(1, newReplconf(), true, 0);
  replicas.tick(1000);
  t.strictSame(taken(), ['alive 1', 'sync 1 by disk']);
  for (const replica of replicas.all) replicas.rdbSent(replica, 2000);
  t.strictSame(taken(), ['feed 1 from 100']);
  replicas.tick(1_000_000);
  t.strictSame(taken(), [], 'it never acknowledges, and stays');
});

t.test('a replica that comes while the file is written waits for that one', async (t) => {
  const { replicas, taken } = start({ replDisklessSync: false });
  replicas.addForFullSync(1, able(), false, 0);
  replicas.startIfDue(0);
  replicas.addForFullSync(2, able(), false, 10);
  replicas.addForFullSync(3, { ...able(), parts: 'functions' }, false, 10);
  replicas.startIfDue(10);
  t.strictSame(taken(), [
    'sync 1 by disk',
    '2 joins at 100',
    'sync 3 by socket with functions in version 80',
  ]);
  replicas.fileSaved(replicas.all.slice(0, 2));
  replicas.addForFullSync(4, able(), false, 20);
  replicas.startIfDue(20);
  t.strictSame(taken(), ['sync 4 by disk'], 'that file is older than the stream that is kept');
});

t.test('no replica joins a file for which the stream is not kept', async (t) => {
  const { replicas, taken } = start({ replDisklessSync: false });
  replicas.addForFullSync(1, { ...able(), isRdbOnly: true }, false, 0);
  replicas.startIfDue(0);
  replicas.addForFullSync(2, able(), false, 10);
  replicas.startIfDue(10);
  t.strictSame(taken(), ['sync 1 by disk', 'sync 2 by disk']);
});

t.test('no backup joins a file of a newer RDB version than it needs', async (t) => {
  const { host, replicas, taken } = start({ replDisklessSync: false });
  for (const id of [1, 2]) {
    host.hasExpiringFields = id === 1;
    replicas.addForFullSync(id, { ...able(), version: 0, isRdbOnly: true }, false, 0);
    replicas.startIfDue(0);
  }
  t.strictSame(taken(), ['sync 1 by disk', 'sync 2 by socket with all in version 11']);
});

t.test('a replica that wants the data only is never fed', async (t) => {
  const { replicas, taken } = start({ replDisklessSyncDelay: 0 });
  replicas.addForFullSync(1, { ...able(), isRdbOnly: true }, false, 0);
  replicas.startIfDue(0);
  for (const replica of replicas.all) replicas.rdbSent(replica, 1);
  t.strictSame(taken(), ['sync 1 by socket']);
  t.equal(replicas.get(1)?.state, 'rdb_transmitted');
});

t.test(
  'replicas share a snapshot only if they want the same, and read the same version',
  async (t) => {
    const { replicas, taken } = start({ replDisklessSync: false });
    replicas.addForFullSync(1, able(), false, 0);
    replicas.addForFullSync(2, { ...able(), version: 0x080101 }, false, 0);
    replicas.addForFullSync(3, able(), false, 0);
    replicas.addForFullSync(4, { ...able(), parts: 'functions' }, false, 0);
    for (let i = 0; i < 4; i++) replicas.startIfDue(0);
    t.strictSame(taken(), [
      'sync 1,3 by disk',
      'sync 2 by socket with all in version 11',
      'sync 4 by socket with functions in version 80',
    ]);
  },
);

t.test('a replica for which the data does not fit waits longer each time', async (t) => {
  const tries: number[] = [];
  const replicas: Replicas = new Replicas({
    settings: { ...SETTINGS, replDisklessSyncDelay: 0 },
    isReplica: false,
    claimRdbFile: () => true,
    startBgsave(who) {
      tries.push(nowMs);
      t.equal(replicas.syncRefused(who, nowMs).length, tries.length === 1 ? 1 : 0);
    },
    joinBgsave() {},
    keepAlive() {},
    feed() {},
    loaded() {},
    drop() {},
    dropTimedOut() {},
  });
  let nowMs = 0;
  replicas.addForFullSync(1, { ...able(), version: 0 }, false, 0);
  for (; nowMs <= 200_000; nowMs += 1000) replicas.tick(nowMs);
  t.strictSame(tries, [0, 1000, 3000, 7000, 15_000, 31_000, 63_000, 123_000, 183_000]);
});

t.test('a replica that is silent for too long is dropped', async (t) => {
  const { replicas, taken } = start();
  replicas.addForPartialResync(1, able(), 50, 0);
  replicas.acknowledged(1, 60, 40, 30_000);
  replicas.tick(90_000);
  t.strictSame(taken(), ['feed 1 from 50']);
  replicas.tick(90_001);
  t.strictSame(taken(), ['drop 1: timeout']);
  t.strictSame(replicas.all, []);
});

t.test('writes need as many good replicas as the settings say', async (t) => {
  const { replicas } = start({ minReplicasToWrite: 1 });
  replicas.refreshGoodCount(0);
  t.equal(replicas.lacksMinReplicas, true);
  replicas.addForPartialResync(1, able(), 50, 0);
  replicas.acknowledged(1, 50, -1, 0);
  t.equal(replicas.lacksMinReplicas, false);
  replicas.tick(10_999);
  t.equal(replicas.lacksMinReplicas, false, 'the lag counts in whole seconds');
  replicas.tick(11_000);
  t.equal(replicas.lacksMinReplicas, true);
});

t.test(
  'a backup tool gets the back lengths of SAVE, and a server those of its version',
  async (t) => {
    for (const [isRdbOnly, version, pads] of [
      [true, 0, false],
      [false, 0, true],
      [true, 0x080100, true],
      [true, 0x090102, false],
    ] as const) {
      const { paddings, replicas } = start();
      replicas.addForFullSync(1, { ...able(), isRdbOnly, version }, false, 0);
      replicas.tick(5000);
      t.strictSame(paddings, [pads]);
    }
  },
);
