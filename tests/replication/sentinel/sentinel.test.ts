/** What a Sentinel keeps, whom it believes, and whom it promotes. */

import t from 'tap';
import { ReplyError } from '../../../protocol/reply-decoder.js';
import { bestReplica } from '../../../replication/sentinel/candidate.js';
import { type Directive, readDirective } from '../../../replication/sentinel/configuration.js';
import { startFailover } from '../../../replication/sentinel/failover.js';
import { checkOdown } from '../../../replication/sentinel/health.js';
import { receiveInfo } from '../../../replication/sentinel/info.js';
import { addReplica } from '../../../replication/sentinel/membership.js';
import { askPeers, electedLeader, vote } from '../../../replication/sentinel/votes.js';
import { Random } from '../../../runtime/random.js';
import { oneOf, seeded } from '../../helpers/seeded.js';
import { Network, Timeline } from './model-network.js';
import { ModelSentinel } from './model-sentinel.js';

const ID = 'a'.repeat(40);
const OTHER = 'b'.repeat(40);

/** A Sentinel that watches `mymaster` at 10.0.0.1, and nobody else in its world. */
function start(...more: readonly Directive[]) {
  const network = new Network(new Timeline(), new Random(1));
  const file: Directive[] = [
    ['myid', ID],
    ['monitor', 'mymaster', '10.0.0.1', '6379', '2'],
  ];
  const sentinel = new ModelSentinel(network, '10.0.0.100', [...file, ...more]);
  const { state } = sentinel.logic;
  const primary = state.primaries.get('mymaster');
  if (primary === undefined) throw new Error('The primary is missing');
  return { sentinel, state, primary, logic: sentinel.logic };
}

t.test('a restarted Sentinel knows what it has written', async (t) => {
  const { sentinel } = start(
    ['down-after-milliseconds', 'mymaster', '5000'],
    ['auth-pass', 'mymaster', 'pass word'],
    ['rename-command', 'mymaster', 'config', 'guessed'],
    ['config-epoch', 'mymaster', '7'],
    ['leader-epoch', 'mymaster', '9'],
    ['known-replica', 'mymaster', '10.0.0.2', '6379'],
    ['known-sentinel', 'mymaster', '10.0.0.101', '26379', OTHER],
    ['announce-port', '5000'],
    ['sentinel-pass', 'secret'],
  );
  sentinel.save();
  const first = sentinel.file;
  sentinel.start();
  sentinel.save();
  t.strictSame(sentinel.file, first);
  t.ok(
    first.some((line) => line.join(' ') === `known-sentinel mymaster 10.0.0.101 26379 ${OTHER}`),
  );
  t.ok(first.some((line) => line.join(' ') === 'current-epoch 7'));
});

t.test('directives with mistakes are refused', async (t) => {
  const { state } = start();
  const read = (line: string) => readDirective(state, line.split(' '));
  t.equal(read('monitor mymaster 10.0.0.1 6379 2'), 'Duplicate master name.');
  t.equal(read('monitor other 10.0.0.1 6379 0'), 'Quorum must be 1 or greater.');
  t.equal(read('monitor other 10.0.0.1 70000 1'), 'Invalid port number.');
  t.equal(read('quorum'), 'Unrecognized sentinel configuration statement.');
  t.equal(read('auth-pass nobody x'), 'No such master with specified name.');
  t.equal(read('failover-timeout mymaster 0'), 'negative or zero time parameter.');
  t.equal(read('myid short'), 'Malformed Sentinel id in myid option.');
});

t.test('a hello brings a new Sentinel, and a newer address', async (t) => {
  const { logic, primary, state } = start();
  logic.receiveHello(`10.0.0.101,26379,${OTHER},3,mymaster,10.0.0.2,6379,3`);
  t.strictSame([...primary.peers.keys()], [OTHER]);
  t.equal(primary.address.ip, '10.0.0.2');
  t.strictSame([...primary.replicas.keys()], ['10.0.0.1:6379'], 'the old primary is a replica now');
  t.equal(state.epoch, 3);
  logic.receiveHello(`10.0.0.101,26379,${OTHER},3,mymaster,10.0.0.1,6379,2`);
  t.equal(primary.address.ip, '10.0.0.2', 'an old address is not believed');
  logic.receiveHello(`10.0.0.102,26379,${OTHER},3,mymaster,10.0.0.2,6379,3`);
  t.equal(primary.peers.get(OTHER)?.address.ip, '10.0.0.102', 'it has moved');
});

