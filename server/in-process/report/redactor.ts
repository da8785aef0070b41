/** Replaces known secrets wherever a report has them. A CI masks its log, but not the files that it uploads. */
import { byteString } from '../../../protocol/bytes/bytes.js';
import { REDACTED } from './secrets.js';

/** A shorter secret matches only as a whole word. */
const MIN_EMBEDDED_BYTES = 6;
/** A longer secret is recognized by its start, because the report or a test runner may have truncated it. */
const START_BYTES = 12;
const PASSWORD_IN_URL = /(:\/\/[^\s:/@]{0,200}:)[^\s/@]{1,1000}@/g;

/** Secrets and texts are byte strings. */
export class Redactor {
  private readonly byStart = new Map<string, string[]>();
  private readonly starts: RegExp;

  constructor(secrets: Iterable<string>) {
    for (const form of new Set([...secrets].flatMap(formsOf))) {
      const start = form.slice(0, START_BYTES);
      this.byStart.set(start, [...(this.byStart.get(start) ?? []), form]);
    }
    const longestFirst = [...this.byStart.keys()].sort((a, b) => b.length - a.length);
    this.starts = new RegExp(longestFirst.map(patternOf).join('|') || '(?!)', 'g');
  }

  readonly bytes = (text: string): string => {
    const { starts } = this;
    let [result, end] = ['', 0];
    for (let found = starts.exec(text); found !== null; found = starts.exec(text)) {
      const { 0: start, index } = found;
      if (index >= end) result += text.slice(end, index) + REDACTED;
      for (const secret of this.byStart.get(start) ?? [])
        end = Math.max(end, endOfMatch(text, index, secret));
      // Secrets may overlap.
      starts.lastIndex = index + 1;
    }
    return (result + text.slice(end)).replace(PASSWORD_IN_URL, `$1${REDACTED}@`);
  };

  /** For text that is not a byte string. */
  text(text: string): string {
    return Buffer.from(this.bytes(byteString(text)), 'latin1').toString();
  }

  /** Keeps RESP valid, by correcting the length of each string. The reply may be truncated anywhere. */
  reply(reply: string): string {
    if (this.bytes(reply) === reply) return reply;
    const header = /([$=!*%~>|:])(\d+)\r\n|[^\n]*\n?/y;
    let result = '';
    while (header.lastIndex < reply.length) {
      const [line = '', mark = '', length] = header.exec(reply) ?? [];
      if (mark === '') result += line.slice(0, 1) + this.bytes(line.slice(1));
      else if (mark === ':') result += this.bytes(line) === line ? line : `+${REDACTED}\r\n`;
      else if (!'$=!'.includes(mark)) result += line;
      else {
        const body = reply.slice(header.lastIndex, header.lastIndex + Number(length));
        const shown = this.bytes(body);
        result += `${mark}${Number(length) + shown.length - body.length}\r\n${shown}`;
        header.lastIndex += body.length;
      }
    }
    return result;
  }
}

/** A secret as it is, in a URL and in JSON, and each long line of it. */
function formsOf(secret: string): string[] {
  const text = Buffer.from(secret, 'latin1').toString();
  const lines = secret.split(/[\r\n]+/).filter(({ length }) => length >= START_BYTES);
  const inJson = JSON.stringify(secret).slice(1, -1);
  return secret.trim() === '' ? [] : [secret, encodeURIComponent(text), inJson, ...lines];
}

function patternOf(start: string): string {
  const literal = start.replace(/\W/g, '\\$&');
  return start.length < MIN_EMBEDDED_BYTES ? `(?<![\\dA-Za-z])${literal}(?![\\dA-Za-z])` : literal;
}

function endOfMatch(text: string, at: number, secret: string): number {
  let length = 0;
  while (length < secret.length && text[at + length] === secret[length]) length++;
  return at + secret.slice(0, length).replace(/\r?\n$/, '').length;
}
