/** Checks that bytes are exactly one reply. It is stricter than a client's decoder, and builds no values. */
import type { RespVersion } from '../../protocol/reply-values.js';

const TEXT = /^[^\r\n]*$/;
const INTEGER = /^-?\d+$/;
const COUNT = /^\d+$/;
const COUNT_OR_NIL = /^(\d+|-1)$/;

/** For each type mark, the pattern of the rest of its line. A push message is no reply. */
const RESP2: Readonly<Record<string, RegExp>> = {
  '+': TEXT,
  '-': TEXT,
  ':': INTEGER,
  $: COUNT_OR_NIL,
  '*': COUNT_OR_NIL,
};
const RESP3: typeof RESP2 = {
  ...RESP2,
  _: /^$/,
  '#': /^[tf]$/,
  ',': /^[-+.\w]+$/,
  '(': INTEGER,
  '=': COUNT,
  '%': COUNT,
  '~': COUNT,
  '|': COUNT,
};

/** Returns what `bytes` are in place of one reply; null if they are one. */
export function faultOfReply(bytes: Buffer, resp: RespVersion): string | null {
  const lines = resp === 3 ? RESP3 : RESP2;
  const invalid = `a reply that is not valid in RESP${resp}`;
  let at = 0;
  for (let missing = 1; missing > 0; missing--) {
    if (at === bytes.length) return 'fewer elements than its array or map announces';
    const end = bytes.indexOf('\r\n', at, 'latin1');
    const mark = String.fromCharCode(bytes[at] as number);
    const line = bytes.toString('latin1', at + 1, end);
    if (end < 0 || !lines[mark]?.test(line)) return invalid;
    at = end + 2;
    if (line === '-1') continue;
    if (mark === '*' || mark === '~') missing += Number(line);
    else if (mark === '%') missing += 2 * Number(line);
    else if (mark === '|') missing += 2 * Number(line) + 1;
    else if (mark === '$' || mark === '=') {
      at += Number(line) + 2;
      if (bytes[at - 2] !== 13 || bytes[at - 1] !== 10) return invalid;
    }
  }
  return at === bytes.length ? null : 'more than one reply';
}
