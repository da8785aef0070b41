/** The console of a running server: sign-in, and then its pages. */
import { Fragment } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { Tabs } from '../components/basics.js';
import { CommandLine } from '../components/command-line.js';
import { TopBar } from '../components/frame.js';
import { linkTo, useRedraw, useRoute } from '../components/hooks.js';
import { Icon } from '../components/icons.js';
import { Tray, TrayContext, TrayView } from '../components/outcomes.js';
import type { ConsoleLogin } from '../connection/channel.js';
import { LiveKeys } from '../connection/live-keys.js';
import { ofNode, type ServerNode, Session } from '../connection/session.js';
import type { TabStore } from '../connection/tab-store.js';
import { hasCode } from '../data/replies.js';
import { textOf } from '../data/text.js';
import { ActivityPage } from './activity/activity-page.js';
import { KeysPage } from './keys/keys-page.js';
import { Nodes } from './nodes.js';
import { Overview } from './overview.js';
import { SearchPage } from './search/search-page.js';
import { State, usePolling } from './server-state.js';
import { SignIn } from './sign-in.js';
import { useTerminal } from './use-terminal.js';

export function Console({ origins, store }: { origins: readonly string[]; store: TabStore }) {
  const [state, setState] = useState<{ session?: Session; error?: Error | undefined } | null>(null);
  const redraw = useRedraw();
  // Its notices have the data of one login.
  const [tray, setTray] = useState(() => new Tray(redraw));
  const onLogin = () => setTray(new Tray(redraw));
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
  const signOut = (error?: Error) => {
    store.replace({});
    onLogin();
    setState({ error });
  };
  return (
    <TrayContext.Provider value={tray}>
      {state.session ? (
        <Pages
          session={state.session}
          store={store}
          writes={tray.endings}
          onLogin={onLogin}
          onSignOut={signOut}
        />
      ) : (
        <SignIn error={state.error} onSubmit={signIn} />
      )}
      {tray.entries.size > 0 && <TrayView tray={tray} />}
    </TrayContext.Provider>
  );
}

const PAGES = {
  overview: 'Overview',
  keys: 'Keys',
  search: 'Search',
  activity: 'Activity',
  nodes: 'Nodes',
};
const OF_SENTINEL = { overview: 'Overview', nodes: 'Nodes' };

interface PagesProps {
  readonly session: Session;
  readonly store: TabStore;
  /** Counts the writes that have ended after their dialog. */
  readonly writes: number;
  /** The command line has changed the user. */
  readonly onLogin: () => void;
  readonly onSignOut: (error?: Error) => void;
}

function Pages({ onLogin, onSignOut, session, store, writes }: PagesProps) {
  const [wanted, ...route] = useRoute();
  const [logins, setLogins] = useState(0);
  const { revision: commands, terminal } = useTerminal(session, store, (login) => {
    store.update({ login });
    session.switchTo(login);
    setLogins((old) => old + 1);
    onLogin();
  });
  const revision = commands + writes;
  const { db, node } = terminal;
  const setNode = (other: ServerNode) => terminal.moveTo(terminal.db, other);
  // For a moment after SELECT, the address is still that of the old database.
  const place = { db, revision, selected: Number(route[0]) === db ? route[1] : undefined };
  const keys = useMemo(() => new LiveKeys(session), [session]);
  const error = usePolling(session, node, ({ message }) =>
    onSignOut(new Error(`The server no longer accepts this login. ${message}`)),
  );
  const others = session.members.flatMap(({ flags, id }) =>
    id === node.id || flags.includes('fail') ? [] : (session.nodeOf(id) ?? []),
  );
  const tabs = session.mode === 'sentinel' ? OF_SENTINEL : PAGES;
  const page = Object.keys(tabs).find((id) => id === wanted) ?? 'overview';
  useEffect(() => {
    document.title = `${PAGES[page as keyof typeof PAGES]} · ${location.host} · valkey-ts`;
  }, [page]);
  const leave = () => {
    // The rest of the address may have a key or a query.
    location.replace(linkTo(page));
    onSignOut();
  };
  const showNode = (other: ServerNode) => {
    setNode(other);
    location.hash = linkTo('overview');
  };
  return (
    <>
      <TopBar tabs={<Tabs label="Pages" tabs={tabs} current={page} />}>
        <NodeChoice session={session} node={node} onChange={setNode} />
        <State node={node} error={error} />
        <button type="button" class="quiet user" title="Sign in as another user" onClick={leave}>
          <Icon name="user" />
          <span>{textOf(session.user)}</span>
        </button>
      </TopBar>
      {error && !hasCode(error, 'NOPERM') && others.length > 0 && (
        <nav class="notice warn" aria-label="Other nodes">
          {session.addressOf(node)}: {ofNode(node, error).message} Choose another node:{' '}
          {others.map((one) => (
            <button type="button" class="link" onClick={() => setNode(one)}>
              {session.addressOf(one)}
            </button>
          ))}
        </nav>
      )}
      <Fragment key={logins}>
        {page === 'overview' && <Overview key={node.origin} node={node} error={error} />}
        {page === 'keys' && <KeysPage {...place} source={keys} />}
        {page === 'search' && (
          <SearchPage {...place} node={node} keys={keys} isCluster={session.mode === 'cluster'} />
        )}
        {page === 'activity' && <ActivityPage route={route} node={node} keys={keys} />}
        {page === 'nodes' && <Nodes session={session} onSelect={showNode} />}
      </Fragment>
      <CommandLine session={session} terminal={terminal} store={store} />
    </>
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
