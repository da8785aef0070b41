/** What the timeline did to each key, and which written key a read that found nothing may have meant. */
import { isEmptyReply, runsScript } from '../../data/replies.js';
import type { CommandEvent, Report, ReportEvent } from '../../data/setup.js';
import {
  KeyShortener,
  LIKENESS,
  type Likeness,
  likenessOf,
  partsOfKey,
  sharedEnds,
} from '../../data/similar-keys.js';
import { callsOf, isError, type KeyName } from './rows.js';

/** An empty reply of these says that something exists, or is an ordinary number. */
const NEVER_MISSES =
  /^(m?set(nx|ex)?|hset(nx|ex)?|[sz]add|pfadd|geoadd|z(rev)?rank|lpos|getbit|bit\w+|[lx]trim|persist|p?ttl|(in|de)cr\w*|hincrby|watch)$/i;
/** These writes also read. */
const TAKES = /pop|lmove|^get(del|ex)$|^xreadgroup$/i;
/** A miss is compared with this many of the latest written keys. */
const MAX_CANDIDATES = 500;
/** Channels are treated like the keys of this database. A subscription writes one, and PUBLISH reads it. */
export const CHANNELS = -1;

export interface Use {
  readonly kind: 'write' | 'hit' | 'miss' | 'expiry' | 'error';
  readonly key: Key;
  readonly event: ReportEvent;
  /** The script or transaction that has run it. */
  readonly caller: ReportEvent | undefined;
  /** Orders all uses. */
  readonly position: number;
}

export interface Key extends KeyName {
  readonly parts: readonly string[];
  readonly uses: Use[];
  /** Whether it was written, or is in the final data. */
  hasExisted: boolean;
}

export interface Similar {
  readonly key: Key;
  readonly likeness: Likeness;
}

export class KeyHistory {
  readonly uses: Use[] = [];
  readonly shortener: KeyShortener;
  private readonly keys = new Map<string, Key>();
  private readonly misses = new Map<ReportEvent, Use>();
  private readonly candidates: readonly Key[];
  private readonly similar = new Map<Key, Similar | null>();

  constructor({ events, keys }: Report) {
    for (const { db, name, server } of keys) this.keyOf({ db, name, server }).hasExisted = true;
    for (const event of events ?? []) {
      this.add(event, undefined);
      for (const call of callsOf(event)) this.add(call, event);
    }
    const all = [...this.keys.values()];
    const lastUse = ({ uses }: Key) => uses.at(-1)?.position ?? -1;
    this.candidates = all
      .filter(({ hasExisted }) => hasExisted)
      .sort((a, b) => lastUse(b) - lastUse(a))
      .slice(0, MAX_CANDIDATES);
    this.shortener = new KeyShortener(all.map(({ name }) => name));
  }

  /** The first key that a command has not found. */
  missOf(event: ReportEvent): Use | undefined {
    return this.misses.get(event);
  }

  /** Null for a key that has existed. */
  similarTo(key: Key): Similar | null {
    if (!this.similar.has(key)) this.similar.set(key, key.hasExisted ? null : this.search(key));
    return this.similar.get(key) ?? null;
  }

  private search({ db, name, parts, server }: Key): Similar | null {
    let [best, bestScore]: [Similar | null, number] = [null, 0];
    for (const key of this.candidates) {
      if ((key.db === CHANNELS) !== (db === CHANNELS)) continue;
      const isBeside = key.db === db && key.server === server;
      // Workers have their own servers, and use the same keys.
      if (!isBeside && (key.name !== name || key.server !== server)) continue;
      const likeness = likenessOf(parts, key.parts);
      const isUnread = key.uses.every(({ kind }) => kind !== 'hit');
      if (likeness === LIKENESS.none || (likeness === LIKENESS.loose && !isUnread)) continue;
      const { end, start } = sharedEnds(name, key.name);
      const score =
        2 * likeness + Number(isUnread) + (start + end) / Math.max(name.length, key.name.length, 1);
      if (score > bestScore) [best, bestScore] = [{ key, likeness }, score];
    }
    return best;
  }

  private keyOf(name: KeyName): Key {
    const id = JSON.stringify([name.server, name.db, name.name]);
    const key = this.keys.get(id) ?? {
      ...name,
      parts: partsOfKey(name.name),
      uses: [],
      hasExisted: false,
    };
    this.keys.set(id, key);
    return key;
  }

  private add(event: ReportEvent, caller: ReportEvent | undefined): void {
    const channels = event.kind === 'command' ? channelsOf(event) : [];
    const db = channels.length > 0 ? CHANNELS : event.db;
    const kindOf = kindsOf(event);
    for (const [i, name] of [...channels, ...(channels.length > 0 ? [] : event.keys)].entries()) {
      const [key, kind] = [this.keyOf({ db, name, server: event.server }), kindOf(i)];
      if (kind === null) continue;
      const use = { kind, key, event, caller, position: this.uses.length };
      const isTaken =
        kind === 'write' && i === 0 && event.kind === 'command' && TAKES.test(event.words[0] ?? '');
      const uses: Use[] = isTaken
        ? [use, { ...use, kind: 'hit', position: use.position + 1 }]
        : [use];
      this.uses.push(...uses);
      key.uses.push(...uses);
      key.hasExisted ||= kind !== 'miss' && kind !== 'error';
      if (kind === 'miss' && !this.misses.has(event)) this.misses.set(event, use);
    }
  }
}

function channelsOf({ words: [name = '', ...args] }: CommandEvent): string[] {
  if (/^s?publish$/i.test(name)) return args.slice(0, 1);
  return /^s?subscribe$/i.test(name) ? args : [];
}

/** What an event does to the key at each index; null if that is not known, or shows in other events. */
function kindsOf(event: ReportEvent): (index: number) => Use['kind'] | null {
  if (event.kind !== 'command') return () => (event.kind === 'note' ? 'expiry' : null);
  const {
    hasWritten,
    isWaiting,
    reply,
    words: [name = ''],
  } = event;
  if (runsScript(name)) return () => null;
  if (isError(event)) return () => 'error';
  const isEmpty = isWaiting === true || isEmptyReply(reply);
  if (/^exec$/i.test(name)) return () => (isEmpty && !hasWritten ? 'miss' : null);
  if (/^s?subscribe$/i.test(name) || (hasWritten && !/^s?publish$/i.test(name)))
    return () => 'write';
  if (reply === '+QUEUED\r\n' || (reply === '' && !isWaiting)) return () => null;
  if (/^mget$/i.test(name)) {
    const elements = elementsOf(reply);
    return (i) => (elements[i] === undefined ? null : elements[i] ? 'hit' : 'miss');
  }
  if (/^(\w*ttl|\w*expiretime|type)$/i.test(name))
    return () => (/^(:-2|\+none)\r/.test(reply) ? 'miss' : 'hit');
  if (!isEmpty) return () => 'hit';
  return () => (NEVER_MISSES.test(name) ? null : 'miss');
}

/** For each element of an array of strings in RESP, whether it is not null. */
function elementsOf(reply: string): boolean[] {
  const header = /(?:\$(-?\d+)|_)\r\n/y;
  header.lastIndex = reply.indexOf('\n') + 1;
  const elements: boolean[] = [];
  for (let found = header.exec(reply); found !== null; found = header.exec(reply)) {
    const length = Number(found[1] ?? -1);
    elements.push(length >= 0);
    if (length >= 0) header.lastIndex += length + 2;
  }
  return elements;
}
