/** One event of the timeline. */
import { useLayoutEffect } from 'preact/hooks';
import { Facts, KeyLink } from '../../components/basics.js';
import { IconButton } from '../../components/icons.js';
import { counted, exactDuration } from '../../data/format.js';
import type { Report, ReportEvent } from '../../data/setup.js';
import { textOf } from '../../data/text.js';
import { offsetText, repeatsText, replyOf, requestText } from './events.js';
import { linkToEvents, occurrencesOf, withCalls } from './rows.js';

const MAX_KEYS = 50;

interface DetailsProps {
  readonly report: Report;
  readonly event: ReportEvent;
  /** Called with the server of the event, to whose data its links lead. */
  readonly onServer: (server: string | undefined) => void;
  readonly onReveal: (event: ReportEvent) => void;
  readonly onBack: () => void;
}

export function Details({ event, onBack, onReveal, onServer, report }: DetailsProps) {
  useLayoutEffect(() => onServer(event.server), [event.server]);
  const isCommand = event.kind === 'command';
  const facts = [
    ['Time', offsetText(event.atMs)],
    ['Repeated', repeatsText(event)],
    ['Waited', isCommand && event.waitedMs !== undefined ? exactDuration(event.waitedMs) : ''],
    ['Client', event.kind === 'note' ? '' : textOf(event.client)],
    ['Node', event.node],
    ['Database', `${event.db}`],
    ['Fault', isCommand ? event.fault : ''],
  ] as const;
  const group = isCommand && report.errors[event.error ?? -1];
  const similar = group ? occurrencesOf(report, group) : [];
  const next = similar[similar.indexOf(event) + 1];
  return (
    <div class="key-view">
      <div class="key-head">
        <span class="back">
          <IconButton icon="back" label="Back to the timeline" onClick={onBack} />
        </span>
        <h2>{titleOf(event)}</h2>
        {next && (
          <div class="tools">
            <button type="button" onClick={() => onReveal(next)}>
              Next error like this
            </button>
          </div>
        )}
      </div>
      <Facts of={facts.filter(([, value]) => value !== '')} />
      {isCommand && (
        <>
          <h3>Request</h3>
          <pre class="block">{requestText(event)}</pre>
          <h3>Reply</h3>
        </>
      )}
      {event.kind !== 'note' && <pre class="block">{replyOf(event).text}</pre>}
      <Keys event={event} />
    </div>
  );
}

function titleOf(event: ReportEvent): string {
  if (event.kind === 'command') return textOf(event.words[0] ?? '').toUpperCase();
  return event.kind === 'note' ? textOf(event.text) : 'Message';
}

function Keys({ event }: Pick<DetailsProps, 'event'>) {
  const named = withCalls(event).flatMap(({ db, keys }) =>
    keys.map((name) => [`${db} ${name}`, { db, name, server: event.server }] as const),
  );
  const keys = [...new Map(named)];
  return (
    <>
      {keys.length > 0 && <h3>Its keys</h3>}
      {keys.slice(0, MAX_KEYS).map(([id, key]) => (
        <p class="key-line" key={id}>
          <KeyLink db={key.db} name={key.name} />
          <button type="button" class="link" onClick={() => location.assign(linkToEvents(key))}>
            Show its events
          </button>
        </p>
      ))}
      {keys.length > MAX_KEYS && (
        <p class="muted">and {counted(keys.length - MAX_KEYS, 'more key')}</p>
      )}
    </>
  );
}
