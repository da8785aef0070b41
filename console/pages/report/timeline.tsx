/** What happened in a test, in order, beside the details of one event. */
import { Fragment } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Bytes, Empty, Facts, KeyLink, Scroller, TypeTag } from '../../components/basics.js';
import { moveFocus } from '../../components/hooks.js';
import { IconButton } from '../../components/icons.js';
import { RecordedKeys } from '../../connection/recorded-keys.js';
import { count, counted, duration } from '../../data/format.js';
import type { Report, ReportEvent } from '../../data/setup.js';
import { bytesOfText, textOf } from '../../data/text.js';
import { offsetText, replyOf, requestText } from './events.js';

const PAGE = 500;

interface TimelineProps {
  readonly report: Report;
  /** Called with the server of the selected event, to whose data its links lead. */
  readonly onServer: (server: string | undefined) => void;
}

export function Timeline({ onServer, report }: TimelineProps) {
  const events = report.events ?? [];
  const [text, setText] = useState('');
  const [onlyKey, setOnlyKey] = useState<string | null>(null);
  const [selected, setSelected] = useState<ReportEvent | null>(null);
  const matching = useMemo(() => {
    const wanted = bytesOfText(text).toLowerCase();
    const about = events.filter((event) => onlyKey === null || event.keys.includes(onlyKey));
    return about.filter((event) => searchTextOf(event).includes(wanted));
  }, [text, onlyKey]);
  const shown = selected ?? events.findLast(({ kind }) => kind === 'command');
  const showKey = (key: string) => {
    setOnlyKey(key);
    setSelected(null);
  };
  return (
    <div class={`split timeline ${selected ? 'has-detail' : ''}`}>
      <div class="list">
        <div class="filters">
          <input
            type="search"
            aria-label="Filter events"
            placeholder="Filter by command, key, client, node or reply"
            onInput={({ currentTarget }) => setText(currentTarget.value)}
          />
          {onlyKey !== null && (
            <button type="button" onClick={() => setOnlyKey(null)}>
              Only <Bytes of={onlyKey} max={30} />: show all
            </button>
          )}
        </div>
        {report.events === null && (
          <Empty title="Commands were not recorded">
            Start the server with recordCommands: true.
          </Empty>
        )}
        {report.events && matching.length === 0 && (
          <Empty title={events.length > 0 ? 'Nothing matches' : 'No command was run'} />
        )}
        {matching.length > 0 && (
          <Events report={report} events={matching} selected={shown} onSelect={setSelected} />
        )}
      </div>
      <Scroller label="Selected event" class="detail">
        {shown && (
          <Details
            report={report}
            onServer={onServer}
            event={shown}
            onKey={showKey}
            onBack={() => setSelected(null)}
          />
        )}
      </Scroller>
    </div>
  );
}

function searchTextOf(event: ReportEvent): string {
  const parts =
    event.kind === 'note'
      ? [event.node, event.text, ...event.keys]
      : [event.node, event.client, ...event.words, event.reply];
  return parts.join(' ').toLowerCase();
}

interface EventsProps {
  readonly report: Report;
  readonly events: readonly ReportEvent[];
  readonly selected: ReportEvent | undefined;
  readonly onSelect: (event: ReportEvent) => void;
}

