/** The expiry that a command sets. */
import { exactDuration } from './format.js';

/** The options of SET and its relatives. */
const OPTIONS = /^(ex|px|exat|pxat)$/i;
const WITH_OPTIONS = /^(set|getex|msetex|hsetex|hgetex)$/i;
/** Their second argument is the time. */
const WITH_ARGUMENT = /^h?p?(setex|expire|expireat)$/i;

/** In ms from the time of the command; null if it sets none. */
export function expiryOf(words: readonly string[], nowMs: number): number | null {
  const [name = ''] = words;
  const first = /^set$/i.test(name) ? 3 : 2;
  const at = WITH_OPTIONS.test(name)
    ? words.findIndex((word, i) => i >= first && OPTIONS.test(word))
    : WITH_ARGUMENT.test(name)
      ? 1
      : -1;
  if (at < 0 || !/^-?\d{1,18}$/.test(words[at + 1] ?? '')) return null;
  const kind = at === 1 ? name : (words[at] as string);
  const [amount, isInMs, isDate] = [Number(words[at + 1]), /^h?p/i.test(kind), /at$/i.test(kind)];
  return amount * (isInMs ? 1 : 1000) - (isDate ? nowMs : 0);
}

export function expiryText(ms: number): string {
  return ms > 0 ? `expires in ${exactDuration(ms, 2)}` : 'expires immediately';
}
