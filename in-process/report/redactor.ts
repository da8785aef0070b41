/**
 * Decides what a report may show. A CI masks its log, but not the files that it uploads.
 *
 * It hides known values, and what is not made of words and numbers. Equal texts get equal marks, so that a reader can
 * follow a key.
 */
import { byteString, fromByteString, toLatin1 } from '../../protocol/bytes/bytes.js';
import { type ReplyElement, ReplyStream } from '../../protocol/reply-stream.js';
import { unescaped } from './escapes.js';
import type { Secret } from './known-secrets.js';
import { secretsInText } from './secret-values.js';
import { tokensIn } from './tokens.js';
import { type Match, RUN_BYTES, ValueIndex } from './value-index.js';
import { piecesOf } from './wording.js';

/** The end of a truncated text is dropped, because it may be the start of a secret that no rule can recognize. */
export const CUT_BYTES = 32;
/** The page would decompress it, and a secret scanner would not. */
const GZIP = '\x1f\x8b\x08';
/** The first byte of a map or an array, which the page decodes. */
const MESSAGE_PACK = /^[\x80-\x9f\xdc-\xdf]/;
/** The base64 of a shorter value would match by chance, so texts are decoded to find it. */
const MIN_ENCODED_BYTES = 6;
const BASE64 = /(?<![a-zA-Z\d+/])(?=[a-zA-Z\d+/]{4})[a-z\d+/]*[A-Z][a-zA-Z\d+/]*/g;

/** A value of more words may be a passphrase. */
const MAX_NAME_WORDS = 2;
/** No byte string has it. */
const BLANK = '\u2400';
/** A part of the project's directory, and perhaps of a path in it. */
const IN_PROJECT = /^\u2400+([/\\][a-z_./\\-]*)?$/;

/** `name` is the whole of a short setting. */
type Wording = 'secret' | 'name' | 'harmless';

/** Secrets and texts are byte strings. */
export class Redactor {
  private readonly index = new ValueIndex();
  /** Variables may share a run, so a whole value is looked up first. */
  private readonly origins = new Map<string, string>();
  private readonly marks = new Map<string, string>();
  /** The forms of the values, and whether each is certain to be a secret. */
  private readonly values = new Map<string, boolean>();
  private readonly judged = new Map<string, Wording>();
  private readonly project: string;
  private isTitle = false;
  private hasShortSecret = false;

  /** @param project - Its directory, which may have a generated name. */
  constructor(secrets: Iterable<Secret>, project = '') {
    this.project = byteString(project);
    for (const [secret, origin, isCertain] of secrets) {
      if (!this.origins.has(secret)) this.origins.set(secret, origin);
      else if (!isCertain) continue;
      this.hasShortSecret ||= secret.length < MIN_ENCODED_BYTES;
      for (const form of formsOf(secret)) {
        this.index.add(form, origin);
        this.values.set(form, isCertain || this.values.get(form) === true);
      }
    }
  }

  readonly bytes = (text: string): string => this.part(text, false);

  /** @param isCut - Whether the text is the start of a longer one. */
  part(text: string, isCut: boolean): string {
    const limit = isCut ? Math.max(0, text.length - CUT_BYTES) : text.length;
    let [result, end] = ['', 0];
    for (const [from, to, origin] of this.find(text, !MESSAGE_PACK.test(text), isCut)) {
      if (from >= limit) break;
      result += text.slice(end, from) + this.markOf(text.slice(from, to), origin);
      end = to;
    }
    return result + text.slice(end, limit);
  }

  /** For text that is not a byte string. */
  text(text: string, isCut = false): string {
    return fromByteString(this.part(byteString(text), isCut));
  }

  /** A title often has the name of a queue or service, which is also a setting. */
  title(text: string, isCut: boolean): string {
    this.isTitle = true;
    const shown = this.text(text, isCut);
    this.isTitle = false;
    return shown;
  }

