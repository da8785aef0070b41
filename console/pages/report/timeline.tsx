/** The first screen of a report: its errors above what happened, beside the command's output or the details of one event. */
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { Bytes, Empty, Scroller } from '../../components/basics.js';
import { linkTo } from '../../components/hooks.js';
import type { Report, ReportEvent } from '../../data/setup.js';
import { Details } from './details.js';
import { Errors } from './errors.js';
import { EventList } from './event-list.js';
import {
  type KeyName,
  linkToEvents,
  normalized,
  occurrencesOf,
  rowsOf,
  searchTextOf,
  touches,
} from './rows.js';

interface TimelineProps {
  readonly report: Report;
  /** Limits the events to those of a key. */
  readonly onlyKey: KeyName | null;
  /** Called with the server of the selected event, to whose data its links lead. */
  readonly onServer: (server: string | undefined) => void;
}

export function Timeline({ onlyKey, onServer, report }: TimelineProps) {
  const events = report.events ?? [];
  const [text, setText] = useState('');
  const [selected, setSelected] = useState(() => openingEvent(report));
  const [hasDetail, setHasDetail] = useState(false);
  const [jumps, setJumps] = useState(0);
  const keyLink = onlyKey && linkToEvents(onlyKey);
  const searchTexts = useMemo(() => new Map<ReportEvent, string>(), []);
  const contains = (event: ReportEvent, wanted: string) => {
    if (!searchTexts.has(event)) searchTexts.set(event, searchTextOf(event, report));
    return searchTexts.get(event)?.includes(wanted) === true;
  };
  const { matches, ...found } = useMemo(() => {
    const wanted = normalized(text.trim());
    const test = (event: ReportEvent) =>
      (onlyKey === null || touches(event, onlyKey)) && (wanted === '' || contains(event, wanted));
    return { matches: onlyKey || wanted ? test : null, ...rowsOf(events, test) };
  }, [text, keyLink]);
  useLayoutEffect(() => {
    if (onlyKey === null) return;
    setText('');
    setHasDetail(false);
  }, [keyLink]);
  const showAll = () => location.assign(linkTo('timeline'));
  const onSelect = (event: ReportEvent) => {
    setSelected(event);
    setHasDetail(true);
  };
  const onReveal = (event: ReportEvent) => {
    if (onlyKey !== null) showAll();
    setText('');
    setJumps(jumps + 1);
    onSelect(event);
  };
  const onBack = () => setHasDetail(false);
  return (
    <div class={`split timeline ${hasDetail ? 'has-detail' : ''}`}>
      <div class="list">
        <Errors report={report} onReveal={onReveal} />
        <div class="filters">
          <input
            type="search"
            aria-label="Filter events"
            placeholder="Filter by command, key, client, node or reply"
            value={text}
            onInput={({ currentTarget }) => setText(currentTarget.value)}
          />
          {onlyKey !== null && (
            <button type="button" onClick={showAll}>
              Only <Bytes of={onlyKey.name} max={30} />: show all
            </button>
          )}
        </div>
        {report.events === null && (
          <Empty title="Commands were not recorded">
            Start the server with recordCommands: true.
          </Empty>
        )}
        {report.events && found.rows.length === 0 && (
          <Empty title={events.length > 0 ? 'Nothing matches' : 'No command was run'} />
        )}
        {found.rows.length > 0 && (
          <EventList
            key={`${jumps} ${keyLink} ${text}`}
            {...{ matches, onSelect, report, selected, ...found }}
          />
        )}
      </div>
      <Scroller label="Selected event" class="detail">
        {selected && <Details event={selected} {...{ onBack, onReveal, onServer, report }} />}
      </Scroller>
    </div>
  );
}

function openingEvent(report: Report): ReportEvent | undefined {
  const group = report.errors.find(({ isRoutine }) => !isRoutine);
  const firstError = group && occurrencesOf(report, group)[0];
  return firstError ?? report.events?.findLast(({ kind }) => kind === 'command');
}
