/** Looks through a timeline for the traces of ordinary bugs: a wrong key, database, type or unit, or a missing `await`. */
import { type Expiry, expiryOf, expiryText, hasOtherUnit } from '../../data/expiries.js';
import { exactDuration } from '../../data/format.js';
import type { ReportEvent } from '../../data/setup.js';
import { LIKENESS, sharedEnds } from '../../data/similar-keys.js';
import { CHANNELS, type Key, type KeyHistory, type Use } from './key-history.js';

const MAX_CLUES = 3;
/** Only the latest keys are examined: they are nearest to the failure. */
const MAX_KEYS = 200;
const WEIGHT = { weak: 1, likely: 2, strong: 3 } as const;

/** Text, a command, or a key with the one that it should be compared with. */
export type Phrase = string | Use | { readonly name: string; readonly other: string };

export interface Clue {
  /** Such as `wrong key?`. */
  readonly label: string;
  readonly phrases: readonly Phrase[];
  /** What the clue leads to. */
  readonly use: Use;
  readonly weight: number;
  /** Clues with the same topic tell the same story, as do all keys of a misnamed queue. */
  readonly topic?: string;
}

/** The most likely first. A weak clue is given only if there is no strong one. */
export function cluesOf(history: KeyHistory, endMs: number): Clue[] {
  const keys = [...new Set(history.uses.toReversed().map(({ key }) => key))].slice(0, MAX_KEYS);
  const lastRead = history.uses.findLast(({ caller, kind }) => !caller && /hit|miss/.test(kind));
  const clues = keys
    .flatMap(
      (key) =>
        ofType(key) ??
        ofValue(key) ??
        ofMiss(key, history, lastRead) ??
        ofExpiry(key, lastRead) ??
        ofStaleRead(key, lastRead) ??
        ofSchedule(key, endMs) ??
        [],
    )
    .sort(
      (a, b) =>
        b.weight - a.weight ||
        Number(!b.use.caller) - Number(!a.use.caller) ||
        b.use.position - a.use.position,
    );
  const topics = clues.map(
    ({ label, topic, use }) => topic ?? `${label} ${use.key.name.replace(/\d+/g, '')}`,
  );
  const least = clues[0]?.weight === WEIGHT.strong ? WEIGHT.likely : WEIGHT.weak;
  return clues
    .filter(({ weight }, i) => weight >= least && topics.indexOf(topics[i] as string) === i)
    .slice(0, MAX_CLUES);
}

const wordsOf = ({ event }: Use): readonly string[] =>
  event.kind === 'command' ? event.words : [];
const replyOf = (event: ReportEvent): string => (event.kind === 'command' ? event.reply : '');
const clientOf = ({ caller, event }: Use) => ((caller ?? event) as { client?: string }).client;
const expirySetBy = (use: Use): Expiry | null =>
  use.kind === 'write' ? expiryOf(wordsOf(use), use.event.atMs) : null;
const writesBefore = ({ key, position }: Use): Use[] =>
  key.uses.filter((one) => one.kind === 'write' && one.position < position);
const writeAfter = ({ key, position }: Use) =>
  key.uses.find((one) => one.kind === 'write' && one.position > position);

function ofType({ uses }: Key): Clue | undefined {
  const use = uses.find(({ event }) => replyOf(event).startsWith('-WRONGTYPE'));
  const write = use && writesBefore(use).findLast((one) => !/expire/i.test(wordsOf(one)[0] ?? ''));
  if (!use || !write) return undefined;
  return {
    label: 'wrong type?',
    phrases: [use, ' failed on what ', write, ' had written.'],
    use,
    weight: WEIGHT.strong,
  };
}

