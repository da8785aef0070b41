/** A FAILOVER that cannot complete leaves exactly one writable primary. */
import t, { type Test } from 'tap';
import { type Machine, PORT } from '../../simulation/machine.js';
import { ask, Scene } from './scene.js';

const roleOf = async (machine: Machine) => (await ask(machine, 'role'))[0];

/** For five seconds, the replica does not apply the primary's last write. */
async function startWithLag(t: Test) {
  const scene = new Scene(t);
  const primary = await scene.server();
  const replica = await scene.replicaOf(primary);
  await ask(replica, 'client pause 5000 write');
  await ask(primary, 'incr n');
  return { primary, replica, scene };
}

const ABORTS = {
  'Replica never caught up before timeout': (primary) => ask(primary, 'failover timeout 100'),
  'Failover manually aborted': (primary) => ask(primary, 'failover', 'failover abort'),
  'Failover target rejected psync request': async (primary, replica) => {
    await ask(replica, 'acl setuser default -psync');
    return ask(primary, `failover to ${replica.host} ${PORT}`);
  },
};

for (const [reason, failOver] of Object.entries(ABORTS)) {
  t.test(`the primary keeps its role and resumes paused writes: ${reason}`, async (t) => {
    const { primary, replica, scene } = await startWithLag(t);
    t.equal(await failOver(primary, replica), 'OK');
    t.equal(await scene.awaited(ask(primary, 'incr n')), 2);
    t.equal(scene.count(`aborted: ${reason}`), 1);
    await scene.inSync(primary, replica);
    t.strictSame([await roleOf(primary), await roleOf(replica)], ['master', 'slave']);
    t.equal(await ask(replica, 'get n'), '2');
  });
}

t.test('FAILOVER FORCE promotes a lagging replica after the timeout', async (t) => {
  const { primary, replica, scene } = await startWithLag(t);
  t.equal(await ask(primary, `failover to ${replica.host} ${PORT} timeout 100 force`), 'OK');
  await scene.inSync(replica, primary);
  t.equal(scene.count('time out exceeded, failing over'), 1);
  t.strictSame([await roleOf(primary), await roleOf(replica)], ['slave', 'master']);
  t.equal(await ask(primary, 'get n'), await ask(replica, 'get n'));
});
