/** The expiry that a command sets, and whether its number looks as if it had the other unit. */
import { exactDuration } from './format.js';

/** The options of SET and its relatives. */
const OPTIONS = /^(ex|px|exat|pxat)$/i;
const WITH_OPTIONS = /^(set|getex|msetex|hsetex|hgetex)$/i;
/** Their second argument is the time. */
const WITH_ARGUMENT = /^h?p?(setex|expire|expireat)$/i;
const [HOUR, DAY] = [3600, 86_400];
/** Seconds since 1970 stay below this for ages, and ms since 1973 are above it. */
const MAX_UNIX_SECONDS = 1e11;

export interface Expiry {
  /** From the time of the command. */
  readonly ms: number;
  /** The number as it was sent. */
  readonly amount: number;
  readonly isInMs: boolean;
  readonly isDate: boolean;
}

export function expiryOf(words: readonly string[], nowMs: number): Expiry | null {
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
  return { ms: amount * (isInMs ? 1 : 1000) - (isDate ? nowMs : 0), amount, isInMs, isDate };
}

export function expiryText({ ms }: Expiry): string {
  return ms > 0 ? `expires in ${exactDuration(ms, 2)}` : 'expires immediately';
}

/** People choose round times: 60000 is a minute in ms, and 3600 an hour in seconds. */
export function hasOtherUnit({ amount, isDate, isInMs }: Expiry): boolean {
  if (amount <= 0) return false;
  if (isDate) return isInMs === amount < MAX_UNIX_SECONDS;
  if (isInMs) return amount % 1000 !== 0 && amount % 60 === 0;
  const isRound = amount <= DAY ? amount % HOUR === 0 : amount % DAY === 0 && amount < 1000 * DAY;
  return amount % 1000 === 0 && !isRound;
}
