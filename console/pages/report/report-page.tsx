/** The report of a test. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Badge, Scroller, Tabs } from '../../components/basics.js';
import { TopBar } from '../../components/frame.js';
import { useRoute } from '../../components/hooks.js';
import { RecordedKeys } from '../../connection/recorded-keys.js';
import { counted, exactDuration } from '../../data/format.js';
import type { Report } from '../../data/setup.js';
import { KeysPage } from '../keys/keys-page.js';
import { linkToEvents } from './rows.js';
import { Timeline } from './timeline.js';

export function ReportPage({ report }: { report: Report }) {
  const [wanted = '', dbText, name, owner] = useRoute();
  const servers = useMemo(() => serversOf(report), []);
  const [server, setServer] = useState(report.keys[0]?.server ?? servers[0]);
  const keys = useMemo(() => {
    const linkToHistory = (db: number, name: string) => linkToEvents({ db, name, server });
    return Object.assign(new RecordedKeys(report, server), report.events && { linkToHistory });
  }, [server]);
  const { endMs, events, failure, isClockManual, isOfTest, title } = report;
  const tabs = { timeline: 'Timeline', keys: `Data at the ${isOfTest ? 'first error' : 'end'}` };
  useEffect(() => {
    document.title = `${title} · valkey-ts`;
  }, []);
  const commands = events
    ?.filter((event) => event.kind === 'command' && event.waitedMs === undefined)
    .reduce((sum, { repeats }) => sum + (repeats?.count ?? 1), 0);
  const summary = [
    commands !== undefined && counted(commands, 'command'),
    report.droppedEvents > 0 && `${counted(report.droppedEvents, 'earlier event')} dropped`,
    counted(report.keys.length + report.droppedKeys, 'key'),
    events && `${exactDuration(endMs, 2)}${isClockManual ? " on the test's clock" : ''}`,
    `written ${new Date(report.writtenMs).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'long' })}`,
  ];
  const tab = Object.hasOwn(tabs, wanted) ? wanted : 'timeline';
  const db = Number(dbText) || 0;
  const onlyKey = name === undefined ? null : { db, name, server: owner || undefined };
  // Once opened, the page of the data stays, with its filter.
  const keysRoute = useRef<{ db: number; selected: string | undefined } | null>(null);
  if (tab === 'keys') keysRoute.current = { db, selected: name };
  return (
    <>
      <TopBar tabs={<Tabs label="Pages" tabs={tabs} current={tab} />} />
      <section class="verdict" aria-label="Result">
        <div>
          {failure !== null && <Badge tone="bad">failed</Badge>}
          <h1>{title}</h1>
          <span class="muted">{summary.filter(Boolean).join(' · ')}</span>
          {tab === 'keys' && servers.length > 0 && (
            <select
              aria-label="Server"
              value={server}
              onChange={({ currentTarget }) => setServer(currentTarget.value)}
            >
              {servers.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          )}
        </div>
        {failure && (
          <Scroller label="Why it failed" class="failure">
            <pre>{failure}</pre>
          </Scroller>
        )}
      </section>
      <Timeline
        isHidden={tab === 'keys'}
        report={report}
        onlyKey={tab === 'keys' ? null : onlyKey}
        onServer={setServer}
      />
      {keysRoute.current && (
        <div class="kept" hidden={tab !== 'keys'}>
          <KeysPage key={server} {...keysRoute.current} source={keys} />
        </div>
      )}
    </>
  );
}

function serversOf({ events, keys }: Report): string[] {
  const names = new Set([...keys, ...(events ?? [])].flatMap(({ server }) => server ?? []));
  return [...names].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}
