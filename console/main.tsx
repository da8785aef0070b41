/** The entry point of the page: the console of a server, or the report of a test. */
import { render } from 'preact';
import { restoreTheme } from './components/frame.js';
import { socketUrl } from './connection/channel.js';
import { TabStore } from './connection/tab-store.js';
import type { Setup } from './data/setup.js';
import { Console } from './pages/console.js';
import { ReportPage } from './pages/report/report-page.js';

const setup: Setup = JSON.parse(document.getElementById('setup')?.textContent ?? '');

restoreTheme();
if ('isAwaited' in setup && setup.isAwaited) {
  // The listener keeps the socket from being collected.
  new WebSocket(socketUrl(location.origin, 'tab')).addEventListener('close', () => {});
}
render(
  'report' in setup ? (
    <ReportPage report={setup.report} />
  ) : (
    <Console origins={setup.origins} store={new TabStore(setup.storageKey)} />
  ),
  document.getElementById('app') as HTMLElement,
);
