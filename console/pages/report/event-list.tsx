/** The rows of the timeline. */
import { Fragment } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Bytes } from '../../components/basics.js';
import { moveFocus } from '../../components/hooks.js';
import { Icon } from '../../components/icons.js';
import { count, counted, exactDuration } from '../../data/format.js';
import type { Report, ReportEvent } from '../../data/setup.js';
import type { KeyShortener } from '../../data/similar-keys.js';
import { commandText, textOf } from '../../data/text.js';
import { briefRequest, grouped, offsetText, repeatsText, replyOf } from './events.js';
import { callsOf, isError, noteOrigin, type Row, rowsOf, withCalls } from './rows.js';

const PAGE = 500;
const MAX_LINE = 200;
/** Unless the test moves the clock by hand. */
const MIN_JUMP_MS = 1000;

interface RowProps {
  readonly report: Report;
  readonly shortener: KeyShortener;
  readonly selected: ReportEvent | undefined;
  /** Null without a filter. */
  readonly matches: ((event: ReportEvent) => boolean) | null;
  readonly onSelect: (event: ReportEvent) => void;
}

interface EventListProps extends RowProps {
  readonly rows: readonly Row[];
  readonly finalGap: number;
}

/** It opens on the selected event, or else on the last ones, which are nearest to the failure. */
export function EventList({ finalGap, rows, ...props }: EventListProps) {
  const { report, selected } = props;
  const isSelected = ({ event }: Row) => withCalls(event).some((one) => one === selected);
  const [[first, end], setRange] = useState<readonly [number, number]>(() => {
    const at = rows.findIndex(isSelected);
    const last = at < 0 ? rows.length : Math.min(rows.length, at + PAGE / 2);
    return [Math.max(0, last - PAGE), last];
  });
  const box = useRef<HTMLUListElement>(null);
  useLayoutEffect(() => {
    box.current?.scrollTo(0, box.current.scrollHeight);
    box.current?.querySelector('[aria-current=true]')?.scrollIntoView({ block: 'center' });
  }, []);
  const shown = rows.slice(first, end);
  const tabStop = shown.find(isSelected) ?? shown.at(-1);
  const jumps = useMemo(() => jumpsOf(rows, report), [rows]);
  const move = (index: number) => {
    const ms = jumps[index] ?? 0;
    return (
      ms >= (report.isClockManual ? 1 : MIN_JUMP_MS) && (
        <li class="clock">{exactDuration(ms)} later</li>
      )
    );
  };
  const more = (which: string, hidden: number, range: readonly [number, number]) =>
    hidden > 0 && (
      <li class="clock">
        <button type="button" class="link" onClick={() => setRange(range)}>
          Show {which} events ({count(hidden)})
        </button>
      </li>
    );
  return (
    <ul
      class={`events ${rows[0]?.event.node ? 'of-cluster' : ''}`}
      style={{ '--node-width': `${Math.max(...shown.map(({ event }) => event.node.length))}ch` }}
      ref={box}
      aria-label="Events"
      onKeyDown={(event) => moveFocus(event, 'button')}
    >
      {more('earlier', first, [Math.max(0, first - PAGE), end])}
      {shown.map((row, i) => (
        <Fragment key={first + i}>
          <Gap size={row.gap} unit="event" />
          {move(first + i)}
          <EventRow {...props} event={row.event} isTabStop={row === tabStop} />
          {callsOf(row.event).length > 0 && <Calls {...props} event={row.event} />}
        </Fragment>
      ))}
      {more('later', rows.length - end, [first, end + PAGE])}
      {end >= rows.length && <Gap size={finalGap} unit="event" />}
      {end >= rows.length && move(rows.length)}
    </ul>
  );
}

/** The time before each row, and after the last, that no step of a manual clock accounts for. */
function jumpsOf(rows: readonly Row[], { endMs }: Report): number[] {
  let reachedMs = 0;
  const jumps = rows.map(({ event }) => {
    const jump = event.atMs - reachedMs;
    const clockMs = Math.max(0, (event.kind === 'note' && event.clockMs) || 0);
    const lastMs = (clockMs > 0 && event.repeats?.untilMs) || event.atMs;
    reachedMs = Math.max(reachedMs, lastMs + clockMs);
    return jump;
  });
  return [...jumps, endMs - reachedMs];
}

