/** Watches the selected node and the login, and shows their state in the top bar. */
import { useEffect } from 'preact/hooks';
import { Badge } from '../components/basics.js';
import { LATE, useLoad } from '../components/hooks.js';
import type { ServerNode, Session } from '../connection/session.js';
import { hasCode } from '../data/replies.js';
import { warningsOf } from './overview.js';

/** Fields of INFO that change when the members of a cluster do. */
const OF_MEMBERS = ['role', 'cluster_current_epoch', 'cluster_slots_ok', 'cluster_known_nodes'];

/** Returns the error of the selected node. @param onRejected - The page's own server no longer accepts the login. */
export function usePolling(session: Session, node: ServerNode, onRejected: (error: Error) => void) {
  const { home } = session;
  const { error } = useLoad(() => node.poll(), [node, node.login], 1000);
  const isDenied = hasCode(error, 'NOPERM');
  // Every user may run HELLO.
  const greet = async () => isDenied && node.main.call('HELLO');
  const greeting = useLoad(greet, [node, node.login, isDenied], isDenied ? 1000 : undefined);
  // The server closes the connections of a login that has become invalid. This opens one again.
  const login = useLoad(() => home.main.batch([]), [home.login], 1000);
  useEffect(() => {
    if (hasCode(login.error, 'WRONGPASS', 'NOAUTH')) onRejected(login.error);
  }, [login.error]);
  const members = OF_MEMBERS.map((field) => node.samples.info?.get(field));
  useLoad(async () => node.samples.info && session.updateMembers(), members);
  return (isDenied ? greeting.error : undefined) ?? error;
}

export function State({
  error,
  node: { samples },
}: {
  error: Error | undefined;
  node: ServerNode;
}) {
  if (hasCode(error, 'NOPERM')) return <Badge tone="good">connected</Badge>;
  if (hasCode(error, 'BUSY')) return <Badge tone="warn">busy</Badge>;
  if (hasCode(error, 'WRONGPASS', 'NOAUTH')) return <Badge tone="bad">login rejected</Badge>;
  if (error === LATE) return <Badge tone="warn">not answering</Badge>;
  if (error !== undefined) return <Badge tone="bad">reconnecting</Badge>;
  if (samples.info === null) return null;
  if (samples.info.get('loading') === '1') return <Badge tone="warn">loading</Badge>;
  return warningsOf(samples.info).length > 0 ? (
    <Badge tone="warn">needs attention</Badge>
  ) : (
    <Badge tone="good">ready</Badge>
  );
}
