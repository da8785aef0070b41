/** Changes of a node itself, not of a key. */
import { useLoad } from '../../components/hooks.js';
import type { ServerNode } from '../../connection/session.js';
import { applyChange, type Change } from '../../data/changes.js';
import type { Write } from '../../data/write.js';

/** @param example - A change with the same commands as those that will be applied. */
export function useServerChanges(node: ServerNode, example: Change) {
  const { error, value } = useLoad(() => node.slow.run(node.rights.allowed({ example })), [node]);
  return {
    error,
    isAllowed: value?.has('example') ?? false,
    apply: (change: Change, write: Write) =>
      node.writes.run(applyChange(change, write), undefined, true),
  };
}
