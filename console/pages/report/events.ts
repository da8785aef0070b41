/** The events of a report, prepared for the timeline. */
import { Decoder, Push, ReplyError, type ReplyValue } from '../../../protocol/reply-decoder.js';
import { count, replyText, size } from '../../data/format.js';
import type { CommandEvent, MessageEvent } from '../../data/setup.js';
import { arrayOfBytes, commandText, textOf } from '../../data/text.js';

export function requestText({ cutBytes, words }: CommandEvent): string {
  return commandText(words) + (cutBytes > 0 ? ` … and ${size(cutBytes)} more` : '');
}

export interface ShownReply {
  readonly text: string;
  /** The same in one line. */
  readonly line: string;
}

export function replyOf({ cutReplyBytes, reply }: CommandEvent | MessageEvent): ShownReply {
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

export const offsetText = (ms: number) => `${ms < 0 ? '−' : '+'}${count(Math.abs(ms))} ms`;
