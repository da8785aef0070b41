/** Numbers and replies as the pages show them. */
import { Push, ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { bytesOfText, quoted, stringOfBytes, textOf } from './text.js';

/** The first `Intl` object loads locale data, which would delay the startup of `valkey-ts exec`. */
function lazyFormat(options: Intl.NumberFormatOptions): (value: number) => string {
  let format: Intl.NumberFormat | undefined;
  return (value) => {
    format ??= new Intl.NumberFormat('en', options);
    return format.format(value);
  };
}

const whole = lazyFormat({ maximumFractionDigits: 0 });
const threeDigits = lazyFormat({ maximumSignificantDigits: 3 });

/** The placeholder for a number that is not known. */
export const NONE = '–';

export const count = (value: number) => (Number.isFinite(value) ? whole(value) : NONE);

export function counted(value: number, unit: string): string {
  return `${count(value)} ${value === 1 ? unit : `${unit.replace(/([^e])y$/, '$1ie')}s`}`;
}

function scaled(value: number, base: number, units: readonly string[]): string {
  if (!Number.isFinite(value)) return NONE;
  let step = 0;
  while (Math.abs(value) >= 999.5 * base ** step && step < units.length - 1) step++;
  return `${threeDigits(Math.round((value / base ** step) * 100) / 100)}${units[step]}`;
}

export const short = (value: number) => scaled(value, 1000, ['', 'k', 'M', 'G']);
export const size = (bytes: number) =>
  scaled(Math.round(bytes), 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB']);
export const micros = (usec: number) => scaled(usec, 1000, [' µs', ' ms', ' s']);
export const percent = (share: number) => scaled(Math.round(share * 1000) / 10, 1, [' %']);

export const timeOfDay = (ms: number) => new Date(ms).toLocaleTimeString('en-GB');

const MAX_ROUNDED_LABEL = 12;

/** The labels of an axis. If `format` makes two of them equal, or one very long, all are plain numbers. */
export function axisLabels(ticks: readonly number[], format: (value: number) => string): string[] {
  const differ = (labels: string[]) => new Set(labels).size === labels.length;
  const rounded = ticks.map(format);
  if (differ(rounded) && rounded.every(({ length }) => length <= MAX_ROUNDED_LABEL)) return rounded;
  // 15 digits hide the error of adding up the steps.
  const plain = ticks.map((tick) => `${Number(tick.toPrecision(15))}`);
  return differ(plain) ? plain : ticks.map((tick, i) => (tick === ticks[i - 1] ? '' : `${tick}`));
}

const UNITS = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000 };

/** As in `1 h 30 min 2.5 s`. @param maxParts - Smaller units are dropped. */
export function exactDuration(ms: number, maxParts = 4): string {
  if (ms < UNITS.s) return `${Number(ms.toFixed(3))} ms`;
  let rest = Math.round(ms);
  const parts = Object.entries(UNITS).flatMap(([unit, unitMs]) => {
    const amount = unit === 's' ? rest / unitMs : Math.floor(rest / unitMs);
    rest %= unitMs;
    return ms < unitMs ? [] : [[amount, unit] as const];
  });
  const isCut = maxParts < 4 && parts.length > 1;
  const shown = parts.slice(0, maxParts).map(([n, unit]) => [isCut ? Math.floor(n) : n, unit]);
  return shown.flatMap((part) => (part[0] === 0 ? [] : part)).join(' ');
}

/** In the largest unit of which there are at least two. */
export function duration(ms: number): string {
  const [unit, unitMs] = Object.entries(UNITS).find(
    ([name, one]) => ms >= (name === 's' ? one : 2 * one),
  ) ?? [ms === 0 ? 's' : 'ms', 1];
  return `${count(ms / unitMs)} ${unit}`;
}

/** How much of each string and each aggregate of a reply is shown. */
export class Limits {
  bytes = 16 * 1024;
  elements = 1000;
  /** Whether they have applied. */
  isCut = false;
}

/** A reply in the layout of valkey-cli. What is very long is cut, and says so. */
export function replyText(reply: ReplyValue | Push, limits = new Limits()): string {
  if (reply instanceof Push) return replyText(reply.values, limits);
  if (reply instanceof ReplyError) return `(error) ${textOf(bytesOfText(reply.message))}`;
  if (reply === null) return '(nil)';
  if (typeof reply === 'string') return textOf(bytesOfText(reply.replaceAll('\r\n', '\n')), true);
  if (typeof reply === 'boolean') return `(${reply})`;
  if (typeof reply !== 'object') {
    return `(${typeof reply === 'bigint' || Number.isInteger(reply) ? 'integer' : 'double'}) ${reply}`;
  }
  if (!ArrayBuffer.isView(reply)) return aggregateText(reply, limits);
  const rest = reply.length - limits.bytes;
  limits.isCut ||= rest > 0;
  const text = quoted(stringOfBytes(reply.subarray(0, limits.bytes)));
  return rest > 0 ? `${text} … and ${size(rest)} more` : text;
}

function aggregateText(
  reply: ReplyValue[] | Set<ReplyValue> | Map<ReplyValue, ReplyValue>,
  limits: Limits,
) {
  const isMap = 'get' in reply;
  const elements = [...reply];
  if (elements.length === 0) return '(empty)';
  const shown = elements.slice(0, limits.elements);
  const lines = shown.map((element, i) => {
    const number = `${i + 1}`.padStart(`${shown.length}`.length) + (isMap ? '# ' : ') ');
    const text = isMap ? pairText(element as ReplyValue[], limits) : replyText(element, limits);
    return number + text.replaceAll('\n', `\n${' '.repeat(number.length)}`);
  });
  const rest = elements.length - shown.length;
  limits.isCut ||= rest > 0;
  return [...lines, ...(rest > 0 ? [`… and ${count(rest)} more`] : [])].join('\n');
}

function pairText([name = null, value = null]: ReplyValue[], limits: Limits): string {
  const text = replyText(value, limits);
  return `${replyText(name, limits)} =>${text.includes('\n') ? '\n' : ' '}${text}`;
}
