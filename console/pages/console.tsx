/** The console of a running server: sign-in, and then its pages. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { Badge, Tabs } from '../components/basics.js';
import { CommandLine } from '../components/command-line.js';
import { TopBar } from '../components/frame.js';
import { linkTo, useLoad, useRoute } from '../components/hooks.js';
import { Icon } from '../components/icons.js';
import type { ConsoleLogin } from '../connection/channel.js';
import { hasCode } from '../connection/connection.js';
import { LiveKeys } from '../connection/live-keys.js';
import { type ServerNode, Session } from '../connection/session.js';
import type { TabStore } from '../connection/tab-store.js';
import { textOf } from '../data/text.js';
import { ActivityPage } from './activity/activity-page.js';
import { KeysPage } from './keys/keys-page.js';
import { Nodes } from './nodes.js';
import { Overview, warningsOf } from './overview.js';
import { SearchPage } from './search/search-page.js';
import { SignIn } from './sign-in.js';
import { useTerminal } from './use-terminal.js';

export function Console({ origins, store }: { origins: readonly string[]; store: TabStore }) {
  const [state, setState] = useState<{ session?: Session; error?: Error | undefined } | null>(null);
  const signIn = (login: ConsoleLogin | null) =>
    Session.open(origins, login).then(
      (session) => {
        store.update({ login });
        setState({ session });
      },
      (error) => {
        if (hasCode(error, 'WRONGPASS')) store.replace({});
        // Without a login, NOAUTH only says that the form is needed.
        setState({ error: state === null && hasCode(error, 'NOAUTH') ? undefined : error });
      },
    );
  useEffect(() => void signIn(store.kept.login ?? null), []);
  useEffect(() => () => state?.session?.close(), [state?.session]);
  if (state === null) return <TopBar />;
  if (state.session === undefined) return <SignIn error={state.error} onSubmit={signIn} />;
  const signOut = (error?: Error) => {
    store.replace({});
    setState({ error });
  };
  return <Pages session={state.session} store={store} onSignOut={signOut} />;
}

const PAGES = {
  overview: 'Overview',
  keys: 'Keys',
  search: 'Search',
  activity: 'Activity',
  nodes: 'Nodes',
};
const OF_SENTINEL = { overview: 'Overview', nodes: 'Nodes' };

function Pages(props: { session: Session; store: TabStore; onSignOut(error?: Error): void }) {
  const { onSignOut, session, store } = props;
  const [wanted, ...route] = useRoute();
  const { revision, terminal } = useTerminal(session, store);
  const { db, node } = terminal;
  const setNode = (other: ServerNode) => terminal.moveTo(terminal.db, other);
  // For a moment after SELECT, the address is still that of the old database.
  const place = { db, revision, selected: Number(route[0]) === db ? route[1] : undefined };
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
  const showNode = (other: ServerNode) => {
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
      {page === 'keys' && <KeysPage {...place} source={keys} />}
      {page === 'search' && (
        <SearchPage {...place} node={node} keys={keys} isCluster={session.mode === 'cluster'} />
      )}
      {page === 'activity' && <ActivityPage route={route} node={node} keys={keys} />}
      {page === 'nodes' && <Nodes session={session} onSelect={showNode} />}
      <CommandLine session={session} terminal={terminal} store={store} />
    </>
  );
}

/** For a user who may not run INFO, only the connection is watched. */
function usePolling(node: ServerNode) {
  const { error } = useLoad(() => node.poll(), [node], 1000);
  const isDenied = hasCode(error, 'NOPERM');
  const connection = useLoad(
    () => node.main.batch([]),
    [node, isDenied],
    isDenied ? 1000 : undefined,
  );
  return { error: (isDenied ? connection.error : undefined) ?? error };
}

function State({ error, node: { samples } }: { error: Error | undefined; node: ServerNode }) {
  if (hasCode(error, 'NOPERM')) return <Badge tone="good">connected</Badge>;
  if (hasCode(error, 'BUSY')) return <Badge tone="warn">busy</Badge>;
  if (error !== undefined) return <Badge tone="bad">reconnecting</Badge>;
  if (samples.info === null) return null;
  if (samples.info.get('loading') === '1') return <Badge tone="warn">loading</Badge>;
  return warningsOf(samples.info).length > 0 ? (
    <Badge tone="warn">needs attention</Badge>
  ) : (
    <Badge tone="good">ready</Badge>
  );
}

function NodeChoice(props: {
  session: Session;
  node: ServerNode;
  onChange(node: ServerNode): void;
}) {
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