/** About the last read of a key, if that has found nothing. */
function ofMiss(key: Key, history: KeyHistory, lastRead: Use | undefined): Clue | undefined {
  const use = key.uses.findLast(({ kind }) => kind === 'hit' || kind === 'miss');
  if (use?.kind !== 'miss') return undefined;
  const similar = history.similarTo(key);
  if (similar !== null) {
    const isClose = similar.likeness === LIKENESS.close;
    // The scripts of a library try many keys that are related, and optional.
    if (use.caller && (!isClose || similar.key.name.startsWith(key.name))) return undefined;
    const isNear =
      isClose || use === lastRead || !use.event.keys.includes(key.name) || isBlocking(use);
    return ofOtherKey(
      use,
      similar.key,
      isClose ? WEIGHT.strong : isNear ? WEIGHT.likely : WEIGHT.weak,
    );
  }
  if (use.caller) return undefined;
  const found = [use, key.db === CHANNELS ? ' reached nobody' : ' found nothing'];
  const [writes, later] = [writesBefore(use), writeAfter(use)];
  const expiry = key.uses.findLast((one) => one.kind === 'expiry' && one.position < use.position);
  const [write, timed] = [writes.at(-1), writes.findLast(expirySetBy)];
  const given = timed && expirySetBy(timed);
  if (timed && given && (given.ms <= 0 || (expiry && expiry.position > (write?.position ?? 0)))) {
    const end =
      given.ms <= 0
        ? ['. ', timed, ' had deleted it immediately.']
        : [`. It had expired ${exactDuration(given.ms, 2)} after `, timed, '.'];
    const isOdd = hasOtherUnit(given) || (given.isInMs && given.amount < 100);
    return {
      label: isOdd ? 'wrong unit?' : 'expired',
      phrases: [...found, ...end, ...(isOdd ? [unitText(given)] : [])],
      use,
      weight: isOdd ? WEIGHT.strong : WEIGHT.likely,
    };
  }
  if (later) {
    // A client that fills its cache after a miss looks the same.
    const weight =
      use === lastRead || clientOf(later) !== clientOf(use) ? WEIGHT.likely : WEIGHT.weak;
    return isBlocking(use)
      ? undefined
      : {
          label: 'missing await?',
          phrases: [...found, '. ', later, ' came after it.'],
          use,
          weight,
        };
  }
  if (use !== lastRead || (isBlocking(use) && key.hasExisted)) return undefined;
  if (write)
    return {
      label: 'miss',
      phrases: [...found, '. The last write was ', write, '.'],
      use,
      weight: WEIGHT.likely,
    };
  if (key.hasExisted)
    return { label: 'miss', phrases: [...found, ' in this key.'], use, weight: WEIGHT.weak };
  const never =
    key.db === CHANNELS
      ? '. No SUBSCRIBE had come.'
      : '. No command in the timeline wrote this key.';
  return { label: 'missing await?', phrases: [...found, never], use, weight: WEIGHT.weak };
}

const isBlocking = ({ event }: Use): boolean =>
  event.kind === 'command' && (event.isWaiting === true || event.waitedMs !== undefined);

function ofOtherKey(use: Use, other: Key, weight: number): Clue {
  const { db, name } = use.key;
  const command = (wordsOf(use)[0] ?? '').toUpperCase();
  const asked = [`${command} `, { name, other: other.name }];
  const write = other.uses.find(({ kind }) => kind === 'write');
  if (db !== other.db) {
    const phrases = [
      ...asked,
      ` found nothing in database ${db}. The key ${write ? 'was written' : 'is'} in database ${other.db}.`,
    ];
    return { label: 'wrong database?', phrases, use, weight, topic: `${db} ${other.db}` };
  }
  const { end, start } = sharedEnds(use.key.parts, other.parts);
  const topic = [use.key, other]
    .map(({ parts }) => parts.slice(start, parts.length - end).join())
    .sort()
    .join(' ')
    .replace(/\d+/g, '');
  const meant = { name: other.name, other: name };
  if (db === CHANNELS)
    return {
      label: 'wrong channel?',
      phrases: [...asked, ' reached nobody. A client subscribed to ', meant, '.'],
      use,
      weight,
      topic,
    };
  const how = write
    ? [`${(wordsOf(write)[0] ?? '').toUpperCase()} wrote `, meant, '.']
    : ['The data has ', meant, '.'];
  return {
    label: isBlocking(use) || /POP|^XREAD/.test(command) ? 'wrong queue?' : 'wrong key?',
    phrases: [...asked, ' found nothing. ', ...how],
    use,
    weight,
    topic,
  };
}

