import t from 'tap';
import { ClusterNode } from '../../cluster/node.js';
import { NodeTable } from '../../cluster/node-table.js';

t.test('The replicas of a primary are in the order of their ids', async (t) => {
  const table = new NodeTable();
  const node = (id: string) => new ClusterNode(id, '', 0, 0);
  const primary = node('primary');
  for (const id of ['b', 'c', 'a']) table.setPrimary(node(id), primary);
  t.strictSame(
    [...primary.replicas].map(({ id }) => id),
    ['a', 'b', 'c'],
  );
});