/** The last events come first into view: they are nearest to the failure. */
function Events({ events, onSelect, report, selected }: EventsProps) {
  const [limit, setLimit] = useState(PAGE);
  const box = useRef<HTMLUListElement>(null);
  useLayoutEffect(() => box.current?.scrollTo(0, box.current.scrollHeight), [events]);
  const first = Math.max(0, events.length - limit);
  const shown = events.slice(first);
  const tabStop = selected && shown.includes(selected) ? selected : shown.at(-1);
  const move = (fromMs: number, toMs: number) =>
    report.isClockManual &&
    fromMs !== toMs && <li class="clock">clock {offsetText(toMs - fromMs)}</li>;
  return (
    <ul
      class={`events ${events[0]?.node ? 'of-cluster' : ''}`}
      style={{ '--node-width': `${Math.max(...shown.map(({ node }) => node.length))}ch` }}
      ref={box}
      aria-label="Events"
      onKeyDown={(event) => moveFocus(event, 'button')}
    >
      {first > 0 && (
        <li class="clock">
          <button type="button" class="link" onClick={() => setLimit(limit + PAGE)}>
            Show earlier events ({count(first)})
          </button>
        </li>
      )}
      {first === 0 && report.droppedEvents > 0 && (
        <li class="clock">{counted(report.droppedEvents, 'earlier event')} not kept</li>
      )}
      {shown.map((event, i) => (
        <Fragment key={first + i}>
          {move(events[first + i - 1]?.atMs ?? report.startMs, event.atMs)}
          <li>
            <button
              type="button"
              aria-current={event === selected}
              tabIndex={event === tabStop ? 0 : -1}
              onClick={() => onSelect(event)}
            >
              <span class="time">{offsetText(event.atMs - report.startMs)}</span>
              {event.node && <span class="node">{event.node}</span>}
              <EventLine event={event} />
            </button>
          </li>
        </Fragment>
      ))}
      {move(events.at(-1)?.atMs ?? report.startMs, report.endMs)}
    </ul>
  );
}

const MAX_LINE = 200;

function EventLine({ event }: { event: ReportEvent }) {
  const [request, reply] = useMemo(
    () => (event.kind === 'note' ? [] : ([requestText(event), replyOf(event)] as const)),
    [event],
  );
  if (event.kind === 'note') {
    return (
      <>
        <span class="who">server</span>
        <span class="note">
          {event.keys[0] !== undefined && <Bytes of={event.keys[0]} max={80} />}{' '}
          {textOf(event.text)}
        </span>
      </>
    );
  }
  return (
    <>
      <span class="who">{textOf(event.client)}</span>
      <span class="code request">{request?.slice(0, MAX_LINE)}</span>
      <span class={`code reply ${reply?.isError ? 'bad' : ''}`}>
        {event.fault && <span class="tag fault">{event.fault}</span>}{' '}
        {reply?.line.slice(0, MAX_LINE)}
      </span>
    </>
  );
}

interface DetailsProps extends TimelineProps {
  readonly event: ReportEvent;
  readonly onKey: (key: string) => void;
  readonly onBack: () => void;
}

function Details({ event, onBack, onKey, onServer, report }: DetailsProps) {
  const keys = useMemo(() => new RecordedKeys(report, event.server), [event.server]);
  useLayoutEffect(() => onServer(event.server), [event.server]);
  const isCommand = event.kind === 'command';
  const facts = [
    ['Time', offsetText(event.atMs - report.startMs)],
    ['Client', isCommand ? textOf(event.client) : ''],
    ['Node', event.node],
    ['Database', `${event.db}`],
    ['Fault', isCommand ? event.fault : ''],
  ] as const;
  return (
    <div class="key-view">
      <div class="key-head">
        <span class="back">
          <IconButton icon="back" label="Back to the timeline" onClick={onBack} />
        </span>
        <h2>{isCommand ? textOf(event.words[0] ?? '').toUpperCase() : textOf(event.text)}</h2>
      </div>
      <Facts of={facts.filter(([, value]) => value !== '')} />
      {isCommand && (
        <>
          <h3>Request</h3>
          <pre class="block">{requestText(event)}</pre>
          <h3>Reply</h3>
          <pre class="block">{replyOf(event).text}</pre>
        </>
      )}
      {event.keys.length > 0 && <h3>Its keys, at the end</h3>}
      {[...new Set(event.keys)].map((key) => {
        const found = keys.find(event.db, key);
        const uses = report.events?.filter((one) => one.keys.includes(key)).length ?? 0;
        return (
          <p class="key-line" key={key}>
            {found ? <KeyLink db={event.db} name={key} /> : <Bytes of={key} />}
            {found ? (
              <TypeTag type={found.type} />
            ) : (
              <span>{report.droppedKeys > 0 ? 'not in the report' : 'does not exist'}</span>
            )}
            {found && (
              <span>{found.ttlMs < 0 ? 'no expiry' : `expires in ${duration(found.ttlMs)}`}</span>
            )}
            <button type="button" class="link" onClick={() => onKey(key)}>
              Show its {counted(uses, 'event')}
            </button>
          </p>
        );
      })}
    </div>
  );
}
