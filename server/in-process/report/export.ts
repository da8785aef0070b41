/** Turns what was recorded into what the page gets: without secrets, and with the gaps marked. */
import type { CommandEvent, RecordedKey, ReportEvent } from '../../../console/data/setup.js';
import type { EventLog, Recorded } from './event-log.js';
import type { Redactor } from './redactor.js';
import { withoutSecrets } from './secrets.js';

/** The events of one node share this object. */
export type Source = Pick<ReportEvent, 'node' | 'server'>;
export type SourcedEvent = Recorded & { readonly source: Source };

/** @param errorKeys - Those of `Report.errors`. */
export function exportEvents(
  events: readonly SourcedEvent[],
  errorKeys: readonly string[],
  redactor: Redactor,
): ReportEvent[] {
  const exportCalls = (log: EventLog, source: Source) => {
    const calls = log.byImportance.map((call) => ({ ...call, source }));
    return exportEvents(calls, errorKeys, redactor) as CommandEvent[];
  };
  const nextIndexes = new Map<Source, number>();
  const inOrder = events.toSorted((a, b) => a.order - b.order || a.index - b.index);
  return inOrder.map(({ calls, event, index, source }): ReportEvent => {
    const gap = index - (nextIndexes.get(source) ?? 0);
    nextIndexes.set(source, index + 1);
    const common = { ...source, ...(gap > 0 && { gap }), keys: event.keys.map(redactor.bytes) };
    if (event.kind === 'note') return { ...event, ...common, text: redactor.bytes(event.text) };
    const client = redactor.bytes(event.client);
    if (event.kind === 'message')
      return { ...event, ...common, client, reply: redactor.reply(event.reply) };
    const { errorKey, names, ...command } = event;
    return {
      ...command,
      ...common,
      client,
      words: event.words.map(redactor.bytes),
      reply: redactor.reply(withoutSecrets(event.reply, names)),
      ...(errorKey !== null && {
        error: errorKeys.indexOf(errorKeys.includes(errorKey) ? errorKey : ''),
      }),
      ...(calls && { calls: exportCalls(calls, source) }),
    };
  });
}

export function exportKey(
  { name, value, ...facts }: RecordedKey,
  { bytes }: Redactor,
): RecordedKey {
  return {
    ...facts,
    name: bytes(name),
    value: {
      ...value,
      text: value.text && bytes(value.text),
      rows: value.rows.map((row) => ({ ...row, cells: row.cells.map(bytes) })),
      notes: value.notes.map(([label, text]) => [bytes(label), bytes(text)]),
    },
  };
}
