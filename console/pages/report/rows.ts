/** Which events the timeline shows, and the addresses that select them. */
import { linkTo } from '../../components/hooks.js';
import { normalized } from '../../data/filter.js';
import type {
  CommandEvent,
  ErrorGroup,
  KeyName,
  NoteEvent,
  Report,
  ReportEvent,
} from '../../data/setup.js';
import { textOf } from '../../data/text.js';
import { offsetText, replyOf, requestText } from './events.js';

export const linkToEvents = ({ db, name, server = '' }: KeyName): string =>
  linkTo('timeline', db, name, server);

export const callsOf = (event: ReportEvent): readonly CommandEvent[] =>
  (event.kind === 'command' && event.calls) || [];

export const withCalls = (event: ReportEvent): ReportEvent[] => [event, ...callsOf(event)];

export const isError = (event: ReportEvent): boolean =>
  event.kind === 'command' && (event.error !== undefined || event.reply.startsWith('-'));

export const noteOrigin = ({ clockMs }: NoteEvent): string => (clockMs ? 'test' : 'server');

/** The events that have an error of this group. */
export function occurrencesOf({ errors, events }: Report, group: ErrorGroup): ReportEvent[] {
  const index = errors.indexOf(group);
  return (events ?? [])
    .flatMap(withCalls)
    .filter((event) => event.kind === 'command' && event.error === index);
}

/** Some commands change a key without naming it, or in another database than their client's. */
export function touches(event: ReportEvent, { db, name, server }: KeyName): boolean {
  if (event.server !== server) return false;
  const [first = '', ...args] = event.kind === 'command' ? event.words.slice(0, 6) : [];
  const command = first.toLowerCase();
  if (command === 'flushall') return true;
  if (command === 'flushdb') return event.db === db;
  if (command === 'swapdb') return args.includes(`${db}`);
  const isTarget = /^(move|copy)$/.test(command) && args.slice(event.keys.length).includes(`${db}`);
  return (event.db === db && event.keys.includes(name)) || (isTarget && event.keys.at(-1) === name);
}

/** The row without abbreviations, and then its request and reply without quotes and escapes. */
export function searchTextOf(event: ReportEvent): string {
  return normalized([offsetText(event.atMs), event.node, ...partsOf(event)].join(' '));
}

function partsOf(event: ReportEvent): string[] {
  const plain = (parts: readonly string[]) => textOf(parts.join(' '), true);
  if (event.kind === 'note') return [noteOrigin(event), plain([...event.keys, event.text])];
  const { line, text } = replyOf(event);
  if (event.kind === 'message')
    return [textOf(event.client), 'received', line, plain([event.reply])];
  const row = [textOf(event.client), requestText(event), event.fault, line];
  return [...row, text, plain([...event.words, event.reply])];
}

export interface Row {
  readonly event: ReportEvent;
  /** The events that were dropped between the previous row and this one. */
  readonly gap: number;
}

/** The events that match, or have a call that does. A gap stays marked even if the event after it is filtered out. */
export function rowsOf(
  events: readonly ReportEvent[],
  matches: (event: ReportEvent) => boolean,
): { rows: Row[]; finalGap: number } {
  const rows: Row[] = [];
  let gap = 0;
  for (const event of events) {
    gap += event.gap ?? 0;
    if (!withCalls(event).some(matches)) continue;
    rows.push({ event, gap });
    gap = 0;
  }
  return { rows, finalGap: gap };
}