function Gap({ size, unit }: { readonly size: number; readonly unit: string }) {
  return size > 0 ? <li class="clock gap">{counted(size, unit)} not kept</li> : null;
}

/** Folded, it shows only the calls that have failed, or that the filter has found. */
function Calls({ event, ...props }: RowProps & { readonly event: ReportEvent }) {
  const calls = callsOf(event);
  const [isOpen, setOpen] = useState(
    props.matches === null && calls.some((call) => call === props.selected),
  );
  const { rows } = rowsOf(calls, isOpen ? () => true : (props.matches ?? isError));
  const total = calls.reduce((sum, { gap = 0 }) => sum + 1 + gap, 0);
  const names = new Set(calls.map(({ words: [name = ''] }) => textOf(name).toUpperCase()));
  const undeclared = [...new Set(calls.flatMap(({ keys }) => keys))].filter(
    (key) => !event.keys.includes(key),
  );
  const on =
    undeclared.length === 0 ? '' : ` on ${commandText(grouped(undeclared, props.shortener))}`;
  return (
    <>
      {calls.some(({ client }) => client === 'script') && (
        <li class="fold">
          <button
            type="button"
            class="link"
            aria-expanded={isOpen}
            tabIndex={-1}
            onClick={() => setOpen(!isOpen)}
          >
            <Icon name="chevron" />
            <span>
              {counted(total, 'command')}: {[...names].join(', ').slice(0, MAX_LINE)}
              {on.slice(0, MAX_LINE)}
            </span>
          </button>
        </li>
      )}
      {rows.map((row, i) => (
        <Fragment key={i}>
          <Gap size={row.gap} unit="command" />
          <EventRow {...props} event={row.event} isCall />
        </Fragment>
      ))}
    </>
  );
}

interface EventRowProps extends RowProps {
  readonly event: ReportEvent;
  readonly isTabStop?: boolean;
  readonly isCall?: boolean;
}

function EventRow({ event, shortener, isCall, isTabStop, onSelect, selected }: EventRowProps) {
  const cells = useMemo(() => <Cells {...{ event, shortener }} />, [event]);
  return (
    <li class={isCall ? 'call' : ''}>
      <button
        type="button"
        aria-current={event === selected}
        tabIndex={isTabStop ? 0 : -1}
        onClick={() => onSelect(event)}
      >
        <span class="time">{!isCall && offsetText(event.atMs)}</span>
        {event.node && <span class="node">{!isCall && event.node}</span>}
        <span class="who">{event.kind === 'note' ? noteOrigin(event) : textOf(event.client)}</span>
        {cells}
      </button>
    </li>
  );
}

function Cells({ event, shortener }: Pick<EventRowProps, 'event' | 'shortener'>) {
  const repeats = event.repeats && <span class="tag">{repeatsText(event)}</span>;
  if (event.kind === 'note') {
    const [key] = event.keys;
    return (
      <span class={`note ${event.clockMs ? 'move' : ''}`}>
        {key !== undefined && <Bytes of={shortener.shorten(key)} max={MAX_LINE} />}{' '}
        {textOf(event.text)} {repeats}
      </span>
    );
  }
  const reply = replyOf(event).line.slice(0, MAX_LINE);
  if (event.kind === 'message') return <span class="code note message">received {reply}</span>;
  const hasFailed = isError(event) || callsOf(event).some(({ client }) => client === 'EXEC');
  return (
    <>
      <span class="code request">
        {event.db !== 0 && event.keys.length > 0 && (
          <>
            <span class="tag">db {event.db}</span>{' '}
          </>
        )}
        {briefRequest(event, shortener).slice(0, MAX_LINE)}
      </span>
      <span class={`code reply ${hasFailed ? 'bad' : ''}`}>
        {event.fault && <span class="tag fault">{event.fault}</span>} {repeats} {reply}{' '}
        {Boolean(event.waitedMs) && (
          <span class="tag">after {exactDuration(event.waitedMs ?? 0, 2)}</span>
        )}
      </span>
    </>
  );
}
