/**
 * Parses the input of a debugging session: arrays of non-empty bulk strings. Like in Valkey, this is not the
 * parser for ordinary requests: it accepts no inline requests, and has other limits.
 */

/** A line with a number. Anything between the number and the end of the line is ignored. */
const HEADER = /^([*$])(\d*)[^\r\n]*\r\n/;
/** A longer line is malformed. */
const MAX_HEADER = 64;
const MAX_WORDS = 1024 * 1024;
const MAX_WORD = 1024 * 1024;

export class RequestReader {
  /** Input that has not been parsed yet, one character per byte. */
  private rest = '';

  add(bytes: Uint8Array): void {
    this.rest += Buffer.from(bytes).toString('latin1');
  }

  /**
   * Returns the words of the next request, one character per byte; null if it is incomplete. After `malformed`, all
   * input so far is dropped.
   */
  next(): readonly string[] | 'malformed' | null {
    const request = this.read();
    if (request === 'malformed') this.rest = '';
    return request;
  }

  private read(): readonly string[] | 'malformed' | null {
    const { rest } = this;
    const count = readHeader(rest, 0, '*', MAX_WORDS);
    if (count === null || count === 'malformed') return count;
    const words: string[] = [];
    let { end } = count;
    for (let i = 0; i < count.value; i++) {
      const length = readHeader(rest, end, '$', MAX_WORD);
      if (length === null || length === 'malformed') return length;
      const stop = length.end + length.value;
      const close = rest.slice(stop, stop + 2);
      if (!'\r\n'.startsWith(close)) return 'malformed';
      if (close.length < 2) return null;
      words.push(rest.slice(length.end, stop));
      end = stop + 2;
    }
    this.rest = rest.slice(end);
    return words;
  }
}

interface Header {
  readonly value: number;
  /** Offset after the line. */
  readonly end: number;
}

function readHeader(
  text: string,
  at: number,
  mark: string,
  most: number,
): Header | 'malformed' | null {
  if (at === text.length) return null;
  if (text[at] !== mark) return 'malformed';
  const line = text.slice(at, at + MAX_HEADER);
  const found = HEADER.exec(line);
  if (found === null) return line.length === MAX_HEADER ? 'malformed' : null;
  const value = Number(found[2]);
  if (value < 1 || value > most) return 'malformed';
  return { value, end: at + found[0].length };
}
