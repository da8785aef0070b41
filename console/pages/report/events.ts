/** The events of a report, prepared for the timeline. */
import { Decoder, Push, ReplyError, type ReplyValue } from '../../../protocol/reply-decoder.js';
import { count, exactDuration, replyText, size } from '../../data/format.js';
import { runsScript } from '../../data/replies.js';
import type { CommandEvent, MessageEvent, ReportEvent } from '../../data/setup.js';
import { characterStart, type KeyShortener, sharedEnds } from '../../data/similar-keys.js';
import { arrayOfBytes, bytesOfText, commandText, textOf } from '../../data/text.js';

export function requestText({ cutBytes, words }: CommandEvent): string {
  return commandText(words) + (cutBytes > 0 ? ` … and ${size(cutBytes)} more` : '');
}

const MAX_SCRIPT_BYTES = 16;
const MIN_GROUPED_KEYS = 3;

/** For one line: long keys keep the parts in which they differ, and a script makes room for its keys. */
export function briefRequest(
  event: Pick<CommandEvent, 'cutBytes' | 'keys' | 'words'>,
  shortener: KeyShortener,
  maxBytes = 200,
): string {
  const { cutBytes, keys, words } = event;
  const cut = (word: string, bytes: number) =>
    word.length > bytes ? word.slice(0, characterStart(word, bytes)) + bytesOfText('…') : word;
  const brief = (word: string) =>
    keys.includes(word) ? shortener.shorten(word) : cut(word, maxBytes);
  const [name = '', script = ''] = words;
  const start = [
    name,
    cut(script, /^fcall/i.test(name) ? maxBytes : MAX_SCRIPT_BYTES),
    ...words.slice(2, 3),
  ];
  const shown =
    runsScript(name) && words.length > 1
      ? [...start, ...grouped(keys, shortener), ...words.slice(3 + keys.length).map(brief)]
      : words.map(brief);
  return commandText(shown) + (cutBytes > 0 ? ` … and ${size(cutBytes)} more` : '');
}

/** Keys with a common prefix, as a shell would write them: `bull:mail:{wait,active,meta}`. */
export function grouped(keys: readonly string[], shortener: KeyShortener): string[] {
  const [first = ''] = keys;
  const shared = Math.min(...keys.map((key) => sharedEnds(first, key).start));
  const prefix = first.slice(0, first.slice(0, shared).lastIndexOf(':') + 1);
  if (keys.length < MIN_GROUPED_KEYS || prefix === '')
    return keys.map((key) => shortener.shorten(key));
  return [`${prefix}{${keys.map((key) => key.slice(prefix.length)).join()}}`];
}

export interface ShownReply {
  readonly text: string;
  /** The same in one line. */
  readonly line: string;
}

export function replyOf(event: CommandEvent | MessageEvent): ShownReply {
  if ('isWaiting' in event) return { text: '(waits)', line: '(waits)' };
  const { cutReplyBytes, reply } = event;
  const values = cutReplyBytes > 0 ? null : valuesIn(reply);
  if (values === null) {
    // Half a reply cannot be decoded, so its lines are shown without the headers of RESP.
    const lines = reply.split('\r\n').filter((line) => !/^[*$%~>=]\d*$/.test(line));
    const rest = cutReplyBytes > 0 ? `\n… and ${size(cutReplyBytes)} more` : '';
    const text = textOf(lines.join('\n'), true) + rest;
    return { text, line: text.replaceAll('\n', ' ') };
  }
  if (values.length === 0) return { text: '(no reply)', line: '(no reply)' };
  return {
    text: values.map((value) => replyText(value)).join('\n'),
    line: values.map(lineOf).join('  '),
  };
}

/** Null if the bytes are not RESP, such as the RDB file that answers SYNC. */
function valuesIn(reply: string): (ReplyValue | Push)[] | null {
  const decoder = new Decoder({ buffers: true });
  decoder.add(arrayOfBytes(reply));
  const values: (ReplyValue | Push)[] = [];
  try {
    for (let value = decoder.next(); value !== undefined; value = decoder.next())
      values.push(value);
  } catch {
    return null;
  }
  return values.length === 0 && reply !== '' ? null : values;
}

function lineOf(value: ReplyValue | Push): string {
  if (value instanceof Push) return lineOf(value.values);
  if (value instanceof ReplyError || value === null) return replyText(value);
  if (typeof value === 'string' || ArrayBuffer.isView(value))
    return replyText(value).replaceAll('\n', ' ');
  if (typeof value !== 'object') return `${value}`;
  if (!('get' in value)) return `[${[...value].map(lineOf).join(', ')}]`;
  return `{${[...value].map((pair) => pair.map(lineOf).join(': ')).join(', ')}}`;
}

export const offsetText = (ms: number): string =>
  `${ms < 0 ? '−' : '+'}${exactDuration(Math.abs(ms))}`;

/** Empty for a row that stands for one event. */
export function repeatsText({ atMs, repeats }: ReportEvent): string {
  if (repeats === undefined) return '';
  const until = repeats.untilMs === atMs ? '' : ` until ${offsetText(repeats.untilMs)}`;
  return `${count(repeats.count)} times${until}`;
}
