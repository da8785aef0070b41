/** The console of a running server: sign-in, and then its pages. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Login } from '../connection/channel.js';
import { hasCode } from '../connection/connection.js';
import { LiveKeys } from '../connection/live-keys.js';
import { type Node, Session } from '../connection/session.js';
import { textOf } from '../data/text.js';
import { Badge, Tabs } from '../parts/basics.js';
import { CommandLine } from '../parts/command-line.js';
import { TopBar } from '../parts/frame.js';
import { linkTo, useLoad, useRoute } from '../parts/hooks.js';
import { Icon } from '../parts/icons.js';
import { ActivityPage } from './activity/activity-page.js';
import { KeysPage } from './keys/keys-page.js';
import { Nodes } from './nodes.js';
import { Overview, warningsOf } from './overview.js';
import { SignIn } from './sign-in.js';

export function Console({ origins }: { origins: readonly string[] }) {
  const [state, setState] = useState<{ session?: Session; error?: Error | undefined } | null>(null);
  const signIn = (login: Login | null) =>
    Session.open(origins, login).then(
      (session) => setState({ session }),
      // Without a login, NOAUTH only says that the form is needed.
      (error) =>
        setState({ error: state === null && hasCode(error, 'NOAUTH') ? undefined : error }),
    );
  useEffect(() => void signIn(null), []);
  useEffect(() => () => state?.session?.close(), [state?.session]);
  if (state === null) return <TopBar />;
  if (state.session === undefined) return <SignIn error={state.error} onSubmit={signIn} />;
  return <Pages session={state.session} onSignOut={(error) => setState({ error })} />;
}

const PAGES = { overview: 'Overview', keys: 'Keys', activity: 'Activity', nodes: 'Nodes' };
const OF_SENTINEL = { overview: 'Overview', nodes: 'Nodes' };

function Pages({ onSignOut, session }: { session: Session; onSignOut(error?: Error): void }) {
  const [wanted, ...route] = useRoute();
  const [node, setNode] = useState(session.home);
  const keys = useMemo(() => new LiveKeys(session), [session]);
  const { error } = usePolling(node);
  const tabs = session.mode === 'sentinel' ? OF_SENTINEL : PAGES;
  const page = Object.keys(tabs).find((id) => id === wanted) ?? 'overview';
  useEffect(() => {
    // The password was changed. Further attempts would only fill ACL LOG.
    if (node === session.home && hasCode(error, 'WRONGPASS', 'NOAUTH')) onSignOut(error);
  }, [error]);
  useEffect(() => {
    document.title = `${PAGES[page as keyof typeof PAGES]} · ${location.host} · valkey-ts`;
  }, [page]);
  const showNode = (other: Node) => {
    setNode(other);
    location.hash = linkTo('overview');
  };
  return (
    <>
      <TopBar tabs={<Tabs label="Pages" tabs={tabs} current={page} />}>
        <NodeChoice session={session} node={node} onChange={setNode} />
        <State node={node} error={error} />
        <button
          type="button"
          class="quiet user"
          title="Sign in as another user"
          onClick={() => onSignOut()}
        >
          <Icon name="user" />
          <span>{textOf(session.user)}</span>
        </button>
      </TopBar>
      {page === 'overview' && <Overview key={node.origin} samples={node.samples} error={error} />}
      {page === 'keys' && <KeysPage route={route} source={keys} />}
      {page === 'activity' && <ActivityPage route={route} node={node} keys={keys} />}
      {page === 'nodes' && <Nodes session={session} onSelect={showNode} />}
      <CommandLine session={session} node={node} />
    </>
  );
}

/** For a user who may not run INFO, only the connection is watched. */
function usePolling(node: Node) {
  const { error } = useLoad(() => node.poll(), [node], 1000);
  const isDenied = hasCode(error, 'NOPERM');
  const connection = useLoad(
    () => node.main.batch([]),
    [node, isDenied],
    isDenied ? 1000 : undefined,
  );
  return { error: (isDenied ? connection.error : undefined) ?? error };
}

function State({ error, node: { samples } }: { error: Error | undefined; node: Node }) {
  if (hasCode(error, 'NOPERM')) return <Badge tone="good">connected</Badge>;
  if (hasCode(error, 'BUSY')) return <Badge tone="warn">busy</Badge>;
  if (error !== undefined) return <Badge tone="bad">reconnecting</Badge>;
  if (samples.info === null) return null;
  if (samples.info.get('loading') === '1') return <Badge tone="warn">loading</Badge>;
  return warningsOf(samples.info).length > 0 ? (
    <Badge tone="warn">needs a look</Badge>
  ) : (
    <Badge tone="good">ready</Badge>
  );
}

function NodeChoice(props: { session: Session; node: Node; onChange(node: Node): void }) {
  const { node, onChange, session } = props;
  const members = session.members.filter(({ id }) => session.nodeOf(id) !== undefined);
  const { info } = node.samples;
  if (members.length < 2) {
    const role = { master: 'primary', slave: 'replica' }[info?.get('role') ?? ''] ?? 'Sentinel';
    return info && <span class="muted role">{`${role} :${info.get('tcp_port')}`}</span>;
  }
  return (
    <select
      aria-label="Node"
      value={node.id}
      onChange={({ currentTarget }) => onChange(session.nodeOf(currentTarget.value) ?? node)}
    >
      {members.map(({ address, id, primaryId }) => (
        <option key={id} value={id}>
          {address} {primaryId === null ? 'primary' : 'replica'}
        </option>
      ))}
    </select>
  );
}
