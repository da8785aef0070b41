/** Finds any number of known values in a byte string, in one pass. */
import { oddBytesBefore } from './wording.js';

/** A value of this length is found by each of its runs of this length, so nothing needs to understand its format. */
export const RUN_BYTES = 12;
/** A shorter value matches only as a whole word. */
const MIN_EMBEDDED_BYTES = 6;

const FILTER_BITS = 18;
const FACTOR = 0x01000193;
/** What the byte that leaves a run has been multiplied by. */
const LEAVING = Array.from({ length: RUN_BYTES }).reduce<number>((n) => Math.imul(n, FACTOR), 1);

/** `isWording`: all of its runs read as words, numbers or a path, in each value that has them. */
export type Match = [start: number, end: number, origin: string, isWording?: boolean];

export class ValueIndex {
  /** The runs and the shorter values. */
  private readonly origins = new Map<string, string>();
  private readonly oddRuns = new Set<string>();
  /** Whether a run may have this rolling hash. */
  private readonly hasHash = new Uint8Array(1 << FILTER_BITS);
  /** By their first two bytes, the lengths of the shorter values as a set of bits. */
  private readonly lengths = new Uint16Array(1 << 16);

  /** The first origin of a run counts. A single byte is ignored. */
  add(value: string, origin: string): void {
    const { hasHash, lengths, origins } = this;
    if (value.length < RUN_BYTES) {
      if (value.length < 2 || value.trim() === '' || origins.has(value)) return;
      origins.set(value, origin);
      const pair = (value.charCodeAt(0) << 8) | value.charCodeAt(1);
      lengths[pair] = (lengths[pair] as number) | (1 << value.length);
    }
    const [bytes, oddBytes] = [Buffer.from(value, 'latin1'), oddBytesBefore(value)];
    for (let [end, hash] = [1, 0]; end <= value.length; end++) {
      hash = roll(hash, bytes, end);
      const run = end < RUN_BYTES ? '' : value.slice(end - RUN_BYTES, end);
      // Indentation is in any text.
      if (/^[ \t\r\n]*$/.test(run)) continue;
      if (oddBytes[end] !== oddBytes[end - RUN_BYTES]) this.oddRuns.add(run);
      if (origins.has(run)) continue;
      origins.set(run, origin);
      hasHash[slotOf(hash)] = 1;
    }
  }

  /** @param hasWords - False for a binary format, where any byte may stand beside a value. */
  find(text: string, hasWords: boolean): Match[] {
    const { hasHash, lengths, origins } = this;
    const matches: Match[] = [];
    const bytes = Buffer.from(text, 'latin1');
    let hash = 0;
    let pair = 0;
    let run: Match | undefined;
    for (let end = 1; end <= bytes.length; end++) {
      hash = roll(hash, bytes, end);
      if (hasHash[slotOf(hash)] === 1 && end >= RUN_BYTES) {
        const found = text.slice(end - RUN_BYTES, end);
        const origin = origins.get(found);
        if (origin !== undefined && run?.[1] === end - 1) run[1] = end;
        else if (origin !== undefined) {
          run = [end - RUN_BYTES, end, origin, true];
          matches.push(run);
        }
        if (run !== undefined && this.oddRuns.has(found)) run[3] = false;
      }
      pair = ((pair << 8) | (bytes[end - 1] as number)) & 0xffff;
      const wanted = lengths[pair] as number;
      for (let length = 2; wanted >> length !== 0 && end > 1; length++) {
        const start = end - 2;
        if ((wanted & (1 << length)) === 0 || start + length > text.length) continue;
        const origin = origins.get(text.slice(start, start + length));
        if (origin === undefined) continue;
        const neighbors = text.charAt(start - 1) + text.charAt(start + length);
        if (length >= MIN_EMBEDDED_BYTES || !hasWords || !/[\da-z]/i.test(neighbors))
          matches.push([start, start + length, origin]);
      }
    }
    return matches;
  }
}

/** The hash of the run before `end`, from that of the run before `end - 1`. */
function roll(hash: number, bytes: Uint8Array, end: number): number {
  const leaving = end > RUN_BYTES ? Math.imul(bytes[end - RUN_BYTES - 1] as number, LEAVING) : 0;
  return (Math.imul(hash, FACTOR) + (bytes[end - 1] as number) - leaving) | 0;
}

const slotOf = (hash: number): number => Math.imul(hash, 0x9e3779b1) >>> (32 - FILTER_BITS);