  /** Keeps RESP valid, by writing each element again. The reply may be truncated anywhere. */
  reply(reply: string, isCut: boolean): string {
    if (this.find(reply, false, isCut).length === 0)
      return isCut ? reply.slice(0, -CUT_BYTES) : reply;
    const stream = new ReplyStream();
    stream.add(Buffer.from(reply, 'latin1'));
    let [result, text] = ['', ''];
    const visitor = {
      open: ({ size, type }: ReplyElement) => {
        if (size !== undefined) result += `${MARKS[type]}${type === 'map' ? size / 2 : size}\r\n`;
      },
      bytes: (_: ReplyElement, bytes: Uint8Array, start: number, end: number) => {
        text += toLatin1(bytes, start, end);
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
    return result + this.part(text + reply.slice(reply.length - stream.unreadBytes), isCut);
  }

  /** In order, and without overlaps. */
  private find(text: string, hasWords: boolean, isCut = false): Match[] {
    const plain = unescaped(text);
    const escaped = plain === text ? [] : this.findKnown(plain, hasWords, isCut);
    if (escaped.length > 0) {
      const origins = new Int32Array(2 * plain.length);
      unescaped(text, origins);
      for (const match of escaped) {
        match[0] = origins[2 * match[0]] as number;
        match[1] = origins[2 * match[1] - 1] as number;
      }
    }
    const gzipAt = text.indexOf(GZIP);
    const unnamed = [...tokensIn(this.withoutProject(text)), ...secretsInText(text, false)];
    if (gzipAt >= 0) unnamed.push([gzipAt, text.length]);
    const matches = this.findKnown(text, hasWords, isCut).concat(
      escaped,
      this.hasShortSecret ? this.findInBase64(text) : [],
      unnamed.map(([from, to]): Match => [from, to, '']),
    );
    const merged: Match[] = [];
    for (const match of matches.sort((a, b) => a[0] - b[0])) {
      const last = merged.at(-1);
      if (last === undefined || match[0] >= last[1]) merged.push(match);
      else {
        last[1] = Math.max(last[1], match[1]);
        last[2] ||= match[2];
      }
    }
    return merged;
  }

  private findInBase64(text: string): Match[] {
    return [...text.matchAll(BASE64)].flatMap(({ 0: run, index }): Match[] => {
      const decoded = Buffer.from(run, 'base64').toString('latin1');
      const [found] = /^[\s!-~]+$/.test(decoded) ? this.findKnown(decoded, true, false) : [];
      return found ? [[index, index + run.length, found[2]]] : [];
    });
  }

  private findKnown(text: string, hasWords: boolean, isCut: boolean): Match[] {
    const matches = this.index.find(text, hasWords);
    const rest = matches.length === 0 ? text : this.withoutProject(text);
    return matches.filter(([from, to, , isWording]) => {
      const part = text.slice(from, to);
      const isInProject =
        rest !== text && rest[from] === BLANK && IN_PROJECT.test(rest.slice(from, to));
      if (isInProject && this.values.get(part) !== true) return false;
      if (!isWording) return true;
      if (to === text.length ? isCut : /^(\.\.\.|\xe2\x80\xa6)/.test(text.slice(to, to + 3)))
        return true;
      const wording = this.judged.getOrInsertComputed(part, () => this.judge(part));
      return wording === 'secret' || (wording === 'name' && !this.isTitle);
    });
  }

  /** @param part - Words, which other texts may share with a value. */
  private judge(part: string): Wording {
    let wording: Wording = 'harmless';
    const words = piecesOf(part).length;
    for (const [value, isCertain] of this.values) {
      if (value.length < RUN_BYTES) continue;
      if (part.includes(value)) {
        if (isCertain || piecesOf(value).length > MAX_NAME_WORDS || /\d{6}/.test(value))
          return 'secret';
        wording = 'name';
      }
      const isMuch = words > 1 || 2 * part.length > value.length;
      if (isCertain && isMuch && (value.includes(part) || overlaps(part, value))) return 'secret';
    }
    return wording;
  }

  /** Keeps the offsets. */
  private withoutProject(text: string): string {
    const { project } = this;
    return project.length < RUN_BYTES
      ? text
      : text.replaceAll(project, BLANK.repeat(project.length));
  }

  private markOf(hidden: string, origin: string): string {
    let mark = this.marks.get(hidden);
    if (mark === undefined) {
      const name = hidden.startsWith(GZIP) ? 'gzip' : (this.origins.get(hidden) ?? origin);
      // In a malformed `.env` file, a part of a value may pass for a name.
      const isShown = name !== '' && this.find(name, true).length === 0;
      mark = `(${isShown ? name : 'hidden'} #${this.marks.size + 1})`;
      this.marks.set(hidden, mark);
    }
    return mark;
  }
}

/** Whether they share more than a run, which a single word seldom has. */
function overlaps(part: string, value: string): boolean {
  for (let at = 0; at + RUN_BYTES < part.length; at++) {
    const run = part.slice(at, at + RUN_BYTES + 1);
    if (value.includes(run) && piecesOf(run).length > 1) return true;
  }
  return false;
}

const MARKS: Partial<Record<ReplyElement['type'], string>> = {
  ...{ array: '*', set: '~', push: '>', map: '%' },
  ...{ error: '-', integer: ':', double: ',', boolean: '#', null: '_' },
};

function encode(type: ReplyElement['type'], text: string, shown: string): string {
  if (type === 'bulk') return `$${shown.length}\r\n${shown}\r\n`;
  if (type === 'verbatim') return `=${shown.length + 4}\r\ntxt:${shown}\r\n`;
  return `${((shown === text || type === 'error') && MARKS[type]) || '+'}${shown}\r\n`;
}

/** A secret as it is, as `unescaped` leaves it, in Latin-1, in base64, and as a number in MessagePack. */
function formsOf(secret: string): Set<string> {
  const text = fromByteString(secret);
  const inLatin1 = /[\u0100-\uffff]/.test(text) ? secret : text;
  // Each offset has another encoding. The characters at both ends depend on the neighbors. A longer one is a token.
  const isShort = secret.length >= MIN_ENCODED_BYTES && secret.length < 2 * RUN_BYTES;
  const inBase64 = (isShort ? [0, 1, 2] : []).map((offset) =>
    Buffer.from('  '.slice(0, offset) + secret, 'latin1')
      .toString('base64')
      .slice(Math.ceil((offset * 4) / 3), Math.floor(((offset + secret.length) * 4) / 3)),
  );
  const plain = [secret, encodeURIComponent(text), inLatin1, ...inBase64].map((one) =>
    unescaped(one),
  );
  const derived = [...inBase64, ...plain, ...packedForms(secret)];
  return new Set([secret, ...derived.filter(({ length }) => length >= Math.min(secret.length, 3))]);
}

/** An unsigned integer of the smallest size, a signed one of 64 bits, and a double. */
function packedForms(secret: string): string[] {
  if (!/^[1-9]\d{3,18}$/.test(secret)) return [];
  const [integer, double] = [Buffer.alloc(8), Buffer.alloc(8)];
  integer.writeBigUInt64BE(BigInt(secret));
  double.writeDoubleBE(Number(secret));
  const bytes = integer.toString('latin1');
  const sizes = [`\xcd${bytes.slice(6)}`, `\xce${bytes.slice(4)}`, `\xcf${bytes}`];
  const smallest = sizes[Number(Number(secret) >= 2 ** 16) + Number(Number(secret) >= 2 ** 32)];
  return [smallest as string, `\xd3${bytes}`, `\xcb${double.toString('latin1')}`];
}
