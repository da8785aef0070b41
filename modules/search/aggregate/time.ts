/** Times in UTC as text: C's strftime and strptime in the C locale. */

const DAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const MONTHS =
  'January February March April May June July August September October November December'.split(
    ' ',
  );
const DAY_MS = 86_400_000;

export const ISO_FORMAT = '%FT%TZ';

/** Conversions that stand for several others. */
const COMPOSITES: Readonly<Record<string, string>> = {
  c: '%a %b %e %H:%M:%S %Y',
  D: '%m/%d/%y',
  F: '%Y-%m-%d',
  h: '%b',
  n: '\n',
  r: '%I:%M:%S %p',
  R: '%H:%M',
  t: '\t',
  T: '%H:%M:%S',
  x: '%m/%d/%y',
  X: '%H:%M:%S',
};

function expanded(format: string): string {
  return format.replace(/%(.)/gs, (whole, letter: string) => COMPOSITES[letter] ?? whole);
}

/** The day of the year, from 0. */
export function dayOfYear(date: Date): number {
  return Math.round((date.getTime() - new Date(date).setUTCMonth(0, 1)) / DAY_MS);
}

const padded = (number: number, width = 2, pad = '0') => String(number).padStart(width, pad);
const fromMonday = (date: Date) => (date.getUTCDay() + 6) % 7;
/** An ISO week belongs to the year of its Thursday. */
const thursday = (date: Date) => new Date(date.getTime() + (3 - fromMonday(date)) * DAY_MS);

const WRITERS: Readonly<Record<string, (date: Date) => string | number | undefined>> = {
  a: (date) => DAYS[date.getUTCDay()]?.slice(0, 3),
  A: (date) => DAYS[date.getUTCDay()],
  b: (date) => MONTHS[date.getUTCMonth()]?.slice(0, 3),
  B: (date) => MONTHS[date.getUTCMonth()],
  C: (date) => padded(Math.floor(date.getUTCFullYear() / 100)),
  d: (date) => padded(date.getUTCDate()),
  e: (date) => padded(date.getUTCDate(), 2, ' '),
  G: (date) => thursday(date).getUTCFullYear(),
  H: (date) => padded(date.getUTCHours()),
  I: (date) => padded(date.getUTCHours() % 12 || 12),
  j: (date) => padded(dayOfYear(date) + 1, 3),
  m: (date) => padded(date.getUTCMonth() + 1),
  M: (date) => padded(date.getUTCMinutes()),
  p: (date) => (date.getUTCHours() < 12 ? 'AM' : 'PM'),
  s: (date) => date.getTime() / 1000,
  S: (date) => padded(date.getUTCSeconds()),
  u: (date) => fromMonday(date) + 1,
  U: (date) => padded(Math.floor((dayOfYear(date) + 7 - date.getUTCDay()) / 7)),
  V: (date) => padded(Math.floor(dayOfYear(thursday(date)) / 7) + 1),
  w: (date) => date.getUTCDay(),
  W: (date) => padded(Math.floor((dayOfYear(date) + 7 - fromMonday(date)) / 7)),
  y: (date) => padded(date.getUTCFullYear() % 100),
  Y: (date) => date.getUTCFullYear(),
  z: () => '+0000',
  Z: () => 'GMT',
  '%': () => '%',
};

/** An unknown conversion stays as it is. */
export function formatTime(date: Date, format: string): string {
  return expanded(format).replace(/%(.)/gs, (whole, letter: string) =>
    String(WRITERS[letter]?.(date) ?? whole),
  );
}

/** The numbers that can be read: the most digits, and the range. */
const NUMBERS: Readonly<Record<string, readonly [digits: number, min: number, max: number]>> = {
  d: [2, 1, 31],
  e: [2, 1, 31],
  H: [2, 0, 23],
  I: [2, 1, 12],
  j: [3, 1, 366],
  m: [2, 1, 12],
  M: [2, 0, 59],
  s: [12, 0, Infinity],
  S: [2, 0, 61],
  y: [2, 0, 99],
  Y: [4, 0, 9999],
};
const NAMES: Readonly<Record<string, readonly string[]>> = {
  a: DAYS,
  A: DAYS,
  b: MONTHS,
  B: MONTHS,
  p: ['AM', 'PM'],
};

/** The value of a conversion at the start of a text, and its length; null if there is none. */
function readPart(text: string, letter: string): [value: number, length: number] | null {
  const [digits, min = 0, max = 0] = NUMBERS[letter] ?? [];
  if (digits !== undefined) {
    const found = /^\d+/.exec(text.slice(0, digits))?.[0];
    return Number(found) >= min && Number(found) <= max
      ? [Number(found), found?.length ?? 0]
      : null;
  }
  if (letter === 'z') {
    const [found, sign, hours = 0, minutes = 0] = /^(?:Z|([+-])(\d\d):?(\d\d)?)/.exec(text) ?? [];
    const offset = (Number(hours) * 60 + Number(minutes)) * (sign === '-' ? -1 : 1);
    return found === undefined ? null : [offset, found.length];
  }
  for (const [i, name] of (NAMES[letter] ?? []).entries()) {
    const isThere = (one: string) => text.slice(0, one.length).toLowerCase() === one.toLowerCase();
    const found = [name, name.slice(0, 3)].find(isThere);
    if (found !== undefined) return [i + 1, found.length];
  }
  return letter === '%' && text.startsWith('%') ? [0, 1] : null;
}

/** Seconds since 1970; undefined if the text does not begin as the format says. */
export function parseTime(text: string, format: string): number | undefined {
  const parts: Record<string, number | undefined> = {};
  let rest = text;
  for (const [token, letter] of expanded(format).matchAll(/%(.)|./gs)) {
    if (letter !== undefined || token.trim() === '') rest = rest.trimStart();
    if (letter !== undefined) {
      const part = readPart(rest, letter);
      if (part === null) return undefined;
      parts[letter] = part[0];
      rest = rest.slice(part[1]);
    } else if (rest.startsWith(token)) rest = rest.slice(1);
    else if (token.trim() !== '') return undefined;
  }
  const { b, B, d, e, H, I = 0, j, m, M = 0, p, s, S = 0, y, Y, z = 0 } = parts;
  const date = new Date(0);
  const year = Y ?? (y === undefined ? 1900 : y + (y < 69 ? 2000 : 1900));
  date.setUTCFullYear(year, (m ?? b ?? B ?? 1) - 1, d ?? e ?? j ?? 1);
  return s ?? date.setUTCHours(H ?? (I % 12) + (p === 2 ? 12 : 0), M - z, S) / 1000;
}
