/**
 * Faults of Valkey 9.1.2 that this server does not have, as far as random requests meet them.
 * tests/differential/known-faults.system.test.ts shows those that later versions have fixed, and the right behaviour.
 */

import { isReferenceCurrent } from './reference.js';

type Words = readonly string[];

const INT32_MAX = 2 ** 31 - 1;

const after = (words: Words, option: string) => words.filter((_, i) => words[i - 1] === option);

/** Each gets a request in lower case, and tells whether 9.1.2 may answer it wrongly. */
const FIXED: Readonly<Record<string, (words: Words) => boolean>> = {
  'hexadecimal doubles are refused': (words) =>
    /^(z|geo|eval|fcall)/.test(words[0] ?? '') && words.some((word) => /^\(?[+-]?0x/.test(word)),
  'LSET cuts its index to 32 bits': ([name, , index]) =>
    name === 'lset' && Math.abs(Number(index)) > INT32_MAX,
  'a key named `fields` is taken for the option': ([name, key]) =>
    (name === 'hsetex' || name === 'hgetex') && key === 'fields',
  'a negative LIMIT offset counts from the end of a large sorted set': (words) =>
    /^z(rev)?range/.test(words[0] ?? '') && after(words, 'limit').some((word) => Number(word) < 0),
  'a term of 0 × inf makes the whole score of an intersection 0': (words) =>
    /^zinter/.test(words[0] ?? '') &&
    words.includes('weights') &&
    words.slice(words.indexOf('weights')).some((word) => Number(word) === 0 || /inf/.test(word)),
  'the TTL of RESTORE overflows': (words) =>
    /^restore/.test(words[0] ?? '') && Number(words[2]) > 9.2e18 && !words.includes('absttl'),
};

/** Those that 9.2.2 still has. */
const UNFIXED: typeof FIXED = {
  'HSETEX loses a key that is named like a condition': ([name, key]) =>
    name === 'hsetex' && /^f?[nx]x$/.test(key),
  'the count of entries read overflows': (words) =>
    after(words, 'entriesread').some((word) => /^922337203685477580[0-7]$/.test(word)),
};
const FAULTS = isReferenceCurrent() ? UNFIXED : { ...FIXED, ...UNFIXED };

/** Whether the reference may answer a request wrongly, so that it is no use for a comparison. */
export function meetsKnownFault(words: Words): boolean {
  const lower = words.map((word) => word.toLowerCase());
  return Object.values(FAULTS).some((meets) => meets(lower));
}

/** Whether a request can change a stream without 9.1.2 telling WATCH and client-side caching. */
export function changesStreamUnseen([name = '']: Words): boolean {
  return /^(xgroup|xsetid|xreadgroup|xack|xclaim|xautoclaim)$/i.test(name);
}

/** Corrects a reply of 9.1.2 to XINFO, whose lags include trimmed entries. @param length - The reply to XLEN. */
export function withoutTrimmedLag(reply: string, length: string): string {
  const max = Number(length.slice(1));
  return reply.replace(/(?<=\nlag\r\n:)\d+/g, (lag) => (Number(lag) > max ? `${max}` : lag));
}

/** A request that 9.1.2 has propagated, without the LIMIT that it leaves beside an exact threshold. */
export function withoutTrimLimit(words: Words): Words {
  if (!/^x(add|trim)$/i.test(words[0] ?? '')) return words;
  const isLimit = (i: number) => i > 1 && words[i]?.toLowerCase() === 'limit';
  return words.filter((_, i) => !isLimit(i) && !isLimit(i - 1));
}

/**
 * A known fault of Valkey 9.1.2: it does not propagate a new consumer that got no entry. Drops such requests, and a
 * transaction that is then no longer needed. Each request ends with its database, as SELECT may come at another place.
 */
export function withoutConsumers(requests: readonly Words[]): Words[] {
  const kept: Words[] = [];
  let database = '';
  let multiAt = -1;
  for (const words of requests) {
    if (words[0] === 'SELECT') database = words[1];
    else if (words[0] === 'MULTI') multiAt = kept.push(words) - 1;
    else if (words[0] === 'EXEC' && kept.length - multiAt <= 2) kept.splice(multiAt, 1);
    else if (words[1] !== 'CREATECONSUMER') kept.push([...words, database]);
  }
  return kept;
}
