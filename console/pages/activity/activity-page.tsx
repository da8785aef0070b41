/** The Activity page: what keeps a server busy. */

import { Page, Tabs } from '../../components/basics.js';
import type { LiveKeys } from '../../connection/live-keys.js';
import type { ServerNode } from '../../connection/session.js';
import { Clients } from './clients.js';
import { CommandLog } from './command-log.js';
import { HotKeys } from './hot-keys.js';
import { LargestKeys } from './largest-keys.js';
import { Live } from './live.js';

const TABS = {
  hot: 'Hot keys',
  largest: 'Largest keys',
  slow: 'Slow and large',
  clients: 'Clients',
  live: 'Live',
};

export function ActivityPage(props: {
  route: readonly string[];
  node: ServerNode;
  keys: LiveKeys;
}) {
  const { keys, node, route } = props;
  const tab = Object.keys(TABS).find((id) => id === route[0]) ?? 'hot';
  return (
    <Page title="Activity">
      <Tabs label="Activity views" tabs={TABS} current={tab} base={['activity']} />
      {tab === 'hot' && <HotKeys node={node} />}
      {tab === 'largest' && <LargestKeys source={keys} />}
      {tab === 'slow' && <CommandLog node={node} />}
      {tab === 'clients' && <Clients node={node} />}
      {tab === 'live' && <Live node={node} />}
    </Page>
  );
}
