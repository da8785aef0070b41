/** What a primary decides about its replicas, without any connection. */
import t from 'tap';
import { newTerms, Replicas, type ReplicasSettings } from '../../replication/replicas.js';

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
  const replicas: Replicas = new Replicas({
    settings: { ...SETTINGS, ...settings },
    isReplica: false,
    startSync(who, way, { parts, version }) {
      const what = parts === 'all' && version === 80 ? '' : ` with ${parts} in version ${version}`;
      asked.push(`sync ${who.map(({ link }) => link)} by ${way}${what}`);
      replicas.syncBegan(who, way, 100);
    },
    joinSync(replica, offset) {
      asked.push(`${replica.link} joins at ${offset}`);
      replicas.syncBegan([replica], 'disk', offset);
    },
    keepAlive: ({ link }) => asked.push(`alive ${link}`),
    feed: ({ link }, offset) => asked.push(`feed ${link} from ${offset}`),
    loaded() {},
    drop({ link }, reason) {
      asked.push(`drop ${link}: ${reason}`);
      replicas.closed(link);
    },
    dropSilent({ link }) {
      asked.push(`drop ${link}: timeout`);
      replicas.closed(link);
    },
  });
  return { replicas, taken: () => asked.splice(0) };
}

const able = () => ({ ...newTerms(), readsMark: true, version: 0x090102 });

t.test('replicas that come within the delay share a snapshot', async (t) => {
  const { replicas, taken } = start();
  replicas.asked(1, able(), false, 0);
  replicas.tick(1000);
  replicas.asked(2, able(), false, 2000);
  t.same(taken(), ['alive 1']);
  replicas.tick(5000);
  t.same(taken(), ['alive 1', 'alive 2', 'sync 1,2 by socket']);
  for (const replica of replicas.all) replicas.dataSent(replica, 6000);
  t.same(taken(), [], 'a mark ends the data: nothing may follow before the first acknowledgement');
  t.equal(replicas.get(1)?.hasLoaded, false, 'it has the data only once it is loaded');
  replicas.acknowledged(1, 100, -1, 6000);
  t.equal(replicas.get(1)?.hasLoaded, true);
  replicas.acknowledged(1, 120, -1, 7000);
  t.same(taken(), ['feed 1 from 100']);
});

t.test('a replica that cannot read a mark gets the file, and the stream at once', async (t) => {
  const { replicas, taken } = start();
  replicas.asked(1, newTerms(), true, 0);
  replicas.tick(1000);
  t.same(taken(), ['alive 1', 'sync 1 by disk']);
  for (const replica of replicas.all) replicas.dataSent(replica, 2000);
  t.same(taken(), ['feed 1 from 100']);
  replicas.tick(1_000_000);
  t.same(taken(), [], 'it never acknowledges, and stays');
});

t.test('a replica that comes while the file is written waits for that one', async (t) => {
  const { replicas, taken } = start({ replDisklessSync: false });
  replicas.asked(1, able(), false, 0);
  replicas.startIfDue(0);
  replicas.asked(2, able(), false, 10);
  replicas.asked(3, { ...able(), parts: 'functions' }, false, 10);
  replicas.startIfDue(10);
  t.same(taken(), [
    'sync 1 by disk',
    '2 joins at 100',
    'sync 3 by socket with functions in version 80',
  ]);
  replicas.fileSaved(replicas.all.slice(0, 2));
  replicas.asked(4, able(), false, 20);
  replicas.startIfDue(20);
  t.same(taken(), ['sync 4 by disk'], 'that file is older than the stream that is kept');
});

t.test('no replica joins a file for which the stream is not kept', async (t) => {
  const { replicas, taken } = start({ replDisklessSync: false });
  replicas.asked(1, { ...able(), wantsDataOnly: true }, false, 0);
  replicas.startIfDue(0);
  replicas.asked(2, able(), false, 10);
  replicas.startIfDue(10);
  t.same(taken(), ['sync 1 by disk', 'sync 2 by file']);
});

t.test('a replica that wants the data only is never fed', async (t) => {
  const { replicas, taken } = start({ replDisklessSyncDelay: 0 });
  replicas.asked(1, { ...able(), wantsDataOnly: true }, false, 0);
  replicas.startIfDue(0);
  for (const replica of replicas.all) replicas.dataSent(replica, 1);
  t.same(taken(), ['sync 1 by socket']);
  t.equal(replicas.get(1)?.state, 'rdb_transmitted');
});

t.test(
  'replicas share a snapshot only if they want the same, and read the same version',
  async (t) => {
    const { replicas, taken } = start({ replDisklessSync: false });
    replicas.asked(1, able(), false, 0);
    replicas.asked(2, { ...able(), version: 0x080101 }, false, 0);
    replicas.asked(3, able(), false, 0);
    replicas.asked(4, { ...able(), parts: 'functions' }, false, 0);
    for (let i = 0; i < 4; i++) replicas.startIfDue(0);
    t.same(taken(), [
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
    startSync(who) {
      tries.push(nowMs);
      t.equal(replicas.syncRefused(who, nowMs).length, tries.length === 1 ? 1 : 0);
    },
    joinSync() {},
    keepAlive() {},
    feed() {},
    loaded() {},
    drop() {},
    dropSilent() {},
  });
  let nowMs = 0;
  replicas.asked(1, { ...able(), version: 0 }, false, 0);
  for (; nowMs <= 200_000; nowMs += 1000) replicas.tick(nowMs);
  t.same(tries, [0, 1000, 3000, 7000, 15_000, 31_000, 63_000, 123_000, 183_000]);
});

t.test('a replica that is silent for too long is dropped', async (t) => {
  const { replicas, taken } = start();
  replicas.continued(1, able(), 50, 0);
  replicas.acknowledged(1, 60, 40, 30_000);
  replicas.tick(90_000);
  t.same(taken(), ['feed 1 from 50']);
  replicas.tick(90_001);
  t.same(taken(), ['drop 1: timeout']);
  t.same(replicas.all, []);
});

t.test('writes need as many good replicas as the settings say', async (t) => {
  const { replicas } = start({ minReplicasToWrite: 1 });
  replicas.count(0);
  t.equal(replicas.isShort, true);
  replicas.continued(1, able(), 50, 0);
  replicas.acknowledged(1, 50, -1, 0);
  t.equal(replicas.isShort, false);
  replicas.tick(10_999);
  t.equal(replicas.isShort, false, 'the lag counts in whole seconds');
  replicas.tick(11_000);
  t.equal(replicas.isShort, true);
});
