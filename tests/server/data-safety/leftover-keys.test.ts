/** Keys in a slot without an owner, on nodes that restart from nodes.conf. */
import t from 'tap';
import { slowTest } from '../../helpers/slow.js';
import { ask, Scene } from './scene.js';

/** The slot of the key `b`. */
const SLOT = 3300;

t.test('a node that is alone takes the slots of its keys', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server();
  await ask(machine, 'set b 1', 'save');
  machine.settings['cluster-enabled'] = 'yes';
  await scene.crash(machine);
  t.matchStrict(await ask(machine, 'cluster nodes'), /connected 3300\n/);
});

for (const [claimant, name, kept] of [
  [0, 'serves them after ADDSLOTS', 1],
  [1, 'deletes them when another node claims it', 0],
]) {
  slowTest(`a node with peers keeps the keys of an unassigned slot, and ${name}`, async (t) => {
    const scene = new Scene(t);
    const nodes = await scene.cluster(2, 2);
    const [first] = nodes;
    await ask(first, 'set b 1', 'save');
    for (const node of nodes) await scene.awaited(ask(node, `cluster delslots ${SLOT}`));
    await scene.crash(first);
    t.matchStrict(await ask(first, 'cluster info'), /slots_assigned:16383/);
    t.equal(scene.count(`keys for 1 unassigned slot(s), such as ${SLOT}`), 1);
    await scene.awaited(ask(nodes[claimant], `cluster addslots ${SLOT}`));
    await scene.until(async () => /state:ok/.test(await ask(first, 'cluster info')), 50);
    t.equal(first.server.context.keyspace.size, kept);
  });
}