t.test('no epoch in a hello, a vote request or the file violates an invariant', async (t) => {
  const random = seeded(t);
  const epochs = ['-1', '0', '1', '2', '3', `${2 ** 53 - 1}`, `${2 ** 53}`, '9'.repeat(400), 'x'];
  const any = () => oneOf(random, epochs);
  for (let run = 0; run < 100; run++) {
    const { logic, primary, state } = start(
      ['current-epoch', any()],
      ['config-epoch', 'mymaster', any()],
      ['leader-epoch', 'mymaster', any()],
    );
    const steps = [
      () =>
        logic.receiveHello(`10.0.0.101,26379,${OTHER},${any()},mymaster,10.0.0.2,6379,${any()}`),
      () => vote(state, primary, Number(any()), OTHER),
      () => startFailover(state, primary),
      () => logic.at(state.nowMs + 100).tick(),
    ];
    t.doesNotThrow(() => {
      for (let i = 0; i < 20; i++) oneOf(random, steps)();
    });
  }
});

t.test('a hello that makes no sense changes nothing', async (t) => {
  const { logic, primary, state } = start();
  const bad = [
    'nonsense',
    `10.0.0.101,26379,${ID},3,mymaster,10.0.0.2,6379,3`,
    `10.0.0.101,26379,${OTHER},3,unknown,10.0.0.2,6379,3`,
    '10.0.0.101,26379,x\nsentinel monitor,3,mymaster,10.0.0.2,6379,3',
    `10.0.0.101,none,${OTHER},x,mymaster,10.0.0.2,6379,3`,
  ];
  for (const hello of bad) logic.receiveHello(hello);
  t.equal(primary.peers.size, 0);
  t.equal(primary.address.ip, '10.0.0.1');
  t.equal(state.epoch, 0);
});

t.test(
  'the best replica has the lowest priority, then the greatest offset, then the smallest ID',
  async (t) => {
    const { primary, state } = start();
    const add = (ip: string, known: { priority?: number; offset?: number; runId?: string }) => {
      const replica = addReplica(state, primary, { host: ip, ip, port: 6379 });
      if (replica === undefined) throw new Error('It is there already');
      replica.link.openedAtMs.commands = state.nowMs;
      replica.link.openedAtMs.pubsub = state.nowMs;
      return Object.assign(replica, { infoAtMs: state.nowMs, ...known });
    };
    add('10.0.0.2', { priority: 0, offset: 1000 });
    t.equal(bestReplica(state, primary), undefined, 'priority 0 is never promoted');
    const replicas = [
      // A replica whose run ID is unknown comes last.
      add('10.0.0.7', { offset: 10, runId: '' }),
      add('10.0.0.3', { offset: 10, runId: 'b' }),
      add('10.0.0.4', { offset: 10, runId: 'a' }),
      add('10.0.0.5', { offset: 11, runId: 'c' }),
      add('10.0.0.6', { priority: 50 }),
    ];
    for (const replica of replicas.reverse().slice(0, -1)) {
      t.equal(bestReplica(state, primary), replica);
      replica.isSdown = true;
    }
    const [last] = replicas.slice(-1);
    t.equal(bestReplica(state, primary), last);
    if (last) last.infoAtMs = 0;
    t.equal(bestReplica(state, primary), undefined, 'nothing new is known of it');
  },
);

t.test('stale reports of peers do not count toward the quorum', async (t) => {
  const { primary, state } = start(['known-sentinel', 'mymaster', '10.0.0.101', '26379', OTHER]);
  const peer = primary.peers.get(OTHER);
  const isOdownAfter = (ms: number) => {
    state.nowMs += ms;
    primary.isSdown = true;
    checkOdown(state, primary);
    return primary.isOdown;
  };
  Object.assign(peer, { reportsPrimaryDown: true, repliedAtMs: state.nowMs });
  t.ok(isOdownAfter(1000));
  t.ok(isOdownAfter(4000), 'five periods old');
  t.notOk(isOdownAfter(1), 'too old');
  peer.repliedAtMs = state.nowMs;
  primary.isSdown = false;
  askPeers(state, primary, false);
  t.notOk(isOdownAfter(1000), 'about an earlier outage');
});

