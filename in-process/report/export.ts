/** Turns what was recorded into what the page gets: without secrets, and with the gaps marked. */
import type {
  CommandEvent,
  KeyHistory,
  KeyState,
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
export type SourcedEvent = Recorded & { readonly source: Source; readonly startMs: number };

type RequestText = Pick<CommandEvent, 'words' | 'cutBytes'>;

/** @param errorKeys - Those of `Report.errors`. */
export function exportEvents(
  events: readonly SourcedEvent[],
  errorKeys: readonly string[],
  redactor: Redactor,
): Iterable<ReportEvent> {
  const exportCalls = (log: EventLog, source: Source, startMs: number) => {
    const calls = log.byImportance.map((call) => ({ ...call, source, startMs }));
    return [...exportEvents(calls, errorKeys, redactor)] as CommandEvent[];
  };
  const key = (name: string) => redactor.part(name, name.length >= MAX_PART_BYTES);
  const nextIndexes = new Map<Source, number>();
  const inOrder = events.toSorted((a, b) => a.order - b.order || a.index - b.index);
  return inOrder.values().map(({ calls, event, index, source, startMs }): ReportEvent => {
    const gap = index - (nextIndexes.get(source) ?? 0);
    nextIndexes.set(source, index + 1);
    const { atMs, keys, repeats } = event;
    const common = {
      ...{ ...source, atMs: atMs - startMs, keys: keys.map(key) },
      ...(gap > 0 && { gap }),
      ...(repeats && { repeats: { ...repeats, untilMs: repeats.untilMs - startMs } }),
    };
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
      ...(calls && { calls: exportCalls(calls, source, startMs) }),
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

export function exportHistory(history: KeyHistory, redactor: Redactor): KeyHistory {
  const { bytes } = redactor;
  const stateOf = (state: KeyState): KeyState =>
    state.value === undefined ? state : { ...state, value: bytes(state.value) };
  return {
    ...history,
    name: bytes(history.name),
    found: stateOf(history.found),
    similar: history.similar.map(bytes),
    steps: history.steps.map(({ author, deed, found, left, ...step }) => ({
      ...step,
      author: redactor.title(author, false),
      deed: deed && { within: deed.within, ...exportRequest(deed, redactor) },
      found: found && stateOf(found),
      left: left && stateOf(left),
    })),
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
