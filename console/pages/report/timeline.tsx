/** The first screen of a report: the errors and the keys that were read, above what happened, beside the details of one event. */
import { useMemo, useState } from 'preact/hooks';
import { Bytes, Empty, Scroller } from '../../components/basics.js';
import { linkTo } from '../../components/hooks.js';
import { normalized } from '../../data/filter.js';
import type { KeyName, Report, ReportEvent } from '../../data/setup.js';
import { KeyShortener } from '../../data/similar-keys.js';
import { Details } from './details.js';
import { Errors } from './errors.js';
import { EventList } from './event-list.js';
import { Histories } from './histories.js';
import { linkToEvents, occurrencesOf, rowsOf, searchTextOf, touches, withCalls } from './rows.js';

interface TimelineProps {
  readonly report: Report;
  /** Limits the events to those of a key. */
  readonly onlyKey: KeyName | null;
  /** While another page is shown, it only keeps its state. */
  readonly isHidden: boolean;
  /** Called with the server of the selected event, to whose data its links lead. */
  readonly onServer: (server: string | undefined) => void;
}

/** All events, and those of each key, have their own. So going back restores it. */
interface View {
  readonly text: string;
  readonly selected: ReportEvent | undefined;
  readonly hasDetail: boolean;
}

const ALL = linkTo('timeline');

export function Timeline({ isHidden, onlyKey, onServer, report }: TimelineProps) {
  const events = report.events ?? [];
  const shortener = useMemo(() => shortenerOf(report), []);
  const [views, setViews] = useState<Readonly<Record<string, View>>>(() => ({
    [ALL]: { text: '', selected: openingEvent(report), hasDetail: false },
  }));
  const [jumps, setJumps] = useState(0);
  const keyLink = onlyKey ? linkToEvents(onlyKey) : ALL;
  const view = views[keyLink] ?? { text: '', selected: views[ALL]?.selected, hasDetail: false };
  const { hasDetail, selected, text } = view;
  const change = (changes: Partial<View>, link = keyLink) =>
    setViews({ ...views, [link]: { ...view, ...changes } });
  const searchTexts = useMemo(() => new Map<ReportEvent, string>(), []);
  const contains = (event: ReportEvent, wanted: string) => {
    if (!searchTexts.has(event)) searchTexts.set(event, searchTextOf(event));
    return searchTexts.get(event)?.includes(wanted) === true;
  };
  const { matches, ...found } = useMemo(() => {
    const wanted = normalized(text.trim());
    const test = (event: ReportEvent) =>
      (onlyKey === null || touches(event, onlyKey)) && (wanted === '' || contains(event, wanted));
    return { matches: onlyKey || wanted ? test : null, ...rowsOf(events, test) };
  }, [text, keyLink]);
  const showAll = () => location.assign(ALL);
  const onSelect = (event: ReportEvent) => change({ selected: event, hasDetail: true });
  const onReveal = (event: ReportEvent) => {
    if (onlyKey !== null) showAll();
    setJumps(jumps + 1);
    change({ text: '', selected: event, hasDetail: true }, ALL);
  };
  const onBack = () => change({ hasDetail: false });
  if (isHidden) return null;
  return (
    <main class="fill column">
      <Errors report={report} onReveal={onReveal} />
      {report.failure !== null && <Histories histories={report.histories} shortener={shortener} />}
      <div class={`split timeline ${hasDetail ? 'has-detail' : ''}`}>
        <div class="list">
          <div class="filters">
            <input
              type="search"
              aria-label="Filter events"
              placeholder="Filter by command, key, client, node or reply"
              value={text}
              onInput={({ currentTarget }) => change({ text: currentTarget.value })}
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
              {...{ shortener, matches, onSelect, report, selected, ...found }}
            />
          )}
        </div>
        <Scroller label="Selected event" class="detail">
          {selected && <Details event={selected} {...{ onBack, onReveal, onServer, report }} />}
        </Scroller>
      </div>
    </main>
  );
}

function shortenerOf({ events, histories, keys }: Report): KeyShortener {
  const named = (events ?? []).flatMap(withCalls).flatMap((event) => event.keys);
  return new KeyShortener([...named, ...[...keys, ...histories].map(({ name }) => name)]);
}

function openingEvent(report: Report): ReportEvent | undefined {
  const group = report.errors.find(({ isRoutine }) => !isRoutine);
  const firstError = group && occurrencesOf(report, group)[0];
  const commands = report.events?.filter(({ kind }) => kind === 'command') ?? [];
  const last = commands.findLast(({ keys }) => keys.length > 0) ?? commands.at(-1);
  return firstError ?? last;
}