t.test(
  'a refused SUBSCRIBE ends the Pub/Sub connection; a refused AUTH or name does not',
  async (t) => {
    for (const [directives, expected] of [
      [[], ['CLIENT', 'SUBSCRIBE']],
      [[['auth-pass', 'mymaster', 'secret']], ['AUTH', 'CLIENT', 'SUBSCRIBE']],
    ] as const) {
      const { logic, primary, sentinel, state } = start(...directives);
      const [sent, closed] = [t.capture(sentinel, 'send'), t.capture(sentinel, 'close')];
      logic.at(state.nowMs + 1000).tick();
      const names = sent().flatMap(({ args: [, kind, [name]] }) =>
        kind === 'pubsub' ? [name] : [],
      );
      t.strictSame(names, expected);
      for (const name of names) {
        logic.receivePubsub(primary.link, new ReplyError('ERR refused'));
        t.equal(closed().length, name === 'SUBSCRIBE' ? 1 : 0, name);
      }
    }
  },
);

t.test('votes of another epoch do not count', async (t) => {
  const { primary, state } = start(
    ['known-sentinel', 'mymaster', '10.0.0.101', '26379', OTHER],
    ['current-epoch', '4'],
  );
  startFailover(state, primary);
  const leaderWithVoteIn = (leaderEpoch: number) => {
    Object.assign(primary.peers.get(OTHER), { leader: ID, leaderEpoch });
    return electedLeader(state, primary);
  };
  t.strictSame([4, 6, 5].map(leaderWithVoteIn), [undefined, undefined, ID]);
});

t.test('a second vote in an epoch, or a lower epoch, violates an invariant', async (t) => {
  const { primary, state } = start(['current-epoch', '4']);
  primary.recordVote(ID, 4);
  t.throws(() => primary.recordVote(OTHER, 4), /Invariant violated/);
  t.throws(() => Object.assign(state, { epoch: 3 }), /Invariant violated/);
  t.strictSame([primary.leader, state.epoch], [ID, 4]);
});

t.test('an election without a majority is given up after its timeout', async (t) => {
  const { logic, primary, state } = start([
    'known-sentinel',
    'mymaster',
    '10.0.0.101',
    '26379',
    OTHER,
  ]);
  startFailover(state, primary);
  const endMs = primary.failover.startedAtMs + state.periods['election-timeout'];
  // A longer step would put the Sentinel into TILT.
  while (state.nowMs < endMs) logic.at(Math.min(state.nowMs + 100, endMs)).tick();
  t.equal(primary.failover.isRunning, true);
  logic.at(endMs + 1).tick();
  t.equal(primary.failover.isRunning, false);
});

t.test('a published hello only confirms a promotion that the Sentinel has seen', async (t) => {
  const outcomes: string[] = [];
  for (const health of ['up', 'down', 'demoted']) {
    for (const target of ['stranger', 'replica', 'promoted']) {
      const { logic, primary, state } = start(['known-replica', 'mymaster', '10.0.0.2', '6379']);
      const [replica] = primary.replicas.values();
      receiveInfo(state, primary, `role:${health === 'demoted' ? 'slave' : 'master'}`);
      receiveInfo(state, replica, `role:${target === 'replica' ? 'slave' : 'master'}`);
      primary.isSdown = health === 'down';
      const hello = `10.0.0.101,26379,${OTHER},9,mymaster,10.0.0.${target === 'stranger' ? 66 : 2},6379,9`;
      logic.receivePubsub(primary.link, ['message', '__sentinel__:hello', hello]);
      if (primary.address.ip !== '10.0.0.1' || primary.configEpoch > 0)
        outcomes.push(`${health} ${target} ${primary.address.ip}`);
    }
  }
  t.strictSame(outcomes, ['down promoted 10.0.0.2', 'demoted promoted 10.0.0.2']);
});

t.test('a published hello does not take back a failover', async (t) => {
  const { logic, primary, state } = start(['known-replica', 'mymaster', '10.0.0.2', '6379']);
  [primary.failover.promoted] = primary.replicas.values();
  primary.failover.enter('reconf_slaves', state.nowMs);
  const hello = `10.0.0.101,26379,${OTHER},9,mymaster,10.0.0.1,6379,9`;
  logic.receivePubsub(primary.link, ['message', '__sentinel__:hello', hello]);
  t.equal(primary.currentAddress.ip, '10.0.0.2');
});
