/** Formats replies of commands for the debugger. */
import { quoted } from '../../../protocol/split-words.js';

const CR = 13;

/** Formats the complete reply in `bytes` at `start`. */
export function showReply(bytes: Buffer, start: number): string {
  return new ReplyText(bytes, start).next();
}

class ReplyText {
  private readonly bytes: Buffer;
  private at: number;

  constructor(bytes: Buffer, start: number) {
    this.bytes = bytes;
    this.at = start;
  }

  next(): string {
    const mark = String.fromCharCode(this.bytes[this.at] as number);
    const line = this.line();
    switch (mark) {
      case '+':
      case '-':
        return quoted(mark + line);
      case ':':
        return line;
      case '$':
        return this.bulk(Number(line));
      case '*':
      case '>':
        return line === '-1' ? 'NULL' : `[${this.items(Number(line))}]`;
      case '~':
        return `~(${this.items(Number(line))})`;
      case '%':
        return `{${this.pairs(Number(line))}}`;
      default:
        return this.resp3Scalar(mark, line);
    }
  }

  /** Formats the scalar types of RESP3. */
  private resp3Scalar(mark: string, line: string): string {
    if (mark === '_') return '(null)';
    if (mark === '#') return line === 't' ? '#true' : '#false';
    if (mark === ',') return `(double) ${line}`;
    // Like Valkey, show nothing for verbatim strings and attributes.
    if (mark === '=') this.at += Number(line) + 2;
    if (mark === '|') {
      this.pairs(Number(line));
      this.next();
    }
    return '';
  }

  private line(): string {
    const { bytes, at } = this;
    const end = bytes.indexOf(CR, at);
    this.at = end + 2;
    return bytes.toString('latin1', at + 1, end);
  }

  private bulk(length: number): string {
    if (length < 0) return 'NULL';
    const start = this.at;
    this.at = start + length + 2;
    return quoted(this.bytes.toString('latin1', start, start + length));
  }

  private items(count: number): string {
    return Array.from({ length: count }, () => this.next()).join(',');
  }

  private pairs(count: number): string {
    return Array.from({ length: count }, () => `${this.next()} => ${this.next()}`).join(',');
  }
}
