/**
 * What an error reply is. The other files of this folder have all error replies by name, a file per subject.
 *
 * A refusal is thrown, or passed to `ReplyWriter.error`. It is a plain object made once, so it costs no stack trace.
 * The texts are those of Valkey to the letter: clients match on the first word, some on the whole text.
 */
import { ownText } from '../bytes/byte-views.js';
import { untilZero } from '../bytes/bytes.js';

/** An error reply. */
export class Refusal {
  readonly name = 'Refusal';
  /** The first word, such as ERR. Clients and INFO errorstats distinguish errors by it. */
  readonly code: string;
  /** The whole text, code included. */
  readonly message: string;
  /** Whether the text comes from a script. */
  readonly isFromScript: boolean;
  #bytes: Uint8Array | null = null;

  /** @param line - The whole text, if it comes from a script. */
  constructor(code: string, text: string, line?: string) {
    this.code = code;
    this.message = line ?? (text === '' ? code : `${code} ${text}`);
    this.isFromScript = line !== undefined;
  }

  /** The reply in RESP. Not made in advance: hundreds of refusals are declared at each start. */
  get bytes(): Uint8Array {
    this.#bytes ??= ownText(`-${this.message.replace(/[\r\n]/g, ' ')}\r\n`, 'latin1');
    return this.#bytes;
  }
}

/** The lookbehind keeps the time linear for a long run of line breaks inside the text. */
export const withoutFinalLineBreaks = (text: string): string =>
  text.replace(/(?<![\r\n])[\r\n]+$/, '');

export function refusal(code: string, text: string): Refusal {
  return new Refusal(code, withoutFinalLineBreaks(text));
}

export function isRefusal(thrown: unknown): thrown is Refusal {
  return (thrown as Partial<Refusal> | null | undefined)?.name === 'Refusal';
}

/** An error reply with the text of a script. Its first word is the code, if there are several words. */
export function scriptError(text: string): Refusal {
  const line = withoutFinalLineBreaks(text);
  const space = line.search(/[ \r\n]/);
  const hasCode = space >= 0 && space <= MAX_CODE;
  return new Refusal(hasCode ? line.slice(0, space) : 'ERR', '', line);
}

/** Errors show at most this many characters of an argument. */
const MAX_QUOTED = 1024 * 1024;

/** An argument as errors show it: only up to a zero byte, as Valkey keeps it in a C string. */
export function quoted(given: string): string {
  return untilZero(given.length > MAX_QUOTED ? given.slice(0, MAX_QUOTED) : given);
}

/** The first word of a script's error counts as its code only up to this length. */
const MAX_CODE = 30;

/** Errors show at most this many characters of an unknown subcommand. */
export const MAX_SHOWN = 128;
