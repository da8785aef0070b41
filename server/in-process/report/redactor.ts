/** Replaces secrets wherever a report has them. A CI masks its log, but not the files that it uploads. */
import { byteString, fromByteString } from '../../../protocol/bytes/bytes.js';
import { type ReplyElement, ReplyStream } from '../../../protocol/reply-stream.js';
import { originsOf, unescaped } from './escapes.js';
import type { Secret } from './known-secrets.js';
import { secretsInText } from './secret-values.js';
import { REDACTED } from './secrets.js';

/** A shorter secret matches only as a whole word. */
const MIN_EMBEDDED_BYTES = 6;
/** A longer secret is recognized by its start, because the report or a test runner may have truncated it. */
const START_BYTES = 12;

type Match = [start: number, end: number, origin: string];

/** Secrets and texts are byte strings. */
export class Redactor {
  private readonly byStart = new Map<string, Map<string, string>>();
  private readonly starts: RegExp;

  constructor(secrets: Iterable<Secret>) {
    for (const [secret, origin] of secrets) {
      for (const form of formsOf(secret)) {
        const start = form.slice(0, START_BYTES);
        const origins = this.byStart.get(start) ?? new Map();
        if (!origins.has(form)) this.byStart.set(start, origins.set(form, origin));
      }
    }
    const longestFirst = [...this.byStart.keys()].sort((a, b) => b.length - a.length);
    this.starts = new RegExp(longestFirst.map(patternOf).join('|') || '(?!)', 'g');
  }

  readonly bytes = (text: string): string => {
    const plain = unescaped(text);
    const escaped = plain === text ? [] : this.find(plain);
    const { ends, starts } = originsOf(escaped.length > 0 ? text : '');
    const matches = [
      ...this.find(text),
      ...escaped.map(([from, to, origin]) => [starts[from], ends[to - 1], origin] as Match),
      ...secretsInText(text, false).map((span): Match => [...span, '']),
    ];
    let [result, end] = ['', 0];
    for (const [from, to, origin] of matches.sort((a, b) => a[0] - b[0] || b[1] - a[1])) {
      // Secrets may overlap.
      if (from >= end) result += text.slice(end, from) + markOf(origin);
      end = Math.max(end, to);
    }
    return result + text.slice(end);
  };

  /** For text that is not a byte string. */
  text(text: string): string {
    return fromByteString(this.bytes(byteString(text)));
  }

  /** Keeps RESP valid, by writing each element again. The reply may be truncated anywhere. */
  reply(reply: string): string {
    if (this.bytes(reply) === reply) return reply;
    const stream = new ReplyStream();
    stream.add(Buffer.from(reply, 'latin1'));
    let [result, text] = ['', ''];
    const visitor = {
      open: ({ size, type }: ReplyElement) => {
        if (size !== undefined) result += `${MARKS[type]}${type === 'map' ? size / 2 : size}\r\n`;
      },
      text: (_: ReplyElement, part: string) => {
        text += part;
      },
      close: ({ size, type }: ReplyElement) => {
        if (size === undefined) result += encode(type, text, this.bytes(text));
        text = '';
      },
    };
    try {
      while (stream.visit(visitor) !== null);
    } catch {
      // Not RESP, such as the file that answers SYNC.
    }
    // The page shows a truncated reply without its headers.
    return result + this.bytes(text + reply.slice(reply.length - stream.unreadBytes));
  }

  private find(text: string): Match[] {
    const { starts } = this;
    const matches: Match[] = [];
    for (let found = starts.exec(text); found !== null; found = starts.exec(text)) {
      const { 0: start, index } = found;
      for (const [secret, origin] of this.byStart.get(start) ?? [])
        matches.push([index, endOfMatch(text, index, secret), origin]);
      starts.lastIndex = index + 1;
    }
    return matches;
  }
}

const markOf = (origin: string): string => (origin === '' ? REDACTED : `(redacted: ${origin})`);

const MARKS: Partial<Record<ReplyElement['type'], string>> = {
  ...{ array: '*', set: '~', push: '>', map: '%' },
  ...{ error: '-', integer: ':', double: ',', boolean: '#', null: '_' },
};

function encode(type: ReplyElement['type'], text: string, shown: string): string {
  if (type === 'bulk') return `$${shown.length}\r\n${shown}\r\n`;
  if (type === 'verbatim') return `=${shown.length + 4}\r\ntxt:${shown}\r\n`;
  return `${((shown === text || type === 'error') && MARKS[type]) || '+'}${shown}\r\n`;
}

/** A secret as it is, as `unescaped` leaves it, in Latin-1 and in base64, and each long line of it. */
function formsOf(secret: string): string[] {
  if (secret.trim() === '') return [];
  const text = fromByteString(secret);
  const lines = secret.split(/[\r\n]+|\\n/).filter(({ length }) => length >= START_BYTES);
  // Each offset has another encoding. The characters at both ends depend on the neighbors.
  const inBase64 = (secret.length < MIN_EMBEDDED_BYTES ? [] : [0, 1, 2]).map((offset) =>
    Buffer.from('  '.slice(0, offset) + secret, 'latin1')
      .toString('base64')
      .slice(Math.ceil((offset * 4) / 3), Math.floor(((offset + secret.length) * 4) / 3)),
  );
  const plain = [secret, encodeURIComponent(text), text, ...inBase64].map(unescaped);
  const derived = [...lines, ...inBase64, ...plain];
  return [secret, ...derived.filter(({ length }) => length >= Math.min(secret.length, 3))];
}

function patternOf(start: string): string {
  const literal = start.replace(/\W/g, '\\$&');
  return start.length < MIN_EMBEDDED_BYTES ? `(?<![\\dA-Za-z])${literal}(?![\\dA-Za-z])` : literal;
}

function endOfMatch(text: string, at: number, secret: string): number {
  let length = 0;
  while (length < secret.length && text[at + length] === secret[length]) length++;
  return at + secret.slice(0, length).replace(/(?<=.)\r?\n$/, '').length;
}
