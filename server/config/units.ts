/** Explains numbers that were written with a unit or separator that their setting does not know. */

const NUMBER_WITH_MORE = /^[+-]?\d+[^\d\s]\S*$/;

/** The advice for a parameter that refused its words with `reason`; undefined if no number is the cause. */
export function unitAdvice(reason: string, words: readonly string[]): string | undefined {
  const isSplit = words.length === 2 && /^\d+ ([a-z]{1,7}|%)$/i.test(words.join(' '));
  if (isSplit && reason === 'wrong number of arguments') {
    return 'a unit must follow its number without a space, and only sizes have units';
  }
  const word = words.find((one) => NUMBER_WITH_MORE.test(one));
  if (word === undefined) return undefined;
  if (/memory|buffer limit/.test(reason)) {
    return 'a size is a whole number of bytes, or of one of the units k, kb, m, mb, g and gb';
  }
  return /integer|save param|port/.test(reason) ? takesNoUnit(word) : undefined;
}

function takesNoUnit(word: string): string {
  return `'${word}' has a unit or separator, but this setting takes a plain whole number`;
}

/** The positions of numbers among the words after `sentinel`, by option. */
const SENTINEL_NUMBERS: ReadonlyMap<string, readonly number[]> = new Map([
  ['announce-port', [1]],
  ['down-after-milliseconds', [2]],
  ['failover-timeout', [2]],
  ['known-replica', [3]],
  ['known-sentinel', [3]],
  ['known-slave', [3]],
  ['master-reboot-down-after-period', [2]],
  ['monitor', [3, 4]],
  ['parallel-syncs', [2]],
  ['primary-reboot-down-after-period', [2]],
]);

/** A Sentinel reads numbers as `atoi` does, so `30s` is 30 milliseconds. Undefined if all are plain. */
export function sentinelUnitAdvice(words: readonly string[]): string | undefined {
  const numbers = SENTINEL_NUMBERS.get(words[0]?.toLowerCase() ?? '')?.map(
    (at) => words[at] ?? '0',
  );
  const word = numbers?.find((one) => !/^[+-]?\d+$/.test(one));
  if (word === undefined) return undefined;
  return `${takesNoUnit(word)}: it is read as ${Number.parseInt(word, 10) || 0}`;
}
