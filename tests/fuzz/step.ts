/** A step of a trial. A trial is a list of steps and nothing else, so that it can be repeated. */

/** A request, as byte strings. */
export type Words = readonly string[];

export type Action =
  /** A client sends requests in one read. `texts`: the words of each request. */
  | 'ask'
  /** A client sends bytes that may not be valid requests. `texts`: one list, with the bytes of each read. */
  | 'send'
  /** A client disconnects. */
  | 'leave'
  /** A client stops reading replies, or resumes. `texts`: `no` or `yes`. */
  | 'read'
  /** The clock advances. `texts`: the milliseconds. */
  | 'wait'
  /** A file in the server's folder is written. `texts`: its path and its bytes. */
  | 'write'
  /** The server is stopped, and started again with the files in its folder. */
  | 'restart'
  /** The disk becomes full, or has space again. `texts`: `full` or `free`. */
  | 'disk';

/** Plain data, so that a trial can be shortened by removing steps or parts of texts. */
export interface Step {
  readonly action: Action;
  /** The number of the client, from 0. */
  readonly client: number;
  readonly texts: readonly Words[];
}

/** Makes a step in which a client sends requests in one read. */
export function ask(client: number, ...requests: readonly Words[]): Step {
  return { action: 'ask', client, texts: requests };
}

/** Makes a step in which a client sends bytes, one text for each read. */
export function send(client: number, ...reads: readonly string[]): Step {
  return { action: 'send', client, texts: [reads] };
}

/** Makes a step that does not involve a client. */
export function event(action: Action, ...words: Words): Step {
  return { action, client: 0, texts: [words] };
}

const MAX_SHOWN = 400;

/** A text in double quotes, with the escapes of `valkey-cli`. */
function quoted(text: string): string {
  const shown = text
    .slice(0, MAX_SHOWN)
    .replace(/["\\]/g, '\\$&')
    .replace(/\r/g, '\\r')
    .replace(/\n/g, '\\n')
    .replace(
      /[^\x20-\x7e]/g,
      (letter) => `\\x${letter.charCodeAt(0).toString(16).padStart(2, '0')}`,
    );
  const rest = text.length - MAX_SHOWN;
  return rest > 0 ? `"${shown}" and ${rest} bytes more` : `"${shown}"`;
}

const word = (text: string): string => (/^[\w:.*$-]{1,80}$/.test(text) ? text : quoted(text));

/** Describes a step in one line, or in one line for each request. */
export function shown({ action, client, texts }: Step): string {
  const lines = texts.map((words) => words.map(word).join(' '));
  if (action === 'ask') return lines.map((line) => `client ${client}: ${line}`).join('\n');
  if (action === 'send') return `client ${client} sends the bytes ${lines.join('')}`;
  return action === 'leave' ? `client ${client} leaves` : `${action} ${lines.join(' ')}`;
}
