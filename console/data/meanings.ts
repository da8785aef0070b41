/** Guesses what a number stands for. Nothing marks a value as a timestamp, or a sorted set as one of GEOADD. */
import { dateOfId } from './streams.js';

/** Times in milliseconds are below this, and all geohashes above, but for a corner of Antarctica. */
const LEAST_GEOHASH = 1e13;
const GEOHASH_BITS = 52;
/** Unix time in seconds, milliseconds, microseconds or nanoseconds, from 2001 to 2049. */
const TIMESTAMP = /^(1\d|2[0-4])\d{8}(\d{3}){0,3}(\.\d{1,9})?$/;
const MILLISECOND_DIGITS = 13;
/** The score of a delayed job of Bull or BullMQ is its due time in milliseconds times this, plus a counter. */
const DELAYED_JOB_FACTOR = 4096;

export function isGeohash(score: number): boolean {
  return Number.isInteger(score) && score >= LEAST_GEOHASH && score < 2 ** GEOHASH_BITS;
}

/** In UTC; empty unless the value looks like a timestamp. */
export function dateOfValue(value: string): string {
  if (!TIMESTAMP.test(value)) return '';
  return dateOfId(
    value.replace('.', '').padEnd(MILLISECOND_DIGITS, '0').slice(0, MILLISECOND_DIGITS),
  );
}

export function dateOfScore(key: string, score: string): string {
  const dueMs = key.endsWith(':delayed') ? Math.floor(Number(score) / DELAYED_JOB_FACTOR) : 0;
  return dateOfValue(score) || dateOfValue(`${dueMs}`);
}
