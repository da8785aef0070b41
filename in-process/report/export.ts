/** Turns what was recorded into what the page gets: without secrets, and with the gaps marked. */
import type {
  CommandEvent,
  Deed,
  KeyName,
  KeyRead,
  KeyStep,
  RecordedKey,
  ReportEvent,
} from '../../console/data/setup.js';
import type { Row } from '../../console/data/values.js';
import { CUT_CELL_BYTES } from './data.js';
import type { EventLog, Recorded } from './event-log.js';
import { CUT_BYTES, type Redactor } from './redactor.js';
import { MAX_PART_BYTES, type ReplyHolder } from './reply-tap.js';
import { withoutSecrets } from './secrets.js';

/** The events of one node share this object. */
export type Source = Pick<ReportEvent, 'node' | 'server'>;
export type SourcedEvent = Recorded & { readonly source: Source };

type RequestText = Pick<CommandEvent, 'words' | 'cutBytes'>;

/** @param errorKeys - Those of `Report.errors`. */
export function exportEvents(
  events: readonly SourcedEvent[],
  errorKeys: readonly string[],
  redactor: Redactor,
): Iterable<ReportEvent> {
  const exportCalls = (log: EventLog, source: Source) => {
    const calls = log.byImportance.map((call) => ({ ...call, source }));
    return [...exportEvents(calls, errorKeys, redactor)] as CommandEvent[];
  };
  const key = (name: string) => redactor.part(name, name.length >= MAX_PART_BYTES);
  const nextIndexes = new Map<Source, number>();
  const inOrder = events.toSorted((a, b) => a.order - b.order || a.index - b.index);
  return inOrder.values().map(({ calls, event, index, source }): ReportEvent => {
    const gap = index - (nextIndexes.get(source) ?? 0);
    nextIndexes.set(source, index + 1);
    const common = { ...source, ...(gap > 0 && { gap }), keys: event.keys.map(key) };
    if (event.kind === 'note') return { ...event, ...common, text: redactor.bytes(event.text) };
    const client = redactor.bytes(event.client);
    if (event.kind === 'message')
      return { ...event, ...common, client, ...exportReply(event, [], redactor) };
    const { clientId, errorKey, names, ...command } = event;
    return {
      ...command,
      ...common,
      client,
      ...exportRequest(event, redactor),
      ...exportReply(event, names, redactor),
      ...(errorKey !== null && {
        error: errorKeys.indexOf(errorKeys.includes(errorKey) ? errorKey : ''),
      }),
      ...(calls && { calls: exportCalls(calls, source) }),
    };
  });
}

function exportRequest({ cutBytes, words }: RequestText, redactor: Redactor): RequestText {
  const cutAt = cutBytes > 0 ? words.length - 1 : -1;
  return {
    words: words.map((word, i) => redactor.part(word, i === cutAt)),
    cutBytes: cutBytes + Math.min(CUT_BYTES, words[cutAt]?.length ?? 0),
  };
}

function exportReply(
  { cutReplyBytes, reply }: ReplyHolder,
  names: readonly string[],
  redactor: Redactor,
): ReplyHolder {
  return {
    reply: redactor.reply(withoutSecrets(reply, names), cutReplyBytes > 0),
    cutReplyBytes: cutReplyBytes && cutReplyBytes + CUT_BYTES,
  };
}

export function exportName<Key extends KeyName>(key: Key, redactor: Redactor): Key {
  return { ...key, name: redactor.bytes(key.name) };
}

export function exportRead(read: KeyRead, redactor: Redactor): KeyRead {
  const deedOf = (deed: Deed): Deed => ({
    ...deed,
    ...exportRequest(deed, redactor),
    client: redactor.bytes(deed.client),
  });
  const stepOf = (step: KeyStep): KeyStep => ({ ...step, deed: step.deed && deedOf(step.deed) });
  const { deed, earlier, later } = read;
  return {
    ...exportName(read, redactor),
    deed: deedOf(deed),
    earlier: earlier.map(stepOf),
    later: later.map(stepOf),
  };
}

export function exportKey({ name, value, ...facts }: RecordedKey, redactor: Redactor): RecordedKey {
  const { bytes } = redactor;
  const cellsOf = ({ cells, hiddenBytes }: Row) =>
    cells.map((cell) =>
      redactor.part(cell, Boolean(hiddenBytes) && cell.length === CUT_CELL_BYTES),
    );
  return {
    ...facts,
    name: bytes(name),
    value: {
      ...value,
      text: value.text && redactor.part(value.text, value.next !== null),
      rows: value.rows.map((row) => ({ ...row, cells: cellsOf(row) })),
      notes: value.notes.map(([label, text]) => [bytes(label), bytes(text)]),
    },
  };
}