function unitText({ isInMs }: Expiry): string {
  const [sent, meant] = isInMs ? ['milliseconds', 'seconds'] : ['seconds', 'milliseconds'];
  return ` The command takes ${sent}, not ${meant}.`;
}

/** An expiry that would fit better in the other unit, or that a later SET has removed. */
function ofExpiry({ uses }: Key, lastRead: Use | undefined): Clue | undefined {
  const use = uses.findLast(expirySetBy);
  const expiry = use && expirySetBy(use);
  if (!use || !expiry) return undefined;
  // The test has waited about as many ms as the key has seconds, and then read it.
  const waits =
    lastRead?.key === use.key ? (lastRead.event.atMs - use.event.atMs) / expiry.amount : 0;
  const isOdd = hasOtherUnit(expiry);
  if (isOdd || (!expiry.isInMs && waits >= 1 && waits <= 3)) {
    const weight = !isOdd
      ? WEIGHT.weak
      : expiry.isDate || !expiry.isInMs
        ? WEIGHT.strong
        : WEIGHT.likely;
    return {
      label: 'wrong unit?',
      phrases: [use, ` ${expiryText(expiry)}.`, unitText(expiry)],
      use,
      weight,
    };
  }
  const next = uses.find(
    ({ kind, position }) => position > use.position && /write|expiry/.test(kind),
  );
  const [name = '', , , ...options] = next ? wordsOf(next) : [];
  if (!next || !/^set$/i.test(name) || options.some((one) => /^(keepttl|nx)$/i.test(one)))
    return undefined;
  return {
    label: 'lost expiry?',
    phrases: [next, ' removed the expiry of ', use, '.'],
    use: next,
    weight: WEIGHT.likely,
  };
}

/** The test's last read has found an older value. */
function ofStaleRead(key: Key, use: Use | undefined): Clue | undefined {
  const later = use?.key === key && writeAfter(use);
  if (!later || /^(del|unlink)$/i.test(wordsOf(later)[0] ?? '')) return undefined;
  return {
    label: 'missing await?',
    phrases: [use, ' was the last read. ', later, ' came after it.'],
    use,
    weight: WEIGHT.likely,
  };
}

/** What JavaScript makes of a promise or an object where a string is needed. */
function ofValue({ uses }: Key): Clue | undefined {
  const use = uses.findLast((one) => wordsOf(one).some((word) => word.includes('[object ')));
  if (use === undefined) return undefined;
  const isPromise = wordsOf(use).some((word) => word.includes('[object Promise]'));
  const phrases = [use, ` has ${isPromise ? 'a promise' : 'an object'} where a string belongs.`];
  return {
    label: isPromise ? 'missing await?' : 'wrong type?',
    phrases,
    use,
    weight: WEIGHT.strong,
  };
}

/** Queues keep a delayed job in a sorted set, with the time at which it is due as its score. */
function ofSchedule({ uses }: Key, endMs: number): Clue | undefined {
  const use = uses.findLast((one) => /^zadd$/i.test(wordsOf(one)[0] ?? ''));
  const score =
    use &&
    wordsOf(use)
      .slice(2)
      .find((word) => /^(\d{10}|\d{13})(\.\d+)?$/.test(word));
  if (!use || !score) return undefined;
  const dueMs = Number(score) * (/^\d{13}/.test(score) ? 1 : 1000);
  if (dueMs <= endMs) return undefined;
  const due = ` is due after ${exactDuration(dueMs - use.event.atMs, 2)}, and the test ended before that.`;
  return { label: 'wrong delay?', phrases: [use, due], use, weight: WEIGHT.weak };
}
